//! Decodes stored values with the real types of their fields, at a version's first startup.
//!
//! The SQL type shows neither the members of a JSON document nor the numbers of an enum. Of a large
//! table, only a sample is read: the oldest and the newest rows, and some in between.

use doudou_schema::release::Survey;
use sea_query::BinOper;

use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::error::{BoxError, Error, Result};
use crate::sql::tree::{Node, Projection, Right, Rows, Select, Sort, Term};
use crate::table::{Column, Shape, Tables, Type};
use crate::value::{Bound, Fetched, FieldKind, UnexpectedNull};

/// The number of rows in one query.
const PAGE_SIZE: u64 = 1000;

/// The number of pages at each end of a table, and also between those ends.
const PAGES: u64 = 10;

/// The columns whose stored values their fields might not decode.
#[derive(Default)]
pub(super) struct ColumnsToValidate {
    pub(super) before_migration: Vec<TableColumns>,
    pub(super) after_migration: Vec<TableColumns>,
}

/// Some columns of one table.
pub(super) struct TableColumns {
    shape: &'static Shape,
    /// The positions of the columns in the table.
    columns: Vec<usize>,
}

/// The reaction to a stored value that its field can't decode.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnUnreadable {
    Fail,
    Warn,
}

/// Up to [`PAGE_SIZE`] rows of a table, in the order of its primary key.
#[derive(Clone, Copy)]
enum Page {
    /// The page with this number, counted from 0 at the lowest key.
    FromStart(u64),
    /// The page with this number, counted from 0 at the highest key, in descending order.
    FromEnd(u64),
    /// The first rows whose integer key is greater than this one.
    AfterKey(i128),
}

/// A page whose values were all decoded.
struct DecodedPage {
    /// Whether it has [`PAGE_SIZE`] rows. Otherwise the table ends there.
    is_full: bool,
    /// The key of its last row, if that is an integer.
    last_key: Option<i128>,
}

impl Db {
    /// Returns the columns to validate before the tables change, and those to validate afterwards.
    /// There are none if this version has started on the database before.
    ///
    /// `has_steps` says whether data migration steps are still to run.
    pub(super) fn columns_to_validate(
        &self,
        tables: Tables,
        survey: &Survey,
        has_steps: bool,
    ) -> ColumnsToValidate {
        let mut to_validate = ColumnsToValidate::default();
        if survey.has_started() {
            return to_validate;
        }

        let builder = self.0.shared.pool.source.builder();
        let shapes = tables.shapes.iter().filter(|shape| !shape.table().is_view);
        for (position, &shape) in shapes.enumerate() {
            // A table that doesn't exist yet has no stored values.
            let Some(is_ready) = survey.ready_fields(position) else { continue };
            // A step may correct the rows, so they are read only after it. The pages are sorted by
            // the key, so that must be ready too.
            let can_read_early = !has_steps && shape.key().iter().all(|&at| is_ready[at]);

            let layout = builder.layout(shape);
            let mut before = Vec::new();
            let mut after = Vec::new();
            for (at, column) in layout.columns.iter().enumerate() {
                if !may_be_unreadable(column) {
                    continue;
                }
                // A column is ready if the migration doesn't add, rename, convert or backfill it.
                if can_read_early && is_ready[at] {
                    before.push(at);
                } else {
                    after.push(at);
                }
            }

            if !before.is_empty() {
                to_validate.before_migration.push(TableColumns { shape, columns: before });
            }
            if !after.is_empty() {
                to_validate.after_migration.push(TableColumns { shape, columns: after });
            }
        }
        to_validate
    }

    /// Decodes a sample of each table's rows. A query that fails only causes a warning.
    pub(super) async fn validate_rows(
        &self,
        tables: &[TableColumns],
        on_unreadable: OnUnreadable,
    ) -> Result<()> {
        for table in tables {
            let outcome = match on_unreadable {
                OnUnreadable::Fail => self.internal().decode_sample(table).await,
                // Without records every start comes here, so it reads only one page.
                OnUnreadable::Warn => {
                    self.internal().decode_page(table, Page::FromStart(0)).await.map(drop)
                }
            };
            match outcome {
                Ok(()) => {}
                Err(Error::Schema(problem)) if on_unreadable == OnUnreadable::Fail => {
                    return Err(Error::Schema(format!(
                        "this version cannot start on these rows: {problem}"
                    )));
                }
                Err(error) => {
                    doudou_text::log!(WARN, "reading `{}` may fail: {error}", table.shape.name());
                }
            }
        }
        Ok(())
    }

    /// Decodes the first and the last [`PAGES`] pages of a table. If its key is an integer, also
    /// decodes as many pages at even distances between those.
    async fn decode_sample(&self, table: &TableColumns) -> Result<()> {
        // The keys at which the unread middle of the table begins and ends.
        let mut low = None;
        let mut high = None;

        // A page that isn't full means that all rows have been read.
        for number in 0..PAGES {
            let page = self.decode_page(table, Page::FromStart(number)).await?;
            if !page.is_full {
                return Ok(());
            }
            low = page.last_key;
        }
        for number in 0..PAGES {
            let page = self.decode_page(table, Page::FromEnd(number)).await?;
            if !page.is_full {
                return Ok(());
            }
            high = page.last_key;
        }

        // If `low` isn't below `high`, the two ends have covered the table.
        if let Some(low) = low
            && let Some(high) = high
            && low < high
        {
            for number in 0..PAGES {
                let key = low + (high - low) * i128::from(number) / i128::from(PAGES);
                self.decode_page(table, Page::AfterKey(key)).await?;
            }
        }
        Ok(())
    }

    /// Decodes one page. The first value that its field can't read is an [`Error::Schema`].
    async fn decode_page(&self, table: &TableColumns, page: Page) -> Result<DecodedPage> {
        let select = table.select(page);
        let rows = self.select(Operation::Sync, &select).await?;

        for row in 0..rows.len() {
            for (position, &column) in table.columns.iter().enumerate() {
                if let Err(reason) = rows.check(row, position, table.shape.field(column)) {
                    return Err(table.unreadable(column, table.key_of(&rows, row), &reason));
                }
            }
        }

        let last_row = rows.len().checked_sub(1);
        Ok(DecodedPage {
            is_full: rows.len() as u64 >= PAGE_SIZE,
            last_key: last_row.and_then(|row| table.key_of(&rows, row)),
        })
    }
}

impl TableColumns {
    /// Returns the position of the first column of the primary key, if that is an integer.
    fn integer_key(&self) -> Option<usize> {
        let first = *self.shape.key().first()?;
        match self.shape.field(first).kind {
            FieldKind::Integer { .. } => Some(first),
            _ => None,
        }
    }

    /// Returns the query for a page, soft-deleted rows included. It selects the columns, and after
    /// them the [integer key](Self::integer_key).
    fn select(&self, page: Page) -> Select {
        let key = self.shape.key();
        let condition = match page {
            Page::FromStart(_) | Page::FromEnd(_) => Node::Absent,
            Page::AfterKey(start) => Node::Compare(
                Term::column(key[0]),
                BinOper::GreaterThan,
                Right::Value(Bound::Integer(start)),
            ),
        };
        let offset = match page {
            Page::FromStart(number) | Page::FromEnd(number) => number * PAGE_SIZE,
            Page::AfterKey(_) => 0,
        };
        let descending = matches!(page, Page::FromEnd(_));

        let selected = self.columns.iter().copied().chain(self.integer_key());
        Select {
            projection: Projection::Terms(selected.map(Term::column).collect()),
            sorts: key.iter().map(|&at| Sort::new(Term::column(at), descending)).collect(),
            limit: Some(PAGE_SIZE),
            offset,
            ..Select::new(Rows::new(self.shape, condition).with_deleted())
        }
    }

    /// Returns the integer key of a row that the query of [`select`](Self::select) has returned.
    fn key_of(&self, rows: &Fetched, row: usize) -> Option<i128> {
        let field = self.shape.field(self.integer_key()?);
        match rows.rebind(row, self.columns.len(), field) {
            Ok(Bound::Integer(key)) => Some(key),
            _ => None,
        }
    }

    /// Returns the error for a value of `column` that its field can't read, in the row with `key`.
    fn unreadable(&self, column: usize, key: Option<i128>, reason: &BoxError) -> Error {
        let columns = self.shape.columns();
        let place = match self.integer_key().zip(key) {
            Some((at, key)) => format!(" where `{}` is {key}", columns[at].name),
            None => String::new(),
        };
        let cause = if can_be_logged(reason) { format!(" ({reason})") } else { String::new() };

        Error::Schema(format!(
            "the field cannot read `{}`.`{}`{place}{cause}; let its type accept the stored values, \
             or correct the rows with SQL or in a `once` step",
            self.shape.name(),
            columns[column].name
        ))
    }
}

/// Whether a column can hold a value that its field can't decode.
fn may_be_unreadable(column: &Column) -> bool {
    let allows_unexpected_null = column.is_nullable && !column.field.is_optional;
    // A server may store a zero date, an infinite one, or the empty label.
    let allows_special_values =
        matches!(column.ty, Type::Date | Type::DateTime { .. } | Type::Enum(_));
    !column.is_always_readable || allows_unexpected_null || allows_special_values
}

/// Whether the reason for a failure to decode is known not to quote the value, which no log may
/// have.
fn can_be_logged(reason: &BoxError) -> bool {
    if reason.is::<UnexpectedNull>() {
        return true;
    }
    let json_error = reason.downcast_ref::<serde_json::Error>();
    json_error.is_some_and(|error| doudou_text::serde_message::is_missing_field(&error.to_string()))
}
