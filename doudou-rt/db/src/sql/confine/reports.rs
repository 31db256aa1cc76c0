//! Warns of the raw SQL and the views whose tenants are in doubt.
//!
//! A view without a struct is reported instead of confined. It may show the rows of other tenants on
//! purpose, and a condition would silently remove those.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{PoisonError, RwLock};

use super::landmarks::Landmarks;
use crate::sql::builder::Builder;
use crate::sql::tokens::{self, Token};
use crate::table::Shape;

/// The most texts that a set keeps, because SQL can be built at run time.
const CAPACITY: usize = 500;

/// The findings of one pool.
#[derive(Default)]
pub(crate) struct Reports {
    statements: RwLock<BTreeSet<String>>,
    views: RwLock<BTreeSet<String>>,
    /// The names without a struct that raw SQL has used as tables.
    names: RwLock<BTreeSet<String>>,
    /// Whether `names` has grown since the views were read.
    pub(crate) has_new_name: AtomicBool,
}

/// A view in the database that has no struct.
struct UndeclaredView<'a> {
    name: &'a str,
    /// Whether the account may not see its definition, so that it may read any table.
    is_hidden: bool,
    /// The tables and views that its definition names.
    sources: Vec<String>,
}

/// Adds a text to a set, and returns whether it did.
fn add(set: &RwLock<BTreeSet<String>>, text: &str) -> bool {
    set.read().is_ok_and(|set| set.len() < CAPACITY && !set.contains(text))
        && set.write().unwrap_or_else(PoisonError::into_inner).insert(text.to_owned())
}

impl Reports {
    /// Logs a statement's problem once.
    pub(crate) fn warn(&self, sql: &str, problem: &str) {
        let text = format!("`{sql:.200}` {problem}");
        if add(&self.statements, &text) {
            doudou_text::log!(WARN, "{text}");
        }
    }

    /// Notes the names in a statement that may be those of new views.
    pub(crate) fn note_names(&self, builder: &Builder, tokens: &[Token<'_>], tables: &[&Shape]) {
        for name in table_names(tokens) {
            if !is_declared(builder, tables, &name) && add(&self.names, &name) {
                self.has_new_name.store(true, Ordering::Relaxed);
            }
        }
    }

    /// Logs each view without a struct that reads one of `tables`, once. See `Dialect::views`.
    pub(crate) fn warn_of_views(
        &self,
        builder: &Builder,
        views: &[(String, String)],
        tables: &[&Shape],
    ) {
        let mut undeclared = Vec::new();
        for (name, sql) in views {
            if !is_declared(builder, tables, name) {
                let sources = table_names(&tokens::split(sql, builder.dialect.syntax()));
                undeclared.push(UndeclaredView { name, is_hidden: sql.is_empty(), sources });
            }
        }

        // A view can read a table through other views, so the readers of each are searched too.
        let mut pending: Vec<_> = tables.iter().map(|shape| builder.table(shape)).collect();
        while let Some(table) = pending.pop().map(|name| name.to_ascii_lowercase()) {
            let readers =
                undeclared.extract_if(.., |view| view.is_hidden || view.sources.contains(&table));
            for UndeclaredView { name: view, is_hidden, .. } in readers {
                pending.push(view.to_owned());
                let cause = if is_hidden {
                    "has a definition that this account can't read".to_owned()
                } else {
                    format!("reads `{table}`")
                };
                if add(&self.views, view) {
                    doudou_text::log!(
                        WARN,
                        "the view `{view}` {cause}, and may show raw SQL the rows of all tenants; \
                         declare it beside the tables as a struct with `#[dd(view)]`, and with a \
                         `#[dd(tenant)]` field or `#[dd(shared)]`"
                    );
                }
            }
        }
    }
}

/// Returns the names that a statement uses as tables, in lower case and without qualifiers.
fn table_names(tokens: &[Token<'_>]) -> Vec<String> {
    let marks = Landmarks(tokens);
    marks.tables().into_iter().filter_map(|(at, _)| tokens[marks.end_of_name(at)].name()).collect()
}

/// Whether a name has a struct in the domain of one of `tables`.
fn is_declared(builder: &Builder, tables: &[&Shape], name: &str) -> bool {
    let domains = tables.chunk_by(|left, right| std::ptr::eq(left.domain, right.domain));
    domains
        .flat_map(|shapes| shapes[0].domain.shapes)
        .any(|shape| builder.table(shape).eq_ignore_ascii_case(name))
}

impl Builder {
    /// See `Dialect::views`.
    pub(crate) fn views(&self) -> &'static str {
        self.dialect.views()
    }
}
