//! Chooses the collations of the tables and columns that state none.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::super::renames;
use super::{Changing, Entry};
use crate::matching::Rename;
use crate::mysql::model::{Column, IndexKind, Schema, Server, Table, same_name};
use crate::mysql::normalise::effective_collation;
use crate::mysql::normalise::implied::{Defaults, PORTABLE, clash};
use crate::plan::options::Revision;

/// A column: the positions of its entry and of the column in the table.
type Place = (usize, usize);

/// The collation of a text column.
struct Text {
    collation: String,
    /// Whether it may still change to match another column.
    is_open: bool,
    /// Whether the struct states the charset utf8mb4.
    is_utf8mb4: bool,
    /// Whether the column is new and the struct leaves its collation open.
    is_chosen_now: bool,
}

/// The meaning of a struct's or field's charset and collation.
enum Stated {
    Nothing,
    /// Only the charset, which is utf8mb4.
    Utf8mb4,
    /// A collation, or another charset with its default collation.
    Collation(String),
}

/// The collation of a table.
struct TableCollation {
    stated: Stated,
    /// The collation that the table gets, and that its columns inherit.
    chosen: String,
    /// Whether the table is yet to be created.
    is_new: bool,
}

/// For each column, the columns that need the same collation.
type Ties = BTreeMap<Place, Vec<Place>>;

struct Chooser<'a> {
    defaults: Defaults<'a>,
    server: &'a Server,
    changing: Changing,
}

/// Writes each collation that differs from the server's choice into the tables. Returns warnings.
pub(super) fn choose(
    entries: &mut [Entry<'_, '_>],
    actual: &Schema,
    server: &Server,
    changing: Changing,
    saved_revision: Option<Revision>,
) -> Vec<String> {
    let mut chooser = Chooser { defaults: Defaults::new(server), server, changing };
    chooser.count_uses(entries, actual);
    if changing == Changing::Tables
        && !saved_revision.is_some_and(Revision::ignores_shared_collation)
    {
        chooser.count_declared_uses(entries);
    }

    // Each column is first considered alone. Open choices then follow the columns they are tied to.
    let mut texts = BTreeMap::new();
    for (at, entry) in entries.iter_mut().enumerate() {
        let of_table = chooser.choose_for_table(entry);
        for (position, text) in chooser.choose_for_columns(entry, &of_table) {
            texts.insert((at, position), text);
        }
    }
    let ties = chooser.ties(entries, actual, &mut texts);
    spread(&mut texts, &ties);

    let mut warnings = Vec::from_iter(unjoinable(entries, &texts));
    for ((at, position), Text { collation, is_chosen_now, .. }) in texts {
        let table = &mut entries[at].table;
        let column = &table.columns[position];
        if is_chosen_now
            && is_in_unique_key(table, column)
            && let Some(better) = chooser.defaults.successor(&collation)
        {
            warnings.push(format!(
                "the key column `{}` of `{}` gets {collation} so that it can be compared with the \
                 other columns, but all emoji are equal in it: to tell them apart, write \
                 `#[dd(collation = \"{better}\")]`",
                column.name, table.name
            ));
        }
        if chooser.of_column(table, column) != collation {
            table.to_mut().columns[position].collation = Some(collation);
        }
    }
    warnings
}

/// Returns a warning if the text of a new table, for which its struct states no collation, can't be
/// compared with that of another declared table. A field that states its own doesn't count.
fn unjoinable(entries: &[Entry<'_, '_>], texts: &BTreeMap<Place, Text>) -> Option<String> {
    let mut by_collation = BTreeMap::<&str, BTreeSet<usize>>::new();
    let mut chosen = BTreeSet::new();
    for (&(at, position), text) in texts {
        if entries[at].table.columns[position].collation.is_none() {
            by_collation.entry(&text.collation).or_default().insert(at);
            if text.is_chosen_now && entries[at].old.is_none() {
                chosen.insert((at, text.collation.as_str()));
            }
        }
    }

    chosen.into_iter().find_map(|(at, own)| {
        let clashing = by_collation.iter().filter(|(other, _)| clash(own, other));
        let (other, tables) = clashing.max_by_key(|(_, tables)| tables.len())?;
        let partner = tables.iter().find(|partner| **partner != at)?;
        Some(format!(
            "the tables share no collation: the new table `{}` gets {own}, so its text can't be \
             compared with that of `{}`; to join them, write `#[dd(collation = \"{other}\")]` on its \
             struct",
            entries[at].table.name, entries[*partner].table.name
        ))
    })
}

fn is_in_unique_key(table: &Table, column: &Column) -> bool {
    let unique = table.indexes.iter().filter(|index| index.kind == IndexKind::Unique);
    let mut keys = table.primary_key.iter().chain(unique);
    keys.any(|key| key.columns().any(|name| same_name(name, &column.name)))
}

impl Chooser<'_> {
    /// Returns the collation that the server gives a table.
    fn of_table(&self, table: &Table) -> String {
        let charset = &table.options.charset;
        let collation = &table.options.collation;
        let database = &self.defaults.database;
        effective_collation(charset.as_deref(), collation.as_deref(), database, self.server)
    }

    /// Returns the collation that the server gives a column.
    fn of_column(&self, table: &Table, column: &Column) -> String {
        let charset = column.charset.as_deref();
        let collation = column.collation.as_deref();
        effective_collation(charset, collation, &self.of_table(table), self.server)
    }

    /// Counts the columns that have or state each collation, because new columns prefer a used one.
    fn count_uses(&mut self, entries: &[Entry<'_, '_>], actual: &Schema) {
        for table in &actual.tables {
            for column in table.columns.iter().filter(|column| column.ty.has_charset()) {
                self.defaults.count_use(self.of_column(table, column));
            }
        }
        for Entry { table, .. } in entries {
            for column in table.columns.iter().filter(|column| column.ty.has_charset()) {
                if column.collation.is_some() || table.options.collation.is_some() {
                    self.defaults.count_use(self.of_column(table, column));
                }
            }
        }
    }

    /// Counts the existing columns of the declared tables, whose collation new columns prefer most.
    fn count_declared_uses(&mut self, entries: &[Entry<'_, '_>]) {
        for table in entries.iter().filter_map(|entry| entry.old) {
            for column in table.columns.iter().filter(|column| column.ty.has_charset()) {
                self.defaults.count_declared_use(self.of_column(table, column));
            }
        }
    }

    /// Classifies a declaration whose collation on the server would be `effective`.
    fn stated(charset: Option<&String>, collation: Option<&String>, effective: String) -> Stated {
        match (charset, collation) {
            (None, None) => Stated::Nothing,
            (Some(_), None) if effective.starts_with("utf8mb4_") => Stated::Utf8mb4,
            _ => Stated::Collation(effective),
        }
    }

    /// Returns the server's choice for a declaration that states nothing, or only utf8mb4.
    fn implied(&self, is_utf8mb4: bool) -> &str {
        if is_utf8mb4 { &self.defaults.utf8mb4 } else { &self.defaults.database }
    }

    /// Whether an existing collation stays, for a declaration that states nothing or only utf8mb4.
    fn keeps(&self, is_utf8mb4: bool, existing: &str) -> bool {
        if self.defaults.keeps(self.implied(is_utf8mb4), existing) {
            return true;
        }
        // The default collation of utf8mb4 may have changed since, with an upgrade of the server.
        is_utf8mb4 && (existing == PORTABLE || self.is_inherited(&self.defaults.utf8mb4, existing))
    }

    /// Returns the collation for the text of a new table, which later syncs must keep.
    fn for_new_table<'s>(&'s self, implied: &'s str, is_utf8mb4: bool) -> &'s str {
        let shared = self.defaults.for_new_table(implied);
        if !is_utf8mb4 || self.keeps(true, shared) {
            shared
        } else {
            self.defaults.for_new(implied)
        }
    }

    /// Whether a collation may stem from other defaults than the present ones.
    fn is_inherited(&self, implied: &str, existing: &str) -> bool {
        self.changing == Changing::Tables && self.defaults.may_have_chosen(implied, existing)
    }

    /// Chooses the collation of a table, and writes it into the table unless the server would
    /// choose the same.
    fn choose_for_table(&self, Entry { table, old }: &mut Entry<'_, '_>) -> TableCollation {
        let options = &table.options;
        let implied = self.of_table(table);
        let stated =
            Self::stated(options.charset.as_ref(), options.collation.as_ref(), implied.clone());
        let is_utf8mb4 = matches!(stated, Stated::Utf8mb4);

        let existing = old.map(|old| self.of_table(old));
        let chosen = match (&stated, existing) {
            (Stated::Collation(collation), _) => collation.clone(),
            (Stated::Nothing, Some(existing)) if self.changing == Changing::Tables => existing,
            (_, Some(existing)) if self.keeps(is_utf8mb4, &existing) => existing,
            (_, Some(_)) => self.defaults.for_new(&implied).to_owned(),
            (_, None) => self.for_new_table(&implied, is_utf8mb4).to_owned(),
        };

        if chosen != implied {
            let options = &mut table.to_mut().options;
            // The name of a collation begins with its charset.
            options.charset = chosen.split('_').next().map(str::to_owned);
            options.collation = Some(chosen.clone());
        }
        TableCollation { stated, chosen, is_new: old.is_none() }
    }

    /// Returns the collations of a table's text columns, each with the column's position.
    fn choose_for_columns(
        &self,
        entry: &Entry<'_, '_>,
        of_table: &TableCollation,
    ) -> Vec<(usize, Text)> {
        let table = &*entry.table;
        let renames = pending_renames(table, entry.old);
        let mut texts = Vec::new();
        for (position, column) in table.columns.iter().enumerate() {
            if column.ty.has_charset() {
                let existing = entry.old.and_then(|old| self.existing(column, old, &renames));
                texts.push((position, self.choose_for_column(table, column, of_table, existing)));
            }
        }
        texts
    }

    /// Returns the collation that a declared column has in `old`, unless it is new or isn't text yet.
    fn existing(&self, column: &Column, old: &Table, renames: &[Rename]) -> Option<String> {
        let name = match renames.iter().find(|rename| rename.to == column.name) {
            Some(rename) => &rename.from,
            // The existing column of this name is about to get another one.
            None if renames.iter().any(|rename| same_name(&rename.from, &column.name)) => {
                return None;
            }
            None => &column.name,
        };
        let before = old.column(name).filter(|before| before.ty.has_charset())?;
        Some(self.of_column(old, before))
    }

    /// Chooses the collation of one text column. A stated collation comes first, then an `existing`
    /// one that the declaration allows. Otherwise the choice stays open.
    fn choose_for_column(
        &self,
        table: &Table,
        column: &Column,
        of_table: &TableCollation,
        existing: Option<String>,
    ) -> Text {
        let effective = self.of_column(table, column);
        let stated = Self::stated(column.charset.as_ref(), column.collation.as_ref(), effective);
        let inherits = matches!(stated, Stated::Nothing);
        let is_utf8mb4 = !inherits || matches!(of_table.stated, Stated::Utf8mb4);
        let is_new = existing.is_none();

        let inherited = &of_table.chosen;
        let settled = match (stated, &of_table.stated) {
            (Stated::Collation(own), _) => Some(own),
            (Stated::Nothing, Stated::Collation(collation)) => Some(collation.clone()),
            _ => existing.filter(|current| {
                let may_be_from_table =
                    inherits && (current == inherited || self.is_inherited(inherited, current));
                may_be_from_table || self.keeps(is_utf8mb4, current)
            }),
        };
        if let Some(collation) = settled {
            return Text { collation, is_open: false, is_utf8mb4, is_chosen_now: false };
        }

        let implied = if inherits { inherited } else { &self.defaults.utf8mb4 };
        let chosen = if of_table.is_new {
            self.for_new_table(implied, is_utf8mb4)
        } else {
            self.defaults.for_new(implied)
        };
        Text { collation: chosen.to_owned(), is_open: true, is_utf8mb4, is_chosen_now: is_new }
    }

    /// Maps each column to those that need the same collation: the other side of a foreign key, and
    /// the other columns of a full-text index. Settles the columns that refer to undeclared tables.
    fn ties(
        &self,
        entries: &[Entry<'_, '_>],
        actual: &Schema,
        texts: &mut BTreeMap<Place, Text>,
    ) -> Ties {
        let key_of = |table: &Table| self.server.table_key(&table.name);
        let declared: HashMap<_, _> =
            entries.iter().enumerate().map(|(at, entry)| (key_of(&entry.table), at)).collect();
        let existing: HashMap<_, _> =
            actual.tables.iter().map(|table| (key_of(table), table)).collect();

        let mut ties = Ties::new();
        for (at, Entry { table, .. }) in entries.iter().enumerate() {
            for index in table.indexes.iter().filter(|index| index.kind == IndexKind::Fulltext) {
                for (one, next) in index.columns().zip(index.columns().skip(1)) {
                    tie(&mut ties, place(entries, at, one), place(entries, at, next));
                }
            }

            for key in &table.foreign_keys {
                // A parent in another database is in neither map.
                let parent = self.server.table_key(&key.table);
                let (declared_parent, existing_parent) = match key.database {
                    None => (declared.get(&parent).copied(), existing.get(&parent).copied()),
                    Some(_) => (None, None),
                };
                for (own, referenced) in key.columns.iter().zip(&key.references) {
                    let own = place(entries, at, own);
                    if let Some(parent) = declared_parent {
                        tie(&mut ties, own, place(entries, parent, referenced));
                    } else if let Some(text) = own.and_then(|own| texts.get_mut(&own)) {
                        self.follow_undeclared(text, existing_parent, referenced);
                    }
                }
            }
        }
        ties
    }

    /// Gives an open column the collation of the column that it references in an undeclared table.
    fn follow_undeclared(&self, text: &mut Text, parent: Option<&Table>, referenced: &str) {
        if let Some(parent) = parent
            && let Some(column) = parent.column(referenced)
        {
            text.follow(&self.of_column(parent, column));
        } else {
            // A table that can't be seen most likely has the server's choice.
            let implied = self.implied(text.is_utf8mb4);
            text.follow(implied);
        }
    }
}

/// Returns the renames of columns that turn `old` into `table`. A conflict among them is ignored,
/// because the comparison of the tables reports it.
fn pending_renames(table: &Table, old: Option<&Table>) -> Vec<Rename> {
    let has_renames = table.columns.iter().any(|column| column.renamed_from.is_some());
    if has_renames
        && let Some(old) = old
        && let Ok((pending, _)) = renames::of_columns(table, old)
    {
        return pending;
    }
    Vec::new()
}

/// Finds a column in the entry at the position `at`.
fn place(entries: &[Entry<'_, '_>], at: usize, name: &str) -> Option<Place> {
    let columns = &entries[at].table.columns;
    let position = columns.iter().position(|column| same_name(&column.name, name))?;
    Some((at, position))
}

/// Notes that two columns need the same collation, if both were found.
fn tie(ties: &mut Ties, one: Option<Place>, other: Option<Place>) {
    if let (Some(one), Some(other)) = (one, other) {
        ties.entry(one).or_default().push(other);
        ties.entry(other).or_default().push(one);
    }
}

impl Text {
    /// Takes the collation of another column, if that is allowed. Returns whether it did.
    fn follow(&mut self, collation: &str) -> bool {
        let follows = self.is_open && (!self.is_utf8mb4 || collation.starts_with("utf8mb4_"));
        if follows {
            self.collation = collation.to_owned();
            self.is_open = false;
        }
        follows
    }
}

/// Passes collations along the ties to the open columns, first from the settled ones.
fn spread(texts: &mut BTreeMap<Place, Text>, ties: &Ties) {
    // Among the open columns, those that state utf8mb4 come first, because they can't follow
    // another charset.
    let mut sources: Vec<_> = ties.keys().filter(|place| texts.contains_key(place)).collect();
    sources.sort_by_key(|place| (texts[place].is_open, !texts[place].is_utf8mb4));

    for source in sources {
        let collation = texts[source].collation.clone();
        let mut pending = vec![source];
        while let Some(place) = pending.pop() {
            for other in &ties[place] {
                if let Some(text) = texts.get_mut(other)
                    && text.follow(&collation)
                {
                    pending.push(other);
                }
            }
        }
    }
}
