//! The settings of a server that have no field in [`Config`](super::Config).

use std::collections::BTreeMap;

use super::origin::Origins;
use super::process::non_empty;
use super::variables::{CORS_CREDENTIALS, CORS_ORIGINS, Fieldless, RECORD, RECORD_LIMIT};
use super::{Config, ConfigError, WrongValue};

/// Values that a program has set for one server, in the syntax of the variables that they replace.
#[derive(Debug, Default)]
pub(crate) struct Overrides(BTreeMap<&'static str, String>);

impl Overrides {
    /// Replaces a variable. An empty value selects the default.
    pub(crate) fn set<T>(&mut self, variable: &Fieldless<T>, value: String) {
        self.0.insert(variable.name, value);
    }

    /// Replaces a variable with `on` or `off`.
    pub(crate) fn set_switch<T>(&mut self, variable: &Fieldless<T>, is_on: bool) {
        self.set(variable, if is_on { "on" } else { "off" }.to_owned());
    }

    /// Returns the value that the program has set for a variable.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Parses the program's value, or else the variable; `None` if that is unset or empty.
    pub(crate) fn given<T>(&self, variable: &Fieldless<T>) -> Result<Option<T>, ConfigError> {
        let Fieldless { name, parse, .. } = variable;
        let text = match self.0.get(name) {
            Some(text) => text.clone(),
            None => non_empty(name).unwrap_or_default(),
        };
        if text.is_empty() {
            return Ok(None);
        }
        match parse(&text) {
            Some(value) => Ok(Some(value)),
            None => Err(ConfigError::Values(vec![WrongValue::of(name, &text)])),
        }
    }

    /// Returns the [given](Self::given) value, or else the default.
    pub(crate) fn read<T>(&self, variable: &Fieldless<T>) -> Result<T, ConfigError> {
        let value = self.given(variable)?.or_else(|| (variable.parse)(variable.default));
        Ok(value.expect("the default is valid"))
    }

    /// Reads `GDD_CORS_ORIGINS` and `GDD_CORS_CREDENTIALS`; `None` if no origin is set.
    pub(crate) fn cors(&self) -> Result<Option<(Origins, bool)>, ConfigError> {
        let origins = self.read(&CORS_ORIGINS)?;
        let credentials = self.read(&CORS_CREDENTIALS)?;
        if credentials && !matches!(origins, Some(Origins::Listed(_))) {
            return Err(ConfigError::Values(vec![WrongValue {
                name: CORS_CREDENTIALS.name,
                value: "on".to_owned(),
                accepts: "`off` unless GDD_CORS_ORIGINS lists the origins by name",
            }]));
        }
        Ok(origins.map(|origins| (origins, credentials)))
    }

    /// Returns the memory for recorded requests in bytes, or `None` if the server doesn't record. A
    /// server that a program embeds records only if `GDD_RECORD` or its override is `on`.
    pub(crate) fn record_limit(
        &self,
        config: &Config,
        owns_process: bool,
    ) -> Result<Option<usize>, ConfigError> {
        let is_development = doudou_text::dotenv::is_development(&config.env);
        let records_by_default = owns_process && config.manage_enable && is_development;
        let limit = self.read(&RECORD_LIMIT)?;
        let records = self.read(&RECORD)?.unwrap_or(records_by_default);
        if records { Ok(Some(limit)) } else { Ok(None) }
    }
}
