//! The examples of the pages on authentication.
