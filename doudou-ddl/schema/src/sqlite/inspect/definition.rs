//! Parses a `CREATE TABLE`, and tells the parts that this crate wrote from unmanaged ones.
//!
//! A rebuild marks the unmanaged rules that it copies, because the table's text is the only
//! record of what came from a struct.

use super::Actual;
use crate::mysql::model::ColumnType;
use crate::sqlite::diff::write::{fits, storage};
use crate::sqlite::tokens::{clauses, code, column_at, has, is, key, list, names, tokens, unquote};

/// Precedes the unmanaged rules that a rebuild has copied into a column or a table.
pub(crate) const KEPT: &str = "/* kept */";

/// The table that the example service of version 0.1.0 created. It records no types.
const EXAMPLE_0_1_0: &str = "CREATE TABLE users (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    name TEXT NOT NULL UNIQUE,
    email TEXT,
    dept TEXT NOT NULL CHECK (dept IN ('engineering', 'sales', 'support')),
    created_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%SZ', 'now'))
) STRICT";

pub(crate) struct Definition<'a> {
    sql: &'a str,
    pub(crate) columns: Vec<StoredColumn<'a>>,
    /// The rules of all columns, then those of the table.
    pub(crate) rules: Vec<Rule<'a>>,
    pub(super) is_strict: bool,
    pub(crate) has_rowids: bool,
}

pub(crate) struct StoredColumn<'a> {
    /// The name in lower case.
    pub(crate) key: String,
    /// SQLite's type name in upper case.
    pub(crate) type_name: String,
    /// The declared type, if this crate created the column. Enums and sets have no members.
    pub(crate) recorded: Option<ColumnType>,
    /// The tokens of the definition without the unmanaged rules.
    pub(crate) own: Vec<&'a str>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    PrimaryKey,
    Unique,
    ForeignKey,
    Check,
    NotNull,
    Default,
    Collation,
    Generated,
}

/// A constraint in SQLite's grammar, which includes defaults and collations.
pub(crate) struct Rule<'a> {
    pub(crate) kind: Kind,
    pub(crate) name: Option<String>,
    /// The tokens after the name, without comments.
    pub(crate) body: Vec<&'a str>,
    /// The text of the body.
    pub(crate) sql: String,
    /// The lower-case name of the column whose definition contains the rule.
    pub(crate) inline: Option<String>,
    /// The lower-case names of the columns that the rule restricts.
    pub(crate) columns: Vec<String>,
    /// Whether the rule comes from a person or another tool, and not from a struct.
    pub(crate) is_unmanaged: bool,
}

/// Returns the type that this crate records in a comment when it creates a column.
pub(super) fn recorded_type(clause: &[&str]) -> Option<ColumnType> {
    let [name, class, comment, ..] = clause else { return None };
    let ty = match comment.strip_prefix("/* ")?.strip_suffix(" */")? {
        "enum" => ColumnType::Enum(Vec::new()),
        "set" => ColumnType::Set(Vec::new()),
        text => text.parse().unwrap_or_else(|_| ColumnType::Other(text.to_owned())),
    };
    (name.starts_with('"') && storage(&ty) == *class).then_some(ty)
}

impl<'a> Definition<'a> {
    pub(crate) fn of(actual: &'a Actual) -> Self {
        Self::parse(&actual.sql, actual.columns.len())
    }

    /// Parses the statement of a table with `count` columns.
    pub(crate) fn parse(sql: &'a str, count: usize) -> Self {
        // The table's options follow its last parenthesis.
        let all = code(sql);
        let options = all.rsplit(|token| *token == ")").next().unwrap_or_default();
        let is_strict = has(options, &["STRICT"]);
        let has_rowids = !has(options, &["WITHOUT"]);

        let mut table = Self { sql, columns: Vec::new(), rules: Vec::new(), is_strict, has_rowids };
        for clause in clauses(sql) {
            if table.columns.len() < count {
                table.add_column(&clause);
            } else {
                table.add_constraints(&clause);
            }
        }
        // A check may use any column, also a later one.
        for rule in table.rules.iter_mut().filter(|rule| rule.kind == Kind::Check) {
            let used: Vec<_> =
                (1..rule.body.len()).filter_map(|at| column_at(&rule.body, at)).collect();
            let keys = table.columns.iter().map(|column| &column.key);
            rule.columns = keys.filter(|key| used.contains(key)).cloned().collect();
        }
        table
    }

    /// Parses the definition of a column. A rule in it is unmanaged unless this crate could have
    /// written it.
    fn add_column(&mut self, clause: &[&'a str]) {
        let start = clause.iter().position(|token| !token.starts_with("/*")).unwrap_or_default();
        let [name, rest @ ..] = &clause[start..] else { return };
        let recorded = recorded_type(&clause[start..]).filter(|_| self.is_strict);
        // This crate begins a definition with the name, the storage class and the recorded type.
        let mut own: Vec<_> = clause[start..].iter().copied().take(3).collect();
        let (type_name, rules) = split(self.sql, rest, true);

        // If the type has a check, that is the first one. All further checks are unmanaged.
        let mut needs_check = recorded.as_ref().is_some_and(|ty| fits(ty, "").is_some());
        for mut rule in rules {
            rule.is_unmanaged |= recorded.is_none()
                || rule.name.is_some()
                || match rule.kind {
                    Kind::Unique | Kind::ForeignKey => true,
                    Kind::Check => !std::mem::take(&mut needs_check),
                    Kind::Collation => !has(&rule.body, &["NOCASE"]),
                    Kind::PrimaryKey | Kind::NotNull => !rule.is_plain(),
                    Kind::Default | Kind::Generated => false,
                };
            if !rule.is_unmanaged {
                own.extend(&rule.body);
            }
            rule.inline = Some(key(name));
            rule.columns = vec![key(name)];
            self.rules.push(rule);
        }

        let type_name = type_name.concat().to_ascii_uppercase();
        self.columns.push(StoredColumn { key: key(name), type_name, recorded, own });
    }

    /// Parses the constraints of the table in one clause: SQLite needs no comma between them.
    fn add_constraints(&mut self, clause: &[&'a str]) {
        let is_own = self.is_own();
        let (_, rules) = split(self.sql, clause, false);
        for mut rule in rules {
            rule.is_unmanaged |= !is_own
                || match rule.kind {
                    Kind::Check => false,
                    Kind::PrimaryKey => !rule.is_plain(),
                    Kind::ForeignKey => rule.name.is_none() || rule.is_deferred(),
                    _ => true,
                };
            rule.columns = names(&rule.body);
            self.rules.push(rule);
        }
    }

    /// Whether this crate created the table.
    pub(crate) fn is_own(&self) -> bool {
        self.columns.iter().any(|column| column.recorded.is_some())
    }

    /// Whether another tool made the table.
    pub(crate) fn is_foreign(&self) -> bool {
        !self.is_own() && tokens(self.sql) != tokens(EXAMPLE_0_1_0)
    }

    pub(crate) fn column(&self, name: &str) -> Option<&StoredColumn<'a>> {
        self.columns.iter().find(|column| column.key.eq_ignore_ascii_case(name))
    }

    /// Returns a rule within the definition of a column.
    pub(crate) fn rule(&self, column: &str, kind: Kind) -> Option<&Rule<'a>> {
        let is_inside = |rule: &Rule<'_>| rule.inline.as_deref() == Some(column);
        self.rules.iter().rfind(|rule| rule.kind == kind && is_inside(rule))
    }

    /// Returns the column that is another name of the rowid.
    pub(crate) fn rowid_column(&self) -> Option<&str> {
        let primary = self.rules.iter().find(|rule| rule.kind == Kind::PrimaryKey)?;
        let [name] = &primary.columns[..] else { return None };
        (self.has_rowids && self.column(name)?.type_name == "INTEGER").then_some(name)
    }

    /// Returns the columns for which an `INSERT` must give a value.
    pub(crate) fn required(&self) -> impl Iterator<Item = &String> {
        let rowid = self.rowid_column();
        let not_null = self.rules.iter().filter(|rule| rule.kind == Kind::NotNull);
        not_null.flat_map(|rule| &rule.columns).filter(move |name| {
            rowid != Some(name)
                && self.rule(name, Kind::Default).is_none()
                && self.rule(name, Kind::Generated).is_none()
        })
    }
}

impl Rule<'_> {
    /// Whether a key or `NOT NULL` has neither a conflict clause nor a collation of its own.
    pub(crate) fn is_plain(&self) -> bool {
        !has(&self.body, &["ON", "COLLATE"])
    }

    pub(crate) fn is_deferred(&self) -> bool {
        self.body
            .windows(2)
            .any(|pair| is(pair.first(), &["INITIALLY"]) && is(pair.get(1), &["DEFERRED"]))
            && !has(&self.body, &["NOT"])
    }

    /// Returns the lower-case name of the table that a foreign key refers to.
    pub(crate) fn parent(&self) -> Option<String> {
        let at = self.body.iter().position(|token| is(Some(token), &["REFERENCES"]))?;
        self.body.get(at + 1).copied().map(key)
    }

    /// Returns a foreign key's action for `DELETE` or `UPDATE` in upper case, unless it has none.
    pub(crate) fn action(&self, event: &str) -> Option<String> {
        let event_at = self.body.iter().position(|token| is(Some(token), &[event]))?;
        let rest = &self.body[event_at + 1..];
        let words = if is(rest.first(), &["SET"]) { 2 } else { 1 };
        let action = rest.get(..words)?.join(" ").to_ascii_uppercase();
        // `NO ACTION` is the same as none.
        if action == "NO" { None } else { Some(action) }
    }

    /// Returns the condition of a check, independent of the quoting and case of names.
    pub(crate) fn condition(&self) -> Vec<String> {
        let normal = |token: &str| if token.starts_with('\'') { token.into() } else { key(token) };
        list(&self.body).concat().into_iter().map(normal).collect()
    }
}

/// Splits tokens of `sql` into those before the first rule, and the rules. `inline` says that they
/// are part of a column's definition.
fn split<'a>(sql: &'a str, clause: &[&'a str], inline: bool) -> (Vec<&'a str>, Vec<Rule<'a>>) {
    // Tokens are slices of `sql`, so their addresses give their order and their text.
    let offset = |token: &str| token.as_ptr().addr() - sql.as_ptr().addr();
    let marker = clause.iter().find(|token| **token == KEPT).map(|token| token.as_ptr());
    let words: Vec<&str> =
        clause.iter().copied().filter(|token| !token.starts_with("/*")).collect();
    let bounds = rule_bounds(&words, inline);

    let mut rules = Vec::<Rule<'_>>::new();
    // The name from a `CONSTRAINT name`, which belongs to the next rule.
    let mut name = None;
    for body in bounds.windows(2).map(|bounds| &words[bounds[0]..bounds[1]]) {
        let first = body[0];
        let last = body[body.len() - 1];
        let text = &sql[offset(first)..offset(last) + last.len()];
        let kind = match &*first.to_ascii_uppercase() {
            "CONSTRAINT" => {
                name = body.get(1).copied().map(unquote);
                continue;
            }
            "PRIMARY" => Kind::PrimaryKey,
            "UNIQUE" => Kind::Unique,
            "FOREIGN" | "REFERENCES" => Kind::ForeignKey,
            "CHECK" => Kind::Check,
            "NOT" if is(body.get(1), &["NULL"]) => Kind::NotNull,
            "DEFAULT" => Kind::Default,
            "COLLATE" => Kind::Collation,
            "GENERATED" | "AS" => Kind::Generated,
            "NULL" => continue,
            // `DEFERRABLE` belongs to the last foreign key, even behind other rules.
            _ => {
                if let Some(rule) = rules.iter_mut().rfind(|rule| rule.kind == Kind::ForeignKey) {
                    rule.body.extend(body);
                    rule.sql += &format!(" {text}");
                }
                continue;
            }
        };
        rules.push(Rule {
            kind,
            name: name.take(),
            body: body.to_vec(),
            sql: text.to_owned(),
            inline: None,
            columns: Vec::new(),
            is_unmanaged: marker.is_some_and(|marker| marker < first.as_ptr()),
        });
    }
    (words[..bounds[0]].to_vec(), rules)
}

/// Returns the position at which each rule starts, followed by the number of words.
fn rule_bounds(words: &[&str], inline: bool) -> Vec<usize> {
    let mut bounds = Vec::new();
    let mut depth = 0;
    for (at, &word) in words.iter().enumerate() {
        depth += i32::from(word == "(") - i32::from(word == ")");
        if depth == 0 && starts_rule(words, at, inline) {
            bounds.push(at);
        }
    }
    bounds.push(words.len());
    bounds
}

/// Whether the word at `at` begins a rule. Some keywords also occur inside of one, as in
/// `ON DELETE SET NULL`.
fn starts_rule(words: &[&str], at: usize, inline: bool) -> bool {
    let before = words[..at].last();
    let after = words.get(at + 1);
    match &*words[at].to_ascii_uppercase() {
        "CHECK" | "COLLATE" | "CONSTRAINT" | "FOREIGN" | "PRIMARY" | "UNIQUE" => true,
        "REFERENCES" => inline,
        "DEFAULT" => !is(before, &["SET"]),
        "NULL" => !is(before, &["SET", "NOT", "DEFAULT"]),
        "NOT" => is(after, &["NULL", "DEFERRABLE"]),
        "DEFERRABLE" => !is(before, &["NOT"]),
        "GENERATED" => is(after, &["ALWAYS"]),
        "AS" => !is(before, &["ALWAYS"]),
        _ => false,
    }
}
