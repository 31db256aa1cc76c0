//! Compares the columns of one table.

use doudou_text::hex;

use super::conversion::{self, Effect, shown};
use super::counts;
use super::pair::{Pair, Rows, own_check};
use crate::declared::{self, reading::is_parsed_text};
use crate::mysql::model::{
    Check, Column, ColumnType, DefaultValue, GENERATED_KEY, Table, same_name,
};
use crate::mysql::sql::{identifier, string};
use crate::plan::{Allow, AtStake, Attribute, Cause, Change, Edit, Object, Risk};

/// The differences of a column that exists on both sides.
pub(super) struct Difference {
    /// Each aspect that changes.
    pub(super) changes: Vec<Change>,
    /// Whether the column is dropped and added again in the same statement.
    pub(super) recreated: bool,
    /// Whether foreign keys on the column must be dropped during the change.
    pub(super) touches_keys: bool,
}

/// The names of the columns of `table` that `other` has too, in the order of `table`.
pub(super) fn sequence(table: &Table, other: &Table) -> Vec<String> {
    let shared = table.columns.iter().filter(|column| other.column(&column.name).is_some());
    shared.map(|column| column.name.to_lowercase()).collect()
}

/// Returns the smallest set of columns to move so that `actual` has the order of `desired`.
pub(super) fn moved(desired: &Table, actual: &Table) -> Vec<String> {
    let new_order = sequence(desired, actual);
    let old_order = sequence(actual, desired);
    let old_places: Vec<usize> = new_order
        .iter()
        .filter_map(|name| old_order.iter().position(|other| other == name))
        .collect();

    // Columns whose old places ascend are in the right order among themselves, so they can stay.
    let stay = longest_increasing(&old_places);
    let moves = new_order.into_iter().enumerate().filter(|(at, _)| !stay.contains(at));
    moves.map(|(_, name)| name).collect()
}

/// Returns the indices of a longest increasing subsequence.
fn longest_increasing(values: &[usize]) -> Vec<usize> {
    // `tails[n]` is the index of the smallest value that ends a subsequence of length n + 1.
    let mut tails: Vec<usize> = Vec::new();
    // `before[at]` is the previous index in the longest subsequence that ends at `at`.
    let mut before: Vec<Option<usize>> = Vec::with_capacity(values.len());
    for (at, value) in values.iter().enumerate() {
        let run = tails.partition_point(|tail| values[*tail] < *value);
        before.push(run.checked_sub(1).map(|run| tails[run]));
        match tails.get_mut(run) {
            Some(tail) => *tail = at,
            None => tails.push(at),
        }
    }

    // Follow the longest one back from its end.
    let mut places = Vec::with_capacity(tails.len());
    let mut next = tails.last().copied();
    while let Some(at) = next {
        places.push(at);
        next = before[at];
    }
    places.reverse();
    places
}

/// Compares the desired and the actual definition of a column.
pub(super) fn difference(pair: &Pair<'_>, desired: &Column, actual: &Column) -> Difference {
    let mut collected = Changes {
        pair,
        object: Object::Column(&desired.name),
        stored_name: identifier(pair.old_name(&actual.name)),
        changes: Vec::new(),
    };

    let effect = effect_on_field(pair, desired, actual);
    collected.conversion(desired, actual, effect);
    // The conversion to another charset includes the new collation.
    let changes_charset = desired.charset != actual.charset;
    let changes_collation = desired.collation != actual.collation;
    if changes_collation && !changes_charset {
        let edit =
            Edit::Collation { from: actual.collation.clone(), to: desired.collation.clone() };
        collected.note(edit, Risk::Rebuild);
    }

    if desired.nullable != actual.nullable {
        collected.nullability(desired, actual);
    }
    if desired.default != actual.default {
        let from = actual.default.as_ref().map(show);
        let to = desired.default.as_ref().map(show);
        collected.note(Edit::Default { from, to }, Risk::Safe);
    }
    if desired.on_update != actual.on_update {
        collected.set(Attribute::OnUpdate(desired.on_update.is_some()));
    }
    let changes_counter = desired.auto_increment != actual.auto_increment;
    if changes_counter {
        collected.set(Attribute::Auto(desired.auto_increment));
    }
    let recreated = collected.generated(desired, actual) || effect == Effect::Replaces;
    if desired.srid != actual.srid {
        collected.srid(desired.srid);
    }
    if desired.comment != actual.comment {
        collected.set(Attribute::Comment(string(&desired.comment)));
    }
    if desired.invisible != actual.invisible {
        collected.set(Attribute::Invisible(desired.invisible));
    }
    collected.check(own_check(&pair.desired, &desired.name), own_check(&pair.actual, &actual.name));

    // MariaDB can't lengthen a VARCHAR that a foreign key uses.
    let resizes_varchar = pair.server.is_mariadb()
        && matches!(desired.ty, ColumnType::Varchar(_))
        && desired.ty != actual.ty;
    let touches_keys = effect != Effect::Unchanged
        || resizes_varchar
        || changes_charset
        || changes_collation
        || recreated
        || changes_counter;
    Difference { changes: collected.changes, recreated, touches_keys }
}

/// Returns the effect of a new type or charset. Unlike [`conversion::effect`], it considers that the
/// column may be generated, and that its field may not read every value that fits.
fn effect_on_field(pair: &Pair<'_>, desired: &Column, actual: &Column) -> Effect {
    let reads_less =
        |field: &declared::Column| is_parsed_text(field) || field.ty == declared::Type::Time;
    match conversion::effect(actual, desired, pair.server) {
        Effect::Unchanged if desired.ty == actual.ty => Effect::Unchanged,
        // Its values are computed, not converted.
        _ if desired.generated.is_some() => Effect::Fits,
        Effect::Fits if pair.field(desired).is_some_and(reads_less) => Effect::Inexact,
        effect => effect,
    }
}

/// Formats a default for display.
fn show(default: &DefaultValue) -> String {
    match default {
        DefaultValue::Literal(text) => string(text),
        DefaultValue::Bits(bits) => format!("b'{bits:b}'"),
        DefaultValue::Bytes(bytes) => format!("x'{}'", hex::encode(bytes)),
        DefaultValue::CurrentTimestamp(0) => "CURRENT_TIMESTAMP".to_owned(),
        DefaultValue::CurrentTimestamp(digits) => format!("CURRENT_TIMESTAMP({digits})"),
        DefaultValue::Expression(sql) => format!("({sql})"),
    }
}

/// Collects the changes of one column.
struct Changes<'a> {
    pair: &'a Pair<'a>,
    object: Object<&'a str>,
    /// The quoted name that the column has before the plan runs, for the queries that count rows.
    stored_name: String,
    changes: Vec<Change>,
}

impl Changes<'_> {
    fn push(&mut self, edit: Edit, risk: Risk, allow: Option<Allow>, rows: Option<Rows>) {
        let at_stake = rows.map(|rows| self.pair.count(&rows));
        self.changes.push(Change { risk, allow, at_stake, ..Change::new(self.object, edit) });
    }

    fn note(&mut self, edit: Edit, risk: Risk) {
        self.push(edit, risk, None, None);
    }

    fn set(&mut self, attribute: Attribute) {
        self.note(Edit::Attribute(attribute), Risk::Safe);
    }

    /// Reports a new type or charset, with the rows that block it and those that it changes.
    fn conversion(&mut self, desired: &Column, actual: &Column, effect: Effect) {
        let charsets = match (&actual.charset, &desired.charset) {
            (Some(old), Some(new)) if old != new => Some([old.clone(), new.clone()]),
            _ => None,
        };
        if desired.ty == actual.ty && charsets.is_none() {
            return;
        }
        let edit = Edit::Type {
            from: actual.ty.to_string(),
            to: desired.ty.to_string(),
            changes_collation: charsets.is_some(),
            charsets,
        };

        // A service's start must not undo a widening that was made with SQL, so narrowing needs a
        // permission there, unless the struct asks for it by renaming labels.
        let is_asked = !self.pair.options.keep_undeclared
            || self.pair.field(desired).is_some_and(|field| !field.renamed_labels.is_empty());
        let risk = match effect {
            Effect::Unchanged => return self.note(edit, Risk::Safe),
            Effect::Fits => return self.note(edit, Risk::Rebuild),
            Effect::Inexact => Risk::MayFail,
            Effect::Narrows if is_asked && conversion::rejects_losses(actual, desired) => {
                Risk::MayFail
            }
            Effect::Narrows | Effect::Replaces => Risk::LosesData,
        };
        let change = Change { risk, ..Change::new(self.object, edit) };
        self.count_conversion(desired, actual, effect, change);
    }

    /// Reports a conversion that depends on the rows. It is reported twice if it has both counts:
    /// of the invalid rows, which no flag overrides, and of the rows whose value changes.
    fn count_conversion(
        &mut self,
        desired: &Column,
        actual: &Column,
        effect: Effect,
        change: Change,
    ) {
        let pair = self.pair;
        let name = &self.stored_name;
        let conversion = conversion::convert(pair, actual, desired);
        let old_value = shown(pair, name, &actual.ty);
        let new_value = shown(pair, &conversion.value, &desired.ty);

        if conversion.may_reject() {
            let condition = conversion.choose(name, "FALSE", "TRUE");
            let invalid = Rows { condition, what: conversion.why.clone() };
            let at_stake = Some(pair.count_with(&invalid, std::slice::from_ref(&old_value)));
            self.changes.push(Change { risk: Risk::MayFail, at_stake, ..change.clone() });

            let may_lose_values = conversion.changed.is_some() || change.risk == Risk::LosesData;
            if !may_lose_values {
                return;
            }
        }

        let condition = if effect == Effect::Replaces && desired.default.is_some() {
            // The default replaces `NULL` too.
            "TRUE".to_owned()
        } else {
            conversion.choose(name, conversion.changed.as_deref().unwrap_or("FALSE"), "FALSE")
        };
        let changed = Rows { condition, what: conversion.what.into() };
        let at_stake = Some(pair.count_with(&changed, &[old_value, new_value]));
        self.changes.push(Change { allow: Some(Allow::DataLoss), at_stake, ..change });
    }

    /// Reports a column that becomes optional or required. A `NULL` blocks the latter, but
    /// `--allow-data-loss` lets the server replace it if the new value is usable.
    fn nullability(&mut self, desired: &Column, actual: &Column) {
        let edit = Edit::Nullability { is_required: !desired.nullable };
        if desired.nullable {
            return self.note(edit, Risk::Rebuild);
        }
        let condition = format!("{} IS NULL", self.stored_name);
        let rows = Rows { condition, what: "rows that are NULL".into() };

        // Replacing NULL in a foreign key column would create orphans.
        let mut key_columns = self.pair.desired.foreign_keys.iter().flat_map(|key| &key.columns);
        let is_key_column = key_columns.any(|name| same_name(name, &desired.name));
        if desired.generated.is_some() || is_key_column {
            return self.push(edit, Risk::MayFail, None, Some(rows));
        }

        let gets_current_time = desired.ty == actual.ty
            && matches!(desired.ty, ColumnType::Timestamp(_))
            && matches!(desired.default, Some(DefaultValue::CurrentTimestamp(_)));
        if !gets_current_time && !conversion::reads_zero(self.pair, desired) {
            let rows = Rows { what: Cause::NoValue, ..rows };
            return self.push(edit, Risk::MayFail, None, Some(rows));
        }

        let invented = if gets_current_time {
            Some("the current time".to_owned())
        } else if desired.auto_increment {
            Some("a new number".to_owned())
        } else {
            counts::zero_value(&desired.ty)
        };
        self.changes.push(Change {
            risk: Risk::MayFail,
            allow: Some(Allow::DataLoss),
            at_stake: Some(self.pair.count(&rows)),
            invented,
            ..Change::new(self.object, edit)
        });
    }

    fn srid(&mut self, desired: Option<u32>) {
        let edit = Edit::Attribute(Attribute::Srid(desired));
        let Some(srid) = desired else {
            return self.note(edit, Risk::Rebuild);
        };
        let condition = format!("ST_SRID({}) <> {srid}", self.stored_name);
        let what = "rows of another SRID".into();
        self.push(edit, Risk::MayFail, None, Some(Rows { condition, what }));
    }

    /// Compares the generation expressions. Returns whether the column must be recreated.
    fn generated(&mut self, desired: &Column, actual: &Column) -> bool {
        let from = actual.generated.as_ref().map(|old| old.expression.clone());
        let to = desired.generated.as_ref().map(|new| new.expression.clone());
        let edit = Edit::Expression { from, to };
        match (&desired.generated, &actual.generated) {
            (None, None) => false,
            (Some(new), Some(old)) if new.stored != old.stored => {
                self.note(Edit::Attribute(Attribute::Stored(new.stored)), Risk::Rebuild);
                true
            }
            (Some(new), Some(old)) => {
                if new.expression != old.expression {
                    self.note(edit, Risk::Rebuild);
                }
                false
            }
            (None, Some(_)) => {
                self.note(edit, Risk::Rebuild);
                false
            }
            (Some(_), None) => {
                let what = "rows whose value is replaced".into();
                let rows = Rows { condition: format!("{} IS NOT NULL", self.stored_name), what };
                self.push(edit, Risk::LosesData, Some(Allow::DataLoss), Some(rows));
                true
            }
        }
    }

    fn check(&mut self, desired: Option<&Check>, actual: Option<&Check>) {
        let from = actual.map(|check| check.expression.clone());
        let to = desired.map(|check| check.expression.clone());
        if from == to {
            return;
        }
        let edit = Edit::Check { from, to };
        match desired {
            None => self.note(edit, Risk::Safe),
            Some(check) => {
                let at_stake = counts::violations(self.pair, &check.expression);
                let change = Change::new(self.object, edit);
                self.changes.push(Change { risk: Risk::MayFail, at_stake, ..change });
            }
        }
    }
}

/// Describes dropping a column.
pub(super) fn dropped(pair: &Pair<'_>, actual: &Column) -> Change {
    let drop = |summary| Change::new(Object::Column(&actual.name), Edit::Drop(summary));
    if actual.generated.is_some() {
        return drop(format!("{}, generated", actual.ty));
    }
    if actual.name == GENERATED_KEY && pair.actual.has_generated_key(pair.server) {
        let reason = "the invisible primary key that the server generated".to_owned();
        return Change { risk: Risk::Rebuild, ..drop(reason) };
    }
    let condition = format!("{} IS NOT NULL", identifier(pair.old_name(&actual.name)));
    let at_stake: AtStake = pair.count(&Rows { condition, what: "rows that hold a value".into() });
    let risk = Risk::LosesData;
    let allow = Some(Allow::Drop);
    Change { risk, allow, at_stake: Some(at_stake), ..drop(actual.ty.to_string()) }
}

#[cfg(test)]
mod tests {
    use super::longest_increasing;

    #[test]
    fn the_longest_increasing_subsequence_is_found() {
        assert_eq!(longest_increasing(&[0, 1, 2]), [0, 1, 2]);
        assert_eq!(longest_increasing(&[2, 0, 1]), [1, 2]);
        assert_eq!(longest_increasing(&[1, 0, 3, 2]).len(), 2);
        assert_eq!(longest_increasing(&[]), [0; 0]);
    }
}
