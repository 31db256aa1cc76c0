//! A table with a required parent.

#[derive(Debug, Clone, doudou_rt::Table)]
pub struct Branch {
    #[dd(pk)]
    pub id: i32,
    #[dd(references(Branch.id))]
    pub parent_id: i32,
}
