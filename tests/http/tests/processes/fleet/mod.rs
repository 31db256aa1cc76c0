//! Five node processes under constant load from a generated client, while nodes stop, crash, fail
//! or slow down.
#![cfg(target_os = "linux")]
// A failed setup step fails the test.

mod faults;
mod load;
mod process;
mod restart;
