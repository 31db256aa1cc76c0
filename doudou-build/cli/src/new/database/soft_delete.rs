//! Finds the attributes with which the ORM follows another program's soft deletes.
//!
//! A name only suggests a column. Its default, its rows or an option must show which value means a
//! live row, because a wrong guess serves the deleted rows and hides the others.

use doudou_ddl::parse::bindings::{Mark, copied_key};
use doudou_schema::declared::{Column, IndexKind, Table, Type};
use doudou_schema::reverse::Sampled;

use super::choices;
use super::conventions::{
    DELETED, FLAG, Recogniser, TIME, TimeForm, UPDATED, is_date_and_time, is_named, place, unit,
};
use super::name;
use crate::outcome::{Failure, Result, failure};
use crate::output;

const ZERO: Mark = Mark::Number(0);
const ONE: Mark = Mark::Number(1);

/// An attribute for a column that a soft delete writes.
pub(super) struct Marker {
    /// The position of the column.
    pub(super) at: usize,
    /// The text within `#[dd(…)]`.
    items: String,
    /// Whether it is `deleted`, and not `set_on_delete`.
    pub(super) is_deleted: bool,
    written: Mark,
}

impl Marker {
    fn deleted(table: &Table, at: usize, written: Mark, live: Mark) -> Self {
        let column = &table.columns[at];
        let items = match (&column.ty, written, live) {
            (Type::Bool, ONE, ZERO) if !column.nullable => "deleted".to_owned(),
            (Type::DateTime | Type::Instant, ..) => "deleted".to_owned(),
            _ if live == written.usual_live() => format!("deleted = {written}"),
            _ => format!("deleted = {written}, live = {live}"),
        };
        Self { at, items, is_deleted: true, written }
    }

    pub(super) fn set_on_delete(at: usize, written: Mark) -> Self {
        let value = if written == Mark::Time { String::new() } else { format!(" = {written}") };
        Self { at, items: format!("set_on_delete{value}"), is_deleted: false, written }
    }

    pub(super) fn attribute(&self) -> String {
        format!("#[dd({})]", self.items)
    }

    pub(super) fn report(&self, table: &Table) {
        let place = place(table, &table.columns[self.at]);
        let role = if self.is_deleted { "Soft delete" } else { "Update time" };
        output::line(format_args!("{role} {place}: {}", self.attribute()));
    }
}

/// Whether a soft delete writes a time without a zone, given the position of a column that it writes.
pub(super) fn deletes_without_zone(table: &Table, marker: usize) -> bool {
    let touched = table.columns.iter().filter(|column| column.is_touched());
    touched.chain([&table.columns[marker]]).any(|column| column.ty == Type::DateTime)
}

pub(super) fn warn_of_marker(table: &Table, reason: &Failure) {
    let table = &table.name;
    output::warning(format!("the struct of `{table}` has no soft delete: {}", reason.message));
}

fn names_time(column: &Column) -> bool {
    !is_named(column, DELETED, FLAG) && is_named(column, DELETED, TIME)
}

/// Whether a unique index has the column, so that deleted rows need different values or NULL.
fn is_in_unique_index(table: &Table, column: &Column) -> bool {
    let mut unique = table.indexes.iter().filter(|index| index.kind == IndexKind::Unique);
    unique.any(|index| index.columns().any(|own| own == column.name))
}

/// Whether a sampled value is this number, or NULL.
fn is(sampled: &Sampled, mark: Mark) -> bool {
    sampled.value.as_deref().unwrap_or("null") == mark.to_string()
}

fn count(rows: &[Sampled], test: impl Fn(&Sampled) -> bool) -> u64 {
    rows.iter().filter(|sampled| test(sampled)).map(|sampled| sampled.rows).sum()
}

/// Whether the ORM takes a sampled value for that of a live row.
fn is_live(sampled: &Sampled, live: Mark) -> bool {
    is(sampled, live) || live == Mark::Null && is(sampled, ZERO)
}

/// Returns the value of live rows, if the default or the rows of a flag show it.
fn shown_live(table: &Table, column: &Column, rows: &[Sampled]) -> Option<Mark> {
    let [nulls, zeros, ones] =
        [Mark::Null, ZERO, ONE].map(|mark| count(rows, |sampled| is(sampled, mark)));
    // Such an index ignores rows with NULL, so they aren't the live ones.
    let is_unique = is_in_unique_index(table, column);
    let has_words =
        rows.iter().flat_map(|sampled| &sampled.value).any(|value| value.parse::<i128>().is_err());
    match Mark::default_of(column) {
        Some(ZERO) if nulls <= zeros || is_unique => Some(ZERO),
        Some(ONE) if zeros <= ones => Some(ONE),
        _ if column.has_default() || has_words => None,
        _ if zeros > nulls && zeros + nulls > ones => Some(ZERO),
        _ if nulls > zeros && zeros + nulls > ones && !is_unique => Some(Mark::Null),
        _ => None,
    }
}

impl Recogniser {
    /// Returns the positions of the columns that may mark deleted rows: those that `--deleted`
    /// chooses, and those with a usual name.
    pub(super) fn candidates(&self, table: &Table) -> [Vec<usize>; 2] {
        let choices = self.options.deleted_in(table);
        let is_chosen = |column: &Column| choices.iter().any(|choice| choice.names(table, column));
        let is_usual = |column: &Column| {
            choices.iter().all(|choice| !choice.is_none())
                && (is_named(column, DELETED, &[TIME, FLAG].concat())
                    || choices::value(&self.options.live, table, column).is_some())
        };
        let positions = |test: &dyn Fn(&Column) -> bool| {
            (0..table.columns.len()).filter(|at| test(&table.columns[*at])).collect()
        };
        [positions(&is_chosen), positions(&|column| is_usual(column) && !is_chosen(column))]
    }

    /// Returns the attributes of a table's soft delete, beginning with the column that decides.
    /// Fails if the table seems to have a soft delete whose form is unknown.
    pub(super) fn markers(&mut self, table: &Table) -> Result<Vec<Marker>> {
        let [chosen, usual] = self.candidates(table);
        let holds_time = |at: &usize| {
            let column = &table.columns[*at];
            let is_time = matches!(column.ty, Type::DateTime | Type::Instant) || names_time(column);
            choices::value(&self.options.deleted, table, column).map_or(is_time, Mark::is_time)
        };
        let found = if chosen.is_empty() { &usual } else { &chosen };
        let (mut times, flags): (Vec<_>, Vec<_>) = found.iter().copied().partition(holds_time);
        if times.is_empty() {
            times.extend(usual.iter().copied().find(holds_time));
        }
        let ambiguous = || {
            let names =
                output::list(found.iter().map(|at| format!("`{}`", table.columns[*at].name)));
            failure!("each of {names} may mark soft-deleted rows; choose one with --deleted")
        };
        let (at, time) = match (&flags[..], &times[..]) {
            ([], []) => return Ok(Vec::new()),
            ([at], []) | ([], [at]) => (*at, None),
            ([flag], [time]) => (*flag, Some(*time)),
            _ => return Err(ambiguous()),
        };
        let rows = self.sample(table, &table.columns[at]);
        let (written, live) = self.marks(table, &table.columns[at], &rows)?;
        let mut markers = vec![Marker::deleted(table, at, written, live)];
        if let Some(time) = time {
            let times = self.sample(table, &table.columns[time]);
            let dated =
                count(&times, |sampled| !is_live(sampled, Mark::Null) && !is_placeholder(sampled));
            // The other program may decide by the time alone.
            if chosen.is_empty()
                && (written.is_time() || dated > count(&rows, |sampled| !is_live(sampled, live)))
            {
                return Err(ambiguous());
            }
            markers.extend(self.time_of_deletion(table, time, &times, written));
        }
        for (at, column) in table.columns.iter().enumerate() {
            if is_named(column, UPDATED, TIME) && !column.is_touched() {
                let form = self.time_form(table, column);
                markers.extend(
                    form.and_then(TimeForm::mark).map(|mark| Marker::set_on_delete(at, mark)),
                );
            }
        }
        let lacks_zone = |marker: &Marker| {
            marker.written == Mark::Time && table.columns[marker.at].is_text()
                || deletes_without_zone(table, marker.at)
        };
        if markers.iter().any(lacks_zone) && self.is_local() {
            markers[0].items += ", local_time";
        }
        Ok(markers)
    }

    /// Returns the attribute of a time that stands beside a flag, whose value is `flag`.
    fn time_of_deletion(
        &mut self,
        table: &Table,
        at: usize,
        rows: &[Sampled],
        flag: Mark,
    ) -> Option<Marker> {
        let column = &table.columns[at];
        let stated = choices::value(&self.options.deleted, table, column);
        let written = stated.or_else(|| self.time_form(table, column)?.mark())?;
        let [nulls, zeros] =
            [Mark::Null, ZERO].map(|mark| count(rows, |sampled| is(sampled, mark)));
        let starts_null = column.nullable && !column.has_default() && nulls >= zeros;
        let live = choices::value(&self.options.live, table, column).unwrap_or(if starts_null {
            Mark::Null
        } else {
            written.usual_live()
        });
        Some(match written.check(live, column) {
            Ok(()) if !flag.is_time() => Marker::deleted(table, at, written, live),
            _ => Marker::set_on_delete(at, written),
        })
    }

    /// Returns the values of a column in deleted rows and in live ones.
    fn marks(&mut self, table: &Table, column: &Column, rows: &[Sampled]) -> Result<(Mark, Mark)> {
        let own = &column.name;
        let option = format!("{}.{}", name(table), column.name);
        let refused = |reason: &str| {
            let none = format!("--deleted {}.none", name(table));
            failure!(
                "`{own}` seems to mark soft-deleted rows, but {reason}; if it doesn't mark them, pass `{none}`"
            )
        };
        if column.generated.is_some()
            || column.is_touched()
            || table.key_columns().any(|key| key == column.name)
        {
            return Err(refused("it is a key, or the database writes it"));
        }
        let stated = choices::value(&self.options.deleted, table, column);
        let values = || rows.iter().flat_map(|sampled| &sampled.value);
        let is_text_time = column.ty == Type::Text
            && (names_time(column) || values().next().is_some())
            && values().all(|value| is_date_and_time(value));
        let is_time = is_text_time || matches!(column.ty, Type::DateTime | Type::Instant);
        if stated.map_or(is_time, |mark| mark == Mark::Time) {
            let fits = Mark::Time.check(Mark::Null, column).is_ok();
            return if fits && !rows.iter().any(is_placeholder) {
                Ok((Mark::Time, Mark::Null))
            } else {
                Err(refused("the ORM needs NULL in its live rows"))
            };
        }
        let live = choices::value(&self.options.live, table, column)
            .or_else(|| shown_live(table, column, rows))
            .ok_or_else(|| {
                refused(&format!(
                    "neither its default nor its rows show that live rows have 0, 1 or NULL: state \
                     their value, as in `--live {option}=0`"
                ))
            })?;
        let opposite = if live == ONE { ZERO } else { ONE };
        let unfit = |help| refused(&format!("it doesn't fit the stated or usual values ({help})"));
        stated.unwrap_or(opposite).check(live, column).map_err(unfit)?;
        if stated == Some(Mark::Id) && copied_key(table, column).is_none() {
            return Err(refused("it can't hold the table's key"));
        }
        let written = stated.or_else(|| self.written(table, column, rows, live));
        let written = written.filter(|mark| mark.check(live, column).is_ok()).unwrap_or(opposite);
        let place = place(table, column);
        let hidden = count(rows, |sampled| !is_live(sampled, live));
        let all = count(rows, |_| true);
        if live != Mark::Null
            && written != Mark::Null
            && rows.iter().any(|sampled| is(sampled, Mark::Null))
        {
            output::warning(format!(
                "rows with NULL in {place} count as deleted, as in GORM and MyBatis-Plus; if they \
                 are live, pass `--live {option}=null`"
            ));
        } else if hidden > all / 2 {
            output::warning(format!(
                "{hidden} of {all} rows count as deleted, because {place} isn't {live}"
            ));
        }
        Ok((written, live))
    }

    /// Returns the value that the other program writes into deleted rows, or one that it accepts.
    /// `None` stands for the opposite of `live`.
    fn written(
        &mut self,
        table: &Table,
        column: &Column,
        rows: &[Sampled],
        live: Mark,
    ) -> Option<Mark> {
        let place = place(table, column);
        let deleted = rows.iter().filter(|sampled| !is_live(sampled, live));
        let deleted: Vec<_> = deleted
            .filter_map(|sampled| Some((sampled.value.as_deref()?, sampled.is_copy)))
            .collect();
        let is_unique = is_in_unique_index(table, column);
        let is_wide = matches!(column.ty, Type::Int { bits: 32.., .. });
        let holds_id = is_wide && live != ONE && copied_key(table, column).is_some();
        let has_ids = holds_id && !deleted.is_empty() && deleted.iter().all(|(_, is_id)| *is_id);
        let (guess, reason) = match deleted[..] {
            _ if has_ids && is_unique => return Some(Mark::Id),
            // One small id may equal the constant by chance.
            [(value, _)] if let Ok(digit @ 0..=9) = value.parse() => {
                return Some(Mark::Number(digit));
            }
            _ if has_ids => return Some(Mark::Id),
            _ if is_wide && let Some(unit) = deleted.iter().find_map(|sampled| unit(sampled.0)) => {
                return Some(unit);
            }
            [] if is_unique
                && rows.iter().any(|sampled| is(sampled, Mark::Null))
                && live != Mark::Null =>
            {
                return Some(Mark::Null);
            }
            [] if is_wide && names_time(column) => return self.time_form(table, column)?.mark(),
            // With a constant, the second delete of a unique value would fail.
            _ if is_unique && holds_id => (Some(Mark::Id), "as a unique index has that column"),
            [] if is_unique && column.nullable && live != Mark::Null => {
                (Some(Mark::Null), "as a unique index has that column")
            }
            [] => {
                self.assumed_flags.extend((column.ty != Type::Bool).then_some(place));
                return None;
            }
            _ => (None, "unlike the other program"),
        };
        let value = guess.unwrap_or(if live == ONE { ZERO } else { ONE });
        output::warning(format!(
            "a delete writes {value} into {place}, {reason}; to change that, pass `--deleted {}.{}=VALUE`",
            name(table),
            column.name
        ));
        guess
    }
}

/// Whether a time is one of those that programs store instead of NULL, such as `0001-01-01`.
fn is_placeholder(time: &Sampled) -> bool {
    let time = time.value.as_deref().filter(|value| value.contains(':'));
    time.is_some_and(|time| !("1971".."9000").contains(&time))
}
