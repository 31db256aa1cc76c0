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
