use std::time::Duration;

use doudou_rt::{Authenticate, Caller, Context, Credentials, Error, Result, Service, db::Db};
use redis::aio::{ConnectionManager, ConnectionManagerConfig};
use redis::{Cmd, ConnectionInfo, FromRedisValue, RedisResult};
use serde::Deserialize;

use crate::{dao::book, domain::Book};

doudou_rt::include_service!(pub mod api, "prices");

/// The seconds for which a cached book may be outdated.
const LIFETIME: u64 = 60;

#[doudou_rt::service]
pub trait Prices {
    #[get("/priced/{id}")]
    #[security(none)]
    async fn get_priced(&self, id: u64) -> Result<Book>;

    #[put("/priced/{id}")]
    #[security(bearer)]
    async fn set_price(&self, call: Context<User>, id: u64, price: u32) -> Result<()>;
}

/// Clones share one connection, which is opened on first use and again after a failure.
#[derive(Clone)]
pub struct Redis(ConnectionManager);

impl Redis {
    pub fn new(url: &str) -> Result<Self> {
        // With the default retries, each request would wait for seconds while Redis is down.
        let config = ConnectionManagerConfig::new()
            .set_number_of_retries(0)
            .set_connection_timeout(Some(Duration::from_millis(400)))
            .set_response_timeout(Some(Duration::from_millis(400)));
        let address: ConnectionInfo = url.parse()?;
        // Otherwise the connection to a host that has vanished would be kept for 15 minutes.
        #[cfg(target_os = "linux")]
        let address = address.set_tcp_settings(
            redis::io::tcp::TcpSettings::default().set_user_timeout(Duration::from_secs(5)),
        );
        Ok(Self(ConnectionManager::new_lazy_with_config(redis::Client::open(address)?, config)?))
    }

    /// Sends a command as a span of the request's trace, and logs a failure.
    #[tracing::instrument(name = "redis", skip_all, err(level = "warn"))]
    async fn run<T: FromRedisValue>(&self, command: Cmd) -> RedisResult<T> {
        let mut connection = self.0.clone();
        match command.query_async(&mut connection).await {
            // Only a failed command reopens a closed connection. All commands here may run twice.
            Err(error) if error.is_io_error() && !error.is_timeout() => {
                command.query_async(&mut connection).await
            }
            result => result,
        }
    }

    pub async fn ping(self) -> RedisResult<()> {
        self.run(Cmd::ping()).await
    }
}

pub struct App {
    db: Db,
    redis: Redis,
}

fn key(id: u64) -> String {
    format!("bookshop:book:{id}")
}

impl Prices for App {
    async fn get_priced(&self, id: u64) -> Result<Book> {
        // A failure, or a value of another version, counts as a miss.
        let cached = self.redis.run::<Option<String>>(Cmd::get(key(id))).await;
        if let Ok(Some(json)) = &cached
            && let Ok(book) = serde_json::from_str(json)
        {
            return Ok(book);
        }

        let book = self.db.get::<Book>(id).await?;
        if cached.is_ok() {
            let json = serde_json::to_string(&book)?;
            let _ = self.redis.run::<()>(Cmd::set_ex(key(id), json, LIFETIME)).await;
        }
        Ok(book)
    }

    async fn set_price(&self, call: Context<User>, id: u64, price: u32) -> Result<()> {
        let change =
            async |db: Db| db.update_where(book::ID.eq(id), [book::PRICE.set(price)]).await;
        self.db.transaction(change).await?;
        tracing::info!(user = call.principal().user_id, id, price, "the price has changed");

        // Before the commit, a reader would fill the cache with the old row again.
        let _ = self.redis.run::<()>(Cmd::del(key(id))).await;
        Ok(())
    }
}

/// The JSON that the Spring service stores at a login.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct User {
    user_id: u64,
}

impl Authenticate for Redis {
    type Principal = User;

    async fn authenticate(&self, sent: Credentials<'_>, _: &Caller<'_>) -> Result<User> {
        let unknown = || Error::unauthorized("the token is unknown or has expired");
        let Credentials::Bearer(token) = sent else { return Err(unknown()) };
        match self.run::<Option<String>>(Cmd::get(format!("login:{token}"))).await {
            Ok(Some(json)) => Ok(serde_json::from_str(&json)?),
            Ok(None) => Err(unknown()),
            // After a 401, the front end would log the user out.
            Err(_) => Err(Error::unavailable("logins can't be checked at the moment")),
        }
    }
}

pub fn server(db: Db, redis: Redis) -> impl Service {
    api::PricesServer::new(App { db, redis: redis.clone() }, redis)
}
