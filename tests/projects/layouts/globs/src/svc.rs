use std::collections::*;
use std::time::*;

pub use dept::*;
pub use team::*;
pub use user::*;

#[doudou_rt::service]
pub trait Shop {
    async fn get_item(&self) -> doudou_rt::Result<User>;
    async fn get_second(&self) -> doudou_rt::Result<BTreeMap<String, Duration>>;
}

mod dept {
    use super::*;

    #[derive(Debug, serde::Serialize, serde::Deserialize)]
    pub struct Dept {
        pub others: Vec<Team>,
    }
}

mod team {
    use super::*;

    #[derive(Debug, serde::Serialize, serde::Deserialize)]
    pub struct Team {
        pub others: Vec<User>,
    }
}

mod user {
    use super::*;

    #[derive(Debug, serde::Serialize, serde::Deserialize)]
    pub struct User {
        pub others: Vec<Dept>,
    }
}
