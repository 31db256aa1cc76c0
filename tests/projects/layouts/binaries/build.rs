fn main() {
    doudou_build::configure().mock(true).compile("svc.rs");
    doudou_build::compile("bin/second/api.rs");
    std::fs::create_dir_all("gen").unwrap();
    doudou_build::configure().out_dir("gen").name("plain").errors(false).compile("svc.rs");
}
