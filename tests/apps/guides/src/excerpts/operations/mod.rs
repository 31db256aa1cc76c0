//! Excerpts from the pages on running services.

mod monitoring;
mod registries;
