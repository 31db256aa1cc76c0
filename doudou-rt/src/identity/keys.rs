//! Reads the key of this service, and the public keys of all.

use std::sync::LazyLock;

use jsonwebtoken::{DecodingKey, EncodingKey};

use crate::config::Secret;
use crate::signing::select_backend;
use crate::{ConfigError, Route, Settings};

pub(crate) const PUBLIC_KEYS: &str = "JWT_SERVICE_PUBLIC_KEYS";

const BAD_PRIVATE_KEY: &str = "JWT_SERVICE_KEY must be NAME:KEY, where KEY is the middle line from \
    `openssl genpkey -algorithm ed25519`";

const BAD_PUBLIC_KEYS: &str = "JWT_SERVICE_PUBLIC_KEYS must list NAME:KEY, separated by commas, \
    where KEY is the middle line from `openssl pkey -pubout`";

#[derive(Settings)]
struct ServiceKeys {
    /// The name and the private key of this service, as `NAME:KEY`.
    jwt_service_key: Option<Secret>,
    /// The names and public keys of services, each as `NAME:KEY`. A service may have several.
    jwt_service_public_keys: Vec<String>,
}

pub(crate) struct Keys {
    pub(crate) own: Option<Private>,
    public: Vec<Public>,
}

pub(crate) struct Private {
    pub(crate) service: String,
    pub(crate) pem: String,
    pub(super) signer: EncodingKey,
}

pub(crate) struct Public {
    service: String,
    pub(crate) pem: String,
    pub(super) verifier: DecodingKey,
}

impl Keys {
    /// Returns the keys in the variables, which are read once.
    pub(crate) fn of_process() -> Result<&'static Self, ConfigError> {
        static KEYS: LazyLock<Result<Keys, String>> = LazyLock::new(Keys::read);
        KEYS.as_ref().map_err(|text| mistake(text.clone()))
    }

    fn read() -> Result<Self, String> {
        select_backend();
        let variables = ServiceKeys::from_env().map_err(|error| error.to_string())?;
        let mut public = Vec::new();
        for entry in &variables.jwt_service_public_keys {
            public.push(Public::read(entry).ok_or(BAD_PUBLIC_KEYS)?);
        }
        let own = match &variables.jwt_service_key {
            Some(entry) => Some(Private::read(entry.expose()).ok_or(BAD_PRIVATE_KEY)?),
            None => None,
        };
        Ok(Self { own, public })
    }

    pub(crate) fn public_of(&self, service: &str) -> impl Iterator<Item = &Public> {
        self.public.iter().filter(move |key| key.service == service)
    }
}

impl Private {
    fn read(entry: &str) -> Option<Self> {
        let (service, pem) = split(entry, "PRIVATE")?;
        Some(Self { service, signer: EncodingKey::from_ed_pem(pem.as_bytes()).ok()?, pem })
    }
}

impl Public {
    fn read(entry: &str) -> Option<Self> {
        let (service, pem) = split(entry, "PUBLIC")?;
        Some(Self { service, verifier: DecodingKey::from_ed_pem(pem.as_bytes()).ok()?, pem })
    }
}

/// Splits `NAME:KEY` into the name and the key in PEM.
fn split(entry: &str, kind: &str) -> Option<(String, String)> {
    let (service, key) = entry.split_once(':')?;
    let pem = format!("-----BEGIN {kind} KEY-----\n{}\n-----END {kind} KEY-----\n", key.trim());
    Some((service.trim().to_owned(), pem))
}

fn mistake(text: String) -> ConfigError {
    ConfigError::Settings { mistakes: vec![text] }
}

/// Says that no key of a service is known, and where keys come from.
pub(crate) fn missing(service: &str) -> String {
    format!(
        "{PUBLIC_KEYS} has no key of `{service}`. `doudou run`, `compose` and `deploy` set it for \
         the packages of the workspace"
    )
}

/// Fails at startup if the keys are invalid, or if a route has `#[callers]` and there are no public
/// keys at all. A single unknown caller may be deployed later, so that is only a warning.
pub(crate) fn check(routes: impl Iterator<Item = &'static Route>) -> Result<(), ConfigError> {
    let keys = Keys::of_process()?;
    let callers: std::collections::BTreeSet<_> = routes.flat_map(Route::callers).collect();
    for caller in callers {
        let has_key = keys.public_of(caller).next().is_some();
        if has_key {
            continue;
        }
        if keys.public.is_empty() {
            return Err(mistake(missing(caller)));
        }
        tracing::warn!("`#[callers]` names a service that can't call: {}", missing(caller));
    }
    Ok(())
}
