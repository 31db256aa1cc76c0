//! The state for building statements, and the finished statement.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::Deref;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use doudou_model::declared::TableName;
use doudou_text::notation;
use sea_query::{
    IntoTableRef as _, QueryStatement, SelectStatement, SqlWriterValues, TableRef, Value,
};
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::cache::Texts;
use super::dialect::{Capabilities, Conversion, Dialect, Form};
use super::select::Window;
use super::shortcut::Shortcut;
use super::tenant::{Settings, TenantTables, View};
use crate::error::{Index, Result};
use crate::table::{Column, Shape};
use crate::value::Bound;

/// The text and arguments of a statement, as the database receives them.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Sql {
    /// The text, with a placeholder for each argument.
    pub text: String,
    /// The arguments, in order.
    pub arguments: Vec<Bound>,
}

impl Sql {
    /// Returns a text that identifies the statement with its arguments. Records have its hash, so it
    /// must never change.
    #[doc(hidden)]
    pub fn identity(&self) -> String {
        let text = notation::quoted(&self.text);
        let arguments = notation::list(self.arguments.iter().map(Bound::identity));
        format!("Sql {{ text: {text}, arguments: {arguments} }}")
    }
}

/// Builds the statements for one database, and remembers their texts.
pub(crate) struct Builder {
    common: Arc<Common>,
    /// A builder with a view serves one operation.
    pub(crate) view: Option<Arc<View>>,
    /// The pool's tables with tenants, for a builder that serves one operation.
    pub(super) tenant_tables: Option<Arc<TenantTables>>,
    /// Whether it has built a condition with a raw SQL subquery.
    pub(crate) has_raw_query: AtomicBool,
    /// Whether it has built raw SQL that has arguments.
    pub(crate) has_raw_arguments: AtomicBool,
    /// Whether its operation runs on a test's SQLite, in place of the program's server.
    pub(crate) is_stand_in: bool,
    /// Whether the subqueries of conditions take shared locks. On MySQL, they otherwise read the
    /// transaction's snapshot, also in a locking query.
    pub(crate) locks_subqueries: bool,
    /// The tables of its statements that may have narrow columns; see [`Self::note_table`].
    pub(super) unchecked_widths: Mutex<Vec<&'static Shape>>,
}

/// The part that all builders of a database share.
pub(crate) struct Common {
    pub(super) dialect: Box<dyn Dialect>,
    pub(crate) can: Capabilities,
    pub(crate) prefix: String,
    /// By the address of the table's shape.
    layouts: RwLock<BTreeMap<usize, Arc<Layout>>>,
    pub(super) texts: RwLock<Texts>,
    /// The addresses of the shapes that have passed [`Builder::accept_widths`].
    pub(super) accepted_widths: RwLock<BTreeSet<usize>>,
}

impl Deref for Builder {
    type Target = Common;

    fn deref(&self) -> &Common {
        &self.common
    }
}

/// The columns of a table on one database, and the form of each.
#[derive(Clone)]
pub(crate) struct Layout {
    pub(crate) shape: &'static Shape,
    pub(crate) columns: Vec<Column>,
    pub(crate) forms: Vec<Form>,
    pub(super) shortcuts: Vec<Shortcut>,
}

impl Layout {
    /// Returns the layout of only the primary key's columns, for a `RETURNING` clause.
    pub(super) fn of_key(&self) -> Self {
        let key = self.shape.key().iter();
        let columns = key.clone().map(|at| self.columns[*at].clone()).collect();
        let forms = key.map(|at| self.forms[*at].clone()).collect();
        Self { shape: self.shape, columns, forms, shortcuts: Vec::new() }
    }

    /// Whether a column accepts values that its field could not read.
    pub(crate) fn admits_unreadable(&self, column: usize) -> bool {
        !self.columns[column].is_always_readable || self.forms[column].is_foreign
    }
}

impl Builder {
    pub(crate) fn new(dialect: impl Dialect + 'static, prefix: &str) -> Self {
        Self::of(Arc::new(Common {
            can: *dialect.capabilities(),
            dialect: Box::new(dialect),
            prefix: prefix.to_owned(),
            layouts: RwLock::default(),
            texts: RwLock::default(),
            accepted_widths: RwLock::default(),
        }))
    }

    fn of(common: Arc<Common>) -> Self {
        Self {
            common,
            view: None,
            tenant_tables: None,
            has_raw_query: false.into(),
            has_raw_arguments: false.into(),
            is_stand_in: false,
            locks_subqueries: false,
            unchecked_widths: Mutex::default(),
        }
    }

    /// Returns a builder without a view that shares the texts of this one.
    pub(crate) fn share(&self) -> Self {
        Self::of(Arc::clone(&self.common))
    }

    /// Starts an operation of a handle.
    #[inline]
    pub(crate) fn assume(&mut self, view: Option<&Arc<View>>, tables: &Arc<TenantTables>) {
        self.view = view.cloned();
        self.tenant_tables = tables.has_any().then(|| Arc::clone(tables));
        self.has_raw_query = false.into();
        self.has_raw_arguments = false.into();
        self.locks_subqueries = false;
        self.unchecked_widths = Mutex::default();
    }

    /// Returns the name of a table in the database.
    pub(crate) fn table(&self, shape: &Shape) -> String {
        [if shape.takes_prefix() { &self.prefix } else { "" }, shape.name()].concat()
    }

    /// Fails unless raw SQL is a single query that neither writes nor takes locks.
    pub(crate) fn require_query(&self, sql: &str) -> Result<()> {
        super::tokens::require_query(sql, self.dialect.syntax())
    }

    /// See [`Dialect::word_purges`].
    pub(crate) fn word_purges(&self) -> Option<&'static str> {
        self.dialect.word_purges()
    }

    /// Returns the quoted name of one of doudou's own tables.
    pub(crate) fn own_table(&self, name: &str) -> String {
        self.dialect.quote(&[&self.prefix, name].concat())
    }

    /// Returns the name of a table with its namespace.
    pub(crate) fn full_name(&self, shape: &Shape) -> TableName {
        TableName { namespace: shape.table().namespace.clone(), name: self.table(shape) }
    }

    /// See [`Dialect::is_denial`].
    pub(crate) fn is_denial(&self, error: &crate::Error) -> bool {
        self.dialect.is_denial(error)
    }

    /// Returns a table as a statement names it, and notes that use.
    pub(super) fn table_ref(&self, shape: &'static Shape) -> TableRef {
        self.note_table(shape);
        match self.full_name(shape) {
            TableName { namespace: Some(namespace), name } => (namespace, name).into_table_ref(),
            TableName { name, .. } => name.into_table_ref(),
        }
    }

    pub(crate) fn layout(&self, shape: &'static Shape) -> Arc<Layout> {
        let key = std::ptr::from_ref(shape).addr();
        if let Some(known) = self.layouts.read().unwrap_or_else(PoisonError::into_inner).get(&key) {
            return Arc::clone(known);
        }
        let table = self.table(shape);
        let columns = shape.typed(self.dialect.columns(shape.table()));
        let forms: Vec<_> =
            columns.iter().map(|column| self.dialect.form(&table, column)).collect();
        let shortcuts =
            columns.iter().zip(&forms).map(|(column, form)| Shortcut::of(column, form)).collect();
        let layout = Layout { shape, columns, forms, shortcuts };
        let mut all = self.layouts.write().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(all.entry(key).or_insert_with(|| Arc::new(layout)))
    }

    /// Returns the first table that passes a test, among the domains that were used so far.
    pub(crate) fn find_table(&self, test: impl Fn(&Shape) -> bool) -> Option<&'static Shape> {
        let layouts = self.layouts.read().unwrap_or_else(PoisonError::into_inner);
        let mut domains: Vec<_> =
            layouts.values().map(|layout| layout.shape.domain.shapes).collect();
        domains.dedup_by_key(|domain| domain.as_ptr());
        domains.into_iter().flatten().copied().find(|shape| test(shape))
    }

    pub(super) fn writer(&self) -> Writer<'_> {
        Writer { dialect: &*self.dialect, sql: self.dialect.writer(), outer: None }
    }
}

/// Writes a statement from left to right. It adds the clauses that sea-query lacks for a database.
pub(super) struct Writer<'a> {
    dialect: &'a dyn Dialect,
    sql: SqlWriterValues,
    /// The columns of a query around the statement, which reads its result.
    outer: Option<String>,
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

    /// Adds the joins and the order of a query that has no columns, table or arguments.
    pub(super) fn clauses(self, query: SelectStatement) -> Self {
        let mut sql = self.dialect.writer();
        self.dialect.write(&QueryStatement::Select(query), &mut sql);
        let (text, values) = sql.into_parts();
        debug_assert!(values.0.is_empty());
        self.text(text.trim_start_matches("SELECT "))
    }

    pub(super) fn window(mut self, Window { limit, offset }: Window) -> Self {
        if let Some(limit) = limit {
            self.dialect.write_window(limit, offset, &mut self.sql);
        }
        self
    }

    /// Makes an insert or update return the whole row.
    pub(super) fn returning(self, layout: &Layout) -> Self {
        let columns = layout.columns.iter().zip(&layout.forms);
        let values: Vec<_> = columns.map(|(column, form)| self.returned(column, form)).collect();
        if layout.shape.table().distributes_tenants
            && self.dialect.is_distributed()
            && layout.forms.iter().any(|form| form.read.is_some())
        {
            // Citus rejects most casts in this clause.
            let names = layout.columns.iter().map(|column| self.dialect.quote(&column.name));
            let clause = format!(" RETURNING {}", names.collect::<Vec<_>>().join(", "));
            return Self { outer: Some(values.join(", ")), ..self }.text(&clause);
        }
        self.text(" RETURNING ").text(&values.join(", "))
    }

    /// Returns the item of a `RETURNING` clause that reads a column.
    fn returned(&self, column: &Column, form: &Form) -> String {
        let value = form.read.unwrap_or("?").replace('?', &self.dialect.quote(&column.name));
        match self.dialect.conversion(column) {
            Some(Conversion { template, alias }) => {
                format!("{} AS {}", template.replace('?', &value), self.dialect.quote(&alias))
            }
            None => value,
        }
    }

    pub(super) fn finish(self, shape: &'static Shape) -> Statement {
        let (mut text, values) = self.sql.into_parts();
        if let Some(columns) = self.outer {
            text = format!("WITH doudou_written AS ({text}) SELECT {columns} FROM doudou_written");
        }
        Statement::new(shape, AssertSqlSafe(Arc::<str>::from(text)).into_sql_str(), values.0)
    }
}

/// A statement that is ready to run.
#[derive(Clone)]
pub(crate) struct Statement {
    pub(crate) text: SqlStr,
    pub(crate) values: Vec<Value>,
    /// The main table.
    pub(crate) shape: &'static Shape,
    /// For an insert that locks a conflicting row: the index to report as violated.
    pub(crate) conflict: Option<Index>,
    pub(crate) effect: Effect,
    pub(crate) reads: Reads,
    pub(crate) settings: Settings,
    /// Whether other statements can do its work. If the database refuses it, the error is
    /// `Unsupported`, and its transaction can continue.
    pub(crate) is_tentative: bool,
    /// Whether some of `values` may be arguments of raw SQL.
    pub(crate) has_raw_arguments: bool,
}

/// The effect of a statement on its transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It only reads.
    None,
    /// It only reads, but may take locks.
    Locking,
    /// It changes rows.
    Lasting,
    /// It takes a lock that should end with it. Its other effects outlast a rollback.
    Passing,
}

/// The way in which a query reads rows. The default is that of a statement which is no query.
#[derive(Clone, Copy, Default)]
pub(crate) struct Reads {
    /// Whether it reads some rows without locking them.
    pub(crate) is_plain: bool,
    pub(crate) lock: Lock,
    /// Whether it may call a stored function.
    pub(crate) may_call: bool,
}

/// The lock that a query takes on its rows.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Lock {
    #[default]
    None,
    /// The program's `for_update`.
    ForUpdate,
    /// A shared lock, or one that doudou takes for its own work.
    Other,
}

impl Statement {
    pub(super) fn new(shape: &'static Shape, text: SqlStr, values: Vec<Value>) -> Self {
        Self {
            text,
            values,
            shape,
            conflict: None,
            effect: Effect::Lasting,
            reads: Reads::default(),
            settings: Settings::new(),
            is_tentative: false,
            has_raw_arguments: false,
        }
    }

    pub(crate) fn into_sql(self) -> Sql {
        let to_bound = |value| match value {
            Value::Bool(flag) => flag.into(),
            Value::TinyUnsigned(flag) => flag.into(),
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
