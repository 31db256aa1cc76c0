//! Builds the queries that count rows which would violate a constraint.
//!
//! The queries run before the plan does, so each column is replaced by an expression for the value
//! that it will have: its converted current value, or the initial value of a new column.

use super::conversion::{self, Effect, collated, rounded};
use super::pair::{Pair, Rows};
use crate::mysql::model::{
    Column, ColumnType, DefaultValue, ForeignKey, Index, IndexKey, IndexKind, IndexPart, Table,
};
use crate::mysql::sql::{self, identifier, string};
use crate::plan::{AtStake, Cause};

/// Predicts the values of a table's columns after the plan has run.
struct Projection<'a> {
    pair: &'a Pair<'a>,
    /// The first new column that was used and gets a value other than `NULL`.
    new_column: Option<&'a str>,
    /// Whether any used value may differ from the stored one, or compare differently.
    converted: bool,
    /// Whether any used column gets another type, even one that keeps its values.
    retyped: bool,
    /// Whether any used value is random, and therefore assumed to be unique.
    random: bool,
    /// The columns being expanded, to stop at circular definitions.
    expanding: Vec<&'a str>,
}

impl<'a> Projection<'a> {
    fn new(pair: &'a Pair<'a>) -> Self {
        Self {
            pair,
            new_column: None,
            converted: false,
            retyped: false,
            random: false,
            expanding: Vec::new(),
        }
    }

    /// Returns the future value of a column as SQL, or `None` if it is unpredictable.
    fn column(&mut self, name: &str) -> Option<String> {
        let desired = self.pair.desired.column(name)?;
        if self.expanding.contains(&&*desired.name) {
            return None;
        }
        self.expanding.push(&desired.name);
        let value = self.value(desired);
        self.expanding.pop();
        value
    }

    /// Like [`column`](Self::column), without the guard against circular definitions.
    fn value(&mut self, desired: &'a Column) -> Option<String> {
        let pair = self.pair;
        let actual = pair.actual.column(&desired.name);
        let effect = match actual {
            Some(actual) => conversion::effect(actual, desired, pair.server),
            None => Effect::Replaces,
        };
        self.retyped |= effect != Effect::Unchanged;
        // A column that is dropped and added again gets the values of a new one.
        let actual = if effect == Effect::Replaces { None } else { actual };

        if let Some(generated) = &desired.generated {
            let value = self.expression(&generated.expression)?;
            self.converted |= actual.is_none_or(|actual| actual.generated != desired.generated);
            return Some(collated(&rounded(&format!("({value})"), &desired.ty), desired));
        }
        let Some(actual) = actual else {
            self.converted = true;
            return self.initial(desired);
        };

        let in_new_type = self.in_new_type(actual, desired, effect);
        let mut value = in_new_type.clone();
        // The type's zero replaces NULL, except that an AUTO_INCREMENT column gets distinct numbers.
        if actual.nullable
            && !desired.nullable
            && !desired.auto_increment
            && let Some(zero) = zero_value(&desired.ty)
        {
            value = format!("COALESCE({value}, {zero})");
        }
        if actual.collation != desired.collation {
            value = collated(&value, desired);
        }
        self.converted |= value != in_new_type;
        Some(value)
    }

    /// Returns the stored value of a column, converted to its desired type.
    fn in_new_type(&mut self, actual: &Column, desired: &Column, effect: Effect) -> String {
        let stored = identifier(self.pair.old_name(&actual.name));
        if matches!(effect, Effect::Inexact | Effect::Narrows) {
            self.converted = true;
            // An invalid value becomes NULL here. The change of the column counts those rows.
            let conversion = conversion::convert(self.pair, actual, desired);
            return collated(&conversion.choose(&stored, &conversion.value, "NULL"), desired);
        }

        match &desired.ty {
            ColumnType::Integer { width, zerofill, .. } if changes_padding(actual, desired) => {
                self.retyped = true;
                match width {
                    Some(width) if *zerofill => {
                        format!("LPAD({stored} + 0, GREATEST({width}, LENGTH({stored} + 0)), '0')")
                    }
                    _ => format!("({stored} + 0)"),
                }
            }
            ColumnType::Integer { .. } => stored,
            _ if effect == Effect::Unchanged => stored,
            // The same value may have another text: 1.5 and 1.50.
            ty => rounded(&stored, ty),
        }
    }

    /// Returns the value that existing rows get for a new column.
    fn initial(&mut self, column: &'a Column) -> Option<String> {
        let value = match &column.default {
            _ if column.auto_increment => return None,
            None if column.nullable => return Some("NULL".to_owned()),
            None => zero_value(&column.ty)?,
            Some(DefaultValue::Expression(sql)) => self.expression(sql)?,
            Some(DefaultValue::Bits(bits)) => bits.to_string(),
            Some(literal) => sql::default_sql(literal, &column.ty, self.pair.server),
        };
        self.new_column.get_or_insert(&column.name);
        Some(collated(&format!("({value})"), column))
    }

    /// Returns an expression with each column replaced by its future value.
    fn expression(&mut self, canonical: &str) -> Option<String> {
        // Evaluating it would advance the sequence.
        if canonical.contains("nextval(") || canonical.contains("next value for") {
            return None;
        }
        self.random |= is_random(canonical);
        sql::replace_names(canonical, |name| self.column(name))
    }

    fn key_part(&mut self, part: &IndexPart) -> Option<String> {
        let value = match &part.key {
            IndexKey::Column(name) => self.column(name)?,
            // A multi-valued key is not a valid expression in a query.
            IndexKey::Expression(sql) if sql.ends_with(" array)") => return None,
            IndexKey::Expression(sql) => self.expression(sql)?,
        };
        Some(match part.prefix {
            Some(length) => format!("LEFT({value}, {length})"),
            None => value,
        })
    }

    fn columns(&mut self, names: &[String]) -> Option<Vec<String>> {
        if let [name] = names
            && let Some(number) = self.row_number(name)
        {
            return Some(vec![number]);
        }
        names.iter().map(|name| self.column(name)).collect()
    }

    /// Returns the values of a new `AUTO_INCREMENT` column, in no particular order. The expression
    /// is valid only in a select list.
    fn row_number(&mut self, name: &str) -> Option<String> {
        let Pair { desired, actual, server, .. } = self.pair;
        let column = desired.column(name).filter(|column| column.auto_increment)?;
        // An earlier counter would continue. MySQL 5.7 has no window functions.
        if actual.column(name).is_some()
            || actual.columns.iter().any(|column| column.auto_increment)
            || !(server.is_mariadb() || server.mysql(8, 0, 2))
        {
            return None;
        }
        self.new_column.get_or_insert(&column.name);
        Some(
            "(ROW_NUMBER() OVER () - 1) * @@auto_increment_increment + @@auto_increment_offset"
                .into(),
        )
    }

    /// Describes the counted rows, and mentions the new column on which the count depends, if any.
    fn describe(&self, rows: impl Into<Cause>) -> Cause {
        match self.new_column {
            Some(name) => Cause::after_adding(rows, name),
            None => rows.into(),
        }
    }
}

/// Whether the text of an integer may get another number of leading zeros.
fn changes_padding(old: &Column, new: &Column) -> bool {
    let is_padded =
        |column: &Column| matches!(column.ty, ColumnType::Integer { zerofill: true, .. });
    old.ty != new.ty && (is_padded(old) || is_padded(new))
}

/// Whether an expression gives each row a different value.
fn is_random(canonical: &str) -> bool {
    ["uuid(", "uuid_short(", "uuid_v", "sys_guid(", "rand(", "random_bytes("]
        .iter()
        .any(|call| canonical.contains(call))
}

/// Returns the implicit default of a `NOT NULL` column.
pub(super) fn zero_value(ty: &ColumnType) -> Option<String> {
    use ColumnType as T;
    Some(match ty {
        T::Integer { .. } | T::Decimal { .. } | T::Float { .. } | T::Bit(_) | T::Year => "0".into(),
        T::Char(_) | T::Varchar(_) | T::Text(_) | T::Set(_) | T::Varbinary(_) | T::Blob(_) => {
            string("")
        }
        T::Binary(length) => format!("REPEAT(x'00', {length})"),
        T::Enum(members) => string(members.first()?),
        T::Date => string("0000-00-00"),
        T::Time(_) => string("00:00:00"),
        T::DateTime(_) | T::Timestamp(_) => string("0000-00-00 00:00:00"),
        T::Json => string("null"),
        T::Other(name) if name == "uuid" => string("00000000-0000-0000-0000-000000000000"),
        T::Other(name) if name == "inet6" => string("::"),
        T::Other(name) if name == "inet4" => string("0.0.0.0"),
        T::Other(_) | T::Geometry(_) => return None,
    })
}

/// Returns `value AS k0, value AS k1, …`.
fn aliased(values: &[String]) -> String {
    let values = values.iter().enumerate().map(|(n, value)| format!("{value} AS k{n}"));
    values.collect::<Vec<_>>().join(", ")
}

/// Joins one term for each of the aliases `k0`, `k1`, … that [`aliased`] gives `count` values.
fn for_keys(count: usize, separator: &str, term: impl Fn(usize) -> String) -> String {
    (0..count).map(term).collect::<Vec<_>>().join(separator)
}

/// Returns the condition that none of `values` is `NULL`.
fn all_not_null(values: &[String]) -> String {
    for_keys(values.len(), " AND ", |n| format!("{} IS NOT NULL", values[n]))
}

/// Whether column changes can create duplicates in an existing unique index.
pub(super) fn affects_index(pair: &Pair<'_>, index: &Index) -> bool {
    let mut projection = Projection::new(pair);
    matches!(index.kind, IndexKind::Primary | IndexKind::Unique)
        && index.parts.iter().all(|part| projection.key_part(part).is_some())
        && projection.converted
}

/// Whether column changes can alter the result of an existing check.
pub(super) fn affects_check(pair: &Pair<'_>, expression: &str) -> bool {
    let mut projection = Projection::new(pair);
    projection.expression(expression).is_some() && projection.converted
}

/// Returns the future value of a column, and whether the plan converts or retypes any of its inputs.
pub(super) fn future(pair: &Pair<'_>, column: &str) -> Option<(String, bool)> {
    let mut projection = Projection::new(pair);
    let value = projection.column(column)?;
    Some((value, projection.converted || projection.retyped))
}

/// Counts the surplus rows of a unique index. `None` if the server generates the key values.
pub(super) fn duplicates(pair: &Pair<'_>, index: &Index) -> Option<AtStake> {
    let mut projection = Projection::new(pair);
    let keys: Vec<_> =
        index.parts.iter().map(|part| projection.key_part(part)).collect::<Option<_>>()?;
    if projection.random {
        return None;
    }
    let query = format!(
        "SELECT COALESCE(SUM(n - 1), 0) FROM (SELECT COUNT(*) AS n FROM (SELECT {} FROM {}) AS t \
         WHERE {} GROUP BY {} HAVING COUNT(*) > 1) AS duplicates",
        aliased(&keys),
        identifier(&pair.original.name),
        for_keys(keys.len(), " AND ", |n| format!("k{n} IS NOT NULL")),
        for_keys(keys.len(), ", ", |n| format!("k{n}")),
    );
    let finder = format!(
        "SELECT {}, COUNT(*) FROM {} WHERE {} GROUP BY {} HAVING COUNT(*) > 1",
        keys.join(", "),
        identifier(&pair.original.name),
        all_not_null(&keys),
        for_keys(keys.len(), ", ", |n| (n + 1).to_string()),
    );
    Some(AtStake::new(query, projection.describe("rows with a duplicate value")).found_by(finder))
}

/// Counts the rows that will violate a check.
pub(super) fn violations(pair: &Pair<'_>, expression: &str) -> Option<AtStake> {
    let rows = matching(pair, &format!("NOT ({expression})"), "rows that violate the check")?;
    let table = identifier(&pair.original.name);
    Some(pair.count(&rows).found_by(format!("SELECT * FROM {table} WHERE {}", rows.condition)))
}

/// Selects the rows that will meet a condition whose column names are in backticks.
pub(super) fn matching(pair: &Pair<'_>, condition: &str, what: impl Into<Cause>) -> Option<Rows> {
    let mut projection = Projection::new(pair);
    let condition = projection.expression(condition)?;
    Some(Rows { condition, what: projection.describe(what) })
}

/// The table that a foreign key references.
#[derive(Clone, Copy)]
pub(super) enum Parent<'a> {
    /// Created by the plan, and therefore empty.
    New,
    /// Declared and present.
    Existing(&'a Pair<'a>),
    /// Not declared, so the plan does not change it.
    External,
}

/// Whether a new type gives the two sides of a key other bytes for the same value. InnoDB compares
/// those bytes, so it would find no parent although a query does.
fn sides_diverge(child: &Pair<'_>, key: &ForeignKey, parent: &Pair<'_>) -> bool {
    key.columns.iter().zip(&key.references).any(|(own, referenced)| {
        // `None` if one of the two columns is missing.
        let differ_in = |child: &Table, parent: &Table| {
            Some(store_other_bytes(child.column(own)?, parent.column(referenced)?))
        };
        differ_in(&child.desired, &parent.desired) == Some(true)
            && differ_in(&child.actual, &parent.actual) == Some(false)
    })
}

/// Whether two columns store the same value as bytes that InnoDB doesn't take for equal.
fn store_other_bytes(one: &Column, other: &Column) -> bool {
    use ColumnType as T;
    match (&one.ty, &other.ty) {
        // An enum is stored as the position of its label.
        (T::Enum(one), T::Enum(other)) => !one.starts_with(other) && !other.starts_with(one),
        (T::Decimal { .. } | T::DateTime(_) | T::Timestamp(_) | T::Time(_), _) => {
            one.ty != other.ty
        }
        // These collations don't ignore the padding.
        (T::Char(_), _) | (_, T::Char(_)) => {
            let collation = one.collation.as_deref().unwrap_or_default();
            one.ty != other.ty && (collation.contains("_0900_") || collation.contains("nopad"))
        }
        _ => false,
    }
}

/// Counts the rows that will have no parent row.
pub(super) fn orphans(pair: &Pair<'_>, key: &ForeignKey, parent: Parent<'_>) -> Option<AtStake> {
    let mut projection = Projection::new(pair);
    let keys = projection.columns(&key.columns)?;
    let mut what = format!("rows without a parent row in `{}`", key.table);

    // `None` if no row will find a parent.
    let parents = match parent {
        Parent::Existing(parent) if sides_diverge(pair, key, parent) => {
            what += " until both sides have the same type";
            None
        }
        Parent::New => None,
        Parent::Existing(parent) => Some(select_future_parents(parent, key)?),
        Parent::External => Some(select_external_parents(key)),
    };

    // A row with NULL in any of the key's columns needs no parent.
    let children =
        format!("(SELECT {} FROM {}) AS c", aliased(&keys), identifier(&pair.original.name));
    let not_null = for_keys(keys.len(), " AND ", |n| format!("c.k{n} IS NOT NULL"));
    let query = match &parents {
        None => format!("SELECT COUNT(*) FROM {children} WHERE {not_null}"),
        Some(parents) => format!(
            "SELECT COUNT(*) FROM {children} LEFT JOIN ({parents}) AS p ON {} \
             WHERE {not_null} AND p.k0 IS NULL",
            for_keys(keys.len(), " AND ", |n| format!("c.k{n} = p.k{n}")),
        ),
    };
    let what = projection.describe(&what);

    let table = identifier(&pair.original.name);
    let mut finder = format!("SELECT * FROM {table} WHERE {}", all_not_null(&keys));
    if let Some(parents) = parents {
        let has_key = for_keys(keys.len(), " AND ", |n| format!("k{n} IS NOT NULL"));
        let keys = keys.join(", ");
        finder += &format!(" AND ({keys}) NOT IN (SELECT * FROM ({parents}) AS p WHERE {has_key})");
    }
    Some(AtStake::new(query, what).found_by(finder))
}

/// Returns the query for the future values of the columns that a key references in `parent`.
fn select_future_parents(parent: &Pair<'_>, key: &ForeignKey) -> Option<String> {
    let mut projection = Projection::new(parent);
    let values = aliased(&projection.columns(&key.references)?);
    // Converted values have no index. DISTINCT makes the server build a temporary one.
    let distinct = if projection.converted || projection.retyped { "DISTINCT " } else { "" };
    Some(format!("SELECT {distinct}{values} FROM {}", identifier(&parent.original.name)))
}

/// Returns the query for the values of the columns that a key references in an undeclared table.
fn select_external_parents(key: &ForeignKey) -> String {
    let values: Vec<_> = key.references.iter().map(|name| identifier(name)).collect();
    let database = key.database.as_ref().map_or_default(|name| identifier(name) + ".");
    format!("SELECT {} FROM {database}{}", aliased(&values), identifier(&key.table))
}
