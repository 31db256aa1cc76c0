//! The `GDD_NACOS_*` variables.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use doudou_rt::client::Client;
use doudou_rt::config::Secret;
use doudou_rt::{ConfigError, Settings};

use crate::address::{AddressVariable, Addresses};
use crate::metadata::Metadata;
use crate::source::wrong_value;
use crate::tls::{PemFile, Tls};

const ADDRESS: AddressVariable = AddressVariable {
    name: "GDD_NACOS_SERVER_ADDR",
    default_port: 8848,
    default_path: "/nacos",
    without_credentials: "addresses without a user, password or query; set GDD_NACOS_USERNAME and \
                          GDD_NACOS_PASSWORD instead",
};

#[derive(Settings)]
#[expect(clippy::struct_field_names, reason = "a field has the name of its variable")]
pub(super) struct NacosSettings {
    /// The servers of Nacos, like `nacos-0:8848,nacos-1:8848` or `http://nacos:8848/nacos`.
    gdd_nacos_server_addr: AddressList,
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
    /// The pause between two queries of a service that this process calls.
    #[default("1s")]
    gdd_nacos_poll_interval: Duration,
    /// Further metadata of this server in Nacos, like `version=v2,lane=blue`.
    gdd_nacos_metadata: Vec<String>,
    /// The PEM file of the CA that has signed the certificates of Nacos.
    gdd_nacos_ca_cert: Option<PathBuf>,
    /// The PEM file of the certificate that this process shows to Nacos.
    gdd_nacos_client_cert: Option<PathBuf>,
    /// The PEM file of that certificate's key.
    gdd_nacos_client_key: Option<PathBuf>,
}

impl NacosSettings {
    /// Returns a client for each server. There is at least one.
    pub(super) fn clients(&self) -> Result<Vec<Client>, ConfigError> {
        let file = |variable, path: &Option<PathBuf>| PemFile { variable, path: path.clone() };
        let tls = Tls {
            authority: file("GDD_NACOS_CA_CERT", &self.gdd_nacos_ca_cert),
            certificate: file("GDD_NACOS_CLIENT_CERT", &self.gdd_nacos_client_cert),
            key: file("GDD_NACOS_CLIENT_KEY", &self.gdd_nacos_client_key),
        };
        let urls = ADDRESS.urls(&self.gdd_nacos_server_addr.0)?;
        urls.iter().map(|url| tls.client(ADDRESS.name, url)).collect()
    }

    pub(super) fn metadata(&self) -> Result<Metadata, ConfigError> {
        Metadata::parse("GDD_NACOS_METADATA", &self.gdd_nacos_metadata)
    }

    pub(super) fn poll_interval(&self) -> Result<Duration, ConfigError> {
        let interval = self.gdd_nacos_poll_interval;
        if (Duration::from_secs(1)..=Duration::from_secs(60)).contains(&interval) {
            return Ok(interval);
        }
        let accepts = "a duration from `1s` to `1m`";
        Err(wrong_value("GDD_NACOS_POLL_INTERVAL", &format!("{interval:?}"), accepts))
    }
}

struct AddressList(Addresses);

impl FromStr for AddressList {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        ADDRESS.parse(text).map(Self)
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
