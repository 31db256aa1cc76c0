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
    /// Creates the missing namespaces of the wanted tables and enum types.
    pub(super) fn create_namespaces(&mut self) {
        let compared = self.compared;
        let table_names = compared.pairs.iter().map(|pair| &pair.new.name);
        let mut created = BTreeSet::new();
        for name in table_names.chain(compared.enums.keys()) {
            let namespace = &name.namespace;
            if compared.catalog.namespaces.contains(namespace) || !created.insert(namespace) {
                continue;
            }

            let added = Change::new(Object::Schema(namespace), Edit::Add(String::new()));
            let sql = format!("CREATE SCHEMA {}", identifier(namespace));
            // A plan is read table by table, so the namespace is listed with its first user.
            let first_user = Table { name: name.clone(), ..Table::default() };
            self.add_on(&first_user, Step::new(Slot::Namespaces, sql, [added]));
        }
    }

    /// Renames the tables whose `rename_from` is pending.
    ///
    /// An existing table already has its new name in `name`, and its present one in `stored`.
    pub(super) fn rename_tables(&mut self) {
        let compared = self.compared;
        let paired = || compared.pairs.iter().filter_map(|pair| pair.old.as_ref());
        let by_stored_name: HashMap<String, &Table> =
            paired().map(|table| (self.label(&table.stored), table)).collect();

        // A table and an index can't have the same name, and tables are renamed before any index
        // is renamed or dropped.
        let mut index_names = BTreeSet::new();
        for table in paired().chain(&compared.dropped) {
            index_names.extend(table.indexes.iter().map(|index| table.name.beside(&index.name)));
        }

        for rename in &compared.matched.renames {
            let table = by_stored_name[&rename.from];
            if index_names.contains(&table.name) {
                let message =
                    "an index has its new name: first rename or remove that index".to_owned();
                self.conflicts.push(Conflict { table: rename.from.clone(), message });
            }

            let new_name = identifier(&table.name.name);
            let sql = format!("ALTER TABLE {} RENAME TO {new_name}", table.stored);
            let renamed = Change::new(Object::Table, Edit::Rename { from: rename.from.clone() });
            self.add_on(table, Step::new(Slot::Renames, sql, [renamed]));
        }
    }

    /// Drops the tables that are pruned.
    pub(super) fn drop_tables(&mut self) {
        let compared = self.compared;
        let dropped: HashMap<&Name, &Table> =
            compared.dropped.iter().map(|table| (&table.name, table)).collect();

        for table in &compared.dropped {
            // Without the keys between them, the tables can go in any order.
            for key in &table.foreign_keys {
                let referenced = &key.reference.parent;
                if *referenced != table.name && dropped.contains_key(referenced) {
                    self.drop_foreign_key(table, key, Slot::DropForeignKeys);
                }
            }

            let mut step = self.drop_table_step(table);
            // Partitions and child tables go before their parents.
            step.rank = -depth_among(table, &dropped);
            self.add_on(table, step);
        }
    }

    /// Returns the `DROP TABLE` of a table, with the count of its rows. It is refused if objects
    /// outside the plan depend on the table.
    fn drop_table_step(&mut self, table: &Table) -> Step {
        let mut removed = Change::new(Object::Table, Edit::Drop(String::new()));
        let refusal = self.refusal_by_dependents(&removed, Needed::Table(table));
        let all_rows = count_where(table, "true");
        removed.at_stake = Some(self.count_dropped_rows(&table.name, all_rows, "rows"));
        removed.risk = Risk::LosesData;
        removed.allow = Some(Allow::Drop);

        let mut changes = vec![removed];
        changes.extend(refusal);
        let mut step = Step::new(Slot::DropTables, format!("DROP TABLE {}", table.name), changes);

        // The statement also locks the referenced tables and the parents.
        let referenced = table.foreign_keys.iter().map(|key| &key.reference.parent);
        for name in referenced.chain(&table.parents) {
            step.tables.extend(self.existing_oid(name));
        }
        step
    }

    /// Returns the identifier of the table that has `name` after the renames, unless it is new.
    pub(super) fn existing_oid(&self, name: &Name) -> Option<Oid> {
        match self.positions.get(name) {
            Some(at) => self.existing_table(*at).map(|old| old.oid),
            None => self.compared.catalog.relations.get(name).copied(),
        }
    }

    /// Creates a wanted table or changes its properties, and plans its columns, parents and comment.
    pub(super) fn plan_table(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        match old {
            Some(old) => {
                self.refuse_other_partition_key(at, old);
                self.change_logging(at, old);
                self.change_parameters(at, old);
            }
            None => self.create_table(at),
        }

        self.plan_columns(at);
        self.detach_from_parents(at);
        self.attach_to_parents(at);

        let target = format!("TABLE {}", new.name);
        let old_comment = old.map_or("", |old| &old.comment);
        self.plan_comment(at, Slot::Tables, &target, None, old_comment, &new.comment);
    }

    /// Changes a comment from `old` to `new` if they differ. An empty text stands for no comment.
    ///
    /// `target` is the SQL after `COMMENT ON`. `name` is that of the column or index, and `None` for
    /// the table's own comment.
    pub(super) fn plan_comment(
        &mut self,
        at: usize,
        slot: Slot,
        target: &str,
        name: Option<&str>,
        old: &str,
        new: &str,
    ) {
        if old == new {
            return;
        }

        let edit = if new.is_empty() {
            Edit::Drop(String::new())
        } else if old.is_empty() {
            Edit::Add(String::new())
        } else {
            Edit::set("")
        };
        let literal = if new.is_empty() { "NULL".to_owned() } else { string(new) };

        let sql = format!("COMMENT ON {target} IS {literal}");
        let step = Step::new(slot, sql, [Change::new(Object::Comment(name), edit)]);
        self.add(at, step.lock(TableLock::ShareUpdateExclusive));
    }

    /// Creates a table with its primary key and its checks. A partition is attached later, so that
    /// its indexes can have their own names, and its parent needs no strong lock.
    fn create_table(&mut self, at: usize) {
        let table = self.wanted_table(at);
        let is_partition = table.bound.is_some();
        let parents = table.parents.iter().map(Name::to_string).collect::<Vec<_>>().join(", ");

        let mut clauses = Vec::new();
        if is_partition {
            clauses.push(format!("LIKE {parents} {COPIED}"));
        }
        // A sequence can be tied to its column only when the table exists.
        let mut later_steps = Vec::new();
        for declared in table.columns.iter().filter(|column| !column.is_inherited) {
            let column = self.with_sequence(at, declared, &mut later_steps);
            clauses.push(write::column(&column));
        }
        if let Some(primary_key) = table.indexes.iter().find(|index| index.role == Role::Primary) {
            clauses.push(write::constraint(primary_key, false));
        }
        // A check that isn't to be validated gets a statement of its own.
        for check in table.checks.iter().filter(|check| check.is_valid) {
            clauses.push(format!("CONSTRAINT {} {}", identifier(&check.name), write::check(check)));
        }

        let kind = if table.is_unlogged { "UNLOGGED TABLE" } else { "TABLE" };
        let mut sql = format!("CREATE {kind} {} (\n  {}\n)", table.name, clauses.join(",\n  "));
        if !is_partition && !parents.is_empty() {
            sql += &format!(" INHERITS ({parents})");
        }
        if let Some(key) = &table.partition_key {
            sql += &format!(" PARTITION BY {}", write::partition_key(key));
        }
        if !table.parameters.is_empty() {
            sql += &format!(" WITH ({})", write::parameters(&table.parameters));
        }

        let count = table.columns.len();
        let summary = format!("{count} column{}", if count == 1 { "" } else { "s" });
        let added = Change::new(Object::Table, Edit::Add(summary));
        self.add(at, Step::new(Slot::Tables, sql, [added]));
        for step in later_steps {
            self.add(at, step);
        }
    }

    /// Adds a refused step if the partition key differs. PostgreSQL has no statement that changes
    /// it, so the step's SQL only shows the difference.
    fn refuse_other_partition_key(&mut self, at: usize, old: &Table) {
        let new = self.wanted_table(at);
        if new.partition_key == old.partition_key {
            return;
        }

        let describe = |table: &Table| match &table.partition_key {
            Some(key) => write::partition_key(key),
            None => "none".to_owned(),
        };
        let new_key = describe(new);
        let changed = Change::new(Object::Partitions, Edit::replace(describe(old), &new_key));
        let refused = changed.forbidden(Cause::Unalterable, 1);
        self.add(at, alter_table(new, &format!("PARTITION BY {new_key}"), refused));
    }

    /// Switches a table between `LOGGED` and `UNLOGGED` if they differ.
    fn change_logging(&mut self, at: usize, old: &Table) {
        let new = self.wanted_table(at);
        if new.is_unlogged == old.is_unlogged {
            return;
        }

        let mode = if new.is_unlogged { "UNLOGGED" } else { "LOGGED" };
        let changed = Change::new(Object::Option, Edit::set(mode.to_lowercase()));
        self.add(at, alter_table(new, &format!("SET {mode}"), changed).work(Work::Rewrite));
    }

    /// Sets the storage parameters that are new or have another value. Resets those that the struct
    /// doesn't declare, unless undeclared objects are kept.
    fn change_parameters(&mut self, at: usize, old: &Table) {
        let new = self.wanted_table(at);

        let mut to_set: Parameters = new.parameters.clone();
        to_set.retain(|parameter| !old.parameters.contains(parameter));
        if !to_set.is_empty() {
            let list = write::parameters(&to_set);
            let clause = format!("SET ({list})");
            let step = alter_table(new, &clause, Change::new(Object::Option, Edit::set(list)));
            self.add(at, step.lock(TableLock::ShareUpdateExclusive));
        }

        for (name, _) in &old.parameters {
            let is_declared = new.parameters.iter().any(|(declared, _)| declared == name);
            if is_declared {
                continue;
            }
            if self.options.keep_undeclared {
                self.keep(&new.name, Kept::undeclared("option", name));
            } else {
                let removed = Change::new(Object::Option, Edit::Drop(name.clone()));
                let step = alter_table(new, &format!("RESET ({name})"), removed);
                self.add(at, step.lock(TableLock::ShareUpdateExclusive));
            }
        }
    }

    /// Detaches an existing table from the parents that it loses. A partition whose bound changes
    /// is detached too, and then attached again.
    fn detach_from_parents(&mut self, at: usize) {
        let (new, Some(old)) = self.pair(at) else { return };
        let name = &new.name;
        for parent in &old.parents {
            let keeps_parent = new.parents.contains(parent);
            if keeps_parent && new.bound == old.bound {
                continue;
            }

            let sql = if old.bound.is_some() {
                format!("ALTER TABLE {parent} DETACH PARTITION {name}")
            } else {
                format!("ALTER TABLE {name} NO INHERIT {parent}")
            };
            let mut detached =
                Change::new(Object::Parent, Edit::Drop(format!("`{}`", self.label(parent))));
            // The rows stay, but the readers of the parent lose them.
            if !keeps_parent {
                let all_rows = count_where(old, "true");
                let stake = self.count_rows(name, all_rows, "rows that leave the parent");
                detached.at_stake = Some(stake);
                detached.risk = Risk::MayFail;
                detached.allow = Some(Allow::DataLoss);
            }

            let mut step = Step::new(Slot::Detach, sql, [detached]);
            step.tables.extend(self.existing_oid(parent));
            self.add(at, step);
        }
    }

    /// Attaches a table to the parents that it gains, or to the same parent with another bound.
    fn attach_to_parents(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        let name = &new.name;
        for parent in &new.parents {
            let stays_attached =
                old.is_some_and(|old| old.parents.contains(parent) && new.bound == old.bound);
            if stays_attached {
                continue;
            }

            let sql = match new.bound.as_ref().map(|bound| &bound.text) {
                Some(text) if text.eq_ignore_ascii_case("default") => {
                    format!("ALTER TABLE {parent} ATTACH PARTITION {name} DEFAULT")
                }
                Some(text) => {
                    format!("ALTER TABLE {parent} ATTACH PARTITION {name} FOR VALUES {text}")
                }
                // A new child table names its parents in its `CREATE TABLE`.
                None if old.is_none() => continue,
                None => format!("ALTER TABLE {name} INHERIT {parent}"),
            };

            let added = Change::new(Object::Parent, Edit::Add(format!("`{}`", self.label(parent))));
            let mut step = Step::new(Slot::Attach, sql, [added]).work(Work::Scan);
            // No other session can see a new partition, so only the lock on its parent counts.
            if old.is_none() {
                step = step.lock(TableLock::ShareUpdateExclusive);
                step.tables.extend(self.existing_oid(parent));
            }
            self.add(at, step);
        }
    }
}

/// Returns a step with one clause of `ALTER TABLE`.
fn alter_table(table: &Table, clause: &str, change: Change) -> Step {
    Step::new(Slot::Tables, format!("ALTER TABLE {} {clause}", table.name), [change])
}

/// Returns 1 for a table whose first parent isn't among `tables`, 2 for a child of such a table, and
/// so on.
fn depth_among(table: &Table, tables: &HashMap<&Name, &Table>) -> isize {
    let mut depth = 1;
    let mut parent_name = table.parents.first();
    while let Some(parent) = parent_name.and_then(|name| tables.get(name)) {
        depth += 1;
        parent_name = parent.parents.first();
    }
    depth
}
