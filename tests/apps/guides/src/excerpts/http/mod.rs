//! Excerpts from the pages on services and their clients.
