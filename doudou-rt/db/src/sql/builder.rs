//! The state for building statements, and the finished statement.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::{Arc, PoisonError, RwLock};

use sea_query::{QueryStatement, SqlWriterValues, Value};
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::cache::Texts;
use super::dialect::{Capabilities, Dialect, Form};
use crate::error::Index;
use crate::table::Shape;
use crate::value::Bound;

/// The text and arguments of a statement, as the database receives them.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Sql {
    /// The text, with a `?` for each argument.
    pub text: String,
    /// The arguments, in order.
    pub arguments: Vec<Bound>,
}

/// Builds the statements for one database, and remembers their texts.
pub(crate) struct Builder {
    pub(super) dialect: Box<dyn Dialect>,
    pub(crate) can: Capabilities,
    pub(crate) prefix: String,
    /// The forms of each table's columns, by the address of its shape.
    forms: RwLock<BTreeMap<usize, Arc<[Form]>>>,
    pub(super) texts: RwLock<Texts>,
}

impl Builder {
    pub(crate) fn new(dialect: impl Dialect + 'static, prefix: &str) -> Arc<Self> {
        Arc::new(Self {
            can: *dialect.capabilities(),
            dialect: Box::new(dialect),
            prefix: prefix.to_owned(),
            forms: RwLock::default(),
            texts: RwLock::default(),
        })
    }

    /// Returns the name of a table in the database.
    pub(crate) fn table(&self, shape: &Shape) -> String {
        [if shape.takes_prefix() { &self.prefix } else { "" }, shape.name()].concat()
    }

    pub(crate) fn forms(&self, shape: &'static Shape) -> Arc<[Form]> {
        let key = std::ptr::from_ref(shape).addr();
        if let Some(forms) = self.forms.read().unwrap_or_else(PoisonError::into_inner).get(&key) {
            return Arc::clone(forms);
        }
        let table = self.table(shape);
        let forms = shape.columns().iter().map(|it| self.dialect.form(&table, it)).collect();
        let mut all = self.forms.write().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(all.entry(key).or_insert(forms))
    }

    pub(super) fn writer(&self) -> Writer<'_> {
        Writer { dialect: &*self.dialect, sql: self.dialect.writer() }
    }
}

/// Writes a statement from left to right. It adds the clauses that sea-query lacks for a database.
pub(super) struct Writer<'a> {
    dialect: &'a dyn Dialect,
    sql: SqlWriterValues,
}

impl Writer<'_> {
    pub(super) fn text(mut self, text: &str) -> Self {
        self.sql.write_str(text).expect("writing to a string cannot fail");
        self
    }

    pub(super) fn query(mut self, query: &QueryStatement) -> Self {
        self.dialect.write(query, &mut self.sql);
        self
    }

    pub(super) fn window(mut self, [limit, offset]: [Option<u64>; 2]) -> Self {
        if let Some(limit) = limit {
            self.dialect.write_window(limit, offset, &mut self.sql);
        }
        self
    }

    /// Makes an insert or update return the whole row.
    pub(super) fn returning(self, shape: &Shape) -> Self {
        let names: Vec<_> = shape.columns().iter().map(|it| self.dialect.quote(&it.name)).collect();
        self.text(" RETURNING ").text(&names.join(", "))
    }

    pub(super) fn finish(self, shape: &'static Shape) -> Statement {
        let (text, values) = self.sql.into_parts();
        Statement::new(shape, AssertSqlSafe(Arc::<str>::from(text)).into_sql_str(), values.0)
    }
}

/// A statement that is ready to run.
pub(crate) struct Statement {
    pub(crate) text: SqlStr,
    pub(crate) values: Vec<Value>,
    /// The main table.
    pub(crate) shape: &'static Shape,
    /// For an insert that locks a conflicting row: the index to report as violated.
    pub(crate) conflict: Option<Index>,
}

impl Statement {
    pub(super) fn new(shape: &'static Shape, text: SqlStr, values: Vec<Value>) -> Self {
        Self { text, values, shape, conflict: None }
    }

    pub(crate) fn into_sql(self) -> Sql {
        let to_bound = |value| match value {
            Value::BigInt(number) => number.into(),
            Value::BigUnsigned(number) => number.into(),
            Value::Double(number) => number.into(),
            Value::String(text) => text.into(),
            Value::Bytes(bytes) => bytes.into(),
            _ => Bound::Null,
        };
        let arguments = self.values.into_iter().map(to_bound).collect();
        Sql { text: self.text.as_str().to_owned(), arguments }
    }
}
