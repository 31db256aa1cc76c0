//! Reads result rows.

use std::sync::OnceLock;

use sqlx::postgres::PgRow;
use sqlx::{Column as _, Row as _, TypeInfo as _, ValueRef as _};

use super::wire::{Decoded, Wire, decode};
use crate::error::BoxError;
use crate::value::{Cell, Content, NULL, ResultRows};

pub(super) struct Rows {
    rows: Vec<PgRow>,
    /// The values that are read through a text, such as decimals. A [`Cell`] borrows that.
    texts: OnceLock<Vec<OnceLock<String>>>,
}

impl Rows {
    pub(super) fn new(rows: Vec<PgRow>) -> Self {
        Self { rows, texts: OnceLock::new() }
    }
}

impl ResultRows for Rows {
    fn len(&self) -> usize {
        self.rows.len()
    }

    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError> {
        let (value, columns) = (self.rows[row].try_get_raw(column)?, self.rows[row].columns());
        if value.is_null() {
            return Err(NULL.into());
        }
        let ty = columns[column].type_info();
        let wire = Wire::of(ty)
            .ok_or_else(|| format!("it has the type {}; cast it to `text`", ty.name()))?;
        Ok(Cell(match decode(value.as_bytes()?, wire)? {
            Decoded::Content(content) => content,
            Decoded::Text(text) => {
                let all =
                    self.texts.get_or_init(|| vec![OnceLock::new(); self.len() * columns.len()]);
                Content::Bytes(all[row * columns.len() + column].get_or_init(|| text).as_bytes())
            }
        }))
    }

    fn is_null(&self, row: usize, column: usize) -> bool {
        self.rows[row].try_get_raw(column).is_ok_and(|value| value.is_null())
    }

    fn names(&self, row: usize) -> Vec<String> {
        self.rows[row].columns().iter().map(|column| column.name().to_owned()).collect()
    }

    /// A statement has one result.
    fn starts_result(&self, _: usize) -> bool {
        false
    }
}
