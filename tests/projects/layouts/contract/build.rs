fn main() {
    doudou_build::configure().server(false).client(false).compile("svc.rs");
}
