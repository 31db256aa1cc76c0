fn main() {
    doudou_build::compile("async.rs");
    doudou_build::compile("user-svc.rs");
    doudou_build::configure().module("user_svc").name("relative").compile("user-svc.rs");
    doudou_build::compile("api/users.rs");
    doudou_build::compile("folder/mod.rs");
}
