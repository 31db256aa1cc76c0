//! The two kinds of declared tables in a plan: new ones and existing ones.

use super::pair::Pair;
use super::table::Delta;
use crate::mysql::model::Table;

/// The planned work for one declared table.
pub(super) enum TablePlan<'a> {
    /// A table to create, in declared and canonical form.
    New(&'a Table, Box<Table>),
    /// An existing table and its changes.
    Existing(Box<Pair<'a>>, Delta),
}

impl TablePlan<'_> {
    pub(super) fn declared(&self) -> &Table {
        match self {
            Self::New(declared, _) => declared,
            Self::Existing(pair, _) => pair.declared,
        }
    }

    pub(super) fn desired(&self) -> &Table {
        match self {
            Self::New(_, desired) => desired,
            Self::Existing(pair, _) => &pair.desired,
        }
    }

    pub(super) fn into_desired(self) -> Table {
        match self {
            Self::New(_, desired) => *desired,
            Self::Existing(pair, _) => pair.desired,
        }
    }
}
