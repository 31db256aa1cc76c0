//! The way to production: images, Kubernetes and Compose.
//!
//! `settings` reads the files of a profile, and `service` derives what each service gets from them.

mod access;
mod compose;
mod database;
mod exposure;
mod image;
mod kubernetes;
mod push;
mod routes;
mod service;
mod settings;

pub(crate) use database::preferred as preferred_database;
pub(crate) use image::project_files;

use crate::arguments::production::Command;
use crate::outcome::{Outcome, Result};

pub(crate) fn execute(command: &Command) -> Result<Outcome> {
    match command {
        Command::Push(arguments) => push::push(arguments),
        Command::Deploy(arguments) => kubernetes::deploy(arguments),
        Command::Rollback(arguments) => kubernetes::rollback(arguments),
        Command::Shutdown(arguments) => kubernetes::shutdown(arguments),
        Command::Manifests(arguments) => kubernetes::gitops::manifests(arguments),
        Command::Routes(arguments) => routes::routes(arguments),
        Command::Compose(arguments) => compose::compose(arguments),
    }
    .map(|()| Outcome::Done)
}
