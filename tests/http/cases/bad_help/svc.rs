//! Common mistakes that need specific help.

use doudou_rt::{Context, EventStream, Result};
use elsewhere::*;

#[doudou_rt::service]
pub trait Service {
    async fn m0(&self, since: DateTime<Utc>) -> Result<()>;
    async fn m1(&self, money: Money) -> Result<()>;
    async fn m2(&self) -> Result<EventStream>;
    async fn m3(&self, context: Option<Context>) -> Result<()>;
    async fn m4(&self, a: HashMap<String, u8>) -> Result<()>;
    async fn m5(&self, a: Upload) -> Result<()>;
    async fn m6(&self, a: string) -> Result<()>;
    async fn m7(&self, a: Vec<str>) -> Result<()>;
    async fn m8(&self, a: doudou_rt::Bytes) -> Result<()>;
    async fn m9(&self, a: doudou_rt::Body) -> Result<()>;
    async fn m10(&self, a: std::num::NonZero) -> Result<()>;
    async fn m11(&self) -> Result<Vec<Result<u8>>>;
    async fn m12(&self) -> Result<doudou_rt::Error>;
    async fn m13(&self, #[serde(rename = "type")] kind: u32) -> Result<()>;
    async fn m14(&self, #[serde(default)] a: u32) -> Result<()>;
    async fn m15(&self, #[serde(with = "hex")] a: u32) -> Result<()>;
    async fn m16(&self, #[validate(email)] a: String) -> Result<()>;
    async fn m17(&self, #[json] a: String) -> Result<()>;
    #[serde(rename_all = "snake_case")]
    async fn m18(&self) -> Result<()>;
    async fn m19(&self, #[header("x tenant")] tenant: String) -> Result<()>;
    async fn m20(&self, #[cookie("a=b")] a: String) -> Result<()>;
    async fn m21(&self, #[query("")] a: String) -> Result<()>;
    async fn m22(&self, a: Vec<Input>) -> Result<()>;
}

#[derive(Debug, Deserialize)]
pub struct Input {}
