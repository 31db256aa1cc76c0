//! Describes columns.

use super::Describe;
use crate::declared::{self, Auto, DefaultValue, Type as Rust};
use crate::postgres::model::lower::range_condition;
use crate::postgres::model::{Check, Column, Counter, Sequence, Sql, Table, is_same_default, read};
use crate::postgres::names::{clip, identifier, range_check};
use crate::postgres::types::{ColumnType, Spelling, column_type, rust_type};

/// Returns the short name of a type that people write, such as `timestamptz(3)` or `varchar(8)`.
fn shortened(ty: &str) -> String {
    // The precision is at the end of `start`, and `end` has the brackets of an array.
    let Some((start, end)) = ty.split_once(" with time zone") else {
        return ty.replace(" without time zone", "").replace("character varying", "varchar");
    };
    if start == "time" {
        return format!("timetz{end}");
    }
    start.replacen("timestamp", "timestamptz", 1).replacen("time(", "timetz(", 1) + end
}

/// Returns the integers in SQL.
fn numbers(sql: &str) -> Vec<String> {
    let digits =
        sql.split(|character: char| !character.is_alphanumeric() && !"-_".contains(character));
    digits.filter(|word| word.parse::<i64>().is_ok()).map(str::to_owned).collect()
}

/// Whether two checks of a range have the same limits. The server adds casts and brackets, so only
/// the numbers and the comparison signs count.
fn is_same_range(one: &str, other: &str) -> bool {
    let signs = |sql: &str| sql.replace(|character| !"<>=".contains(character), "");
    numbers(one) == numbers(other) && signs(one) == signs(other)
}

/// Returns the type that a sync would give a field of this name, Rust type and stated SQL type.
fn type_of_field(name: &str, ty: &Rust, sql_type: Option<&str>) -> ColumnType {
    let field = declared::Column {
        name: name.to_owned(),
        ty: ty.clone(),
        sql_type: sql_type.map(str::to_owned),
        ..declared::Column::default()
    };
    column_type(&declared::Table::default(), &field)
}

/// Returns a list of `element` if the column is an array, or else `element` itself.
fn list_if_array(column: &Column, element: Rust) -> Rust {
    if column.ty.is_array() { Rust::List(Box::new(element)) } else { element }
}

/// Whether both columns are generated alike. A column that may be virtual is also right if it is
/// stored.
fn is_generated_as_wanted(wanted: &Column, existing: &Column) -> bool {
    match (&wanted.generated, &existing.generated) {
        (Some(wanted), Some(existing)) => {
            wanted.expression == existing.expression && (existing.is_stored || !wanted.is_stored)
        }
        // Also if neither is: the field of an inherited column may state what `wanted` lacks.
        _ => false,
    }
}

/// Whether both columns have a counter, and the existing one has all that is wanted.
fn has_wanted_counter(wanted: &Column, existing: &Column) -> bool {
    let (Some(wanted), Some(existing)) = (&wanted.counter, &existing.counter) else { return false };
    wanted.kind == existing.kind
        && wanted.sequence.changes_from(&existing.sequence).is_empty()
        && (wanted.sequence.name.is_none() || wanted.sequence.name == existing.sequence.name)
}

impl Describe<'_> {
    /// Describes the table's columns. Returns none for a partition that can borrow its parent's.
    pub(super) fn columns(&self) -> Vec<declared::Column> {
        let is_partition = self.table.bound.is_some();
        let has_fields = self.stated.is_some_and(|(declared, _)| !declared.columns.is_empty());
        if is_partition
            && !has_fields
            && self.table.columns.iter().all(|column| self.is_as_in_parent(column))
        {
            return Vec::new();
        }

        let mut columns: Vec<_> =
            self.table.columns.iter().map(|column| self.column(column)).collect();
        // The server can't reorder columns, so the struct's order is as good as the table's.
        if let Some((declared, _)) = self.stated {
            let position =
                |name: &str| declared.columns.iter().position(|column| column.name == name);
            columns.sort_by_cached_key(|column| position(&column.name).unwrap_or(usize::MAX));
        }
        columns
    }

    /// Whether a column of a partition has no default, nullability or comment of its own.
    fn is_as_in_parent(&self, column: &Column) -> bool {
        let Some(parent) = self.parents.first() else { return false };
        let Some(in_parent) = parent.column(&column.name) else { return false };

        // The child of a serial column draws from the parent's sequence by its default.
        let draws_from_parent = in_parent.counter.is_some()
            && column.default.as_ref().is_some_and(|default| default.text.starts_with("nextval("));
        (in_parent.default == column.default || draws_from_parent)
            && in_parent.is_required == column.is_required
            && column.comment.is_empty()
    }

    /// Describes a column from the catalogue alone.
    fn fresh_column(&self, column: &Column) -> declared::Column {
        let (ty, sql_type) = self.ty(column);
        declared::Column {
            name: column.name.clone(),
            ty,
            sql_type,
            nullable: !column.is_required,
            default: column.default.as_ref().map(|sql| default(sql, column)),
            auto: column.counter.as_ref().map(|counter| counter.kind),
            sequence: column.counter.as_ref().and_then(|counter| self.sequence(column, counter)),
            generated: column.generated.as_ref().map(|generated| declared::Generated {
                expression: generated.expression.text.clone(),
                stored: generated.is_stored,
            }),
            comment: column.comment.clone(),
            collation: column.collation.clone(),
            ..declared::Column::default()
        }
    }

    /// Describes a column. If it has a field, that is kept, and only the attributes that differ from
    /// the catalogue are replaced.
    fn column(&self, column: &Column) -> declared::Column {
        let fresh = self.fresh_column(column);
        let Some((declared_table, wanted_table)) = self.stated else { return fresh };
        let field = declared_table.columns.iter().find(|field| clip(&field.name) == column.name);
        let (Some(field), Some(wanted)) = (field, wanted_table.column(&column.name)) else {
            return fresh;
        };

        let mut described = field.clone();
        if wanted.ty.sql != column.ty.sql
            || !self.has_wanted_labels(wanted)
            || !self.has_wanted_range(wanted_table, &column.name)
        {
            described.ty = fresh.ty;
            described.sql_type = fresh.sql_type;
            described.unsigned = false;
        }
        if wanted.is_required != column.is_required {
            described.nullable = fresh.nullable;
        }
        if !is_same_default(column.default.as_ref(), wanted.default.as_ref()) {
            described.default = fresh.default;
        }
        if wanted.collation != column.collation {
            described.collation = fresh.collation;
        }
        if wanted.comment != column.comment {
            described.comment = fresh.comment;
        }
        if !is_generated_as_wanted(wanted, column) {
            described.generated = fresh.generated;
        }
        if !has_wanted_counter(wanted, column) {
            described.auto = fresh.auto;
            described.sequence = fresh.sequence;
        }
        described
    }

    /// Whether the existing type has the labels of a wanted column's enum, if it declares one.
    fn has_wanted_labels(&self, wanted: &Column) -> bool {
        let Some(name) = &wanted.ty.enumeration else { return true };
        let Some(labels) = self.compared.enums.get(name) else { return true };
        self.compared.catalog.enums.get(name) == Some(labels)
    }

    /// Whether the table has the check for the range of a column's field, if that needs one.
    fn has_wanted_range(&self, wanted_table: &Table, column: &str) -> bool {
        let Some(wanted) = self.range(wanted_table, column) else { return true };
        self.range(self.table, column).is_some_and(|existing| wanted.is_like(existing))
    }

    /// Returns the check that has the name of a column's range.
    fn range<'t>(&self, table: &'t Table, column: &str) -> Option<&'t Check> {
        let name = range_check(&self.table.name.name, column);
        table.checks.iter().find(|check| check.name == name && check.is_valid)
    }

    /// Returns the Rust type, and the SQL type unless that is implied.
    fn ty(&self, column: &Column) -> (Rust, Option<String>) {
        let ty = &column.ty;
        if let Some(name) = &ty.enumeration {
            let labels = self.compared.catalog.enums.get(name).cloned().unwrap_or_default();
            let element = Rust::Enum { name: name.declared(self.home), labels };
            return (list_if_array(column, element), None);
        }

        let sql =
            if rust_type(&ty.sql) == Rust::Native { ty.sql.clone() } else { shortened(&ty.sql) };
        if let Some(int) = self.ranged_integer(column, &sql) {
            return (int, None);
        }

        // A type that Rust lacks is read as text.
        let rust = match rust_type(&ty.base) {
            Rust::Native => list_if_array(column, Rust::Text),
            rust => rust,
        };
        if type_of_field(&column.name, &rust, None).sql == sql {
            return (rust, None);
        }
        // A domain may have a name that would be translated as one of MySQL's types.
        let is_literal = type_of_field(&column.name, &rust, Some(sql.as_str())).sql == sql;
        (rust, Some(if is_literal { sql } else { identifier(&sql) }))
    }

    /// Recognises the integers that PostgreSQL lacks. Returns the one for which a sync would create
    /// both the column's type `sql` and the check of its range.
    fn ranged_integer(&self, column: &Column, sql: &str) -> Option<Rust> {
        let check = self.range(self.table, &column.name)?;
        for (bits, unsigned) in [(8, false), (8, true), (16, true), (32, true), (64, true)] {
            let int = list_if_array(column, Rust::Int { bits, unsigned });
            let ty = type_of_field(&column.name, &int, None);
            let condition = range_condition(&column.name, &ty).unwrap_or_default();
            if ty.sql == sql && is_same_range(&condition, &check.condition.text) {
                return Some(int);
            }
        }
        None
    }

    /// Returns the options of a counter's sequence that its column doesn't imply, if there are any.
    fn sequence(&self, column: &Column, Counter { kind, sequence }: &Counter) -> Option<String> {
        let bits = Sequence::bits_of(&column.ty.sql).unwrap_or(64);
        let mut options =
            sequence.options(if *kind == Auto::Serial { bits } else { sequence.bits });
        let usual = Sequence::usual_name(&self.table.stored, &column.stored);
        if let Some(name) = &sequence.name
            && *name != usual
        {
            options.push(format!("SEQUENCE NAME {}", identifier(&name.name)));
        }
        if options.is_empty() { None } else { Some(options.join(" ")) }
    }
}

fn is_number(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
}

/// Describes the default of a column. Leaves out a cast that the server adds again.
fn default(sql: &Sql, column: &Column) -> DefaultValue {
    let text = &*sql.text;
    match read::cast(text) {
        None if matches!(text, "true" | "false") => DefaultValue::Bool(text == "true"),
        None if is_number(text) => DefaultValue::Number(text.to_owned()),
        Some((value, ty)) if value.starts_with('\'') => {
            if let Some(number) = negative_number(&value, &ty) {
                DefaultValue::Number(number)
            } else if is_own_type(column, &ty) {
                DefaultValue::Sql(value)
            } else {
                DefaultValue::Sql(text.to_owned())
            }
        }
        _ => DefaultValue::Sql(text.to_owned()),
    }
}

/// Recognises a negative number, which the server prints as a string with a cast: `'-1'::integer`.
fn negative_number(literal: &str, ty: &str) -> Option<String> {
    let digits = literal.trim_matches('\'').strip_prefix('-')?;
    let implied_type = if digits.contains('.') { "numeric" } else { "integer" };
    if is_number(digits) && ty == implied_type { Some(format!("-{digits}")) } else { None }
}

/// Whether `ty` is the type to which the server casts a bare string in the column's default.
fn is_own_type(column: &Column, ty: &str) -> bool {
    if ty == column.ty.plain && !column.ty.is_domain {
        return true;
    }

    // The server prints the name of an enum with quotes only where it needs them.
    let Some(enumeration) = &column.ty.enumeration else { return false };
    let name = Spelling::of(ty).name;
    !column.ty.is_array() && (name == enumeration.name || name == identifier(&enumeration.name))
}
