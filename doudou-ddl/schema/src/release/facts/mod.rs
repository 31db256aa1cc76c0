//! Reads the input of a sync's decisions: the version records, the tables and the system catalogue.
//!
//! The catalogue is trusted over the records, because a restore or an administrator can remove a
//! trigger that is still recorded. Each pass therefore checks that doudou's triggers exist, and
//! looks for unmanaged objects.

pub(crate) mod former;
pub(crate) mod local_times;
mod triggers;
pub(crate) mod unmanaged_objects;
pub(crate) mod visibility;

use std::collections::{BTreeSet, HashMap};
use std::mem::discriminant;

use self::former::without_history;
use self::unmanaged_objects::UnmanagedObject;
use crate::capacity::Capacity;
use crate::declared::{Column, IndexKind, Table, TableName};
use crate::dialect::Health;
use crate::matching::{Fate, Name, Scope};
use crate::plan::Error;
use crate::release::model::expression::mentions;
use crate::release::model::meaning::{self, Aspect};
use crate::release::model::transition::{Stage, Transition};
use crate::release::model::usage::{former_name, former_names};
use crate::release::records::store::{self, Records};
use crate::release::{Mode, Release, Role};
use crate::storage::Storage as _;
use crate::{Connection, Kind};

/// A table name prefix that matches no table.
pub(crate) const NO_TABLES: &str = "\u{1}";

/// The state of the database, as read at the beginning of a pass.
#[derive(Debug, Clone)]
pub(crate) struct Facts {
    pub(crate) kind: Kind,
    pub(crate) records: Records,
    /// The tables that the structs declare. Where `rename_from` lists several names, the one that
    /// applies to this database has been chosen.
    pub(crate) wanted: Vec<Table>,
    /// The existing tables that match a struct, and those that are to be dropped.
    pub(crate) actual: Vec<Table>,
    /// The numbers of the transitions whose stored record still has a former name of their table. The
    /// copies in `records` already have the current name.
    pub(crate) moved: BTreeSet<u32>,
    /// The transitions whose trigger or view is missing or broken, by transition number.
    pub(crate) faults: HashMap<u32, Health>,
    /// The unmanaged triggers, views and other objects of each table that may be renamed, lose or
    /// gain a column, or get a doudou trigger.
    pub(crate) unmanaged_objects: HashMap<TableName, Vec<UnmanagedObject>>,
    /// The names of the views and stored routines in lower case, if a backfill may be due.
    pub(crate) code: BTreeSet<String>,
    /// Whether reading the tables was skipped because there is nothing to decide. Only the records
    /// were read then.
    pub(crate) is_shallow: bool,
}

impl Facts {
    pub(crate) fn new(kind: Kind, records: Records, wanted: Vec<Table>) -> Self {
        Self {
            kind,
            records,
            wanted,
            actual: Vec::new(),
            moved: BTreeSet::new(),
            faults: HashMap::new(),
            unmanaged_objects: HashMap::new(),
            code: BTreeSet::new(),
            is_shallow: false,
        }
    }

    /// Returns the existing table of a struct, under its present or its former name.
    pub(crate) fn table_of(&self, own: &Table) -> Option<&Table> {
        let find = |name: TableName| {
            self.actual
                .iter()
                .find(|table| table.name == name.name && table.namespace == name.namespace)
        };
        find(own.full_name()).or_else(|| find(former_name(own)?))
    }

    /// Whether a text column of `actual` has a charset or a collation that neither its struct `own`
    /// nor a recorded one accounts for.
    pub(crate) fn has_undeclared_collation(&self, own: &Table, actual: &Table, name: &str) -> bool {
        let Some(field) = own.column(name) else { return false };
        let stored = actual.column(name).or_else(|| actual.column(field.renamed_from.as_deref()?));
        let Some(column) = stored else { return false };
        let states_one = |column: &Column| {
            let mut sql = column.sql_type.iter().chain(&column.extra);
            column.collation.is_some()
                || column.charset.is_some()
                || sql
                    .any(|sql| ["collate", "charset", "set"].iter().any(|word| mentions(sql, word)))
        };
        let converts_table = [(&own.charset, &actual.charset), (&own.collation, &actual.collation)]
            .iter()
            .any(|(new, old)| new.is_some() && new != old);
        let options = Aspect::Options.of(field);
        let names = field.renamed_from.iter().chain(&field.earlier_names).chain([&field.name]);
        states_one(column)
            && !states_one(field)
            && !converts_table
            && !self.kind.checks_unmanaged()
            && matches!(self.kind.capacity(own, field), Capacity::Text(_) | Capacity::Labels(_))
            && discriminant(&field.ty) == discriminant(&column.ty)
            && !self.shares_collation(own, &field.name)
            && self.records.declarations(own).all(|used| {
                let mut known = names.clone().filter(|name| used.column(name).is_some());
                used.means(meaning::TABLE, &meaning::of_table(own))
                    && known.all(|name| used.means(&Aspect::Options.key(name), &options))
            })
    }

    /// Whether a column follows the collation of other columns, in a foreign key or a full-text index.
    fn shares_collation(&self, own: &Table, name: &String) -> bool {
        let mut keys = self.wanted.iter().flat_map(|table| &table.foreign_keys);
        let mut searches = own.indexes.iter().filter(|index| index.kind == IndexKind::Fulltext);
        own.foreign_keys.iter().any(|key| key.columns.contains(name))
            || keys.any(|key| key.parent == own.full_name() && key.references.contains(name))
            || searches
                .any(|index| index.parts.len() > 1 && index.columns().any(|column| column == name))
    }

    /// Returns the transitions (doudou's triggers and views) of the existing table `actual`, whose struct
    /// is `own`.
    ///
    /// That includes transitions recorded under a former name of the table, unless another table now has
    /// that name.
    pub(crate) fn transitions_of(&self, own: &Table, actual: &Table) -> Vec<&Transition> {
        let name = |table: &Table| table.full_name().to_string();
        let mut names: Vec<_> = former_names(own).chain([name(own)]).collect();
        names.retain(|former| self.actual.iter().all(|table| name(table) != *former));
        names.push(name(actual));
        self.records
            .transitions
            .iter()
            .filter(|transition| names.contains(&transition.table))
            .collect()
    }
}

impl Release {
    pub(crate) async fn read(&self, connection: &mut Connection) -> Result<Facts, Error> {
        let mut facts =
            Facts::new(connection.kind(), store::read(connection).await?, self.tables.clone());
        let is_plain = facts.records.is_empty()
            && self.external_tables.is_empty()
            && !facts.wanted.iter().any(former::has_history);
        if self.mode == Mode::Off || self.role == Role::Command && is_plain {
            return Ok(Facts { is_shallow: true, ..facts });
        }
        former::recall_renames(&mut facts.wanted, &mut facts.records);
        if self.role == Role::Development {
            former::undo_renames(&mut facts.wanted, &facts.records.versions);
        }
        facts.actual = self.describe(connection, &facts.wanted).await?;
        former::choose_former_names(&mut facts.wanted, &facts.actual);
        self.fit_local_times(connection, &mut facts);
        let may_fill =
            |own: &Table| facts.table_of(own).is_some_and(|actual| may_fill(own, actual));
        if facts.wanted.iter().any(may_fill) {
            let query = connection.dialect().code_names();
            let names = connection.query("reading the routines and views", query).await?;
            facts.code = names.iter().flatten().flatten().map(|name| name.to_lowercase()).collect();
        }
        for own in &facts.wanted {
            let Some(actual) = facts.table_of(own) else { continue };
            let name = actual.full_name();
            let transitions: Vec<_> =
                facts.transitions_of(own, actual).into_iter().cloned().collect();
            if may_concern_others(own, actual) {
                let alias = transitions.iter().find(|transition| transition.is_alias());
                let next_name = alias.map_or(&own.name, |transition| &transition.target);
                let mut found = unmanaged_objects::read(connection, &name, next_name).await?;
                found.retain(|object| !(self.ignores_mentions && object.is_code()));
                facts.unmanaged_objects.insert(name.clone(), found);
            }
            for transition in
                transitions.iter().filter(|transition| transition.stage == Stage::Open)
            {
                let health = health(connection, transition, &name).await?;
                facts
                    .faults
                    .extend((health != Health::Sound).then_some((transition.number, health)));
            }
            for transition in facts
                .records
                .transitions
                .iter_mut()
                .filter(|transition| transitions.contains(transition))
            {
                if !transition.is_alias() && transition.table != name.to_string() {
                    transition.table = name.to_string();
                    facts.moved.insert(transition.number);
                }
            }
        }
        Ok(facts)
    }

    pub(crate) fn drops_tables(&self) -> bool {
        self.options.prune || !self.options.dropped_tables.is_empty()
    }

    /// Reads the definitions of the existing tables that match a struct or are to be dropped. Where
    /// a definition is equivalent to the struct's, it is expressed in the same way as the struct.
    pub(crate) async fn describe(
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
        // Discard the warnings of this call. They concern generating structs from tables, which a
        // sync doesn't do.
        connection.set_warnings(warnings);
        Ok(tables)
    }
}

/// Whether the migration of this table could affect unmanaged objects: the table may be renamed, or
/// a column may be renamed, dropped, added or backfilled by a trigger.
fn may_concern_others(own: &Table, actual: &Table) -> bool {
    own.name != actual.name
        || own.columns.len() > actual.columns.len()
        || actual.columns.iter().any(|column| own.column(&column.name).is_none())
        || may_fill(own, actual)
}

/// Whether a field has a `fill` whose column is missing or may lack values.
fn may_fill(own: &Table, actual: &Table) -> bool {
    let mut filled = own.columns.iter().filter(|column| column.fill.is_some());
    filled.any(|column| actual.column(&column.name).is_none_or(|column| column.nullable))
}

/// Checks in the database whether a transition's trigger or view exists and works.
async fn health(
    connection: &mut Connection,
    transition: &Transition,
    table: &TableName,
) -> Result<Health, Error> {
    let dialect = connection.dialect();
    let doing = format!("checking the trigger or view for `{table}`.`{}`", transition.target);
    let mut probes = Vec::new();
    let query = if transition.is_alias() {
        dialect.working_view(table, &TableName { name: transition.target.clone(), ..table.clone() })
    } else {
        probes = dialect.trigger_probes(&transition.name(), table, &transition.target);
        dialect.working_trigger(&transition.name(), table)
    };
    if !connection.query(&doing, &query).await?.is_empty() {
        return Ok(Health::Sound);
    }
    for (probe, health) in &probes {
        match connection.attempt(&doing, &probe.sql).await {
            Err(Error::Server { code: Some(code), .. }) if probe.codes.contains(&code) => {
                return Ok(*health);
            }
            // Other errors, such as a read-only replica, a lock or a missing privilege, don't show
            // that the trigger is broken.
            Ok(_) | Err(Error::Server { code: Some(_), .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(if probes.is_empty() { Health::Lost } else { Health::Sound })
}
