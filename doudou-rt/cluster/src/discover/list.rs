//! A fixed list of endpoints.

use std::fmt;
use std::str::FromStr;

use tokio::sync::watch;

use super::{Discover, Endpoint, Endpoints, base_url};
use crate::syntax::redact_url;

/// A fixed list of base URLs, each optionally followed by `;weight=3` or `;zone=eu-1`.
pub struct StaticList(watch::Sender<Endpoints>);

impl StaticList {
    /// Parses the items. Fails if there are none, or if any is invalid or repeated.
    pub fn new<I>(items: I) -> Result<Self, ListError>
    where
        I: IntoIterator<Item: AsRef<str>>,
    {
        let items: Vec<_> = items.into_iter().collect();
        base_url::check_split(&items).map_err(|reason| ListError(reason.to_owned()))?;

        let mut endpoints: Vec<Endpoint> = Vec::new();
        let mut errors = Vec::new();
        for item in items {
            let item = item.as_ref().trim();
            match parse_item(item) {
                Ok(endpoint) if endpoints.iter().any(|earlier| earlier.id == endpoint.id) => {
                    errors.push(format!("`{}` is listed twice; remove one", endpoint.id));
                }
                Ok(endpoint) => endpoints.push(endpoint),
                Err(reason) => {
                    let shown = redact_url(item);
                    let url = shown.split(';').next().unwrap_or_default();
                    errors.push(format!("base URL `{url}`: {reason}"));
                }
            }
        }

        if !errors.is_empty() {
            return Err(ListError(errors.join("; ")));
        }
        if endpoints.is_empty() {
            return Err(ListError("there is no base URL in the list".to_owned()));
        }
        Ok(Self(watch::Sender::new(Endpoints::Known(endpoints.into()))))
    }

    /// Parses the value of an environment variable. Errors name the variable.
    pub fn from_variable(variable: &str, value: Option<String>) -> Result<Self, ListError> {
        let Some(value) = value.filter(|value| !value.trim().is_empty()) else {
            return Err(ListError(format!(
                "variable `{variable}` isn't set, it should be the base URL of the service, or a \
                 comma-separated list of node URLs"
            )));
        };
        value.parse().map_err(|ListError(text)| ListError(format!("variable `{variable}`: {text}")))
    }
}

/// Parses a comma-separated list.
impl FromStr for StaticList {
    type Err = ListError;

    fn from_str(text: &str) -> Result<Self, ListError> {
        // Allow a trailing comma.
        let items = text.trim().strip_suffix(',').unwrap_or(text);
        Self::new(items.split(','))
    }
}

impl Discover for StaticList {
    fn watch(&self, _service: &str) -> watch::Receiver<Endpoints> {
        self.0.subscribe()
    }
}

/// An empty, invalid or missing endpoint list.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ListError(String);

/// Parses a base URL and the `;name=value` options that follow it.
fn parse_item(item: &str) -> Result<Endpoint, String> {
    let mut parts = item.split(';').map(str::trim);
    let url = base_url::parse(parts.next().unwrap_or_default())?;
    let mut endpoint = Endpoint::new(&url.text());
    endpoint.id = url.redacted().into();
    for option in parts {
        match option.split_once('=') {
            Some(("weight", weight)) => {
                endpoint.weight = weight
                    .parse()
                    .map_err(|_| "the weight must be a whole number from 0".to_owned())?;
            }
            Some(("zone", zone)) => endpoint.zone = zone.into(),
            _ => return Err("only `;weight=…` and `;zone=…` may follow".to_owned()),
        }
    }
    Ok(endpoint)
}

/// Omits credentials.
impl fmt::Debug for StaticList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StaticList")?;
        let mut list = f.debug_list();
        if let Endpoints::Known(endpoints) = &*self.0.borrow() {
            list.entries(endpoints.iter().map(|endpoint| &endpoint.id));
        }
        list.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn known(list: &StaticList) -> Vec<Endpoint> {
        match &*list.watch("any").borrow() {
            Endpoints::Known(endpoints) => endpoints.to_vec(),
            Endpoints::Unknown => panic!("a list is known at once"),
        }
    }

    fn refusal(text: &str) -> String {
        text.parse::<StaticList>().unwrap_err().to_string()
    }

    #[test]
    fn a_static_list_is_available_immediately_and_keeps_its_order() {
        let list: StaticList =
            " http://B:6060/ , https://a/api;weight=3; zone=eu 1,".parse().unwrap();
        let mut receiver = list.watch("Usersvc");
        let endpoints = known(&list);
        assert_eq!(endpoints.len(), 2);
        assert_eq!(endpoints[0], Endpoint::new("http://b:6060"));
        let a = Endpoint { weight: 3, zone: "eu 1".into(), ..Endpoint::new("https://a/api") };
        assert_eq!(endpoints[1], a);
        assert!(!receiver.has_changed().unwrap());
        drop(list);
        assert!(matches!(&*receiver.borrow_and_update(), Endpoints::Known(all) if all.len() == 2));
    }

    #[test]
    fn all_list_errors_are_reported_together() {
        for (text, message) in [
            ("", "base URL ``: it should begin with http:// or https://"),
            (
                "a:1,,http://b,http://c?x",
                "base URL `a:1`: it should begin with http:// or https://; \
                 base URL ``: it should begin with http:// or https://; \
                 base URL `http://c?…`: it should end with the path, without `?` and `#`",
            ),
            ("http://a:80,HTTP://A/", "`http://a` is listed twice; remove one"),
            (
                "http://a;weight=-1",
                "base URL `http://a`: the weight must be a whole number \
                 from 0",
            ),
            ("http://a;wait=1", "base URL `http://a`: only `;weight=…` and `;zone=…` may follow"),
        ] {
            assert_eq!(refusal(text), message, "{text}");
        }
        let none: [&str; 0] = [];
        let error = StaticList::new(none).unwrap_err();
        assert_eq!(error.to_string(), "there is no base URL in the list");
    }

    #[test]
    fn errors_name_the_variable_and_the_cause() {
        let error = StaticList::from_variable("DOUDOU_TEST_NO_SUCH_SERVICE", None).unwrap_err();
        assert_eq!(
            error.to_string(),
            "variable `DOUDOU_TEST_NO_SUCH_SERVICE` isn't set, it should be the base URL of the \
             service, or a comma-separated list of node URLs"
        );
        let read = |value: &str| StaticList::from_variable("USERSVC", Some(value.to_owned()));
        assert!(read(" ").unwrap_err().to_string().starts_with("variable `USERSVC` isn't set"));
        assert_eq!(
            read("http://a,b").unwrap_err().to_string(),
            "variable `USERSVC`: base URL `b`: it should begin with http:// or https://"
        );
        assert_eq!(known(&read("http://a").unwrap()), [Endpoint::new("http://a")]);
    }

    #[test]
    fn a_password_goes_to_the_service_but_is_no_part_of_the_id_nor_of_an_error() {
        let list: StaticList = "http://user:hunter2@a".parse().unwrap();
        assert_eq!(&*known(&list)[0].id, "http://a");
        assert_eq!(&*known(&list)[0].base_url, "http://user:hunter2@a");
        assert_eq!(format!("{list:?}"), r#"StaticList["http://a"]"#);
        assert!(!format!("{:?}", known(&list)).contains("hunter2"));
        assert!(!refusal("http://user:hunter2@a;x").contains("hunter2"));
        assert!(!refusal("http://user:hunter2@a,http://b:hunter2@a").contains("hunter2"));
    }
}
