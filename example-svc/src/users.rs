//! Implements the service on the generated ORM.

use chrono::SecondsFormat;
use doudou_rt::db::{self, Db};

use crate::dao::user;
use crate::domain;
use crate::svc::{
    Dept, Direction, Filter, NewUser, Order, Page, PageQuery, PageRet, SortBy, User, UserError,
    Usersvc,
};

/// Maximum number of users in one response.
const MAX_USERS: u32 = 100;
/// Default number of users in a search result.
const DEFAULT_LIMIT: u32 = 20;
/// Maximum number of sort keys: one per sortable column.
const MAX_ORDERS: usize = 4;

/// [`Usersvc`] on any database.
#[derive(Debug, Clone)]
pub struct Users {
    db: Db,
}

impl Users {
    /// Uses a database that has the tables of [`domain`].
    pub fn new(db: Db) -> Self {
        Self { db }
    }
}

impl Usersvc for Users {
    async fn page_users(&self, query: PageQuery) -> Result<PageRet, UserError> {
        let PageQuery { filter, page: Page { orders, page_no, size } } = query;
        check(1 <= page_no, "page.pageNo", "counts from 1")?;
        check((1..=MAX_USERS).contains(&size), "page.size", "must be from 1 to 100")?;
        check(orders.len() <= MAX_ORDERS, "page.orders", "must be at most 4")?;

        let query = matching(filter).sort(orders.into_iter().map(order)).sort(user::ID.asc());
        let db::Page { items, total, has_next, .. } = self.db.page(query, page_no, size).await?;
        let items = items.into_iter().map(User::from).collect();
        Ok(PageRet { items, page_no, page_size: size, total, has_next })
    }

    async fn get_user(&self, id: u64) -> Result<User, UserError> {
        Ok(self.db.get::<domain::User>(id).await.map_err(not_found(id))?.into())
    }

    async fn get_users(
        &self,
        name: Option<String>,
        dept: Option<Dept>,
        limit: Option<u32>,
    ) -> Result<Vec<User>, UserError> {
        let limit = limit.unwrap_or(DEFAULT_LIMIT);
        check((1..=MAX_USERS).contains(&limit), "limit", "must be from 1 to 100")?;
        let query = matching(Filter { name, dept }).sort(user::NAME.asc()).limit(limit);
        Ok(self.db.list(query).await?.into_iter().map(User::from).collect())
    }

    async fn post_user(&self, user: NewUser) -> Result<User, UserError> {
        let NewUser { name, email, dept } = user;
        check_name(&name)?;
        let row = user::New { name: name.clone() }
            .with([user::EMAIL.set(email), user::DEPT.set(stored(dept))]);
        match self.db.insert(row).await {
            Err(db::Error::Duplicate(user::unique::NAME_IDX)) => Err(UserError::NameTaken { name }),
            result => Ok(result?.into()),
        }
    }

    async fn put_user(&self, id: u64, user: NewUser) -> Result<User, UserError> {
        let NewUser { name, email, dept } = user;
        check_name(&name)?;
        let sets = [user::NAME.set(&name), user::EMAIL.set(email), user::DEPT.set(stored(dept))];
        match self.db.patch(id, sets).await {
            Err(db::Error::Duplicate(user::unique::NAME_IDX)) => Err(UserError::NameTaken { name }),
            result => Ok(result.map_err(not_found(id))?.into()),
        }
    }

    async fn move_user(&self, id: u64, dept: Dept) -> Result<User, UserError> {
        Ok(self.db.patch(id, user::DEPT.set(stored(dept))).await.map_err(not_found(id))?.into())
    }

    async fn delete_user(&self, id: u64) -> Result<(), UserError> {
        self.db.delete::<domain::User>(id).await.map_err(not_found(id))
    }
}

fn matching(filter: Filter) -> db::Filter<domain::User> {
    user::NAME.contains_some(filter.name).and(user::DEPT.eq_some(filter.dept.map(stored)))
}

fn order(order: Order) -> db::Order<domain::User> {
    let ascending = match order.sort_by {
        SortBy::Id => user::ID.asc(),
        SortBy::Name => user::NAME.asc(),
        SortBy::Dept => user::DEPT.asc(),
        SortBy::CreatedAt => user::CREATED_AT.asc(),
    };
    if order.direction == Direction::Desc { ascending.reverse() } else { ascending }
}

/// Checks a rule for callers in the same process. The server has already checked its requests.
fn check(valid: bool, field: &str, reason: &str) -> Result<(), UserError> {
    if valid {
        return Ok(());
    }
    Err(UserError::Invalid { field: field.to_owned(), reason: reason.to_owned() })
}

fn check_name(name: &str) -> Result<(), UserError> {
    check((1..=64).contains(&name.chars().count()), "name", "must have 1 to 64 characters")?;
    check(name.trim() == name, "name", "must not begin or end with white space")
}

fn not_found(id: u64) -> impl Fn(db::Error) -> UserError {
    move |error| match error {
        db::Error::NotFound { .. } => UserError::NotFound { id },
        other => other.into(),
    }
}

impl From<db::Error> for UserError {
    fn from(error: db::Error) -> Self {
        Self::Storage(error)
    }
}

fn stored(dept: Dept) -> domain::Dept {
    match dept {
        Dept::Engineering => domain::Dept::Engineering,
        Dept::Sales => domain::Dept::Sales,
        Dept::Support => domain::Dept::Support,
    }
}

impl From<domain::User> for User {
    fn from(row: domain::User) -> Self {
        let dept = match row.dept {
            domain::Dept::Engineering => Dept::Engineering,
            domain::Dept::Sales => Dept::Sales,
            domain::Dept::Support => Dept::Support,
        };
        let created_at = row.created_at.to_rfc3339_opts(SecondsFormat::Secs, true);
        Self { id: row.id, name: row.name, email: row.email, dept, created_at }
    }
}
