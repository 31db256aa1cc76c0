//! Excerpts from the pages on running services.

mod monitoring;
mod platform;
mod registries;
