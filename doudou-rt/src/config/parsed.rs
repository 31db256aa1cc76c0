//! Parses the fields of [`Config`] that keep their values as they were written.

use std::collections::BTreeMap;

use http::HeaderName;

use super::origin::{self, Origins};
use super::{Config, ConfigError, WrongValue, headers, parse};

impl Config {
    /// Returns the origins of `GDD_CORS_ORIGINS`; `None` if there are none.
    ///
    /// Fails if an origin is invalid, or if cookies are allowed for origins that aren't named.
    pub(crate) fn allowed_origins(&self) -> Result<Option<Origins>, ConfigError> {
        let origins = parsed("GDD_CORS_ORIGINS", &self.cors_origins.join(","), |text| {
            parse::optional(text, origin::origins)
        })?;
        if self.cors_credentials && !matches!(origins, Some(Origins::Listed(_))) {
            return Err(ConfigError::Values(vec![WrongValue {
                name: "GDD_CORS_CREDENTIALS",
                value: "on".to_owned(),
                accepts: "`off` unless GDD_CORS_ORIGINS lists the origins by name",
            }]));
        }
        Ok(origins)
    }

    /// Returns the names of `GDD_PROPAGATE_HEADERS`, without repetitions.
    pub(crate) fn propagated_headers(&self) -> Result<Vec<HeaderName>, ConfigError> {
        parsed("GDD_PROPAGATE_HEADERS", &self.propagate_headers.join(","), headers::propagated)
    }

    /// Returns the URL of `GDD_MCP_URL`; `None` if it is empty.
    #[cfg(feature = "mcp")]
    pub(crate) fn public_mcp_url(&self) -> Result<Option<http::Uri>, ConfigError> {
        parsed("GDD_MCP_URL", &self.mcp_url, |text| parse::optional(text, parse::public_url))
    }

    /// Returns the published port for each listening port in `GDD_PUBLISHED_PORTS`.
    pub(crate) fn port_mapping(&self) -> Result<BTreeMap<u16, u16>, ConfigError> {
        parsed("GDD_PUBLISHED_PORTS", &self.published_ports, parse::published_ports)
    }
}

/// Parses `text`, or fails with the error for the variable `name`.
fn parsed<T>(
    name: &'static str,
    text: &str,
    parse: impl FnOnce(&str) -> Option<T>,
) -> Result<T, ConfigError> {
    parse(text).ok_or_else(|| ConfigError::Values(vec![WrongValue::of(name, text)]))
}
