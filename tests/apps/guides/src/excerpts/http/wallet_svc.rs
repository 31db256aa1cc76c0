//! Excerpts of `envelope.md`.

use std::collections::BTreeMap;

use doudou_rt::Result;

#[doudou_rt::service]
#[envelope(
    keys(code = "code", message = "message", data = "result"),
    success(code = "00000", message = "ok"),
    error_status = 200,
    keep_status(401),
    error(status = 401, code = "A0401", message = "please log in")
)]
pub trait Wallet {
    async fn get_balance(&self) -> Result<u64>;

    async fn pay(&self, #[garde(range(min = 1))] cents: u64) -> Result<(), FormError>;
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum FormError {
    #[error("some fields are invalid")]
    #[status(422, code = "A0400")]
    Invalid { fields: BTreeMap<String, String> },
}

impl From<doudou_rt::Violations> for FormError {
    fn from(violations: doudou_rt::Violations) -> Self {
        let mut fields = BTreeMap::new();
        for violation in violations.all() {
            fields.insert(violation.field(), violation.detail().to_owned());
        }
        Self::Invalid { fields }
    }
}
