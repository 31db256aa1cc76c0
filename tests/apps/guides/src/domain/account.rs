use doudou_rt::Table;

#[derive(Table)]
pub struct Account {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique)]
    pub name: String,
    pub password_hash: String,
    #[dd(default = false)]
    pub is_admin: bool,
}
