//! The services that the tests of idempotency keys, outbox calls, topics and overload use.
#![allow(missing_docs, missing_debug_implementations)]

pub mod bank;
pub mod board;
pub mod busy;
pub mod desk;
pub mod domain;
pub mod ledger;
pub mod owned;
pub mod portal;
pub mod press;
pub mod spread;
pub mod tree;
pub mod vault;

doudou_rt::include_tables!(pub mod tree_dao, "tree");
doudou_rt::include_tables!(pub mod dao, "domain");
doudou_rt::include_tables!(pub mod owned_dao, "owned");
doudou_rt::include_tables!(pub mod spread_dao, "spread");

use doudou_rt::{Authenticate, Caller, Credentials, Error};

/// Accepts every token of the form `caller:anything`, so that a caller's token can change.
pub struct Tokens;

impl Authenticate for Tokens {
    type Principal = String;

    async fn authenticate(
        &self,
        credentials: Credentials<'_>,
        _: &Caller<'_>,
    ) -> Result<String, Error> {
        let token = match &credentials {
            Credentials::Bearer(token) => token,
            Credentials::ApiKey(key) => &**key,
            _ => "",
        };
        Ok(token.split_once(':').ok_or_else(|| Error::unauthorized("no such token"))?.0.to_owned())
    }
}
