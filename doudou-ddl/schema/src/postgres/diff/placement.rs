//! Distributes tables over Citus: those with a tenant in colocated shards, and the others as
//! reference tables.
//!
//! Existing tables lose their foreign keys and move in one transaction. A second one restores the
//! keys, so neither the order of the tables nor a cycle matters.

use std::collections::BTreeMap;

use super::Diff;
use super::step::{Slot, Step};
use crate::Program;
use crate::lexer;
use crate::plan::{Change, Conflict, Edit, Object, Work};
use crate::postgres::citus::{sql, views};
use crate::postgres::inspect::list;
use crate::postgres::lex::SYNTAX;
use crate::postgres::model::{Name, Part, PartKey, Placement, Role, Shape, Table};
use crate::postgres::names::string;
use crate::postgres::session::Row;

/// Citus copies rows to shards only over parallel connections.
const PARALLEL: &str = "SET LOCAL citus.multi_shard_modify_mode = parallel";

fn describe(placement: &Placement) -> String {
    match placement {
        Placement::Plain | Placement::Local => "a table of the coordinator".to_owned(),
        Placement::Reference => "a reference table".to_owned(),
        Placement::Sharded(column) => format!("distributed by `{column}`"),
    }
}

fn literal(name: &Name) -> String {
    string(&name.to_string())
}

/// Returns the type of the column by which a wanted table is sharded.
fn tenant_type(table: &Table) -> Option<&str> {
    let Some(Placement::Sharded(column)) = &table.placement else { return None };
    Some(&table.column(column)?.ty.plain)
}

/// Fails if each node would compute its own values for a new column of a table on the workers.
fn check_new_columns(new: &Table, old: &Table) -> Result<(), String> {
    let is_computed = |sql: &str| {
        let mut words = lexer::code(sql, SYNTAX).map(|token| token.text.to_ascii_lowercase());
        words.any(|word| ["(", "current_", "localtime"].iter().any(|start| word.starts_with(start)))
    };
    let has_copies = new.placement == Some(Placement::Reference);
    for column in new.columns.iter().filter(|column| old.column(&column.name).is_none()) {
        let name = &column.name;
        if column.counter.is_some() {
            return Err(format!(
                "Citus can't add the `auto` column `{name}`; copy the rows to a new table"
            ));
        }
        if has_copies && column.default.as_ref().is_some_and(|sql| is_computed(&sql.text)) {
            return Err(format!(
                "each node of Citus would compute other values for the new column `{name}`; add it \
                 as optional or with a literal default, and change the default in a later sync"
            ));
        }
    }
    Ok(())
}

/// Fails if an exclusion constraint of a sharded table compares the rows of different tenants.
fn check_exclusions(table: &Table) -> Result<(), String> {
    let Some(Placement::Sharded(tenant)) = &table.placement else { return Ok(()) };
    let equates = |part: &Part| {
        part.key == PartKey::Column(tenant.clone()) && part.operator.as_deref() == Some("=")
    };
    let spanning = table
        .indexes
        .iter()
        .filter(|index| index.role == Role::Exclusion && !index.shape.parts.iter().any(equates));
    match &*spanning.map(|index| &*index.name).collect::<Vec<_>>().join("`, `") {
        "" => Ok(()),
        names => Err(format!(
            "Citus enforces an exclusion constraint only within a tenant; add `{tenant} WITH =` to `{names}`"
        )),
    }
}

impl<'a> Diff<'a> {
    pub(super) fn place_tables(&mut self) {
        let compared = self.compared;
        let cluster = &compared.catalog.cluster;
        for at in 0..compared.pairs.len() {
            let result = match &self.wanted_table(at).placement {
                Some(wanted) => self.check_parents(at).and_then(|()| self.place(at, wanted)),
                None => self.check_unmanaged(at),
            };
            let table = &self.wanted_table(at).name;
            self.conflicts.extend(
                result
                    .err()
                    .map(|message| Conflict { table: table.label(&compared.home), message }),
            );
        }
        if !cluster.is_managed {
            return;
        }
        if !self.moved.is_empty() {
            self.check_views();
        }
        for name in cluster.unregistered(&compared.home, &self.options.prefix) {
            let added =
                Change::new(Object::Placement, Edit::Add("in the metadata of Citus".into()));
            let oid = self.existing_oid(name).unwrap_or_default();
            let table = Table { oid, name: name.clone(), ..Table::default() };
            self.add_on(
                &table,
                Step { rank: -1, ..Step::new(Slot::Place, sql::register(name), [added]) },
            );
        }
    }

    /// Returns the placement of an existing table, with its column's name after the renames.
    fn placement(&self, old: &Table) -> Placement {
        let mut placement = self.compared.catalog.cluster.placement(&old.stored).clone();
        if let Placement::Sharded(name) = &mut placement
            && let Some(column) = old.columns.iter().find(|column| column.stored == *name)
        {
            name.clone_from(&column.name);
        }
        placement
    }

    /// Returns the first table that is already sharded by a tenant of the same type as `table`.
    fn anchor(&self, table: &Table) -> Option<&'a Table> {
        let ty = tenant_type(table)?;
        let mut alike =
            self.compared.pairs.iter().filter(|pair| tenant_type(&pair.new) == Some(ty));
        alike.find_map(|pair| {
            pair.old.as_ref().filter(|old| Some(self.placement(old)) == pair.new.placement)
        })
    }

    fn place(&mut self, at: usize, wanted: &Placement) -> Result<(), String> {
        let (new, old) = self.pair(at);
        check_exclusions(new)?;
        let name = literal(&new.name);
        let sql = match wanted {
            Placement::Sharded(column) => format!(
                "SELECT create_distributed_table({name}, {}, colocate_with => {})",
                string(column),
                self.anchor(new).map_or(string("default"), |anchor| literal(&anchor.name))
            ),
            _ => format!("SELECT create_reference_table({name})"),
        };
        let Some(old) = old else {
            self.add(
                at,
                Step::new(
                    Slot::Place,
                    sql,
                    [Change::new(Object::Placement, Edit::Add(describe(wanted)))],
                ),
            );
            return Ok(());
        };
        match self.placement(old) {
            Placement::Plain => self.check_move(old, wanted)?,
            // An operator has chosen to keep a shared table on the coordinator.
            Placement::Local if *wanted == Placement::Reference => return Ok(()),
            found if found == *wanted => {
                check_new_columns(new, old)?;
                return self.check_colocation(new, old);
            }
            found => {
                return Err(format!(
                    "it is {}, and a sync can't make it {}; keep its tenant column as it is, or copy the rows to a new table",
                    describe(&found),
                    describe(wanted)
                ));
            }
        }
        self.moved.insert(at);
        self.check_rules(old, wanted);
        // The coordinator's copy of the rows would go stale, and fail later constraints.
        let sql = format!(
            "{PARALLEL};\n{sql};\nSELECT truncate_local_data_after_distributing_table({name})"
        );
        let reason = format!("{}; moving its rows needs a maintenance window", describe(wanted));
        self.add(
            at,
            Step::new(Slot::Place, sql, [Change::new(Object::Placement, Edit::set(reason))])
                .work(Work::Rewrite),
        );
        Ok(())
    }

    fn check_colocation(&self, new: &Table, old: &Table) -> Result<(), String> {
        let group = |table: &Table| self.compared.catalog.cluster.groups.get(&table.stored);
        let Some(anchor) = self.anchor(new).filter(|anchor| group(anchor) != group(old)) else {
            return Ok(());
        };
        Err(format!(
            "its shards aren't colocated with those of `{}`; run \
             `SELECT update_distributed_table_colocation({}, {})`, or else `alter_distributed_table`",
            self.label(&anchor.stored),
            literal(&old.stored),
            literal(&anchor.stored)
        ))
    }

    /// Fails unless the rows of an ordinary table may move to the workers now.
    fn check_move(&mut self, old: &Table, wanted: &Placement) -> Result<(), String> {
        if let Placement::Sharded(tenant) = wanted
            && !old.column(tenant).is_some_and(|column| column.is_required)
        {
            return Err(format!(
                "finish adding the tenant `{tenant}` before you set `distribute-tenants`"
            ));
        }
        // This is set for a service, and for the command while a running version needs old keys.
        if self.options.keep_undeclared {
            return Err(format!(
                "distributing it needs a maintenance window: stop the service, and run \
                 `{Program} sync --ignore-versions`"
            ));
        }
        let paired = self.compared.pairs.iter().filter_map(|pair| pair.old.as_ref());
        let planned = list(paired.chain(&self.compared.dropped).map(|table| table.oid));
        // Citus would copy a restrictive policy as a permissive one.
        let query = format!(
            "SELECT 'the restrictive policy `' || polname || '`' FROM pg_policy WHERE polrelid = {0} AND NOT polpermissive
             UNION SELECT 'row-level security' FROM pg_class WHERE oid = {0} AND relrowsecurity
             UNION SELECT 'the trigger `' || tgname || '`' FROM pg_trigger WHERE tgrelid = {0} AND NOT tgisinternal
             UNION SELECT 'the foreign key from `' || conrelid::regclass || '`' FROM pg_constraint
               WHERE confrelid = {0} AND conrelid NOT IN {planned} ORDER BY 1",
            old.oid
        );
        match self.facts.ask(&query) {
            Some(Err(fault)) => Err(fault.message.clone()),
            Some(Ok(rows)) if !rows.is_empty() => Err(format!(
                "Citus can't keep {}; finish any postponed migration without `distribute-tenants`, and drop what remains",
                rows.iter().map(Row::value).collect::<Vec<_>>().join(", ")
            )),
            _ => Ok(()),
        }
    }

    /// Warns of the constraints and rules of a moved table that hold less, or may fail, on the workers.
    fn check_rules(&mut self, old: &Table, wanted: &Placement) {
        let label = self.label(&old.name);
        if let Placement::Sharded(tenant) = wanted {
            // A generated id, and a reference within the tenant, occur in only one tenant anyway.
            let is_apart = |shape: &Shape| {
                let mut references =
                    old.foreign_keys.iter().filter_map(|key| key.reference.columns.split_first());
                shape.uses(tenant)
                    || old
                        .columns
                        .iter()
                        .any(|column| column.counter.is_some() && shape.uses(&column.name))
                    || references.any(|(first, rest)| {
                        first == tenant && matches!(rest, [id] if shape.uses(id))
                    })
            };
            let keys = old
                .indexes
                .iter()
                .filter(|index| index.role.is_unique() && !is_apart(&index.shape));
            let names = keys.map(|index| &*index.name).collect::<Vec<_>>().join("`, `");
            self.warnings.extend((!names.is_empty()).then(|| {
                format!("{label}: Citus can enforce `{names}` only within each `{tenant}`")
            }));
        }
        // A function on a shard can't read the shards of other tables.
        let query = format!(
            "SELECT 'the check `' || conname || '`, which calls `' || proname || '`,' FROM pg_constraint k
             JOIN pg_depend ON (classid, objid) = (k.tableoid, k.oid)
             JOIN pg_proc p ON (refclassid, refobjid) = (p.tableoid, p.oid)
             WHERE conrelid = {0} AND pg_get_functiondef(p.oid) ~* '[^a-z_]from[^a-z_]'
             UNION SELECT 'the rule `' || rulename || '`' FROM pg_rewrite WHERE ev_class = {0} ORDER BY 1",
            old.oid
        );
        for row in self.facts.ask(&query).into_iter().flatten().flatten() {
            self.warnings.push(format!(
                "{label}: {} may fail on the workers of Citus; move its work to your code",
                row.value()
            ));
        }
    }

    /// Warns of each view that may stop working when its tables have moved.
    fn check_views(&mut self) {
        let compared = self.compared;
        let tenants: BTreeMap<_, _> = compared
            .pairs
            .iter()
            .filter_map(|pair| {
                let Some(Placement::Sharded(column)) = &pair.new.placement else { return None };
                Some((&pair.old.as_ref()?.stored, &**column))
            })
            .collect();
        let moved = (0..compared.pairs.len()).filter(|at| self.moved.contains(at));
        let query =
            views::reading(&list(moved.filter_map(|at| Some(self.existing_table(at)?.oid))));
        let rows = self.facts.ask(&query).into_iter().flatten().flatten();
        let writable = rows.clone().filter(|row| row.flag("is_writable"));
        let names = writable.map(|row| row.text("name")).collect::<Vec<_>>().join("`, `");
        if !names.is_empty() {
            self.warnings.push(format!("on Citus, these views become read-only: `{names}`"));
        }
        for [name, sql] in rows
            .map(|row| ["name", "sql"].map(|column| row.text(column).to_owned()))
            .collect::<Vec<_>>()
        {
            let obstacle = match self.facts.ask(&format!("EXPLAIN (VERBOSE, FORMAT JSON) {sql}")) {
                Some(Ok(rows)) => {
                    rows.first().and_then(|plan| views::obstacle(&sql, plan.value(), &tenants))
                }
                Some(Err(fault)) => Some(format!("it can't be checked: {}", fault.message)),
                None => None,
            };
            self.warnings.extend(obstacle.map(|reason| {
                format!("on Citus, the view `{name}` may fail or need all workers: {reason}")
            }));
        }
    }

    /// Fails if a table on the workers would refer to one that stays on the coordinator, or whose
    /// shards are elsewhere.
    fn check_parents(&self, at: usize) -> Result<(), String> {
        let cluster = &self.compared.catalog.cluster;
        let stays = |name: &&Name| match cluster.tables.get(*name) {
            Some(Placement::Plain) => !self.positions.contains_key(*name),
            found => found == Some(&Placement::Local),
        };
        let new = self.wanted_table(at);
        for key in &new.foreign_keys {
            let theirs = self
                .positions
                .get(&key.reference.parent)
                .and_then(|parent| tenant_type(self.wanted_table(*parent)));
            if tenant_type(new).zip(theirs).is_some_and(|(own, theirs)| own != theirs) {
                return Err(format!(
                    "Citus can't keep the foreign key `{}`; give both tenant columns the same type",
                    key.name
                ));
            }
        }
        let parent = new.foreign_keys.iter().map(|key| &key.reference.parent).find(stays);
        parent.filter(|_| !stays(&&new.name)).map_or(Ok(()), |parent| {
            Err(format!(
                "it refers to a table of the coordinator; run `SELECT create_reference_table({})`",
                literal(parent)
            ))
        })
    }

    /// Fails if a sharded table would lose the tenant in its primary key, which Citus would reject
    /// only after a part of the plan has run.
    fn check_unmanaged(&self, at: usize) -> Result<(), String> {
        let (new, Some(old)) = self.pair(at) else { return Ok(()) };
        let Placement::Sharded(column) = self.placement(old) else { return Ok(()) };
        let key = new.indexes.iter().find(|index| index.role == Role::Primary);
        if column.is_empty() || key.is_none_or(|key| key.shape.uses(&column)) {
            Ok(())
        } else {
            Err(format!(
                "it is distributed by `{column}`; set `distribute-tenants = true`, or add that column to the primary key"
            ))
        }
    }
}
