//! Reads the tables that this crate created. It inverts `write`, so that writing the result gives
//! the same statements.

use super::super::tokens::{code, has, is, list, tokens, unquote};
use super::keys::INDEX_LENGTH;
use super::values::{self, between};
use crate::mysql::model::{
    Action, Check, Column, ColumnType, ForeignKey, Generated, Index, IndexKey, IndexKind,
    IndexPart, Table,
};
use crate::sqlite::diff::write;
use crate::sqlite::inspect::Actual;
use crate::sqlite::inspect::definition::{Definition, Kind, Rule, StoredColumn};

/// The collation that stands for `NOCASE`.
const NO_CASE: &str = "utf8mb4_general_ci";

/// Returns what a declared table reads as once it is created, or `None` if SQLite can't hold it.
pub(super) fn as_created(declared: &Table) -> Option<Table> {
    let index = |index: Index| {
        let sql = write::create_index(declared, &index).ok()?;
        Some((format!("{}.{}", declared.name, index.name), sql))
    };
    let actual = Actual {
        name: declared.name.clone(),
        sql: write::create_table(&declared.name, &write::clauses(declared).ok()?, true),
        indexes: write::indexes(declared).into_iter().map(index).collect::<Option<_>>()?,
        ..Actual::default()
    };
    Some(table(&actual, &Definition::parse(&actual.sql, declared.columns.len()), &[]))
}

/// Reads a table without its unmanaged rules and indexes. `inferred` has the columns that were
/// added by hand. A `SET` has no members, since they are not recorded.
pub(super) fn table(actual: &Actual, definition: &Definition<'_>, inferred: &[Column]) -> Table {
    let mut table = Table { name: actual.name.clone(), ..Table::default() };
    for (at, stored) in definition.columns.iter().enumerate() {
        match &stored.recorded {
            Some(ty) => table.columns.push(Column::new(unquote(stored.own[0]), ty.clone())),
            None => table.columns.extend(inferred.get(at).cloned()),
        }
    }
    // Expressions are read once the types of all columns are known.
    let columns = definition.columns.iter().zip(&table.columns);
    table.columns =
        columns.map(|(stored, typed)| column(typed, stored, definition, &table)).collect();

    // An `auto` column is the primary key. Any other key is a constraint of the table.
    let auto = table.columns.iter().find(|column| column.auto_increment);
    table.primary_key =
        auto.map(|column| Index::new("PRIMARY", IndexKind::Primary, [&*column.name]));
    for rule in definition.rules.iter().filter(|rule| rule.inline.is_none() && !rule.is_unmanaged) {
        match rule.kind {
            Kind::PrimaryKey => {
                let columns = names(&rule.body);
                let columns = columns.iter().map(String::as_str);
                table.primary_key = Some(Index::new("PRIMARY", IndexKind::Primary, columns));
            }
            Kind::ForeignKey => table.foreign_keys.extend(foreign_key(rule)),
            _ => table.checks.push(Check {
                name: rule.name.clone(),
                expression: values::expression(between(&rule.sql), &table),
                enforced: true,
                column: None,
            }),
        }
    }

    table.indexes =
        actual.indexes.iter().filter_map(|(name, sql)| index(name, sql, &table)).collect();
    remove_implied_indexes(&mut table);
    table
}

/// Adds the rules of its definition to a column that has only its name and type.
fn column(
    typed: &Column,
    stored: &StoredColumn<'_>,
    definition: &Definition<'_>,
    table: &Table,
) -> Column {
    let mut column = typed.clone();
    if stored.recorded.is_none() {
        return column;
    }
    column.nullable = true;
    let is_own = |rule: &&Rule<'_>| !rule.is_unmanaged && rule.inline.as_ref() == Some(&stored.key);
    for rule in definition.rules.iter().filter(is_own) {
        match (rule.kind, &mut column.ty) {
            (Kind::PrimaryKey, _) => {
                column.auto_increment = true;
                column.nullable = false;
            }
            (Kind::NotNull, _) => column.nullable = false,
            (Kind::Collation, _) => column.collation = Some(NO_CASE.to_owned()),
            (Kind::Default, ty) => {
                column.default =
                    Some(values::default(rule.sql["DEFAULT".len()..].trim(), ty, table));
            }
            (Kind::Generated, ty) => {
                let expression = values::expression(values::operand(between(&rule.sql), ty), table);
                let stored = is(rule.body.last(), &["STORED"]);
                column.generated = Some(Generated { expression, stored });
            }
            // `CHECK ("name" IN ('a', 'b'))`
            (Kind::Check, ColumnType::Enum(members)) => {
                *members = names(rule.body.get(2..).unwrap_or_default());
            }
            _ => {}
        }
    }
    column
}

/// Returns the names or strings in the first pair of parentheses.
fn names(tokens: &[&str]) -> Vec<String> {
    list(tokens).iter().filter_map(|item| item.first().copied().map(unquote)).collect()
}

fn foreign_key(rule: &Rule<'_>) -> Option<ForeignKey> {
    use Action::{Cascade, NoAction, Restrict, SetDefault, SetNull};
    let at = rule.body.iter().position(|token| is(Some(token), &["REFERENCES"]))?;
    let action = |event| {
        let written = rule.action(event);
        let mut actions = [Cascade, Restrict, SetDefault, SetNull].into_iter();
        let found = actions.find(|action| Some(action.as_sql()) == written.as_deref());
        found.or(has(&rule.body, &[event]).then_some(NoAction))
    };
    Some(ForeignKey {
        name: rule.name.clone()?,
        columns: names(&rule.body),
        database: None,
        table: unquote(rule.body.get(at + 1)?),
        references: names(&rule.body[at..]),
        on_delete: action("DELETE"),
        on_update: action("UPDATE"),
    })
}

/// Reads an index, unless it is unmanaged.
fn index(name: &str, sql: &str, table: &Table) -> Option<Index> {
    // This crate names an index `table.index`, and writes no partial ones.
    let (owner, rest) = name.split_at_checked(table.name.len())?;
    let name = rest.strip_prefix('.')?;
    let words = code(sql);
    if !owner.eq_ignore_ascii_case(&table.name) || has(&words, &["WHERE"]) {
        return None;
    }

    let kind = if is(words.get(1), &["UNIQUE"]) { IndexKind::Unique } else { IndexKind::Plain };
    let items = list(&tokens(sql));
    let mut parts = Vec::new();
    for item in &items {
        parts.push(index_part(item, sql, table, kind, items.len())?);
    }
    Some(Index { parts, ..Index::new(name, kind, []) })
}

/// Reads one of the `width` parts of an index from its tokens, which are slices of `sql`. Returns
/// `None` if this crate wouldn't have written them.
fn index_part(
    part: &[&str],
    sql: &str,
    table: &Table,
    kind: IndexKind,
    width: usize,
) -> Option<IndexPart> {
    let descending = is(part.last(), &["DESC"]);
    let (key, prefix) = match part[..part.len() - usize::from(descending)] {
        [name] => {
            let column = table.column(&unquote(name))?;
            // Only a unique index stores its prefix, as `substr`.
            let prefix =
                if kind == IndexKind::Plain { needed_prefix(&column.ty, width) } else { None };
            (IndexKey::Column(column.name.clone()), prefix)
        }
        ["substr", "(", name, ",", "1", ",", length, ")"]
        | ["substr", "(", name, ",", "1", ",", length, ")", "COLLATE", "NOCASE"] => {
            (IndexKey::Column(unquote(name)), Some(length.parse().ok()?))
        }
        [open @ "(", .., close @ ")"] => {
            let offset = |token: &str| token.as_ptr().addr() - sql.as_ptr().addr();
            let text = &sql[offset(open) + 1..offset(close)];
            (IndexKey::Expression(values::expression(text, table)), None)
        }
        _ => return None,
    };
    Some(IndexPart { key, prefix, descending })
}

/// Returns the prefix with which MySQL could index a column among `width`. SQLite ignores it.
fn needed_prefix(ty: &ColumnType, width: usize) -> Option<u32> {
    let longest = INDEX_LENGTH / u32::try_from(width).ok()?;
    match ty {
        ColumnType::Varchar(length) | ColumnType::Varbinary(length) if *length > longest => {
            Some(longest)
        }
        ColumnType::Text(_) | ColumnType::Blob(_) => Some(longest.min(63)),
        _ => None,
    }
}

/// Removes the indexes that the foreign keys get anyway.
fn remove_implied_indexes(table: &mut Table) {
    let mut bare = table.clone();
    bare.indexes.retain(|index| table.foreign_key(&index.name).is_none());
    let created = write::indexes(&bare);
    if created.len() == table.indexes.len()
        && created.iter().all(|index| table.indexes.contains(index))
    {
        *table = bare;
    }
}
