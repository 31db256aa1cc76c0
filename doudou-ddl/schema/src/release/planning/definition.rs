//! Describes a table in lines of text, which a saved plan stores and shows when they differ.

use std::collections::BTreeSet;

use crate::declared::{
    Action, Auto, Check, Column, DefaultValue, Deferral, Exclusion, ForeignKey, Generated, Index,
    IndexPart, Nulls, Table, TableName, Type,
};
use crate::release::model::rule::Rule;
use crate::release::model::usage::default_text;

/// Lists the fields of a struct that are set, as `, name` or `, name = value`. Each other field must
/// be named after `except`, so that a new attribute doesn't compile until saved plans compare it.
macro_rules! attributes {
    ($value:ident: $ty:ident, $($field:ident)*; except $($other:ident)*) => {{
        let $ty { $($field,)* $($other: _,)* } = $value;
        [$($field.attribute(stringify!($field))),*].concat()
    }};
}

/// Returns a line for each column, index and constraint, and one for the options of the table.
pub(crate) fn definition(table: &Table) -> Vec<String> {
    let options = attributes!(table: Table,
        renamed_from earlier_names comment partition_by partition_of inherits is_unlogged engine
        charset collation row_format options;
        except name namespace columns primary_key indexes foreign_keys checks exclusions
        wide_columns distributes_tenants is_view);
    let flags = [
        table.wide_columns.attribute("has_wide_columns"),
        table.distributes_tenants.attribute("distributes_tenants"),
        table.is_view.attribute("is_view"),
    ];
    let options = format!("name `{}`{options}{}", table.full_name(), flags.concat());
    let rules: BTreeSet<_> = Rule::all(table).map(rule).collect();
    table.columns.iter().map(column).chain(rules).chain([options]).collect()
}

fn column(column: &Column) -> String {
    let attributes = attributes!(column: Column,
        sql_type unsigned zerofill nullable default on_update auto sequence generated charset
        collation invisible srid extra comment is_tenant renamed_from earlier_names renamed_labels
        fill down;
        except name ty is_comment_stated);
    format!("column `{}`: {}{attributes}", column.name, column.ty.text())
}

fn rule(rule: Rule<'_>) -> String {
    let attributes = match rule {
        Rule::Index(index) => {
            let whole = attributes!(index: Index,
                name method include options nulls_not_distinct is_constraint deferral parser
                language key_block_size comment invisible;
                except is_named kind parts condition);
            whole + &part_attributes(&index.parts)
        }
        Rule::Foreign(key) => attributes!(key: ForeignKey,
            references name on_delete on_delete_sets on_update match_full deferral not_valid
            not_enforced is_virtual;
            except is_named columns parent),
        Rule::Check(check) => {
            attributes!(check: Check, name column not_valid no_inherit not_enforced; except expression)
        }
        Rule::Exclusion(exclusion) => attributes!(exclusion: Exclusion, name; except definition),
    };
    format!("{}{attributes}", rule.text())
}

/// Lists the attributes of each part of an index that has any, as `; part 2: descending`.
fn part_attributes(parts: &[IndexPart]) -> String {
    let mut text = String::new();
    for (at, part) in parts.iter().enumerate() {
        let attributes =
            attributes!(part: IndexPart, prefix collation ops descending nulls; except key);
        if let Some(attributes) = attributes.strip_prefix(", ") {
            text += &format!("; part {}: {attributes}", at + 1);
        }
    }
    text
}

/// The value of an attribute.
trait Value {
    /// Returns the value as text, which is empty if the attribute isn't set.
    fn text(&self) -> String;

    fn attribute(&self, name: &str) -> String {
        match &*self.text() {
            "" => String::new(),
            "true" => format!(", {name}"),
            text => format!(", {name} = {text}"),
        }
    }
}

macro_rules! values {
    ($value:ident; $($ty:ty => $text:expr,)*) => {$(
        impl Value for $ty {
            fn text(&self) -> String {
                let $value = self;
                $text.into()
            }
        }
    )*};
}

values! { value;
    bool => if *value { "true" } else { "" },
    u32 => value.to_string(),
    String => value,
    TableName => value.to_string(),
    Action => value.as_sql(),
    Generated => format!("({}){}", value.expression, value.stored.attribute("stored")),
    DefaultValue => default_text(value),
    Auto => match value {
        Auto::ByDefault => "true",
        Auto::Always => "always",
        Auto::Serial => "serial",
    },
    Nulls => match value {
        Nulls::First => "first",
        Nulls::Last => "last",
    },
    Deferral => match value {
        Deferral::Never => "",
        Deferral::Deferrable => "deferrable",
        Deferral::Deferred => "deferred",
    },
    Type => match value {
        Type::Int { bits, unsigned } => format!("{}{bits}", if *unsigned { 'u' } else { 'i' }),
        Type::Enum { name, labels } => format!("enum {name} {}", labels.text()),
        Type::List(item) => format!("list of {}", item.text()),
        Type::Bool => "bool".to_owned(),
        Type::Float => "float".to_owned(),
        Type::Double => "double".to_owned(),
        Type::Decimal => "decimal".to_owned(),
        Type::BigDecimal => "bigdecimal".to_owned(),
        Type::Char => "char".to_owned(),
        Type::Text => "text".to_owned(),
        Type::Bytes => "bytes".to_owned(),
        Type::Uuid => "uuid".to_owned(),
        Type::Date => "date".to_owned(),
        Type::Time => "time".to_owned(),
        Type::Duration => "duration".to_owned(),
        Type::DateTime => "datetime".to_owned(),
        Type::Instant => "instant".to_owned(),
        Type::Json => "json".to_owned(),
        Type::Address => "address".to_owned(),
        Type::Native => "native".to_owned(),
    },
}

impl<T: Value> Value for Option<T> {
    fn text(&self) -> String {
        self.iter().map(T::text).collect()
    }
}

impl<T: Value> Value for Vec<T> {
    fn text(&self) -> String {
        let items = self.iter().map(T::text).collect::<Vec<_>>().join(", ");
        if self.is_empty() { items } else { format!("({items})") }
    }
}

impl<T: Value> Value for (T, String) {
    fn text(&self) -> String {
        format!("{}: {}", self.0.text(), self.1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_types_in_saved_plans_stay_the_same() {
        use Type::*;
        let types = [
            Bool, Float, Double, Decimal, BigDecimal, Char, Text, Bytes, Uuid, Date, Time,
            Duration, DateTime, Instant, Json, Address, Native,
        ];
        let stored = "bool float double decimal bigdecimal char text bytes uuid date \
                      time duration datetime instant json address native";
        assert_eq!(types.each_ref().map(Value::text).join(" "), stored);
        assert_eq!(List(Box::new(Int { bits: 8, unsigned: true })).text(), "list of u8");
    }
}
