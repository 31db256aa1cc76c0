//! Recognizes the reads by key that can share one statement with others.
//!
//! One value can spoil such a statement for all its reads. If a key doesn't fit its index, MySQL scans
//! the whole table, and a character that a column lacks is an error. So only ordinary values are merged.

use chrono::Datelike as _;
use doudou_model::declared::{Index, IndexKey};
use sea_query::BinOper;

use super::builder::Builder;
use super::coerce::{Purpose, coerce};
use super::scope::Scope;
use super::tree::Select;
use crate::table::{Type, stated_charset};
use crate::value::Bound;

/// The largest `time`, in microseconds.
const LONGEST_TIME: u64 = (839 * 3600 - 1) * 1_000_000;

impl Select {
    /// Returns the columns of the unique key by which it reads one row, if it can be merged with
    /// other reads. `builder` must have the view of the caller's handle.
    pub(crate) fn merged_key(&self, builder: &Builder) -> Option<Vec<&'static str>> {
        let shape = self.rows.shape;
        let tenant = builder.tenant(shape).ok()?;
        let index = self.unique_key(tenant.map(|(column, _)| column))?;
        // Only the condition may decide whether the row is returned.
        if self.offset > 0 || self.limit == Some(0) {
            return None;
        }

        let scope = builder.scope(shape, None);
        let is_ordinary = |column: usize, operator, value: &Bound| {
            if !scope.has_characters_of(column, value) {
                return false;
            }
            let is_key = index.columns().any(|name| name == shape.columns()[column].name);
            !is_key || operator == BinOper::Equal && scope.fits_index(index, column, value)
        };
        let is_merged = self.rows.node.only_compares(&is_ordinary)
            && tenant.is_none_or(|(column, id)| is_ordinary(column, BinOper::Equal, id));
        if is_merged { Some(index.columns().collect()) } else { None }
    }
}

impl Scope<'_> {
    /// Whether a column's charset is certain to have all characters of a value.
    fn has_characters_of(&self, column: usize, value: &Bound) -> bool {
        let Bound::Text(text) = value else { return true };
        match stated_charset(self.shape.table(), &self.shape.columns()[column]).0 {
            "utf8mb4" => true,
            "utf8" | "utf8mb3" => text.chars().all(|letter| letter.len_utf8() <= 3),
            _ => text.is_ascii(),
        }
    }

    /// Whether a value is compared as a bare argument, and an index could hold it as it is.
    fn fits_index(&self, index: &Index, column: usize, value: &Bound) -> bool {
        let form = &self.layout.forms[column];
        if form.view.is_some() {
            return false;
        }

        let ty = &form.compared;
        let local = || value.clone().in_zone(self.dialect.zone(Some(ty)));
        let Ok(value) = coerce(local(), Some(ty), Purpose::Compare) else { return false };
        let is_exact = || coerce(local(), Some(ty), Purpose::Store).as_ref() == Ok(&value);

        let name = &self.shape.columns()[column].name;
        let mut parts = index.parts.iter();
        let part = parts.find(|part| matches!(&part.key, IndexKey::Column(own) if own == name));
        let prefix = part.and_then(|part| part.prefix);
        // Both the column and the index's prefix can limit the length.
        let is_within = |column_limit: &Option<u32>, length: usize| {
            [*column_limit, prefix].into_iter().flatten().all(|limit| length <= limit as usize)
        };

        match (&value, ty) {
            (Bound::Integer(year), &Type::YEAR) => (1901..=2155).contains(year),
            (Bound::Integer(number), Type::Integer { min, max }) => (min..=max).contains(&number),
            (Bound::Text(text), Type::Text { length, .. }) => {
                is_within(length, text.chars().count())
            }
            (Bound::Bytes(bytes), Type::Binary { length, .. }) => is_within(length, bytes.len()),
            (Bound::Text(text), Type::Enum(members)) => members.contains(text),
            (Bound::Float(_), &Type::DOUBLE) | (Bound::Uuid(_), Type::Uuid) => true,
            // These are the years that a `timestamp` covers completely.
            (Bound::DateTime(time), Type::DateTime { is_utc: true, .. }) => {
                (1971..2038).contains(&time.year()) && is_exact()
            }
            (Bound::DateTime(_), Type::Date | Type::DateTime { .. }) => is_exact(),
            (Bound::Time(micros), Type::Time(_)) => {
                micros.unsigned_abs() <= LONGEST_TIME && is_exact()
            }
            _ => false,
        }
    }
}
