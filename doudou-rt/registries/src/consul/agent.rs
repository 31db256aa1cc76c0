//! Sends requests to a Consul agent.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use doudou_rt::client::{Answer, Client, Request};
use doudou_rt::config::Secret;
use doudou_rt::http::{Method, StatusCode};
use doudou_rt::registry::discover::AccessDenied;
use doudou_rt::{BoxError, ConfigError};

use super::settings::ConsulSettings;
use crate::failure::describe;
use crate::metadata::Metadata;
use crate::selection::Selection;
use crate::source::Source;

pub(super) const PROVIDER: &str = "consul";

/// Timeout of a request. A blocking query adds its wait time.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone)]
pub(super) struct Agent {
    client: Client,
    source: Source,
    /// It is read again after a denial, because a token file may have been renewed.
    token: Arc<Mutex<Option<Secret>>>,
    /// The tags with which a server is registered.
    pub(super) own_tags: Vec<String>,
    /// The user's pairs with which a server is registered.
    pub(super) own_metadata: Metadata,
    /// The tags that an instance needs to be found.
    pub(super) required_tags: Vec<String>,
    pub(super) selection: Selection,
}

impl Agent {
    pub(super) fn new(source: Source) -> Result<Self, ConfigError> {
        let settings: ConsulSettings = source.read()?;
        Ok(Self {
            client: settings.client()?,
            own_metadata: settings.metadata()?,
            source,
            token: Arc::new(Mutex::new(settings.gdd_consul_token)),
            own_tags: settings.gdd_consul_tags,
            required_tags: Vec::new(),
            selection: Selection::default(),
        })
    }

    pub(super) fn url(&self) -> &str {
        self.client.base_url()
    }

    /// Begins a request for [`send`](Self::send), which adds the token.
    pub(super) fn request(&self, method: Method, path: &str) -> Request {
        self.client.request(method).literal(path).timeout(REQUEST_TIMEOUT)
    }

    pub(super) async fn send(&self, request: Request) -> Result<Answer, BoxError> {
        let token = self.token();
        let authorization = token.as_ref().map(|token| format!("Bearer {}", token.expose()));
        let request = request.header("authorization", &authorization);
        let error = match request.send_empty::<doudou_rt::Error>().raw().await {
            Ok(answer) => return Ok(answer),
            Err(error) => error,
        };
        let cause = describe(&error, self.url(), "GDD_CONSUL", &token);
        if error.status() != Some(StatusCode::FORBIDDEN) {
            return Err(cause.into());
        }
        self.reread_token();
        Err(AccessDenied::new(format!("{cause}; check GDD_CONSUL_TOKEN and its policy")).into())
    }

    fn token(&self) -> Option<Secret> {
        self.token.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Keeps the old token if the settings can't be read, as while their file is being replaced.
    fn reread_token(&self) {
        if let Ok(settings) = self.source.read::<ConsulSettings>() {
            *self.token.lock().unwrap_or_else(PoisonError::into_inner) = settings.gdd_consul_token;
        }
    }
}

/// Clients quote this if they find no node, so it has all that selects an instance.
impl fmt::Debug for Agent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Consul({}", self.url())?;
        if !self.required_tags.is_empty() {
            write!(f, ", tagged {}", self.required_tags.join(" and "))?;
        }
        write!(f, "{}", self.selection)?;
        // With ACLs, Consul shows such a client an empty list and no error.
        if self.token().is_none() {
            f.write_str(", without GDD_CONSUL_TOKEN")?;
        }
        f.write_str(")")
    }
}
