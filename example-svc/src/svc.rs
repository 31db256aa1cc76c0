//! Manages the employees of a company and their departments.

mod user;

pub use user::{Dept, Direction, Filter, NewUser, Order, Page, PageQuery, PageRet, SortBy, User};

/// Keeps the users of a company.
///
/// User names are unique.
#[doudou_rt::service]
pub trait Usersvc {
    /// Pages through the users that pass a filter.
    ///
    /// The response includes the total and whether a page follows. An empty JSON object requests
    /// the first page of all users.
    async fn page_users(&self, query: PageQuery) -> Result<PageRet, UserError>;

    /// Finds the user with an id.
    async fn get_user(&self, id: u64) -> Result<User, UserError>;

    /// Searches by part of a name, by department, or by both, in the order of the names.
    ///
    /// `limit` is 20 when it is missing, and 100 at most.
    async fn get_users(
        &self,
        name: Option<String>,
        dept: Option<Dept>,
        #[garde(range(min = 1, max = 100))] limit: Option<u32>,
    ) -> Result<Vec<User>, UserError>;

    /// Adds a user and returns it with its new id.
    #[status(201)]
    async fn post_user(&self, user: NewUser) -> Result<User, UserError>;

    /// Replaces all fields of a user except the id and the creation time.
    async fn put_user(&self, id: u64, user: NewUser) -> Result<User, UserError>;

    /// Moves a user to another department.
    #[put("/users/{id}/dept")]
    async fn move_user(&self, id: u64, dept: Dept) -> Result<User, UserError>;

    /// Deletes a user. Its id is never reused.
    async fn delete_user(&self, id: u64) -> Result<(), UserError>;
}

/// The errors of the users service.
#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum UserError {
    /// No user has this id.
    #[error("no user has the id {id}")]
    #[status(404)]
    NotFound {
        /// The requested id.
        id: u64,
    },

    /// Another user has this name.
    #[error("another user is named `{name}`")]
    #[status(409)]
    NameTaken {
        /// The requested name.
        name: String,
    },

    /// The request is well-formed, but a value is invalid.
    #[error("`{field}` {reason}")]
    #[status(422)]
    Invalid {
        /// The invalid field or parameter.
        field: String,
        /// The violated rule.
        reason: String,
    },

    /// The database failed. Callers get status 500 only; the cause is logged.
    #[error("the database failed")]
    Storage(#[source] doudou_rt::db::Error),
}

/// Responds to a violated rule with [`UserError::Invalid`] instead of the default 400.
impl From<doudou_rt::Violations> for UserError {
    fn from(violations: doudou_rt::Violations) -> Self {
        let first = violations.first();
        Self::Invalid { field: first.field(), reason: format!("is invalid: {}", first.detail()) }
    }
}
