//! Finds the keys and checks in which a struct differs from its table, and their attributes.

use doudou_schema::declared::{Check, ForeignKey, Index, IndexKind, Table};

use crate::emit::attribute::Item;
use crate::emit::keys::kind;
use crate::parse::Site;

/// The keys and checks that differ. Each set is stored as a table that lacks all other properties.
#[derive(Debug)]
pub(super) struct Differences {
    /// The declared keys and checks whose attributes must be removed.
    wrong: Table,
    /// The keys and checks to declare. Its columns are those whose fields can carry an attribute.
    pub(super) missing: Table,
}

impl Differences {
    pub(super) fn new(declared: &Table, actual: &Table, site: &Site) -> Self {
        let mut wrong = Table::default();
        let mut missing = Table::default();
        if declared.primary_key != actual.primary_key {
            wrong.primary_key.clone_from(&declared.primary_key);
            missing.primary_key.clone_from(&actual.primary_key);
        }
        (wrong.indexes, missing.indexes) =
            split(&declared.indexes, &actual.indexes, Index::is_like);
        (wrong.foreign_keys, missing.foreign_keys) =
            split(&declared.foreign_keys, &actual.foreign_keys, |a, b| {
                !a.is_named && !b.is_named && a.columns == b.columns
            });
        (wrong.checks, missing.checks) = split(&declared.checks, &actual.checks, |a, b| {
            a.name == b.name && a.column == b.column && bare(&a.expression) == bare(&b.expression)
        });
        (wrong.exclusions, missing.exclusions) =
            split(&declared.exclusions, &actual.exclusions, |_, _| false);

        // A new column gets a field in this struct. A column of an embedded struct has none here.
        let has_field = |name: &str| {
            declared.column(name).is_none() || site.fields.iter().any(|(_, own)| own == name)
        };
        missing.columns =
            actual.columns.iter().filter(|column| has_field(&column.name)).cloned().collect();
        Self { wrong, missing }
    }

    /// Whether an item declares a wrong key or check. `column` is set for items on fields.
    pub(super) fn is_wrong(&self, item: &Item, column: Option<&str>, site: &Site) -> bool {
        let name = text(item, if item.name() == "fk" { "constraint" } else { "name" });
        match item.name() {
            "pk" => self.wrong.primary_key.is_some(),
            "exclude" => {
                self.wrong.exclusions.iter().any(|exclusion| Some(&exclusion.name) == name.as_ref())
            }
            "references" | "fk" | "foreign_key" => {
                self.wrong.foreign_keys.iter().any(|key: &ForeignKey| match &name {
                    Some(name) => key.is_named && key.name == *name,
                    None => !key.is_named && key.columns == columns(item, column, site),
                })
            }
            "check" => {
                let sql = text(item, "expr").or_else(|| text(item, "check")).unwrap_or_default();
                self.wrong.checks.iter().any(|check: &Check| {
                    check.name == name
                        && check.column.as_deref() == column
                        && bare(&check.expression) == bare(&sql)
                })
            }
            _ => self.is_wrong_index(item, column, site),
        }
    }

    /// Whether an item declares a wrong index other than the primary key. An item with a name is
    /// matched by that, and any other by its columns.
    fn is_wrong_index(&self, item: &Item, column: Option<&str>, site: &Site) -> bool {
        let name = stated_index_name(item);
        let mut indexes = self.wrong.indexes.iter().filter(|index| kind(index.kind) == item.name());
        indexes.any(|index: &Index| match &name {
            Some(name) => index.name.to_lowercase() == name.to_lowercase(),
            // A field's attribute without a name joins an index that another field has given this
            // field's default name.
            None if index.is_named => {
                column.is_some_and(|column| index.name == format!("{column}_idx"))
            }
            None => index.columns().eq(&columns(item, column, site)),
        })
    }
}

/// Returns the name in `index(name = "…")`, or in the short form `index = "name,2,desc"`.
fn stated_index_name(item: &Item) -> Option<String> {
    let name = match text(item, "name") {
        Some(name) => name,
        None => text(item, item.name())?.split(',').next()?.trim().to_owned(),
    };
    if name.is_empty() { None } else { Some(name) }
}

/// Returns the declared values that are wrong, and the actual ones that are then missing.
///
/// If the attributes of two values are `alike`, they can't be told apart, so both are written anew.
fn split<T: Clone + PartialEq>(
    declared: &[T],
    actual: &[T],
    alike: impl Fn(&T, &T) -> bool,
) -> (Vec<T>, Vec<T>) {
    let all = declared.iter().chain(actual);
    let differing: Vec<_> =
        all.filter(|key| declared.contains(key) != actual.contains(key)).collect();
    let is_wrong = |key: &T| differing.iter().any(|other| *other == key || alike(other, key));
    let (wrong, kept): (Vec<_>, Vec<_>) = declared.iter().cloned().partition(is_wrong);
    (wrong, actual.iter().filter(|key| !kept.contains(key)).cloned().collect())
}

/// Returns an expression without the parentheses and spaces at its ends, which the parser may drop.
fn bare(sql: &str) -> &str {
    sql.trim_matches(|c: char| c.is_whitespace() || c == '(' || c == ')')
}

/// Whether an item declares a key or a check.
pub(super) fn is_key(item: &Item) -> bool {
    use IndexKind::{Fulltext, Plain, Primary, Spatial, Unique};
    [Primary, Unique, Plain, Fulltext, Spatial].map(kind).contains(&item.name())
        || matches!(item.name(), "references" | "fk" | "foreign_key" | "check" | "exclude")
}

/// Returns the string value of `name =` in an item or its options.
pub(super) fn text(item: &Item, name: &str) -> Option<String> {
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

/// Returns the columns of the key that an item declares. That is `field_column` for an item on a
/// field, and otherwise the list in `columns(…)` without its expressions.
fn columns(item: &Item, field_column: Option<&str>, site: &Site) -> Vec<String> {
    if let Some(column) = field_column {
        return vec![column.to_owned()];
    }
    let Item::List(_, options) = item else { return Vec::new() };
    let parts = options.iter().flat_map(|option| match option {
        Item::List(name, parts) if name == "columns" => &parts[..],
        _ => &[],
    });
    let parts = parts.map(Item::one_line).filter(|part| !part.starts_with("expr = "));
    parts.filter_map(|part| column(&part, site)).collect()
}

/// Returns the column of a key part such as `a`, `a(10)`, `a desc` or `"group by"`. A part may also
/// name the column's field.
fn column(part: &str, site: &Site) -> Option<String> {
    let first = part.parse::<proc_macro2::TokenStream>().ok()?.into_iter().next()?.to_string();
    let name = match syn::parse_str::<syn::LitStr>(&first) {
        Ok(name) => name.value(),
        Err(_) => first.trim_start_matches("r#").to_owned(),
    };

    // An exact column name wins over a field name, and over a column name in another letter case.
    if site.fields.iter().any(|(_, column)| *column == name) {
        return Some(name);
    }
    let similar = site
        .fields
        .iter()
        .find(|(field, column)| *field == name || column.eq_ignore_ascii_case(&name));
    Some(similar.map_or(name, |(_, column)| column.clone()))
}
