//! Reads and checks `#[dd(deleted)]`, `live` and `set_on_delete`.

use std::fmt;
use std::str::FromStr;

use doudou_model::declared::{Column, DefaultValue, Table, Type};

use super::{Binder, FieldBinding};
use crate::parse::field::Field;
use crate::parse::problem::SourceSpan;
use crate::parse::syntax::{self, Item, Value};

const VALUES: &str =
    "write a number, `null`, \"id\", \"time\", \"seconds\", \"millis\" or \"nanos\"";
const LIVE_VALUES: &str = "write `live = 0`, `live = 1` or `live = null`";

/// A value of `deleted`, `live` or `set_on_delete`. It is displayed as in the attribute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    Null,
    Number(u32),
    /// The row's primary key.
    Id,
    /// The date and time.
    Time,
    /// The Unix time in seconds.
    Seconds,
    /// The Unix time in milliseconds.
    Millis,
    /// The Unix time in nanoseconds.
    Nanos,
}

const WORDS: [(&str, Mark); 6] = [
    ("null", Mark::Null),
    ("id", Mark::Id),
    ("time", Mark::Time),
    ("seconds", Mark::Seconds),
    ("millis", Mark::Millis),
    ("nanos", Mark::Nanos),
];

impl Mark {
    #[must_use]
    pub fn is_time(self) -> bool {
        matches!(self, Self::Time | Self::Seconds | Self::Millis | Self::Nanos)
    }

    /// Returns the value of live rows, if `live` doesn't state it.
    #[must_use]
    pub fn usual_live(self) -> Self {
        if self == Self::Time { Self::Null } else { Self::Number(0) }
    }

    /// Returns the default of a column, if that is a number or a `bool`.
    #[must_use]
    pub fn default_of(column: &Column) -> Option<Self> {
        let text = match column.default.as_ref()? {
            _ if let Some(literal) = column.literal_default() => literal,
            DefaultValue::Sql(sql) => sql.to_lowercase(),
            _ => return None,
        };
        // A default may be a string of bits, or have a cast.
        match text.split("::").next()? {
            "b'0'" | "'0'" | "false" => Some(Self::Number(0)),
            "b'1'" | "'1'" | "true" => Some(Self::Number(1)),
            other => other.parse().ok().map(Self::Number),
        }
    }

    /// Checks that a column can have `live` in live rows, and this value in deleted ones.
    ///
    /// # Errors
    /// The advice for a column that doesn't fit.
    pub fn check(self, live: Self, column: &Column) -> Result<(), &'static str> {
        if self == Self::Time {
            if live != Self::Null || !starts_null(column) {
                return Err("use an `Option` without `default`, `on_update` and `live`");
            }
            return self.check_type(column);
        }
        if !matches!(live, Self::Null | Self::Number(0 | 1)) {
            return Err(LIVE_VALUES);
        }

        // No deleted row may look like a live one.
        if self == live {
            return Err("state the other value too, as in `deleted = 0, live = 1`");
        }
        if self == Self::Number(0) && live == Self::Null {
            return Err("beside `live = null`, 0 is a live row too");
        }
        if self == Self::Id && live == Self::Number(1) {
            return Err("the row with the id 1 would stay live");
        }

        if (self == Self::Null || live == Self::Null) && !column.nullable {
            return Err("use an `Option`");
        }
        // A new row must be live. With `live = null`, 0 counts as live too.
        let live_default = if live == Self::Null { Self::Number(0) } else { live };
        if column.has_default() && Self::default_of(column) != Some(live_default) {
            return Err(
                "the column's default must be the value of live rows: 0, or that of `live`",
            );
        }
        self.check_type(column)
    }

    /// Checks that a column can hold this value.
    fn check_type(self, column: &Column) -> Result<(), &'static str> {
        let needed_bits = match self {
            Self::Time if is_time(column) || column.ty == Type::Text => return Ok(()),
            Self::Time => {
                return Err("use a date and time or a `String`, or name a Unix time's unit");
            }
            Self::Null | Self::Number(0) => 1,
            Self::Number(number) => number.ilog2() + 1,
            Self::Id => 2,
            Self::Seconds => 31,
            Self::Millis | Self::Nanos => 63,
        };
        let available_bits = match column.ty {
            Type::Bool => 1,
            // The sign bit holds no positive value.
            Type::Int { bits, unsigned } => bits - u8::from(!unsigned),
            // This admits a small number or an id, but no Unix time.
            Type::Char | Type::Text => 4,
            _ => 0,
        };
        if u32::from(available_bits) < needed_bits {
            return Err("use an integer that can hold this value");
        }
        Ok(())
    }

    /// Reads the value of an attribute: a word in quotes, `null`, or a number without quotes.
    fn of(item: &Item) -> Option<Self> {
        let Value::Assigned(tokens) = &item.value else { return None };
        if let Some(word) = syntax::text(item.place.module, tokens) {
            return match word.value.parse::<Self>() {
                Ok(Self::Number(_)) | Err(_) => None,
                Ok(mark) => Some(mark),
            };
        }
        if let [only] = &tokens[..]
            && only.to_string() == "null"
        {
            return Some(Self::Null);
        }
        // The error of `number` is discarded, because the caller's advice lists all forms.
        item.number(&mut Vec::new()).map(Self::Number)
    }
}

/// Reads a number, or a word without quotes.
impl FromStr for Mark {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        if let Some((_, mark)) = WORDS.iter().find(|(word, _)| word.eq_ignore_ascii_case(text)) {
            return Ok(*mark);
        }
        text.parse().map(Self::Number).or(Err(VALUES))
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = WORDS.iter().find(|(_, mark)| mark == self).map_or("", |(word, _)| *word);
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Null => f.write_str(word),
            _ => write!(f, "{word:?}"),
        }
    }
}

/// The attributes of a field that a soft delete writes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Marking {
    pub(crate) written: Mark,
    /// The value in live rows; `None` for `set_on_delete`.
    pub(crate) live: Option<Mark>,
    /// Whether the attribute is `deleted` without a value.
    pub(crate) is_plain: bool,
    place: SourceSpan,
}

fn has_sql_type(column: &Column, word: &str) -> bool {
    column.sql_type.as_ref().is_some_and(|sql_type| sql_type.to_lowercase().contains(word))
}

fn is_time(column: &Column) -> bool {
    matches!(column.ty, Type::DateTime | Type::Instant)
        || has_sql_type(column, "datetime")
        || has_sql_type(column, "timestamp")
}

/// Whether a column is `NULL` in a new row, and stays so until a statement sets it.
fn starts_null(column: &Column) -> bool {
    column.nullable && !column.has_default() && column.on_update.is_none()
}

/// Returns the position of the key that `deleted = "id"` copies into a column, if the table has one.
#[must_use]
pub fn copied_key(table: &Table, marker: &Column) -> Option<usize> {
    let is_key =
        |column: &Column| !column.is_tenant && table.key_columns().any(|key| key == column.name);
    let mut keys = table.columns.iter().enumerate().filter(|(_, column)| is_key(column));
    let (position, key) = keys.next()?;
    // Apart from the tenant, the key must have only one column.
    if keys.next().is_some() {
        return None;
    }

    match (&key.ty, &marker.ty) {
        (Type::Int { .. }, Type::Int { .. }) | (Type::Text, Type::Text) => Some(position),
        _ => None,
    }
}

/// Reads `deleted` and `live`. The error is the advice for a column that doesn't fit them.
fn deleted(item: &Item, live: Option<&Item>, column: &Column) -> Result<Marking, &'static str> {
    let is_plain = matches!(item.value, Value::Nothing);
    let is_flag = column.ty == Type::Bool
        || has_sql_type(column, "bool")
        || has_sql_type(column, "tinyint(1)");
    let written = if !is_plain {
        Mark::of(item).ok_or(VALUES)?
    } else if live.is_some() {
        return Err("state both values, as in `deleted = 0, live = 1`");
    } else if is_time(column) && starts_null(column) {
        Mark::Time
    } else if is_flag && !column.nullable {
        Mark::Number(1)
    } else {
        return Err(
            "use a `bool`, or an `Option<DateTime<Utc>>` without `default` and `on_update`; \
             for an integer that is 0 in live rows, write `deleted = 1`, and add \
             `live = null` if they have NULL",
        );
    };

    let live = match live {
        Some(stated) => Mark::of(stated).ok_or(LIVE_VALUES)?,
        None => written.usual_live(),
    };
    // The column of a plain `deleted` has been checked above.
    if !is_plain {
        written.check(live, column)?;
    }
    Ok(Marking { written, live: Some(live), is_plain, place: item.place })
}

/// Reads `set_on_delete`. The error is the advice for a value or a column that doesn't fit.
fn set_on_delete(item: &Item, column: &Column) -> Result<Marking, &'static str> {
    let written =
        if matches!(item.value, Value::Nothing) { Some(Mark::Time) } else { Mark::of(item) };
    let written = written
        .filter(|mark| mark.is_time())
        .ok_or("write `set_on_delete` alone, or with \"seconds\", \"millis\" or \"nanos\"")?;
    written.check_type(column)?;
    Ok(Marking { written, live: None, is_plain: false, place: item.place })
}

impl Binder {
    /// Reads and checks the attributes of a field that concern soft deletes.
    pub(super) fn marking(&mut self, items: &[Item], field: &Field) -> Option<Marking> {
        let item = |name: &str| items.iter().find(|item| item.name == name);
        if item("deleted").is_none() {
            for stray in ["live", "local_time"].into_iter().filter_map(item) {
                let help = "move it to the field that has `deleted`";
                stray.refuse("needs `deleted`", help, &mut self.reader.problems);
            }
        }

        let column = &field.column;
        let (attribute, purpose, marking) = match (item("deleted"), item("set_on_delete")) {
            (None, None) => return None,
            (Some(own), None) => (own, "mark deleted rows", deleted(own, item("live"), column)),
            (None, Some(own)) => (own, "hold the current time", set_on_delete(own, column)),
            (Some(_), Some(own)) => (own, "have both attributes", Err("keep only `deleted`")),
        };
        if let Err(help) = marking
            && !field.is_refused()
        {
            self.error(attribute.place, format!("`{}` cannot {purpose}", column.name), help);
        }
        marking.ok()
    }

    /// Checks the markings of a table's fields against each other, and against its key.
    pub(super) fn check_markings(&mut self, table: &Table, fields: &[FieldBinding]) {
        let has_soft_delete = fields.iter().any(|field| field.deleted);
        // A table may have `deleted` on one flag and on one time.
        let mut has_flag = false;
        let mut has_time = false;

        for (field, column) in fields.iter().zip(&table.columns) {
            let Some(Marking { written, place, .. }) = field.marking else { continue };
            let has_same_kind = if written.is_time() { &mut has_time } else { &mut has_flag };
            let is_embedded = field.access != field.ident;

            if field.deleted && *has_same_kind {
                let message = "the table already has a `deleted` column";
                self.error(place, message.to_owned(), "keep one flag, one time, or both");
            } else if written == Mark::Id && copied_key(table, column).is_none() {
                let help =
                    "the primary key must be one column, and both must be integers or strings";
                self.error(place, "this column cannot hold the row's id".to_owned(), help);
            } else if !has_soft_delete && !is_embedded {
                // An embedded struct is exempt: it may also serve tables that have a soft delete.
                let message = "`set_on_delete` needs a field with `deleted`";
                self.error(place, message.to_owned(), "add that, or remove this");
            } else if field.deleted {
                *has_same_kind = true;
            }
        }
    }
}
