//! The values of PostgreSQL that the usual Rust type of their column lacks. A `String` reads them.

use crate::declared::{Column, Table, Type};
use crate::dialect::{Misfit, Remedy};
use crate::postgres::names::identifier;
use crate::postgres::types::column_type;

/// Returns the kinds of values in the column `stored` that `field` can't read.
pub(crate) fn misfits(field: &Column, stored: &Column) -> Vec<Misfit> {
    let name = identifier(&stored.name);
    let sql_type = || Some(column_type(&Table::default(), stored).sql);
    let read_as_text = || Remedy::Type(Type::Text, sql_type());

    let mut misfits = Vec::new();
    let (Type::List(field_element), Type::List(stored_element)) = (&field.ty, &stored.ty) else {
        if let Some((condition, values)) = lacking(&field.ty, &stored.ty, &name) {
            misfits.push(Misfit::new(condition, values, read_as_text()));
        }
        return misfits;
    };

    if let Some((condition, values)) = lacking(field_element, stored_element, "item") {
        misfits.push(Misfit::new(any_item(&name, &condition), values, read_as_text()));
    }
    let is_nested = format!("array_ndims({name}) > 1");
    misfits.push(Misfit::new(is_nested, "arrays of several dimensions", read_as_text()));
    // An existing field may be a `Vec<Option<_>>`.
    let remedy = Remedy::TypeIfNew(Type::Text, sql_type());
    misfits.push(Misfit::new(any_item(&name, "item IS NULL"), "arrays with NULL", remedy));
    misfits
}

/// Returns the condition that an element of `array`, which is named `item`, meets `condition`.
fn any_item(array: &str, condition: &str) -> String {
    format!("EXISTS (SELECT FROM unnest({array}) AS list(item) WHERE {condition})")
}

/// Returns the condition for the values of `stored` that `field` lacks, and their description.
fn lacking(field: &Type, stored: &Type, value: &str) -> Option<(String, &'static str)> {
    use Type::{Address, BigDecimal, Date, DateTime, Decimal, Duration, Instant, Time};
    // This matches `NaN` and `Infinity`.
    let special = format!("{value}::text ~ '[NI]'");
    Some(match (field, stored) {
        (Date | DateTime | Instant, Date | DateTime | Instant) => {
            (format!("NOT isfinite({value})"), "infinite dates")
        }
        (BigDecimal, Decimal | BigDecimal) => (special, "numbers that aren't finite"),
        (Decimal, Decimal | BigDecimal) => {
            // A `Decimal` is an integer of 96 bits, with at most 28 digits after the point.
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
