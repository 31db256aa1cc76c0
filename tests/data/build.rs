//! Generates the data layer of the test domain.

fn main() {
    doudou_ddl::compile("domain");
}
