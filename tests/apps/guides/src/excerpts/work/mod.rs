//! Excerpts from the pages on jobs, events and logins.
