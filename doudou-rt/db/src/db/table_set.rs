//! The tables about which a pool has learned one fact.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::table::Shape;

#[derive(Default)]
pub(super) struct TableSet(Mutex<Vec<&'static Shape>>);

impl TableSet {
    fn tables(&self) -> MutexGuard<'_, Vec<&'static Shape>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn contains(&self, shape: &Shape) -> bool {
        self.tables().iter().any(|known| std::ptr::eq(*known, shape))
    }

    pub(super) fn insert(&self, shape: &'static Shape) {
        if !self.contains(shape) {
            self.tables().push(shape);
        }
    }
}
