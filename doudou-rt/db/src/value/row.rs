//! Result rows and argument lists.

use std::any::type_name;
use std::fmt;

use super::bound::Bound;
use super::cell::Cell;
use super::field::{FieldKind, FieldType};
use super::names::Placement;
use super::rounding;
use super::traits::{Field, Value};
use crate::error::{BoxError, Error, Result};

/// The reason why a required field can't read a missing value.
#[derive(Debug, thiserror::Error)]
#[error("the value is NULL or a zero date, but the type is not an `Option`")]
pub(crate) struct UnexpectedNull;

/// The result rows of a statement, as a driver holds them.
pub(crate) trait ResultRows: Send + Sync {
    fn len(&self) -> usize;

    /// Returns a value. It fails with [`UnexpectedNull`] if there is none.
    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError>;

    /// Returns whether a column exists and is `NULL`.
    fn is_null(&self, row: usize, column: usize) -> bool;

    /// Returns whether a column holds `0000-00-00`, which also counts as `NULL`.
    fn is_zero_date(&self, _row: usize, _column: usize) -> bool {
        false
    }

    /// Returns the names of a row's columns.
    fn names(&self, row: usize) -> Vec<String>;

    /// Returns whether a row has other columns than the one before it. A script or a procedure can
    /// have several results.
    fn starts_result(&self, row: usize) -> bool;
}

/// The result rows of a statement.
pub(crate) struct Fetched(pub(crate) Box<dyn ResultRows>);

impl fmt::Debug for Fetched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fetched").field("len", &self.len()).finish()
    }
}

impl Fetched {
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Reads a value that starts at the column `position`.
    pub(crate) fn read<R: Read>(&self, row: usize, position: usize) -> Result<R> {
        R::read(&mut Cells { rows: &*self.0, row, position, table_end: 0, placement: None })
    }

    /// Reads a value as a field of this type would bind it.
    pub(crate) fn rebind(&self, row: usize, position: usize, field: &FieldType) -> Result<Bound> {
        let mut cells = Cells { rows: &*self.0, row, position, table_end: 0, placement: None };
        cells.next().and_then(field.rebind).map_err(|reason| cells.error(reason))
    }

    /// Fails if a field of this type cannot read a value.
    pub(crate) fn check(
        &self,
        row: usize,
        position: usize,
        field: &FieldType,
    ) -> Result<(), BoxError> {
        if field.is_optional && self.0.is_null(row, position) {
            return Ok(());
        }
        self.0.cell(row, position).and_then(field.check)
    }

    pub(crate) fn first<R: Read>(&self) -> Result<Option<R>> {
        if self.is_empty() {
            return Ok(None);
        }
        self.read(0, 0).map(Some)
    }

    pub(crate) fn all<R: Read>(&self) -> Result<Vec<R>> {
        let mut items = Vec::with_capacity(self.len());
        for row in 0..self.len() {
            items.push(self.read(row, 0)?);
        }
        Ok(items)
    }

    /// Reads the rows of raw SQL, where the columns of a table are found by their names.
    pub(crate) fn all_by_name<R: Read>(&self, has_star: bool) -> Result<Vec<R>> {
        let rows = &*self.0;
        let mut items = Vec::with_capacity(self.len());
        let mut placement = None;
        for row in 0..self.len() {
            if row == 0 || rows.starts_result(row) {
                placement = Some(Placement::new(rows.names(row), R::WIDTH, has_star));
            }
            let placement = placement.as_mut();
            items.push(R::read(&mut Cells { rows, row, position: 0, table_end: 0, placement })?);
        }
        Ok(items)
    }
}

/// The values of a result row, read from left to right.
pub struct Cells<'a> {
    rows: &'a dyn ResultRows,
    row: usize,
    /// The number of values that were read.
    position: usize,
    /// The position after the last column of the latest table.
    table_end: usize,
    /// The column of each value in raw SQL. Without it, the values are in the columns' order.
    placement: Option<&'a mut Placement>,
}

impl<'a> Cells<'a> {
    /// Reads the next `R::WIDTH` columns. Fails with [`Error::Decode`].
    pub fn read<R: Read>(&mut self) -> Result<R> {
        R::read(self)
    }

    /// Reads a field with `#[sqlx(try_from = "R")]`.
    #[doc(hidden)]
    pub fn convert<R: Read, V: TryFrom<R, Error: fmt::Display>>(&mut self) -> Result<V> {
        V::try_from(self.read()?).map_err(|error| self.error(error.to_string().into()))
    }

    /// Announces that the next values are the columns of a table, with these names.
    #[doc(hidden)]
    #[inline]
    pub fn expect(&mut self, names: &[&'static str]) -> Result<()> {
        self.table_end = self.position + names.len();
        self.placement.as_mut().map_or(Ok(()), |placement| placement.place(self.position, names))
    }

    /// Returns the result's column for the value at `position`, or `None` if that is unknown.
    #[inline]
    fn column(&self, position: usize) -> Option<usize> {
        self.placement.as_ref().map_or(Some(position), |placement| placement.column(position))
    }

    fn next(&mut self) -> Result<Cell<'a>, BoxError> {
        const SHIFTED: &str = "`*` gives more columns than the table's struct has, so the \
                               position of this value is unknown; list the columns";
        self.position += 1;
        let column = self.column(self.position - 1).ok_or(SHIFTED)?;
        self.rows.cell(self.row, column)
    }

    /// Skips the next `width` columns if all of them are `NULL`.
    #[inline]
    fn skip_nulls(&mut self, width: usize) -> bool {
        let are_all_null = (self.position..self.position + width)
            .all(|at| self.column(at).is_some_and(|column| self.rows.is_null(self.row, column)));
        if are_all_null {
            self.position += width;
        }
        are_all_null
    }

    /// Returns an error that names the column that was read last.
    #[cold]
    fn error(&self, reason: BoxError) -> Error {
        let column = self.column(self.position - 1);
        let name = column.and_then(|column| self.rows.names(self.row).into_iter().nth(column));
        Error::Decode { column: name.unwrap_or_else(|| self.position.to_string()), reason }
    }
}

impl fmt::Debug for Cells<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cells").field("position", &self.position).finish_non_exhaustive()
    }
}

/// A type that is read from consecutive columns: a [`Value`], a table, an `Option` or a tuple.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be read from a row",
    note = "use a table, a type that implements `db::Value`, or a tuple of these"
)]
pub trait Read: Sized {
    /// The number of columns.
    const WIDTH: usize;

    /// Reads exactly [`WIDTH`](Self::WIDTH) columns.
    fn read(cells: &mut Cells<'_>) -> Result<Self>;
}

impl<V: Value> Read for V {
    const WIDTH: usize = 1;

    #[inline]
    fn read(cells: &mut Cells<'_>) -> Result<Self> {
        // Only a table's row can be written back as a whole, so only its JSON must not be rounded.
        let is_checked = matches!(V::KIND, FieldKind::Json) && cells.position < cells.table_end;
        let read =
            |cell| if is_checked { rounding::read_exactly(cell) } else { V::from_cell(cell) };
        cells.next().and_then(read).map_err(|reason| cells.error(reason))
    }
}

/// `None` if all columns are `NULL`.
impl<R: Read> Read for Option<R> {
    const WIDTH: usize = R::WIDTH;

    fn read(cells: &mut Cells<'_>) -> Result<Self> {
        if cells.skip_nulls(R::WIDTH) { Ok(None) } else { R::read(cells).map(Some) }
    }
}

/// The values for the `?` of raw SQL: `()`, a tuple of up to 12 values, or a `Vec<Bound>`.
///
/// Arguments are bound by position. To use one twice, bind it twice, or repeat `$1` on PostgreSQL.
///
/// - An `Option` binds `None` as `NULL`.
/// - A time or a decimal is compared by its value on every database.
/// - A `Uuid` is sent as 16 bytes, or as the type `uuid` on PostgreSQL. If the column stores UUIDs
///   as text, pass `id.to_string()`.
///
/// In an expression such as `greatest(?, ?)`, PostgreSQL would infer `text`. An integer or `bool`
/// then keeps its own type if the statement is valid with it. Otherwise it is sent as text, such as
/// `7` or `true`, and the server logs the rejected first attempt once per connection. In a
/// `Vec<Bound>`, write a boolean as [`Bound::Bool`].
///
/// ```
/// # use doudou_db::*;
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<()> {
/// # let db = Db::connect("sqlite::memory:").await?;
/// let arguments: Vec<Bound> = vec![7.into(), "Ada".into()];
/// let rows: Vec<(i64, String)> = db.query("SELECT ?, ?", arguments).await?;
/// assert_eq!(rows, [(7, "Ada".to_owned())]);
/// # Ok(()) }
/// ```
///
/// # PostgreSQL
///
/// Raw SQL for PostgreSQL can use either of two placeholder styles, which differ in how you escape
/// a question mark:
///
/// | Placeholders | How to write the `jsonb` operators that contain `?` | Example |
/// |---|---|---|
/// | `?` | Double the question mark. | `tags ??\| ?` |
/// | `$1`, `$2` | Write them as usual: in this style, `?` is always an operator. | `tags ?\| $1` |
///
/// - A `Vec` argument is bound as an array. So write an `IN` list as `id = ANY(?)`.
/// - The server infers the SQL type of an argument that is an integer, a string, a list or `NULL`.
///   If it reports "could not determine data type of parameter" or "operator does not exist", add a
///   cast: `?::int IS NULL`.
#[diagnostic::on_unimplemented(note = "pass a tuple of values: `()`, `(a,)` or `(a, b)`")]
pub trait Arguments {
    #[doc(hidden)]
    fn into_arguments(self) -> Vec<Bound>;
}

impl Arguments for () {
    fn into_arguments(self) -> Vec<Bound> {
        Vec::new()
    }
}

impl Arguments for Vec<Bound> {
    fn into_arguments(self) -> Self {
        self
    }
}

impl<V: Field> From<V> for Bound {
    fn from(value: V) -> Self {
        value.bind_owned()
    }
}

impl From<&str> for Bound {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<&String> for Bound {
    fn from(text: &String) -> Self {
        text.to_bound()
    }
}

/// Converts an argument of raw SQL. `Into` makes an integer of a `bool`, and `TypeId` would
/// exclude borrowed arguments.
pub(crate) fn argument<T: Into<Bound>>(value: T) -> Bound {
    let is_bool = [type_name::<bool>(), type_name::<Option<bool>>()].contains(&type_name::<T>());
    match value.into() {
        Bound::Integer(flag) if is_bool => Bound::Bool(flag != 0),
        value => value,
    }
}

macro_rules! tuples {
    () => {};
    ($first:ident $($rest:ident)*) => {
        impl<$first: Read, $($rest: Read),*> Read for ($first, $($rest),*) {
            const WIDTH: usize = $first::WIDTH $(+ $rest::WIDTH)*;

            fn read(cells: &mut Cells<'_>) -> Result<Self> {
                Ok(($first::read(cells)?, $($rest::read(cells)?),*))
            }
        }

        impl<$first: Into<Bound>, $($rest: Into<Bound>),*> Arguments for ($first, $($rest),*) {
            #[allow(non_snake_case)]
            fn into_arguments(self) -> Vec<Bound> {
                let ($first, $($rest),*) = self;
                vec![argument($first), $(argument($rest)),*]
            }
        }

        tuples!($($rest)*);
    };
}

tuples!(A B C D E F G H I J K L);
