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
    /// The Unix time in this unit, as are the next two.
    Seconds,
    Millis,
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
        let default = Self::default_of(column);
        let help = match (self, live) {
            (Self::Time, Self::Null) if starts_null(column) => return self.check_type(column),
            (Self::Time, _) => "use an `Option` without `default`, `on_update` and `live`",
            _ if !matches!(live, Self::Null | Self::Number(0 | 1)) => LIVE_VALUES,
            _ if self == live => "state the other value too, as in `deleted = 0, live = 1`",
            (Self::Number(0), Self::Null) => "beside `live = null`, 0 is a live row too",
            (Self::Id, Self::Number(1)) => "the row with the id 1 would stay live",
            (Self::Null, _) | (_, Self::Null) if !column.nullable => "use an `Option`",
            _ if column.has_default()
                && default != Some(if live == Self::Null { Self::Number(0) } else { live }) =>
            {
                "the column's default must be the value of live rows: 0, or that of `live`"
            }
            _ => return self.check_type(column),
        };
        Err(help)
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
        let bits = match column.ty {
            Type::Bool => 1,
            Type::Int { bits, unsigned } => bits - u8::from(!unsigned),
            Type::Char | Type::Text => 4,
            _ => 0,
        };
        (u32::from(bits) >= needed_bits)
            .then_some(())
            .ok_or("use an integer that can hold this value")
    }

    /// Reads the value of an attribute.
    fn of(item: &Item) -> Option<Self> {
        let Value::Assigned(tokens) = &item.value else { return None };
        match (syntax::text(item.place.module, tokens), &tokens[..]) {
            (Some(word), _) => {
                word.value.parse().ok().filter(|mark| !matches!(mark, Self::Number(_)))
            }
            (_, [null]) if null.to_string() == "null" => Some(Self::Null),
            _ => item.number(&mut Vec::new()).map(Self::Number),
        }
    }
}

/// Reads a number, or a word without quotes.
impl FromStr for Mark {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        let word = WORDS.iter().find(|(word, _)| word.eq_ignore_ascii_case(text));
        word.map_or_else(|| text.parse().map(Self::Number).or(Err(VALUES)), |entry| Ok(entry.1))
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self, WORDS.iter().find(|entry| entry.1 == *self).map_or("", |entry| entry.0)) {
            (Self::Number(number), _) => number.fmt(f),
            (Self::Null, word) => f.write_str(word),
            (_, word) => write!(f, "{word:?}"),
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

fn starts_null(column: &Column) -> bool {
    column.nullable && !column.has_default() && column.on_update.is_none()
}

/// Returns the position of the key that `deleted = "id"` copies into a column, if the table has one.
#[must_use]
pub fn copied_key(table: &Table, marker: &Column) -> Option<usize> {
    let is_key =
        |column: &Column| !column.is_tenant && table.key_columns().any(|key| key == column.name);
    let mut keys = table.columns.iter().enumerate().filter(|(_, column)| is_key(column));
    let (at, key) = keys.next().filter(|_| keys.next().is_none())?;
    matches!((&key.ty, &marker.ty), (Type::Int { .. }, Type::Int { .. }) | (Type::Text, Type::Text))
        .then_some(at)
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
    let live = live.map_or(Some(written.usual_live()), Mark::of).ok_or(LIVE_VALUES)?;
    if !is_plain {
        written.check(live, column)?;
    }
    Ok(Marking { written, live: Some(live), is_plain, place: item.place })
}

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
        let (item, problem, read) = match (item("deleted"), item("set_on_delete")) {
            (None, None) => return None,
            (Some(own), None) => (own, "mark deleted rows", deleted(own, item("live"), column)),
            (None, Some(own)) => (own, "hold the current time", set_on_delete(own, column)),
            (Some(_), Some(own)) => (own, "have both attributes", Err("keep only `deleted`")),
        };
        if let Err(help) = read
            && !field.is_refused()
        {
            self.error(item.place, format!("`{}` cannot {problem}", column.name), help);
        }
        read.ok()
    }

    /// Checks the markings of a table's fields against each other, and against its key.
    pub(super) fn check_markings(&mut self, table: &Table, fields: &[FieldBinding]) {
        let has_soft_delete = fields.iter().any(|field| field.deleted);
        let mut kinds = Vec::new();
        for (field, column) in fields.iter().zip(&table.columns) {
            let Some(Marking { written, place, .. }) = field.marking else { continue };
            let (message, help) = if field.deleted && kinds.contains(&written.is_time()) {
                ("the table already has a `deleted` column", "keep one flag, one time, or both")
            } else if written == Mark::Id && copied_key(table, column).is_none() {
                (
                    "this column cannot hold the row's id",
                    "the primary key must be one column, and both must be integers or strings",
                )
            // An embedded struct may also serve tables that have a soft delete.
            } else if !has_soft_delete && field.access == field.ident {
                ("`set_on_delete` needs a field with `deleted`", "add that, or remove this")
            } else {
                kinds.extend(field.deleted.then_some(written.is_time()));
                continue;
            };
            self.error(place, message.to_owned(), help);
        }
    }
}
