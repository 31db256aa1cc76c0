//! The tables before they have tenants.

use doudou_ddl::Table;

#[derive(Debug, Table)]
pub struct Topic {
    #[dd(pk, auto)]
    pub id: i64,
    pub org: i64,
}

#[derive(Debug, Table)]
pub struct Reply {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(references(Topic.id))]
    pub topic_id: i64,
}
