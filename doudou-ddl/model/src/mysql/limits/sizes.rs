//! Row and key sizes, computed as the server computes them.

use super::Draft;
use crate::declared::Finding;
use crate::mysql::lower::is_refused;
use crate::mysql::model::{Column, ColumnType};

/// Maximum row size in bytes, excluding off-page `TEXT` and `BLOB` contents.
const MAX_ROW_BYTES: u64 = 65_535;

/// Maximum number of columns for InnoDB and for other engines.
const MAX_INNODB_COLUMNS: usize = 1017;
const MAX_COLUMNS: usize = 4096;

pub(super) fn check(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    check_column_count(draft, found);
    check_row_size(draft, found);
}

fn check_column_count(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    let table = &draft.table;
    let limit = if draft.is_innodb() { MAX_INNODB_COLUMNS } else { MAX_COLUMNS };
    if table.columns.len() > limit {
        let message = format!("`{}` has {} columns", table.name, table.columns.len());
        let help = format!("the limit is {limit} columns: split the table");
        found.push(Finding::error(draft.place, message).help(help));
    }
}

/// Reports each column that alone is too long for a row. If there is none, checks their sum.
fn check_row_size(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    let mut total_bytes = 0;
    let mut has_oversized_column = false;
    for (column, place) in draft.columns() {
        total_bytes += row_bytes(draft, column);

        let (length, max_length) = match column.ty {
            ColumnType::Varchar(length) => (length, MAX_ROW_BYTES / character_bytes(draft, column)),
            ColumnType::Varbinary(length) => (length, MAX_ROW_BYTES),
            _ => continue,
        };
        if u64::from(length) > max_length {
            has_oversized_column = true;
            let message = format!("`{}` is too long for a row", column.name);
            let help = format!("the maximum length is {max_length}: write `text` or `blob`");
            found.push(Finding::error(place.at("type"), message).help(help));
        }
    }

    if total_bytes > MAX_ROW_BYTES && !has_oversized_column {
        let message = format!("a row of `{}` has {total_bytes} bytes", draft.table.name);
        let help = format!(
            "the limit is {MAX_ROW_BYTES} bytes, and a utf8mb4 character counts as 4: shorten columns, write `text` or `blob`, or use another charset"
        );
        found.push(Finding::error(draft.place, message).help(help));
    }
}

/// Returns the maximum number of bytes that a column adds to the row size.
fn row_bytes(draft: &Draft<'_>, column: &Column) -> u64 {
    // A value of variable length is stored after its length, which takes one or two bytes.
    let with_length = |bytes: u64| bytes + if bytes > 255 { 2 } else { 1 };
    match &column.ty {
        ty if is_refused(ty) => 0,
        ColumnType::Varchar(length) => {
            with_length(u64::from(*length) * character_bytes(draft, column))
        }
        ColumnType::Varbinary(length) => with_length(u64::from(*length)),
        // The row holds only a length and a pointer to the content.
        ColumnType::Text(_) | ColumnType::Blob(_) | ColumnType::Json | ColumnType::Geometry(_) => {
            12
        }
        _ => key_bytes(draft, column, None),
    }
}

/// Returns the size of a key part in bytes. `prefix` is in characters for text and in bytes
/// otherwise.
pub(super) fn key_bytes(draft: &Draft<'_>, column: &Column, prefix: Option<u32>) -> u64 {
    let fraction = |digits: u8| u64::from(digits).div_ceil(2);
    match &column.ty {
        ColumnType::Integer { kind, .. } => u64::from(kind.bits() / 8),
        ColumnType::Decimal { precision, scale, .. } => {
            decimal_bytes(precision.saturating_sub(*scale)) + decimal_bytes(*scale)
        }
        ColumnType::Float { double: true, .. } => 8,
        ColumnType::Float { double: false, .. } => 4,
        ColumnType::Bit(bits) => u64::from(*bits).div_ceil(8),
        ColumnType::Char(length) | ColumnType::Varchar(length) => {
            u64::from(prefix.unwrap_or(*length)) * character_bytes(draft, column)
        }
        ColumnType::Binary(length) | ColumnType::Varbinary(length) => {
            u64::from(prefix.unwrap_or(*length))
        }
        ColumnType::Text(_) | ColumnType::Json => {
            u64::from(prefix.unwrap_or(0)) * character_bytes(draft, column)
        }
        ColumnType::Blob(_) | ColumnType::Geometry(_) => u64::from(prefix.unwrap_or(0)),
        ColumnType::Date => 3,
        ColumnType::Time(digits) => 3 + fraction(*digits),
        ColumnType::DateTime(digits) => 5 + fraction(*digits),
        ColumnType::Timestamp(digits) => 4 + fraction(*digits),
        ColumnType::Year => 1,
        ColumnType::Enum(members) => {
            if members.len() > 255 {
                2
            } else {
                1
            }
        }
        ColumnType::Set(members) => match members.len().div_ceil(8) {
            bytes @ 0..=4 => bytes as u64,
            _ => 8,
        },
        // Only the server knows the size of these types.
        ColumnType::Other(_) => 0,
    }
}

/// Returns the size of the digits on one side of a decimal's point. Each nine digits take four
/// bytes, and each two of the remaining digits take one.
fn decimal_bytes(digits: u8) -> u64 {
    let digits = u64::from(digits);
    digits / 9 * 4 + (digits % 9).div_ceil(2)
}

/// Returns the maximum bytes per character, or 4 if no charset is declared.
pub(super) fn character_bytes(draft: &Draft<'_>, column: &Column) -> u64 {
    let options = &draft.table.options;
    let declared = [&column.charset, &column.collation, &options.charset, &options.collation];
    let Some(name) = declared.into_iter().flatten().next() else { return 4 };
    let name = name.to_ascii_lowercase();
    // A collation name begins with the name of its charset.
    match name.split('_').next().unwrap_or_default() {
        "utf8" | "utf8mb3" | "ujis" | "eucjpms" => 3,
        "big5" | "cp932" | "euckr" | "gb2312" | "gbk" | "sjis" | "ucs2" => 2,
        "armscii8" | "ascii" | "binary" | "cp1250" | "cp1251" | "cp1256" | "cp1257" | "cp850"
        | "cp852" | "cp866" | "dec8" | "geostd8" | "greek" | "hebrew" | "hp8" | "keybcs2"
        | "koi8r" | "koi8u" | "latin1" | "latin2" | "latin5" | "latin7" | "macce" | "macroman"
        | "swe7" | "tis620" => 1,
        _ => 4,
    }
}
