//! Generates the services, their ORM, and tonic's code for the guide's recipe.

fn main() {
    doudou_build::configure().client(false).proto("proto/sink/v1/sink.proto").compile("svc.rs");
    doudou_build::configure()
        .root("tests/streams")
        .module("crate::streams::svc")
        .name("feed")
        .client(false)
        .proto("proto/feed/v1/feed.proto")
        .compile("svc.rs");
    doudou_build::configure()
        .root("tests/envelope")
        .module("crate::envelope::svc")
        .name("wrapped")
        .client(false)
        .proto("proto/wrapped/v1/wrapped.proto")
        .compile("svc.rs");
    doudou_ddl::compile("domain");
    doudou_build::configure()
        .root("tests/mirror")
        .module("crate::mirror::svc")
        .name("mirror")
        .client(false)
        .proto("proto/mirror/v1/mirror.proto")
        .compile("svc.rs");
    tonic_prost_build::compile_protos("chat.proto").expect("protoc compiles chat.proto");
}
