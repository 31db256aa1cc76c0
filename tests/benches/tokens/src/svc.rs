//! One small answer, with three kinds of protection.

#![allow(unreachable_pub, reason = "the generated module re-exports the service")]

use doudou_rt::Result;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[security(bearer)]
pub trait Guarded {
    #[security(none)]
    async fn get_ping(&self) -> Result<String>;

    async fn get_token(&self) -> Result<String>;

    #[roles("STAFF")]
    #[scopes("orders:read")]
    async fn get_grants(&self) -> Result<String>;
}

/// The claims that the service reads. The token has more.
#[derive(Serialize, Deserialize)]
pub struct Claims {
    pub sub: String,
}

pub struct App;

impl Guarded for App {
    async fn get_ping(&self) -> Result<String> {
        Ok("pong".into())
    }

    async fn get_token(&self) -> Result<String> {
        Ok("pong".into())
    }

    async fn get_grants(&self) -> Result<String> {
        Ok("pong".into())
    }
}
