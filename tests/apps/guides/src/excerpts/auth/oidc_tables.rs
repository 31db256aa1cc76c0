//! The local account of an identity provider's user.

#[derive(doudou_rt::Table)]
pub struct Account {
    #[dd(pk, auto)]
    pub id: u64,
    pub issuer: String,
    pub subject: String,
    pub is_blocked: bool,
}
