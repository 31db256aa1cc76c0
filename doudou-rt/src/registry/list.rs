//! A fixed list of endpoints, given in code or in an environment variable.

use std::fmt;
use std::str::FromStr;

use doudou_cluster::{Discover, Endpoints, ListError, discover};
use tokio::sync::watch;

use crate::config;

/// A fixed list of base URLs, used for any service name.
///
/// Each item is a base URL with optional attributes: `http://10.0.0.7:6060/api;weight=3;zone=eu-1`.
/// Percent-encode `;` and `,` inside a URL.
///
/// ```
/// use doudou_rt::registry::{Discover, Endpoints, StaticList};
///
/// let users = StaticList::new(["http://10.0.0.7:6060", "http://10.0.0.8:6060;weight=3"])?;
/// let Endpoints::Known(endpoints) = users.watch("Usersvc").borrow().clone() else { unreachable!() };
/// assert_eq!(&*endpoints[1].base_url, "http://10.0.0.8:6060");
/// assert_eq!(endpoints[1].weight, 3);
/// # Ok::<(), doudou_rt::registry::ListError>(())
/// ```
pub struct StaticList(discover::StaticList);

impl StaticList {
    /// Parses a list of items.
    ///
    /// # Errors
    ///
    /// Fails if the list is empty. Reports all invalid and duplicate items together.
    pub fn new<I>(items: I) -> Result<Self, ListError>
    where
        I: IntoIterator<Item: AsRef<str>>,
    {
        discover::StaticList::new(items).map(Self)
    }

    /// Reads a comma-separated list from a variable in the environment or in `.env`.
    ///
    /// # Errors
    ///
    /// Fails if the variable is unset, or like [`new`](Self::new).
    pub fn from_env(variable: &str) -> Result<Self, ListError> {
        discover::StaticList::from_variable(variable, config::var(variable)).map(Self)
    }

    /// Reads the variable named after the service in upper case: `USERSVC` for `Usersvc`.
    ///
    /// # Errors
    ///
    /// See [`from_env`](Self::from_env).
    pub fn of_service(service: &str) -> Result<Self, ListError> {
        Self::from_env(&service.to_uppercase())
    }
}

/// Parses a comma-separated list.
impl FromStr for StaticList {
    type Err = ListError;

    fn from_str(text: &str) -> Result<Self, ListError> {
        text.parse().map(Self)
    }
}

impl Discover for StaticList {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.0.watch(service)
    }
}

impl fmt::Debug for StaticList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_variable_is_the_service_name_in_upper_case() {
        let error = StaticList::of_service("Doudou_test_no_such_service").unwrap_err();
        assert!(error.to_string().contains("`DOUDOU_TEST_NO_SUCH_SERVICE`"), "{error}");
    }
}
