//! The authenticator of the guide to replacing a service.

use doudou_rt::{Authenticate, Caller, Credentials, Error, Result};
use jsonwebtoken::{Algorithm, DecodingKey, Validation};

/// The claims that the old service puts into its tokens.
#[derive(serde::Deserialize)]
pub struct Principal {
    pub sub: String,
}

pub struct Auth(pub DecodingKey);

impl Authenticate for Auth {
    type Principal = Principal;

    async fn authenticate(&self, sent: Credentials<'_>, _: &Caller<'_>) -> Result<Principal> {
        let token = match &sent {
            Credentials::Bearer(token) => token,
            Credentials::ApiKey(value) => value.trim_start_matches("Bearer "),
            _ => "",
        };
        let token = jsonwebtoken::decode(token, &self.0, &Validation::new(Algorithm::HS512));
        Ok(token.map_err(|_| Error::unauthorized("the token is invalid"))?.claims)
    }
}
