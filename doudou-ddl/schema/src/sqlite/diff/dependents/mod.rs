//! Refuses the changes that would break a view, a trigger or a full-text index.

mod object;

use std::collections::{BTreeSet, HashMap};

use doudou_model::sqlite::search::MARK;

use self::object::{Kind, Object, Sources};
use super::changes::{guard, rows_where};
use super::impact::Converted;
use crate::plan::Change;
use crate::plan::Object::Attached;
use crate::sqlite::error::{Error, conflict};
use crate::sqlite::inspect::Catalog;
use crate::sqlite::inspect::definition::{self, Definition};

/// The names of the rowid.
pub(crate) const ROWID: [&str; 3] = ["_rowid_", "rowid", "oid"];

/// The bundled modules that store rows. SQLite recognises their shadow tables.
const STORING: [&str; 5] = ["fts3", "fts4", "fts5", "rtree", "rtree_i32"];
/// The bundled modules that only show other data.
const SHOWING: [&str; 4] = ["fts3tokenize", "fts4aux", "fts5vocab", "dbstat"];

/// The views, triggers and virtual tables of a database.
pub(super) struct Dependents<'a> {
    catalog: &'a Catalog,
    objects: Vec<Object<'a>>,
    /// Positions in `objects`, by the lower-case name of a table, view or index that they use.
    users: HashMap<String, Vec<usize>>,
    /// The virtual tables whose rows may belong to any table.
    unattached: Vec<Object<'a>>,
}

fn refusal(table: &str, object: &Object<'_>, problem: &str) -> Error {
    let title = &object.title;
    conflict(
        table,
        format!("the {title} {problem}; drop it before the sync, and create it anew afterwards"),
    )
}

impl<'a> Dependents<'a> {
    pub(crate) fn new(catalog: &'a Catalog) -> Self {
        let mut objects = Vec::new();
        for (key, actual) in catalog {
            match &*actual.kind {
                "view" => objects.push(Object::new("view", &actual.name, Kind::View, &actual.sql)),
                "virtual" => objects.push(Object::virtual_table(&actual.name, &actual.sql)),
                _ => {}
            }
            for (name, sql) in &actual.triggers {
                // A release removes its own triggers before their columns, and a rebuild renews
                // those of a full-text index.
                if name.starts_with("doudou_link_") || name.contains(MARK) {
                    continue;
                }
                let kind = Kind::Trigger { table: key.clone() };
                objects.push(Object::new("trigger", name, kind, sql));
            }
        }

        let (mut unattached, objects): (Vec<_>, Vec<_>) =
            objects.into_iter().partition(|object| matches!(object.kind, Kind::Virtual { .. }));
        unattached.retain(|object| !object.has_module(&SHOWING));

        let mut users = HashMap::<_, Vec<_>>::new();
        for (at, object) in objects.iter().enumerate() {
            for name in object.relations() {
                users.entry(name).or_default().push(at);
            }
        }
        Self { catalog, objects, users, unattached }
    }

    /// Returns the objects that name a table or an index themselves.
    fn direct(&self, name: &str) -> impl Iterator<Item = &Object<'a>> {
        self.users
            .get(&name.to_ascii_lowercase())
            .into_iter()
            .flatten()
            .map(|at| &self.objects[*at])
    }

    /// Returns the objects that use a table, also through views.
    fn of(&self, table: &str) -> (Vec<&Object<'a>>, Sources) {
        let mut pending = vec![table.to_ascii_lowercase()];
        let mut found = BTreeSet::<usize>::new();
        let mut sources = Sources::new();
        while let Some(name) = pending.pop() {
            for &at in self.users.get(&name).into_iter().flatten() {
                if found.insert(at) && matches!(self.objects[at].kind, Kind::View) {
                    pending.push(self.objects[at].key.clone());
                }
            }
            sources.insert(name);
        }
        (found.into_iter().map(|at| &self.objects[at]).collect(), sources)
    }

    /// Whether a table may hold the data of a virtual table whose module isn't loaded.
    pub(super) fn may_be_shadow(&self, table: &str) -> bool {
        self.unattached.iter().any(|object| {
            !object.has_module(&STORING)
                && table.strip_prefix(&object.key).is_some_and(|rest| rest.starts_with('_'))
        })
    }

    /// Checks the rename of a table or of its column. SQLite updates all but full-text indexes.
    pub(super) fn check_rename(&self, table: &str, column: Option<&str>) -> Result<(), Error> {
        let (users, sources) = self.of(table);
        let broken = users.into_iter().find(|object| match (&object.kind, column) {
            (Kind::Index { content, .. }, None) => content.eq_ignore_ascii_case(table),
            (Kind::Index { .. }, Some(column)) => {
                object.uses_layout(&sources)
                    || object.uses(&column.to_ascii_lowercase(), &sources, self.catalog)
            }
            _ => false,
        });
        let problem = format!("would still use the old name `{}`", column.unwrap_or(table));
        broken.map_or(Ok(()), |object| Err(refusal(table, object, &problem)))
    }

    /// Checks that nothing needs these tables, except the triggers that are dropped with them.
    pub(super) fn check_drops(&self, tables: &BTreeSet<&String>) -> Result<(), Error> {
        for table in tables {
            let remaining = self.direct(table).find(|object| match &object.kind {
                Kind::Trigger { table } => !tables.contains(table),
                _ => true,
            });
            if let Some(object) = remaining {
                return Err(conflict(
                    table,
                    format!("the {} uses it; drop that first", object.title),
                ));
            }
        }
        Ok(())
    }

    /// Checks that no `INDEXED BY` names an index.
    pub(super) fn check_index_drop(&self, table: &str, index: &str) -> Result<(), Error> {
        let problem = format!("needs the index `{index}`, which would be dropped");
        self.direct(index).next().map_or(Ok(()), |object| Err(refusal(table, object, &problem)))
    }

    /// Checks a rebuild, and returns the guards for the problems that depend on rows.
    ///
    /// `moved` is the condition under which a row gets another rowid.
    pub(super) fn check_rebuild(
        &self,
        table: &str,
        old: &Definition<'_>,
        new: &Definition<'_>,
        converted: &[Converted<'_>],
        moved: Option<String>,
    ) -> Result<Vec<Change>, Error> {
        let (users, sources) = self.of(table);
        let mut guards = Vec::new();
        for &object in &users {
            if let Some(problem) = self.column_problem(object, table, &sources, old, new) {
                return Err(refusal(table, object, &problem));
            }

            // A full-text index doesn't compute with the values, but it has a copy of them.
            let is_index = matches!(object.kind, Kind::Index { .. });
            let uses_all = object.uses_layout(&sources);
            let reads = |column: &&Converted<'_>| {
                uses_all || object.interprets(&column.old.key, &sources, self.catalog)
            };
            for column in converted.iter().filter(reads) {
                if !is_index && column.affects(&object.tokens) {
                    let problem =
                        format!("would treat `{}` differently as {}", column.old.key, column.ty);
                    return Err(refusal(table, object, &problem));
                }
                guards.extend(column.guard(Attached(&object.title), is_index));
            }
        }

        if let Some(moved) = moved {
            let by_rowid = users.into_iter().filter(|object| {
                ROWID.iter().any(|name| object.uses(name, &sources, self.catalog))
            });
            for object in by_rowid.chain(&self.unattached) {
                let reason = "it may refer to the rowids of this table; drop it for this sync";
                let at_stake = rows_where(table, &moved, "rows whose rowid would change");
                guards.push(guard(Attached(&object.title), reason, at_stake));
            }
        }
        Ok(guards)
    }

    /// Returns the way in which dropped, moved or newly required columns would break an object.
    fn column_problem(
        &self,
        object: &Object<'_>,
        table: &str,
        sources: &Sources,
        old: &Definition<'_>,
        new: &Definition<'_>,
    ) -> Option<String> {
        let mut dropped = old.columns.iter().filter(|column| new.column(&column.key).is_none());
        if let Some(column) = dropped.find(|column| object.uses(&column.key, sources, self.catalog))
        {
            return Some(format!("uses the column `{}`, which would be dropped", column.key));
        }
        if object.uses_layout(sources) && layout(old) != layout(new) {
            return Some("relies on the number and order of the columns".to_owned());
        }

        let itself = Sources::from([table.to_ascii_lowercase()]);
        for listed in object.inserts(&itself).flatten() {
            let mut missing = new.required().filter(|column| !listed.contains(column));
            if let Some(column) = missing.find(|column| !old.required().any(|old| old == *column)) {
                return Some(format!("inserts rows without the required column `{column}`"));
            }
        }
        None
    }
}

/// Returns the name of each column, and whether it is generated. An `INSERT` without a column list
/// skips the generated ones.
fn layout(table: &Definition<'_>) -> Vec<(String, bool)> {
    let mut layout = Vec::new();
    for column in &table.columns {
        let is_generated = table.rule(&column.key, definition::Kind::Generated).is_some();
        layout.push((column.key.clone(), is_generated));
    }
    layout
}
