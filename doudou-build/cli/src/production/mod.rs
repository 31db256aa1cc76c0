//! The way to production: `doudou push`, `deploy` and `shutdown`.

mod deploy;
mod dockerfile;
mod image_edit;
mod manifest;
mod push;

pub(crate) use dockerfile::project_files;

use crate::arguments::production::Command;
use crate::outcome::{Outcome, Result};

pub(crate) fn execute(command: &Command) -> Result<Outcome> {
    match command {
        Command::Push(arguments) => push::push(arguments),
        Command::Deploy(arguments) => deploy::deploy(arguments),
        Command::Shutdown(arguments) => deploy::shutdown(arguments),
    }
}
