//! Finds the constraints that no struct declares.

use super::catalog::Actual;
use super::tokens::{identifier, tokens};
use crate::Kept;
use crate::model::Table;

/// A table constraint.
struct Constraint<'a> {
    name: Option<&'a str>,
    kind: &'static str,
    /// The tokens after the name.
    body: &'a [&'a str],
    /// Positions of the existing columns that it uses.
    columns: Vec<usize>,
}

impl<'a> Constraint<'a> {
    /// Returns `None` for a primary key.
    fn parse(tokens: &'a [&'a str], actual: &Actual) -> Option<Self> {
        let unquoted = |token: &'a str| token.trim_matches(['"', '`', '[', ']']);
        let start = tokens.iter().position(|token| !token.starts_with("/*"))?;
        let (name, body) = match &tokens[start..] {
            [first, name, body @ ..] if first.eq_ignore_ascii_case("CONSTRAINT") => {
                (Some(unquoted(name)), body)
            }
            body => (None, body),
        };
        let kind = match &*body.first()?.to_ascii_uppercase() {
            "CHECK" => "check",
            "FOREIGN" => "foreign key",
            "UNIQUE" => "unique constraint",
            _ => return None,
        };
        let own = body.iter().skip(2).take_while(|it| !it.eq_ignore_ascii_case("REFERENCES"));
        let mut columns: Vec<usize> = own.filter_map(|it| actual.position(unquoted(it))).collect();
        columns.sort_unstable();
        columns.dedup();
        Some(Self { name, kind, body, columns })
    }

    fn stays(&self, table: &Table, actual: &Actual, new: &[Self]) -> bool {
        self.columns.iter().all(|at| table.column(&actual.columns[*at].0).is_some())
            && !new.iter().any(|new| new.replaces(self))
    }

    fn replaces(&self, old: &Self) -> bool {
        self.body == old.body
            || self.name.zip(old.name).is_some_and(|(new, old)| new.eq_ignore_ascii_case(old))
            || (self.kind, &self.columns) == (old.kind, &old.columns)
                && (old.name.is_none() || old.kind != "check")
    }
}

/// Removes the undeclared constraints from `old`, and returns the SQL and a note for each.
///
/// Those that lose a column, or that one of `new` replaces, stay in `old`.
pub(super) fn extract(
    table: &Table,
    actual: &Actual,
    new: &[Vec<&str>],
    old: &mut Vec<Vec<&str>>,
) -> Vec<(String, String)> {
    let added = new.iter().filter(|clause| !old.contains(clause));
    let added: Vec<_> = added.filter_map(|clause| Constraint::parse(clause, actual)).collect();
    let mut found = Vec::new();
    old.retain(|clause| {
        let Some(own) = Constraint::parse(clause, actual) else { return true };
        if new.contains(clause) || !own.stays(table, actual, &added) {
            return true;
        }
        let sql = source(actual, clause);
        found.push((sql.to_owned(), Kept::undeclared(own.kind, own.name.unwrap_or(sql))));
        false
    });
    found
}

/// Like [`extract`] for the clauses within column definitions, which become table constraints.
pub(super) fn of_columns(
    table: &Table,
    actual: &Actual,
    new: &[Vec<&str>],
    old: &[Vec<&str>],
) -> Vec<(String, String)> {
    let declared: Vec<_> = new.iter().filter_map(|it| Constraint::parse(it, actual)).collect();
    let mut found = Vec::new();
    for ((name, _), clause) in actual.columns.iter().zip(old) {
        // Behind a type comment, the check is part of the type.
        let is_typed = clause.get(2).is_some_and(|token| token.starts_with("/* "));
        for at in 1..clause.len() {
            let start = match &*clause[at].to_ascii_uppercase() {
                "CHECK" if !is_typed => String::new(),
                "REFERENCES" => format!("FOREIGN KEY ({}) ", identifier(name)),
                _ => continue,
            };
            let sql = start + source(actual, first_constraint(&clause[at..]));
            let note = Constraint::parse(&tokens(&sql), actual)
                .filter(|own| own.stays(table, actual, &declared))
                .map(|own| Kept::undeclared(own.kind, &sql));
            found.extend(note.map(|note| (sql, note)));
        }
    }
    found
}

/// Cuts a part of a column definition before the next constraint.
fn first_constraint<'a>(tokens: &'a [&'a str]) -> &'a [&'a str] {
    let is = |at: usize, word: &str| tokens.get(at).is_some_and(|it| it.eq_ignore_ascii_case(word));
    let mut depth = 0;
    let end = (1..tokens.len()).find(|&at| {
        depth += i32::from(is(at, "(")) - i32::from(is(at, ")"));
        depth == 0
            && match &*tokens[at].to_ascii_uppercase() {
                "AS" | "CHECK" | "COLLATE" | "CONSTRAINT" | "GENERATED" | "PRIMARY"
                | "REFERENCES" | "UNIQUE" => true,
                "DEFAULT" | "NULL" => !is(at - 1, "SET"),
                "NOT" => is(at + 1, "NULL"),
                _ => false,
            }
    });
    &tokens[..end.unwrap_or(tokens.len())]
}

/// Returns the text from the first token to the last. They must be slices of `actual.sql`.
fn source<'a>(actual: &'a Actual, tokens: &[&str]) -> &'a str {
    let offset = |token: &str| token.as_ptr().addr() - actual.sql.as_ptr().addr();
    let ends = tokens.first().zip(tokens.last());
    ends.map_or("", |(first, last)| &actual.sql[offset(first)..offset(last) + last.len()])
}
