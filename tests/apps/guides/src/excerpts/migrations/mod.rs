//! Excerpts from the pages on tables and migrations.
