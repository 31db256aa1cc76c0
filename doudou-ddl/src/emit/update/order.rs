//! Moves fields into the order of their columns.

use syn::{Fields, Item};

use super::index;
use super::source::{Edited, SourceFile, bytes, name_of};

/// Sorts the fields of the edited structs. A field takes its comments along, and one without a
/// column stays behind its predecessor.
pub(super) fn sort(source: &mut SourceFile) {
    let edited = std::mem::take(&mut source.edited);
    for Edited { path, positions, .. } in &edited {
        let address = source.index.at_path(path).unwrap_or_default();
        let Some(Item::Struct(item)) = index::item(&source.syntax, &address) else { continue };
        let Fields::Named(fields) = &item.fields else { continue };
        let start = source.end_of_line(fields.brace_token.span.open().byte_range().end);
        let mut end = start;
        let mut position = None;
        let mut pieces = Vec::new();
        for pair in fields.named.pairs() {
            position = positions.get(&name_of(pair.value())).or(position);
            let last = bytes(&pair).end;
            let field = source.snippet(end..last);
            end = source.end_of_line(last);
            let comma = if pair.punct().is_some() { "" } else { "," };
            pieces.push((position, field, comma, source.snippet(last..end)));
        }
        if pieces.is_sorted_by_key(|(position, ..)| position) {
            continue;
        }
        pieces.sort_by_key(|(position, ..)| *position);
        let mut text = String::new();
        let following = pieces.iter().skip(1).map(|(_, field, ..)| *field);
        let following = following.chain([source.snippet(end..source.text.len())]);
        for ((_, field, comma, comment), next) in pieces.iter().zip(following) {
            let ends_line = comment.trim().is_empty() || next.starts_with(['\r', '\n']);
            text.extend([*field, comma, comment, if ends_line { "" } else { "\n" }]);
        }
        source.changes.push(format!("~ struct `{}`: order of the fields", item.ident));
        source.replace(start..end, text);
    }
    source.edited = edited;
}
