//! Keeps the keys of tables with `#[dd(tenant)]` within one tenant.

use std::collections::BTreeMap;
use std::mem::discriminant;

use doudou_model::Kind;
use doudou_model::declared::names::{foreign_key_name, index_name};
use doudou_model::declared::{
    Action, Column, ForeignKey, Index, IndexKey, IndexKind, IndexPart, Table, TableName, Type,
};

use super::draft::Draft;
use super::problem::Problem;
use super::spans::Spans;
use super::unnamed;

/// The position and the tenant column of each table that has one.
type Tenants = BTreeMap<TableName, (usize, String)>;

fn tenants(drafts: &[Draft]) -> Tenants {
    let tables = drafts.iter().map(|draft| &draft.table).enumerate();
    tables
        .filter_map(|(at, table)| Some((table.full_name(), (at, table.tenant()?.name.clone()))))
        .collect()
}

pub(super) fn crosses(spans: &Spans) -> bool {
    spans.get("across_tenants").is_some()
}

/// Returns the foreign keys that lead to a table with tenants, and lack `across_tenants`.
fn inner_keys<'a>(
    draft: &'a Draft,
    tenants: &Tenants,
) -> impl Iterator<Item = (&'a ForeignKey, &'a Spans)> {
    let keys = draft.table.foreign_keys.iter().zip(&draft.spans.foreign_keys);
    keys.filter(|(key, spans)| tenants.contains_key(&key.parent) && !crosses(spans))
}

/// Gives each reference between two tables with tenants a second key that includes the tenant, and
/// its parent the unique index for that.
pub(super) fn add_keys(drafts: &mut [Draft]) {
    let tenants = tenants(drafts);
    for (child, own) in tenants.values() {
        let keys =
            inner_keys(&drafts[*child], &tenants).map(|(key, spans)| (key.clone(), spans.clone()));
        for (key, spans) in keys.collect::<Vec<_>>() {
            let (parent, theirs) = &tenants[&key.parent];
            let has_view = [child, parent].iter().any(|at| drafts[**at].table.is_view);
            if has_view || key.columns.contains(own) || key.references.contains(theirs) {
                continue;
            }
            let key = with_tenant(key, own, theirs);
            let is_same =
                |other: &ForeignKey| other.columns == key.columns && other.parent == key.parent;
            if !drafts[*child].table.foreign_keys.iter().any(is_same) {
                add_unique(&mut drafts[*parent], &key.references);
                drafts[*child].table.foreign_keys.push(key);
                drafts[*child].spans.foreign_keys.push(spans);
            }
        }
    }
}

fn with_tenant(mut key: ForeignKey, own: &str, theirs: &str) -> ForeignKey {
    key.columns.insert(0, own.to_owned());
    key.references.insert(0, theirs.to_owned());
    // These would clear the tenant too. The declared key clears the reference.
    let keeps_tenant = |action: &Action| !matches!(action, Action::SetNull | Action::SetDefault);
    ForeignKey {
        name: foreign_key_name(&key.columns, &key.parent.name, &key.references),
        is_named: false,
        on_delete: key.on_delete.filter(keeps_tenant),
        on_delete_sets: Vec::new(),
        on_update: key.on_update.filter(keeps_tenant),
        match_full: false,
        ..key
    }
}

fn add_unique(draft: &mut Draft, columns: &[String]) {
    let serves = |index: &Index| {
        index.kind <= IndexKind::Unique
            && index.condition.is_none()
            && index.parts.len() == columns.len()
            && index.columns().eq(columns)
    };
    if draft.table.keys().any(serves) {
        return;
    }
    draft.table.indexes.push(Index {
        name: index_name(columns.iter().map(String::as_str)),
        kind: IndexKind::Unique,
        parts: columns.iter().map(|name| IndexPart::new(IndexKey::Column(name.clone()))).collect(),
        ..Index::default()
    });
    draft.spans.keys.push((Spans::new(draft.spans.table.whole), Vec::new()));
    unnamed::name_indexes(&mut draft.table);
}

/// Reports the columns, indexes and references through which tenants could meet.
pub(super) fn check(drafts: &[Draft], kind: Kind, problems: &mut Vec<Problem>) {
    let tenants = tenants(drafts);
    let known = tenant_columns(drafts.iter().map(|draft| &draft.table));
    for draft in drafts {
        check_references(draft, &tenants, problems);
        if inner_keys(draft, &tenants).next().is_none() || draft.is_shared {
            check_sharing(draft, &known, problems);
        }
        check_indexes(draft, &tenants, problems);
        let columns = draft.table.columns.iter().zip(&draft.spans.columns);
        for (column, spans) in columns.filter(|(column, _)| column.is_tenant) {
            if let Some((reason, help)) = unfitness(&draft.table, column, kind) {
                let message = format!("`{}` cannot be the tenant: {reason}", column.name);
                problems.push(Problem::error(spans.of("tenant"), message).help(help));
            }
        }
    }
}

/// Returns the tenant columns by their names in lower case. The key of the table of tenants, such as
/// `id`, has another meaning in other tables.
pub fn tenant_columns<'a>(tables: impl Iterator<Item = &'a Table>) -> BTreeMap<String, &'a Column> {
    let mut known = BTreeMap::new();
    for table in tables {
        let Some(column) = table.tenant() else { continue };
        let mut name = column.name.to_lowercase();
        if table.key_columns().eq([&*column.name]) && !name.ends_with("_id") {
            name = format!("{}_{name}", table.name.to_lowercase());
        }
        known.insert(name, column);
    }
    known
}

/// Reports a view, or a struct with a tenant column, that states neither `tenant` nor `shared`, or both.
fn check_sharing(draft: &Draft, known: &BTreeMap<String, &Column>, problems: &mut Vec<Problem>) {
    let Draft { table, spans, ident, is_shared, .. } = draft;
    if *is_shared && table.tenant().is_some() {
        let message = format!("`{ident}` has a tenant, so it can't be shared");
        problems.push(
            Problem::error(spans.table.of("shared"), message).help("remove `shared` or `tenant`"),
        );
    }
    let is_stated = |column: &Column| {
        let mut keys = table.foreign_keys.iter().zip(&spans.foreign_keys);
        *is_shared
            || table.tenant().is_some()
            || keys.any(|(key, spans)| crosses(spans) && key.columns.contains(&column.name))
    };
    let mut columns = table.columns.iter().zip(&spans.columns).filter(|_| !known.is_empty());
    if let Some((column, spans)) = columns
        .find(|(column, _)| known.contains_key(&column.name.to_lowercase()) && !is_stated(column))
    {
        let message = format!(
            "every tenant sees all rows of `{ident}`, although it has the tenant column `{}`",
            column.name
        );
        let help = "mark the field with `#[dd(tenant)]`, or the struct with `#[dd(shared)]`";
        problems.push(Problem::warning(spans.whole, message).help(help));
    } else if table.is_view && !known.is_empty() && !*is_shared && table.tenant().is_none() {
        let message =
            format!("every tenant sees all rows of `{ident}`, whose view may read tenant tables");
        let help = "add a field with `#[dd(tenant)]`, or mark the struct with `#[dd(shared)]`";
        problems.push(Problem::warning(spans.table.of("view"), message).help(help));
    }
}

/// Marks the column of a described table or view that is the tenant in other tables. A column that
/// can't be a tenant as it is stays unmarked, and gets the build's warning.
pub fn mark(table: &mut Table, known: &BTreeMap<String, &Column>, declared: &[Table]) {
    for column in &mut table.columns {
        let Some(model) = known.get(&column.name.to_lowercase()) else { continue };
        if table.is_view {
            // The catalogue knows neither of these for the column of a view.
            column.nullable = false;
            column.collation.clone_from(&model.collation);
        }
        let leaves_tenant = table.foreign_keys.iter().any(|key| {
            let parent = declared.iter().find(|parent| parent.full_name() == key.parent);
            let mut pairs = key.columns.iter().zip(&key.references);
            parent.and_then(Table::tenant).is_some_and(|theirs| {
                pairs.any(|(own, referenced)| (*own == column.name) != (*referenced == theirs.name))
            })
        });
        let is_alike = discriminant(&column.ty) == discriminant(&model.ty)
            && (column.ty != Type::Text || column.collation == model.collation);
        if is_alike && !column.nullable && column.generated.is_none() && !leaves_tenant {
            column.is_tenant = true;
            return;
        }
    }
}

/// Returns the reason why a column can't tell tenants apart, and the cure.
fn unfitness(table: &Table, column: &Column, kind: Kind) -> Option<(&'static str, &'static str)> {
    let stated = [&column.collation, &column.sql_type]
        .into_iter()
        .flatten()
        .chain(table.collation.iter().filter(|_| column.collation.is_none()));
    let is_loose = stated
        .map(|text| text.to_lowercase())
        .any(|text| ["_ci", "nocase", "citext"].iter().any(|sign| text.contains(sign)));
    Some(if table.tenant() != Some(column) {
        ("the table has one already", "keep one of the two")
    } else if column.nullable || column.generated.is_some() {
        (
            "each insert must set it",
            "remove `Option` or `generated`; `fill` gives existing rows a tenant",
        )
    } else if !matches!(column.ty, Type::Int { .. } | Type::Uuid | Type::Text) {
        ("its type is not that of an id", "use an integer, a `Uuid` or a `String`")
    } else if column.ty == Type::Text && is_loose
        || kind.ignores_case() && table.may_confuse_tenants()
    {
        (
            "`acme` would see the rows of `ACME`",
            "compare it exactly; on MySQL, write `collation = \"utf8mb4_bin\"`",
        )
    } else {
        return None;
    })
}

fn check_references(draft: &Draft, tenants: &Tenants, problems: &mut Vec<Problem>) {
    for (key, spans) in inner_keys(draft, tenants) {
        let (_, theirs) = &tenants[&key.parent];
        let Some(own) = draft.table.tenant() else {
            if draft.is_shared {
                return;
            }
            let message = format!(
                "every tenant sees all rows of `{}`, although they refer to the rows of one",
                draft.ident
            );
            let help = "give it a `#[dd(tenant)]` field, or add `across_tenants` to the reference";
            problems.push(Problem::warning(spans.whole, message).help(help));
            continue;
        };
        let mut pairs = key.columns.iter().zip(&key.references);
        if pairs.any(|(column, referenced)| (*column == own.name) != (referenced == theirs)) {
            let help = "if that is meant, add `across_tenants` to the reference";
            problems
                .push(Problem::error(spans.whole, "this can refer to another tenant").help(help));
        }
    }
}

fn check_indexes(draft: &Draft, tenants: &Tenants, problems: &mut Vec<Problem>) {
    let table = &draft.table;
    let Some(tenant) = table.tenant().filter(|_| !table.is_view) else { return };
    for (index, (spans, _)) in table.keys().zip(&draft.spans.keys) {
        let has = |name: &String| {
            index.parts.iter().any(|part| {
                part.prefix.is_none() && matches!(&part.key, IndexKey::Column(own) if own == name)
            })
        };
        let is_apart = has(&tenant.name)
            || table.columns.iter().any(|column| column.auto.is_some() && has(&column.name))
            || !index.nulls_not_distinct
                && inner_keys(draft, tenants)
                    .any(|(key, _)| !key.is_virtual && key.columns.iter().all(has));
        if index.kind <= IndexKind::Unique && !is_apart && !crosses(spans) {
            let word = if index.kind == IndexKind::Primary { "pk" } else { "unique" };
            let message = "this key spans tenants, so one could take a value from the others";
            let help =
                format!("add `{}` to its columns, or write `{word}(across_tenants)`", tenant.name);
            problems.push(Problem::error(spans.whole, message).help(help));
        }
    }
}
