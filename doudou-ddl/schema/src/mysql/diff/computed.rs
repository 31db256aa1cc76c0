//! Counts the rows in which a computed value changes or doesn't fit.

use super::conversion::{differ, rounded, shown};
use super::counts;
use super::pair::{Pair, Rows};
use crate::mysql::model::{Column, ColumnType, DefaultValue, Index, same_name};
use crate::mysql::sql::{identifier, string};
use crate::plan::wording::CHANGED;
use crate::plan::{Allow, AtStake, Cause, Change, Edit, Object, Risk};

/// Returns the change that fills a column from its expression or counter, if rows can block it.
/// `actual` is `None` for a new column.
pub(super) fn change(pair: &Pair<'_>, desired: &Column, actual: Option<&Column>) -> Option<Change> {
    let rows = if actual.is_none() && desired.auto_increment {
        beyond_counter(pair, &desired.ty)?
    } else {
        let value = format!("({})", evaluated_expression(pair, desired, actual)?);
        pair.count(&counts::matching(pair, &is_rejected(&value, desired), Cause::Computed)?)
    };
    let object = Object::Column(&*desired.name);
    let change = Change::new(object, Edit::Verify("computed for every row".to_owned()));
    Some(Change { risk: Risk::MayFail, at_stake: Some(rows), ..change })
}

/// Returns the condition under which a column can't hold `value`: it is too large, has characters
/// that the charset lacks, or is a forbidden `NULL`.
fn is_rejected(value: &str, column: &Column) -> String {
    let mut condition = exceeds(value, &column.ty);
    if let Some(charset) = &column.charset
        && charset != "utf8mb4"
    {
        let stored = format!("CONVERT({value} USING {charset})");
        condition += &format!(" OR {}", differ(&stored, value, &column.ty));
    }
    if !column.nullable {
        condition = format!("{value} IS NULL OR {condition}");
    }
    condition
}

/// Returns the change that counts the new values of a generated column whose expression stays.
/// `is_redefined` says whether the statement defines the column again, and so repeats the expression.
pub(super) fn recomputed(
    pair: &Pair<'_>,
    desired: &Column,
    actual: &Column,
    is_redefined: bool,
) -> Option<Change> {
    let expression = &actual.generated.as_ref()?.expression;
    let (value, has_new_input) = counts::future(pair, &desired.name)?;
    // The canonical form omits the charsets of texts, which can matter beyond ASCII.
    let may_change_texts = is_redefined && (!expression.is_ascii() || expression.contains('?'));
    let keeps_expression = desired.generated.as_ref()?.expression == *expression;
    let may_change_values = has_new_input || may_change_texts;
    if !keeps_expression || !may_change_values {
        return None;
    }

    // The present value is usually computed too, because the server may have stored other digits
    // than a query shows, or a value from another time zone, which `live::zone` counts. But only
    // the stored value shows the effect of the omitted charsets.
    let old_name = pair.old_name(&actual.name);
    let present = if may_change_texts && !super::zone::is_local(&pair.actual, actual) {
        identifier(old_name)
    } else {
        let original = pair.original.column(old_name)?.generated.as_ref()?;
        rounded(&format!("({})", original.expression), &actual.ty)
    };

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
            // An index stores the values of a virtual column.
            let mut indexed = pair.desired.indexes.iter().flat_map(Index::columns);
            let is_stored =
                generated.stored || indexed.any(|column| same_name(column, &desired.name));
            let has_new_values = actual.is_none_or(|column| column.generated != desired.generated)
                || counts::affects_check(pair, &generated.expression);
            let is_retyped = actual.is_some_and(|column| column.ty != desired.ty);
            let is_evaluated = is_retyped || (has_new_values && (is_stored || !desired.nullable));
            if is_evaluated { Some(&*generated.expression) } else { None }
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
    if max > i128::from(u32::MAX) {
        return None;
    }
    let table = identifier(&pair.original.name);
    let query = format!("SELECT GREATEST(COUNT(*) - {max}, 0) FROM {table}");
    Some(AtStake::new(query, Cause::Computed))
}
