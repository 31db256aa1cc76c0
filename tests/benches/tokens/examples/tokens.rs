//! Counts the instructions per request of `bench-tokens`, for each kind of key. It needs a release
//! build of that program, Valgrind, openssl, curl, and the provider that `tests/run tokens` installs.

#![allow(clippy::print_stdout, reason = "the table is the output")]

#[path = "../../../guides/tests/tokens/process.rs"]
mod process;

use std::ffi::OsStr;
use std::process::Command;

use doudou_bench_rig::load::{SCENARIOS, Scenario};
use doudou_bench_rig::process::Program;
use doudou_bench_rig::{Error, callgrind};

fn output(program: impl AsRef<OsStr>, arguments: &[&str]) -> Result<String, Error> {
    let output = Command::new(program).args(arguments).output()?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into());
    }
    Ok(String::from_utf8(output.stdout)?)
}

fn main() -> Result<(), Error> {
    let target = process::target();
    let server = target.join("release/bench-tokens");
    let audience = format!("JWT_AUDIENCE={}", process::AUDIENCE);
    let measure = |name: &str, variable: String, token: &str| -> Result<(), Error> {
        let headers: &str = format!("authorization: Bearer {token}\r\n").leak();
        let scenarios =
            ["/ping", "/token", "/grants"].map(|path| Scenario { path, headers, ..SCENARIOS[2] });
        let arguments = vec![audience.clone(), variable];
        let program = Program { name: name.into(), path: server.clone(), arguments, under: &[] };
        let counts = callgrind::count(&program, &scenarios, &target.join("tmp/tokens"))?;
        println!("| {name} | {:.0} | {:.0} | {:.0} |", counts[0], counts[1], counts[2]);
        Ok(())
    };
    let key = |options: &str| -> Result<String, Error> {
        let arguments: Vec<_> =
            ["genpkey", "-algorithm"].into_iter().chain(options.split(' ')).collect();
        Ok(format!("JWT_KEY={}", output("openssl", &arguments)?))
    };
    println!("| key | open | token | token, role and scope |\n|---|--:|--:|--:|");
    for (name, variable) in [
        ("secret, HS256", format!("JWT_SECRET={}", output("openssl", &["rand", "-hex", "32"])?)),
        ("RSA 2048", key("RSA -pkeyopt rsa_keygen_bits:2048")?),
        ("Ed25519", key("ed25519")?),
        ("P-256", key("EC -pkeyopt ec_paramgen_curve:P-256")?),
    ] {
        let token = output(&server, &["issue", &audience, &variable])?;
        measure(name, variable, &token)?;
    }
    let provider = process::Provider::start("");
    let endpoint = format!("{}/token", provider.url);
    let form =
        "grant_type=client_credentials&scope=orders:read&client_id=plain&client_secret=plain";
    let reply = output("curl", &["-sS", "--noproxy", "*", "-d", form, &endpoint])?;
    let reply: serde_json::Value = serde_json::from_str(&reply)?;
    let token = reply["access_token"].as_str().ok_or("the provider gave no token")?;
    measure("provider, RSA 2048", format!("JWT_PROVIDER={}", provider.url), token)
}
