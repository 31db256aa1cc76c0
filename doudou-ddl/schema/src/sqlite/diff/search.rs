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

/// One of the tables and triggers that make up an index.
#[derive(PartialEq, Eq)]
struct IndexObject {
    /// `TABLE` or `TRIGGER`.
    kind: &'static str,
    /// The end of its name, after the [`full_name`] of the index.
    suffix: &'static str,
}

/// The FTS5 table. It has the texts in `c0`, `c1` and so on.
const TEXTS: IndexObject = IndexObject { kind: "TABLE", suffix: "" };
/// The table that maps each primary key (`k0`, `k1` and so on) to a rowid of [`TEXTS`] (`id`).
const KEYS: IndexObject = IndexObject { kind: "TABLE", suffix: "_keys" };
const INSERT_TRIGGER: IndexObject = IndexObject { kind: "TRIGGER", suffix: "_insert" };
const UPDATE_TRIGGER: IndexObject = IndexObject { kind: "TRIGGER", suffix: "_update" };
const DELETE_TRIGGER: IndexObject = IndexObject { kind: "TRIGGER", suffix: "_delete" };
/// The list of trigrams. Only an index with the `ngram` parser has it.
const TERMS: IndexObject = IndexObject { kind: "TABLE", suffix: "_terms" };

const OBJECTS: [IndexObject; 6] =
    [TEXTS, KEYS, INSERT_TRIGGER, UPDATE_TRIGGER, DELETE_TRIGGER, TERMS];

impl IndexObject {
    /// Returns the quoted name of this object in the index with the [`full_name`] `index`.
    fn quoted_name(&self, index: &str) -> String {
        identifier(&format!("{index}{}", self.suffix))
    }
}

/// Returns the existing tables of the index with the [`full_name`] `index`.
fn stored_tables<'a>(index: &str, catalog: &'a Catalog) -> Vec<&'a Actual> {
    let key = index.to_ascii_lowercase();
    OBJECTS.iter().filter_map(|object| catalog.get(&format!("{key}{}", object.suffix))).collect()
}

fn is_ngram(index: &Index) -> bool {
    words::is_ngram(index.parser.as_deref())
}

/// Returns the name with which all objects of an index begin. It depends on the table, the columns
/// and the parser, but not on the declared name.
fn full_name(table: &Table, index: &Index) -> String {
    let parser_suffix = if is_ngram(index) { TRIGRAMS } else { "" };
    name(&table.name, index.columns()) + parser_suffix
}

/// Whether an index is a full-text index that the table can have. The table needs a primary key, and
/// each part must be one of its columns.
pub(super) fn is_supported(table: &Table, index: &Index) -> bool {
    let columns = index.columns().filter_map(|name| table.column(name));
    index.kind == IndexKind::Fulltext
        && table.primary_key.is_some()
        && columns.count() == index.parts.len()
}

/// Whether two indexes have the same kind and the same columns in the same order, ignoring case.
fn has_same_columns(one: &Index, other: &Index) -> bool {
    // Without a table, a name is only the list of the columns.
    one.kind == other.kind
        && name("", one.columns()).eq_ignore_ascii_case(&name("", other.columns()))
}

/// Whether two indexes of a table are made of the same objects.
fn is_like(one: &Index, other: &Index) -> bool {
    has_same_columns(one, other) && is_ngram(one) == is_ngram(other)
}

/// Whether `new` is `old` with the `ngram` parser added. A running version may still search `old`.
fn supersedes(new: &Index, old: &Index) -> bool {
    has_same_columns(new, old) && is_ngram(new) && !is_ngram(old)
}

/// Returns the indexes to create. Several on the same columns share the first.
pub(crate) fn declared(table: &Table) -> impl Iterator<Item = &Index> {
    let is_first = |index| table.indexes.iter().find(|other| is_like(index, other)) == Some(index);
    table.indexes.iter().filter(move |index| is_supported(table, index) && is_first(index))
}

/// Returns the existing indexes of a table, each with its [`full_name`].
///
/// They are read from their update triggers, because a rename changes only the triggers' SQL. The
/// full name keeps the names that the table and the columns had when the index was built.
pub(crate) fn existing(actual: &Actual) -> impl Iterator<Item = (&str, Index)> {
    actual.triggers.iter().filter_map(|(trigger_name, sql)| {
        let name = trigger_name.strip_suffix(UPDATE_TRIGGER.suffix)?;
        if !name.contains(MARK) {
            return None;
        }

        // The first list in the trigger is that of the indexed columns: `(NEW.a, NEW.b)`.
        let column_names: Vec<_> =
            clauses(sql).iter().filter_map(|item| item.last().copied().map(unquote)).collect();
        let columns = column_names.iter().map(String::as_str);

        // The declared name isn't stored, so the index gets a generated one.
        let generated_name = index_name(columns.clone().chain(["fulltext"]));
        let mut index = Index::new(generated_name, IndexKind::Fulltext, columns);
        if name.ends_with(TRIGRAMS) {
            index.parser = Some(NGRAM.to_owned());
        }
        Some((name, index))
    })
}

/// Returns the existing indexes that a struct should declare: all that no other one supersedes.
pub(crate) fn described(actual: &Actual) -> impl Iterator<Item = Index> {
    let is_current = |old: &Index| !existing(actual).any(|(_, new)| supersedes(&new, old));
    existing(actual).map(|(_, index)| index).filter(is_current)
}

/// Prepares the comparison of `meant`, which `table` would be once created, with the `actual` table.
///
/// It adds the full-text indexes of `table` to `meant`. Their counterparts in `actual` get their
/// names and options, which SQLite doesn't store.
pub(crate) fn align(table: &Table, meant: &mut Table, actual: &mut Table) {
    for index in declared(table) {
        meant.indexes.push(index.clone());
        for old in &mut actual.indexes {
            if is_like(old, index) {
                old.clone_from(index);
            }
        }
    }
}

/// Writes the SQL of one index. A `row` is `NEW`, `OLD`, or `own`, the alias of the indexed table.
struct IndexSql<'a> {
    table: &'a Table,
    is_ngram: bool,
    /// The [`full_name`] of the index.
    name: String,
    /// The quoted name of the indexed table.
    indexed_table: String,
    /// The quoted name of [`TEXTS`].
    texts_table: String,
    /// The quoted name of [`KEYS`].
    keys_table: String,
    /// The indexed columns.
    text_columns: Vec<&'a str>,
    /// The columns of the primary key.
    key_columns: Vec<&'a str>,
}

impl<'a> IndexSql<'a> {
    fn new(table: &'a Table, index: &'a Index) -> Self {
        let name = full_name(table, index);
        Self {
            table,
            is_ngram: is_ngram(index),
            indexed_table: identifier(&table.name),
            texts_table: TEXTS.quoted_name(&name),
            keys_table: KEYS.quoted_name(&name),
            text_columns: index.columns().collect(),
            key_columns: table.primary_key.iter().flat_map(Index::columns).collect(),
            name,
        }
    }

    /// Returns the statements that create the [`OBJECTS`].
    fn definitions(&self) -> Vec<String> {
        let Self { indexed_table, texts_table, .. } = self;
        let insert_trigger = INSERT_TRIGGER.quoted_name(&self.name);
        let update_trigger = UPDATE_TRIGGER.quoted_name(&self.name);
        let delete_trigger = DELETE_TRIGGER.quoted_name(&self.name);

        let add_new = self.add_new_row();
        let remove_old = self.remove_row("OLD");
        let texts_differ = differs_from_old(&self.text_columns);
        let key_differs = differs_from_old(&self.key_columns);

        let mut definitions = vec![
            self.create_texts_table(),
            self.create_keys_table(),
            format!(
                "CREATE TRIGGER {insert_trigger} AFTER INSERT ON {indexed_table} \
                 BEGIN{add_new}\nEND"
            ),
            format!(
                "CREATE TRIGGER {update_trigger} AFTER UPDATE ON {indexed_table} \
                 WHEN {texts_differ} OR {key_differs} BEGIN{remove_old}{add_new}\nEND"
            ),
            format!(
                "CREATE TRIGGER {delete_trigger} AFTER DELETE ON {indexed_table} \
                 BEGIN{remove_old}\nEND"
            ),
        ];
        if self.is_ngram {
            let terms_table = TERMS.quoted_name(&self.name);
            definitions.push(format!(
                "CREATE VIRTUAL TABLE {terms_table} USING fts5vocab({texts_table}, instance)"
            ));
        }
        definitions
    }

    /// Returns the statements that index all existing rows.
    fn backfill(&self) -> Vec<String> {
        let insert_keys = format!("{} FROM {} AS own", self.insert_key("own"), self.indexed_table);
        vec![insert_keys, self.copy_texts()]
    }

    fn create_texts_table(&self) -> String {
        let columns = numbered("c", self.text_columns.len());
        let options = if self.is_ngram { ", tokenize = 'trigram'" } else { "" };
        format!("CREATE VIRTUAL TABLE {} USING fts5({columns}{options})", self.texts_table)
    }

    /// Returns the definition of [`KEYS`]. Its columns compare as those of the primary key do.
    fn create_keys_table(&self) -> String {
        let columns = self.key_columns.iter().filter_map(|name| self.table.column(name));
        let mut definitions = String::new();
        for (at, column) in columns.enumerate() {
            definitions +=
                &format!("k{at} {}{}, ", storage(&column.ty), collation(self.table, column));
        }
        let key = numbered("k", self.key_columns.len());
        format!(
            "CREATE TABLE {} (id INTEGER PRIMARY KEY, {definitions}UNIQUE ({key}))",
            self.keys_table
        )
    }

    /// Returns the statements with which a trigger adds the row `NEW` to the index.
    fn add_new_row(&self) -> String {
        // `REPLACE` runs no trigger for the row that it deletes.
        let remove_replaced = self.remove_row("NEW");
        let insert_key = self.insert_key("NEW");
        // Another trigger may have changed the row, so the texts are read from the table.
        let copy_texts = format!("{} WHERE {}", self.copy_texts(), self.has_key_of("NEW"));
        format!("{remove_replaced}\n  {insert_key};\n  {copy_texts};")
    }

    /// Returns the statements with which a trigger removes the entry that has the key of `row`.
    fn remove_row(&self, row: &str) -> String {
        let Self { texts_table, keys_table, .. } = self;
        let entry = format!("FROM {keys_table} WHERE {}", self.has_key_of(row));
        format!(
            "\n  DELETE FROM {texts_table} WHERE rowid = (SELECT id {entry});\n  DELETE {entry};"
        )
    }

    /// Returns the statement that gives the primary key of `row` a number in [`KEYS`].
    fn insert_key(&self, row: &str) -> String {
        let columns = numbered("k", self.key_columns.len());
        let values = qualified(row, &self.key_columns);
        format!("INSERT INTO {} ({columns}) SELECT {values}", self.keys_table)
    }

    /// Returns the statement that copies the texts of all rows in [`KEYS`]. A `WHERE` may follow.
    fn copy_texts(&self) -> String {
        let Self { indexed_table, texts_table, keys_table, .. } = self;
        // The spaces let each character start a trigram.
        let padding = if self.is_ngram { " || '  '" } else { "" };
        let texts: Vec<_> = self
            .text_columns
            .iter()
            .map(|name| format!("own.{}{padding}", identifier(name)))
            .collect();

        let columns = numbered("c", self.text_columns.len());
        format!(
            "INSERT INTO {texts_table} (rowid, {columns}) SELECT {keys_table}.id, {} \
             FROM {keys_table} CROSS JOIN {indexed_table} AS own ON {}",
            texts.join(", "),
            self.has_key_of("own")
        )
    }

    /// Returns the condition under which an entry of [`KEYS`] has the primary key of `row`.
    fn has_key_of(&self, row: &str) -> String {
        let stored_key = numbered(&format!("{}.k", self.keys_table), self.key_columns.len());
        format!("({stored_key}) = ({})", qualified(row, &self.key_columns))
    }
}

/// Returns a list of `count` names, such as `k0, k1` for the prefix `k`.
fn numbered(prefix: &str, count: usize) -> String {
    (0..count).map(|at| format!("{prefix}{at}")).collect::<Vec<_>>().join(", ")
}

/// Returns a list of a row's columns, such as `NEW."a", NEW."b"`.
fn qualified(row: &str, columns: &[&str]) -> String {
    columns.iter().map(|name| format!("{row}.{}", identifier(name))).collect::<Vec<_>>().join(", ")
}

/// Returns the condition under which an update changes any of the columns.
fn differs_from_old(columns: &[&str]) -> String {
    format!("({}) IS NOT ({})", qualified("NEW", columns), qualified("OLD", columns))
}

/// Returns the statements that drop the index with this [`full_name`], or whatever is left of it.
pub(crate) fn remove(name: &str) -> Vec<String> {
    let has_terms = name.ends_with(TRIGRAMS);
    let mut statements = Vec::new();
    for object in &OBJECTS {
        if *object != TERMS || has_terms {
            statements.push(format!("DROP {} IF EXISTS {}", object.kind, object.quoted_name(name)));
        }
    }
    statements
}

/// Returns the statements that build an index, in place of any remains of an earlier one.
pub(crate) fn create(table: &Table, index: &Index, catalog: &Catalog) -> Vec<String> {
    let sql = IndexSql::new(table, index);
    let mut statements = Vec::new();
    if !stored_tables(&sql.name, catalog).is_empty() {
        statements.extend(remove(&sql.name));
    }
    statements.extend(sql.definitions());
    statements.extend(sql.backfill());
    statements
}

/// Records the changes of a table's full-text indexes, and returns the statements for them. `notes`
/// gets the undeclared indexes that stay.
///
/// `rebuilds` says that the table is replaced by a copy. That may convert keys and texts, so all
/// indexes are then built anew.
pub(super) fn compare(
    Comparison { table, options, .. }: &Comparison<'_>,
    actual: &Actual,
    catalog: &Catalog,
    rebuilds: bool,
    changes: &mut Vec<Change>,
    notes: &mut Vec<String>,
) -> Vec<String> {
    let mut to_build: Vec<Index> = declared(table).cloned().collect();
    let mut statements = Vec::new();

    for (name, old) in existing(actual) {
        // An undeclared index that stays is treated like a declared one from here on.
        let is_declared = declared(table).any(|new| is_like(new, &old));
        if !is_declared {
            let prunes = options.prune && !options.keep_undeclared;
            let is_superseded = declared(table).any(|new| supersedes(new, &old));
            if is_superseded && !prunes {
                to_build.push(old.clone());
            } else if options.keep_undeclared && is_supported(table, &old) {
                notes.push(Kept::undeclared("index", &old.name));
                to_build.push(old.clone());
            } else {
                let edit = Edit::Drop("not in the struct".into());
                changes.push(change(Object::Index(&old.name), edit, Risk::Safe));
            }
        }

        // The existing index is dropped unless it is exactly one of those that would be built.
        let identical = to_build.iter().position(|new| {
            !rebuilds
                && is_like(new, &old)
                && is_stored_as(&IndexSql::new(table, new), name, actual, catalog)
        });
        if let Some(at) = identical {
            to_build.remove(at);
        } else {
            statements.extend(remove(name));
        }
    }

    for index in to_build {
        // An index that is built again only because of the table's rebuild is no change of its own.
        let is_restored = rebuilds && existing(actual).any(|(_, old)| is_like(&index, &old));
        if !is_restored {
            let edit = Edit::Add("full-text".into());
            changes.push(change(Object::Index(&index.name), edit, Risk::Rebuild));
        }
        statements.extend(create(table, &index, catalog));
    }
    statements
}

/// Whether the existing index `name` of the table `actual` has all definitions of the `wanted` one,
/// token for token.
fn is_stored_as(wanted: &IndexSql<'_>, name: &str, actual: &Actual, catalog: &Catalog) -> bool {
    let tables = stored_tables(name, catalog).into_iter().map(|table| &table.sql);
    let triggers = actual.triggers.iter().map(|(_, sql)| sql);
    let stored: Vec<_> = tables.chain(triggers).map(|sql| tokens(sql)).collect();
    wanted.definitions().iter().all(|sql| stored.contains(&tokens(sql)))
}
