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
    /// The last one that was not kept.
    last: u64,
}

/// Returns the hash and the weight of a statement, unless it is small.
fn weigh(text: &str, arguments: usize) -> Option<(u64, usize)> {
    let weight = arguments.max(text.len() / 64);
    (weight > SMALL).then(|| (BuildHasherDefault::<DefaultHasher>::new().hash_one(text), weight))
}

impl Prepared {
    /// Keeps a large statement only if it comes twice in a row, as the batches of an import do.
    pub(crate) fn admit(&mut self, text: &str, arguments: usize) -> Keep {
        let Some((hash, weight)) = self.unknown(text, arguments) else { return Keep::Yes };
        if std::mem::replace(&mut self.last, hash) != hash || weight > BUDGET {
            return Keep::No;
        }
        if self.add(hash, weight) { Keep::Alone } else { Keep::Yes }
    }

    /// Counts a statement that is kept in any case. Returns whether all others must be closed.
    pub(crate) fn make_room(&mut self, text: &str, arguments: usize) -> bool {
        self.unknown(text, arguments).is_some_and(|(hash, weight)| self.add(hash, weight))
    }

    fn unknown(&self, text: &str, arguments: usize) -> Option<(u64, usize)> {
        weigh(text, arguments).filter(|(hash, _)| !self.kept.contains(hash))
    }

    fn add(&mut self, hash: u64, weight: usize) -> bool {
        let is_full = self.weight + weight > BUDGET;
        if is_full {
            *self = Self::default();
        }
        self.kept.push(hash);
        self.weight += weight;
        is_full
    }
}
