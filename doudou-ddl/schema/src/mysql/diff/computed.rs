//! Counts the rows in which a computed value changes or doesn't fit.

use super::conversion::{differ, rounded, shown};
use super::counts::{self, Rows};
use super::table::Pair;
use crate::mysql::model::{Column, ColumnType, DefaultValue, same_name};
use crate::mysql::sql::{identifier, string};
use crate::plan::wording::CHANGED;
use crate::plan::{Allow, AtStake, Cause, Change, Edit, Object, Risk};

/// Returns the change that fills a column from its expression or counter, if rows can block it.
/// `actual` is `None` for a new column.
pub(super) fn change(pair: &Pair<'_>, desired: &Column, actual: Option<&Column>) -> Option<Change> {
    let rows = match actual {
        None if desired.auto_increment => beyond_counter(pair, &desired.ty)?,
        _ => {
            let value = format!("({})", evaluated_expression(pair, desired, actual)?);
            let mut condition = exceeds(&value, &desired.ty);
            if let Some(charset) = desired.charset.as_ref().filter(|charset| *charset != "utf8mb4")
            {
                let stored = format!("CONVERT({value} USING {charset})");
                condition += &format!(" OR {}", differ(&stored, &value, &desired.ty));
            }
            if !desired.nullable {
                condition = format!("{value} IS NULL OR {condition}");
            }
            pair.count(&counts::matching(pair, &condition, Cause::Computed)?)
        }
    };
    let object = Object::Column(&*desired.name);
    let change = Change::new(object, Edit::Verify("computed for every row".to_owned()));
    Some(Change { risk: Risk::MayFail, at_stake: Some(rows), ..change })
}

/// Returns the change that counts the new values of a generated column whose expression stays.
/// `is_redefined` says whether the statement has that expression.
pub(super) fn recomputed(
    pair: &Pair<'_>,
    desired: &Column,
    actual: &Column,
    is_redefined: bool,
) -> Option<Change> {
    let expression = &actual.generated.as_ref()?.expression;
    let (value, has_new_input) = counts::future(pair, &desired.name)?;
    // The canonical form omits the charsets of texts, which can matter beyond ASCII.
    let is_doubtful = is_redefined && (!expression.is_ascii() || expression.contains('?'));
    if desired.generated.as_ref()?.expression != *expression || !(has_new_input || is_doubtful) {
        return None;
    }
    let mut present = identifier(pair.old_name(&actual.name));
    // The server may have stored other digits than a query shows, or a value from another time
    // zone, which `database::zone` counts.
    if !is_doubtful || super::zone::is_local(&pair.actual, actual) {
        let original = pair.original.column(pair.old_name(&actual.name))?.generated.as_ref()?;
        present = rounded(&format!("({})", original.expression), &actual.ty);
    }
    let rows = Rows { condition: differ(&present, &value, &desired.ty), what: CHANGED.into() };
    let values = [shown(pair, &present, &actual.ty), shown(pair, &value, &desired.ty)];
    let object = Object::Column(&*desired.name);
    Some(Change {
        risk: Risk::MayFail,
        allow: Some(Allow::DataLoss),
        at_stake: Some(pair.count_with(&rows, &values)),
        ..Change::new(object, Edit::Verify("computed again".to_owned()))
    })
}

/// Returns the expression that `ALTER TABLE` evaluates for each row.
fn evaluated_expression<'a>(
    pair: &Pair<'_>,
    desired: &'a Column,
    actual: Option<&Column>,
) -> Option<&'a str> {
    match (&desired.generated, &desired.default) {
        (Some(generated), _) => {
            let mut indexed =
                pair.desired.indexes.iter().flat_map(crate::mysql::model::Index::columns);
            let is_stored =
                generated.stored || indexed.any(|column| same_name(column, &desired.name));
            let is_new = actual.is_none_or(|column| column.generated != desired.generated);
            let is_retyped = actual.is_some_and(|column| column.ty != desired.ty);
            let is_new = is_new || counts::affects_check(pair, &generated.expression);
            (is_retyped || is_new && (is_stored || !desired.nullable))
                .then_some(&*generated.expression)
        }
        (None, Some(DefaultValue::Expression(sql))) if actual.is_none() => Some(sql),
        _ => None,
    }
}

/// Returns the condition under which `value` is too large for `ty`.
fn exceeds(value: &str, ty: &ColumnType) -> String {
    match ty {
        ColumnType::Integer { kind, unsigned, .. } => {
            let (min, max) = kind.range(*unsigned);
            format!("ROUND({value} + 0) NOT BETWEEN {min} AND {max}")
        }
        ColumnType::Decimal { precision, scale, unsigned, .. } => {
            let zeros = "0".repeat(precision.saturating_sub(*scale).into());
            format!("ABS(ROUND({value} + 0, {scale})) >= 1{zeros} OR {unsigned} AND {value} < 0")
        }
        ColumnType::Char(n) | ColumnType::Varchar(n) => {
            format!("CHAR_LENGTH(RTRIM({value})) > {n}")
        }
        ColumnType::Binary(n) | ColumnType::Varbinary(n) => format!("LENGTH({value}) > {n}"),
        ColumnType::Text(size) | ColumnType::Blob(size) => {
            format!("LENGTH({value}) > {}", size.max_bytes())
        }
        // A number stands for the member at that position.
        ColumnType::Enum(members) => {
            let positions = (1..=members.len()).map(|position| position.to_string());
            let valid = members.iter().cloned().chain(positions).map(|member| string(&member));
            format!(
                "CONVERT({value} USING utf8mb4) NOT IN ({})",
                valid.collect::<Vec<_>>().join(", ")
            )
        }
        // Never true, but the count fails if the value can't be evaluated.
        _ => format!("LENGTH({}) < 0", rounded(value, ty)),
    }
}

/// Counts the rows for which a small `AUTO_INCREMENT` type has no number left.
fn beyond_counter(pair: &Pair<'_>, ty: &ColumnType) -> Option<AtStake> {
    let ColumnType::Integer { kind, unsigned, .. } = ty else { return None };
    let (_, max) = kind.range(*unsigned);
    let table = identifier(&pair.original.name);
    (max <= u32::MAX.into()).then(|| {
        AtStake::new(format!("SELECT GREATEST(COUNT(*) - {max}, 0) FROM {table}"), Cause::Computed)
    })
}
