//! Builds and pushes images.

mod build;
mod cargo_files;
mod dockerfile;
mod engine;
mod inputs;
mod outside;
mod vendor;

pub(super) use build::{build, update_lock_file};
pub(crate) use dockerfile::project_files;
pub(super) use dockerfile::{Dockerfile, needs_push};
pub(super) use engine::Engine;
