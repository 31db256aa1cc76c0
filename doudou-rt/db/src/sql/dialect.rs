//! The target and the result of building a statement.

use std::borrow::Cow;

use sea_query::{DynIden, Value};
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::cache::Texts;
use crate::error::Index;
use crate::table::Shape;
use crate::value::Bound;

/// A kind of database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Backend {
    /// SQLite.
    Sqlite,
    /// MySQL or MariaDB.
    MySql,
}

/// The text and arguments of a statement, as the database receives them.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Sql {
    /// The text, with a `?` for each argument.
    pub text: String,
    /// The arguments, in order.
    pub arguments: Vec<Bound>,
}

/// The properties of a database that decide the text of statements.
#[derive(Debug)]
pub(crate) struct Dialect {
    pub(crate) backend: Backend,
    pub(crate) prefix: String,
    /// Whether `INSERT … RETURNING` is available.
    pub(crate) returning: bool,
    /// Maximum size of a statement with its arguments, in bytes, if it is known.
    pub(crate) max_packet: Option<usize>,
    pub(super) texts: Texts,
}

impl Dialect {
    pub(crate) fn new(backend: Backend, prefix: &str) -> Self {
        Self {
            backend,
            prefix: prefix.to_owned(),
            returning: backend == Backend::Sqlite,
            max_packet: None,
            texts: Texts::default(),
        }
    }

    pub(crate) fn is_sqlite(&self) -> bool {
        self.backend == Backend::Sqlite
    }

    pub(super) fn table(&self, shape: &'static Shape) -> DynIden {
        if self.prefix.is_empty() || !shape.takes_prefix() {
            return shape.name().into();
        }
        format!("{}{}", self.prefix, shape.name()).into()
    }
}

/// A statement that is ready to run.
pub(crate) struct Statement {
    pub(crate) text: SqlStr,
    pub(crate) values: Vec<Value>,
    /// The main table; `None` for handwritten SQL.
    pub(crate) shape: Option<&'static Shape>,
    /// Set by [`Dialect::insert_or_lock`]: the index to report if its subquery fails.
    pub(crate) conflict: Option<Index>,
}

impl Statement {
    pub(super) fn new(
        shape: &'static Shape,
        text: impl Into<Cow<'static, str>>,
        values: Vec<Value>,
    ) -> Self {
        Self {
            text: AssertSqlSafe(text.into()).into_sql_str(),
            values,
            shape: Some(shape),
            conflict: None,
        }
    }

    pub(crate) fn into_sql(self) -> Sql {
        let arguments = self.values.into_iter().map(to_bound);
        Sql { text: self.text.as_str().to_owned(), arguments: arguments.collect() }
    }
}

pub(super) fn to_bound(value: Value) -> Bound {
    match value {
        Value::BigInt(number) => number.into(),
        Value::BigUnsigned(number) => number.into(),
        Value::Double(number) => number.into(),
        Value::String(text) => text.into(),
        Value::Bytes(bytes) => bytes.into(),
        _ => Bound::Null,
    }
}
