//! The examples of the pages on authentication.

mod accounts;
pub mod greeting_svc;
pub mod oidc_tables;
mod tokens;

doudou_rt::include_tables!(mod dao, "oidc_tables");
doudou_rt::include_service!(mod greeting_api, "excerpts_auth_greeting_svc");
