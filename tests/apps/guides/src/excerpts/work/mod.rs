//! Excerpts from the pages on jobs, events and logins.

mod jobs;
pub mod oidc_tables;
mod tokens;

doudou_rt::include_tables!(mod dao, "oidc_tables");
