//! The examples of the pages on the server.
