//! Generates the data layer of the measured table.

fn main() {
    doudou_ddl::compile("domain");
}
