//! etcd, Consul and Nacos themselves. CONTRIBUTING.md says how to name a Nacos.

mod backend;
mod conformance;
mod consul;
mod instance;
mod nacos;
