//! Finds the attributes in which a struct differs from its table.

use std::collections::BTreeSet;

use crate::emit::attribute::Item;
use crate::model::{Check, Column, ForeignKey, Index, IndexKind, Table, TableOptions, same_name};
use crate::parse::index_name;

/// Returns the attributes that differ between two columns in canonical form.
pub(super) fn of_columns(declared: &Column, actual: &Column) -> BTreeSet<&'static str> {
    let mut words = BTreeSet::new();
    let mut differ = |differs: bool, names: &[&'static str]| {
        if differs {
            words.extend(names);
        }
    };
    differ(declared.ty != actual.ty, &["type", "unsigned", "zerofill"]);
    differ(declared.nullable != actual.nullable, &["null", "not_null"]);
    let charset = (&declared.charset, &declared.collation) != (&actual.charset, &actual.collation);
    differ(charset, &["charset", "collation"]);
    differ(declared.default != actual.default, &["default"]);
    differ(declared.on_update != actual.on_update, &["on_update"]);
    differ(declared.auto_increment != actual.auto_increment, &["auto"]);
    differ(declared.generated != actual.generated, &["generated", "stored"]);
    differ(declared.comment != actual.comment, &["comment"]);
    differ(declared.invisible != actual.invisible, &["invisible"]);
    differ(declared.srid != actual.srid, &["srid"]);
    words
}

/// Returns the option attributes that differ between two tables in canonical form.
pub(super) fn of_options(declared: &Table, actual: &Table) -> BTreeSet<&'static str> {
    let mut words = BTreeSet::new();
    let mut differ = |differs: bool, names: &[&'static str]| {
        if differs {
            words.extend(names);
        }
    };
    let charset = |options: &TableOptions| (options.charset.clone(), options.collation.clone());
    let (one, other) = (&declared.options, &actual.options);
    differ(one.engine != other.engine, &["engine"]);
    differ(charset(one) != charset(other), &["charset", "collation"]);
    differ(one.row_format != other.row_format, &["row_format"]);
    differ(one.more != other.more, &["options"]);
    differ(one.comment != other.comment, &["comment"]);
    // Partitions are only compared if the struct declares them.
    let partitions = declared
        .partitioning
        .as_deref()
        .is_some_and(|it| it != actual.partitioning.as_deref().unwrap_or_default());
    differ(partitions, &["partition_by"]);
    words
}

/// Keys and checks that differ between two tables in canonical form.
#[derive(Debug, Default)]
pub(super) struct Keys {
    /// Declared indexes that differ from the table or don't exist.
    pub(super) wrong: Vec<Index>,
    /// Names of indexes to declare.
    pub(super) right: Vec<String>,
    /// Declared foreign keys that differ from the table or don't exist.
    pub(super) wrong_references: Vec<ForeignKey>,
    /// Names of foreign keys to declare.
    pub(super) right_references: Vec<String>,
    /// Declared checks that don't exist.
    pub(super) wrong_checks: Vec<Check>,
    /// Checks to declare.
    pub(super) right_checks: Vec<Check>,
}

/// Compares the keys and checks of two tables in canonical form.
pub(super) fn of_keys(declared: &Table, actual: &Table) -> Keys {
    let mut keys = Keys::default();
    let one: Vec<&Index> = declared.primary_key.iter().chain(&declared.indexes).collect();
    let other: Vec<&Index> = actual.primary_key.iter().chain(&actual.indexes).collect();
    keys.wrong.extend(missing(&one, &other, same_index).cloned());
    keys.right.extend(missing(&other, &one, same_index).map(|index| index.name.clone()));
    let one: Vec<&ForeignKey> = declared.foreign_keys.iter().collect();
    let other: Vec<&ForeignKey> = actual.foreign_keys.iter().collect();
    keys.wrong_references.extend(missing(&one, &other, |a, b| a == b).cloned());
    let right = missing(&other, &one, |a, b| a == b).map(|key| key.name.clone());
    keys.right_references.extend(right);
    let one: Vec<&Check> = declared.checks.iter().collect();
    let other: Vec<&Check> = actual.checks.iter().collect();
    keys.wrong_checks.extend(missing(&one, &other, same_check).cloned());
    keys.right_checks.extend(missing(&other, &one, |a, b| same_check(b, a)).cloned());
    keys
}

/// Returns the elements of `one` that are not in `other`.
fn missing<'a, T>(
    one: &[&'a T],
    other: &[&T],
    same: impl Fn(&T, &T) -> bool,
) -> impl Iterator<Item = &'a T> {
    one.iter().filter(move |a| !other.iter().any(|b| same(a, b))).copied()
}

fn same_index(one: &Index, other: &Index) -> bool {
    same_name(&one.name, &other.name) && Index { name: other.name.clone(), ..one.clone() } == *other
}

/// Whether a declared check equals an actual one, which the server may have named.
fn same_check(declared: &Check, actual: &Check) -> bool {
    let named = declared.name.is_none() || declared.name == actual.name;
    named
        && declared.expression == actual.expression
        && declared.enforced == actual.enforced
        && declared.column == actual.column
}

/// Returns the kind of index that an item declares.
fn kind(item: &Item) -> Option<IndexKind> {
    Some(match item.name() {
        "pk" => IndexKind::Primary,
        "index" => IndexKind::Plain,
        "unique" => IndexKind::Unique,
        "fulltext" => IndexKind::Fulltext,
        "spatial" => IndexKind::Spatial,
        _ => return None,
    })
}

/// Whether an item declares a key or a check.
pub(super) fn is_key(item: &Item) -> bool {
    kind(item).is_some() || matches!(item.name(), "references" | "fk" | "foreign_key" | "check")
}

/// Returns the string value of `name =` in an item or its options.
fn text(item: &Item, name: &str) -> Option<String> {
    match item {
        Item::Plain(text) => {
            let (word, value) = text.split_once(" = ")?;
            let value: syn::LitStr = syn::parse_str(value).ok()?;
            (word == name).then(|| value.value())
        }
        Item::List(_, options) => options.iter().find_map(|option| match option {
            Item::Plain(_) => text(option, name),
            Item::List(..) => None,
        }),
    }
}

/// Whether an item declares an index. `column` is set for items on fields.
pub(super) fn declares_index(item: &Item, column: Option<&str>, index: &Index) -> bool {
    if kind(item) != Some(index.kind) {
        return false;
    }
    let names = index.default_names();
    // The item's default name may have been too long or taken.
    let is_replaced = |name: &str| same_name(name, &names[0]) && names.contains(&index.name);
    let is_unnamed = text(item, "name").is_none();
    index.kind == IndexKind::Primary
        || index_said(item, column)
            .is_some_and(|name| same_name(&name, &index.name) || is_unnamed && is_replaced(&name))
}

fn index_said(item: &Item, column: Option<&str>) -> Option<String> {
    if let Some(name) = text(item, "name") {
        return Some(name);
    }
    // `index = "name,2,desc"`
    if let Some(short) = text(item, item.name()) {
        return short.split(',').next().map(|name| name.trim().to_owned());
    }
    match (column, item) {
        (Some(column), _) => Some(index_name([column])),
        (None, Item::List(_, options)) => {
            let columns = options.iter().find_map(|option| match option {
                Item::List(name, columns) if name == "columns" => Some(columns),
                _ => None,
            })?;
            let names: Vec<String> = columns.iter().map(key_part_column).collect();
            Some(index_name(names.iter().map(String::as_str)))
        }
        (None, Item::Plain(_)) => None,
    }
}

/// Returns the column name of a key part such as `a`, `a(10)`, `a desc` or `"group by"`.
fn key_part_column(part: &Item) -> String {
    match syn::parse_str::<syn::LitStr>(&part.one_line()) {
        Ok(name) => name.value(),
        Err(_) => part.name().trim_start_matches("r#").to_owned(),
    }
}

/// Whether an item declares one of the foreign keys. `column` is set for items on fields.
pub(super) fn declares_reference(item: &Item, column: Option<&str>, keys: &[ForeignKey]) -> bool {
    let option = match item.name() {
        "references" | "foreign_key" => "name",
        "fk" => "constraint",
        _ => return false,
    };
    let name = text(item, option);
    keys.iter().any(|key| match (&name, column) {
        (Some(name), _) => same_name(name, &key.name),
        (None, column) => {
            let of_column = column.is_none_or(|column| key.columns == [column]);
            of_column && key.has_generated_name()
        }
    })
}

/// Whether an item declares one of the checks. `column` is set for items on fields.
pub(super) fn declares_check(item: &Item, column: Option<&str>, checks: &[Check]) -> bool {
    if item.name() != "check" {
        return false;
    }
    let expression = text(item, "expr").or_else(|| text(item, "check")).unwrap_or_default();
    let expression = crate::sql::canonical_expression(&expression);
    let name = text(item, "name");
    checks.iter().any(|check| {
        let here = check.column.is_none() || check.column.as_deref() == column;
        here && check.name == name && check.expression == expression
    })
}
