//! Excerpts from the pages on running services.

mod registries;
