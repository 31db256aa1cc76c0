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
use crate::postgres::model::{Name, PartKey, Placement, Role, Shape, Table};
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

/// Whether a default calls a function or reads the clock.
fn is_computed(sql: &str) -> bool {
    let mut words = lexer::code(sql, SYNTAX).map(|token| token.text.to_ascii_lowercase());
    words.any(|word| ["(", "current_", "localtime"].iter().any(|start| word.starts_with(start)))
}

/// Fails if each node would compute its own values for a new column of a table on the workers.
fn check_new_columns(new: &Table, old: &Table) -> Result<(), String> {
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
    let tenant_key = PartKey::Column(tenant.clone());

    let mut across_tenants = Vec::new();
    for index in table.indexes.iter().filter(|index| index.role == Role::Exclusion) {
        let parts = &index.shape.parts;
        if !parts.iter().any(|part| part.key == tenant_key && part.operator.as_deref() == Some("="))
        {
            across_tenants.push(index.name.as_str());
        }
    }

    let names = across_tenants.join("`, `");
    if names.is_empty() {
        return Ok(());
    }
    Err(format!(
        "Citus enforces an exclusion constraint only within a tenant; add `{tenant} WITH =` to `{names}`"
    ))
}

/// Whether two tenants can't have the same key in an index of the existing `table`, so that
/// uniqueness within each tenant is enough.
fn separates_tenants(table: &Table, shape: &Shape, tenant: &str) -> bool {
    // A generated id, and a reference within the tenant, occur in only one tenant anyway.
    let has_generated_id =
        table.columns.iter().any(|column| column.counter.is_some() && shape.uses(&column.name));
    let has_reference = table.foreign_keys.iter().any(|key| {
        matches!(key.reference.columns.as_slice(), [first, id] if first == tenant && shape.uses(id))
    });
    shape.uses(tenant) || has_generated_id || has_reference
}

impl<'a> Diff<'a> {
    /// Gives each wanted table its placement, or reports a conflict. If the plan manages the cluster,
    /// it also adds doudou's own tables to the metadata.
    pub(super) fn place_tables(&mut self) {
        let compared = self.compared;
        for at in 0..compared.pairs.len() {
            let table = self.wanted_table(at);
            let result = match &table.placement {
                Some(wanted) => self.place(at, wanted),
                None => self.check_unmanaged(at),
            };
            if let Err(message) = result {
                self.conflicts.push(Conflict { table: table.name.label(&compared.home), message });
            }
        }

        let cluster = &compared.catalog.cluster;
        if !cluster.is_managed {
            return;
        }
        if !self.moved.is_empty() {
            self.warn_of_views();
        }
        for name in cluster.unregistered(&compared.home, &self.options.prefix) {
            self.register_own_table(name);
        }
    }

    /// Adds one of doudou's own tables to the metadata, before the other tables are placed.
    fn register_own_table(&mut self, name: &Name) {
        let added = Change::new(Object::Placement, Edit::Add("in the metadata of Citus".into()));
        let step = Step { rank: -1, ..Step::new(Slot::Place, sql::register(name), [added]) };
        let oid = self.existing_oid(name).unwrap_or_default();
        self.add_on(&Table { oid, name: name.clone(), ..Table::default() }, step);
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

    /// Returns the table with whose shards those of `table` must be colocated: the first that is
    /// already sharded by a tenant of the same type.
    fn anchor(&self, table: &Table) -> Option<&'a Table> {
        let ty = tenant_type(table)?;
        let mut alike =
            self.compared.pairs.iter().filter(|pair| tenant_type(&pair.new) == Some(ty));
        alike.find_map(|pair| {
            pair.old.as_ref().filter(|old| Some(self.placement(old)) == pair.new.placement)
        })
    }

    /// Distributes a new table, or moves an ordinary one. Fails if the table has another placement
    /// already, or if Citus can't hold it.
    fn place(&mut self, at: usize, wanted: &Placement) -> Result<(), String> {
        let (new, old) = self.pair(at);
        self.check_parents(at)?;
        check_exclusions(new)?;

        let Some(old) = old else {
            let sql = self.distribution(new, wanted);
            let added = Change::new(Object::Placement, Edit::Add(describe(wanted)));
            self.add(at, Step::new(Slot::Place, sql, [added]));
            return Ok(());
        };
        match self.placement(old) {
            Placement::Plain => self.move_to_workers(at, old, wanted),
            // An operator has chosen to keep a shared table on the coordinator.
            Placement::Local if *wanted == Placement::Reference => Ok(()),
            found if found == *wanted => {
                check_new_columns(new, old)?;
                self.check_colocation(new, old)
            }
            found => Err(format!(
                "it is {}, and a sync can't make it {}; keep its tenant column as it is, or copy the rows to a new table",
                describe(&found),
                describe(wanted)
            )),
        }
    }

    /// Returns the statement that gives a table its placement.
    fn distribution(&self, table: &Table, wanted: &Placement) -> String {
        let name = literal(&table.name);
        let Placement::Sharded(column) = wanted else {
            return format!("SELECT create_reference_table({name})");
        };
        let anchor = match self.anchor(table) {
            Some(anchor) => literal(&anchor.name),
            None => string("default"),
        };
        let column = string(column);
        format!("SELECT create_distributed_table({name}, {column}, colocate_with => {anchor})")
    }

    /// Moves the rows of the ordinary table `old` to the workers, or fails if they may not move now.
    fn move_to_workers(
        &mut self,
        at: usize,
        old: &Table,
        wanted: &Placement,
    ) -> Result<(), String> {
        self.check_move(old, wanted)?;
        self.moved.insert(at);
        if let Placement::Sharded(tenant) = wanted {
            self.warn_of_unique_keys(old, tenant);
        }
        self.warn_of_checks_and_rules(old);

        let new = self.wanted_table(at);
        let name = literal(&new.name);
        let sql = self.distribution(new, wanted);
        // The coordinator's copy of the rows would go stale, and fail later constraints.
        let sql = format!(
            "{PARALLEL};\n{sql};\nSELECT truncate_local_data_after_distributing_table({name})"
        );
        let summary = format!("{}; moving its rows needs a maintenance window", describe(wanted));
        let moved = Change::new(Object::Placement, Edit::set(summary));
        self.add(at, Step::new(Slot::Place, sql, [moved]).work(Work::Rewrite));
        Ok(())
    }

    /// Fails if a sharded table is in another colocation group than its [anchor](Self::anchor).
    fn check_colocation(&self, new: &Table, old: &Table) -> Result<(), String> {
        let Some(anchor) = self.anchor(new) else { return Ok(()) };
        let groups = &self.compared.catalog.cluster.groups;
        if groups.get(&anchor.stored) == groups.get(&old.stored) {
            return Ok(());
        }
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

        // Find the objects that can't move with the table. The plan restores only its own tables' keys.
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

    /// Warns of the unique keys of a moved table that will hold only within each tenant.
    fn warn_of_unique_keys(&mut self, old: &Table, tenant: &str) {
        let weakened: Vec<&str> = old
            .indexes
            .iter()
            .filter(|index| index.role.is_unique() && !separates_tenants(old, &index.shape, tenant))
            .map(|index| index.name.as_str())
            .collect();
        let names = weakened.join("`, `");
        if !names.is_empty() {
            let label = self.label(&old.name);
            self.warnings
                .push(format!("{label}: Citus can enforce `{names}` only within each `{tenant}`"));
        }
    }

    /// Warns of the checks and rules of a moved table that may fail on the workers.
    fn warn_of_checks_and_rules(&mut self, old: &Table) {
        let label = self.label(&old.name);
        // A function on a shard can't read the shards of other tables.
        let query = format!(
            "SELECT 'the check `' || conname || '`, which calls `' || proname || '`,' FROM pg_constraint k
             JOIN pg_depend ON (classid, objid) = (k.tableoid, k.oid)
             JOIN pg_proc p ON (refclassid, refobjid) = (p.tableoid, p.oid)
             WHERE conrelid = {0} AND pg_get_functiondef(p.oid) ~* '[^a-z_]from[^a-z_]'
             UNION SELECT 'the rule `' || rulename || '`' FROM pg_rewrite WHERE ev_class = {0} ORDER BY 1",
            old.oid
        );
        let Some(Ok(rows)) = self.facts.ask(&query) else { return };
        for row in rows {
            self.warnings.push(format!(
                "{label}: {} may fail on the workers of Citus; move its work to your code",
                row.value()
            ));
        }
    }

    /// Warns of each view that may stop working when its tables have moved.
    fn warn_of_views(&mut self) {
        let compared = self.compared;
        let mut tenants: BTreeMap<&Name, &str> = BTreeMap::new();
        let mut moved_oids = Vec::new();
        for (at, pair) in compared.pairs.iter().enumerate() {
            let Some(old) = &pair.old else { continue };
            if let Some(Placement::Sharded(column)) = &pair.new.placement {
                tenants.insert(&old.stored, column.as_str());
            }
            if self.moved.contains(&at) {
                moved_oids.push(old.oid);
            }
        }
        let query = views::reading(&list(moved_oids));
        let Some(Ok(rows)) = self.facts.ask(&query) else { return };

        let writable = rows.iter().filter(|row| row.flag("is_writable"));
        let names = writable.map(|row| row.text("name")).collect::<Vec<_>>().join("`, `");
        if !names.is_empty() {
            self.warnings.push(format!("on Citus, these views become read-only: `{names}`"));
        }

        // The texts are copied, because `rows` borrows the facts that are asked again below.
        let definitions: Vec<(String, String)> = rows
            .iter()
            .map(|row| (row.text("name").to_owned(), row.text("sql").to_owned()))
            .collect();
        for (name, sql) in definitions {
            if let Some(reason) = self.view_obstacle(&sql, &tenants) {
                self.warnings.push(format!(
                    "on Citus, the view `{name}` may fail or need all workers: {reason}"
                ));
            }
        }
    }

    /// Describes why the query of a view may fail on shards. `tenants` has the tenant column of each
    /// sharded table.
    fn view_obstacle(&mut self, sql: &str, tenants: &BTreeMap<&Name, &str>) -> Option<String> {
        match self.facts.ask(&format!("EXPLAIN (VERBOSE, FORMAT JSON) {sql}"))? {
            Ok(rows) => views::obstacle(sql, rows.first()?.value(), tenants),
            Err(fault) => Some(format!("it can't be checked: {}", fault.message)),
        }
    }

    /// Fails if a table on the workers would refer to one that stays on the coordinator, or whose
    /// shards are elsewhere.
    fn check_parents(&self, at: usize) -> Result<(), String> {
        let new = self.wanted_table(at);

        // Shards are colocated only if their tenant columns have the same type.
        for key in &new.foreign_keys {
            if let Some(own_type) = tenant_type(new)
                && let Some(&parent) = self.positions.get(&key.reference.parent)
                && let Some(parent_type) = tenant_type(self.wanted_table(parent))
                && own_type != parent_type
            {
                return Err(format!(
                    "Citus can't keep the foreign key `{}`; give both tenant columns the same type",
                    key.name
                ));
            }
        }

        if self.stays_on_coordinator(&new.name) {
            return Ok(());
        }
        let mut parents = new.foreign_keys.iter().map(|key| &key.reference.parent);
        match parents.find(|parent| self.stays_on_coordinator(parent)) {
            Some(parent) => Err(format!(
                "it refers to a table of the coordinator; run `SELECT create_reference_table({})`",
                literal(parent)
            )),
            None => Ok(()),
        }
    }

    /// Whether a table is on the coordinator, and the plan doesn't move it.
    fn stays_on_coordinator(&self, name: &Name) -> bool {
        match self.compared.catalog.cluster.tables.get(name) {
            Some(Placement::Plain) => !self.positions.contains_key(name),
            Some(Placement::Local) => true,
            _ => false,
        }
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
