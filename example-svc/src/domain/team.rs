use doudou_rt::Table;

/// A team of employees.
#[derive(Debug, Clone, PartialEq, Eq, Table)]
pub struct Team {
    /// The id of the team.
    #[dd(pk, auto)]
    pub id: u32,
    /// The unique name.
    #[dd(unique, type = "varchar(64)")]
    pub name: String,
    /// The parent team.
    #[dd(references(Team.id, on_delete = "set null"))]
    pub parent_id: Option<u32>,
}
