//! Serves with the default stack. Arguments: the address to listen on, and variables of `Jwt` as
//! `NAME=value`. With a number as the address, it prints that many different tokens instead.

mod svc;

doudou_rt::include_service!(mod api, "svc");

use doudou_rt::{Config, Jwt, Result, Server};

#[derive(serde::Serialize)]
struct Issued {
    sub: String,
    roles: [&'static str; 1],
    scope: &'static str,
}

#[tokio::main(worker_threads = 1)]
#[expect(clippy::print_stdout, reason = "the tokens are the output")]
async fn main() -> Result<()> {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().unwrap_or_default();
    let variables: Vec<_> = arguments.collect();
    let variables = variables.iter().filter_map(|assignment| assignment.split_once('='));
    if let Ok(count) = address.parse::<u64>() {
        let tokens = Jwt::from_values(variables)?;
        for number in 0..count {
            let claims =
                Issued { sub: format!("{number:04}"), roles: ["STAFF"], scope: "orders:read" };
            println!("{}", tokens.issue(&claims)?);
        }
        return Ok(());
    }
    let service = api::GuardedServer::new(svc::App, Jwt::<svc::Claims>::from_values(variables)?);
    let config = Config { banner: false, manage_enable: true, ..Config::default() };
    Ok(Server::new(service).config(config).listen(address).run().await?)
}
