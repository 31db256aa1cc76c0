//! Generates doudou's server from the trait, and tonic's from the resulting `.proto` file.

const PROTO: &str = "proto/users/v1/users.proto";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let builder = doudou_build::configure().client(false).module("crate::svc").name("svc");
    builder.proto(PROTO).compile("../rig/src/svc.rs");
    Ok(tonic_prost_build::configure().compile_fds(protox::compile([PROTO], ["proto"])?)?)
}
