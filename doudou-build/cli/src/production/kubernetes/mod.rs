//! Manifests, and the commands that apply them with kubectl.
//!
//! A manifest belongs to its user, apart from its image and one generated `ConfigMap`. `deploy`
//! adapts a copy of it to the profile and to the cluster, so that one manifest serves all profiles.
//! `profile` does the first step, which `gitops` shares, and `release` the second.

mod choice;
mod deploy;
mod documents;
pub(super) mod gitops;
mod gossip;
mod history;
mod identity;
mod image_edit;
mod kubectl;
mod loaded;
pub(super) mod manifest;
mod nodes;
mod order;
mod pods;
mod profile;
mod release;
mod rollback;
mod rollout;
pub(super) mod routes;
mod secret;
mod shutdown;
mod switch;
mod template;
mod variables;
mod workload;

pub(super) use deploy::deploy;
pub(super) use nodes::platform;
pub(super) use rollback::rollback;
pub(super) use shutdown::shutdown;
