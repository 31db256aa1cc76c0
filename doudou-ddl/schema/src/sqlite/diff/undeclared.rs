//! Decides which rules of a table stay although no struct declares them.

use super::changes::{change, guard, removal};
use super::impact::{Converted, on_expression};
use super::write::indexes;
use crate::Program;
use crate::declared::names::KEPT_CHECK;
use crate::mysql::model::{IndexKind, Table};
use crate::plan::options::KeyKind;
use crate::plan::{AtStake, Change, Edit, Kept, Object, Options, Risk};
use crate::sqlite::NAMING;
use crate::sqlite::inspect::definition::{Definition, KEPT, Kind, Rule};
use crate::sqlite::tokens::{default_string, has, identifier, string};

/// The two states of a table, and the columns that differ.
pub(crate) struct Comparison<'a> {
    pub(crate) table: &'a Table,
    pub(crate) old: &'a Definition<'a>,
    /// The table as the struct declares it.
    pub(crate) new: &'a Definition<'a>,
    pub(super) converted: &'a [Converted<'a>],
    pub(crate) options: &'a Options,
}

/// The result for an unmanaged rule or index.
pub(super) enum Fate {
    /// The struct declares the same rule, or replaces it on purpose.
    Declared,
    /// It stays, unless these guards find rows.
    Kept(Vec<Change>),
    /// It cannot stay, for this reason.
    Lost(String),
}

impl Comparison<'_> {
    /// Adds the undeclared rules that stay to `clauses`, and records the others as changes.
    pub(super) fn carry_over(
        &self,
        clauses: &mut Vec<String>,
        changes: &mut Vec<Change>,
        notes: &mut Vec<String>,
    ) {
        let old = constraints(self.old);
        let new = constraints(self.new);
        let mut added = new.clone();
        added.retain(|new| !old.iter().any(|old| is_same(old, new)));

        let mut constraints_differ = !added.is_empty();
        let mut dropped = Vec::new();
        let mut marked_column = None;
        for rule in &self.old.rules {
            let (kind, name) = title(rule);
            let title = format!("{kind} {name}");
            let object = Object::Attached(&*title);

            if rule.is_unmanaged {
                let mut columns = self.new.columns.iter();
                let position = columns.position(|column| rule.inline.as_ref() == Some(&column.key));
                // The rules of a dropped column go with it.
                let is_of_dropped_column = rule.inline.is_some() && position.is_none();
                if !is_of_dropped_column && self.record(self.fate(rule, object), object, changes) {
                    notes.push(note(object));
                    add_unmanaged(clauses, rule, position, &mut marked_column);
                }
                continue;
            }

            // A struct's rules within a column are compared with that column.
            if rule.inline.is_some() || new.iter().any(|new| is_same(new, rule)) {
                continue;
            }

            // A struct once declared this rule.
            let is_edited = added.iter().any(|new| replaces(new, rule));
            if is_edited || !self.may_keep_former(rule) {
                constraints_differ = true;
                if !is_edited {
                    dropped.push(title);
                }
            } else if self.record(self.restriction(rule, object), object, changes) {
                clauses.push(sql(rule));
                notes.push(Kept::undeclared(kind, rule.name.as_ref().unwrap_or(&rule.sql)));
            }
        }

        if constraints_differ {
            changes.push(change(Object::Constraints, Edit::Constraints { dropped }, Risk::Rebuild));
        }
    }

    /// Whether a table constraint that the struct no longer declares may stay.
    fn may_keep_former(&self, rule: &Rule<'_>) -> bool {
        let uses = |name: &str| rule.columns.iter().any(|own| own.eq_ignore_ascii_case(name));
        let is_replaced = rule.kind == Kind::ForeignKey
            && self.options.replaces(&NAMING.parse(&self.table.name), KeyKind::Foreign, uses);
        let is_temporary = rule.name.as_ref().is_some_and(|name| name.starts_with(KEPT_CHECK));
        self.options.keep_undeclared
            && !is_replaced
            && !is_temporary
            && rule.kind != Kind::PrimaryKey
            && self.dropped(&rule.columns).is_none()
    }

    /// Returns whether the table keeps its rowids, or gets them.
    pub(crate) fn has_rowids(&self, changes: &mut Vec<Change>) -> bool {
        if self.old.has_rowids {
            return true;
        }
        let needs_rowids = self.table.primary_key.is_none()
            || self.table.columns.iter().any(|column| column.auto_increment);
        let fate = if needs_rowids {
            Fate::Lost("it needs a primary key without `auto`".to_owned())
        } else {
            Fate::Kept(Vec::new())
        };
        !self.record(fate, Object::Attached("option `WITHOUT ROWID`"), changes)
    }

    /// Adds the changes that a fate implies, and returns whether the object stays.
    pub(crate) fn record(
        &self,
        fate: Fate,
        object: Object<&str>,
        changes: &mut Vec<Change>,
    ) -> bool {
        match fate {
            Fate::Declared => {}
            Fate::Kept(_) if self.options.prune && !self.options.keep_undeclared => {
                changes.push(removal(object, "no struct declares it"));
            }
            Fate::Kept(guards) => {
                changes.extend(guards);
                return true;
            }
            Fate::Lost(reason) => changes.push(removal(object, reason)),
        }
        false
    }

    /// Returns the fate of something that uses these names, if one is a column that is dropped.
    pub(crate) fn dropped(&self, names: &[String]) -> Option<Fate> {
        let is_dropped =
            |name: &&String| self.old.column(name).is_some() && self.new.column(name).is_none();
        Some(Fate::Lost(format!("its column `{}` is dropped", names.iter().find(is_dropped)?)))
    }

    /// Returns the fate of an unmanaged rule.
    fn fate(&self, rule: &Rule<'_>, object: Object<&str>) -> Fate {
        if let Some(lost) = self.dropped(&rule.columns) {
            return lost;
        }
        let column = rule.inline.as_deref().unwrap_or_default();
        let declared = |kind| self.new.rule(column, kind).is_some();
        let field = self.table.columns.iter().find(|field| field.name.eq_ignore_ascii_case(column));
        let lost = |reason: &str| Fate::Lost(reason.to_owned());

        match rule.kind {
            Kind::Generated if declared(Kind::Generated) => Fate::Declared,
            Kind::Generated => lost("the field has no `#[dd(generated = …)]`"),
            Kind::NotNull if field.is_some_and(|field| field.nullable) => {
                lost("the field is an `Option`")
            }
            Kind::NotNull if rule.is_plain() => Fate::Declared,
            Kind::Collation if has(&rule.body, &["BINARY"]) => Fate::Declared,
            Kind::Collation if declared(Kind::Collation) && has(&rule.body, &["NOCASE"]) => {
                Fate::Declared
            }
            Kind::Collation
                if declared(Kind::Collation)
                    || field.is_some_and(|field| field.collation.is_some()) =>
            {
                lost("the field declares another collation")
            }
            Kind::Default
                if is_null(rule)
                    || [Kind::Default, Kind::Generated, Kind::PrimaryKey]
                        .into_iter()
                        .any(declared) =>
            {
                Fate::Declared
            }
            Kind::Default => Fate::Kept(self.default_guard(rule, object).into_iter().collect()),
            Kind::PrimaryKey if !rule.is_plain() => {
                lost("a struct's key has no conflict clause and no collation of its own")
            }
            Kind::PrimaryKey if has(&rule.body, &["AUTOINCREMENT"]) && !self.is_auto(rule) => {
                lost("without `auto`, the ids of deleted rows would be used again")
            }
            Kind::PrimaryKey | Kind::Unique if rule.is_plain() && self.is_unique(&rule.columns) => {
                Fate::Declared
            }
            Kind::ForeignKey => self.foreign_key(rule),
            _ => self.restriction(rule, object),
        }
    }

    /// Returns the fate of a rule that nothing replaces.
    fn restriction(&self, rule: &Rule<'_>, object: Object<&str>) -> Fate {
        if rule.kind != Kind::Check {
            return Fate::Kept(Vec::new());
        }
        let mut checks = self.new.rules.iter().filter(|new| new.kind == Kind::Check);
        if rule.is_unmanaged && checks.any(|new| new.condition() == rule.condition()) {
            return Fate::Declared;
        }
        on_expression(self.converted, object, &rule.body).map_or_else(Fate::Lost, Fate::Kept)
    }

    /// Returns the fate of an unmanaged foreign key. It stays unless the struct declares one on the
    /// same columns and to the same table.
    fn foreign_key(&self, rule: &Rule<'_>) -> Fate {
        let mut keys = self.new.rules.iter().filter(|new| new.kind == Kind::ForeignKey);
        let Some(new) =
            keys.find(|new| (&new.columns, new.parent()) == (&rule.columns, rule.parent()))
        else {
            return Fate::Kept(Vec::new());
        };
        let lacks =
            |event| rule.action(event).is_some_and(|action| Some(action) != new.action(event));
        // Keeping both would not help: the stricter key would always decide.
        if rule.is_deferred() {
            Fate::Lost("the struct's `references` replaces it, and is not deferred".to_owned())
        } else if lacks("DELETE") || lacks("UPDATE") {
            Fate::Lost("the struct's `references` replaces it, with other actions".to_owned())
        } else {
            Fate::Declared
        }
    }

    /// Returns a change that is refused unless a default has the stored form of the new type.
    fn default_guard(&self, rule: &Rule<'_>, object: Object<&str>) -> Option<Change> {
        let column =
            self.converted.iter().find(|column| Some(&column.old.key) == rule.inline.as_ref())?;
        let name = identifier(&column.old.key);
        let conversion = &column.conversion;

        // The default takes the place of the column, so that the column's conversion applies to it.
        let written = &rule.sql["DEFAULT".len()..];
        let default =
            default_string(written).map_or_else(|| written.to_owned(), |text| string(&text));
        let value = &conversion.value;
        let invalid = &conversion.invalid;
        let query = format!(
            "SELECT count(*) FROM (SELECT {default} AS {name}) WHERE {invalid} \
             OR {value} <> {name} AND (typeof({value}) = 'blob' OR CAST({value} AS TEXT) <> CAST({name} AS TEXT))"
        );
        let at_stake = AtStake::new(query, "defaults that do not fit the type");
        Some(guard(object, "declare it with `#[dd(default = …)]`", Some(at_stake)))
    }

    /// Whether the struct declares `auto` on a key's columns: only those get an inline primary key.
    fn is_auto(&self, key: &Rule<'_>) -> bool {
        key.columns.iter().all(|name| self.new.rule(name, Kind::PrimaryKey).is_some())
    }

    /// Whether the struct declares a key or a unique index on exactly these columns.
    fn is_unique(&self, columns: &[String]) -> bool {
        let indexes = indexes(self.table);
        let unique = indexes.iter().filter(|index| index.kind == IndexKind::Unique);
        unique.chain(&self.table.primary_key).any(|index| {
            index.parts.len() == columns.len()
                && index.parts.iter().all(|part| part.prefix.is_none())
                && columns
                    .iter()
                    .all(|column| index.columns().any(|own| own.eq_ignore_ascii_case(column)))
        })
    }
}

/// Returns the table constraints that a struct declares or once declared.
fn constraints<'a>(table: &'a Definition<'a>) -> Vec<&'a Rule<'a>> {
    table.rules.iter().filter(|rule| rule.inline.is_none() && !rule.is_unmanaged).collect()
}

/// Writes an unmanaged rule into the clauses of the new table, behind the mark [`KEPT`].
///
/// `position` is that of the column whose definition has the rule. A column needs the mark only
/// once, so `marked_column` remembers the last one that got it.
fn add_unmanaged(
    clauses: &mut Vec<String>,
    rule: &Rule<'_>,
    position: Option<usize>,
    marked_column: &mut Option<usize>,
) {
    // The struct decides the primary key, so the old one stays only as a unique constraint.
    if rule.kind == Kind::PrimaryKey {
        let columns: Vec<_> = rule.columns.iter().map(|column| identifier(column)).collect();
        clauses.push(format!("{KEPT} UNIQUE ({})", columns.join(", ")));
        return;
    }
    let Some(at) = position else {
        clauses.push(format!("{KEPT} {}", sql(rule)));
        return;
    };
    if *marked_column != Some(at) {
        clauses[at] += &format!(" {KEPT}");
        *marked_column = Some(at);
    }
    clauses[at] += &format!(" {}", sql(rule));
}

fn is_same(one: &Rule<'_>, other: &Rule<'_>) -> bool {
    one.name == other.name && one.body == other.body
}

/// Whether a newly declared constraint is an edit of one that is no longer declared.
fn replaces(new: &Rule<'_>, old: &Rule<'_>) -> bool {
    let names = new.name.as_ref().zip(old.name.as_ref());
    let has_same_name = names.is_some_and(|(new, old)| new.eq_ignore_ascii_case(old));
    let has_same_columns = new.columns.len() == old.columns.len()
        && new.columns.iter().all(|column| old.columns.contains(column));
    // Columns can have several checks, so they don't identify a check that has a name.
    let is_named_check = old.kind == Kind::Check && old.name.is_some();
    new.body == old.body
        || has_same_name
        || (new.kind == old.kind && has_same_columns && !is_named_check)
}

fn is_null(default: &Rule<'_>) -> bool {
    default.body.len() == 2 && has(&default.body, &["NULL"])
}

fn sql(rule: &Rule<'_>) -> String {
    let name = rule.name.as_ref().map(|name| format!("CONSTRAINT {} ", identifier(name)));
    name.unwrap_or_default() + &rule.sql
}

/// Returns the kind of a rule, and its name or text with its column.
pub(super) fn title(rule: &Rule<'_>) -> (&'static str, String) {
    let kind = match rule.kind {
        Kind::PrimaryKey => "primary key",
        Kind::Unique => "unique constraint",
        Kind::ForeignKey => "foreign key",
        Kind::Check => "check",
        Kind::NotNull => "constraint",
        Kind::Default => "default",
        Kind::Collation => "collation",
        Kind::Generated => "expression",
    };
    let column = rule.inline.as_ref().map_or_default(|column| format!(" of `{column}`"));
    (kind, format!("`{}`{column}", rule.name.as_ref().unwrap_or(&rule.sql)))
}

/// Returns the note for an unmanaged rule or index that stays.
pub(super) fn note(object: Object<&str>) -> String {
    format!("no struct declares the {object}; `{Program} sync --prune` would drop it")
}
