//! The guides to Redis, and to a company's platform.

use doudou_rt::client::Client;
use doudou_rt::{Result, Server, Settings, config::Secret, db::Db};

use crate as bookshop;

fn use_redis(db: &Db) -> Result<()> {
    #[derive(Settings)]
    struct Cache {
        /// The address of Redis, like `redis://:password@redis:6379/0`.
        redis_url: Secret,
    }

    let redis = bookshop::prices::Redis::new(Cache::from_env()?.redis_url.expose())?;
    let server = Server::new(bookshop::prices::server(db.clone(), redis.clone()));
    let server = server.ready_check("redis", move || redis.clone().ping());
    Ok(())
}

fn propagate_by_url() -> Result<()> {
    let prices = Client::from_env("PRICES")?.with_propagated_headers(true);
    Ok(())
}

fn find_canaries(nacos: &doudou_registries::Nacos) -> Result<()> {
    let canaries = Client::discover("prices", nacos.having("version", "v2"))?;
    Ok(())
}
