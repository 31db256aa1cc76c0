//! Resolves `rename_from`: chooses which former names of tables and columns apply to this database.

use crate::declared::Table;
use crate::naming::Naming;
use crate::release::model::usage::TableUse;
use crate::release::model::version::Version;
use crate::release::records::store::Records;

/// Whether a table has a `fill`, or several names in a `rename_from`. The ordinary planners ignore
/// both, so this module must handle the table.
pub(crate) fn has_history(table: &Table) -> bool {
    !table.earlier_names.is_empty()
        || table
            .columns
            .iter()
            .any(|column| column.fill.is_some() || !column.earlier_names.is_empty())
}

/// Where a `rename_from` lists several former names, selects the most recent one that exists in the
/// database.
pub(crate) fn choose_former_names(naming: &Naming, tables: &mut [Table], actual: &[Table]) {
    let actual = naming.index(actual);
    for table in tables.iter_mut().filter(|table| has_history(table)) {
        let namespace = table.namespace.as_deref();
        let find = |name: &str| actual.get(&naming.key_in(namespace, name));
        choose(&mut table.renamed_from, &table.earlier_names, |name| find(name).is_some());

        // The columns are looked up in the table under its present name, or else its chosen one.
        let existing = find(&table.name).or_else(|| find(table.renamed_from.as_ref()?));
        let Some(existing) = existing else { continue };
        for column in &mut table.columns {
            choose(&mut column.renamed_from, &column.earlier_names, |name| {
                existing.column(name).is_some()
            });
        }
    }
}

/// Sets `former` to the first name that exists, of itself and the `earlier` ones. It stays as it is
/// if none does.
fn choose(former: &mut Option<String>, earlier: &[String], exists: impl Fn(&str) -> bool) {
    let found = former.iter().chain(earlier).find(|name| exists(name)).cloned();
    if found.is_some() {
        *former = found;
    }
}

/// Restores the former name of each table whose rename is unfinished, both in `tables` and in the
/// recorded versions. Their structs may no longer have the `rename_from`.
pub(crate) fn recall_renames(naming: &Naming, tables: &mut [Table], records: &mut Records) {
    for alias in records.transitions.iter().filter(|transition| transition.is_alias()) {
        let view = alias.view_key(naming);
        if let Some(table) = tables.iter_mut().find(|table| naming.of(table) == view) {
            let former = alias.table.rsplit_once('.').map_or(&*alias.table, |(_, name)| name);
            table.renamed_from = Some(former.to_owned());
        }
        for version in &mut records.versions {
            version.tables.add_former_name(&view, &alias.table);
        }
    }
}

/// Adds a `rename_from` that reverses each rename made by a version from another branch, so that a
/// development database follows the checked-out branch.
pub(crate) fn undo_renames(naming: &Naming, tables: &mut [Table], versions: &[Version]) {
    let declared: Vec<_> = tables.iter().map(|table| naming.of(table)).collect();
    for table in tables {
        // The latest record comes first, and an earlier one doesn't replace the names that it gives.
        let declarations: Vec<_> =
            versions.iter().rev().filter_map(|version| version.table(table)).collect();
        for used in declarations {
            let key = naming.parse(&used.name);
            // A `rename_from` stays within the table's namespace.
            let name = used.name.rsplit_once('.').map_or(&*used.name, |(_, name)| name);
            if !declared.contains(&key) && naming.beside(table, name) == key {
                table.renamed_from.get_or_insert_with(|| name.to_owned());
            }
            undo_column_renames(table, used);
        }
    }
}

/// Where the recorded declaration `used` has renamed a field of `table` to a name that `table`
/// lacks, makes that name the field's former one.
fn undo_column_renames(table: &mut Table, used: &TableUse) {
    for recorded in &used.columns {
        let Some(original_name) = &recorded.renamed_from else { continue };
        if table.column(&recorded.name).is_some() {
            continue;
        }
        if let Some(field) = table.columns.iter_mut().find(|field| field.name == *original_name) {
            field.renamed_from.get_or_insert_with(|| recorded.name.clone());
        }
    }
}
