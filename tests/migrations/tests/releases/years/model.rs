//! The state of a year, and the values that each version must read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use doudou_schema::declared::Table;

use super::database::Database;
use super::dice::Dice;
use super::outsiders::Attachment;
use super::probes::Probe;
use super::structs::{Field, Structs, Value};

/// A version of the service.
pub(super) struct Build {
    /// Counts up in the order of the first starts.
    pub(super) serial: i64,
    /// The first part of its number, which a hotfix shares with its base.
    pub(super) major: i64,
    pub(super) name: String,
    pub(super) structs: Structs,
    pub(super) tables: Vec<Table>,
}

/// The values of a row, by [`Field::fact`]. A value that no version has written or read is absent.
pub(super) type Row = BTreeMap<i64, Value>;

pub(super) struct Year {
    pub(super) database: Database,
    pub(super) dice: Dice,
    pub(super) story: Vec<String>,
    pub(super) counts: BTreeMap<&'static str, usize>,
    pub(super) rows: BTreeMap<i64, Row>,
    /// The versions within their rollback windows. The last one has the highest number.
    pub(super) live: Vec<Arc<Build>>,
    /// The versions that may have left something in the tables, in the order of their first starts.
    pub(super) builds: Vec<Arc<Build>>,
    /// The serial of a build, a fact and a probe for which the table must act as the field says.
    pub(super) promises: BTreeSet<(i64, i64, Probe)>,
    pub(super) attachments: Vec<Attachment>,
}

impl Year {
    pub(super) fn new(url: &str, seed: u64) -> Self {
        Self {
            database: Database::open(url),
            dice: Dice::new(seed),
            story: Vec::new(),
            counts: BTreeMap::new(),
            rows: BTreeMap::new(),
            live: Vec::new(),
            builds: Vec::new(),
            promises: BTreeSet::new(),
            attachments: Vec::new(),
        }
    }

    pub(super) fn count(&mut self, name: &'static str, number: usize) {
        *self.counts.entry(name).or_default() += number;
    }

    /// Returns the live version with the highest number.
    pub(super) fn head(&self) -> Arc<Build> {
        Arc::clone(self.live.last().unwrap())
    }

    /// Whether the tables are exactly those of the only live version.
    pub(super) fn is_settled(&self) -> bool {
        self.builds.len() == 1
    }

    /// Returns the fields of a fact in all [`builds`](Self::builds).
    pub(super) fn forms(&self, fact: i64) -> impl Iterator<Item = &Field> {
        self.builds.iter().filter_map(move |build| build.structs.field(fact))
    }

    /// Returns the values that a row may have for a fact.
    fn expected(&self, id: i64, fact: i64) -> Vec<Value> {
        let fills = self.forms(fact).map(|form| form.filled(id)).filter(Option::is_some);
        let mut values: Vec<_> = fills.collect();
        match self.rows[&id].get(&fact) {
            Some(Some(value)) => return vec![Some(value.clone())],
            Some(None) => values.push(None),
            None => {
                let lacks = |build: &&Arc<Build>| build.structs.field(fact).is_none();
                let is_removed = self.builds.iter().skip_while(lacks).any(|build| lacks(&build));
                let unfilled = self.forms(fact).filter(|form| is_removed || form.fill.is_none());
                values.extend(unfilled.map(|form| {
                    form.default.clone().or(form.zero().filter(|_| !form.is_optional))
                }));
            }
        }
        values
    }

    /// Compares a table or a view with the model. A value that was read once must stay.
    pub(super) fn compare(&mut self, reader: &str, table: &str, fields: &[&Field]) {
        let names = fields.iter().map(|field| &*field.name);
        let rows =
            self.database.select(&["id"].into_iter().chain(names).collect::<Vec<_>>(), table);
        let ids: BTreeSet<i64> = rows.iter().map(|row| row[0].parse().unwrap()).collect();
        assert!(ids.iter().eq(self.rows.keys()), "{reader} finds the rows {ids:?}");
        for row in rows {
            let id = row[0].parse().unwrap();
            for (field, stored) in fields.iter().zip(&row[1..]) {
                let value = field.decode(stored);
                let expected = self.expected(id, field.fact);
                let name = &field.name;
                assert!(
                    field.reads(value.as_deref()),
                    "{reader} can't read {stored} in {name} of row {id}"
                );
                assert!(
                    expected.contains(&value),
                    "{reader} reads {stored} in {name} of row {id}, instead of {:?}",
                    expected
                        .iter()
                        .map(|value| field.literal(value.as_deref()))
                        .collect::<Vec<_>>()
                );
                self.rows.get_mut(&id).unwrap().insert(field.fact, value);
            }
        }
    }

    /// Reads all rows as each live version.
    pub(super) fn read(&mut self) {
        for build in self.live.clone() {
            let structs = &build.structs;
            self.compare(&build.name, &structs.table, &structs.written().collect::<Vec<_>>());
            for notes in build.tables.iter().filter(|table| table.name.starts_with("note")) {
                assert!(!self.database.has_rows(&notes.name), "{} has rows", notes.name);
            }
        }
    }
}
