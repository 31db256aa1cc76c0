//! Full-text indexes: an FTS5 table with a copy of the texts, and three triggers.
//!
//! A second table numbers the primary keys, because `VACUUM` and dumps may change rowids. Without
//! the copy, a `REPLACE` or the triggers of a migration would corrupt the index.
//!
//! With the `ngram` parser, FTS5 indexes each three characters, and a further table lists those for
//! shorter searches. Triggers can't call a tokenizer of ours, since other programs write too.

use doudou_model::sqlite::search::{MARK, TRIGRAMS, name};

use super::changes::change;
use super::undeclared::Comparison;
use super::write::{collation, storage};
use crate::declared::names::index_name;
use crate::declared::words::{self, NGRAM};
use crate::mysql::model::{Index, IndexKind, Table};
use crate::plan::{Change, Edit, Kept, Object, Risk};
use crate::sqlite::inspect::{Actual, Catalog};
use crate::sqlite::tokens::{clauses, identifier, tokens, unquote};

/// The kind of each object of an index, and the end of its name.
const OBJECTS: [(&str, &str); 6] = [
    ("TABLE", ""),
    ("TABLE", "_keys"),
    ("TRIGGER", "_insert"),
    ("TRIGGER", "_update"),
    ("TRIGGER", "_delete"),
    ("TABLE", "_terms"),
];

fn is_ngram(index: &Index) -> bool {
    words::is_ngram(index.parser.as_deref())
}

fn full_name(table: &Table, index: &Index) -> String {
    name(&table.name, index.columns()) + if is_ngram(index) { TRIGRAMS } else { "" }
}

/// Whether the table can have this full-text index.
pub(super) fn is_held(table: &Table, index: &Index) -> bool {
    let columns = index.columns().filter_map(|name| table.column(name));
    index.kind == IndexKind::Fulltext
        && table.primary_key.is_some()
        && columns.count() == index.parts.len()
}

fn has_same_columns(one: &Index, other: &Index) -> bool {
    one.kind == other.kind
        && name("", one.columns()).eq_ignore_ascii_case(&name("", other.columns()))
}

fn is_like(one: &Index, other: &Index) -> bool {
    has_same_columns(one, other) && is_ngram(one) == is_ngram(other)
}

/// Whether `new` has taken the place of `old`, which a running version may still search.
fn succeeds(new: &Index, old: &Index) -> bool {
    has_same_columns(new, old) && is_ngram(new) && !is_ngram(old)
}

/// Returns the indexes to create. Several on the same columns share the first.
pub(crate) fn declared(table: &Table) -> impl Iterator<Item = &Index> {
    let is_first = |index| table.indexes.iter().find(|other| is_like(index, other)) == Some(index);
    table.indexes.iter().filter(move |index| is_held(table, index) && is_first(index))
}

/// Returns the existing indexes, each with its [`name`]. A rename updates only their triggers.
pub(crate) fn existing(actual: &Actual) -> impl Iterator<Item = (&str, Index)> {
    actual.triggers.iter().filter_map(|(name, sql)| {
        let name = name.strip_suffix("_update").filter(|name| name.contains(MARK))?;
        let columns: Vec<_> =
            clauses(sql).iter().filter_map(|item| item.last().copied().map(unquote)).collect();
        let columns = columns.iter().map(String::as_str);
        let own = index_name(columns.clone().chain(["fulltext"]));
        let parser = name.ends_with(TRIGRAMS).then(|| NGRAM.to_owned());
        Some((name, Index { parser, ..Index::new(own, IndexKind::Fulltext, columns) }))
    })
}

/// Returns the existing indexes that a struct should declare.
pub(crate) fn described(actual: &Actual) -> impl Iterator<Item = Index> {
    let is_current = |old: &Index| !existing(actual).any(|(_, new)| succeeds(&new, old));
    existing(actual).map(|(_, index)| index).filter(is_current)
}

/// Adds the indexes of `table` to `meant`, and gives their names and options to those of `actual`.
pub(crate) fn align(table: &Table, meant: &mut Table, actual: &mut Table) {
    for index in declared(table) {
        meant.indexes.push(index.clone());
        actual
            .indexes
            .iter_mut()
            .filter(|old| is_like(old, index))
            .for_each(|old| old.clone_from(index));
    }
}

/// Returns the definitions of the [`OBJECTS`], and the statements that index all rows.
fn statements(table: &Table, index: &Index) -> (Vec<String>, [String; 2]) {
    let name = full_name(table, index);
    let [texts, keys, insert, update, delete, terms] =
        OBJECTS.map(|(_, end)| identifier(&format!("{name}{end}")));
    let own = identifier(&table.name);
    let key: Vec<_> = table.primary_key.iter().flat_map(Index::columns).collect();
    let columns: Vec<_> = index.columns().collect();
    let of = |row: &str, names: &[&str]| {
        names
            .iter()
            .map(|name| format!("{row}.{}", identifier(name)))
            .collect::<Vec<_>>()
            .join(", ")
    };
    let numbered = |start: &str, count| {
        (0..count).map(|at| format!("{start}{at}")).collect::<Vec<_>>().join(", ")
    };
    let text_names = numbered("c", columns.len());
    let key_names = numbered("k", key.len());
    let key_types = key.iter().filter_map(|name| table.column(name)).enumerate();
    let key_types: String = key_types
        .map(|(at, column)| format!("k{at} {}{}, ", storage(&column.ty), collation(table, column)))
        .collect();
    let is_key =
        |row| format!("({}) = ({})", numbered(&format!("{keys}.k"), key.len()), of(row, &key));
    // The spaces let each character start a trigram.
    let (padding, options) =
        if is_ngram(index) { (" || '  '", ", tokenize = 'trigram'") } else { ("", "") };
    let padded: Vec<_> = columns.iter().map(|name| of("own", &[name]) + padding).collect();
    // Another trigger may have changed the row, so the texts are read from the table.
    let copy = format!(
        "INSERT INTO {texts} (rowid, {text_names}) SELECT {keys}.id, {} FROM {keys} CROSS JOIN {own} AS own ON {}",
        padded.join(", "),
        is_key("own")
    );
    let forget = |row| {
        let entry = format!("FROM {keys} WHERE {}", is_key(row));
        format!("\n  DELETE FROM {texts} WHERE rowid = (SELECT id {entry});\n  DELETE {entry};")
    };
    let number = |row| format!("INSERT INTO {keys} ({key_names}) SELECT {}", of(row, &key));
    // `REPLACE` runs no trigger for the row that it deletes.
    let add = format!("{}\n  {};\n  {copy} WHERE {};", forget("NEW"), number("NEW"), is_key("NEW"));
    let differs = |names| format!("({}) IS NOT ({})", of("NEW", names), of("OLD", names));
    let mut definitions = vec![
        format!("CREATE VIRTUAL TABLE {texts} USING fts5({text_names}{options})"),
        format!("CREATE TABLE {keys} (id INTEGER PRIMARY KEY, {key_types}UNIQUE ({key_names}))"),
        format!("CREATE TRIGGER {insert} AFTER INSERT ON {own} BEGIN{add}\nEND"),
        format!(
            "CREATE TRIGGER {update} AFTER UPDATE ON {own} WHEN {} OR {} BEGIN{}{add}\nEND",
            differs(&columns),
            differs(&key),
            forget("OLD")
        ),
        format!("CREATE TRIGGER {delete} AFTER DELETE ON {own} BEGIN{}\nEND", forget("OLD")),
    ];
    if is_ngram(index) {
        definitions
            .push(format!("CREATE VIRTUAL TABLE {terms} USING fts5vocab({texts}, instance)"));
    }
    (definitions, [format!("{} FROM {own} AS own", number("own")), copy])
}

pub(crate) fn remove(name: &str) -> Vec<String> {
    let objects = OBJECTS.iter().filter(|(_, end)| *end != "_terms" || name.ends_with(TRIGRAMS));
    let drop = |(kind, end): &(&str, &str)| {
        format!("DROP {kind} IF EXISTS {}", identifier(&format!("{name}{end}")))
    };
    objects.map(drop).collect()
}

/// Returns the statements that build an index, in place of any remains of an earlier one.
pub(crate) fn create(table: &Table, index: &Index, catalog: &Catalog) -> Vec<String> {
    let name = full_name(table, index);
    let has_remains =
        OBJECTS.iter().any(|(_, end)| catalog.contains_key(&(name.to_ascii_lowercase() + end)));
    let (definitions, fill) = statements(table, index);
    remove(&name).into_iter().filter(|_| has_remains).chain(definitions).chain(fill).collect()
}

/// Records the changes of a table's indexes, and returns the statements for them. A rebuild may
/// convert keys and texts, so it builds all indexes anew.
pub(super) fn compare(
    Comparison { table, options, .. }: &Comparison<'_>,
    actual: &Actual,
    catalog: &Catalog,
    rebuilds: bool,
    changes: &mut Vec<Change>,
    notes: &mut Vec<String>,
) -> Vec<String> {
    let mut wanted: Vec<_> = declared(table).cloned().collect();
    let mut steps = Vec::new();
    for (name, old) in existing(actual) {
        let tables =
            OBJECTS.iter().filter_map(|(_, end)| catalog.get(&(name.to_ascii_lowercase() + end)));
        let stored =
            tables.map(|table| &table.sql).chain(actual.triggers.iter().map(|(_, sql)| sql));
        let stored: Vec<_> = stored.map(|sql| tokens(sql)).collect();
        let is_intact =
            |new: &Index| statements(table, new).0.iter().all(|sql| stored.contains(&tokens(sql)));
        if !declared(table).any(|new| is_like(new, &old)) {
            let is_pruned = options.prune && !options.keep_undeclared;
            if !is_pruned && declared(table).any(|new| succeeds(new, &old)) {
                wanted.push(old.clone());
            } else if options.keep_undeclared && is_held(table, &old) {
                notes.push(Kept::undeclared("index", &old.name));
                wanted.push(old.clone());
            } else {
                changes.push(change(
                    Object::Index(&old.name),
                    Edit::Drop("not in the struct".into()),
                    Risk::Safe,
                ));
            }
        }
        match wanted.iter().position(|new| !rebuilds && is_like(new, &old) && is_intact(new)) {
            Some(at) => drop(wanted.remove(at)),
            None => steps.extend(remove(name)),
        }
    }
    for index in wanted {
        if !rebuilds || !existing(actual).any(|(_, old)| is_like(&index, &old)) {
            changes.push(change(
                Object::Index(&index.name),
                Edit::Add("full-text".into()),
                Risk::Rebuild,
            ));
        }
        steps.extend(create(table, &index, catalog));
    }
    steps
}
