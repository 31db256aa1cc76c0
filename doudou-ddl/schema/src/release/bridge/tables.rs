//! Pairs structs with tables, and handles the changes of whole tables.

use std::collections::{BTreeMap, BTreeSet};

use super::state::Pair;
use super::{Bridge, Situation};
use crate::declared::{Column, IndexKind, Table, TableName, Type};
use crate::matching::{self, Case, Name};
use crate::release::difference::{Verdict, labels};
use crate::release::link::{Action, Link, Purpose, Stage};
use crate::release::usage::former_name;
use crate::release::version::Version;

/// Returns the form that the tables can have now, and the differences from the structs.
pub(in crate::release) fn bridge(situation: &Situation<'_>) -> Bridge {
    let Situation { wanted, actual, .. } = situation;
    let text = |name: TableName| name.to_string();
    let names: Vec<_> =
        wanted.iter().map(|it| (text(it.full_name()), former_name(it).map(text))).collect();
    let names: Vec<_> =
        names.iter().map(|(name, former)| Name::new(name, former.as_ref())).collect();
    let existing: Vec<_> = actual.iter().map(|it| text(it.full_name())).collect();
    let existing: Vec<_> = existing.iter().map(String::as_str).collect();
    let sources = matching::Tables::pair(&names, &existing, Case::Sensitive).sources;

    let (mut bridge, mut former_names) = (Bridge::default(), BTreeMap::new());
    for ((own, source), successor) in wanted.iter().zip(&sources).zip(&situation.successors) {
        let mut part = match source {
            Some(at) => Pair::new(situation, own, &actual[*at]).compare(),
            None => create(situation, own),
        };
        if let Some(table) = part.tables.first().filter(|table| table.name != own.name) {
            former_names.insert(own.full_name(), table.name.clone());
        }
        if let Some(successor) = successor {
            part = superseded(own, part, successor);
        }
        bridge.tables.append(&mut part.tables);
        bridge.differences.append(&mut part.differences);
        bridge.tasks.append(&mut part.tasks);
        bridge.stale.append(&mut part.stale);
        bridge.keeps_undeclared |= part.keeps_undeclared;
        bridge.keeps_tables |= part.keeps_tables;
    }
    let paired: BTreeSet<_> = sources.into_iter().flatten().collect();
    for (_, table) in
        actual.iter().enumerate().filter(|it| situation.prunes && !paired.contains(&it.0))
    {
        let mut readers = situation.readers.clone();
        readers.retain(|it| it.tables.contains_key(&text(table.full_name())));
        bridge.keeps_tables |= !readers.is_empty();
        let verdict = Verdict::waits(&readers).unwrap_or(Verdict::Now);
        bridge.note(table, "drop the table".to_owned(), verdict);
    }
    for key in bridge.tables.iter_mut().flat_map(|table| &mut table.foreign_keys) {
        if let Some(name) = former_names.get(&key.parent) {
            key.parent.name.clone_from(name);
        }
    }
    await_unique_parents(&mut bridge);
    if situation.kind.has_named_enums() {
        share_labels(&mut bridge.tables);
    }
    bridge
}

fn create(situation: &Situation<'_>, own: &Table) -> Bridge {
    let is_declared = |name: &&String| {
        let mut names =
            situation.wanted.iter().flat_map(|it| [Some(it.full_name()), former_name(it)]);
        names.any(|it| it.is_some_and(|it| it.to_string() == **name))
    };
    // The database may have skipped the release that gave the table its previous name.
    let mut used = situation
        .previous
        .iter()
        .filter(|_| own.renamed_from.is_some())
        .flat_map(|it| it.tables.keys());
    let name = Some(own.full_name().to_string());
    let mut known = situation.known.iter().flat_map(|version| version.tables.values());
    let renamed = known.find(|it| it.renamed_from == name && !is_declared(&&it.name));
    // The rename may have been rolled back, or its table dropped, so only the last version counts.
    let renamed = renamed
        .filter(|it| situation.previous.iter().any(|last| last.tables.contains_key(&it.name)));
    let verdict = match (renamed, used.find(|name| !is_declared(name))) {
        (Some(new), _) => Verdict::Refused(format!(
            "it was renamed to `{}`; to rename it back, give the struct a `rename_from` with that name",
            new.name
        )),
        (_, Some(old)) => Verdict::Refused(format!(
            "no table has a name in its `rename_from`, and `{old}` has no struct; if that is an \
             earlier name, add it to the list; otherwise remove `rename_from`"
        )),
        (None, None) => Verdict::Now,
    };
    let mut bridge = Bridge { tables: vec![own.clone()], ..Bridge::default() };
    bridge.note(own, "create the table".to_owned(), verdict).is_needed = true;
    bridge
}

/// Leaves a table alone that a later version has declared. What this version needs is refused.
fn superseded(own: &Table, part: Bridge, successor: &Version) -> Bridge {
    let later = match &*successor.service {
        "" => "the later version that `doudou ddl sync` was run for".to_owned(),
        _ => format!("the later version {}", successor.label()),
    };
    let left =
        Verdict::Left(format!("the table has the form of {later}, and this version can use it"));
    let mut bridge = Bridge { keeps_tables: true, ..Bridge::default() };
    for mut difference in
        part.differences.into_iter().filter(|it| it.is_needed || it.unreadable.is_some())
    {
        difference.verdict = match difference.is_needed {
            true => Verdict::Refused(format!(
                "this would undo a change for {later}; run that version, or release this code \
                 under a higher version number"
            )),
            false => left.clone(),
        };
        bridge.differences.push(difference);
    }
    if bridge.differences.is_empty() {
        bridge.note(own, "the differences from this version's struct".to_owned(), left);
    }
    bridge
}

impl Pair<'_> {
    fn compare(mut self) -> Bridge {
        if self.end_earlier_link() {
            self.bridge.tables.push(self.table);
            return self.bridge;
        }
        let alias = self.rename_table();
        // A sync may have stopped before it added a link's column.
        let has = |table: &Table, link: &Link| table.column(&link.target).is_some();
        let is_void =
            |it: &mut &Link| it.writes(&it.target) && !has(self.own, it) && !has(self.actual, it);
        for link in Vec::from_iter(self.links.extract_if(.., is_void)) {
            self.plan(link.clone(), Action::Forget);
        }
        self.columns();
        self.rules();
        if let Some(mut link) = alias {
            let columns = self.table.columns.iter().map(|column| column.name.clone());
            let columns = BTreeSet::from_iter(columns).into_iter().collect();
            let purpose = std::mem::replace(&mut link.purpose, Purpose::Alias { columns });
            if purpose != link.purpose || link.stage == Stage::Filling {
                self.plan(link, Action::Alias);
            }
        }
        self.bridge.tables.push(self.table);
        self.bridge
    }

    /// Keeps the table's name while a version needs it. Returns the view that must have the new one.
    fn rename_table(&mut self) -> Option<Link> {
        let link = self.links.iter().find(|it| matches!(it.purpose, Purpose::Alias { .. }));
        let link = link.map(|link| (*link).clone());
        if self.own.name == self.actual.name {
            let finished = link.filter(|link| link.target == self.own.name)?;
            self.plan(finished, Action::Forget);
            return None;
        }
        let old = self.actual.full_name().to_string();
        let needing: Vec<_> =
            self.users.iter().filter(|it| it.1.name == old).map(|it| it.0).collect();
        let change = format!("rename the table from `{}`", self.actual.name);
        let Some(waits) = Verdict::waits(&needing).or(link.as_ref().map(|_| Verdict::Next)) else {
            self.need(change, Verdict::Now);
            return None;
        };
        (self.table.name, self.table.renamed_from) = (self.actual.name.clone(), None);
        let is_reused =
            self.situation.wanted.iter().any(|it| it.full_name() == self.actual.full_name());
        let is_family = self.own.partition_by.is_some() || self.own.partition_of.is_some();
        let problem = match &link {
            _ if !self.situation.kind.has_writable_views() => {
                Some("this database can't write through a view")
            }
            _ if is_reused => Some("another struct takes that name"),
            _ if is_family || !self.own.inherits.is_empty() => {
                Some("the table is partitioned or inherits")
            }
            Some(link) if link.target != self.own.name => Some("an earlier rename still waits"),
            _ => None,
        };
        if let Some(problem) = problem {
            let steps = format!(
                "{} uses the old name, and {problem}; to rename only the struct, keep the table's \
                 name with `#[dd(name = \"…\")]`",
                labels(&needing)
            );
            self.need(change, Verdict::Refused(steps));
            return None;
        }
        let is_ready = link.as_ref().is_some_and(|link| link.stage > Stage::Filling);
        self.note(change, waits).is_needed = !is_ready;
        let purpose = Purpose::Alias { columns: Vec::new() };
        let link = link.unwrap_or_else(|| Link::new(self.actual, &self.own.name, purpose));
        if is_ready && needing.is_empty() {
            self.plan(link, Action::ReplaceAlias);
            return None;
        }
        Some(link)
    }
}

/// Leaves out the foreign keys whose referenced columns aren't unique yet.
fn await_unique_parents(bridge: &mut Bridge) {
    let mut waiting = Vec::new();
    for table in &bridge.tables {
        for index in table.indexes.iter().filter(|index| index.kind == IndexKind::Plain) {
            let columns: Vec<_> = index.columns().map(str::to_owned).collect();
            let change = format!("add the unique index ({})", columns.join(", "));
            let name = table.full_name();
            let unique = bridge
                .differences
                .iter()
                .find(|it| it.change == change && it.table == name.to_string());
            waiting.extend(unique.map(|it| (name, columns, it.verdict.clone())));
        }
    }
    let mut tables = std::mem::take(&mut bridge.tables);
    for (table, (parent, columns, verdict)) in
        (0..tables.len()).flat_map(|at| waiting.iter().map(move |it| (at, it)))
    {
        let table = &mut tables[table];
        let keys = table
            .foreign_keys
            .extract_if(.., |it| it.parent == *parent && it.references == *columns);
        for key in Vec::from_iter(keys) {
            let change = format!("add the {}", crate::release::rule::Rule::Foreign(&key).text());
            bridge
                .differences
                .retain(|it| it.change != change || it.table != table.full_name().to_string());
            bridge.note(table, change, verdict.clone());
        }
    }
    bridge.tables = tables;
}

/// Gives all columns of a named enum the labels that any of them needs.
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
    let mut all = BTreeMap::<TableName, Vec<String>>::new();
    for (name, labels) in tables.iter_mut().flat_map(|it| &mut it.columns).filter_map(of_enum) {
        let known = all.entry(name.clone()).or_default();
        if known.iter().all(|label| labels.contains(label)) {
            known.clone_from(labels);
        }
        let missing: Vec<_> = labels.iter().filter(|it| !known.contains(it)).cloned().collect();
        known.extend(missing);
    }
    for (name, labels) in tables.iter_mut().flat_map(|it| &mut it.columns).filter_map(of_enum) {
        labels.clone_from(&all[name]);
    }
}
