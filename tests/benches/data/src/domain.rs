//! The table that all libraries use.

#[derive(Debug, PartialEq, doudou_ddl::Table)]
pub struct Person {
    #[dd(pk, auto)]
    pub id: i64,
    pub name: String,
    pub email: Option<String>,
    #[dd(index)]
    pub team: i32,
    pub age: i32,
    pub active: bool,
    pub score: f64,
}
