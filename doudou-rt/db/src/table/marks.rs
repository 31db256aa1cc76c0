//! The values with which a table marks its soft-deleted rows.

use super::Shape;
use crate::value::Bound;

/// The value that a soft delete writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mark {
    /// The current time.
    Now,
    /// `NULL`.
    Null,
    /// A constant.
    Number(u32),
    /// The time since 1970, in units of this many nanoseconds.
    UnixTime(u32),
    /// The row's key, which is the column at this position.
    Key(usize),
}

/// The value of a [`Marker`] in rows that are not deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Live {
    /// `NULL`, in a column of times.
    Null,
    /// `NULL` or 0. Other programs use both for a flag that is not set.
    NullOrZero,
    /// 0 or 1.
    Number(u32),
}

/// A column that a soft delete writes.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Marker {
    pub(crate) column: usize,
    pub(crate) mark: Mark,
    /// `None` for `set_on_delete`, which inserts and restores leave alone.
    pub(crate) live: Option<Live>,
}

impl Marker {
    /// Describes the column at a position.
    #[must_use]
    pub const fn new(column: usize, mark: Mark, live: Option<Live>) -> Self {
        Self { column, mark, live }
    }
}

impl Shape {
    /// Returns the columns that a soft delete writes.
    pub(crate) fn markers(&self) -> impl Iterator<Item = Marker> {
        self.plain_marker().into_iter().chain(self.stated_markers.iter().copied())
    }

    /// Returns the marker of a plain `#[dd(deleted)]` column, which the stated markers omit. It is
    /// a time if the column is nullable, and otherwise a flag.
    fn plain_marker(&self) -> Option<Marker> {
        let column = self.deleted?;
        if self.stated_markers.iter().any(|marker| marker.column == column) {
            return None;
        }
        if self.columns()[column].nullable {
            Some(Marker::new(column, Mark::Now, Some(Live::Null)))
        } else {
            Some(Marker::new(column, Mark::Number(1), Some(Live::Number(0))))
        }
    }

    /// Returns the column that decides whether a row is deleted, and its value in live rows.
    pub(crate) fn live(&self) -> Option<(usize, Live)> {
        let column = self.deleted?;
        let marker = self.markers().find(|marker| marker.column == column)?;
        Some((column, marker.live?))
    }

    /// Returns a number as a value of a marker, which may be a column of text.
    pub(crate) fn marker_number(&self, column: usize, number: u32) -> Bound {
        if self.columns()[column].is_text() {
            Bound::Text(number.to_string())
        } else {
            Bound::Integer(number.into())
        }
    }

    /// Returns each `#[dd(deleted)]` column with the value that a new or restored row gets.
    pub(crate) fn live_values(&self) -> impl Iterator<Item = (usize, Bound)> {
        self.markers().filter_map(|Marker { column, live, .. }| {
            let value = match live? {
                Live::Number(number) => self.marker_number(column, number),
                Live::NullOrZero if self.columns()[column].has_default() => {
                    self.marker_number(column, 0)
                }
                Live::Null | Live::NullOrZero => Bound::Null,
            };
            Some((column, value))
        })
    }

    /// Whether a row is live with this value in the column of [`Self::live`].
    pub(crate) fn is_live(&self, value: &Bound) -> bool {
        self.live().is_some_and(|(column, live)| match live {
            Live::Null | Live::NullOrZero if *value == Bound::Null => true,
            Live::Null => false,
            Live::NullOrZero => *value == self.marker_number(column, 0),
            Live::Number(number) => *value == self.marker_number(column, number),
        })
    }
}
