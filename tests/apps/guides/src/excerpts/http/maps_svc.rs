//! Excerpts of `json-types.md`.

use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Maps {
    async fn get_map(&self) -> doudou_rt::Result<Map>;
}

#[derive(Debug, Serialize, Deserialize, doudou_rt::Schema)]
pub struct Map {
    #[schema(as = "Vec<String>")]
    pub tiles: Vec<std::path::PathBuf>,
    pub center: Point,
}

#[derive(Debug, Serialize, Deserialize, doudou_rt::Schema)]
#[schema(as = "[f64; 2]")]
pub struct Point(pub f64, pub f64);
