use doudou_rt::Result;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Bad {
    async fn get_patient(&self, id: PatientId) -> Result<()>;
    async fn post_login(&self, login: Login) -> Result<Health>;
    async fn get_length(&self) -> Result<Length>;
    async fn post_pairs(&self, pairs: Vec<(Checked, u8)>) -> Result<()>;
    async fn get_shadowed(&self) -> Result<Shadowed>;
}

id!(PatientId);

#[derive(Serialize, Deserialize)]
pub struct Login {
    pub name: &'static str,
}

#[derive(Serialize, Deserialize)]
pub struct Health {
    pub status: &'static str,
}

#[derive(Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Length(u8);

#[derive(Serialize, Deserialize, garde::Validate)]
pub struct Checked {
    #[garde(length(chars, min = 1))]
    pub name: String,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub enum Shadowed {
    Surgery,
    Cardiology,
    Text(String),
    Id(uuid::Uuid),
    Short { name: String },
    Long { name: String, age: u8 },
    Other { age: u8 },
}
