//! The names of fields, by which an error tells the caller of a service what to correct.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use super::Shape;
use crate::error::Index;

/// The tables in use, by name. Programs compare an [`Index`] with constants, so it has only names.
static USED: Mutex<BTreeMap<&str, &Shape>> = Mutex::new(BTreeMap::new());

/// Returns the names of the fields in an index, as far as they are known.
pub fn fields_of_index(index: Index) -> Vec<&'static str> {
    let used = USED.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(&shape) = used.get(index.table) else { return Vec::new() };
    shape.index(index.name).map_or_default(|declared| shape.field_names(declared.columns()))
}

impl Shape {
    /// Makes the table known to [`fields_of_index`].
    pub(super) fn note_use(&'static self) {
        USED.lock().unwrap_or_else(PoisonError::into_inner).insert(self.name(), self);
    }

    /// Returns the name of a column's field. The columns of the tenant and of soft deletes have none,
    /// because no caller sets them.
    pub(crate) fn field_name(&'static self, at: usize) -> Option<&'static str> {
        if self.tenant() == Some(at) || self.markers().any(|marker| marker.column == at) {
            return None;
        }
        let stated = self.field_names.iter().find(|(column, _)| *column == at);
        Some(stated.map_or(&self.columns()[at].name, |(_, name)| name))
    }

    /// Returns the [names of the fields](Self::field_name) of some columns.
    pub(crate) fn field_names<'a>(
        &'static self,
        columns: impl Iterator<Item = &'a str>,
    ) -> Vec<&'static str> {
        columns.filter_map(|name| self.field_name(self.position(name)?)).collect()
    }
}
