//! The fields that etcd stores for a node, in either format.

use serde::{Deserialize, Serialize};

/// The stored fields, named as in [`Record`](crate::Record).
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Value {
    pub(super) host: String,
    pub(super) port: u16,
    #[serde(default)]
    pub(super) https: bool,
    #[serde(default)]
    pub(super) root_path: String,
    #[serde(default = "one")]
    pub(super) weight: u32,
    #[serde(default)]
    pub(super) zone: String,
    #[serde(default)]
    pub(super) draining: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) unready: bool,
    /// Registration time in Unix milliseconds.
    #[serde(default)]
    pub(super) registered_at: u64,
    /// See [`Endpoint::callee`](crate::Endpoint::callee).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) callee: Option<u64>,
}

fn one() -> u32 {
    1
}
