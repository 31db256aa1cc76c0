//! The values of other tools that a field with the same storage class may lack.

use super::super::tokens::identifier;
use crate::declared::{Column, Type};
use crate::dialect::{Misfit, Remedy};

pub(crate) fn misfits(field: &Column, stored: &Column) -> Vec<Misfit> {
    let name = identifier(&stored.name);
    let of_column = |condition, values| Misfit::new(condition, values, Remedy::type_of(stored));
    vec![match (&field.ty, &stored.ty) {
        (Type::Bool, Type::Bool) => {
            let sql_type = stored.sql_type.clone().unwrap_or_else(|| "tinyint(1)".to_owned());
            let remedy = Remedy::TypeIfNew(Type::Int { bits: 64, unsigned: false }, Some(sql_type));
            Misfit::new(format!("{name} NOT IN (0, 1)"), "other numbers than 0 and 1", remedy)
        }
        (Type::Date | Type::DateTime | Type::Instant, Type::Text) => {
            let day = format!("substr({name}, 1, 10)");
            of_column(format!("date({day}) IS NOT {day}"), "texts that are no dates")
        }
        (Type::Json | Type::List(_), Type::Text) => {
            of_column(format!("NOT json_valid({name})"), "texts that are no JSON")
        }
        _ => return Vec::new(),
    }]
}
