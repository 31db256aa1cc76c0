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
use crate::release::model::transition::{Action, Purpose, Stage, Transition};

use crate::storage::Storage as _;

/// Returns the table definitions that all running versions can use now, and the verdict on each
/// difference between the structs and the existing tables.
pub(crate) fn bridge(situation: &Situation<'_>) -> Bridge {
    let Facts { kind, naming, wanted, actual, .. } = situation.facts;
    let sources = matching::Tables::pair_declared(naming, wanted, actual).sources;
    let mut bridge = Bridge::default();
    let mut former_names = HashMap::new();
    for ((own, source), successor) in wanted.iter().zip(&sources).zip(&situation.successors) {
        let source = source.map(|at| &actual[at]);
        let part = match (source, successor) {
            (_, Some(successor)) => superseded(situation, own, source, successor),
            (Some(actual), None) => TableDiff::new(situation, own, actual).compare(),
            (None, None) => create(situation, own),
        };
        if let Some(table) = part.tables.first().or(source)
            && !situation.facts.is_same(table, own)
        {
            former_names.insert(naming.of(own), table.name.clone());
        }
        bridge.append(part);
    }
    let paired: BTreeSet<_> = sources.into_iter().flatten().collect();
    if situation.prunes {
        let unpaired = (0..actual.len()).filter(|at| !paired.contains(at));
        drop_tables(situation, &unpaired.map(|at| &actual[at]).collect::<Vec<_>>(), &mut bridge);
    }
    super::order::await_parents(situation.facts, &mut bridge);
    refer_to_former_names(situation.facts, &mut bridge.tables, &former_names);
    super::tenants::replace_keys(situation, &mut bridge);
    super::order::order_tables(&mut bridge.tasks);
    if kind.retypes_under_foreign_keys()
        && (situation.role != Role::Command || bridge.keeps_undeclared)
    {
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
    let naming = &situation.facts.naming;
    let readers_of = |tables: &[&Table]| {
        let mut readers = situation.readers.clone();
        readers.retain(|version| tables.iter().any(|table| version.tables.has(&naming.of(table))));
        readers
    };
    let waits_for_any = Verdict::waits(&readers_of(tables));

    for table in tables {
        let mut renames = situation.facts.records.table_renames();
        let mut caution = renames.find(|rename| rename.table_key(naming) == naming.of(table)).map(|rename| {
format!("the view `{}` of its unfinished rename isn't dropped with it; drop that with SQL", rename.target)
});
        let verdict = if let Some(waits) = Verdict::waits(&readers_of(&[table])) {
            waits
        } else if let Some(waits) = &waits_for_any {
            caution = Some("it is unused, but tables are dropped together; to drop it now, name only it with `--drop-table`".to_owned());
            waits.clone()
        } else if situation.late.table_drops {
            Verdict::Next
        } else {
            Verdict::Now
        };
        if waits_for_any.is_none() {
            bridge.drops.push((table.full_name(), None));
        }
        bridge.keeps_tables |= verdict != Verdict::Now;
        bridge.note(table, "drop the table".to_owned(), verdict).caution = caution;
    }
}

impl TableDiff<'_> {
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

    fn compare_parts(&mut self, alias: Option<Transition>) {
        // Delete the record of a transition whose column is neither in the table nor in the struct. A
        // sync may have been killed after recording the transition, but before adding the column.
        let has =
            |table: &Table, transition: &Transition| table.column(&transition.target).is_some();
        let is_void = |transition: &mut &Transition| {
            !transition.is_alias() && !has(self.own, transition) && !has(self.actual, transition)
        };
        for transition in self.transitions.extract_if(.., is_void).collect::<Vec<_>>() {
            self.plan(transition.clone(), Action::Forget);
        }
        self.change_table_options();
        self.columns();
        self.refuse_longer_rows();
        self.rules();
        self.keep_late_indexes();
        if let Some(mut transition) = alias {
            let columns = self.table.columns.iter().map(|column| column.name.clone());
            let columns = columns.collect::<BTreeSet<_>>().into_iter().collect();
            let purpose = std::mem::replace(&mut transition.purpose, Purpose::Alias { columns });
            if purpose != transition.purpose
                || transition.stage == Stage::Filling
                || self.fault(&transition).is_some()
            {
                self.plan(transition, Action::Alias);
            }
        }
    }

    fn change_table_options(&mut self) {
        if self.keeps_settled_options() {
            return;
        }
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
        let text = meaning::of_table(self.own);
        let differs = text != meaning::of_table(self.actual);
        if let Some(waits) =
            Verdict::waits(&self.having(|used| differs && !used.means(meaning::TABLE, &text)))
        {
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
    let holds = |table: &Table, name: &str| Some(facts.kind.capacity(table, table.column(name)?));
    let is_retyped = |key: &&ForeignKey| {
        let parent = facts.naming.find(&bridge.tables, &facts.naming.key(&key.parent));
        let forms = parent.and_then(|new| Some((facts.table_of(new)?, new)));
        forms.is_some_and(|(old, new)| {
            let mut types =
                key.references.iter().filter_map(|name| holds(old, name).zip(holds(new, name)));
            types.any(|(was, is)| was != is)
        })
    };
    let mut kept = Vec::new();
    for (at, table) in bridge.tables.iter().enumerate() {
        let stays = |key: &&ForeignKey| {
            key.columns.iter().all(|name| table.column(name).is_some())
                && table
                    .foreign_keys
                    .iter()
                    .all(|own| own.name != key.name && own.columns != key.columns)
        };
        let existing = facts.table_of(table).into_iter().flat_map(|actual| &actual.foreign_keys);
        kept.extend(existing.filter(stays).filter(is_retyped).map(|key| (at, key.clone())));
    }
    for (at, key) in kept {
        bridge.tables[at].foreign_keys.push(key);
    }
}

/// Gives all columns that share a named enum type the union of their labels.
fn share_labels(tables: &mut [Table]) {
    fn of_enum(column: &mut Column) -> Option<(&mut TableName, &mut Vec<String>)> {
        let ty = match &mut column.ty {
            Type::List(element) => &mut **element,
            ty => ty,
        };
        match ty {
            Type::Enum { name, labels } if column.sql_type.is_none() => Some((name, labels)),
            _ => None,
        }
    }
    let mut all = HashMap::<TableName, Vec<String>>::new();
    for (name, labels) in tables.iter_mut().flat_map(|table| &mut table.columns).filter_map(of_enum)
    {
        let known = all.entry(name.clone()).or_default();
        if known.iter().all(|label| labels.contains(label)) {
            known.clone_from(labels);
        }
        let missing: Vec<_> =
            labels.iter().filter(|label| !known.contains(label)).cloned().collect();
        known.extend(missing);
    }
    for (name, labels) in tables.iter_mut().flat_map(|table| &mut table.columns).filter_map(of_enum)
    {
        labels.clone_from(&all[name]);
    }
}
