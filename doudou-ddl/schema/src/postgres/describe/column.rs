//! Describes columns.

use super::Describe;
use crate::declared::{self, Auto, DefaultValue, Type as Rust};
use crate::postgres::model::lower::range_condition;
use crate::postgres::model::{Check, Column, Counter, Sequence, Sql, Table, is_same_default, read};
use crate::postgres::names::{clip, identifier, range_check};
use crate::postgres::types::{Spelling, column_type, rust_type};

/// Returns the short names that people write.
fn shortened(ty: &str) -> String {
    match ty.split_once(" with time zone") {
        Some((start, end)) => {
            start.replacen("timestamp", "timestamptz", 1).replacen("time(", "timetz(", 1)
                + if start == "time" { "tz" } else { "" }
                + end
        }
        None => ty.replace(" without time zone", "").replace("character varying", "varchar"),
    }
}

/// Returns the integers in SQL.
fn numbers(sql: &str) -> Vec<String> {
    let digits =
        sql.split(|character: char| !character.is_alphanumeric() && !"-_".contains(character));
    digits.filter(|word| word.parse::<i64>().is_ok()).map(str::to_owned).collect()
}

impl Describe<'_> {
    pub(super) fn columns(&self) -> Vec<declared::Column> {
        let is_copy = |column: &Column| {
            let parent = self.parents.first().and_then(|parent| parent.column(&column.name));
            let counts =
                column.default.as_ref().is_some_and(|default| default.text.starts_with("nextval("));
            parent.is_some_and(|parent| {
                (parent.default == column.default || parent.counter.is_some() && counts)
                    && parent.is_required == column.is_required
                    && column.comment.is_empty()
            })
        };
        let has_fields = self.stated.is_some_and(|(declared, _)| !declared.columns.is_empty());
        if self.table.bound.is_some() && !has_fields && self.table.columns.iter().all(is_copy) {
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

    fn column(&self, column: &Column) -> declared::Column {
        let (ty, sql_type) = self.ty(column);
        let mut described = declared::Column {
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
        };
        let Some((table, wanted)) = self.stated else { return described };
        let declared = table.columns.iter().find(|field| clip(&field.name) == column.name);
        let Some((declared, wanted)) = declared.zip(wanted.column(&column.name)) else {
            return described;
        };

        let fresh = std::mem::replace(&mut described, declared.clone());
        let has_labels = wanted.ty.enumeration.as_ref().is_none_or(|name| {
            let stated = self.compared.enums.get(name);
            stated.is_none() || stated == self.compared.catalog.enums.get(name)
        });
        let range = self.stated.and_then(|stated| self.range(stated.1, &column.name));
        let has_range = match (range, self.range(self.table, &column.name)) {
            (Some(wanted), Some(existing)) => wanted.is_like(existing),
            (wanted, _) => wanted.is_none(),
        };
        if wanted.ty.sql != column.ty.sql || !has_labels || !has_range {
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
        match (&wanted.generated, &column.generated) {
            (Some(a), Some(b)) if a.expression == b.expression && a.is_stored <= b.is_stored => {}
            _ => described.generated = fresh.generated,
        }
        match (&wanted.counter, &column.counter) {
            (Some(a), Some(b))
                if a.kind == b.kind
                    && a.sequence.changes_from(&b.sequence).is_empty()
                    && (a.sequence.name.is_none() || a.sequence.name == b.sequence.name) => {}
            _ => (described.auto, described.sequence) = (fresh.auto, fresh.sequence),
        }
        described
    }

    /// Returns the check that has the name of a column's range.
    fn range<'t>(&self, table: &'t Table, column: &str) -> Option<&'t Check> {
        let name = range_check(&self.table.name.name, column);
        table.checks.iter().find(|check| check.name == name && check.is_valid)
    }

    /// Returns the Rust type, and the SQL type unless that is implied.
    fn ty(&self, column: &Column) -> (Rust, Option<String>) {
        let ty = &column.ty;
        let listed = |element| if ty.is_array() { Rust::List(Box::new(element)) } else { element };
        if let Some(name) = &ty.enumeration {
            let labels = self.compared.catalog.enums.get(name).cloned().unwrap_or_default();
            return (listed(Rust::Enum { name: name.declared(self.home), labels }), None);
        }
        let sql =
            if rust_type(&ty.sql) == Rust::Native { ty.sql.clone() } else { shortened(&ty.sql) };
        let chosen = |ty: &Rust, sql_type: Option<&String>| {
            let column = declared::Column {
                name: column.name.clone(),
                ty: ty.clone(),
                sql_type: sql_type.cloned(),
                ..declared::Column::default()
            };
            column_type(&declared::Table::default(), &column)
        };
        if let Some(check) = self.range(self.table, &column.name) {
            let ints = [(8, false), (8, true), (16, true), (32, true), (64, true)];
            let mut ints =
                ints.into_iter().map(|(bits, unsigned)| listed(Rust::Int { bits, unsigned }));
            let fits = |int: &Rust| {
                let chosen = chosen(int, None);
                let condition = range_condition(&column.name, &chosen).unwrap_or_default();
                let signs = |sql: &str| sql.replace(|character| !"<>=".contains(character), "");
                chosen.sql == sql
                    && numbers(&condition) == numbers(&check.condition.text)
                    && signs(&condition) == signs(&check.condition.text)
            };
            if let Some(int) = ints.find(fits) {
                return (int, None);
            }
        }
        let rust = match rust_type(&ty.base) {
            Rust::Native => listed(Rust::Text),
            rust => rust,
        };
        if chosen(&rust, None).sql == sql {
            return (rust, None);
        }
        // A domain may have a name that would be translated as one of MySQL's types.
        let is_literal = chosen(&rust, Some(&sql)).sql == sql;
        (rust, Some(if is_literal { sql } else { identifier(&sql) }))
    }

    fn sequence(&self, column: &Column, Counter { kind, sequence }: &Counter) -> Option<String> {
        let bits = Sequence::bits_of(&column.ty.sql).unwrap_or(64);
        let mut options =
            sequence.options(if *kind == Auto::Serial { bits } else { sequence.bits });
        let usual = Sequence::usual_name(&self.table.stored, &column.stored);
        let name = sequence.name.iter().filter(|name| **name != usual);
        options.extend(name.map(|name| format!("SEQUENCE NAME {}", identifier(&name.name))));
        (!options.is_empty()).then(|| options.join(" "))
    }
}

/// Leaves out a cast that the server adds again.
fn default(sql: &Sql, column: &Column) -> DefaultValue {
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    let text = &*sql.text;
    match read::cast(text) {
        None if matches!(text, "true" | "false") => DefaultValue::Bool(text == "true"),
        None if is_number(text) => DefaultValue::Number(text.to_owned()),
        Some((value, ty)) if value.starts_with('\'') => {
            let negative =
                value.trim_matches('\'').strip_prefix('-').filter(|digits| is_number(digits));
            let name = Spelling::of(&ty).name;
            let own = column
                .ty
                .enumeration
                .as_ref()
                .map(|enumeration| [enumeration.name.clone(), identifier(&enumeration.name)]);
            match negative {
                Some(digits) if ty == if digits.contains('.') { "numeric" } else { "integer" } => {
                    DefaultValue::Number(format!("-{digits}"))
                }
                _ if ty == column.ty.plain && !column.ty.is_domain
                    || own.is_some_and(|names| names.contains(&name)) && !column.ty.is_array() =>
                {
                    DefaultValue::Sql(value)
                }
                _ => DefaultValue::Sql(text.to_owned()),
            }
        }
        _ => DefaultValue::Sql(text.to_owned()),
    }
}
