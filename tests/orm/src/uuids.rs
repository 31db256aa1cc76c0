//! Tenants with UUIDs as ids.

#[derive(Debug, doudou_rt::Table)]
pub struct Hit {
    #[dd(tenant)]
    pub org: uuid::Uuid,
    pub page: i32,
}
