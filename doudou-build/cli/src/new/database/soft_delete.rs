//! Finds the attributes with which the ORM follows another program's soft deletes.
//!
//! A name only suggests a column. Its default, its rows or an option must show which value means a
//! live row, because a wrong guess serves the deleted rows and hides the others.

use doudou_ddl::parse::bindings::{Mark, copied_key};
use doudou_schema::declared::{Column, IndexKind, Table, Type};
use doudou_schema::reverse::Sampled;

use super::choices;
use super::conventions::{
    DELETED, FLAG, Recogniser, TIME, TimeForm, UPDATED, is_date_and_time, is_generated_or_key,
    is_named, place, unit,
};
use super::findings;
use super::name;
use crate::outcome::{Failure, Result, failure};
use crate::output;

const ZERO: Mark = Mark::Number(0);
const ONE: Mark = Mark::Number(1);

/// An attribute for a column that a soft delete writes.
pub(super) struct Marker {
    /// The position of the column in its table.
    pub(super) position: usize,
    /// The text within `#[dd(…)]`.
    items: String,
    /// Whether it is `deleted`, and not `set_on_delete`.
    pub(super) is_deleted: bool,
    /// The value that a delete writes.
    written: Mark,
}

impl Marker {
    fn deleted(table: &Table, position: usize, marks: Marks) -> Self {
        let Marks { written, live } = marks;
        let column = &table.columns[position];
        let items = match (&column.ty, written, live) {
            (Type::Bool, ONE, ZERO) if !column.nullable => "deleted".to_owned(),
            (Type::DateTime | Type::Instant, ..) => "deleted".to_owned(),
            _ if live == written.usual_live() => format!("deleted = {written}"),
            _ => format!("deleted = {written}, live = {live}"),
        };
        Self { position, items, is_deleted: true, written }
    }

    pub(super) fn set_on_delete(position: usize, written: Mark) -> Self {
        let value = if written == Mark::Time { String::new() } else { format!(" = {written}") };
        Self { position, items: format!("set_on_delete{value}"), is_deleted: false, written }
    }

    pub(super) fn attribute(&self) -> String {
        format!("#[dd({})]", self.items)
    }

    pub(super) fn report(&self, table: &Table) {
        let place = place(table, &table.columns[self.position]);
        let role = if self.is_deleted { "Soft delete" } else { "Update time" };
        findings::fact(format!("{role} {place}: {}", self.attribute()));
    }

    /// Whether the delete writes a time without a zone, as a text or as a date and time.
    fn writes_time_without_zone(&self, table: &Table) -> bool {
        let is_text_time = self.written == Mark::Time && table.columns[self.position].is_text();
        is_text_time || deletes_without_zone(table, self.position)
    }
}

/// The values of a column that marks deleted rows.
#[derive(Clone, Copy)]
struct Marks {
    /// The value that a delete writes.
    written: Mark,
    /// The value of rows that aren't deleted.
    live: Mark,
}

/// The positions of the columns that may mark deleted rows.
pub(super) struct Candidates {
    /// The columns that `--deleted` names.
    pub(super) chosen: Vec<usize>,
    /// The other columns that have a usual name, or a value in `--live`.
    pub(super) usual: Vec<usize>,
}

impl Candidates {
    /// Returns the chosen columns, or else the usual ones.
    pub(super) fn preferred(&self) -> &[usize] {
        if self.chosen.is_empty() { &self.usual } else { &self.chosen }
    }

    /// Returns the error that asks the user to choose one of the columns.
    fn ambiguity(&self, table: &Table) -> Failure {
        let columns = self.preferred().iter().map(|&position| &table.columns[position]);
        let names = output::list(columns.map(|column| format!("`{}`", column.name)));
        failure!("each of {names} may mark soft-deleted rows; choose one with --deleted")
    }
}

/// The positions of the columns that mark deleted rows.
struct MarkerColumns {
    /// The flag or the time that decides whether a row is deleted.
    deciding: usize,
    /// The time of deletion, if the table has one in addition to a flag.
    time: Option<usize>,
}

/// Whether a soft delete writes a time without a zone, given the position of a column that it writes.
pub(super) fn deletes_without_zone(table: &Table, marker: usize) -> bool {
    let touched = table.columns.iter().filter(|column| column.is_touched());
    touched.chain([&table.columns[marker]]).any(|column| column.ty == Type::DateTime)
}

pub(super) fn warn_of_marker(table: &Table, reason: &Failure) {
    let table = &table.name;
    findings::warning(format!("the struct of `{table}` has no soft delete: {}", reason.message));
}

/// Whether the name suggests a time of deletion, as `deleted_at` does, and not a flag.
fn names_time(column: &Column) -> bool {
    !is_named(column, DELETED, FLAG) && is_named(column, DELETED, TIME)
}

/// Whether a unique index has the column, so that deleted rows need different values or NULL.
fn is_in_unique_index(table: &Table, column: &Column) -> bool {
    let mut unique = table.indexes.iter().filter(|index| index.kind == IndexKind::Unique);
    unique.any(|index| index.columns().any(|indexed| indexed == column.name))
}

/// Whether a sampled value equals `mark`, which is a number or NULL.
fn has_value(sampled: &Sampled, mark: Mark) -> bool {
    sampled.value.as_deref().unwrap_or("null") == mark.to_string()
}

/// Counts the rows of a sample whose value passes a test.
fn count_rows(sample: &[Sampled], test: impl Fn(&Sampled) -> bool) -> u64 {
    sample.iter().filter(|sampled| test(sampled)).map(|sampled| sampled.rows).sum()
}

fn count_rows_with(sample: &[Sampled], mark: Mark) -> u64 {
    count_rows(sample, |sampled| has_value(sampled, mark))
}

/// Whether the ORM takes a sampled value for that of a live row.
fn is_live(sampled: &Sampled, live: Mark) -> bool {
    has_value(sampled, live) || (live == Mark::Null && has_value(sampled, ZERO))
}

/// Returns the value that a plain flag has in deleted rows.
fn opposite_of(live: Mark) -> Mark {
    if live == ONE { ZERO } else { ONE }
}

/// Returns the value of live rows, if the default or the sample of a flag shows it.
fn infer_live(table: &Table, column: &Column, sample: &[Sampled]) -> Option<Mark> {
    let nulls = count_rows_with(sample, Mark::Null);
    let zeros = count_rows_with(sample, ZERO);
    let ones = count_rows_with(sample, ONE);
    // Such an index ignores rows with NULL, so they aren't the live ones.
    let is_unique = is_in_unique_index(table, column);

    // A default of 0 or 1 decides, unless the rows contradict it.
    if column.has_default() {
        return match Mark::default_of(column) {
            Some(ZERO) if nulls <= zeros || is_unique => Some(ZERO),
            Some(ONE) if zeros <= ones => Some(ONE),
            _ => None,
        };
    }

    // Otherwise the more frequent of 0 and NULL is live, if together they outnumber 1.
    let mut values = sample.iter().filter_map(|sampled| sampled.value.as_deref());
    let has_words = values.any(|value| value.parse::<i128>().is_err());
    if has_words || zeros + nulls <= ones {
        return None;
    }
    if zeros > nulls {
        Some(ZERO)
    } else if nulls > zeros && !is_unique {
        Some(Mark::Null)
    } else {
        None
    }
}

/// Whether a column stores dates with times, natively or as texts.
fn stores_times(column: &Column, sample: &[Sampled]) -> bool {
    if column.ty != Type::Text {
        return matches!(column.ty, Type::DateTime | Type::Instant);
    }
    let values: Vec<_> = sample.iter().filter_map(|sampled| sampled.value.as_deref()).collect();
    if values.is_empty() { names_time(column) } else { values.into_iter().all(is_date_and_time) }
}

/// Returns the error for a column that seems to mark deleted rows, but can't be used for that.
fn unusable_marker(table: &Table, column: &Column, reason: &str) -> Failure {
    failure!(
        "`{}` seems to mark soft-deleted rows, but {reason}; if it doesn't mark them, pass \
         `--deleted {}.none`",
        column.name,
        name(table)
    )
}

/// Returns the name of a column in `--deleted` and `--live`.
fn option_name(table: &Table, column: &Column) -> String {
    format!("{}.{}", name(table), column.name)
}

/// Warns if the rows with NULL, or most of the rows, count as deleted.
fn warn_of_hidden_rows(table: &Table, column: &Column, sample: &[Sampled], marks: Marks) {
    let Marks { written, live } = marks;
    let place = place(table, column);
    let has_nulls = sample.iter().any(|sampled| has_value(sampled, Mark::Null));
    let hidden = count_rows(sample, |sampled| !is_live(sampled, live));
    let all = count_rows(sample, |_| true);
    if has_nulls && live != Mark::Null && written != Mark::Null {
        let option = option_name(table, column);
        findings::warning(format!(
            "rows with NULL in {place} count as deleted, as in GORM and MyBatis-Plus; if they \
             are live, pass `--live {option}=null`"
        ));
    } else if hidden > all / 2 {
        findings::warning(format!(
            "{hidden} of {all} rows count as deleted, because {place} isn't {live}"
        ));
    }
}

/// Warns that the `value` which a delete writes is a guess.
fn warn_of_guess(table: &Table, column: &Column, value: Mark, reason: &str) {
    findings::warning(format!(
        "a delete writes {value} into {}, {reason}; to change that, pass `--deleted {}=VALUE`",
        place(table, column),
        option_name(table, column)
    ));
}

impl Recogniser {
    /// Returns the columns that may mark deleted rows.
    pub(super) fn candidates(&self, table: &Table) -> Candidates {
        let choices = self.options.deleted_in(table);
        let ignores_usual = choices.iter().any(|choice| choice.is_none());

        let mut candidates = Candidates { chosen: Vec::new(), usual: Vec::new() };
        for (position, column) in table.columns.iter().enumerate() {
            let is_usual = is_named(column, DELETED, &[TIME, FLAG].concat())
                || choices::value(&self.options.live, table, column).is_some();
            if choices.iter().any(|choice| choice.names(table, column)) {
                candidates.chosen.push(position);
            } else if is_usual && !ignores_usual {
                candidates.usual.push(position);
            }
        }
        candidates
    }

    /// Returns the attributes of a table's soft delete, beginning with the column that decides.
    /// Fails if the table seems to have a soft delete whose form is unknown.
    pub(super) fn markers(&mut self, table: &Table) -> Result<Vec<Marker>> {
        let candidates = self.candidates(table);
        let Some(columns) = self.marker_columns(table, &candidates)? else { return Ok(Vec::new()) };
        let deciding = &table.columns[columns.deciding];
        let sample = self.sample(table, deciding);
        let marks = self.marks(table, deciding, &sample)?;
        let mut markers = vec![Marker::deleted(table, columns.deciding, marks)];

        if let Some(position) = columns.time {
            let times = self.sample(table, &table.columns[position]);
            let dated_rows =
                count_rows(&times, |time| !is_live(time, Mark::Null) && !is_placeholder(time));
            let flagged_rows = count_rows(&sample, |flag| !is_live(flag, marks.live));
            // The other program may decide by the time alone.
            let time_may_decide = marks.written.is_time() || dated_rows > flagged_rows;
            if time_may_decide && candidates.chosen.is_empty() {
                return Err(candidates.ambiguity(table));
            }
            markers.extend(self.time_of_deletion(table, position, &times, marks.written));
        }

        // A delete also sets the times of the last update, unless the database does that.
        for (position, column) in table.columns.iter().enumerate() {
            if is_named(column, UPDATED, TIME)
                && !column.is_touched()
                && let Some(mark) = self.time_form(table, column).and_then(TimeForm::mark)
            {
                markers.push(Marker::set_on_delete(position, mark));
            }
        }

        if markers.iter().any(|marker| marker.writes_time_without_zone(table)) && self.is_local() {
            markers[0].items += ", local_time";
        }
        Ok(markers)
    }

    /// Divides the candidates into a flag and a time. Returns `None` if there is neither, and fails
    /// if there are several of one kind.
    fn marker_columns(
        &self,
        table: &Table,
        candidates: &Candidates,
    ) -> Result<Option<MarkerColumns>> {
        let holds_time = |position: &usize| self.holds_time(table, &table.columns[*position]);
        let (mut times, flags): (Vec<usize>, Vec<usize>) =
            candidates.preferred().iter().copied().partition(holds_time);
        // If only a flag was chosen, a time with a usual name still goes with it.
        if times.is_empty() {
            times.extend(candidates.usual.iter().copied().find(holds_time));
        }

        match (&flags[..], &times[..]) {
            ([], []) => Ok(None),
            ([only], []) | ([], [only]) => Ok(Some(MarkerColumns { deciding: *only, time: None })),
            ([flag], [time]) => Ok(Some(MarkerColumns { deciding: *flag, time: Some(*time) })),
            _ => Err(candidates.ambiguity(table)),
        }
    }

    /// Whether a candidate holds a time, by its value in `--deleted`, or else by its type or name.
    fn holds_time(&self, table: &Table, column: &Column) -> bool {
        match choices::value(&self.options.deleted, table, column) {
            Some(stated) => stated.is_time(),
            None => matches!(column.ty, Type::DateTime | Type::Instant) || names_time(column),
        }
    }

    /// Returns the attribute of a time that accompanies a flag. A delete writes `flag` into that.
    fn time_of_deletion(
        &mut self,
        table: &Table,
        position: usize,
        sample: &[Sampled],
        flag: Mark,
    ) -> Option<Marker> {
        let column = &table.columns[position];
        let written = match choices::value(&self.options.deleted, table, column) {
            Some(stated) => stated,
            None => self.time_form(table, column)?.mark()?,
        };
        let starts_null = column.nullable
            && !column.has_default()
            && count_rows_with(sample, Mark::Null) >= count_rows_with(sample, ZERO);
        let live = match choices::value(&self.options.live, table, column) {
            Some(stated) => stated,
            None if starts_null => Mark::Null,
            None => written.usual_live(),
        };

        if written.check(live, column).is_ok() && !flag.is_time() {
            Some(Marker::deleted(table, position, Marks { written, live }))
        } else {
            Some(Marker::set_on_delete(position, written))
        }
    }

    /// Returns the values of a column in deleted rows and in live ones.
    fn marks(&mut self, table: &Table, column: &Column, sample: &[Sampled]) -> Result<Marks> {
        let unusable = |reason: &str| unusable_marker(table, column, reason);
        if is_generated_or_key(table, column) || column.is_touched() {
            return Err(unusable("it is a key, or the database writes it"));
        }

        let stated = choices::value(&self.options.deleted, table, column);
        let is_time = match stated {
            Some(stated) => stated == Mark::Time,
            None => stores_times(column, sample),
        };
        if is_time {
            if Mark::Time.check(Mark::Null, column).is_err() || sample.iter().any(is_placeholder) {
                return Err(unusable("the ORM needs NULL in its live rows"));
            }
            return Ok(Marks { written: Mark::Time, live: Mark::Null });
        }

        let stated_live = choices::value(&self.options.live, table, column);
        let Some(live) = stated_live.or_else(|| infer_live(table, column, sample)) else {
            let option = option_name(table, column);
            return Err(unusable(&format!(
                "neither its default nor its rows show that live rows have 0, 1 or NULL: state \
                 their value, as in `--live {option}=0`"
            )));
        };
        let opposite = opposite_of(live);
        if let Err(help) = stated.unwrap_or(opposite).check(live, column) {
            return Err(unusable(&format!("it doesn't fit the stated or usual values ({help})")));
        }
        if stated == Some(Mark::Id) && copied_key(table, column).is_none() {
            return Err(unusable("it can't hold the table's key"));
        }

        let written = match stated.or_else(|| self.infer_written(table, column, sample, live)) {
            Some(mark) if mark.check(live, column).is_ok() => mark,
            _ => opposite,
        };
        let marks = Marks { written, live };
        warn_of_hidden_rows(table, column, sample, marks);
        Ok(marks)
    }

    /// Returns the value that the other program writes into deleted rows, or one that it accepts.
    /// `None` stands for the opposite of `live`.
    fn infer_written(
        &mut self,
        table: &Table,
        column: &Column,
        sample: &[Sampled],
        live: Mark,
    ) -> Option<Mark> {
        let deleted: Vec<&Sampled> = sample
            .iter()
            .filter(|sampled| sampled.value.is_some() && !is_live(sampled, live))
            .collect();
        let values: Vec<&str> =
            deleted.iter().filter_map(|sampled| sampled.value.as_deref()).collect();
        let is_unique = is_in_unique_index(table, column);
        let is_wide = matches!(column.ty, Type::Int { bits: 32.., .. });
        let can_hold_id = is_wide && live != ONE && copied_key(table, column).is_some();

        // The values of the deleted rows are the best evidence.
        let has_ids =
            can_hold_id && !deleted.is_empty() && deleted.iter().all(|sampled| sampled.is_copy);
        if has_ids && is_unique {
            return Some(Mark::Id);
        }
        // A single digit counts as a constant, because it may equal its row's id by chance.
        if let [value] = values[..]
            && let Ok(digit @ 0..=9) = value.parse::<u32>()
        {
            return Some(Mark::Number(digit));
        }
        if has_ids {
            return Some(Mark::Id);
        }
        if is_wide && let Some(unit) = values.iter().copied().find_map(unit) {
            return Some(unit);
        }

        // Without such values, rows with NULL or the column's name may show what is written.
        let may_write_null = values.is_empty() && is_unique && live != Mark::Null;
        if may_write_null && sample.iter().any(|sampled| has_value(sampled, Mark::Null)) {
            return Some(Mark::Null);
        }
        if values.is_empty() && is_wide && names_time(column) {
            return self.time_form(table, column)?.mark();
        }

        // The rest are guesses. With a constant, the second delete of a unique value would fail.
        if is_unique && can_hold_id {
            warn_of_guess(table, column, Mark::Id, "as a unique index has that column");
            return Some(Mark::Id);
        }
        if may_write_null && column.nullable {
            warn_of_guess(table, column, Mark::Null, "as a unique index has that column");
            return Some(Mark::Null);
        }
        if !values.is_empty() {
            warn_of_guess(table, column, opposite_of(live), "unlike the other program");
        } else if column.ty != Type::Bool {
            findings::note(format!(
                "no row shows the value that a delete writes into {}: if the other program needs \
                 another one, pass it, as in `--deleted del_flag=2`",
                place(table, column)
            ));
        }
        None
    }
}

/// Whether a time is one of those that programs store instead of NULL, such as `0001-01-01`.
fn is_placeholder(sampled: &Sampled) -> bool {
    let Some(value) = sampled.value.as_deref() else { return false };
    // The text of a time begins with its year, so this range compares years.
    value.contains(':') && !("1971".."9000").contains(&value)
}
