//! PostgreSQL as people run it: with ordinary roles, TLS, standbys and a pooler.

mod logins;
mod service;

const TLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/tls");
