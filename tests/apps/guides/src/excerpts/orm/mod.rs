//! Excerpts from the pages on the ORM.
