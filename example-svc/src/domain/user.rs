use chrono::{DateTime, Utc};
use doudou_rt::{Table, db};

/// An employee.
#[derive(Debug, Clone, PartialEq, Eq, Table)]
#[dd(name = "users", rename_from = "user")]
#[dd(index(name = "dept_name_idx", columns(dept, name)))]
pub struct User {
    /// The id of the user.
    #[dd(pk, auto)]
    pub id: u64,
    /// The name, unique and case-sensitive.
    #[dd(unique, collation = "utf8mb4_bin")]
    pub name: String,
    /// The email address.
    #[dd(type = "mediumtext")]
    pub email: Option<String>,
    /// The department that the user works in.
    #[dd(default = "'support'")]
    pub dept: Dept,
    /// The team of the user.
    #[dd(references(Team.id))]
    pub team_id: Option<u32>,
    /// The creation time.
    #[dd(default = "CURRENT_TIMESTAMP")]
    pub created_at: DateTime<Utc>,
}

/// A department.
#[derive(Debug, Clone, Copy, PartialEq, Eq, db::Value)]
#[sqlx(rename_all = "lowercase")]
pub enum Dept {
    /// Product development.
    Engineering,
    /// Sales and marketing.
    Sales,
    /// Customer support.
    Support,
}
