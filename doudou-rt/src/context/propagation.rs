//! The headers that calls pass on from the current request: `GDD_PROPAGATE_HEADERS`.

use std::sync::Arc;

use http::{HeaderMap, HeaderName};

use crate::config::{Config, ConfigError, WrongValue};
use crate::{KeyPlace, Route, Scheme};

/// Reads the setting, and refuses a header in which one of the routes takes a credential.
pub(crate) fn names(
    config: &Config,
    routes: impl Iterator<Item = &'static Route>,
) -> Result<Box<[HeaderName]>, ConfigError> {
    let names = config.propagated_headers()?;
    for scheme in routes.flat_map(|route| route.security) {
        if let Scheme::ApiKey { place: KeyPlace::Header, name: key } = scheme
            && names.iter().any(|name| name == key)
        {
            return Err(ConfigError::Values(vec![WrongValue {
                name: "GDD_PROPAGATE_HEADERS",
                value: names.join(","),
                accepts: "a list without the header that `#[security]` names as a credential",
            }]));
        }
    }
    Ok(names.into())
}

/// Copies the named headers of an incoming request. Returns `None` if it has none of them.
#[inline(never)]
pub(crate) fn take(names: &[HeaderName], incoming: &HeaderMap) -> Option<Arc<HeaderMap>> {
    let mut taken = HeaderMap::new();
    for name in names {
        for value in incoming.get_all(name) {
            taken.append(name, value.clone());
        }
    }
    if taken.is_empty() { None } else { Some(Arc::new(taken)) }
}

/// Adds each inherited header that a call doesn't have itself.
#[cfg(feature = "client")]
#[inline(never)]
pub(crate) fn add(inherited: &HeaderMap, outgoing: &mut HeaderMap) {
    for name in inherited.keys() {
        if outgoing.contains_key(name) {
            continue;
        }
        for value in inherited.get_all(name) {
            outgoing.append(name, value.clone());
        }
    }
}
