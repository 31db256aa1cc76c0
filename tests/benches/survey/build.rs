//! Generates the ORM, doudou's server and clients, and tonic's from the resulting `.proto` file.

const PROTO: &str = "proto/ledgers/v1/ledgers.proto";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    doudou_ddl::compile("domain");
    doudou_build::configure().proto(PROTO).typescript("../target/survey.mts").compile("svc.rs");
    Ok(tonic_prost_build::configure().compile_fds(protox::compile([PROTO], ["proto"])?)?)
}
