//! Cluster nodes as processes that are terminated, killed and paused.
#![cfg(unix)]

mod machine;
mod networks;
mod process;
mod signals;
mod startup;
