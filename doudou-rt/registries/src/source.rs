//! The origin of a provider's settings, from which it reads a renewed secret.

use std::sync::Arc;

use doudou_rt::config::WrongValue;
use doudou_rt::{ConfigError, Settings};

/// The place from which a provider reads its variables. It may hold secrets, so it has no `Debug`.
#[derive(Clone)]
pub(crate) enum Source {
    /// The environment and the `.env` files.
    Environment,
    Values(Arc<[(String, String)]>),
}

impl Source {
    pub(crate) fn of_values<'a>(values: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let owned = values.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
        Self::Values(owned.collect())
    }

    /// Reads the settings, with the present content of the files that they name.
    pub(crate) fn read<T: Settings>(&self) -> Result<T, ConfigError> {
        match self {
            Self::Environment => T::from_env(),
            Self::Values(values) => {
                T::from_values(values.iter().map(|(name, value)| (name.as_str(), value.as_str())))
            }
        }
    }
}

/// Returns the error "`name` is `value`, but must be `accepts`".
pub(crate) fn wrong_value(name: &'static str, value: &str, accepts: &'static str) -> ConfigError {
    ConfigError::Values(vec![WrongValue { name, value: value.to_owned(), accepts }])
}
