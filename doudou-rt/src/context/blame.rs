//! The reasons why the current request may fail. The overview groups failing routes by them.

use std::collections::BTreeSet;

use doudou_context::overload::Resource;
use serde::{Deserialize, Serialize};

use super::input::with_active;

/// A part of the system that can fail or delay a request.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Dependency {
    /// A database, its locks or its pool.
    Database,
    Cpu,
    /// The name of a service in lower case, or its origin.
    Service(String),
}

impl Dependency {
    pub(crate) fn service(name: &str) -> Self {
        Self::Service(name.to_ascii_lowercase())
    }

    /// Returns `None` for a callee, whose name only the client knows.
    pub(crate) fn of(resource: Resource) -> Option<Self> {
        match resource {
            Resource::Callee => None,
            Resource::Cpu => Some(Self::Cpu),
            Resource::Pool | Resource::Writer | Resource::Login | Resource::Database => {
                Some(Self::Database)
            }
        }
    }
}

#[derive(Default)]
pub(crate) struct Blame {
    pub(crate) error: Option<String>,
    pub(crate) dependencies: BTreeSet<Dependency>,
}

/// Notes the first error of the current request. The server redacts it.
#[cold]
pub(crate) fn error(text: &str) {
    with_active(|input| {
        if let Some(blame) = input.blame() {
            blame.error.get_or_insert_with(|| text.to_owned());
        }
    });
}

/// Notes that a dependency has failed the current request.
#[cold]
#[cfg_attr(not(feature = "client"), allow(dead_code, reason = "there may be no database either"))]
pub(crate) fn dependency(dependency: Dependency) {
    with_active(|input| {
        if let Some(blame) = input.blame() {
            blame.dependencies.insert(dependency);
        }
    });
}
