//! Reads which tables and columns a view, a trigger or a virtual table uses.
//!
//! SQLite has no interface for this, and its own check misses the columns that a trigger writes and
//! quoted names, which it reads as strings. So names are matched by tokens; in doubt, a name is used.
//! SQLite's check also stops at the first invalid view.

use std::collections::BTreeSet;

use crate::sqlite::inspect::Catalog;
use crate::sqlite::tokens::{code, column_at, has, is, is_null_test, key, list, names};

/// The lower-case names of a table and of the views that show its columns.
pub(super) type Sources = BTreeSet<String>;

pub(super) struct Object<'a> {
    /// The kind and name, for messages.
    pub(super) title: String,
    /// The name in lower case.
    pub(super) key: String,
    pub(super) kind: Kind,
    pub(super) tokens: Vec<&'a str>,
}

pub(super) enum Kind {
    View,
    Trigger {
        table: String,
    },
    /// A full-text index with external content. Without `columns`, it has all of the content's.
    Index {
        content: String,
        columns: Vec<String>,
        rowid: String,
    },
    /// Any other virtual table. Its rows may belong to those of any table with the same rowid.
    Virtual {
        module: String,
    },
}

impl<'a> Object<'a> {
    pub(super) fn new(title: &str, name: &str, kind: Kind, sql: &'a str) -> Self {
        Self {
            title: format!("{title} `{name}`"),
            key: name.to_ascii_lowercase(),
            kind,
            tokens: code(sql),
        }
    }

    /// Reads a `CREATE VIRTUAL TABLE name USING module(column, option = value, …)`.
    pub(super) fn virtual_table(name: &str, sql: &'a str) -> Self {
        let tokens = code(sql);
        let module = tokens.iter().skip_while(|token| !is(Some(token), &["USING"])).nth(1);
        let module = module.copied().map_or_default(key);
        let (options, columns): (Vec<_>, Vec<_>) =
            list(&tokens).into_iter().partition(|argument| is(argument.get(1), &["="]));
        let option = |name| {
            let found = options.iter().find(|option| is(option.first(), &[name]))?;
            found.get(2).copied().map(key).filter(|value| !value.is_empty())
        };

        let (title, kind) = match (&*module, option("content")) {
            ("fts4" | "fts5", Some(content)) => {
                let mut columns: Vec<_> =
                    columns.iter().filter_map(|column| column.first().copied().map(key)).collect();
                columns.extend(option("languageid").filter(|_| !columns.is_empty()));
                let rowid = option("content_rowid").unwrap_or_else(|| "rowid".to_owned());
                ("full-text index", Kind::Index { content, columns, rowid })
            }
            ("fts3" | "fts4" | "fts5", _) => ("full-text index", Kind::Virtual { module }),
            _ => ("virtual table", Kind::Virtual { module }),
        };
        Self::new(title, name, kind, sql)
    }

    pub(super) fn has_module(&self, names: &[&str]) -> bool {
        matches!(&self.kind, Kind::Virtual { module } if names.contains(&&**module))
    }

    /// Returns the lower-case names of the tables, views and indexes that it may use.
    pub(super) fn relations(&self) -> BTreeSet<String> {
        match &self.kind {
            Kind::Index { content, .. } => [content.clone()].into(),
            Kind::Virtual { .. } => BTreeSet::new(),
            Kind::View => self.statements().flat_map(relations).collect(),
            Kind::Trigger { table } => {
                self.statements().flat_map(relations).chain([table.clone()]).collect()
            }
        }
    }

    /// Returns the header and the statements of a trigger, or the statement of a view.
    fn statements(&self) -> impl Iterator<Item = &[&'a str]> {
        let is_trigger = matches!(self.kind, Kind::Trigger { .. });
        // `BEGIN` alone could be a name, so the keyword of a statement must follow.
        let starts = |at: usize| {
            is(self.tokens.get(at), &["BEGIN"])
                && is(
                    self.tokens.get(at + 1),
                    &["SELECT", "INSERT", "REPLACE", "UPDATE", "DELETE", "WITH", "VALUES"],
                )
        };
        let body = (0..self.tokens.len()).find(|at| is_trigger && starts(*at)).unwrap_or_default();
        let (header, body) = self.tokens.split_at(body);
        std::iter::once(header).chain(body.split(|token| *token == ";"))
    }

    /// Whether it names a column of the sources.
    pub(super) fn uses(&self, column: &str, sources: &Sources, catalog: &Catalog) -> bool {
        self.names(column, sources, catalog, |_, _| true)
    }

    /// Like [`uses`](Self::uses), but only where the stored form of the values matters.
    pub(super) fn interprets(&self, column: &str, sources: &Sources, catalog: &Catalog) -> bool {
        // A view that only passes a column on shows whatever form that has.
        let shows = matches!(self.kind, Kind::View) && !is_positional(&self.tokens);
        self.names(column, sources, catalog, |tokens, at| {
            !(is_null_test(tokens, at) || shows && is_selected(tokens, at))
        })
    }

    /// Whether it names a column of the sources at a place that `counts` accepts. That gets the tokens
    /// of a statement, and the position of the name.
    fn names(
        &self,
        column: &str,
        sources: &Sources,
        catalog: &Catalog,
        counts: impl Fn(&[&str], usize) -> bool,
    ) -> bool {
        let is_on_source = match &self.kind {
            Kind::Index { columns, rowid, .. } => {
                return rowid == column || columns.iter().any(|indexed| indexed == column);
            }
            Kind::Trigger { table } => sources.contains(table),
            _ => false,
        };
        self.statements().enumerate().any(|(number, tokens)| {
            // The header of a trigger has `UPDATE OF` and its columns.
            let in_scope = number == 0 && is_on_source || names_any(tokens, sources);
            let mut found = (1..tokens.len()).filter(|at| {
                column_at(tokens, *at).as_deref() == Some(column) && counts(tokens, *at)
            });
            found.any(|at| match &tokens[..at] {
                [.., row, "."] if is(Some(row), &["NEW", "OLD"]) => is_on_source,
                [.., table, "."] => in_scope && !is_other(tokens, &key(table), sources, catalog),
                // A name after `AS` is an alias.
                before => in_scope && !is(before.last(), &["AS"]),
            })
        })
    }

    /// Whether it relies on the number and order of the sources' columns.
    pub(super) fn uses_layout(&self, sources: &Sources) -> bool {
        let own = || self.statements().filter(|tokens| names_any(tokens, sources));
        match &self.kind {
            Kind::Index { columns, .. } => columns.is_empty(),
            Kind::Virtual { .. } => false,
            _ if own().any(|tokens| has(tokens, &["NATURAL"])) => true,
            Kind::Trigger { .. } => {
                own().any(has_star) || self.inserts(sources).any(|columns| columns.is_none())
            }
            // The columns of a plain `SELECT *` follow those of the table.
            Kind::View => own().any(has_star) && is_positional(&self.tokens),
        }
    }

    /// Returns the columns of each `INSERT` into one of the tables, or `None` if it lists none.
    pub(super) fn inserts(&self, tables: &Sources) -> impl Iterator<Item = Option<Vec<String>>> {
        let tokens = &self.tokens;
        let found = (1..tokens.len())
            .filter(|&at| is(tokens.get(at - 1), &["INTO"]) && tables.contains(&key(tokens[at])));
        found.map(|at| {
            // Skip the table's name, and `AS` with its alias.
            let skipped = if is(tokens.get(at + 1), &["AS"]) { 3 } else { 1 };
            let rest = &tokens[at + skipped..];
            if is(rest.first(), &["("]) { Some(names(rest)) } else { None }
        })
    }
}

/// Returns the lower-case names at the places of a statement where a table or an index can be.
fn relations(tokens: &[&str]) -> Vec<String> {
    // For each open parenthesis, whether a comma continues a list of tables.
    let mut in_from = vec![false];
    let mut found = Vec::new();
    // Whether the grammar allows a table or an index at the next token.
    let mut expects_name = false;
    for (at, token) in tokens.iter().enumerate() {
        let upper = token.to_ascii_uppercase();
        if expects_name {
            // A schema name precedes the table.
            if is(tokens.get(at + 1), &["."]) || upper == "." {
                continue;
            }
            found.push(key(token));
        }

        let is_in_table_list = in_from.last() == Some(&true);
        match &*upper {
            "(" => in_from.push(expects_name),
            ")" => drop(in_from.pop()),
            "FROM" | "SELECT" | "WHERE" | "GROUP" | "ORDER" | "LIMIT" | "VALUES" | "SET" => {
                in_from.pop();
                in_from.push(upper == "FROM");
            }
            _ => {}
        }

        expects_name = match &*upper {
            "FROM" | "JOIN" | "INTO" | "UPDATE" => true,
            // `x IN table`
            "IN" => !is(tokens.get(at + 1), &["("]),
            "BY" => is(tokens[..at].last(), &["INDEXED"]),
            "," => is_in_table_list,
            "(" => expects_name,
            // `UPDATE OR IGNORE table`
            _ => expects_name && (upper == "OR" || is(tokens[..at].last(), &["OR"])),
        };
    }
    found
}

fn names_any(tokens: &[&str], sources: &Sources) -> bool {
    relations(tokens).iter().any(|name| sources.contains(name))
}

/// Whether a qualifier, as in `qualifier.column`, certainly stands for other tables than the sources.
fn is_other(tokens: &[&str], qualifier: &str, sources: &Sources, catalog: &Catalog) -> bool {
    // It may be a table's name, or an alias that follows one, with or without `AS`.
    let aliases =
        (1..tokens.len()).filter(|at| column_at(tokens, *at).as_deref() == Some(qualifier));
    let tables =
        aliases.filter_map(|at| tokens[..at].iter().rfind(|token| !is(Some(token), &["AS"])));
    let tables = tables.map(|token| key(token)).chain([qualifier.to_owned()]);
    let tables: Vec<_> = tables.filter(|name| catalog.contains_key(name)).collect();
    !tables.is_empty() && !tables.iter().any(|name| sources.contains(name))
}

/// Whether a statement selects all columns, other than to test whether a row exists.
fn has_star(tokens: &[&str]) -> bool {
    (1..tokens.len()).any(|at| {
        tokens[at] == "*"
            && is(tokens.get(at - 1), &["SELECT", "DISTINCT", "ALL", ",", "."])
            && !is(at.checked_sub(3).map(|at| &tokens[at]), &["EXISTS"])
    })
}

/// Whether a view may refer to the columns of a result by their positions.
fn is_positional(view: &[&str]) -> bool {
    let is_number = |token: &str| token.starts_with(|c: char| c.is_ascii_digit());
    let sorting = view.iter().position(|token| is(Some(token), &["BY"])).unwrap_or(view.len());
    let is_compound = has(view, &["UNION", "INTERSECT", "EXCEPT"]);
    // `CREATE VIEW name (a, b)`
    let has_column_list = is(view.get(3), &["("]);
    // `ORDER BY 1` or `GROUP BY a, 2`
    let sorts_by_number =
        view[sorting..].windows(2).any(|pair| is(pair.first(), &["BY", ","]) && is_number(pair[1]));
    is_compound || has_column_list || sorts_by_number
}

/// Whether the column at `at` is an item of a view's result, under its own name.
fn is_selected(view: &[&str], at: usize) -> bool {
    // The tokens before the column, without its qualifier.
    let before = match &view[..at] {
        [before @ .., _, "."] | before => before,
    };
    let count = |symbol| before.iter().filter(|token| **token == symbol).count();
    is(before.last(), &["SELECT", ","])
        && is(view.get(at + 1), &[",", "FROM"])
        && count("(") == count(")")
        && !has(before, &["FROM"])
}
