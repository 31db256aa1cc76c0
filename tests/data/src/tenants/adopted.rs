//! The tables of `single`, with tenants.

use doudou_ddl::Table;

#[derive(Debug, Table)]
pub struct Topic {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant)]
    pub org: i64,
}

#[derive(Debug, Table)]
pub struct Reply {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(references(Topic.id))]
    pub topic_id: i64,
    #[dd(tenant, fill = "(SELECT t.org FROM topic t WHERE t.id = topic_id)")]
    pub org: i64,
}
