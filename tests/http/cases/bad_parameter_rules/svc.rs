//! Rules that do not fit the type of their parameter.

use doudou_rt::{Result, Upload};

#[doudou_rt::service]
pub trait Service {
    async fn m0(&self, #[garde(range(min = 1))] name: String) -> Result<()>;
    async fn m1(&self, #[garde(range(min = -1))] page: u32) -> Result<()>;
    async fn m2(&self, #[garde(length(min = 1))] level: u32) -> Result<()>;
    async fn m3(&self, #[garde(range(max = 256))] a: Option<u8>) -> Result<()>;
    async fn m4(&self, #[garde(range(min = 0.5))] a: i32) -> Result<()>;
    async fn m5(&self, #[garde(range(max = 1e40))] a: f32) -> Result<()>;
    async fn m6(&self, #[garde(range(min = "1"))] a: u8) -> Result<()>;
    async fn m7(&self, #[garde(range(min = 2, max = 1))] a: u8) -> Result<()>;
    async fn m8(&self, #[garde(range(min = 1))] a: std::num::NonZeroU8) -> Result<()>;
    async fn m9(&self, #[garde(range(min = 1))] a: Vec<u8>) -> Result<()>;
    async fn m10(&self, #[garde(range(min = 1))] a: Id) -> Result<()>;
    async fn m11(&self, #[garde(length(chars, min = -1))] a: String) -> Result<()>;
    async fn m12(&self, #[garde(length(char, min = 1))] a: String) -> Result<()>;
    async fn m13(&self, #[garde(length(chars, min = 1))] a: Vec<String>) -> Result<()>;
    async fn m14(&self, #[garde(length(chars, min = 1))] a: uuid::Uuid) -> Result<()>;
    async fn m15(&self, #[garde(length(max = 1))] a: Upload) -> Result<()>;
    async fn m16(&self, #[garde(length(max = 1))] a: bytes::Bytes) -> Result<()>;
    async fn m17(&self, #[garde(required)] a: String) -> Result<()>;
    async fn m18(&self, #[garde(required)] a: Vec<String>) -> Result<()>;
    async fn m19(&self, #[garde(email)] a: bool) -> Result<()>;
    async fn m20(&self, #[garde(ascii)] a: Box<str>) -> Result<()>;
    async fn m21(&self, #[garde(prefix(1))] a: String) -> Result<()>;
    async fn m22(&self, #[garde(inner(ascii))] a: String) -> Result<()>;
    async fn m23(&self, #[garde(inner(email))] a: Vec<u8>) -> Result<()>;
    async fn m24(&self, #[garde(inner(pattern(REGEX)))] a: Vec<String>) -> Result<()>;
    async fn m25(&self, a: Box<[Level]>) -> Result<()>;
    async fn m26(&self, a: std::collections::HashMap<u8, Level>) -> Result<()>;
    async fn m27(&self, a: std::collections::HashMap<Level, u8>) -> Result<()>;
    async fn m28(&self, #[garde(pattern("*.txt"))] a: String) -> Result<()>;
    async fn m29(&self, #[garde(pattern("[a"))] a: String) -> Result<()>;
    async fn m30(&self, #[garde(pattern("^(?=a)"))] a: String) -> Result<()>;
}

#[derive(Serialize, Deserialize)]
pub struct Id(pub u64);

#[derive(PartialEq, Eq, Hash, Serialize, Deserialize, Validate)]
pub struct Level(#[garde(range(max = 9))] pub u8);
