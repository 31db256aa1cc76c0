//! Limits statements to the rows of a tenant.
//!
//! Each use of a table takes its condition from [`Scope::visible`], and each write passes
//! [`Builder::give_tenant`] or [`Builder::keep_tenant`]. All three fail without a [`Reach`].

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use doudou_model::declared::Type;
use sea_query::{BinOper, Expr, ExprTrait as _};

use super::builder::Builder;
use super::condition::both;
use super::confine::landmarks::Landmarks;
use super::confine::reports::Reports;
use super::confine::views::Findings;
use super::confine::{Context, confine};
use super::scope::Scope;
use super::tokens::{self, Kind, Token, is_at};
use super::tree::{Change, Changes, Right, Term};
use crate::error::{Error, Result};
use crate::table::{Shape, Tables};
use crate::value::Bound;

pub(super) const PLACEHOLDER: &str = "{tenant}";

/// Names and values of settings of the server, in the order in which they are set.
pub(crate) type Settings = Vec<(String, String)>;

/// The rows and the settings that a handle's statements get.
#[derive(Clone, Default)]
pub(crate) struct View {
    pub(crate) reach: Reach,
    pub(crate) settings: Settings,
    pub(crate) usage: Use,
}

/// The purpose of a handle, as far as read replicas are concerned.
#[derive(Clone, Default)]
pub(crate) enum Use {
    /// The program reads and writes on the primary.
    #[default]
    Program,
    /// doudou uses its own tables, which are never read from a replica.
    OwnTables,
    /// The program reads from replicas. The history serves code outside of requests and jobs.
    Replicas(Arc<doudou_context::bookmark::ReadHistory>),
}

/// The tenants whose rows a statement may use.
#[derive(Clone, Default)]
pub(crate) enum Reach {
    #[default]
    None,
    /// The id, and its text.
    One(Bound, Arc<str>),
    All,
}

/// The tables with tenants that a pool has synced or used. Raw SQL must not use them unawares.
#[derive(Default)]
pub(crate) struct TenantTables {
    /// Spares a program without tenants the lock.
    has_any: AtomicBool,
    /// Whether any domain is known, even one without tenants.
    has_learned: AtomicBool,
    /// The address of a domain that is learned, or 0. It spares its statements the lock.
    first_domain: AtomicUsize,
    shapes: RwLock<Vec<&'static Shape>>,
    pub(crate) reports: Reports,
    pub(crate) views: Findings,
}

impl TenantTables {
    /// Refuses a tenant's raw SQL without `{tenant}` while no table is known, because any of its tables
    /// may have tenants. With the placeholder, it only warns.
    pub(crate) fn check_known(&self, builder: &Builder, sql: &str) -> Result<()> {
        if !matches!(builder.reach(), Reach::One(..)) || self.has_learned.load(Ordering::Relaxed) {
            return Ok(());
        }
        let tokens = tokens::split(sql, builder.dialect.syntax());
        if Landmarks(&tokens).tables().is_empty() {
            return Ok(());
        }
        let problem = "can't be limited to its tenant, because the tables are unknown; call \
            `db.sync(dao::TABLES)` at startup, which changes nothing with DB_SYNC=off";
        if !tokens.iter().any(|token| is_placeholder(sql, token)) {
            return Err(Error::Unsupported(format!("`{sql:.200}` {problem}")));
        }
        self.reports.warn(sql, problem);
        Ok(())
    }

    #[inline]
    pub(crate) fn has_any(&self) -> bool {
        self.has_any.load(Ordering::Relaxed)
    }

    pub(crate) fn all(&self) -> RwLockReadGuard<'_, Vec<&'static Shape>> {
        self.shapes.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Learns the domain of a table with tenants.
    #[inline]
    pub(crate) fn note_use(&self, shape: &Shape) {
        let domain = std::ptr::from_ref(shape.domain).addr();
        let first = self.first_domain.load(Ordering::Acquire);
        if domain == first || shape.tenant().is_none() {
            return;
        }
        if first == 0 {
            self.learn(*shape.domain);
            self.first_domain.store(domain, Ordering::Release);
        } else if !self.has(shape) {
            self.learn(*shape.domain);
        }
    }

    fn has(&self, shape: &Shape) -> bool {
        self.all().iter().any(|known| std::ptr::eq(*known, shape))
    }

    pub(crate) fn learn(&self, tables: Tables) {
        self.has_learned.store(true, Ordering::Relaxed);
        for &shape in tables.shapes {
            if shape.tenant().is_some() && !self.has(shape) {
                self.shapes.write().unwrap_or_else(PoisonError::into_inner).push(shape);
                self.has_any.store(true, Ordering::Relaxed);
                self.views.clear();
            }
        }
    }
}

impl Builder {
    /// See `Dialect::is_distributed`.
    pub(crate) fn is_distributed(&self) -> bool {
        self.dialect.is_distributed()
    }

    pub(crate) fn reach(&self) -> &Reach {
        self.view.as_ref().map_or(&Reach::None, |view| &view.reach)
    }

    /// Returns the tenant column of a table with the value that it must have, if the rows are limited.
    #[inline]
    pub(crate) fn tenant(&self, shape: &Shape) -> Result<Option<(usize, &Bound)>> {
        let Some(column) = shape.tenant() else { return Ok(None) };
        match self.reach() {
            Reach::One(id, _) => {
                if !is_exact(&shape.columns()[column].ty, id) {
                    self.check_tenant(shape, column, id)?;
                }
                Ok(Some((column, id)))
            }
            Reach::All => Ok(None),
            Reach::None => Err(Error::Unsupported(format!(
                "the rows of `{}` belong to tenants; use `db.tenant(id)`, or `db.all_tenants()`",
                shape.name()
            ))),
        }
    }

    /// Refuses an id unless it is a text that no database could take for another one.
    fn check_tenant(&self, shape: &Shape, column: usize, id: &Bound) -> Result<()> {
        let column = &shape.columns()[column];
        let problem = match (&column.ty, id) {
            (Type::Text, Bound::Text(text)) if text.is_empty() || text.ends_with([' ', '\0']) => {
                return Err(Error::invalid(
                    "the id of a tenant cannot be empty, or end in a space",
                ));
            }
            (Type::Text, _) if self.can.ignores_case && shape.table().may_confuse_tenants() => {
                "ignores case; give it `collation = \"utf8mb4_bin\"`"
            }
            (Type::Text, Bound::Text(_)) => return Ok(()),
            _ => {
                "has another type than the id that `db.tenant` got; pass a value of the field's type"
            }
        };
        Err(Error::Unsupported(format!(
            "the tenant `{}` of `{}` {problem}",
            column.name,
            shape.name()
        )))
    }

    /// Sets the tenant of a new row.
    pub(crate) fn give_tenant(&self, shape: &Shape, row: &mut Changes) -> Result<()> {
        let Some(column) = shape.tenant() else { return Ok(()) };
        if row.get(column).is_some() {
            return self.keep_tenant(shape, row);
        }
        if let Some((_, id)) = self.tenant(shape)? {
            row.set(column, Change::To(id.clone()));
            return Ok(());
        }

        // If the tenant column is the whole key, the row is a new tenant, whose id may be
        // generated.
        let declared = &shape.columns()[column];
        let is_generated_key =
            shape.key() == [column] && (declared.auto.is_some() || declared.has_default());
        if !is_generated_key {
            return Err(Error::Unsupported(format!(
                "a new row of `{}` needs its tenant; use `db.tenant(id)`, or set `{}`",
                shape.name(),
                declared.name
            )));
        }
        Ok(())
    }

    /// Refuses changes that would give a row to another tenant.
    pub(super) fn keep_tenant(&self, shape: &Shape, changes: &Changes) -> Result<()> {
        let Some((column, id)) = self.tenant(shape)? else { return Ok(()) };
        if changes.get(column).is_some() && changes.value(column) != Some(id) {
            let message = format!("the row of `{}` would belong to another tenant", shape.name());
            return Err(Error::Denied { message });
        }
        Ok(())
    }

    /// Limits each of `tables` in raw SQL to the tenant, and makes each `{tenant}` an argument.
    /// Fails if the SQL names one that has tenants, and neither one tenant nor all are meant. `outer`
    /// is the table of the typed query that the SQL is a part of.
    pub(crate) fn bind_tenant<'s>(
        &self,
        sql: &'s str,
        arguments: &mut Vec<Bound>,
        tables: &[&'static Shape],
        outer: Option<&'static Shape>,
    ) -> Result<Cow<'s, str>> {
        let has_tenants = |shape: &&Shape| shape.tenant().is_some();
        let may_need_limit = tables.iter().any(has_tenants) && !matches!(self.reach(), Reach::All);
        if !may_need_limit && !sql.contains(PLACEHOLDER) {
            return Ok(sql.into());
        }

        let tables: Vec<_> = tables.iter().copied().filter(has_tenants).collect();
        let tokens = tokens::split(sql, self.dialect.syntax());
        let has_placeholder = tokens.iter().any(|token| is_placeholder(sql, token));
        self.check_named_tables(sql, &tokens, &tables, has_placeholder)?;
        if !has_placeholder {
            return Ok(sql.into());
        }
        let Reach::One(id, _) = self.reach() else {
            return Err(refusal(sql, "has `{tenant}`, and so needs `db.tenant(id)`"));
        };

        let context = Context { builder: self, id, arguments, tables: &tables, outer };
        let confined = confine(context, sql, &tokens).map_err(|problem| {
            let problem = format!(
                "can't be limited to its tenant: {problem}, or use `db.all_tenants()` with `?` for \
                 the id"
            );
            refusal(sql, &problem)
        })?;
        let widened = self.widen_keys(&confined, &tables);

        let tokens = tokens::split(&widened, self.dialect.syntax());
        if self.dialect.syntax().has_dollar_quotes
            && let Some(text) = numbered(&widened, &tokens, arguments, id)
        {
            return Ok(text.into());
        }
        let Some(text) = with_plain_marks(&widened, &tokens, arguments, id) else {
            let problem = "has `{tenant}`, and so needs a plain `?` for each of its arguments";
            return Err(refusal(sql, problem));
        };
        Ok(text.into())
    }

    /// Fails if raw SQL names one of `tables` in a way that its handle doesn't allow.
    fn check_named_tables(
        &self,
        sql: &str,
        tokens: &[Token<'_>],
        tables: &[&Shape],
        has_placeholder: bool,
    ) -> Result<()> {
        let names = possible_tables(tokens);
        for shape in tables {
            if !names.contains(&self.table(shape).to_ascii_lowercase()) {
                continue;
            }
            self.keep_ids_in_sql(shape, tokens)?;
            if let Some((column, _)) = self.tenant(shape)?
                && !has_placeholder
            {
                let column = &shape.columns()[column].name;
                let problem = format!(
                    "uses `{}` without its tenant; add `{column} = {PLACEHOLDER}`, or use \
                     `db.all_tenants()`",
                    shape.name()
                );
                return Err(refusal(sql, &problem));
            }
        }
        Ok(())
    }
}

/// Returns the error for raw SQL that has a problem.
fn refusal(sql: &str, problem: &str) -> Error {
    Error::Unsupported(format!("`{sql:.200}` {problem}"))
}

/// Whether a `{tenant}` starts at a token of `sql`.
fn is_placeholder(sql: &str, token: &Token<'_>) -> bool {
    sql[token.start..].starts_with(PLACEHOLDER)
}

/// Replaces each `{tenant}` with `?`, and inserts the id among the arguments. Returns `None` if
/// another placeholder isn't a plain `?`, or if too few arguments precede a `{tenant}`.
fn with_plain_marks(
    sql: &str,
    tokens: &[Token<'_>],
    arguments: &mut Vec<Bound>,
    id: &Bound,
) -> Option<String> {
    let mut text = String::with_capacity(sql.len());
    let mut copied = 0;
    let marks =
        tokens.iter().filter(|token| token.kind == Kind::Mark || is_placeholder(sql, token));
    for (position, token) in marks.enumerate() {
        if is_placeholder(sql, token) && position <= arguments.len() {
            text.extend([&sql[copied..token.start], "? "]);
            copied = token.start + PLACEHOLDER.len();
            arguments.insert(position, id.clone());
        } else if token.text != "?" {
            return None;
        }
    }
    Some(text + &sql[copied..])
}

/// Numbers the placeholders, so that all copies of `t.org = {tenant}` share one argument. The server
/// would otherwise take two copies of a subquery for different expressions. Any other `{tenant}` has
/// its own argument, whose type may differ. Returns `None` unless each argument has a `?`.
fn numbered(
    sql: &str,
    tokens: &[Token<'_>],
    arguments: &mut Vec<Bound>,
    id: &Bound,
) -> Option<String> {
    let is_numbered = |token: &Token<'_>| token.kind == Kind::Word && token.text.starts_with('$');
    if tokens.iter().filter(|token| token.kind == Kind::Mark).count() != arguments.len()
        || tokens.iter().any(is_numbered)
    {
        return None;
    }
    let mut text = String::with_capacity(sql.len());
    let mut copied = 0;
    let mut numbers = 1..;
    // The number of the argument for each qualified column that is compared with `{tenant}`.
    let mut shared = HashMap::new();
    for (at, token) in tokens.iter().enumerate() {
        let mut add_id = || {
            arguments.push(id.clone());
            arguments.len()
        };
        let (length, replacement) = match token.kind {
            Kind::Escaped => (2, "?".to_owned()),
            Kind::Mark => (1, format!(" ${} ", numbers.next()?)),
            _ if is_placeholder(sql, token) => {
                let number = match &tokens[..at] {
                    [.., table, dot, column, sign] if dot.is(".") && sign.is("=") => {
                        *shared.entry([table.text, column.text]).or_insert_with(add_id)
                    }
                    _ => add_id(),
                };
                (PLACEHOLDER.len(), format!(" ${number} "))
            }
            _ => continue,
        };
        text.extend([&sql[copied..token.start], &replacement]);
        copied = token.start + length;
    }
    Some(text + &sql[copied..])
}

/// Returns whether an id has its column's type, and can equal no other id.
#[inline]
fn is_exact(ty: &Type, id: &Bound) -> bool {
    matches!((ty, id), (Type::Int { .. }, Bound::Integer(_)) | (Type::Uuid, Bound::Uuid(_)))
}

/// Returns the names in a statement, except for strings, qualifiers and aliases.
fn possible_tables(tokens: &[Token<'_>]) -> Vec<String> {
    let may_be_table = |at: &usize| {
        // Some databases take a string for the name of a table.
        (!tokens[*at].text.ends_with('\'')
            || is_at(tokens, at.wrapping_sub(1), "FROM JOIN UPDATE INTO ."))
            && !is_at(tokens, at + 1, ".")
            && !is_at(tokens, at.wrapping_sub(1), "AS")
    };
    (0..tokens.len()).filter(may_be_table).filter_map(|at| tokens[at].name()).collect()
}

impl Scope<'_> {
    /// Returns the condition for the rows of this table that a statement may use.
    pub(super) fn visible(&self, with_deleted: bool) -> Result<Option<Expr>> {
        let live = if with_deleted { None } else { self.not_deleted() };
        let Some((column, id)) = self.builder.tenant(self.shape)? else { return Ok(live) };
        let tenant =
            self.compare(Term::column(column), BinOper::Equal, &Right::Value(id.clone()))?;
        Ok(both(live, Some(tenant)))
    }

    /// Like [`visible`](Self::visible), for a table that is joined to the visible rows of `other`.
    /// It compares the tenant columns of the two, and so needs no argument.
    pub(super) fn visible_beside(&self, other: &Self, with_deleted: bool) -> Result<Option<Expr>> {
        let live = if with_deleted { None } else { self.not_deleted() };
        let Some((column, _)) = self.builder.tenant(self.shape)? else { return Ok(live) };
        let other_column = other.shape.tenant().expect("a shared table folds no tenant's row");
        let same_tenant = self.column(column).eq(other.column(other_column));
        Ok(both(live, Some(same_tenant)))
    }

    /// Returns a raw SQL condition. Only its subqueries can reach the rows of other tenants.
    pub(super) fn raw_sql(&self, sql: &str, values: &[Bound]) -> Result<Expr> {
        if self.builder.is_stand_in {
            super::stand_in::warn(sql, self.builder.view.as_deref());
        }

        let mut tables = self.shape.domain.shapes.to_vec();
        if let Some(known) = &self.builder.tenant_tables {
            tables.extend(known.all().iter());
        }
        let has_subquery = || {
            let tokens = tokens::split(sql, self.dialect.syntax());
            // SQLite's `x IN name` needs no keyword of a query.
            tokens.iter().any(|token| token.is("SELECT TABLE"))
                || Landmarks(&tokens).tables().iter().any(|(at, _)| tokens[*at].name().is_some())
        };
        if tables.iter().any(|shape| shape.tenant().is_some()) && has_subquery() {
            self.builder.has_raw_query.store(true, Ordering::Relaxed);
        } else {
            tables.clear();
        }

        let mut values = values.to_vec();
        let sql = self.builder.bind_tenant(sql, &mut values, &tables, Some(self.shape))?;
        if !values.is_empty() {
            self.builder.has_raw_arguments.store(true, Ordering::Relaxed);
        }
        self.dialect.condition(&sql, &values, &self.builder.table(self.shape))
    }
}
