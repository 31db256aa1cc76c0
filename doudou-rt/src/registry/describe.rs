//! Builds the record that a node publishes.

use std::time::SystemTime;

use doudou_cluster::node::NodeConfig;
use doudou_cluster::{Record, ServedService};

use super::Ports;
use super::node_config::weight;
use crate::service::version;
use crate::{Config, Description};

/// Record fields that come from the program rather than from its settings.
#[derive(Debug, Clone, Default)]
pub(crate) struct About {
    /// Application data that the node publishes, as JSON. Empty if there is none.
    pub(crate) data: String,
    pub(crate) build_user: String,
    pub(crate) build_time: String,
}

/// Returns `GDD_REGISTER_AS` or `GDD_SERVICE_NAME`, or else the names of the services.
pub(crate) fn service_name(config: &Config, services: &[Description]) -> String {
    if let Some(name) = config.only_name() {
        return name.to_owned();
    }
    if !config.service_name.is_empty() {
        return config.service_name.clone();
    }
    let names: Vec<_> = services.iter().map(|service| service.name).collect();
    names.join(", ")
}

/// Builds the record of a node. `services` is empty for a client-only node.
pub(crate) fn describe(
    config: &Config,
    node: &NodeConfig,
    services: &[Description],
    ports: Ports,
    about: About,
) -> Record {
    let served = services.iter().map(|service| {
        ServedService::new(config.only_name().unwrap_or(service.name), &version::of(service))
    });
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let mut record = Record::default();
    record.service = service_name(config, services);
    record.services = served.collect();
    record.services.dedup();
    record.https = !services.is_empty() && !config.tls_cert.as_os_str().is_empty();
    record.host = node.host().map(str::to_owned);
    record.port = ports.service.unwrap_or_default();
    record.manage_port = ports.manage;
    record.root_path = config.route_root_path.as_str().to_owned();
    record.weight = weight(config);
    record.zone = config.mem_zone.clone();
    record.registered_at = now.as_millis().try_into().unwrap_or(u64::MAX);
    record.checks_callee = true;
    record.doudou_version = version::DOUDOU.to_owned();
    record.rust_version = version::RUST.to_owned();
    record.build_user = about.build_user;
    record.build_time = about.build_time;
    record.data = about.data;
    record
}

#[cfg(test)]
mod tests {
    use super::*;

    const USERS: Description = Description {
        name: "Users",
        routes: &[],
        openapi: Some(r#"{"info":{"title":"Users","version":"1.2"}}"#),
        peer: false,
    };

    fn record(config: &Config, services: &[Description]) -> Record {
        let node = super::super::node_config(config, None).unwrap();
        let ports = Ports { service: Some(6060), manage: Some(6061), gossip: None };
        describe(config, &node, services, ports, About::default())
    }

    #[test]
    fn the_record_reflects_the_settings_and_openapi_documents() {
        let config = Config {
            route_root_path: "/api".parse().unwrap(),
            tls_cert: "x".into(),
            mem_host: "node-1".to_owned(),
            mem_zone: "a".to_owned(),
            weight: 7,
            ..Config::default()
        };
        let record = record(&config, &[USERS]);
        let address = "10.0.0.1:7946".parse().unwrap();
        assert_eq!(record.base_url(address).as_deref(), Some("https://node-1:6060/api"));
        assert_eq!(record.manage_url(address).as_deref(), Some("https://node-1:6061/api"));
        assert_eq!((record.weight, &*record.zone), (7, "a"));
        assert_eq!(record.services, [ServedService::new("Users", "1.2")]);
    }

    #[test]
    fn the_service_name_defaults_to_the_served_service_names() {
        let posts = Description { name: "Posts", ..USERS };
        let config = Config { mem_host: "10.0.0.1".to_owned(), ..Config::default() };
        assert_eq!(record(&config, &[USERS, posts]).service, "Users, Posts");
        let config = Config { service_name: "shop".to_owned(), ..config };
        let record = record(&config, &[USERS, posts]);
        assert_eq!(record.service, "shop");
        assert!(record.serves("shop") && record.serves("posts"));
        let url = record.base_url("10.0.0.1:1".parse().unwrap());
        assert_eq!(url.as_deref(), Some("http://10.0.0.1:6060"));
    }
}
