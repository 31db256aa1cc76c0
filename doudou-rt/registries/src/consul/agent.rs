//! The `GDD_CONSUL_*` variables, and requests to the agent that they name.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use doudou_rt::client::{Answer, Client, Request};
use doudou_rt::config::Secret;
use doudou_rt::http::{Method, StatusCode};
use doudou_rt::{BoxError, Settings};

use crate::address;
use crate::failure::describe;

pub(super) const PROVIDER: &str = "consul";

/// Timeout of a request, without the time for which it blocks.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Settings)]
#[expect(clippy::struct_field_names, reason = "a field has the name of its variable")]
pub(super) struct ConsulSettings {
    /// The Consul agent, like `127.0.0.1:8500` or `https://consul:8501`.
    gdd_consul_addr: Address,
    /// The ACL token.
    gdd_consul_token: Option<Secret>,
    /// The tags of this server in Consul.
    gdd_consul_tags: Vec<String>,
}

struct Address(Client);

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.contains(',') {
            return Err("name only one agent".to_owned());
        }
        address::client(text, 8500, "").map(Self)
    }
}

#[derive(Clone)]
pub(super) struct Agent {
    client: Client,
    token: Option<Secret>,
    /// The tags with which a server is registered.
    pub(super) own_tags: Vec<String>,
    /// The tags that an instance needs to be found.
    pub(super) required_tags: Vec<String>,
}

impl Agent {
    pub(super) fn new(settings: ConsulSettings) -> Self {
        let token = settings.gdd_consul_token;
        let mut client = settings.gdd_consul_addr.0;
        if let Some(token) = &token {
            client = client.with_bearer(token.expose());
        }
        Self { client, token, own_tags: settings.gdd_consul_tags, required_tags: Vec::new() }
    }

    pub(super) fn url(&self) -> &str {
        self.client.base_url()
    }

    pub(super) fn request(&self, method: Method, path: &str) -> Request {
        self.client.request(method).literal(path).timeout(REQUEST_TIMEOUT)
    }

    pub(super) async fn send(&self, request: Request) -> Result<Answer, BoxError> {
        request.send_empty::<doudou_rt::Error>().raw().await.map_err(|error| {
            let is_denied = error.status() == Some(StatusCode::FORBIDDEN);
            let advice = if is_denied { "; check GDD_CONSUL_TOKEN and its policy" } else { "" };
            format!("{}{advice}", describe(&error, self.url(), self.token.as_ref())).into()
        })
    }
}

/// Clients quote this if they find no node, so it has all that selects an instance.
impl fmt::Debug for Agent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.required_tags.is_empty() {
            write!(f, "Consul({})", self.url())
        } else {
            write!(f, "Consul({}, tagged {})", self.url(), self.required_tags.join(" and "))
        }
    }
}
