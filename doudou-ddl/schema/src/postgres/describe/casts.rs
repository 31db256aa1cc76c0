//! Keeps the prefix of enum types out of expressions.

use std::collections::BTreeSet;

use super::Describe;
use crate::declared;
use crate::postgres::lex::{Spanned, Token, tokens};

impl Describe<'_> {
    /// Removes the casts to enum types with the prefix wherever the server adds them again. The
    /// struct's own expressions stay as they are.
    pub(super) fn omit_casts(&self, described: &mut declared::Table) {
        let enums = self.table.columns.iter().filter_map(|column| column.ty.enumeration.as_ref());
        let enums: BTreeSet<_> =
            enums.map(|ty| &*ty.name).filter(|name| name.starts_with(self.prefix)).collect();
        if self.prefix.is_empty() || enums.is_empty() {
            return;
        }

        // The struct is copied, because its expressions can be listed only for editing.
        let mut stated = self.stated.map_or_default(|(declared, _)| declared.clone());
        let stated: Vec<_> = stated.expressions_mut().collect();
        for sql in described.expressions_mut().filter(|sql| !stated.contains(sql)) {
            *sql = without_casts(sql, &enums);
        }
    }
}

/// Rewrites `'a'::mood` if it is the whole expression or follows a comparison, and lists of such
/// labels, which the server writes for `IN` and `NOT IN`.
fn without_casts(sql: &str, enums: &BTreeSet<&str>) -> String {
    const LISTS: [(&str, &str); 2] = [("= ANY (ARRAY[", "IN ("), ("<> ALL (ARRAY[", "NOT IN (")];
    let mut text = String::new();
    // The end of the part of `sql` that `text` stands for.
    let mut copied = 0;
    let mut is_in_list = false;
    for window in tokens(sql).windows(4) {
        // Find a label, two colons and one of the enums.
        let [label @ Spanned { token: Token::Text(_), .. }, _, _, ty] = window else { continue };
        let name = sql[label.end..ty.end].strip_prefix("::").map(|name| name.trim_matches('"'));
        if !name.is_some_and(|name| enums.contains(name)) {
            continue;
        }

        // The cast can go only where the server infers the label's type.
        let before = &sql[copied..label.start];
        let after = &sql[ty.end..];
        let list_start = LISTS
            .iter()
            .find_map(|(printed, short)| Some(format!("{}{short}", before.strip_suffix(printed)?)));
        let is_whole = label.start == 0 && matches!(after, "" | "[]");
        let is_compared = before.trim_end().ends_with(['=', '<', '>']) && !after.starts_with(':');
        is_in_list |= list_start.is_some();
        if !(is_in_list || is_whole || is_compared) {
            continue;
        }

        text += list_start.as_deref().unwrap_or(before);
        text += &sql[label.start..label.end];

        // Skip the cast, and with it the bracket that ends a list or the brackets of an array type.
        let rest = if is_in_list && let Some(after_list) = after.strip_prefix(']') {
            is_in_list = false;
            after_list
        } else {
            after.strip_prefix("[]").unwrap_or(after)
        };
        copied = sql.len() - rest.len();
    }

    // A list that ends with something else than a label has kept its bracket, so nothing is changed.
    if is_in_list { sql.to_owned() } else { text + &sql[copied..] }
}
