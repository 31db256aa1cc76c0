fn main() {
    doudou_build::compile("code/svc.rs");
}
