//! The columns that the database really has.
//!
//! A table that doudou made is `STRICT`, notes each column's type in a comment, and checks the form
//! of its values. The columns of any other table may hold values of any form.
//! Those columns are therefore compared through collations.

use std::collections::HashMap;
use std::sync::OnceLock;

use doudou_model::mysql::model::ColumnType;
use sqlx::SqliteConnection;

use super::raw_sql::SYNTAX;
use crate::sql::tokens::{self, Kind, Token};
use crate::table::Type;

/// The storage class that SQLite prefers for the values of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Affinity {
    Text,
    Number,
    /// Values are stored as they are given.
    None,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Stored {
    /// doudou made the column, with this type.
    Own(Type),
    /// `length` is the number in a type such as `char(32)`, which SQLite itself ignores.
    Foreign { affinity: Affinity, length: Option<u32> },
}

#[derive(Default)]
pub(super) struct Catalogue {
    /// The `schema_version` at which it was read.
    version: Option<i64>,
    /// Whether a foreign key is checked only at the commit.
    pub(super) has_deferred_key: bool,
    /// The tables by their names in lower case.
    tables: HashMap<String, Table>,
}

struct Table {
    /// The `CREATE TABLE` statement.
    sql: String,
    /// The columns by their names in lower case. They are parsed when they are first needed.
    columns: OnceLock<HashMap<String, Column>>,
}

struct Column {
    stored: Stored,
    has_default: bool,
}

impl Table {
    fn columns(&self) -> &HashMap<String, Column> {
        self.columns.get_or_init(|| read_columns(&self.sql))
    }
}

impl Catalogue {
    /// Reads the catalogue again, unless no table has changed.
    pub(super) async fn reload(
        &self,
        physical: &mut SqliteConnection,
    ) -> sqlx::Result<Option<Self>> {
        let version = sqlx::query_scalar("PRAGMA schema_version").fetch_one(&mut *physical).await?;
        if self.version == Some(version) {
            return Ok(None);
        }
        let sql = "SELECT lower(name), sql FROM sqlite_master WHERE type = 'table'";
        let tables: Vec<(String, String)> = sqlx::query_as(sql).fetch_all(physical).await?;
        let has_deferred_key = tables.iter().any(|(_, sql)| has_deferred_key(sql));
        let tables =
            tables.into_iter().map(|(name, sql)| (name, Table { sql, columns: OnceLock::new() }));
        Ok(Some(Self { version: Some(version), has_deferred_key, tables: tables.collect() }))
    }

    pub(super) fn has_table(&self, lower_case_name: &str) -> bool {
        self.tables.contains_key(lower_case_name)
    }

    /// Returns the table's decimals and times that doudou made, by their names in lower case.
    pub(super) fn encoded_columns(&self, table: &str) -> impl Iterator<Item = (&str, &Type)> {
        let columns = self.tables.get(table).into_iter().flat_map(Table::columns);
        columns.filter_map(|(name, column)| match &column.stored {
            Stored::Own(
                ty @ (Type::Date | Type::DateTime { .. } | Type::Decimal { .. } | Type::Time(_)),
            ) => Some((name.as_str(), ty)),
            _ => None,
        })
    }

    /// Returns `None` for a column of a view, and for one that does not exist.
    pub(super) fn column(&self, table: &str, name: &str) -> Option<&Stored> {
        Some(&self.find(table, name)?.stored)
    }

    /// Whether a column exists, and has no default.
    pub(super) fn defaults_to_null(&self, table: &str, name: &str) -> bool {
        self.find(table, name).is_some_and(|column| !column.has_default)
    }

    fn find(&self, table: &str, name: &str) -> Option<&Column> {
        let table = self.tables.get(&table.to_ascii_lowercase())?;
        table.columns().get(&name.to_ascii_lowercase())
    }
}

fn has_deferred_key(sql: &str) -> bool {
    sql.to_ascii_lowercase().contains("deferred")
        && tokens::split(sql, SYNTAX)
            .windows(2)
            .any(|pair| pair[0].is("INITIALLY") && pair[1].is("DEFERRED"))
}

fn read_columns(sql: &str) -> HashMap<String, Column> {
    let mut definitions = Vec::<Vec<Token<'_>>>::new();
    let mut depth = 0;
    let mut is_strict = false;
    for token in tokens::with_comments(sql, SYNTAX) {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        if depth == 0 {
            is_strict |= token.is("STRICT");
        } else if depth == 1 && token.is("( ,") {
            definitions.push(Vec::new());
        } else if let Some(definition) = definitions.last_mut() {
            let is_leading_comment = token.kind == Kind::Comment && definition.is_empty();
            if !is_leading_comment {
                definition.push(token);
            }
        }
    }
    let read = |definition: &Vec<Token<'_>>| {
        let (name, stored) = read_column(definition, is_strict)?;
        let has_default = definition.iter().any(|token| token.is("DEFAULT"));
        Some((name, Column { stored, has_default }))
    };
    definitions.iter().filter_map(read).collect()
}

/// Returns the name and the storage of a column, or `None` for the definition of a constraint.
fn read_column(definition: &[Token<'_>], is_strict: bool) -> Option<(String, Stored)> {
    let (name, rest) = definition.split_first()?;
    if name.is("CONSTRAINT PRIMARY UNIQUE CHECK FOREIGN") {
        return None;
    }
    let name = name.name()?;

    // doudou notes its type in a comment after SQLite's.
    if is_strict
        && let Some(comment) = rest.get(1)
        && let Some(ty) = own_type(comment.text)
    {
        return Some((name, Stored::Own(ty)));
    }
    Some((name, foreign(rest)))
}

fn own_type(comment: &str) -> Option<Type> {
    match comment.strip_prefix("/* ")?.strip_suffix(" */")? {
        "enum" | "set" => Some(Type::TEXT),
        ty => Some(Type::from(&ty.parse::<ColumnType>().ok()?)),
    }
}

/// Applies the rules of <https://sqlite.org/datatype3.html#determination_of_column_affinity>.
fn foreign(definition: &[Token<'_>]) -> Stored {
    const CLAUSES: &str =
        "CONSTRAINT PRIMARY NOT NULL UNIQUE CHECK DEFAULT COLLATE REFERENCES GENERATED AS";
    let words = definition.iter().take_while(|token| !token.is(CLAUSES));
    let ty = words.filter_map(Token::name).collect::<Vec<_>>().join(" ");
    let affinity = match &*ty {
        _ if ty.contains("int") => Affinity::Number,
        _ if ["char", "clob", "text"].iter().any(|part| ty.contains(part)) => Affinity::Text,
        "" | "any" => Affinity::None,
        _ if ty.contains("blob") => Affinity::None,
        _ => Affinity::Number,
    };
    Stored::Foreign { affinity, length: ty.split(' ').find_map(|word| word.parse().ok()) }
}
