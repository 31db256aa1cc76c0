//! Reads the input of a sync's decisions: the version records, the tables and the system catalogue.
//!
//! The catalogue is trusted over the records, because a restore or an administrator can remove a
//! trigger that is still recorded. Each pass therefore checks that doudou's triggers exist, and
//! looks for unmanaged objects.

pub(crate) mod former;
mod kept;
pub(crate) mod local_times;
mod parents;
mod triggers;
pub(crate) mod unmanaged_objects;
pub(crate) mod visibility;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::mem::discriminant;

use self::unmanaged_objects::UnmanagedObject;
use crate::capacity::Capacity;
use crate::declared::{Column, Described, ForeignKey, IndexKind, Table, TableName};
use crate::dialect::Health;
use crate::matching::{Fate, Name, Scope};
use crate::naming::{Naming, TableKey, parse_name};
use crate::plan::Error;
use crate::release::model::expression::mentions;
use crate::release::model::meaning::{self, Aspect};
use crate::release::model::transition::{Stage, Transition};
use crate::release::model::usage::without_history;
use crate::release::records::store::{self, Records};
use crate::release::{Mode, Release, Role};
use crate::storage::Storage as _;
use crate::{Connection, Kind};

/// The state of the database, as read at the beginning of a pass.
#[derive(Debug, Clone)]
pub(crate) struct Facts {
    pub(crate) kind: Kind,
    pub(crate) naming: Naming,
    pub(crate) records: Records,
    /// The tables that the structs declare. Where `rename_from` lists several names, the one that
    /// applies to this database has been chosen.
    pub(crate) wanted: Vec<Table>,
    /// The existing tables that match a struct, and those that are to be dropped. Set them with
    /// [`set_actual`](Self::set_actual).
    pub(crate) actual: Vec<Table>,
    /// The position of each table in `actual`.
    positions: HashMap<TableKey, usize>,
    /// The numbers of the transitions whose stored record still has a former name of their table. The
    /// copies in `records` already have the current name.
    pub(crate) moved: BTreeSet<u32>,
    /// The transitions whose trigger or view is missing or broken, by transition number.
    pub(crate) faults: HashMap<u32, Health>,
    /// The unmanaged triggers, views and other objects of each table that may be renamed, lose or
    /// gain a column, or get a doudou trigger.
    pub(crate) unmanaged_objects: HashMap<TableKey, Vec<UnmanagedObject>>,
    /// The names of the views and stored routines in lower case, if a backfill may be due.
    pub(crate) code: BTreeSet<String>,
    /// Whether reading the tables was skipped because there is nothing to decide. Only the records
    /// were read then.
    pub(crate) is_shallow: bool,
}

impl Facts {
    /// Creates the facts with only the records and the structs, and nothing from the tables yet.
    pub(crate) fn new(kind: Kind, naming: Naming, records: Records, wanted: Vec<Table>) -> Self {
        Self {
            kind,
            naming,
            records,
            wanted,
            actual: Vec::new(),
            positions: HashMap::new(),
            moved: BTreeSet::new(),
            faults: HashMap::new(),
            unmanaged_objects: HashMap::new(),
            code: BTreeSet::new(),
            is_shallow: false,
        }
    }

    pub(crate) fn set_actual(&mut self, tables: Vec<Table>) {
        self.positions = tables.iter().map(|table| self.naming.of(table)).zip(0..).collect();
        self.actual = tables;
    }

    /// Returns the existing table with this key.
    pub(crate) fn existing(&self, key: &TableKey) -> Option<&Table> {
        self.positions.get(key).map(|at| &self.actual[*at])
    }

    /// Returns the existing table of a struct, under its present or its former name.
    pub(crate) fn table_of(&self, own: &Table) -> Option<&Table> {
        self.position_of(own).map(|at| &self.actual[at])
    }

    fn position_of(&self, own: &Table) -> Option<usize> {
        let present = self.positions.get(&self.naming.of(own));
        present.or_else(|| self.positions.get(&self.naming.former(own).next()?)).copied()
    }

    /// Returns the struct whose table has this key.
    pub(crate) fn struct_of(&self, key: &TableKey) -> Option<&Table> {
        self.naming.find(&self.wanted, key)
    }

    /// Returns the struct of the table that a foreign key refers to.
    pub(crate) fn parent_of(&self, key: &ForeignKey) -> Option<&Table> {
        self.struct_of(&self.naming.key(&key.parent))
    }

    /// Whether a foreign key refers to `table`.
    pub(crate) fn refers_to(&self, key: &ForeignKey, table: &Table) -> bool {
        self.naming.key(&key.parent) == self.naming.of(table)
    }

    /// Whether two definitions have names of the same table.
    pub(crate) fn is_same(&self, one: &Table, other: &Table) -> bool {
        self.naming.of(one) == self.naming.of(other)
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
            all_keys.any(|key| key.references.contains(name) && self.refers_to(key, own));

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
        let mut keys: Vec<_> = self.naming.former(own).chain([self.naming.of(own)]).collect();
        // Remove the names that any table has now, and then add that of this table itself.
        keys.retain(|key| self.existing(key).is_none());
        keys.push(self.naming.of(actual));
        let all = self.records.transitions.iter();
        all.filter(|transition| keys.contains(&transition.table_key(&self.naming))).collect()
    }

    /// Whether any existing table has a column whose `fill` may still have to run.
    fn may_need_backfill(&self) -> bool {
        self.wanted.iter().any(|own| self.table_of(own).is_some_and(|actual| may_fill(own, actual)))
    }
}

impl Release {
    /// Reads the facts for one pass from the database.
    pub(crate) async fn read(&self, connection: &mut Connection) -> Result<Facts, Error> {
        let naming = connection.naming();
        let records = store::read(connection).await?;
        let mut facts = Facts::new(connection.kind(), naming.clone(), records, self.tables.clone());
        self.allow_omitting_kept_columns(&mut facts);

        // Without records, external tables and attributes that the planner ignores, the command
        // has nothing to decide. It passes the structs to the planner as they are.
        let needs_only_planner = self.role == Role::Command
            && facts.records.is_empty()
            && self.settings.external_tables.is_empty()
            && !facts.wanted.iter().any(former::has_history);
        if self.settings.mode == Mode::Off || needs_only_planner {
            return Ok(Facts { is_shallow: true, ..facts });
        }

        former::recall_renames(&naming, &mut facts.wanted, &mut facts.records);
        if self.role == Role::Development {
            // The database follows the checked-out branch, so other branches' renames are reversed.
            former::undo_renames(&naming, &mut facts.wanted, &facts.records.versions);
        }
        let Described { mut tables, omitted, .. } =
            self.describe(connection, &facts.wanted).await?;
        // A planner may drop a table that can't be described, so its versions must be found too.
        for kept in omitted {
            let key = naming.parse(&kept.table);
            if facts.records.versions.iter().any(|version| version.tables.has(&key)) {
                let TableName { namespace, name } = parse_name(&kept.table);
                tables.push(Table { namespace, name, ..Table::default() });
            }
        }
        facts.set_actual(tables);
        former::choose_former_names(&naming, &mut facts.wanted, &facts.actual);
        facts.respell_parents();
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
            let key = naming.of(actual);
            let transitions: Vec<_> =
                facts.transitions_of(own, actual).into_iter().cloned().collect();

            if naming.of(own) != key || may_affect_unmanaged_objects(own, actual) {
                // During a table's rename, the view with its next name is doudou's own.
                let alias = transitions.iter().find(|transition| transition.is_alias());
                let next_name = alias.map_or(&own.name, |transition| &transition.target);
                let mut found = unmanaged_objects::read(connection, &name, next_name).await?;
                if self.settings.ignores_mentions {
                    found.retain(|object| !object.is_code());
                }
                facts.unmanaged_objects.insert(key.clone(), found);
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
                if is_of_column && recorded.table_key(&naming) != key {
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
    ///
    /// Of the omitted tables, it lists only those that are to be dropped.
    pub(crate) async fn describe(
        &self,
        connection: &mut Connection,
        wanted: &[Table],
    ) -> Result<Described, Error> {
        let naming = connection.naming();
        let named = under_all_names(&naming, wanted);
        // The tables with this prefix are read too, although they have no struct.
        let prefix = if self.drops_tables() { Some(&*self.options.prefix) } else { None };
        let mut described = connection.describe_quietly(&named, prefix).await?;

        let named = naming.index(&named);
        let is_named = |table: &Table| named.contains_key(&naming.of(table));
        let declared =
            wanted.iter().map(|table| Name::new(&table.name, table.renamed_from.as_ref()));
        let undeclared = described.tables.iter().filter(|table| !is_named(table));
        let scope =
            Scope::new(&naming, &self.options, declared, undeclared.map(|table| &*table.name));
        let is_dropped = |table: &str| {
            !named.contains_key(&naming.parse(table)) && scope.fate(table) == Fate::Dropped
        };
        described
            .tables
            .retain(|table| is_named(table) || is_dropped(&table.full_name().to_string()));
        described.omitted.retain(|kept| is_dropped(&kept.table));
        Ok(described)
    }
}

/// Returns the structs without their migration attributes, and a copy for each former name that no
/// other struct has. The existing table may have any of these names.
fn under_all_names(naming: &Naming, wanted: &[Table]) -> Vec<Table> {
    let mut named: Vec<_> = wanted.iter().map(without_history).collect();
    let mut taken: HashSet<_> = wanted.iter().map(|table| naming.of(table)).collect();
    for table in wanted {
        for name in table.renamed_from.iter().chain(&table.earlier_names) {
            if taken.insert(naming.beside(table, name)) {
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

/// Whether the migration of this table could affect unmanaged objects, because a column may be
/// renamed, dropped, added or backfilled by a trigger.
fn may_affect_unmanaged_objects(own: &Table, actual: &Table) -> bool {
    own.columns.len() > actual.columns.len()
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
