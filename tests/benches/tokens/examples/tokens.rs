//! Counts the instructions per request of `bench-tokens`, for each kind of key. It needs a release
//! build of that program, Valgrind, openssl, curl, and the provider that `tests/run tokens` installs.

#![allow(clippy::print_stdout, reason = "the table is the output")]

use std::ffi::OsStr;
use std::process::Command;

use doudou_bench_rig::load::{SCENARIOS, Scenario};
use doudou_bench_rig::process::Program;
use doudou_bench_rig::{Error, callgrind};
use doudou_test_support::provider;

fn output(program: impl AsRef<OsStr>, arguments: &[&str]) -> Result<String, Error> {
    let output = Command::new(program).args(arguments).output()?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into());
    }
    Ok(String::from_utf8(output.stdout)?)
}

fn main() -> Result<(), Error> {
    let target = doudou_test_support::target();
    let server = target.join("release/bench-tokens");
    let audience = format!("JWT_AUDIENCE={}", provider::AUDIENCE);
    // One token is repeated, and each of the others is sent once.
    let count = (1 + callgrind::REQUESTS).to_string();
    let measure = |name: &str, variable: String, tokens: Vec<&str>| -> Result<(), Error> {
        let lines = tokens.iter().map(|token| format!("authorization: Bearer {token}\r\n"));
        let (headers, varying) =
            lines.collect::<Vec<_>>().leak().split_first().ok_or("no token")?;
        let [open, token, grants] =
            ["/ping", "/token", "/grants"].map(|path| Scenario { path, headers, ..SCENARIOS[2] });
        let scenarios = [open, token, grants, Scenario { headers: "", varying, ..token }];
        let arguments = vec![audience.clone(), variable];
        let program = Program { name: name.into(), path: server.clone(), arguments, under: &[] };
        let counts = callgrind::count(&program, &scenarios, &target.join("tmp/tokens"))?;
        let cells: Vec<_> = counts.iter().map(|count| format!("{count:.0}")).collect();
        println!("| {name} | {} |", cells.join(" | "));
        Ok(())
    };
    let key = |options: &str| -> Result<String, Error> {
        let arguments: Vec<_> =
            ["genpkey", "-algorithm"].into_iter().chain(options.split(' ')).collect();
        Ok(format!("JWT_KEY={}", output("openssl", &arguments)?))
    };
    println!(
        "| key | open | repeated token | with role and scope | new token |\n|---|--:|--:|--:|--:|"
    );
    for (name, variable) in [
        ("secret, HS256", format!("JWT_SECRET={}", output("openssl", &["rand", "-hex", "32"])?)),
        ("RSA 2048", key("RSA -pkeyopt rsa_keygen_bits:2048")?),
        ("Ed25519", key("ed25519")?),
        ("P-256", key("EC -pkeyopt ec_paramgen_curve:P-256")?),
    ] {
        let tokens = output(&server, &[&count, &audience, &variable])?;
        measure(name, variable, tokens.lines().collect())?;
    }
    let provider = provider::Provider::start("");
    // curl repeats the request for each number, and doesn't send the fragment.
    let endpoint = format!("{}/token#[1-{count}]", provider.url);
    let form =
        "grant_type=client_credentials&scope=orders:read&client_id=plain&client_secret=plain";
    let replies = output("curl", &["-sS", "--noproxy", "*", "-d", form, &endpoint])?;
    let replies = serde_json::Deserializer::from_str(&replies).into_iter();
    let replies: Vec<serde_json::Value> = replies.collect::<Result<_, _>>()?;
    let tokens = replies.iter().map(|reply| reply["access_token"].as_str());
    let tokens = tokens.collect::<Option<_>>().ok_or("the provider gave no token")?;
    measure("provider, RSA 2048", format!("JWT_PROVIDER={}", provider.url), tokens)
}
