//! Tables with the conventions of other frameworks.

use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Vet {
    #[dd(pk)]
    pub id: i32,
    #[dd(deleted = "millis")]
    pub deleted_at: Option<i64>,
}

#[derive(Debug, Table)]
#[dd(unique(columns(vet_id, skill)))]
pub struct VetSkill {
    #[dd(references(Vet.id))]
    pub vet_id: i32,
    pub skill: i32,
    #[dd(deleted = 2, type = "char(1)")]
    pub del_flag: String,
}

#[derive(Debug, Table)]
pub struct NullIsLive {
    #[dd(pk)]
    pub id: i32,
    #[dd(deleted = 1, live = null)]
    pub mark: Option<bool>,
}

#[derive(Debug, Table)]
pub struct NullOrZeroIsLive {
    #[dd(pk)]
    pub id: i32,
    #[dd(deleted = 2, live = null, default = 0)]
    pub mark: Option<i16>,
}

#[derive(Debug, Table)]
pub struct OneIsLive {
    #[dd(pk)]
    pub id: i32,
    #[dd(deleted = 0, live = 1)]
    pub mark: bool,
}

#[derive(Debug, Table)]
pub struct TextOneIsLive {
    #[dd(pk)]
    pub id: i32,
    #[dd(deleted = 0, live = 1, type = "char(1)")]
    pub mark: String,
}

#[derive(Debug, Table)]
pub struct NullIsDeleted {
    #[dd(pk)]
    pub id: i32,
    #[dd(deleted = null, live = 1)]
    pub mark: Option<u8>,
}

#[derive(Debug, Table)]
pub struct IdIsDeleted {
    #[dd(pk)]
    pub id: i32,
    #[dd(deleted = "id")]
    pub mark: u64,
}

#[derive(Debug, Table)]
pub struct Article {
    #[dd(pk)]
    pub id: i32,
    #[dd(deleted = "seconds")]
    pub deleted_on: u32,
    #[dd(deleted)]
    pub is_del: bool,
    #[dd(set_on_delete = "millis", default = 0)]
    pub modified_on: i64,
    #[dd(set_on_delete)]
    pub updated_at: Option<chrono::NaiveDateTime>,
}
