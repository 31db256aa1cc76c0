//! The stand-in for `jobs` without the feature of that name.

use std::time::Duration;

use super::ServeError;
use crate::Config;

#[derive(Default)]
pub(super) struct Jobs {}

impl Jobs {
    pub(super) async fn prepare(&mut self, _: &Config) -> Result<(), ServeError> {
        Ok(())
    }

    pub(super) async fn run(self, _: impl Future<Output = ()>, _: Duration) {}
}
