//! The management pages and the TypeScript client in Chromium, with all other hosts blocked.

// A failed setup step fails the test.

mod open;
mod pages;
mod proxy;
mod registry;
mod typescript;
