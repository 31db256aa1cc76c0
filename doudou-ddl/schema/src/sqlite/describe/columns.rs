//! Chooses column types by the declared type and the stored values.

use sqlx::{AssertSqlSafe, Row as _, SqliteConnection};

use super::super::error::{Error, conflict};
use super::super::tokens::{clauses, identifier};
use super::expression;
use crate::mysql::model::{Column, ColumnType, DefaultValue, Generated, IntegerKind, Size};
use crate::mysql::sql::default_value;
use crate::sqlite::diff::write::storage;
use crate::sqlite::inspect::Actual;

/// A column, and its properties that matter for keys.
pub(super) struct Described {
    pub(super) column: Column,
    /// Position in the primary key, from 1. 0 for other columns.
    pub(super) key_position: u32,
    /// Whether a value read from this column still equals the stored one when bound in a query.
    pub(super) comparable: bool,
}

/// The values of `hidden` in `table_xinfo` that mark generated columns.
const VIRTUAL: u8 = 2;
const STORED: u8 = 3;

/// Describes the columns of a table or a view. SQLite doesn't enforce declared types, so this scans
/// the rows for the storage classes of each column.
pub(super) async fn read(
    connection: &mut SqliteConnection,
    actual: &Actual,
) -> Result<Vec<Described>, Error> {
    let query = "SELECT name, lower(type), \"notnull\", dflt_value, pk, hidden \
                 FROM pragma_table_xinfo(?) ORDER BY cid";
    let rows: Vec<(String, String, bool, Option<String>, u32, u8)> =
        sqlx::query_as(query).bind(&actual.name).fetch_all(&mut *connection).await?;

    let classes: Vec<_> = rows
        .iter()
        .map(|(name, ..)| format!("group_concat(DISTINCT typeof({}))", identifier(name)))
        .collect();
    // A view may have endless rows.
    let limit = if actual.kind == "view" { " LIMIT 10000" } else { "" };
    let scan = format!(
        "SELECT {} FROM (SELECT * FROM {}{limit})",
        classes.join(", "),
        identifier(&actual.name)
    );
    let scan = sqlx::query(AssertSqlSafe(scan)).persistent(false).fetch_one(connection).await?;

    let mut columns = Vec::new();
    let clauses = clauses(&actual.sql).into_iter().chain(std::iter::repeat(Vec::new()));
    for (row, clause) in rows.into_iter().zip(clauses) {
        let (name, declared, not_null, default, key_position, hidden) = row;
        let stored = scan.try_get::<Option<&str>, _>(columns.len())?.unwrap_or_default();
        let has_blobs = stored.contains("blob");
        let has_texts = stored.contains("text");
        let has_numbers = has_any(stored, &["integer", "real"]);

        // A mixed column is read as one type. Its other values then compare as different, except
        // for numbers in a column whose affinity converts the bound text back.
        let has_affinity = !["", "any", "blob"].contains(&&*declared);
        let comparable = !(has_texts && (has_blobs || (has_numbers && !has_affinity)));
        let is_unusable_key = key_position > 0 && (!comparable || stored.contains("null"));
        if (has_blobs && has_numbers) || is_unusable_key {
            let message = format!("no type fits all values of `{name}`: {stored}");
            return Err(conflict(&actual.name, message));
        }

        let mut ty = infer(&declared, stored);
        if default.as_deref().is_some_and(is_text_default) && storage(&ty) != "BLOB" {
            ty = ColumnType::Text(Size::Long);
        }
        let generated = if hidden >= VIRTUAL {
            Some(Generated { expression: expression::generated(&clause), stored: hidden == STORED })
        } else {
            None
        };
        let column = Column {
            nullable: !not_null && key_position == 0,
            default: default.and_then(|sql| default_of(&sql, &ty)),
            generated,
            ..Column::new(name, ty)
        };
        columns.push(Described { column, key_position, comparable });
    }
    Ok(columns)
}

/// Whether a default, such as `''` or `'f'`, is stored as text in a column of any type.
fn is_text_default(sql: &str) -> bool {
    let quoted = sql.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\''));
    quoted.is_some_and(|text| text.parse::<f64>().is_err())
        || sql.to_lowercase().starts_with("current_")
}

fn has_any(text: &str, words: &[&str]) -> bool {
    words.iter().any(|word| text.contains(word))
}

/// Infers a column type from SQLite's declared type. `stored` lists the storage classes of the
/// existing values, which take precedence.
fn infer(declared: &str, stored: &str) -> ColumnType {
    let text = ColumnType::Text(Size::Long);
    let blob = ColumnType::Blob(Size::Long);
    let double = ColumnType::Float { double: true, digits: None, unsigned: false, zerofill: false };
    let declared = declared.replace(' ', "");
    let is_decimal = has_any(&declared, &["num", "dec", "money"]);
    let is_whole = declared.ends_with(",0)") || declared.contains('(') && !declared.contains(',');
    let is_fraction = has_any(&declared, &["real", "floa", "doub"]) || is_decimal && !is_whole;
    if stored.contains("blob") {
        blob
    } else if stored.contains("text") {
        text
    } else if stored.contains("real") || is_fraction {
        double
    } else if declared.starts_with("bool") {
        ColumnType::BOOL
    } else if stored.contains("integer") || declared.contains("int") || is_decimal {
        ColumnType::integer(IntegerKind::Big, false)
    } else if has_any(&declared, &["blob", "binary"]) {
        blob
    } else {
        text
    }
}

/// Converts a default. A literal that MySQL might reject for the type becomes an expression.
fn default_of(sql: &str, ty: &ColumnType) -> Option<DefaultValue> {
    use ColumnType::{Decimal, Float, Integer};
    let sql = expression::default(sql);
    let is_number = |text: &str| text.parse().is_ok_and(f64::is_finite);
    let is_numeric = matches!(ty, Integer { .. } | Float { .. } | Decimal { .. });
    Some(match default_value(&sql).ok()?? {
        DefaultValue::Literal(text) if !(ty.has_charset() || is_numeric && is_number(&text)) => {
            DefaultValue::Expression(format!("ifnull({sql}, NULL)"))
        }
        DefaultValue::CurrentTimestamp(_) => DefaultValue::Expression("datetime('now')".into()),
        other => other,
    })
}
