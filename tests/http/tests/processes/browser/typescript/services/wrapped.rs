//! A service with an envelope for its errors.

use doudou_rt::{Problem, Result};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[errors(Failure)]
pub trait Wrapped {
    #[annotation(timeout = "5ms")]
    async fn get_byte(&self, value: u8) -> Result<u8>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Failure {
    pub code: u16,
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        Self { code: problem.status.as_u16() }
    }
}
