use doudou_rt::Table;

#[derive(Debug, Clone, Table)]
pub struct User {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique)]
    pub username: String,
    #[dd(unique)]
    pub email: String,
    pub password_hash: String,
    #[dd(type = "text")]
    pub bio: Option<String>,
    #[dd(type = "varchar(2048)")]
    pub image: Option<String>,
}

#[derive(Debug, Table)]
pub struct Follow {
    #[dd(pk, references(User.id, on_delete = "cascade"))]
    pub follower_id: u64,
    #[dd(pk, index, references(User.id, on_delete = "cascade"))]
    pub followee_id: u64,
}
