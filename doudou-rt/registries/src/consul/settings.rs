//! The `GDD_CONSUL_*` variables.

use std::path::PathBuf;
use std::str::FromStr;

use doudou_rt::client::Client;
use doudou_rt::config::Secret;
use doudou_rt::{ConfigError, Settings};

use crate::address::{AddressVariable, Addresses};
use crate::metadata::Metadata;
use crate::source::wrong_value;
use crate::tls::{PemFile, Tls};

const ADDRESS: AddressVariable = AddressVariable {
    name: "GDD_CONSUL_ADDR",
    default_port: 8500,
    default_path: "",
    without_credentials: "an address without a user, password or query; set GDD_CONSUL_TOKEN instead",
};

const METADATA: &str = "GDD_CONSUL_METADATA";

/// Consul takes 64 pairs, and doudou registers up to 7 itself.
const MAX_PAIRS: usize = 57;

#[derive(Settings)]
#[expect(clippy::struct_field_names, reason = "a field has the name of its variable")]
pub(super) struct ConsulSettings {
    /// The Consul agent, like `127.0.0.1:8500` or `https://consul:8501`.
    gdd_consul_addr: Address,
    /// The ACL token.
    pub(super) gdd_consul_token: Option<Secret>,
    /// The tags of this server in Consul.
    pub(super) gdd_consul_tags: Vec<String>,
    /// Further metadata of this server in Consul, like `version=v2,lane=blue`.
    gdd_consul_metadata: Vec<String>,
    /// The PEM file of the CA that has signed the agent's certificate.
    gdd_consul_ca_cert: Option<PathBuf>,
    /// The PEM file of the certificate that this process shows to the agent.
    gdd_consul_client_cert: Option<PathBuf>,
    /// The PEM file of that certificate's key.
    gdd_consul_client_key: Option<PathBuf>,
}

/// The address of exactly one agent.
struct Address(Addresses);

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.contains(',') {
            return Err("name only one agent".to_owned());
        }
        ADDRESS.parse(text).map(Self)
    }
}

impl ConsulSettings {
    pub(super) fn client(&self) -> Result<Client, ConfigError> {
        let file = |variable, path: &Option<PathBuf>| PemFile { variable, path: path.clone() };
        let tls = Tls {
            authority: file("GDD_CONSUL_CA_CERT", &self.gdd_consul_ca_cert),
            certificate: file("GDD_CONSUL_CLIENT_CERT", &self.gdd_consul_client_cert),
            key: file("GDD_CONSUL_CLIENT_KEY", &self.gdd_consul_client_key),
        };
        let urls = ADDRESS.urls(&self.gdd_consul_addr.0)?;
        tls.client(ADDRESS.name, &urls[0])
    }

    /// Checks Consul's limits now, because it would refuse the whole registration later.
    pub(super) fn metadata(&self) -> Result<Metadata, ConfigError> {
        let metadata = Metadata::parse(METADATA, &self.gdd_consul_metadata)?;
        if metadata.pairs().count() > MAX_PAIRS {
            return Err(wrong_value(METADATA, "…", "at most 57 pairs"));
        }
        if let Some((key, _)) = metadata.pairs().find(|(key, value)| !is_accepted(key, value)) {
            let accepts = "pairs that Consul takes: a key has up to 128 ASCII letters, digits, `-` \
                           and `_`, and doesn't begin with `consul-`; a value has up to 512 bytes";
            return Err(wrong_value(METADATA, &format!("{key}=…"), accepts));
        }
        Ok(metadata)
    }
}

fn is_accepted(key: &str, value: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    key.len() <= 128
        && key.bytes().all(is_plain)
        && !key.starts_with("consul-")
        && value.len() <= 512
}
