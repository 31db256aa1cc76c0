//! The values of PostgreSQL that the usual Rust type of their column lacks. A `String` reads them.

use crate::declared::{Column, Table, Type};
use crate::dialect::{Misfit, Remedy};
use crate::postgres::names::identifier;
use crate::postgres::types::column_type;

pub(crate) fn misfits(field: &Column, stored: &Column) -> Vec<Misfit> {
    let name = identifier(&stored.name);
    let sql_type = || Some(column_type(&Table::default(), stored).sql);
    let as_text =
        |(condition, values)| Misfit::new(condition, values, Remedy::Type(Type::Text, sql_type()));
    let (Type::List(own), Type::List(element)) = (&field.ty, &stored.ty) else {
        return lacking(&field.ty, &stored.ty, &name).map(as_text).into_iter().collect();
    };
    let any =
        |test: &str| format!("EXISTS (SELECT FROM unnest({name}) AS list(item) WHERE {test})");
    let elements = lacking(own, element, "item").map(|(test, values)| (any(&test), values));
    let nested = (format!("array_ndims({name}) > 1"), "arrays of several dimensions");
    // An existing field may be a `Vec<Option<_>>`.
    let remedy = Remedy::TypeIfNew(Type::Text, sql_type());
    let nulls = Misfit::new(any("item IS NULL"), "arrays with NULL", remedy);
    elements.into_iter().chain([nested]).map(as_text).chain([nulls]).collect()
}

/// Returns the condition for the values of `stored` that `field` lacks, and their description.
fn lacking(field: &Type, stored: &Type, value: &str) -> Option<(String, &'static str)> {
    use Type::{Address, BigDecimal, Date, DateTime, Decimal, Duration, Instant, Time};
    let special = format!("{value}::text ~ '[NI]'");
    Some(match (field, stored) {
        (Date | DateTime | Instant, Date | DateTime | Instant) => {
            (format!("NOT isfinite({value})"), "infinite dates")
        }
        (BigDecimal, Decimal | BigDecimal) => (special, "numbers that aren't finite"),
        (Decimal, Decimal | BigDecimal) => {
            let digits = format!("abs({value}) * 10::numeric ^ least(min_scale({value}), 29)");
            let condition =
                format!("{special} OR min_scale({value}) > 28 OR {digits} >= 2::numeric ^ 96");
            (condition, "numbers that a `Decimal` can't hold")
        }
        (Duration, Duration) => {
            (format!("date_trunc('month', {value}) <> '0'"), "intervals with months")
        }
        (Time, Time) => (format!("{value} = '24:00'"), "the time 24:00"),
        (Address, Address) => (format!("{value} <> host({value})::inet"), "networks"),
        _ => return None,
    })
}
