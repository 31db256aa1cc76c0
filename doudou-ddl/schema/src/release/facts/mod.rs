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

use self::unmanaged_objects::UnmanagedObject;
use crate::capacity::Capacity;
use crate::declared::{Column, IndexKind, Table, TableName};
use crate::dialect::Health;
use crate::matching::{Fate, Name, Scope};
use crate::plan::Error;
use crate::release::model::expression::mentions;
use crate::release::model::meaning::{self, Aspect};
use crate::release::model::transition::{Stage, Transition};
use crate::release::model::usage::{former_name, former_names, without_history};
use crate::release::records::store::{self, Records};
use crate::release::{Mode, Release, Role};
use crate::storage::Storage as _;
use crate::{Connection, Kind};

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
    /// Creates the facts with only the records and the structs, and nothing from the tables yet.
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

    /// Whether the text column `name` of `actual` has a charset or a collation that neither its
    /// struct `own` nor a recorded one accounts for. It was then set outside doudou.
    pub(crate) fn has_undeclared_collation(&self, own: &Table, actual: &Table, name: &str) -> bool {
        let Some(field) = own.column(name) else { return false };
        let stored = actual.column(name).or_else(|| actual.column(field.renamed_from.as_deref()?));
        let Some(column) = stored else { return false };
        if !states_collation(column) || states_collation(field) {
            return false;
        }

        // A struct that gives the whole table another charset or collation accounts for its
        // columns.
        let converts_charset = own.charset.is_some() && own.charset != actual.charset;
        let converts_collation = own.collation.is_some() && own.collation != actual.collation;
        if converts_charset || converts_collation || self.kind.checks_unmanaged() {
            return false;
        }

        let is_text =
            matches!(self.kind.capacity(own, field), Capacity::Text(_) | Capacity::Labels(_));
        let keeps_kind_of_type = discriminant(&field.ty) == discriminant(&column.ty);
        is_text
            && keeps_kind_of_type
            && !self.shares_collation(own, &field.name)
            && self.has_always_had_options(own, field)
    }

    /// Whether all recorded structs declare the same options, such as the collation, as `own` does
    /// for the table and for `field`. They may know the field under a former name.
    fn has_always_had_options(&self, own: &Table, field: &Column) -> bool {
        let table_options = meaning::of_table(own);
        let field_options = Aspect::Options.of(field);
        for used in self.records.declarations(own) {
            if !used.means(meaning::TABLE, &table_options) {
                return false;
            }
            for name in field.renamed_from.iter().chain(&field.earlier_names).chain([&field.name]) {
                if used.column(name).is_some()
                    && !used.means(&Aspect::Options.key(name), &field_options)
                {
                    return false;
                }
            }
        }
        true
    }

    /// Whether a column follows the collation of other columns, in a foreign key or a full-text index.
    fn shares_collation(&self, own: &Table, name: &String) -> bool {
        let is_referencing = own.foreign_keys.iter().any(|key| key.columns.contains(name));

        let mut all_keys = self.wanted.iter().flat_map(|table| &table.foreign_keys);
        let is_referenced =
            all_keys.any(|key| key.parent == own.full_name() && key.references.contains(name));

        let is_searched_with_others = own.indexes.iter().any(|index| {
            index.kind == IndexKind::Fulltext
                && index.parts.len() > 1
                && index.columns().any(|column| column == name)
        });

        is_referencing || is_referenced || is_searched_with_others
    }

    /// Returns the transitions (doudou's triggers and views) of the existing table `actual`, whose struct
    /// is `own`.
    ///
    /// That includes transitions recorded under a former name of the table, unless another table now has
    /// that name.
    pub(crate) fn transitions_of(&self, own: &Table, actual: &Table) -> Vec<&Transition> {
        let full_name = |table: &Table| table.full_name().to_string();

        let mut names: Vec<_> = former_names(own).chain([full_name(own)]).collect();
        // Remove the names that any table has now, and then add that of this table itself.
        names.retain(|name| self.actual.iter().all(|table| full_name(table) != *name));
        names.push(full_name(actual));

        self.records
            .transitions
            .iter()
            .filter(|transition| names.contains(&transition.table))
            .collect()
    }

    /// Whether any existing table has a column whose `fill` may still have to run.
    fn may_need_backfill(&self) -> bool {
        self.wanted.iter().any(|own| self.table_of(own).is_some_and(|actual| may_fill(own, actual)))
    }
}

impl Release {
    /// Reads the facts for one pass from the database.
    pub(crate) async fn read(&self, connection: &mut Connection) -> Result<Facts, Error> {
        let mut facts =
            Facts::new(connection.kind(), store::read(connection).await?, self.tables.clone());

        // Without records, external tables and attributes that the planner ignores, the command
        // has nothing to decide. It passes the structs to the planner as they are.
        let needs_only_planner = self.role == Role::Command
            && facts.records.is_empty()
            && self.external_tables.is_empty()
            && !facts.wanted.iter().any(former::has_history);
        if self.mode == Mode::Off || needs_only_planner {
            return Ok(Facts { is_shallow: true, ..facts });
        }

        former::recall_renames(&mut facts.wanted, &mut facts.records);
        if self.role == Role::Development {
            // The database follows the checked-out branch, so other branches' renames are reversed.
            former::undo_renames(&mut facts.wanted, &facts.records.versions);
        }
        facts.actual = self.describe(connection, &facts.wanted).await?;
        former::choose_former_names(&mut facts.wanted, &facts.actual);
        self.fit_local_times(connection, &mut facts);

        // A `fill` that uses a view or a routine may read columns that it doesn't name.
        if facts.may_need_backfill() {
            let query = connection.dialect().code_names();
            let rows = connection.query("reading the routines and views", query).await?;
            facts.code = rows.iter().flatten().flatten().map(|name| name.to_lowercase()).collect();
        }

        for own in &facts.wanted {
            let Some(actual) = facts.table_of(own) else { continue };
            let name = actual.full_name();
            let transitions: Vec<_> =
                facts.transitions_of(own, actual).into_iter().cloned().collect();

            if may_affect_unmanaged_objects(own, actual) {
                // During a table's rename, the view with its next name is doudou's own.
                let alias = transitions.iter().find(|transition| transition.is_alias());
                let next_name = alias.map_or(&own.name, |transition| &transition.target);
                let mut found = unmanaged_objects::read(connection, &name, next_name).await?;
                if self.ignores_mentions {
                    found.retain(|object| !object.is_code());
                }
                facts.unmanaged_objects.insert(name.clone(), found);
            }

            // Only an open transition is expected to have its trigger or view.
            for transition in &transitions {
                if transition.stage != Stage::Open {
                    continue;
                }
                let health = health(connection, transition, &name).await?;
                if health != Health::Sound {
                    facts.faults.insert(transition.number, health);
                }
            }

            // Give the transitions of a renamed table its present name. That of the table's rename
            // itself keeps the old name.
            for recorded in &mut facts.records.transitions {
                let is_of_column = transitions.contains(recorded) && !recorded.is_alias();
                if is_of_column && recorded.table != name.to_string() {
                    recorded.table = name.to_string();
                    facts.moved.insert(recorded.number);
                }
            }
        }
        Ok(facts)
    }

    /// Whether this sync may drop tables that have no struct, either all or some named ones.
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
        let named = under_all_names(wanted);
        // The tables with this prefix are read too, although they have no struct.
        let prefix = if self.drops_tables() { Some(&*self.options.prefix) } else { None };
        let mut tables = connection.describe_quietly(&named, prefix).await?;

        if self.drops_tables() {
            self.retain_named_or_dropped(&mut tables, &named, wanted);
        }
        Ok(tables)
    }

    /// Removes from `existing` the tables that this sync leaves alone: those that have none of the
    /// names in `named`, and aren't to be dropped. `wanted` has the structs.
    fn retain_named_or_dropped(
        &self,
        existing: &mut Vec<Table>,
        named: &[Table],
        wanted: &[Table],
    ) {
        let lower_name = |table: &Table| table.full_name().to_string().to_lowercase();
        let names: BTreeSet<_> = named.iter().map(lower_name).collect();
        let is_named = |table: &Table| names.contains(&lower_name(table));

        let declared =
            wanted.iter().map(|table| Name::new(&table.name, table.renamed_from.as_ref()));
        let undeclared = existing.iter().filter(|table| !is_named(table)).map(|table| &*table.name);
        let scope = Scope::new(&self.options, declared, undeclared);
        let is_dropped =
            |table: &Table| scope.fate(&table.full_name().to_string()) == Fate::Dropped;

        existing.retain(|table| is_named(table) || is_dropped(table));
    }
}

/// Returns the structs without their migration attributes, and a copy for each former name that no
/// other struct has. The existing table may have any of these names.
fn under_all_names(wanted: &[Table]) -> Vec<Table> {
    let mut named: Vec<_> = wanted.iter().map(without_history).collect();
    for table in wanted {
        for name in table.renamed_from.iter().chain(&table.earlier_names) {
            let is_taken =
                named.iter().any(|other| other.name == *name && other.namespace == table.namespace);
            if !is_taken {
                named.push(Table { name: name.clone(), ..without_history(table) });
            }
        }
    }
    named
}

/// Whether a column has a charset or a collation of its own, as an attribute or in its raw SQL.
fn states_collation(column: &Column) -> bool {
    if column.collation.is_some() || column.charset.is_some() {
        return true;
    }
    // `set` is for `CHARACTER SET`.
    let mut raw_sql = column.sql_type.iter().chain(&column.extra);
    raw_sql.any(|sql| mentions(sql, "collate") || mentions(sql, "charset") || mentions(sql, "set"))
}

/// Whether the migration of this table could affect unmanaged objects: the table may be renamed, or
/// a column may be renamed, dropped, added or backfilled by a trigger.
fn may_affect_unmanaged_objects(own: &Table, actual: &Table) -> bool {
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

    if transition.is_alias() {
        let view = TableName { name: transition.target.clone(), ..table.clone() };
        let query = dialect.working_view(table, &view);
        let works = !connection.query(&doing, &query).await?.is_empty();
        return Ok(if works { Health::Sound } else { Health::Lost });
    }

    let query = dialect.working_trigger(&transition.name(), table);
    let is_known_to_work = !connection.query(&doing, &query).await?.is_empty();
    if is_known_to_work {
        return Ok(Health::Sound);
    }

    // On some databases, the catalogue isn't conclusive. They have probes: statements that change
    // nothing, and whose error shows what is wrong with the trigger.
    let probes = dialect.trigger_probes(&transition.name(), table, &transition.target);
    if probes.is_empty() {
        return Ok(Health::Lost);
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
    Ok(Health::Sound)
}
