//! Runs the `doudou` command as a user does.

#![cfg(unix)]
#![allow(clippy::unwrap_used)] // A failed helper fails its test.

mod access;
mod built;
mod compare;
mod compose;
mod crud;
mod database;
mod desk;
mod dockerfile;
mod envelopes;
mod gateway;
mod generate;
mod grpc;
mod import;
mod jobs;
mod kinds;
mod kubernetes;
mod large;
mod layouts;
mod link;
mod manual;
mod new;
mod other;
mod packaging;
mod porting;
mod profiles;
mod requests;
mod run;
mod source;
mod status;
mod stub;
mod support;
mod tables;
mod web;
