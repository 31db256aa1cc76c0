//! Schema migrations on real servers: `doudou-ddl`, conversions of values, and zero-downtime releases.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod apply;
mod case;
mod cases;
mod cli;
mod collations;
mod concurrent;
mod conversions;
mod database;
mod deployments;
mod direct_url;
mod edits;
mod fixture;
mod foresight;
mod killed;
mod locks;
mod names;
mod pooled;
mod postgres;
mod properties;
mod proxy;
mod random;
mod rebuilds;
mod releases;
mod schemas;
mod spelling;
mod sqlite;
mod sync;
mod tls;
mod wide;
