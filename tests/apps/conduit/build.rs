fn main() {
    doudou_build::compile("users/svc.rs");
    doudou_build::compile("articles/svc.rs");
    doudou_build::compile("comments/svc.rs");
    doudou_ddl::compile("domain");
}
