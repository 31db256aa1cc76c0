fn main() {
    doudou_build::configure()
        .server(false)
        .root("../contract")
        .module("contract::svc")
        .compile("svc.rs");
    doudou_build::configure().client(false).name("served").compile("../contract/src/svc.rs");
}
