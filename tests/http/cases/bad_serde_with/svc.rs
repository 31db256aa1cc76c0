//! Attributes and derives that change the wire format, or apply to one direction only.

use doudou_rt::Result;

#[doudou_rt::service]
pub trait Service {
    async fn m0(&self, user: User) -> Result<User>;
    async fn m1(&self) -> Result<Secret>;
    async fn m2(&self, order: Order) -> Result<()>;
    async fn m3(&self, a: Applied) -> Result<()>;
    async fn m4(&self, a: Displayed, b: Conditional, c: Manual) -> Result<()>;
    async fn m5(&self, a: Choice) -> Result<()>;
    async fn m6(&self) -> Result<(), Failure>;
}

#[derive(Serialize, Deserialize)]
pub struct User {
    #[serde(skip_serializing)]
    pub password: String,
    #[serde(skip_deserializing)]
    pub id: u64,
    #[serde(serialize_with = "hex")]
    #[schema(type = "string")]
    pub key: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Secret {
    #[serde(skip_serializing)]
    pub hash: String,
}

#[serde_with::serde_as]
#[serde_with::skip_serializing_none]
#[derive(Serialize, Deserialize)]
pub struct Order {
    #[serde_as(as = "serde_with::DisplayFromStr")]
    pub number: u64,
    #[serde(with = "hex")]
    #[schema(type = "string")]
    pub key: Option<u64>,
    pub fine: Option<u64>,
    #[serde_inline_default(1)]
    pub count: u8,
}

#[serde_with::apply(u64 => #[serde(with = "hex")])]
#[derive(Serialize, Deserialize)]
pub struct Applied {
    pub key: u64,
}

#[derive(serde_with::SerializeDisplay, serde_with::DeserializeFromStr)]
pub struct Displayed(pub u64);

#[cfg_attr(all(), derive(Serialize, DeserializeFromStr))]
pub struct Conditional(pub u64);

#[derive(Deserialize)]
pub struct Manual(pub u64);

mod elsewhere {
    impl serde::Serialize for super::Manual {}
}

#[serde_as]
#[derive(Serialize, Deserialize)]
pub enum Choice {
    Value(#[serde_as(as = "DisplayFromStr")] u64),
}

pub enum Failure {
    #[status(404)]
    Missing {
        #[serde(skip)]
        id: u64,
    },
}

pub fn call(_: crate::ServiceClient) {}
