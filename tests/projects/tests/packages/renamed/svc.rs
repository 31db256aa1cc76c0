//! The service.

use std::collections::BTreeSet;

use my_web::{Context, Maybe, Result};

/// Keeps parcels.
#[my_web::service]
pub trait Depot {
    /** Finds a shelf,
    if there is one. */
    #[get("/shelves/{id}")]
    async fn get_shelf(&self, id: u32, #[garde(custom(my_web::unique))] rows: Vec<u32>) -> Result<u32>;

    /// Takes a parcel.
    async fn post_parcel(&self, context: Context, parcel: Parcel) -> Result<()>;
}

/// A parcel.
#[derive(Debug, wire::Serialize, wire::Deserialize, rules::Validate, my_web::Schema)]
#[serde(crate = "wire")]
#[garde(allow_unvalidated)]
pub struct Parcel {
    /// The weight.
    #[garde(range(max = 9))]
    pub weight: u8,
    /// The address.
    #[example(r"Ada
Bern")]
    #[serde(default, skip_serializing_if = "my_web::Maybe::is_absent")]
    pub address: Maybe<String>,
    /// A photo.
    #[serde(with = "my_web::base64")]
    pub photo: Vec<u8>,
    /// The stops.
    #[schema(as = "BTreeSet<String>")]
    #[garde(custom(my_web::unique))]
    pub stops: Vec<String>,
}
