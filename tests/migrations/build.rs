//! Generates the ORM of each version of the tables.

fn main() {
    doudou_ddl::compile("before");
    doudou_ddl::compile("after");
    doudou_ddl::compile("third");
}
