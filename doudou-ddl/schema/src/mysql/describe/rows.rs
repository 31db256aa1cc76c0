//! The values of MySQL that the usual Rust type of their column lacks.

use crate::declared::{Column, DefaultValue, Type};
use crate::dialect::{Misfit, Remedy};
use crate::mysql::model::ColumnType;
use crate::mysql::sql::identifier;

/// Returns the kinds of values that the column `stored` can hold, but that `field` can't read.
pub(crate) fn misfits(field: &Column, stored: &Column) -> Vec<Misfit> {
    let name = identifier(&stored.name);
    // New rows get the default, so it is tested like a stored value.
    let default = match &stored.default {
        Some(DefaultValue::Number(number)) => number,
        Some(DefaultValue::Sql(sql)) if sql.starts_with('\'') => sql,
        _ => "NULL",
    };
    let any = |test: &str| format!("CAST({name} AS char) {test} OR {default} {test}");
    match (&field.ty, &stored.ty) {
        // A `bit(1)` states its type.
        (Type::Bool, Type::Bool) if stored.sql_type.is_none() => {
            let ty = Type::Int { bits: 8, unsigned: false };
            let remedy = Remedy::TypeIfNew(ty, Some(ColumnType::BOOL.to_string()));
            vec![Misfit::new(any("NOT IN (0, 1)"), "other numbers than 0 and 1", remedy)]
        }
        (_, Type::Date | Type::DateTime | Type::Instant) => {
            let mut misfits = Vec::new();
            if !stored.nullable {
                let zero = any("LIKE '0000-00-00%'");
                misfits.push(Misfit::new(zero, "zero dates", Remedy::Optional));
            }
            let invalid = format!(
                "{name} + 0 <> 0 AND (CAST({name} AS char) LIKE '%-00%' \
                 OR dayofmonth({name}) > dayofmonth(last_day(concat(left({name}, 8), '01'))))"
            );
            misfits.push(Misfit::new(invalid, "dates that don't exist", Remedy::None));
            misfits
        }
        (Type::Enum { labels, .. }, Type::Enum { labels: members, .. })
            if !labels.contains(&String::new()) =>
        {
            let sql_type = ColumnType::Enum(members.clone()).to_string();
            let remedy = Remedy::Variants(name.clone(), Some(sql_type));
            vec![Misfit::new(format!("{name} + 0 = 0"), "the error value ''", remedy)]
        }
        (Type::Time, Type::Duration) => {
            let condition = format!("time_to_sec({name}) < 0 OR time_to_sec({name}) >= 86400");
            vec![Misfit::new(condition, "times outside a day", Remedy::type_of(stored))]
        }
        _ => Vec::new(),
    }
}
