//! `doudou seed`: a cluster node without routes of its own.

use std::env;

use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Config, Description, Problem, Response, Server, Service, config};

use crate::outcome::{Context, Outcome, Result, failure};
use crate::output;

#[derive(Clone)]
struct Seed;

impl Service for Seed {
    fn descriptions() -> impl Iterator<Item = Description> {
        [Description { name: "seed", routes: &[], openapi: None, peer: false }].into_iter()
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        None
    }

    async fn call(self, _: Request<Body>) -> Response {
        Problem::new(404).with_detail("a seed node has no routes").into_response()
    }
}

pub(crate) fn seed() -> Result<Outcome> {
    // `config::var` would ignore a malformed file, and with it the cluster's key.
    Config::from_env().context("can't start the seed")?;
    let mut config = Config::from_lookup(setting).context("can't start the seed")?;
    if is_for_this_machine(&config) {
        output::note(
            "this seed answers only this machine; for others, set GDD_HOST=0.0.0.0, and give all \
             nodes the same GDD_MEM_SECRET_KEY",
        );
        config.env = "dev".into();
        config.host = "localhost".into();
    }
    let runtime = tokio::runtime::Runtime::new().context("can't start the seed")?;
    // An empty name tells the server that a name in the service's `.env` is left out on purpose.
    let server = Server::new(Seed)
        .config(config)
        .register_as(env::var("GDD_REGISTER_AS").unwrap_or_default().trim());
    // Only the error's `Debug` form has its causes.
    runtime.block_on(server.run()).map_err(|error| failure!("the seed failed: {error:?}"))?;
    Ok(Outcome::Done)
}

/// Whether nothing says that the seed serves other machines. The command may be a release build,
/// which the runtime wouldn't take for development.
fn is_for_this_machine(config: &Config) -> bool {
    let settings = [&*config.env, &config.host, &config.mem_host, config.mem_secret_key.expose()];
    settings.iter().all(|value| value.is_empty()) && !config.mem_unencrypted
}

/// Looks up a setting. A `.env` file belongs to a service: the seed shares its cluster settings,
/// but not its name, ports or snapshot.
fn setting(name: &str) -> Option<String> {
    let default = match name {
        "GDD_MODE" => return Some("micro".to_owned()),
        "GDD_SERVICE_NAME" | "GDD_MEM_NAME" => "seed",
        "GDD_MEM_ON_CONFLICT" => "suffix",
        "GDD_PORT" => "56200",
        "GDD_MEM_PORT" => "56199",
        "GDD_MANAGE_PORT" | "GDD_MEM_SNAPSHOT" | "GDD_PUBLISHED_PORTS" => {
            return env::var(name).ok();
        }
        _ => return config::var(name),
    };
    Some(env::var(name).unwrap_or_else(|_| default.to_owned()))
}
