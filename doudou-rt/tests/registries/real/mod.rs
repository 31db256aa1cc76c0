//! etcd, Consul and Nacos themselves. tests/README.md says how to name a Nacos.

mod backend;
mod conformance;
mod consul;
mod instance;
mod nacos;
