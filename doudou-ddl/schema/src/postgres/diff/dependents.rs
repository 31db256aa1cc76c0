//! Finds the views, triggers, policies and other objects that forbid a change.

use super::Diff;
use crate::plan::{Cause, Change};
use crate::postgres::model::{Column, Index, Name, Oid, Table};
use crate::postgres::names::string;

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

impl Diff<'_> {
    /// Returns a refused copy of `change` if objects that the plan leaves alone depend on `needed`.
    pub(super) fn refusal_by_dependents(
        &mut self,
        change: &Change,
        needed: Needed<'_>,
    ) -> Option<Change> {
        let query = format!("{DEPENDENTS} AND ({}) ORDER BY 1", needed.condition());
        let compared = self.compared;
        let paired = || compared.pairs.iter().filter_map(|pair| pair.old.as_ref());
        // The children of a table follow its changes.
        let is_child =
            |table: &&Table| table.parents.iter().any(|parent| self.positions.contains_key(parent));
        let children = || compared.catalog.tables.iter().filter(is_child);
        let replaced_views: Vec<Oid> = (compared.catalog.views.iter())
            .filter(|view| self.options.replaced_views.contains(&self.key(view)))
            .filter_map(|view| compared.catalog.relations.get(view).copied())
            .collect();
        let rows = self.facts.ask(&query)?.as_ref().ok()?.iter().filter(|row| {
            let owner: Oid = row.number("owner");
            let is_owner = |table: &Table| table.oid == owner;
            let is_planned = row.flag("is_declarable") && paired().chain(children()).any(is_owner);
            !is_planned
                && !replaced_views.contains(&owner)
                && !compared.dropped.iter().any(is_owner)
        });
        let names: Vec<_> = rows.map(|row| row.text("what").to_owned()).collect();
        (!names.is_empty())
            .then(|| change.clone().forbidden(Cause::Dependents(names.clone()), names.len()))
    }
}
