//! Creates, renames, drops and attaches tables, and changes their own properties.

use std::collections::{BTreeSet, HashMap};

use super::Diff;
use super::dependents::Needed;
use super::rows::count_where;
use super::step::{Slot, Step};
use crate::plan::{Allow, Cause, Change, Conflict, Edit, Kept, Object, Risk, TableLock, Work};
use crate::postgres::model::{Name, Oid, Parameters, Role, Table, write};
use crate::postgres::names::{identifier, string};

/// The properties that a new partition copies from its parent.
const COPIED: &str = "INCLUDING COMPRESSION INCLUDING CONSTRAINTS INCLUDING DEFAULTS \
                      INCLUDING GENERATED INCLUDING STORAGE";

impl Diff<'_> {
    pub(super) fn namespaces(&mut self) {
        let compared = self.compared;
        let mut created = BTreeSet::new();
        for name in compared.pairs.iter().map(|pair| &pair.new.name).chain(compared.enums.keys()) {
            let namespace = &name.namespace;
            if !compared.catalog.namespaces.contains(namespace) && created.insert(namespace) {
                let added = Change::new(Object::Schema(namespace), Edit::Add("".into()));
                let sql = format!("CREATE SCHEMA {}", identifier(namespace));
                let table = Table { name: name.clone(), ..Table::default() };
                self.add_on(&table, Step::new(Slot::Namespaces, sql, [added]));
            }
        }
    }

    pub(super) fn rename_tables(&mut self) {
        let existing = self.compared.pairs.iter().filter_map(|pair| pair.old.as_ref());
        let all = existing.clone().chain(&self.compared.dropped);
        let indexes: BTreeSet<_> = all
            .flat_map(|table| table.indexes.iter().map(|index| table.name.beside(&index.name)))
            .collect();
        let by_label: HashMap<_, _> = existing.map(|old| (self.label(&old.stored), old)).collect();
        for rename in &self.compared.matched.renames {
            let old = by_label[&rename.from];
            if indexes.contains(&old.name) {
                let message =
                    "an index has its new name: first rename or remove that index".to_owned();
                self.conflicts.push(Conflict { table: rename.from.clone(), message });
            }
            let sql =
                format!("ALTER TABLE {} RENAME TO {}", old.stored, identifier(&old.name.name));
            let renamed = Change::new(Object::Table, Edit::Rename { from: rename.from.clone() });
            self.add_on(old, Step::new(Slot::Renames, sql, [renamed]));
        }
    }

    pub(super) fn drop_tables(&mut self) {
        let dropped: HashMap<&Name, &Table> =
            self.compared.dropped.iter().map(|table| (&table.name, table)).collect();
        for table in &self.compared.dropped {
            // Without the keys between them, the tables can go in any order.
            for key in table.foreign_keys.iter().filter(|key| key.reference.parent != table.name) {
                if dropped.contains_key(&key.reference.parent) {
                    self.drop_foreign_key(table, key, Slot::DropForeignKeys);
                }
            }
            let mut removed = Change::new(Object::Table, Edit::Drop("".into()));
            let blocked = self.refusal_by_dependents(&removed, Needed::Table(table));
            removed.at_stake =
                Some(self.count_dropped_rows(&table.name, count_where(table, "true"), "rows"));
            removed.risk = Risk::LosesData;
            removed.allow = Some(Allow::Drop);
            let changes: Vec<_> = [removed].into_iter().chain(blocked).collect();
            let mut step =
                Step::new(Slot::DropTables, format!("DROP TABLE {}", table.name), changes);
            let parent = |table: &&Table| dropped.get(table.parents.first()?).copied();
            step.rank = -(std::iter::successors(Some(table), parent).count() as isize);
            let related =
                table.foreign_keys.iter().map(|key| &key.reference.parent).chain(&table.parents);
            step.tables.extend(related.filter_map(|name| self.existing_oid(name)));
            self.add_on(table, step);
        }
    }

    /// Returns the identifier of the table that has `name` after the renames, unless it is new.
    pub(super) fn existing_oid(&self, name: &Name) -> Option<Oid> {
        match self.positions.get(name) {
            Some(at) => self.existing_table(*at).map(|old| old.oid),
            None => self.compared.catalog.relations.get(name).copied(),
        }
    }

    pub(super) fn plan_table(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        match old {
            Some(old) => self.properties(at, old),
            None => self.create(at),
        }
        self.plan_columns(at);
        self.family(at);
        let comments = [old.map_or("", |old| &old.comment), &new.comment];
        self.plan_comment(at, Slot::Tables, &format!("TABLE {}", new.name), None, comments);
    }

    /// Changes the comment of `target` from the first text to the second.
    pub(super) fn plan_comment(
        &mut self,
        at: usize,
        slot: Slot,
        target: &str,
        name: Option<&str>,
        texts: [&str; 2],
    ) {
        let (edit, text) = match texts {
            [old, new] if old == new => return,
            [_, ""] => (Edit::Drop(String::new()), "NULL".to_owned()),
            ["", new] => (Edit::Add(String::new()), string(new)),
            [_, new] => (Edit::set(""), string(new)),
        };
        let step = Step::new(
            slot,
            format!("COMMENT ON {target} IS {text}"),
            [Change::new(Object::Comment(name), edit)],
        );
        self.add(at, step.lock(TableLock::ShareUpdateExclusive));
    }

    /// Creates a table with its primary key and its checks. A partition is attached later, so that
    /// its indexes can have their own names, and its parent needs no strong lock.
    fn create(&mut self, at: usize) {
        let table = self.wanted_table(at);
        let parents = table.parents.iter().map(Name::to_string).collect::<Vec<_>>().join(", ");
        let mut clauses: Vec<_> =
            table.bound.iter().map(|_| format!("LIKE {parents} {COPIED}")).collect();
        let mut after = Vec::new();
        for column in table.columns.iter().filter(|column| !column.is_inherited) {
            clauses.push(write::column(&self.with_sequence(at, column, &mut after)));
        }
        let key = table.indexes.iter().find(|index| index.role == Role::Primary);
        clauses.extend(key.map(|key| write::constraint(key, false)));
        for check in table.checks.iter().filter(|check| check.is_valid) {
            clauses.push(format!("CONSTRAINT {} {}", identifier(&check.name), write::check(check)));
        }
        let kind = if table.is_unlogged { "UNLOGGED TABLE" } else { "TABLE" };
        let mut sql = format!("CREATE {kind} {} (\n  {}\n)", table.name, clauses.join(",\n  "));
        if table.bound.is_none() && !parents.is_empty() {
            sql += &format!(" INHERITS ({parents})");
        }
        if let Some(key) = &table.partition_key {
            sql += &format!(" PARTITION BY {}", write::partition_key(key));
        }
        if !table.parameters.is_empty() {
            sql += &format!(" WITH ({})", write::parameters(&table.parameters));
        }
        let count = table.columns.len();
        let reason = format!("{count} column{}", if count == 1 { "" } else { "s" });
        self.add(at, Step::new(Slot::Tables, sql, [Change::new(Object::Table, Edit::Add(reason))]));
        after.into_iter().for_each(|step| self.add(at, step));
    }

    fn properties(&mut self, at: usize, old: &Table) {
        let new = self.wanted_table(at);
        let alter = |clause: &str, change| {
            Step::new(Slot::Tables, format!("ALTER TABLE {} {clause}", new.name), [change])
        };
        if new.partition_key != old.partition_key {
            let [from, to] = [old, new].map(|table| {
                table.partition_key.as_ref().map_or("none".into(), write::partition_key)
            });
            let changed = Change::new(Object::Partitions, Edit::replace(from, &to));
            let refused = changed.forbidden(Cause::Unalterable, 1);
            self.add(at, alter(&format!("PARTITION BY {to}"), refused));
        }
        if new.is_unlogged != old.is_unlogged {
            let mode = if new.is_unlogged { "UNLOGGED" } else { "LOGGED" };
            let changed = Change::new(Object::Option, Edit::set(mode.to_lowercase()));
            self.add(at, alter(&format!("SET {mode}"), changed).work(Work::Rewrite));
        }
        let set: Parameters = new
            .parameters
            .iter()
            .filter(|parameter| !old.parameters.contains(parameter))
            .cloned()
            .collect();
        if !set.is_empty() {
            let set = write::parameters(&set);
            let step = alter(&format!("SET ({set})"), Change::new(Object::Option, Edit::set(set)));
            self.add(at, step.lock(TableLock::ShareUpdateExclusive));
        }
        for (name, _) in
            old.parameters.iter().filter(|old| new.parameters.iter().all(|new| new.0 != old.0))
        {
            if self.options.keep_undeclared {
                self.keep(&new.name, Kept::undeclared("option", name));
            } else {
                let step = alter(
                    &format!("RESET ({name})"),
                    Change::new(Object::Option, Edit::Drop(name.clone())),
                );
                self.add(at, step.lock(TableLock::ShareUpdateExclusive));
            }
        }
    }

    /// Detaches the table from the parents that it loses, and attaches it to those that it gains.
    fn family(&mut self, at: usize) {
        let (new, existing) = self.pair(at);
        let none = Table::default();
        let name = &new.name;
        let old = existing.unwrap_or(&none);
        let differs = |parent: &Name, other: &Table| {
            new.bound != old.bound || !other.parents.contains(parent)
        };
        for parent in old.parents.iter().filter(|parent| differs(parent, new)) {
            let sql = match old.bound {
                Some(_) => format!("ALTER TABLE {parent} DETACH PARTITION {name}"),
                None => format!("ALTER TABLE {name} NO INHERIT {parent}"),
            };
            let mut left =
                Change::new(Object::Parent, Edit::Drop(format!("`{}`", self.label(parent))));
            // The rows stay, but the readers of the parent lose them.
            if !new.parents.contains(parent) {
                left.at_stake = Some(self.count_rows(
                    name,
                    count_where(old, "true"),
                    "rows that leave the parent",
                ));
                left.risk = Risk::MayFail;
                left.allow = Some(Allow::DataLoss);
            }
            let mut step = Step::new(Slot::Detach, sql, [left]);
            step.tables.extend(self.existing_oid(parent));
            self.add(at, step);
        }
        for parent in new.parents.iter().filter(|parent| differs(parent, old)) {
            let sql = match new.bound.as_ref().map(|bound| &bound.text) {
                Some(text) if text.eq_ignore_ascii_case("default") => {
                    format!("ALTER TABLE {parent} ATTACH PARTITION {name} DEFAULT")
                }
                Some(text) => {
                    format!("ALTER TABLE {parent} ATTACH PARTITION {name} FOR VALUES {text}")
                }
                None if existing.is_none() => continue,
                None => format!("ALTER TABLE {name} INHERIT {parent}"),
            };
            let added = Change::new(Object::Parent, Edit::Add(format!("`{}`", self.label(parent))));
            let mut step = Step::new(Slot::Attach, sql, [added]).work(Work::Scan);
            if existing.is_none() {
                step = step.lock(TableLock::ShareUpdateExclusive);
                step.tables.extend(self.existing_oid(parent));
            }
            self.add(at, step);
        }
    }
}
