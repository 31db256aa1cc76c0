//! Reads all that the decisions of a sync depend on: the records, the tables and the catalogue.
//!
//! The catalogue outranks the records, because a restore or an administrator can remove a trigger.
//! So each pass looks for our triggers, and for other people's objects.

use std::collections::{BTreeMap, BTreeSet};

use super::attachment::{self, Attachment};
use super::bridge::{self, Role, without_history};
use super::link::{Link, Stage};
use super::store::{self, Records};
use super::usage::{former_name, former_names};
use super::{Mode, Release};
use crate::declared::{Table, TableName};
use crate::dialect::Health;
use crate::matching::{Fate, Name, Scope};
use crate::plan::Error;
use crate::{Connection, Kind};

/// A prefix that no table has.
pub(super) const NO_TABLES: &str = "\u{1}";

/// The state of a database.
#[derive(Debug, Clone)]
pub(super) struct Facts {
    pub(super) kind: Kind,
    pub(super) records: Records,
    /// The structs, each with the `rename_from` that applies to this database.
    pub(super) wanted: Vec<Table>,
    /// The existing tables that the structs name, or that are to be dropped.
    pub(super) actual: Vec<Table>,
    /// The numbers of the links that are stored under a former name of their table. In `records`
    /// they have the present one.
    pub(super) moved: BTreeSet<u32>,
    /// The links whose trigger or view doesn't work, by their numbers.
    pub(super) faults: BTreeMap<u32, Health>,
    /// Other people's objects, for the tables in which a name may go or a link may come.
    pub(super) attachments: BTreeMap<TableName, Vec<Attachment>>,
    /// Whether only the records were read, because there is nothing to decide.
    pub(super) is_shallow: bool,
}

impl Facts {
    pub(super) fn new(kind: Kind, records: Records, wanted: Vec<Table>) -> Self {
        Self {
            kind,
            records,
            wanted,
            actual: Vec::new(),
            moved: BTreeSet::new(),
            faults: BTreeMap::new(),
            attachments: BTreeMap::new(),
            is_shallow: false,
        }
    }

    /// Returns the existing table of a struct, under its present or its former name.
    pub(super) fn table_of(&self, own: &Table) -> Option<&Table> {
        let find = |name: TableName| {
            self.actual
                .iter()
                .find(|table| table.name == name.name && table.namespace == name.namespace)
        };
        find(own.full_name()).or_else(|| find(former_name(own)?))
    }

    /// Returns the links of the table `actual` of the struct `own`, also those that are stored under
    /// a former name which no other table has taken.
    pub(super) fn links_of(&self, own: &Table, actual: &Table) -> Vec<&Link> {
        let name = |table: &Table| table.full_name().to_string();
        let mut names = Vec::from_iter(former_names(own).chain([name(own)]));
        names.retain(|former| self.actual.iter().all(|table| name(table) != *former));
        names.push(name(actual));
        self.records.links.iter().filter(|link| names.contains(&link.table)).collect()
    }
}

impl Release {
    pub(super) async fn read(&self, connection: &mut Connection) -> Result<Facts, Error> {
        let mut facts =
            Facts::new(connection.kind(), store::read(connection).await?, self.tables.clone());
        let is_plain = facts.records.is_empty() && !facts.wanted.iter().any(bridge::has_history);
        if self.mode == Mode::Off || self.role == Role::Command && is_plain {
            return Ok(Facts { is_shallow: true, ..facts });
        }
        bridge::recall_renames(&mut facts.wanted, &mut facts.records);
        if self.role == Role::Development {
            bridge::undo_renames(&mut facts.wanted, &facts.records.versions);
        }
        facts.actual = self.describe(connection, &facts.wanted).await?;
        bridge::choose_former_names(&mut facts.wanted, &facts.actual);
        for own in &facts.wanted {
            let Some(actual) = facts.table_of(own) else { continue };
            let name = actual.full_name();
            let links = Vec::from_iter(facts.links_of(own, actual).into_iter().cloned());
            if may_concern_others(own, actual) {
                let alias = links.iter().find(|link| link.is_alias());
                let next_name = alias.map_or(&own.name, |link| &link.target);
                let mut found = attachment::read(connection, &name, next_name).await?;
                found.retain(|object| !(self.ignores_mentions && object.is_code()));
                facts.attachments.insert(name.clone(), found);
            }
            for link in links.iter().filter(|link| link.stage == Stage::Open) {
                let health = health(connection, link, &name).await?;
                facts.faults.extend((health != Health::Sound).then_some((link.number, health)));
            }
            for link in facts.records.links.iter_mut().filter(|link| links.contains(link)) {
                if !link.is_alias() && link.table != name.to_string() {
                    link.table = name.to_string();
                    facts.moved.insert(link.number);
                }
            }
        }
        Ok(facts)
    }

    pub(super) fn drops_tables(&self) -> bool {
        self.options.prune || !self.options.dropped_tables.is_empty()
    }

    /// Returns the existing tables that the structs name or that are to be dropped,
    /// in the structs' spelling where they agree.
    async fn describe(
        &self,
        connection: &mut Connection,
        wanted: &[Table],
    ) -> Result<Vec<Table>, Error> {
        let mut named: Vec<_> = wanted.iter().map(without_history).collect();
        for table in wanted {
            for name in table.renamed_from.iter().chain(&table.earlier_names) {
                if named
                    .iter()
                    .all(|other| other.name != *name || other.namespace != table.namespace)
                {
                    named.push(Table { name: name.clone(), ..without_history(table) });
                }
            }
        }
        let prefix = if self.drops_tables() { &self.options.prefix } else { NO_TABLES };
        let warnings = connection.take_warnings();
        let mut tables = connection.describe_like(&named, prefix).await?.tables;
        if self.drops_tables() {
            let key = |table: &Table| table.full_name().to_string().to_lowercase();
            let names: BTreeSet<_> = named.iter().map(key).collect();
            let others = tables.iter().filter(|table| !names.contains(&key(table)));
            let own =
                wanted.iter().map(|table| Name::new(&table.name, table.renamed_from.as_ref()));
            let scope = Scope::new(&self.options, own, others.map(|table| &*table.name));
            let is_dropped =
                |table: &Table| scope.fate(&table.full_name().to_string()) == Fate::Dropped;
            tables.retain(|table| names.contains(&key(table)) || is_dropped(table));
        }
        // The new ones are about structs that would be written from the tables.
        connection.set_warnings(warnings);
        Ok(tables)
    }
}

/// Whether a table or a column may lose its name, or a column may be added or get a trigger.
fn may_concern_others(own: &Table, actual: &Table) -> bool {
    let mut filled = own.columns.iter().filter(|column| column.fill.is_some());
    own.name != actual.name
        || own.columns.len() > actual.columns.len()
        || actual.columns.iter().any(|column| own.column(&column.name).is_none())
        || filled.any(|column| actual.column(&column.name).is_none_or(|column| column.nullable))
}

/// Asks the database whether the trigger or view of a link works.
async fn health(
    connection: &mut Connection,
    link: &Link,
    table: &TableName,
) -> Result<Health, Error> {
    let dialect = connection.dialect();
    let doing = format!("checking the trigger or view for `{table}`.`{}`", link.target);
    let mut probes = Vec::new();
    let query = if link.is_alias() {
        dialect.working_view(table, &TableName { name: link.target.clone(), ..table.clone() })
    } else {
        probes = dialect.trigger_probes(&link.name(), table, &link.target);
        dialect.working_trigger(&link.name(), table)
    };
    if !connection.query(&doing, &query).await?.is_empty() {
        return Ok(Health::Sound);
    }
    for (probe, health) in &probes {
        match connection.attempt(&doing, &probe.sql).await {
            Err(Error::Server { code: Some(code), .. }) if probe.codes.contains(&code) => {
                return Ok(*health);
            }
            // A replica, a lock or a missing right says nothing about the trigger.
            Ok(_) | Err(Error::Server { code: Some(_), .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(if probes.is_empty() { Health::Lost } else { Health::Sound })
}
