//! A service of `guides/errors.md`.

use doudou_rt::{Error, Problem, Result};

use super::App;

#[doudou_rt::service]
#[errors(Failure)]
pub trait Shelf {
    async fn get_book(&self, id: u64) -> Result<String>;
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Failure {
    pub code: u16,
    pub message: String,
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        Self { code: problem.status.as_u16(), message: problem.detail.unwrap_or_default() }
    }
}

impl Shelf for App {
    async fn get_book(&self, id: u64) -> Result<String> {
        Err(Error::not_found(format!("no book {id}")))
    }
}
