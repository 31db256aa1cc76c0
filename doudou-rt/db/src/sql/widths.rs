//! Notes the tables of a statement whose stored columns may be narrower than their fields assume.
//!
//! Without a `wide-columns` line, times and decimals are wide. If their stored columns are narrow, a
//! server rounds the values, and converts the zone of a `timestamp`. So such a table is checked
//! before its first statement runs. The text of a statement is cached only after that check, so
//! later statements pay nothing for it.

use std::sync::{MutexGuard, PoisonError};

use super::builder::Builder;
use crate::table::Shape;
use crate::value::Bound;

/// The columns of a table that are wide only by default, but are stored with their narrow types.
pub(crate) enum NarrowColumns {
    /// Their names.
    Known(Vec<String>),
    /// A query of the catalogue for their names, with its arguments.
    Query(String, Vec<Bound>),
}

impl Builder {
    /// Returns `None` if no field of the table is wide only by default.
    pub(crate) fn narrow_columns(&self, shape: &Shape) -> Option<NarrowColumns> {
        let table = shape.table();
        if table.wide_columns.is_some() || table.is_view {
            return None;
        }
        self.dialect.narrow_columns(&self.table(shape), table)
    }

    /// Notes that the operation uses a table, unless the table needs no further check.
    pub(crate) fn note_table(&self, shape: &'static Shape) {
        if shape.table().wide_columns.is_some() || self.is_accepted(shape) {
            return;
        }
        if self.narrow_columns(shape).is_none() {
            return self.accept_widths(shape);
        }
        self.unchecked_tables().push(shape);
    }

    /// Returns a table of the operation that must be checked before a statement runs.
    #[inline]
    pub(crate) fn unchecked_table(&self) -> Option<&'static Shape> {
        self.unchecked_tables().first().copied()
    }

    /// Records for all builders of the database that a table has no narrow column.
    pub(crate) fn accept_widths(&self, shape: &Shape) {
        let mut accepted = self.accepted_widths.write().unwrap_or_else(PoisonError::into_inner);
        accepted.insert(std::ptr::from_ref(shape).addr());
        self.unchecked_tables().retain(|unchecked| !std::ptr::eq(*unchecked, shape));
    }

    fn is_accepted(&self, shape: &Shape) -> bool {
        let accepted = self.accepted_widths.read().unwrap_or_else(PoisonError::into_inner);
        accepted.contains(&std::ptr::from_ref(shape).addr())
    }

    fn unchecked_tables(&self) -> MutexGuard<'_, Vec<&'static Shape>> {
        self.unchecked_widths.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
