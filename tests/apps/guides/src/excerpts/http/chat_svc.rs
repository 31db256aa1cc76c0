//! Excerpts of `requests.md`.

use doudou_rt::{Result, Upload};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Chat {
    async fn post_message(
        &self,
        #[body(media_type = ["application/json", "application/x-www-form-urlencoded", "multipart/form-data"])]
        message: Message,
        files: Vec<Upload>,
    ) -> Result<()>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Message {
    pub text: String,
    pub replies: Vec<Message>,
}
