//! Finds the changes of a plan that destroy what a `fill` still reads, in any table.
//!
//! The statements of a pass run before its backfills, so such a change must wait for a later pass.
//! What `bridge` has left out already, such as an input of the table's own trigger, doesn't get here.

use super::{Pass, Survey, TableStatements};
use crate::naming::TableKey;

use crate::declared::{Column, Table};
use crate::plan::{Allow, Change, Edit, Object, Risk};
use crate::release::Release;
use crate::release::bridge::Late;
use crate::release::model::expression::mentions;
use crate::release::model::reads::Reads;
use crate::release::model::transition::{Action, Stage};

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
            let mut add = |column, sql, need| {
                let reads = Reads::new(sql, [&own.name, &actual.name], &facts.code);
                readers.push(Reader { own, column, sql, reads, need });
            };
            for field in &own.columns {
                if let Some(sql) = &field.fill
                    && let Some(need) = self.need_of_backfill(survey, own, actual, field)
                {
                    add(&field.name, sql, need);
                }
            }
            for transition in facts.transitions_of(own, actual) {
                if !transition.is_fill()
                    || !transition.has_trigger
                    || transition.stage != Stage::Open
                {
                    continue;
                }
                let mut tasks = survey.bridge.tasks.iter();
                let ends = tasks.any(|task| task.transition.number == transition.number);
                let need = if ends { Need::EndingTrigger } else { Need::LastingTrigger };
                // The field may have lost its `fill` since.
                let declared = own.column(&transition.target).and_then(|field| field.fill.as_ref());
                let recorded = facts.records.declarations(own);
                let recorded = recorded.filter_map(|used| used.fills.get(&transition.target));
                if let Some(sql) = declared.or(recorded.last()) {
                    add(&transition.target, sql, need);
                }
            }
        }
        readers
    }

    fn need_of_backfill(
        &self,
        survey: &Survey,
        own: &Table,
        actual: &Table,
        field: &Column,
    ) -> Option<Need> {
        let keys = [own, actual].map(|table| survey.naming().of(table));
        let mut tasks = survey.bridge.tasks.iter().filter(|task| keys.contains(&task.key));
        let has_tasks = tasks.clone().next().is_some();
        if tasks.any(|task| {
            matches!(task.action, Action::Fill(_)) && task.transition.target == field.name
        }) {
            return Some(Need::Backfill);
        }
        let is_filled =
            |key: &TableKey| self.learned.filled.contains(&(key.clone(), field.name.clone()));
        let planned = keys.iter().find_map(|key| survey.planned(key))?.column(&field.name);
        let stored =
            actual.column(&field.name).or_else(|| actual.column(field.renamed_from.as_ref()?));
        match (stored, planned) {
            // The table first ends an earlier transition.
            (None, None) if has_tasks => Some(Need::Backfill),
            (Some(old), Some(new)) if old.nullable && !field.nullable => {
                let has_run = keys.iter().any(is_filled);
                (has_run && !new.nullable || has_tasks).then_some(Need::Repeat)
            }
            _ => None,
        }
    }

    /// Adds the changes of a pass that must wait to `learned`. Returns whether there are new ones.
    pub(crate) fn learn_order(&mut self, pass: &Pass) -> bool {
        let readers = self.readers(&pass.survey);
        if readers.is_empty() {
            return false;
        }
        let changed_tables = TableStatements::all(pass);
        let before = self.learned.late.clone();
        let Late { table_drops, columns, partitions, values, names, tables } =
            &mut self.learned.late;
        let own_name =
            |actual: &Table| Some(pass.survey.naming().of(struct_of(&pass.survey, actual)?));
        let mut loses_values = false;
        for Clash { reader, actual, destroyed, .. } in clashes(pass, &changed_tables, &readers) {
            let field = |name: &str| Some((own_name(actual)?, name.to_owned()));
            match destroyed {
                // No later pass of this sync would be any better.
                _ if reader.need == Need::LastingTrigger => {}
                Destroyed::Table => *table_drops = true,
                Destroyed::Partitions => partitions.extend(own_name(actual)),
                Destroyed::Column(name) => {
                    columns.extend(field(name));
                    let inputs = renamed_inputs(&pass.survey, actual, name);
                    names.extend(inputs.into_iter().filter_map(field));
                }
                Destroyed::TableName => tables.extend(own_name(actual)),
                Destroyed::ColumnName { new, .. } => names.extend(field(new)),
                Destroyed::Label { column, .. } => values.extend(field(column)),
                Destroyed::Values(_) => loses_values = true,
            }
        }
        // All lossy conversions wait together, because a foreign key may join their columns.
        for changed_table in changed_tables.iter().filter(|_| loses_values) {
            let table = pass.survey.facts.existing(&changed_table.key).and_then(own_name);
            for destroyed in changed_table.changes(&pass.plan).filter_map(Destroyed::by) {
                if let (Some(table), Destroyed::Values(name)) = (&table, destroyed) {
                    values.insert((table.clone(), name.to_owned()));
                }
            }
        }
        self.learned.late != before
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

fn struct_of<'a>(survey: &'a Survey, actual: &Table) -> Option<&'a Table> {
    let is_its =
        |own: &&Table| survey.facts.table_of(own).is_some_and(|its| std::ptr::eq(its, actual));
    survey.facts.wanted.iter().find(is_its)
}

/// Returns each change of a pass that destroys what one of the `readers` needs.
pub(crate) fn clashes<'a>(
    pass: &'a Pass,
    changed_tables: &'a [TableStatements],
    readers: &'a [Reader<'a>],
) -> Vec<Clash<'a>> {
    let mut found = Vec::new();
    for changed_table in changed_tables.iter().filter(|_| !readers.is_empty()) {
        let Some(actual) = pass.survey.facts.existing(&changed_table.key) else { continue };
        let table = TableWithReaders { actual, planned: changed_table.planned.as_ref(), readers };
        let is_atomic = pass.survey.facts.kind.alters_by_copy();
        for change in changed_table.changes(&pass.plan) {
            let Some(destroyed) = Destroyed::by(change) else { continue };
            let needs = |reader: &&Reader<'_>| table.is_needed(reader, destroyed, is_atomic);
            found.extend(readers.iter().filter(needs).map(|reader| Clash {
                reader,
                actual,
                change,
                destroyed,
            }));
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
        let Self { actual, planned, readers } = *self;
        let Reader { reads, need, .. } = reader;
        let new_name = planned.map_or(&*actual.name, |table| &table.name);
        let table = [&*actual.name, new_name];
        let is_own = reads.is_owner(&actual.name);
        let has_column = |name: &str| planned.is_some_and(|table| table.column(name).is_some());
        let reads_values = |name: &str| {
            let former = planned.and_then(|table| table.column(name)?.renamed_from.as_deref());
            let mut names = former.into_iter().chain([name]);
            *need == Need::Backfill
                && !(is_own && reader.column == name)
                && names.any(|name| reads.may_read_column(actual, new_name, name))
        };
        match destroyed {
            Destroyed::Table | Destroyed::Partitions => reads.may_read_table(actual),
            Destroyed::Column(name) => {
                let is_safe = match need {
                    Need::Backfill => false,
                    Need::Repeat => is_own && is_atomic,
                    Need::EndingTrigger | Need::LastingTrigger => is_own,
                };
                // A planner may drop a generated column to add it again.
                !is_safe && !has_column(name) && reads.may_read_column(actual, new_name, name)
            }
            Destroyed::Values(name) => reads_values(name),
            Destroyed::TableName => {
                reads.names_table(&actual.name)
                    && !readers.iter().any(|other| other.reads.names_table(new_name))
            }
            Destroyed::ColumnName { old, new } => {
                let has_new = |other: &Reader<'_>| {
                    other.reads.names_column(table, new)
                        || other.reads.is_owner(&actual.name) && other.column == new
                };
                reads.names_column(table, old) && !has_column(old) && !readers.iter().any(has_new)
            }
            Destroyed::Label { column, old, new } => {
                let quotes = |label| reader.sql.contains(&format!("'{label}'"));
                reads_values(column) && quotes(old) && !quotes(new)
            }
        }
    }
}
