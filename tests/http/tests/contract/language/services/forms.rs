//! Bodies that may be forms, tuple structs, and `#[from_problem]`.

use doudou_rt::{Maybe, Problem, Result, Upload};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Forms {
    async fn post_pet(
        &self,
        #[body(media_type = ["application/json", "application/x-www-form-urlencoded", "multipart/form-data"])]
        #[limit(4096)]
        pet: Pet,
        photo: Option<Upload>,
    ) -> Result<Received, PetError> {
        Ok(Received(pet, photo.is_some()))
    }

    async fn patch_pet(
        &self,
        #[body(media_type = ["application/json", "multipart/form-data"])] pet: Option<Pet>,
        photos: Vec<Upload>,
    ) -> Result<String> {
        Ok(format!("{:?} {}", pet.map(|pet| pet.name), photos.len()))
    }

    async fn post_owner(
        &self,
        #[body(media_type = "application/x-www-form-urlencoded")] owner: Owner,
    ) -> Result<Owner> {
        Ok(owner)
    }

    async fn put_owner(
        &self,
        #[body(media_type = "multipart/form-data")] owner: Owner,
    ) -> Result<Owner> {
        Ok(owner)
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Received(pub Pet, pub bool);

#[derive(Debug, Serialize, Deserialize, garde::Validate)]
#[garde(allow_unvalidated)]
pub struct Pet {
    pub name: String,
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub nickname: Maybe<String>,
    pub tags: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub owners: Vec<Owner>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub weight: Option<Weight>,
}

#[derive(Debug, Serialize, Deserialize, garde::Validate)]
pub struct Weight(#[garde(range(max = 99.0))] pub f32, #[garde(skip)] pub String);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Owner {
    pub name: Option<String>,
    pub ages: Vec<u8>,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum PetError {
    #[error("invalid")]
    #[status(400)]
    #[from_problem]
    Invalid(#[body] Reason),
    #[error("too large")]
    #[status(413)]
    TooLarge,
    #[error("other")]
    #[status("4XX")]
    #[from_problem]
    Other {
        #[status]
        status: u16,
        #[header]
        retry_after: Option<u32>,
        #[body(text)]
        text: String,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Reason {
    pub reason: String,
}

impl From<Problem> for Reason {
    fn from(problem: Problem) -> Self {
        Self { reason: problem.detail.unwrap_or_default() }
    }
}
