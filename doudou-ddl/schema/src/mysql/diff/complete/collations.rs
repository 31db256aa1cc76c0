//! Chooses the collations of the tables and columns that state none.

use std::collections::{BTreeMap, HashMap};

use super::super::renames;
use super::{Changing, Entry};
use crate::mysql::model::{Column, IndexKind, Schema, Server, Table, same_name};
use crate::mysql::normalise::effective_collation;
use crate::mysql::normalise::implied::{Defaults, PORTABLE};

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
) -> Vec<String> {
    let mut chooser = Chooser { defaults: Defaults::new(server), server, changing };
    chooser.count_uses(entries, actual);
    let mut texts = BTreeMap::new();
    for (at, entry) in entries.iter_mut().enumerate() {
        texts.extend(chooser.table(entry).into_iter().map(|(column, text)| ((at, column), text)));
    }
    let ties = chooser.ties(entries, actual, &mut texts);
    spread(&mut texts, &ties);

    let mut warnings = Vec::new();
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

    fn count_uses(&mut self, entries: &[Entry<'_, '_>], actual: &Schema) {
        let declared = entries.iter().map(|entry| (&*entry.table, false));
        for (table, exists) in actual.tables.iter().map(|table| (table, true)).chain(declared) {
            for column in table.columns.iter().filter(|column| column.ty.has_charset()) {
                if exists || column.collation.is_some() || table.options.collation.is_some() {
                    self.defaults.count_use(self.of_column(table, column));
                }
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

    fn implied(&self, is_utf8mb4: bool) -> &str {
        if is_utf8mb4 { &self.defaults.utf8mb4 } else { &self.defaults.database }
    }

    fn keeps(&self, is_utf8mb4: bool, existing: &str) -> bool {
        // The default collation of utf8mb4 may have changed since, with an upgrade of the server.
        self.defaults.keeps(self.implied(is_utf8mb4), existing)
            || is_utf8mb4 && existing == PORTABLE
            || is_utf8mb4 && self.is_inherited(&self.defaults.utf8mb4, existing)
    }

    /// Whether a collation may stem from other defaults than the present ones.
    fn is_inherited(&self, implied: &str, existing: &str) -> bool {
        self.changing == Changing::Tables && self.defaults.may_have_chosen(implied, existing)
    }

    /// Chooses the collation of a table, and returns those of its text columns by position.
    fn table(&self, Entry { table, old }: &mut Entry<'_, '_>) -> Vec<(usize, Text)> {
        let options = &table.options;
        let implied = self.of_table(table);
        let of_table =
            Self::stated(options.charset.as_ref(), options.collation.as_ref(), implied.clone());
        let is_utf8mb4 = matches!(of_table, Stated::Utf8mb4);
        let inherited = match (&of_table, old.map(|old| self.of_table(old))) {
            (Stated::Collation(stated), _) => stated.clone(),
            (Stated::Nothing, Some(existing)) if self.changing == Changing::Tables => existing,
            (_, Some(existing)) if self.keeps(is_utf8mb4, &existing) => existing,
            _ => self.defaults.for_new(&implied).to_owned(),
        };
        if inherited != implied {
            let options = &mut table.to_mut().options;
            options.charset = inherited.split('_').next().map(str::to_owned);
            options.collation = Some(inherited.clone());
        }

        let has_renames = table.columns.iter().any(|column| column.renamed_from.is_some());
        let renames =
            old.filter(|_| has_renames).and_then(|old| renames::of_columns(table, old).ok());
        let renames = renames.map(|(pending, _)| pending).unwrap_or_default();
        let existing = |column: &Column| {
            let name = match renames.iter().find(|rename| rename.to == column.name) {
                Some(rename) => &rename.from,
                None if renames.iter().any(|rename| same_name(&rename.from, &column.name)) => {
                    return None;
                }
                None => &column.name,
            };
            let before = old.as_ref()?.column(name).filter(|column| column.ty.has_charset())?;
            Some(self.of_column(old.as_ref()?, before))
        };
        let text = |column: &Column| {
            let charset = column.charset.as_ref();
            let collation = column.collation.as_ref();
            let stated = Self::stated(charset, collation, self.of_column(table, column));
            let existing = existing(column);
            let is_new = existing.is_none();
            let inherits = matches!(stated, Stated::Nothing);
            let is_utf8mb4 = is_utf8mb4 || !inherits;
            let (collation, is_open) = match (stated, &of_table, existing) {
                (Stated::Collation(stated), ..) => (stated, false),
                (Stated::Nothing, Stated::Collation(stated), _) => (stated.clone(), false),
                (.., Some(current))
                    if inherits
                        && (current == inherited || self.is_inherited(&inherited, &current))
                        || self.keeps(is_utf8mb4, &current) =>
                {
                    (current, false)
                }
                _ => {
                    let implied = if inherits { &inherited } else { &self.defaults.utf8mb4 };
                    (self.defaults.for_new(implied).to_owned(), true)
                }
            };
            Text { collation, is_open, is_utf8mb4, is_chosen_now: is_new && is_open }
        };
        let columns = table.columns.iter().enumerate();
        columns
            .filter(|(_, column)| column.ty.has_charset())
            .map(|(at, column)| (at, text(column)))
            .collect()
    }

    /// Maps each column to those that need the same collation: the other side of a foreign key, and
    /// the other columns of a full-text index. Settles the columns that refer to undeclared tables.
    fn ties(
        &self,
        entries: &[Entry<'_, '_>],
        actual: &Schema,
        texts: &mut BTreeMap<Place, Text>,
    ) -> BTreeMap<Place, Vec<Place>> {
        let key_of = |table: &Table| self.server.table_key(&table.name);
        let declared: HashMap<_, _> =
            entries.iter().enumerate().map(|(at, entry)| (key_of(&entry.table), at)).collect();
        let existing: HashMap<_, _> =
            actual.tables.iter().map(|table| (key_of(table), table)).collect();
        let place = |at: usize, name: &str| {
            let mut columns = entries[at].table.columns.iter();
            Some((at, columns.position(|column| same_name(&column.name, name))?))
        };
        let mut ties: BTreeMap<Place, Vec<Place>> = BTreeMap::new();
        let mut tie = |one: Option<Place>, other: Option<Place>| {
            if let Some((one, other)) = one.zip(other) {
                ties.entry(one).or_default().push(other);
                ties.entry(other).or_default().push(one);
            }
        };
        for (at, Entry { table, .. }) in entries.iter().enumerate() {
            for index in table.indexes.iter().filter(|index| index.kind == IndexKind::Fulltext) {
                for (one, other) in index.columns().zip(index.columns().skip(1)) {
                    tie(place(at, one), place(at, other));
                }
            }
            for key in &table.foreign_keys {
                let parent = key.database.is_none().then(|| self.server.table_key(&key.table));
                for (own, referenced) in key.columns.iter().zip(&key.references) {
                    let own = place(at, own);
                    if let Some(&parent) = parent.as_ref().and_then(|name| declared.get(name)) {
                        tie(own, place(parent, referenced));
                    } else if let Some(text) = own.and_then(|own| texts.get_mut(&own)) {
                        let parent = parent.as_ref().and_then(|name| existing.get(name));
                        let known = parent.and_then(|table| {
                            Some(self.of_column(table, table.column(referenced)?))
                        });
                        // A table that can't be seen most likely has the server's choice.
                        text.follow(known.as_deref().unwrap_or(self.implied(text.is_utf8mb4)));
                    }
                }
            }
        }
        ties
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
fn spread(texts: &mut BTreeMap<Place, Text>, ties: &BTreeMap<Place, Vec<Place>>) {
    let mut sources: Vec<_> = ties.keys().filter(|place| texts.contains_key(place)).collect();
    sources.sort_by_key(|place| (texts[place].is_open, !texts[place].is_utf8mb4));
    for source in sources {
        let collation = texts[source].collation.clone();
        let mut pending = vec![source];
        while let Some(place) = pending.pop() {
            let follows =
                |other: &&Place| texts.get_mut(other).is_some_and(|text| text.follow(&collation));
            pending.extend(ties[place].iter().filter(follows));
        }
    }
}
