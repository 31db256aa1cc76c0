fn main() {
    doudou_ddl::compile("domain.rs");
}
