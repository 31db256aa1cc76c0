//! One method of the service, called in several ways.

use std::net::SocketAddr;
use std::time::Duration;

use doudou_rt::client::{Client, reqwest};
use doudou_rt::registry::StaticList;

use crate::Error;
use crate::api::UsersClient;
use crate::svc::User;

/// The kind of client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum How {
    /// Hand-written reqwest code, with the same limits as the generated client.
    ByHand,
    /// The generated client with a single base URL.
    OneUrl,
    /// The generated client with load balancing over one node.
    OneNode,
}

impl How {
    /// All kinds. The first is the baseline.
    pub const ALL: [Self; 3] = [Self::ByHand, Self::OneUrl, Self::OneNode];

    /// Returns the name used in result tables and as an argument of the `call` program.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ByHand => "reqwest by hand",
            Self::OneUrl => "generated, one base URL",
            Self::OneNode => "generated, list of one node",
        }
    }
}

/// A client of the service.
#[derive(Debug)]
pub enum Caller {
    /// A reqwest client and the URL of the method, without a query.
    ByHand(reqwest::Client, String),
    /// The generated client.
    Generated(UsersClient),
}

impl Caller {
    /// Creates a client for the service at `address`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(how: How, address: SocketAddr) -> Result<Self, Error> {
        let base_url = format!("http://{address}");
        Ok(match how {
            How::ByHand => {
                let http = reqwest::Client::builder();
                let http = http.connect_timeout(Duration::from_secs(5));
                let http = http.timeout(Duration::from_secs(60)).build()?;
                Self::ByHand(http, format!("{base_url}/user"))
            }
            How::OneUrl => Self::Generated(UsersClient::new(&base_url)?),
            How::OneNode => {
                let list = StaticList::new([base_url])?;
                Self::Generated(Client::builder("Users").discover(list).build()?.into())
            }
        })
    }

    /// Finds a user.
    ///
    /// # Errors
    /// Fails if the call does not return a user.
    pub async fn call(&self, id: u64) -> Result<User, Error> {
        Ok(match self {
            Self::ByHand(http, url) => {
                let answer = http.get(format!("{url}?id={id}")).send().await?;
                answer.error_for_status()?.json().await?
            }
            Self::Generated(users) => users.get_user(id).await?,
        })
    }
}

/// Makes `calls` sequential calls.
///
/// # Errors
/// Fails if a call fails or returns a wrong result.
pub async fn call(caller: &Caller, calls: u64) -> Result<(), Error> {
    for id in 1..=calls {
        if caller.call(id).await?.id != id {
            return Err("the answer is that to another call".into());
        }
    }
    Ok(())
}
