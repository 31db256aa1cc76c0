//! Bounds the memory of the statements that a connection keeps prepared.
//!
//! sqlx keeps the last 100, whatever their size. A database needs about 450 bytes for each
//! argument, so 100 batches of different sizes would take hundreds of MiB.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

/// Statements up to this weight are always kept.
const SMALL: usize = 100;
/// The maximum total weight of the larger ones.
const BUDGET: usize = 16_384;

/// Whether a statement stays prepared.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Keep {
    No,
    Yes,
    /// Yes, after the connection has closed all others.
    Alone,
}

/// The large statements of a connection, by the hashes of their texts.
#[derive(Default)]
pub(crate) struct Prepared {
    kept: Vec<u64>,
    weight: usize,
    /// The last one that [`Self::admit`] has seen and that was not kept already.
    last: u64,
}

/// A statement that counts against the [`BUDGET`].
#[derive(Clone, Copy)]
struct LargeStatement {
    hash: u64,
    weight: usize,
}

/// Weighs a statement. Returns `None` if it is small.
fn weigh(text: &str, arguments: usize) -> Option<LargeStatement> {
    let weight = arguments.max(text.len() / 64);
    if weight <= SMALL {
        return None;
    }
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(text);
    Some(LargeStatement { hash, weight })
}

impl Prepared {
    /// Keeps a large statement only if it comes twice in a row, as the batches of an import do.
    pub(crate) fn admit(&mut self, text: &str, arguments: usize) -> Keep {
        let Some(statement) = self.weigh_if_new(text, arguments) else { return Keep::Yes };
        let is_repeated = self.last == statement.hash;
        self.last = statement.hash;
        if !is_repeated || statement.weight > BUDGET {
            return Keep::No;
        }
        if self.add(statement) { Keep::Alone } else { Keep::Yes }
    }

    /// Counts a statement that is kept in any case. Returns whether all others must be closed.
    pub(crate) fn make_room(&mut self, text: &str, arguments: usize) -> bool {
        let Some(statement) = self.weigh_if_new(text, arguments) else { return false };
        self.add(statement)
    }

    /// Weighs a statement. Returns `None` if it is small, or kept already.
    fn weigh_if_new(&self, text: &str, arguments: usize) -> Option<LargeStatement> {
        weigh(text, arguments).filter(|statement| !self.kept.contains(&statement.hash))
    }

    /// Counts a statement as kept. Returns whether all others must be closed.
    fn add(&mut self, statement: LargeStatement) -> bool {
        let is_full = self.weight + statement.weight > BUDGET;
        if is_full {
            *self = Self::default();
        }
        self.kept.push(statement.hash);
        self.weight += statement.weight;
        is_full
    }
}
