//! Table names on servers that ignore their case.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use crate::mysql::model::{Schema, Server, Table};

/// Respells the table names of `actual` as the structs and the prefix spell them, so that names
/// can be compared exactly.
pub(super) fn as_declared<'a>(
    actual: &'a Schema,
    declared: &[Table],
    prefix: &str,
    server: &Server,
) -> Cow<'a, Schema> {
    if !server.lower_case_tables {
        return Cow::Borrowed(actual);
    }
    // A later entry replaces an earlier one, so the declared spelling wins.
    let tables = actual.tables.iter().chain(declared);
    let names: HashMap<_, _> =
        tables.map(|table| (server.table_key(&table.name), &table.name)).collect();
    let declared: BTreeSet<&String> = declared.iter().map(|table| &table.name).collect();

    let respell = |name: &mut String| {
        if let Some(known) = names.get(&server.table_key(name)) {
            name.clone_from(known);
        }
        // A table without a struct gets at least the prefix in the user's spelling.
        if server.has_prefix(name, prefix)
            && name.is_char_boundary(prefix.len())
            && !declared.contains(name)
        {
            name.replace_range(..prefix.len(), prefix);
        }
    };

    let mut schema = actual.clone();
    for table in &mut schema.tables {
        respell(&mut table.name);
        for key in table.foreign_keys.iter_mut().filter(|key| key.database.is_none()) {
            respell(&mut key.table);
        }
    }
    Cow::Owned(schema)
}
