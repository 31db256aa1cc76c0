use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant, index)]
    pub org: i64,
    pub subject: String,
}

/// The same columns, without the attribute.
#[derive(Debug, Table)]
pub struct Plain {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(index)]
    pub org: i64,
    pub subject: String,
}
