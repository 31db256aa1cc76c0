//! `doudou push`, `deploy` and `shutdown`.

mod deploy;
mod image_edit;
mod manifest;
mod push;

pub(crate) use deploy::{deploy, shutdown};
pub(crate) use push::push;
