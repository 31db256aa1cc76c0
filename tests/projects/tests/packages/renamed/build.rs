fn main() {
    generator::configure().mock(true).compile("svc.rs");
    tables::compile("domain");
}
