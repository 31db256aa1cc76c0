//! Finds the views, triggers, policies and other objects that forbid a change.

use super::Diff;
use crate::plan::{Cause, Change};
use crate::postgres::model::{Column, Index, Name, Oid, Table};
use crate::postgres::names::string;
use crate::postgres::session::Row;

/// The objects that depend on another one, with their tables. A struct can declare constraints,
/// defaults, columns and indexes.
const DEPENDENTS: &str = "
    SELECT DISTINCT CASE rulename
        WHEN '_RETURN' THEN pg_describe_object('pg_class'::regclass, ev_class, 0)
        ELSE pg_describe_object(classid, objid, objsubid) END AS what,
      coalesce(ev_class, conrelid, tgrelid, polrelid, adrelid, indrelid, c.oid) AS owner,
      coalesce(k.oid, a.oid, c.oid) IS NOT NULL AS is_declarable
    FROM pg_depend
    LEFT JOIN pg_rewrite r ON (r.tableoid, r.oid) = (classid, objid)
    LEFT JOIN pg_constraint k ON (k.tableoid, k.oid) = (classid, objid)
    LEFT JOIN pg_trigger g ON (g.tableoid, g.oid) = (classid, objid)
    LEFT JOIN pg_policy p ON (p.tableoid, p.oid) = (classid, objid)
    LEFT JOIN pg_attrdef a ON (a.tableoid, a.oid) = (classid, objid)
    LEFT JOIN pg_class c ON (c.tableoid, c.oid) = (classid, objid)
    LEFT JOIN pg_index ON indexrelid = c.oid
    WHERE deptype = 'n'";

/// An object that the plan drops or changes.
#[derive(Clone, Copy)]
pub(super) enum Needed<'a> {
    Table(&'a Table),
    Column(&'a Table, &'a Column),
    /// The type of a column. The server adapts foreign keys to a new one.
    ColumnType(&'a Table, &'a Column),
    Index(&'a Index),
    Enum(&'a Name),
}

impl Needed<'_> {
    /// Returns the condition on [`DEPENDENTS`].
    fn condition(self) -> String {
        const CLASS: &str = "refclassid = 'pg_class'::regclass";
        const TYPE: &str = "refclassid = 'pg_type'::regclass";
        match self {
            Self::Table(Table { oid, .. }) => format!(
                "{CLASS} AND refobjid = {oid}
                 OR {TYPE} AND refobjid = (SELECT reltype FROM pg_class WHERE oid = {oid})"
            ),
            Self::Column(table, column) | Self::ColumnType(table, column) => format!(
                "{CLASS} AND (refobjid, refobjsubid) IN (
                   WITH RECURSIVE family (attrelid) AS (SELECT {}::oid
                     UNION SELECT inhrelid FROM family JOIN pg_inherits ON inhparent = attrelid)
                   SELECT attrelid, attnum FROM family JOIN pg_attribute USING (attrelid)
                   WHERE attname = {}){}",
                table.oid,
                string(&column.stored),
                if matches!(self, Self::Column(..)) { "" } else { " AND k.oid IS NULL" },
            ),
            Self::Index(Index { oid, .. }) => format!(
                "{CLASS} AND refobjid = {oid} OR refclassid = 'pg_constraint'::regclass
                 AND refobjid IN (SELECT oid FROM pg_constraint WHERE conindid = {oid})"
            ),
            Self::Enum(name) => format!(
                "{TYPE} AND refobjid IN
                   (SELECT unnest(ARRAY[oid, typarray]) FROM pg_type WHERE oid = {}::regtype)",
                string(&name.to_string())
            ),
        }
    }
}

/// A row of [`DEPENDENTS`].
struct Dependent {
    description: String,
    /// The table or the view that the object belongs to.
    owner: Oid,
    /// Whether a struct can declare such an object.
    is_declarable: bool,
}

impl Dependent {
    fn of(row: &Row) -> Self {
        Self {
            description: row.text("what").to_owned(),
            owner: row.number("owner"),
            is_declarable: row.flag("is_declarable"),
        }
    }
}

impl Diff<'_> {
    /// Returns a refused copy of `change` if objects that the plan leaves alone depend on `needed`.
    pub(super) fn refusal_by_dependents(
        &mut self,
        change: &Change,
        needed: Needed<'_>,
    ) -> Option<Change> {
        let query = format!("{DEPENDENTS} AND ({}) ORDER BY 1", needed.condition());
        let Some(Ok(rows)) = self.facts.ask(&query) else { return None };
        let dependents: Vec<Dependent> = rows.iter().map(Dependent::of).collect();

        // An object is no obstacle if the plan adapts it, or if it goes with its table or view.
        let replaced_views = self.replaced_view_oids();
        let mut obstacles = Vec::new();
        for Dependent { description, owner, is_declarable } in dependents {
            let is_adapted = is_declarable && self.is_planned_table(owner);
            let is_dropped = self.compared.dropped.iter().any(|table| table.oid == owner);
            if !is_adapted && !is_dropped && !replaced_views.contains(&owner) {
                obstacles.push(description);
            }
        }

        if obstacles.is_empty() {
            return None;
        }
        let count = obstacles.len();
        Some(change.clone().forbidden(Cause::Dependents(obstacles), count))
    }

    /// Whether an existing table is wanted, or is the child of a wanted one and follows its changes.
    fn is_planned_table(&self, oid: Oid) -> bool {
        let mut paired = self.compared.pairs.iter().filter_map(|pair| pair.old.as_ref());
        if paired.any(|table| table.oid == oid) {
            return true;
        }
        self.compared.catalog.tables.iter().any(|table| {
            table.oid == oid
                && table.parents.iter().any(|parent| self.positions.contains_key(parent))
        })
    }

    /// Returns the existing views that the options list as replaced.
    fn replaced_view_oids(&self) -> Vec<Oid> {
        let catalog = &self.compared.catalog;
        catalog
            .views
            .iter()
            .filter(|view| self.options.replaced_views.contains(&self.key(view)))
            .filter_map(|view| catalog.relations.get(view).copied())
            .collect()
    }
}
