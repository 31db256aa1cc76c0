fn main() {
    doudou_build::configure().mock(true).compile("../edition-2021/src/svc.rs");
}
