//! Finds the changes of a plan that destroy what a `fill` still reads, in any table.
//!
//! The statements of a pass run before its backfills, so such a change must wait for a later pass.
//! What `bridge` has left out already, such as an input of the table's own trigger, doesn't get here.

use super::{Pass, Survey, TableStatements};
use crate::declared::{Column, Table};
use crate::naming::TableKey;
use crate::plan::{Allow, Change, Edit, Object, Risk};
use crate::release::Release;
use crate::release::bridge::Late;
use crate::release::model::expression::mentions;
use crate::release::model::reads::Reads;
use crate::release::model::transition::{Action, Stage, Transition};

/// The table, column, name or values that a change takes away.
#[derive(Clone, Copy)]
enum Destroyed<'a> {
    Table,
    Partitions,
    TableName,
    Column(&'a str),
    ColumnName {
        old: &'a str,
        new: &'a str,
    },
    /// Some values of a column.
    Values(&'a str),
    Label {
        column: &'a str,
        old: &'a str,
        new: &'a str,
    },
}

impl<'a> Destroyed<'a> {
    /// Returns `None` if the change takes nothing away that a `fill` could read.
    fn by(change: &'a Change) -> Option<Self> {
        // A narrower type may respell values that the count takes for equal, as `1.5000` and `1.50`.
        let has_rows = change.at_stake.as_ref().is_none_or(|stake| stake.rows != Some(0));
        let loses_values =
            change.allow == Some(Allow::DataLoss) && (has_rows || change.risk == Risk::LosesData);
        Some(match (change.object(), &change.edit) {
            (Object::Table, Edit::Drop(_)) => Self::Table,
            (Object::Table, Edit::Rename { .. }) => Self::TableName,
            (Object::Partitions, _) if change.allow.is_some() => Self::Partitions,
            (Object::Column(name), Edit::Drop(_)) => Self::Column(name),
            (Object::Column(new), Edit::Rename { from }) => Self::ColumnName { old: from, new },
            (Object::Column(column), Edit::Relabel { from, to }) => {
                Self::Label { column, old: from, new: to }
            }
            (Object::Column(name), _) if loses_values => Self::Values(name),
            _ => return None,
        })
    }
}

/// The reason why a `fill` may still be evaluated.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Need {
    /// Its backfill is due.
    Backfill,
    /// This pass makes its column required. A sync that is killed before that repeats the backfill.
    Repeat,
    /// Its trigger exists until the tasks of this pass have run.
    EndingTrigger,
    /// Its trigger serves another version.
    LastingTrigger,
}

/// A `fill` that may still be evaluated.
pub(crate) struct Reader<'a> {
    pub(crate) own: &'a Table,
    pub(crate) column: &'a str,
    sql: &'a str,
    reads: Reads,
    need: Need,
}

/// A change that would come before a reader.
pub(crate) struct Clash<'a> {
    pub(crate) reader: &'a Reader<'a>,
    pub(crate) actual: &'a Table,
    pub(crate) change: &'a Change,
    destroyed: Destroyed<'a>,
}

impl Clash<'_> {
    /// Whether it gives wrong values or failing writes, even if the sync isn't killed.
    pub(crate) fn is_certain(&self) -> bool {
        matches!(self.reader.need, Need::Backfill | Need::LastingTrigger)
    }
}

impl Release {
    /// Returns the `fill`s that may be evaluated after the statements of a pass.
    pub(crate) fn readers<'a>(&self, survey: &'a Survey) -> Vec<Reader<'a>> {
        let facts = &survey.facts;
        let mut readers = Vec::new();
        for own in &facts.wanted {
            let Some(actual) = facts.table_of(own) else { continue };
            let names = [&*own.name, &*actual.name];

            // A backfill evaluates the `fill` of a field.
            for field in &own.columns {
                if let Some(sql) = &field.fill
                    && let Some(need) = self.need_of_backfill(survey, own, actual, field)
                {
                    let reads = Reads::new(sql, names, &facts.code);
                    readers.push(Reader { own, column: &field.name, sql, reads, need });
                }
            }

            // A trigger evaluates one on each write.
            for transition in facts.transitions_of(own, actual) {
                if let Some(need) = need_of_trigger(survey, transition)
                    && let Some(sql) = last_known_fill(survey, own, &transition.target)
                {
                    let reads = Reads::new(sql, names, &facts.code);
                    readers.push(Reader { own, column: &transition.target, sql, reads, need });
                }
            }
        }
        readers
    }

    /// Returns the reason why a backfill may still evaluate the `fill` of `field`, if there is one.
    fn need_of_backfill(
        &self,
        survey: &Survey,
        own: &Table,
        actual: &Table,
        field: &Column,
    ) -> Option<Need> {
        // During a table's rename, its tasks and its plan may have either name.
        let keys = [own, actual].map(|table| survey.naming().of(table));
        let tasks: Vec<_> =
            survey.bridge.tasks.iter().filter(|task| keys.contains(&task.key)).collect();
        let has_tasks = !tasks.is_empty();
        let is_due = tasks.iter().any(|task| {
            matches!(task.action, Action::Fill(_)) && task.transition.target == field.name
        });
        if is_due {
            return Some(Need::Backfill);
        }

        let planned = keys.iter().find_map(|key| survey.planned(key))?.column(&field.name);
        let stored =
            actual.column(&field.name).or_else(|| actual.column(field.renamed_from.as_ref()?));
        match (stored, planned) {
            // The column is added by a later pass, because the table first ends an earlier transition.
            (None, None) if has_tasks => Some(Need::Backfill),
            // The column has yet to become required.
            (Some(old), Some(new)) if old.nullable && !field.nullable => {
                let has_run = keys
                    .iter()
                    .any(|key| self.learned.filled.contains(&(key.clone(), field.name.clone())));
                let becomes_required_now = has_run && !new.nullable;
                if becomes_required_now || has_tasks { Some(Need::Repeat) } else { None }
            }
            _ => None,
        }
    }

    /// Adds the changes of a pass that must wait to `learned`. Returns whether there are new ones.
    pub(crate) fn learn_order(&mut self, pass: &Pass) -> bool {
        let survey = &pass.survey;
        let readers = self.readers(survey);
        if readers.is_empty() {
            return false;
        }
        let changed_tables = TableStatements::all(pass);
        let before = self.learned.late.clone();
        let late = &mut self.learned.late;

        let mut loses_values = false;
        for Clash { reader, actual, destroyed, .. } in clashes(pass, &changed_tables, &readers) {
            // That trigger outlasts this sync, so no later pass would be any better. The check
            // `destroyed-source` refuses the change.
            if reader.need == Need::LastingTrigger {
                continue;
            }

            // `Late` knows a table by the name of its struct. A dropped table has none.
            let table = struct_key(survey, actual);
            let field = |name: &str| Some((table.clone()?, name.to_owned()));
            match destroyed {
                Destroyed::Table => late.table_drops = true,
                Destroyed::Partitions => late.partitions.extend(table),
                Destroyed::Column(name) => {
                    late.columns.extend(field(name));
                    // A generated column that stays needs its inputs under their present names.
                    let inputs = renamed_inputs(survey, actual, name);
                    late.names.extend(inputs.into_iter().filter_map(field));
                }
                Destroyed::TableName => late.tables.extend(table),
                Destroyed::ColumnName { new, .. } => late.names.extend(field(new)),
                Destroyed::Label { column, .. } => late.values.extend(field(column)),
                Destroyed::Values(_) => loses_values = true,
            }
        }

        // All lossy conversions wait together, because a foreign key may join their columns.
        if loses_values {
            postpone_lossy_conversions(pass, &changed_tables, late);
        }
        *late != before
    }
}

/// Returns the reason why the trigger of a transition evaluates a `fill`, if it has such a trigger.
fn need_of_trigger(survey: &Survey, transition: &Transition) -> Option<Need> {
    let has_fill_trigger =
        transition.is_fill() && transition.has_trigger && transition.stage == Stage::Open;
    if !has_fill_trigger {
        return None;
    }
    let has_task =
        survey.bridge.tasks.iter().any(|task| task.transition.number == transition.number);
    Some(if has_task { Need::EndingTrigger } else { Need::LastingTrigger })
}

/// Returns the `fill` of a column of the struct `own`. The field may have lost it since its trigger
/// was created, and then the last record that has one counts.
fn last_known_fill<'a>(survey: &'a Survey, own: &'a Table, column: &str) -> Option<&'a String> {
    let declared = own.column(column).and_then(|field| field.fill.as_ref());
    let declarations = survey.facts.records.declarations(own);
    let recorded = declarations.filter_map(|used| used.fills.get(column)).last();
    declared.or(recorded)
}

/// Adds to `late` each column that loses values in a pass.
fn postpone_lossy_conversions(pass: &Pass, changed_tables: &[TableStatements], late: &mut Late) {
    for changed_table in changed_tables {
        let Some(actual) = pass.survey.facts.existing(&changed_table.key) else { continue };
        let Some(table) = struct_key(&pass.survey, actual) else { continue };
        for change in changed_table.changes(&pass.plan) {
            if let Some(Destroyed::Values(name)) = Destroyed::by(change) {
                late.values.insert((table.clone(), name.to_owned()));
            }
        }
    }
}

/// Returns the fields that rename an input of the generated column `name`.
fn renamed_inputs<'a>(survey: &'a Survey, actual: &Table, name: &str) -> Vec<&'a str> {
    let Some(generated) = actual.column(name).and_then(|column| column.generated.as_ref()) else {
        return Vec::new();
    };
    let fields = struct_of(survey, actual).into_iter().flat_map(|own| &own.columns);
    let is_input = |field: &&Column| {
        actual.column(&field.name).is_none()
            && field.renamed_from.as_ref().is_some_and(|old| mentions(&generated.expression, old))
    };
    fields.filter(is_input).map(|field| &*field.name).collect()
}

/// Returns the struct of an existing table, which must be one of the survey's own values.
fn struct_of<'a>(survey: &'a Survey, actual: &Table) -> Option<&'a Table> {
    let facts = &survey.facts;
    facts.wanted.iter().find(|own| facts.table_of(own).is_some_and(|its| std::ptr::eq(its, actual)))
}

/// Returns the key that the struct of an existing table gives it.
fn struct_key(survey: &Survey, actual: &Table) -> Option<TableKey> {
    struct_of(survey, actual).map(|own| survey.naming().of(own))
}

/// Returns each change of a pass that destroys what one of the `readers` needs.
pub(crate) fn clashes<'a>(
    pass: &'a Pass,
    changed_tables: &'a [TableStatements],
    readers: &'a [Reader<'a>],
) -> Vec<Clash<'a>> {
    let mut found = Vec::new();
    if readers.is_empty() {
        return found;
    }

    let is_atomic = pass.survey.facts.kind.alters_by_copy();
    for changed_table in changed_tables {
        let Some(actual) = pass.survey.facts.existing(&changed_table.key) else { continue };
        let table = TableWithReaders { actual, planned: changed_table.planned.as_ref(), readers };
        for change in changed_table.changes(&pass.plan) {
            let Some(destroyed) = Destroyed::by(change) else { continue };
            for reader in readers {
                if table.is_needed(reader, destroyed, is_atomic) {
                    found.push(Clash { reader, actual, change, destroyed });
                }
            }
        }
    }
    found
}

/// A table that a plan changes, with the `fill` expressions that may read it.
struct TableWithReaders<'a> {
    actual: &'a Table,
    /// `None` if it is dropped.
    planned: Option<&'a Table>,
    readers: &'a [Reader<'a>],
}

impl TableWithReaders<'_> {
    /// Whether a reader needs what is destroyed. `is_atomic` says that one statement makes all
    /// changes of a table.
    ///
    /// A rename comes first if any `fill` has the new name, because that one would fail otherwise.
    fn is_needed(&self, reader: &Reader<'_>, destroyed: Destroyed<'_>, is_atomic: bool) -> bool {
        let Self { actual, readers, .. } = *self;
        let Reader { reads, need, .. } = reader;
        let new_name = self.new_name();
        match destroyed {
            Destroyed::Table | Destroyed::Partitions => reads.may_read_table(actual),
            Destroyed::Column(name) => {
                let is_own_table = reads.is_owner(&actual.name);
                let is_safe = match need {
                    Need::Backfill => false,
                    // The same statement drops this column and makes the filled one required.
                    Need::Repeat => is_own_table && is_atomic,
                    // `bridge` has kept the inputs that the table's own trigger needs.
                    Need::EndingTrigger | Need::LastingTrigger => is_own_table,
                };
                // A planner may drop a generated column to add it again.
                !is_safe && !self.will_have(name) && reads.may_read_column(actual, new_name, name)
            }
            Destroyed::Values(name) => self.backfill_reads(reader, name),
            Destroyed::TableName => {
                reads.names_table(&actual.name)
                    && !readers.iter().any(|other| other.reads.names_table(new_name))
            }
            Destroyed::ColumnName { old, new } => {
                let table_names = [&*actual.name, new_name];
                let is_new_name_used = readers.iter().any(|other| {
                    other.reads.names_column(table_names, new)
                        || other.reads.is_owner(&actual.name) && other.column == new
                });
                reads.names_column(table_names, old) && !self.will_have(old) && !is_new_name_used
            }
            Destroyed::Label { column, old, new } => {
                let quotes_only_old_label = reader.sql.contains(&format!("'{old}'"))
                    && !reader.sql.contains(&format!("'{new}'"));
                quotes_only_old_label && self.backfill_reads(reader, column)
            }
        }
    }

    /// Returns the name of the table after the plan. A dropped table keeps its present one.
    fn new_name(&self) -> &str {
        &self.planned.unwrap_or(self.actual).name
    }

    /// Whether the table has a column with this name after the plan.
    fn will_have(&self, column: &str) -> bool {
        self.planned.is_some_and(|table| table.column(column).is_some())
    }

    /// Whether the reader is a due backfill that may read a column, under its new or its former
    /// name. The column that it fills doesn't count.
    fn backfill_reads(&self, reader: &Reader<'_>, column: &str) -> bool {
        let is_filled_column = reader.reads.is_owner(&self.actual.name) && reader.column == column;
        if reader.need != Need::Backfill || is_filled_column {
            return false;
        }
        let former = self.planned.and_then(|table| table.column(column)?.renamed_from.as_deref());
        let mut names = former.into_iter().chain([column]);
        names.any(|name| reader.reads.may_read_column(self.actual, self.new_name(), name))
    }
}
