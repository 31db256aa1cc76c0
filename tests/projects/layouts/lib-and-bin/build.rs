fn main() {
    doudou_build::compile("svc.rs");
}
