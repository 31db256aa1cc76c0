//! Generates the application of the tests of tenants.

fn main() {
    doudou_ddl::compile("before");
    doudou_ddl::compile("after");
    doudou_ddl::compile("clinic");
    doudou_ddl::compile("domains");
    doudou_ddl::compile("instants");
    doudou_ddl::compile("keyed");
    doudou_ddl::compile("legacy");
    doudou_ddl::compile("moments");
    doudou_ddl::compile("sites");
    doudou_ddl::compile("uuids");
    doudou_ddl::compile("wide");
    doudou_ddl::compile("widened");
    doudou_ddl::compile("zoned");
    doudou_build::compile("office.rs");
    doudou_build::compile("reception.rs");
}
