//! The examples of the pages on clients and service discovery.
