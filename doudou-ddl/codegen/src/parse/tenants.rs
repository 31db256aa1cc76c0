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

/// A table that has a tenant.
struct TenantTable {
    /// The position of its draft.
    position: usize,
    /// The name of its tenant column.
    tenant: String,
}

type Tenants = BTreeMap<TableName, TenantTable>;

/// Returns the tables that have a tenant.
fn tenants(drafts: &[Draft]) -> Tenants {
    let mut tenants = Tenants::new();
    for (position, Draft { table, .. }) in drafts.iter().enumerate() {
        if let Some(column) = table.tenant() {
            tenants
                .insert(table.full_name(), TenantTable { position, tenant: column.name.clone() });
        }
    }
    tenants
}

/// Whether an index or a foreign key has `across_tenants`.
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
    for child in tenants.values() {
        // The keys are copied, because the loop adds to them.
        let keys: Vec<_> = inner_keys(&drafts[child.position], &tenants)
            .map(|(key, spans)| (key.clone(), spans.clone()))
            .collect();

        for (key, spans) in keys {
            let parent = &tenants[&key.parent];
            let has_view =
                drafts[child.position].table.is_view || drafts[parent.position].table.is_view;
            let includes_tenant =
                key.columns.contains(&child.tenant) || key.references.contains(&parent.tenant);
            if has_view || includes_tenant {
                continue;
            }

            let key = with_tenant(key, &child.tenant, &parent.tenant);
            let existing = &drafts[child.position].table.foreign_keys;
            if existing
                .iter()
                .any(|other| other.columns == key.columns && other.parent == key.parent)
            {
                continue;
            }
            add_unique(&mut drafts[parent.position], &key.references);
            drafts[child.position].table.foreign_keys.push(key);
            drafts[child.position].spans.foreign_keys.push(spans);
        }
    }
}

/// Returns `key` with a further first column, by which the child's tenant column `own` refers to
/// the parent's, `theirs`.
fn with_tenant(mut key: ForeignKey, own: &str, theirs: &str) -> ForeignKey {
    key.columns.insert(0, own.to_owned());
    key.references.insert(0, theirs.to_owned());
    // `SET NULL` and `SET DEFAULT` would clear the tenant too. The declared key still clears the
    // reference.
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

/// Adds a unique index on `columns`, unless the table has one that a foreign key can refer to.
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

/// Reports the columns, indexes and references that fail to keep tenants apart.
pub(super) fn check(drafts: &[Draft], kind: Kind, problems: &mut Vec<Problem>) {
    let tenants = tenants(drafts);
    let known = tenant_columns(drafts.iter().map(|draft| &draft.table));
    for draft in drafts {
        check_references(draft, &tenants, problems);
        // If a table that isn't shared refers to tenants' rows, `check_references` has reported
        // its missing tenant.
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

/// Returns the tenant columns by the names that they have in other tables.
pub fn tenant_columns<'a>(tables: impl Iterator<Item = &'a Table>) -> BTreeMap<String, &'a Column> {
    tables.filter_map(|table| table.tenant_name_elsewhere().zip(table.tenant())).collect()
}

/// Reports a view, or a struct with a tenant column, that states neither `tenant` nor `shared`, or both.
fn check_sharing(draft: &Draft, known: &BTreeMap<String, &Column>, problems: &mut Vec<Problem>) {
    let Draft { table, spans, ident, is_shared, .. } = draft;
    let has_tenant = table.tenant().is_some();
    if *is_shared && has_tenant {
        let message = format!("`{ident}` has a tenant, so it can't be shared");
        problems.push(
            Problem::error(spans.table.of("shared"), message).help("remove `shared` or `tenant`"),
        );
    }
    if *is_shared || has_tenant || known.is_empty() {
        return;
    }

    let unmarked_tenant = table.columns.iter().zip(&spans.columns).find(|(column, _)| {
        known.contains_key(&column.name.to_lowercase()) && !is_in_crossing_key(draft, column)
    });
    if let Some((column, spans)) = unmarked_tenant {
        let message = format!(
            "every tenant would see all rows of `{ident}`, although it has the tenant column `{}`",
            column.name
        );
        let help = "mark the field with `#[dd(tenant)]`, or the struct with `#[dd(shared)]`";
        problems.push(Problem::error(spans.whole, message).help(help));
    } else if table.is_view {
        let message = format!(
            "every tenant would see all rows of `{ident}`, whose view may read tenant tables"
        );
        let help = "add a field with `#[dd(tenant)]`, or mark the struct with `#[dd(shared)]`";
        problems.push(Problem::error(spans.table.of("view"), message).help(help));
    }
}

/// Whether a column is part of a foreign key with `across_tenants`.
fn is_in_crossing_key(draft: &Draft, column: &Column) -> bool {
    let mut keys = draft.table.foreign_keys.iter().zip(&draft.spans.foreign_keys);
    keys.any(|(key, spans)| crosses(spans) && key.columns.contains(&column.name))
}

/// Whether a foreign key pairs a tenant column with a column that isn't the other table's tenant.
/// `own` is the child's tenant column, and `theirs` the parent's.
fn mismatches_tenants(key: &ForeignKey, own: &str, theirs: &str) -> bool {
    let mut pairs = key.columns.iter().zip(&key.references);
    pairs.any(|(column, referenced)| (column == own) != (referenced == theirs))
}

/// Marks the column of a described table or view that is the tenant in other tables. A column that
/// can't be a tenant as it is stays unmarked, and gets the build's error.
pub fn mark(table: &mut Table, known: &BTreeMap<String, &Column>, declared: &[Table]) {
    for column in &mut table.columns {
        let Some(model) = known.get(&column.name.to_lowercase()) else { continue };
        if table.is_view {
            // The catalogue knows neither of these for the column of a view.
            column.nullable = false;
            column.collation.clone_from(&model.collation);
        }

        // As the tenant, such a column would make the build fail in `check_references`.
        let leaves_tenant = table.foreign_keys.iter().any(|key| {
            let parent = declared.iter().find(|parent| parent.full_name() == key.parent);
            let Some(theirs) = parent.and_then(Table::tenant) else { return false };
            mismatches_tenants(key, &column.name, &theirs.name)
        });
        let is_alike = discriminant(&column.ty) == discriminant(&model.ty)
            && (column.ty != Type::Text || column.collation == model.collation);
        if is_alike && !column.nullable && column.generated.is_none() && !leaves_tenant {
            column.is_tenant = true;
            return;
        }
    }
}

/// Returns the reason why a column can't be the tenant, and the help for that error.
fn unfitness(table: &Table, column: &Column, kind: Kind) -> Option<(&'static str, &'static str)> {
    if table.tenant() != Some(column) {
        return Some(("the table has one already", "keep one of the two"));
    }
    if column.nullable || column.generated.is_some() {
        let help = "remove `Option` or `generated`; `fill` gives existing rows a tenant";
        return Some(("each insert must set it", help));
    }
    if !matches!(column.ty, Type::Int { .. } | Type::Uuid | Type::Text) {
        return Some(("its type is not that of an id", "use an integer, a `Uuid` or a `String`"));
    }

    let ignores_case_as_stated = column.ty == Type::Text && is_case_insensitive(table, column);
    let ignores_case_by_default = kind.ignores_case() && table.may_confuse_tenants();
    if ignores_case_as_stated || ignores_case_by_default {
        let help = "compare it exactly; on MySQL, write `collation = \"utf8mb4_bin\"`";
        return Some(("`acme` would see the rows of `ACME`", help));
    }
    None
}

/// Whether the stated collation or SQL type of a column ignores letter case.
fn is_case_insensitive(table: &Table, column: &Column) -> bool {
    let collation = column.collation.as_ref().or(table.collation.as_ref());
    collation.into_iter().chain(&column.sql_type).any(|text| {
        let text = text.to_lowercase();
        text.contains("_ci") || text.contains("nocase") || text.contains("citext")
    })
}

/// Reports the references to tenants' rows from a table without a tenant, and those that can lead
/// to the rows of another tenant.
fn check_references(draft: &Draft, tenants: &Tenants, problems: &mut Vec<Problem>) {
    for (key, spans) in inner_keys(draft, tenants) {
        let Some(own) = draft.table.tenant() else {
            if draft.is_shared {
                return;
            }
            let message = format!(
                "every tenant would see all rows of `{}`, although they refer to the rows of one",
                draft.ident
            );
            let help = "give it a `#[dd(tenant)]` field, or mark the struct with `#[dd(shared)]`";
            problems.push(Problem::error(spans.whole, message).help(help));
            return;
        };
        if mismatches_tenants(key, &own.name, &tenants[&key.parent].tenant) {
            let help = "if that is meant, add `across_tenants` to the reference";
            problems
                .push(Problem::error(spans.whole, "this can refer to another tenant").help(help));
        }
    }
}

/// Reports the unique keys in which the rows of different tenants can collide.
fn check_indexes(draft: &Draft, tenants: &Tenants, problems: &mut Vec<Problem>) {
    let table = &draft.table;
    let Some(tenant) = table.tenant() else { return };
    if table.is_view {
        return;
    }

    for (index, (spans, _)) in table.keys().zip(&draft.spans.keys) {
        let is_unique = index.kind <= IndexKind::Unique;
        if !is_unique || crosses(spans) || separates_tenants(index, tenant, draft, tenants) {
            continue;
        }
        let word = if index.kind == IndexKind::Primary { "pk" } else { "unique" };
        let message = "this key spans tenants, so one could take a value from the others";
        let help =
            format!("add `{}` to its columns, or write `{word}(across_tenants)`", tenant.name);
        problems.push(Problem::error(spans.whole, message).help(help));
    }
}

/// Whether the rows of different tenants always have different values in an index.
fn separates_tenants(index: &Index, tenant: &Column, draft: &Draft, tenants: &Tenants) -> bool {
    if covers(index, &tenant.name) {
        return true;
    }
    // The database gives each row another number, whatever its tenant is.
    let columns = &draft.table.columns;
    if columns.iter().any(|column| column.auto.is_some() && covers(index, &column.name)) {
        return true;
    }

    // An enforced reference to a tenant's row determines the tenant. But with `nulls_not_distinct`,
    // the rows without that reference would collide.
    if index.nulls_not_distinct {
        return false;
    }
    inner_keys(draft, tenants)
        .any(|(key, _)| !key.is_virtual && key.columns.iter().all(|name| covers(index, name)))
}

/// Whether an index has the whole value of a column, and not only a prefix.
fn covers(index: &Index, column: &str) -> bool {
    index.parts.iter().any(|part| {
        part.prefix.is_none() && matches!(&part.key, IndexKey::Column(name) if name == column)
    })
}
