//! Writes keys and checks as attributes of fields or of the struct.

use std::collections::{BTreeMap, BTreeSet};

use doudou_schema::declared::{
    Action, Check, Deferral, ForeignKey, Index, IndexKey, IndexKind, IndexPart, Nulls, Table,
};

use super::attribute::{Item, flag, literal, optional};
use super::describe::target;
use super::naming::Naming;

/// The key and check attributes of a table.
#[derive(Debug, Default)]
pub(super) struct Placed {
    /// Attributes of the struct.
    pub(super) of_table: Vec<Item>,
    /// Attributes of the fields, by column name.
    pub(super) fields: BTreeMap<String, Vec<Item>>,
}

impl Placed {
    fn on_field(&mut self, column: &str, item: Item) {
        self.fields.entry(column.to_owned()).or_default().push(item);
    }

    fn add_primary_key(&mut self, key: &Index, table: &Table) {
        if spans_tenants(key, table) {
            // In the short form `pk(a, b)`, the word `across_tenants` would be read as a column.
            self.of_table.push(with_across_tenants(index_on_struct(key), key, table));
        } else if fits_on_fields(key, table) {
            for column in key.columns() {
                self.on_field(column, index_on_field(key));
            }
        } else {
            self.of_table.push(primary_key(key));
        }
    }

    fn add_indexes(&mut self, table: &Table) {
        let (on_struct, on_fields) = table.indexes.split_at(table.first_index_on_field());
        for index in on_struct {
            self.of_table.push(with_across_tenants(index_on_struct(index), index, table));
        }
        for index in on_fields {
            for column in index.columns() {
                self.on_field(column, with_across_tenants(index_on_field(index), index, table));
            }
        }
    }

    /// Puts each key of one column on that column's field, and all others on the struct.
    fn add_foreign_keys(&mut self, table: &Table, naming: &Naming<'_>) {
        for key in &table.foreign_keys {
            match (&*key.columns, &*key.references) {
                ([column], [referenced]) if table.column(column).is_some() => {
                    self.on_field(column, references(key, referenced, naming));
                }
                _ => self.of_table.push(foreign_key(key, naming)),
            }
        }
    }

    /// Puts each check on the field of its column if possible. A field takes only one check, and
    /// that can have no name or option.
    fn add_checks(&mut self, table: &Table) {
        let mut checked_columns = BTreeSet::new();
        for check in &table.checks {
            let items = check_items(check);
            let has_only_condition = items.len() == 1;
            if let Some(column) = check.column.as_deref()
                && table.column(column).is_some()
                && has_only_condition
                && checked_columns.insert(column)
            {
                self.on_field(column, Item::text("check", &check.expression));
            } else {
                self.of_table.push(Item::list("check", items));
            }
        }
    }
}

/// Distributes keys and checks. Parsing restores the order of the indexes: struct attributes first,
/// then the fields in order.
pub(super) fn place(table: &Table, naming: &Naming<'_>) -> Placed {
    let mut placed = Placed::default();
    if let Some(key) = &table.primary_key {
        placed.add_primary_key(key, table);
    }
    placed.add_indexes(table);
    placed.add_foreign_keys(table, naming);
    placed.add_checks(table);
    for exclusion in &table.exclusions {
        let items =
            vec![Item::text("name", &exclusion.name), Item::text("sql", &exclusion.definition)];
        placed.of_table.push(Item::list("exclude", items));
    }
    placed
}

/// Whether a key of a table with tenants is unique across all of them, and so needs
/// `across_tenants`.
fn spans_tenants(index: &Index, table: &Table) -> bool {
    let mut columns = index.columns().filter_map(|name| table.column(name));
    index.kind <= IndexKind::Unique
        && table.tenant().is_some()
        && !table.is_view
        && !columns.any(|column| column.is_tenant || column.auto.is_some())
}

/// Adds `across_tenants` to the item of an index that needs it.
fn with_across_tenants(item: Item, index: &Index, table: &Table) -> Item {
    if !spans_tenants(index, table) {
        return item;
    }
    let across = vec![Item::plain("across_tenants")];
    match item {
        Item::Plain(name) => Item::List(name, across),
        Item::List(name, items) => Item::List(name, [items, across].concat()),
    }
}

/// Whether `pk` on each field fully describes the primary key.
fn fits_on_fields(key: &Index, table: &Table) -> bool {
    // A name or an option would have to be repeated on each field.
    if key.parts.len() != 1 && (key.is_named || !options(key).is_empty()) {
        return false;
    }

    // Without `order`, the key gets its columns in the order of the fields.
    let positions: Option<Vec<_>> =
        key.parts.iter().map(|part| position_of_plain_column(part, table)).collect();
    positions.is_some_and(|positions| positions.is_sorted())
}

/// Returns the position of a key part's column. Returns `None` for an expression, and for a part with
/// options.
fn position_of_plain_column(part: &IndexPart, table: &Table) -> Option<usize> {
    let IndexKey::Column(name) = &part.key else { return None };
    if *part != IndexPart::new(part.key.clone()) {
        return None;
    }
    table.columns.iter().position(|column| column.name == *name)
}

/// Returns the word that declares a kind of index.
pub(super) fn kind(kind: IndexKind) -> &'static str {
    match kind {
        IndexKind::Primary => "pk",
        IndexKind::Unique => "unique",
        IndexKind::Plain => "index",
        IndexKind::Fulltext => "fulltext",
        IndexKind::Spatial => "spatial",
    }
}

fn name(name: &str, is_named: bool) -> Option<Item> {
    is_named.then(|| Item::text("name", name))
}

/// Writes `index`, or `index(name = "…", desc)`.
fn index_on_field(index: &Index) -> Item {
    let mut items: Vec<_> = name(&index.name, index.is_named).into_iter().collect();
    if let [part] = &*index.parts {
        items.extend(part.prefix.map(|length| Item::plain(format!("prefix = {length}"))));
        items.extend(part_options(part));
    }
    items.extend(options(index));
    if items.is_empty() {
        Item::plain(kind(index.kind))
    } else {
        Item::list(kind(index.kind), items)
    }
}

/// Writes `index(name = "…", columns(a, b), …)`.
fn index_on_struct(index: &Index) -> Item {
    let columns = Item::list("columns", index.parts.iter().map(part).collect());
    let items = name(&index.name, index.is_named).into_iter().chain([columns]);
    Item::list(kind(index.kind), items.chain(options(index)).collect())
}

/// Writes `pk(a, b)`, unless an option could be taken for a column or a column for an option.
fn primary_key(key: &Index) -> Item {
    let options = options(key);
    let is_assignment = |item: &Item| matches!(item, Item::Plain(text) if text.contains('='));
    if !options.iter().all(is_assignment) || key.columns().any(|column| column == "columns") {
        return index_on_struct(key);
    }
    let items = name(&key.name, key.is_named).into_iter().chain(key.parts.iter().map(part));
    Item::list("pk", items.chain(options).collect())
}

/// Writes a key part, such as `a(10) desc` or `expr = "lower(a)"`.
fn part(part: &IndexPart) -> Item {
    let mut text = match &part.key {
        IndexKey::Column(name) => word(name),
        IndexKey::Expression(sql) => format!("expr = {}", literal(sql)),
    };
    text.extend(part.prefix.map(|length| format!("({length})")));
    text.extend(part_options(part).map(|option| format!(" {}", option.one_line())));
    Item::plain(text)
}

fn part_options(part: &IndexPart) -> impl Iterator<Item = Item> {
    let items = [
        optional("collation", part.collation.as_ref()),
        optional("ops", part.ops.as_ref()),
        flag("desc", part.descending),
        flag("nulls_first", part.nulls == Some(Nulls::First)),
        flag("nulls_last", part.nulls == Some(Nulls::Last)),
    ];
    items.into_iter().flatten()
}

/// Returns the options of an index.
fn options(index: &Index) -> Vec<Item> {
    // A primary key or a deferrable index is always a constraint, so it needs no `constraint`.
    let is_implied = index.kind == IndexKind::Primary || index.deferral != Deferral::Never;
    let items = [
        optional("method", index.method.as_ref()),
        column_list("include", &index.include),
        optional("where", index.condition.as_ref()),
        optional("options", index.options.as_ref()),
        flag("nulls_not_distinct", index.nulls_not_distinct),
        flag("constraint", index.is_constraint && !is_implied),
        deferral(index.deferral),
        optional("language", index.language.as_ref()),
        optional("parser", index.parser.as_ref()),
        optional("comment", Some(&index.comment).filter(|comment| !comment.is_empty())),
        index.key_block_size.map(|size| Item::plain(format!("key_block_size = {size}"))),
        flag("invisible", index.invisible),
    ];
    items.into_iter().flatten().collect()
}

fn deferral(deferral: Deferral) -> Option<Item> {
    match deferral {
        Deferral::Never => None,
        Deferral::Deferrable => Some(Item::plain("deferrable")),
        Deferral::Deferred => Some(Item::plain("deferred")),
    }
}

/// Writes a column name as an identifier if possible, otherwise as a string literal.
fn word(name: &str) -> String {
    match syn::parse_str::<syn::Ident>(name) {
        Ok(ident) if ident == name && !name.starts_with("r#") => name.to_owned(),
        _ => literal(name),
    }
}

fn words(names: &[String]) -> String {
    names.iter().map(|name| word(name)).collect::<Vec<_>>().join(", ")
}

/// Writes `name(a, b)`, if there are columns.
fn column_list(name: &str, columns: &[String]) -> Option<Item> {
    if columns.is_empty() {
        return None;
    }
    let items = columns.iter().map(|column| Item::plain(word(column)));
    Some(Item::list(name, items.collect()))
}

/// Writes the referenced table. With `schema`, a name gets no prefix.
fn parent(key: &ForeignKey, naming: &Naming<'_>) -> String {
    if key.parent.namespace.is_some() && !naming.structs.contains_key(&key.parent) {
        literal(&key.parent.name)
    } else {
        target(&key.parent, naming)
    }
}

/// Writes a foreign key as the field attribute `references(Dept.id, …)`.
fn references(key: &ForeignKey, referenced: &str, naming: &Naming<'_>) -> Item {
    let column = Item::plain(format!("{}.{}", parent(key, naming), word(referenced)));
    let items = [column].into_iter().chain(name(&key.name, key.is_named));
    Item::list("references", items.chain(rules(key, naming)).collect())
}

/// Writes a foreign key as the struct attribute `foreign_key(columns(…), references(…), …)`.
fn foreign_key(key: &ForeignKey, naming: &Naming<'_>) -> Item {
    let parent = parent(key, naming);
    let referenced = words(&key.references);
    let items = name(&key.name, key.is_named).into_iter().chain([
        Item::plain(format!("columns({})", words(&key.columns))),
        Item::plain(format!("references({parent}({referenced}))")),
    ]);
    Item::list("foreign_key", items.chain(rules(key, naming)).collect())
}

/// Returns the options of a foreign key.
fn rules(key: &ForeignKey, naming: &Naming<'_>) -> impl Iterator<Item = Item> {
    let action =
        |name, action: Option<Action>| Some(Item::text(name, &action?.as_sql().to_lowercase()));
    // The parent's struct states its schema itself.
    let has_struct = naming.structs.contains_key(&key.parent);
    let schema = if has_struct { None } else { key.parent.namespace.as_ref() };
    let items = [
        optional("schema", schema),
        action("on_delete", key.on_delete),
        column_list("on_delete_sets", &key.on_delete_sets),
        action("on_update", key.on_update),
        flag("match_full", key.match_full),
        deferral(key.deferral),
        flag("not_valid", key.not_valid),
        flag("not_enforced", key.not_enforced),
    ];
    items.into_iter().flatten()
}

fn check_items(check: &Check) -> Vec<Item> {
    let items = [
        optional("name", check.name.as_ref()),
        Some(Item::text("expr", &check.expression)),
        flag("not_valid", check.not_valid),
        flag("no_inherit", check.no_inherit),
        flag("not_enforced", check.not_enforced),
    ];
    items.into_iter().flatten().collect()
}
