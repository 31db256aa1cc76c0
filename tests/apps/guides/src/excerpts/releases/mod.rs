//! The examples of the pages on zero-downtime migrations.
