fn main() {
    doudou_build::configure().mock(true).compile("svc.rs");
}
