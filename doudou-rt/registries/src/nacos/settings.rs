//! The `GDD_NACOS_*` variables.

use std::num::NonZeroU32;
use std::str::FromStr;

use doudou_rt::Settings;
use doudou_rt::client::Client;
use doudou_rt::config::Secret;

use crate::address;

#[derive(Settings)]
#[expect(clippy::struct_field_names, reason = "a field has the name of its variable")]
pub(super) struct NacosSettings {
    /// The servers of Nacos, like `nacos-0:8848,nacos-1:8848` or `http://nacos:8848/nacos`.
    pub(super) gdd_nacos_server_addr: AddressList,
    /// `go-doudou` appends `_rest` to the names of services; `spring` doesn't.
    #[default("go-doudou")]
    pub(super) gdd_nacos_naming: Naming,
    /// The id of the namespace.
    #[default("public")]
    pub(super) gdd_nacos_namespace_id: String,
    /// The group of this service and of those that it calls.
    #[default("DEFAULT_GROUP")]
    pub(super) gdd_nacos_group_name: String,
    /// The cluster in which this server is listed.
    #[default("DEFAULT")]
    pub(super) gdd_nacos_cluster_name: String,
    /// The user, if Nacos asks for a login.
    pub(super) gdd_nacos_username: Option<String>,
    /// The password of that user.
    pub(super) gdd_nacos_password: Option<Secret>,
    /// Milliseconds after which a request goes to the next server.
    #[default("3000")]
    pub(super) gdd_nacos_timeout_ms: NonZeroU32,
}

/// A client for each server. There is at least one.
pub(super) struct AddressList(pub(super) Vec<Client>);

impl FromStr for AddressList {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let clients = text.split(',').map(|item| address::client(item.trim(), 8848, "/nacos"));
        clients.collect::<Result<_, _>>().map(Self)
    }
}

/// The convention for the names of services.
#[derive(Clone, Copy)]
pub(super) enum Naming {
    GoDoudou,
    Spring,
}

impl Naming {
    /// Returns the name of a service in Nacos. go-doudou's callers write the suffix themselves.
    pub(super) fn apply(self, service: &str) -> String {
        match self {
            Self::GoDoudou if !service.ends_with("_rest") => format!("{service}_rest"),
            Self::GoDoudou | Self::Spring => service.to_owned(),
        }
    }
}

impl FromStr for Naming {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        match text.to_ascii_lowercase().as_str() {
            "go-doudou" => Ok(Self::GoDoudou),
            "spring" => Ok(Self::Spring),
            _ => Err("write `go-doudou` or `spring`"),
        }
    }
}
