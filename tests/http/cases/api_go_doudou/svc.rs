//! A user service with the wire format of go-doudou 0.7.2: named results, and errors as text.

use doudou_rt::{Download, Problem, Result};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[errors(Message)]
pub trait Usersvc {
    async fn get_user(&self, user_id: String) -> Result<Results<String>>;

    async fn sign_up(&self, username: String, actived: bool, score: Vec<i32>) -> Result<Results<i32>>;

    async fn download_avatar(&self, user_id: String) -> Result<Download>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Results<T> {
    pub code: i32,
    pub data: T,
}

/// The response of Go's `http.Error`.
#[derive(Debug, doudou_rt::Schema)]
pub struct Message {
    #[header]
    pub x_content_type_options: String,
    #[body(text)]
    pub text: String,
}

impl From<Problem> for Message {
    fn from(problem: Problem) -> Self {
        let text = problem.detail.unwrap_or_default() + "\n";
        Self { x_content_type_options: "nosniff".to_owned(), text }
    }
}
