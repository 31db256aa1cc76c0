//! Keeps collations stable when a server upgrade changes the default collation of a charset.

use std::borrow::Cow;

use super::canonical;
use super::charset::rename_charset;
use crate::mysql::model::{Column, Server, Table};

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
    let options = &declared.options;
    let of_table = former_default(options.charset.as_deref(), options.collation.as_deref(), server);
    let of_column = |column: &Column| {
        former_default(column.charset.as_deref(), column.collation.as_deref(), server)
    };
    if of_table.is_none() && declared.columns.iter().all(|column| of_column(column).is_none()) {
        return Cow::Borrowed(declared);
    }

    let mut table = declared.clone();
    let actual = canonical(actual, server);
    if of_table.is_some() && of_table == actual.options.collation {
        table.options.collation = of_table;
    }
    for column in &mut table.columns {
        let existing =
            actual.column(&column.name).or_else(|| actual.column(column.renamed_from.as_ref()?));
        let former = of_column(column);
        if former.is_some() && existing.is_some_and(|existing| existing.collation == former) {
            column.collation = former;
        }
    }
    Cow::Owned(table)
}

/// Returns the collation that older servers choose for a charset without a stated collation, if this
/// server chooses another.
fn former_default(
    charset: Option<&str>,
    collation: Option<&str>,
    server: &Server,
) -> Option<String> {
    if collation.is_some() {
        return None;
    }
    let mut charset = charset?.to_owned();
    rename_charset(&mut charset, server);

    let former = format!("{charset}_general_ci");
    let is_still_default = server.charsets.defaults.get(&charset) == Some(&former);
    if is_still_default || !has_unstable_default(&charset) {
        return None;
    }
    Some(former)
}
