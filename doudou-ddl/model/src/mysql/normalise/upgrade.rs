//! Keeps collations stable when a server upgrade changes the default collation of a charset.

use std::borrow::Cow;

use super::canonical;
use super::charset::rename_charset;
use crate::mysql::model::{Server, Table};

/// Whether the charset's default collation differs between server versions.
pub fn has_unstable_default(charset: &str) -> bool {
    matches!(charset, "utf8mb4" | "utf8mb3" | "utf8" | "ucs2" | "utf16" | "utf32")
}

/// Completes each charset that is declared without a collation with the collation of `actual`, if
/// that was the charset's default in older servers.
pub fn keep_former_collations<'a>(
    declared: &'a Table,
    actual: &Table,
    server: &Server,
) -> Cow<'a, Table> {
    let former = |charset: &Option<String>, collation: &Option<String>| {
        let mut charset = charset.clone().filter(|_| collation.is_none())?;
        rename_charset(&mut charset, server);
        let former = format!("{charset}_general_ci");
        let changed = server.charsets.defaults.get(&charset) != Some(&former);
        (changed && has_unstable_default(&charset)).then_some(former)
    };
    let of_table = former(&declared.options.charset, &declared.options.collation);
    if of_table.is_none()
        && declared
            .columns
            .iter()
            .all(|column| former(&column.charset, &column.collation).is_none())
    {
        return Cow::Borrowed(declared);
    }
    let mut table = declared.clone();
    let actual = canonical(actual, server);
    if of_table.is_some() && of_table == actual.options.collation {
        table.options.collation = of_table;
    }
    for column in &mut table.columns {
        let old =
            actual.column(&column.name).or_else(|| actual.column(column.renamed_from.as_ref()?));
        let former = former(&column.charset, &column.collation);
        if former.is_some() && old.is_some_and(|old| old.collation == former) {
            column.collation = former;
        }
    }
    Cow::Owned(table)
}
