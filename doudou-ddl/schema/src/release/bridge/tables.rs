//! Matches structs with existing tables, and decides on dropping and changing whole tables.

use std::collections::{BTreeSet, HashMap};

use super::aliases::refer_to_former_names;
use super::creation::create;
use super::state::TableDiff;
use super::superseded::superseded;
use super::{Bridge, Role, Situation};
use crate::declared::{Column, ForeignKey, Table, TableName, Type};
use crate::matching;
use crate::release::facts::Facts;
use crate::release::model::difference::{Verdict, cost};
use crate::release::model::meaning;
use crate::release::model::transition::{Action, Purpose, Stage, Task, Transition};
use crate::release::model::version::Version;
use crate::storage::Storage as _;

/// Returns the table definitions that all running versions can use now, and the verdict on each
/// difference between the structs and the existing tables.
pub(crate) fn bridge(situation: &Situation<'_>) -> Bridge {
    let Facts { kind, naming, wanted, actual, .. } = situation.facts;
    let sources = matching::Tables::pair_declared(naming, wanted, actual).sources;
    let mut bridge = Bridge::default();

    // Decide on each struct by itself.
    let mut former_names = HashMap::new();
    for ((own, source), successor) in wanted.iter().zip(&sources).zip(&situation.successors) {
        let existing = source.map(|position| &actual[position]);
        let part = match (existing, successor) {
            (_, Some(successor)) => superseded(situation, own, existing, successor),
            (Some(existing), None) => TableDiff::new(situation, own, existing).compare(),
            (None, None) => create(situation, own),
        };

        // A superseded struct may plan no table, and its existing one then stays as it is.
        if let Some(table) = part.tables.first().or(existing)
            && !situation.facts.is_same(table, own)
        {
            former_names.insert(naming.of(own), table.name.clone());
        }
        bridge.append(part);
    }

    if situation.prunes {
        let paired: BTreeSet<_> = sources.into_iter().flatten().collect();
        let mut without_struct = Vec::new();
        for (position, table) in actual.iter().enumerate() {
            if !paired.contains(&position) {
                without_struct.push(table);
            }
        }
        drop_tables(situation, &without_struct, &mut bridge);
    }

    // The remaining decisions concern several tables.
    super::order::await_parents(situation.facts, &mut bridge);
    refer_to_former_names(situation.facts, &mut bridge.tables, &former_names);
    super::tenants::replace_keys(situation, &mut bridge);
    super::order::order_tables(&mut bridge.tasks);

    let keeps_undeclared_keys = situation.role != Role::Command || bridge.keeps_undeclared;
    if kind.retypes_under_foreign_keys() && keeps_undeclared_keys {
        declare_retyped_keys(situation.facts, &mut bridge);
    }
    if kind.has_named_enums() {
        share_labels(&mut bridge.tables);
    }
    bridge
}

/// Decides on dropping the tables without a struct. They may refer to each other, so all of them
/// stay while one is in use.
fn drop_tables(situation: &Situation<'_>, tables: &[&Table], bridge: &mut Bridge) {
    let waits_for_any = Verdict::waits(&readers_of(situation, tables));

    let has_view = tables.iter().any(|table| unfinished_rename(situation.facts, table).is_some());

    for table in tables {
        let mut caution = None;
        let verdict = if let Some(waits) = Verdict::waits(&readers_of(situation, &[table])) {
            waits
        } else if let Some(waits) = &waits_for_any {
            caution = Some("it is unused, but tables are dropped together; to drop it now, name only it with `--drop-table`".to_owned());
            waits.clone()
        } else if situation.late.table_drops || has_view {
            Verdict::Next
        } else {
            Verdict::Now
        };

        if waits_for_any.is_none() {
            bridge.drops.push((table.full_name(), None));
            drop_view(situation.facts, table, bridge);
        }
        bridge.keeps_tables |= verdict != Verdict::Now;
        bridge.note(table, "drop the table".to_owned(), verdict).caution = caution;
    }
}

/// Returns the versions and external readers that use any of `tables`.
fn readers_of<'a>(situation: &Situation<'a>, tables: &[&Table]) -> Vec<&'a Version> {
    let facts = situation.facts;
    let mut names = Vec::new();
    for table in tables {
        names.push(facts.naming.of(table));
        names.extend(unfinished_rename(facts, table).map(|rename| rename.view_key(&facts.naming)));
    }
    let mut readers = situation.readers.clone();
    readers.retain(|version| names.iter().any(|name| version.tables.has(name)));
    readers
}

/// Returns the transition of the view that provides the next name of `table`, if it has one.
fn unfinished_rename<'a>(facts: &'a Facts, table: &Table) -> Option<&'a Transition> {
    let key = facts.naming.of(table);
    facts.records.table_renames().find(|rename| rename.table_key(&facts.naming) == key)
}

/// Plans to drop the view of a table's unfinished rename. The next pass drops the table.
fn drop_view(facts: &Facts, table: &Table, bridge: &mut Bridge) {
    let Some(rename) = unfinished_rename(facts, table) else { return };
    bridge.tables.push(table.clone());
    bridge.tasks.push(Task {
        table: table.full_name(),
        key: facts.naming.of(table),
        transition: rename.clone(),
        action: Action::DropAlias,
        precedes: None,
        reads_unnamed: false,
    });
}

impl TableDiff<'_> {
    /// Decides on all differences between the struct and its table. A pass that ends an earlier
    /// transition changes nothing else in the table.
    fn compare(mut self) -> Bridge {
        if !self.end_earlier_transition() {
            let alias = self.rename_table();
            self.repair_transitions();
            self.compare_parts(alias);
        }
        self.bridge.tables.push(self.table);
        self.bridge
    }

    /// Returns the changes that this version would make to a table which a later version has
    /// declared. Unlike `compare`, it doesn't end earlier transitions.
    pub(super) fn preview(mut self) -> Bridge {
        self.is_superseded = true;
        let alias = self.rename_table();
        self.compare_parts(alias);
        self.bridge
    }

    /// Decides on the table's options, columns, indexes and constraints. `alias` is the transition
    /// of the view that provides the table's new name, if it needs one.
    fn compare_parts(&mut self, alias: Option<Transition>) {
        self.forget_transitions_without_column();
        self.change_table_options();
        self.columns();
        self.refuse_longer_rows();
        self.rules();
        self.keep_late_indexes();
        if let Some(transition) = alias {
            self.update_view(transition);
        }
    }

    /// Deletes the record of each transition whose column is neither in the table nor in the struct.
    /// A sync may have been killed after recording the transition, but before adding the column.
    fn forget_transitions_without_column(&mut self) {
        let Self { own, actual, .. } = *self;
        let without_column = self.transitions.extract_if(.., |transition| {
            !transition.is_alias()
                && own.column(&transition.target).is_none()
                && actual.column(&transition.target).is_none()
        });
        for transition in without_column.collect::<Vec<_>>() {
            self.plan(transition.clone(), Action::Forget);
        }
    }

    /// Plans to create the view of the table's rename, unless it exists, works, and has the columns
    /// of the planned table.
    fn update_view(&mut self, mut transition: Transition) {
        let names: BTreeSet<_> =
            self.table.columns.iter().map(|column| column.name.clone()).collect();
        let purpose = Purpose::Alias { columns: names.into_iter().collect() };

        let is_up_to_date = transition.purpose == purpose
            && transition.stage != Stage::Filling
            && self.fault(&transition).is_none();
        if !is_up_to_date {
            transition.purpose = purpose;
            self.plan(transition, Action::Alias);
        }
    }

    /// Decides on a change of the table's collation, partitions or other options.
    fn change_table_options(&mut self) {
        if self.keeps_settled_options() {
            return;
        }

        // A service keeps the partitions that no struct has declared, because a job may add them.
        if self.situation.role != Role::Command
            && let Some(names) =
                self.situation.facts.records.unmanaged_partitions(self.own, self.actual)
        {
            self.table.partition_by.clone_from(&self.actual.partition_by);
            self.note(
                format!("drop the partitions {names}"),
                Verdict::Left("needs `doudou ddl sync --allow-drop`; if a job maintains them, remove `partition_by`".into()),
            );
        }

        let options = meaning::of_table(self.own);
        if options == meaning::of_table(self.actual) {
            return;
        }
        let disagreeing = self.having(|used| !used.means(meaning::TABLE, &options));
        if let Some(waits) = Verdict::waits(&disagreeing) {
            meaning::copy_table_options(&mut self.table, self.actual);
            self.postpone("change the collation or the options".to_owned(), waits)
                .costs(cost::MAY_COPY);
        }
    }
}

/// Adds an existing foreign key that no struct declares to the planned table, if the column that it
/// references changes its type.
///
/// The planners recreate only declared foreign keys during such a change.
fn declare_retyped_keys(facts: &Facts, bridge: &mut Bridge) {
    let mut kept = Vec::new();
    for (position, table) in bridge.tables.iter().enumerate() {
        let Some(actual) = facts.table_of(table) else { continue };
        for key in &actual.foreign_keys {
            let keeps_columns = key.columns.iter().all(|name| table.column(name).is_some());
            let is_declared = table
                .foreign_keys
                .iter()
                .any(|own| own.name == key.name || own.columns == key.columns);
            if keeps_columns && !is_declared && refers_to_retyped(facts, &bridge.tables, key) {
                kept.push((position, key.clone()));
            }
        }
    }

    for (position, key) in kept {
        bridge.tables[position].foreign_keys.push(key);
    }
}

/// Whether a column that `key` refers to has another type in the `planned` tables than it has now.
fn refers_to_retyped(facts: &Facts, planned: &[Table], key: &ForeignKey) -> bool {
    let Some(new_parent) = facts.naming.find(planned, &facts.naming.key(&key.parent)) else {
        return false;
    };
    let Some(old_parent) = facts.table_of(new_parent) else { return false };

    key.references.iter().any(|name| {
        let (Some(old), Some(new)) = (old_parent.column(name), new_parent.column(name)) else {
            return false;
        };
        facts.kind.capacity(old_parent, old) != facts.kind.capacity(new_parent, new)
    })
}

/// Gives all columns that share a named enum type the union of their labels.
fn share_labels(tables: &mut [Table]) {
    let mut labels_by_type = HashMap::<TableName, Vec<String>>::new();
    for column in tables.iter_mut().flat_map(|table| &mut table.columns) {
        let Some((name, labels)) = named_enum(column) else { continue };
        let known = labels_by_type.entry(name.clone()).or_default();

        // A column that has all the labels so far decides on their order.
        if known.iter().all(|label| labels.contains(label)) {
            known.clone_from(labels);
        }
        let missing: Vec<_> =
            labels.iter().filter(|label| !known.contains(label)).cloned().collect();
        known.extend(missing);
    }

    for column in tables.iter_mut().flat_map(|table| &mut table.columns) {
        if let Some((name, labels)) = named_enum(column) {
            labels.clone_from(&labels_by_type[name]);
        }
    }
}

/// Returns the name and the labels of the enum type of a column, or of its elements if it is a list.
fn named_enum(column: &mut Column) -> Option<(&mut TableName, &mut Vec<String>)> {
    let ty = match &mut column.ty {
        Type::List(element) => &mut **element,
        ty => ty,
    };
    match ty {
        Type::Enum { name, labels } if column.sql_type.is_none() => Some((name, labels)),
        _ => None,
    }
}
