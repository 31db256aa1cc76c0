//! The methods of the pages on files, middleware and limits.

use doudou_rt::{Result, Upload};

#[doudou_rt::service]
pub trait Shelf {
    async fn post_album(
        &self,
        #[garde(length(max = 5))] photos: Vec<Upload>,
        cover: Option<Upload>,
    ) -> Result<()>;

    #[annotation(timeout = "2s")]
    async fn get_report(&self) -> Result<String>;

    async fn post_review(&self, #[limit("64KiB")] review: Review) -> Result<()>;
}

#[derive(serde::Serialize, serde::Deserialize)]
pub struct Review {
    pub text: String,
}
