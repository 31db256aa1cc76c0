//! A table with tenants.

#[derive(Debug, doudou_rt::Table)]
pub struct Quota {
    #[dd(pk, tenant)]
    pub org: i64,
}
