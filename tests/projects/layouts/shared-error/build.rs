fn main() {
    doudou_build::compile("admin.rs");
    doudou_build::compile("users.rs");
    doudou_build::compile("posts.rs");
    doudou_build::configure().errors(false).compile("manual.rs");
}
