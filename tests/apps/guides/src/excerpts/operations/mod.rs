//! Excerpts from the pages on running services.
