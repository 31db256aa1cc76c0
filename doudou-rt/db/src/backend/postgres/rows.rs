//! Stores the rows of a result, and decodes their values on demand.

use std::io;
use std::sync::{Arc, OnceLock};

use doudou_connect::Zone;
use sqlx::Row as _;
use sqlx::postgres::PgRow;

use super::fields::{Fields, malformed};
use super::types::Column;
use super::wire::{Decoded, Wire, decode};
use crate::driver::Outcome;
use crate::error::BoxError;
use crate::value::{Cell, Content, Fetched, ResultRows, UnexpectedNull};

/// When a result gets its second row, space for `LIST` rows is reserved at once, but at most
/// `MAX_RESERVED` bytes.
const LIST: usize = 24;
const MAX_RESERVED: usize = 8 << 10;

/// The OID of the type `timestamptz`. A result has the base type in place of a domain.
const TIMESTAMPTZ: u32 = 1184;

/// The rows of a statement's result, not yet decoded, and its count of affected rows.
#[derive(Default)]
pub(super) struct RawRows {
    bytes: Vec<u8>,
    /// For each value, row by row, the offset in `bytes` of its length prefix.
    starts: Vec<usize>,
    width: usize,
    /// The rows as sqlx returned them. They are used instead of `bytes` on a connection without the
    /// pipeline.
    from_driver: Vec<PgRow>,
    pub(super) count: usize,
    pub(super) affected: u64,
}

impl RawRows {
    pub(super) fn add(&mut self, mut row: Fields<'_>) -> io::Result<()> {
        self.width = row.count()?;
        // A second row suggests that more will follow. Reserve space now, to avoid many small
        // reallocations.
        if self.count == 1 {
            self.bytes.reserve((row.0.len() * LIST).min(MAX_RESERVED));
            self.starts.reserve(self.width * LIST);
        }
        self.bytes.extend_from_slice(row.0);
        self.starts.reserve(self.width);
        for _ in 0..self.width {
            self.starts.push(self.bytes.len() - row.0.len());
            row.value()?;
        }
        self.count += 1;
        Ok(())
    }

    pub(super) fn add_from_driver(&mut self, row: PgRow) {
        self.from_driver.push(row);
        self.count += 1;
    }

    /// Returns the raw bytes of a value. Returns `None` if it is `NULL`, or if the row or column is
    /// out of range.
    #[inline]
    pub(super) fn value(&self, row: usize, column: usize) -> Option<&[u8]> {
        if let Some(start) = self.starts.get(row * self.width + column)
            && column < self.width
        {
            return Fields(&self.bytes[*start..]).value().ok()?;
        }
        self.from_driver.get(row)?.try_get_raw(column).ok()?.as_bytes().ok()
    }

    pub(super) fn fixed<const N: usize>(&self, row: usize, column: usize) -> io::Result<[u8; N]> {
        self.value(row, column).and_then(|value| value.try_into().ok()).ok_or_else(malformed)
    }

    pub(super) fn into_outcome(self, columns: Arc<[Column]>, zone: Option<Zone>) -> Outcome {
        Outcome {
            affected: self.affected,
            rows: Fetched(Box::new(Rows { raw: self, columns, zone, texts: OnceLock::new() })),
            id: 0,
            has_star: false,
            writes: false,
        }
    }
}

struct Rows {
    raw: RawRows,
    columns: Arc<[Column]>,
    /// The zone of all times but those of the type `timestamptz`.
    zone: Option<Zone>,
    /// Storage for values that are decoded into a string, such as decimals. It is filled on demand,
    /// so that a [`Cell`] can borrow the string.
    texts: OnceLock<Vec<OnceLock<String>>>,
}

impl ResultRows for Rows {
    fn len(&self) -> usize {
        self.raw.count
    }

    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError> {
        let width = self.columns.len();
        let Some(Column { ty, .. }) = self.columns.get(column) else {
            return Err(sqlx::Error::ColumnIndexOutOfBounds { index: column, len: width }.into());
        };
        let value = self.raw.value(row, column).ok_or(UnexpectedNull)?;
        let wire = Wire::of(ty)
            .ok_or_else(|| format!("it has the type {}; cast it to `text`", ty.name))?;
        let content = match decode(value, wire)? {
            Decoded::Content(content) => content,
            Decoded::Text(text) => {
                let texts = self.texts.get_or_init(|| vec![OnceLock::new(); self.len() * width]);
                Content::Bytes(texts[row * width + column].get_or_init(|| text).as_bytes())
            }
        };
        let zone = if ty.oid == TIMESTAMPTZ { None } else { self.zone.as_ref() };
        Ok(Cell::new(content).in_zone(zone))
    }

    fn is_null(&self, row: usize, column: usize) -> bool {
        column < self.columns.len() && self.raw.value(row, column).is_none()
    }

    fn names(&self, _: usize) -> Vec<String> {
        self.columns.iter().map(|column| column.name.clone()).collect()
    }

    /// Always `false`: on PostgreSQL a statement has only one result set, so no row starts another.
    fn starts_result(&self, _: usize) -> bool {
        false
    }
}
