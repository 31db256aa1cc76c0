//! Moves fields into the order of their columns.

use std::collections::HashMap;
use std::ops::Range;

use syn::{Fields, FieldsNamed, Item};

use super::index;
use super::source::{Edited, SourceFile, bytes, name_of};

/// The source text of one field, which moves as a whole.
struct Piece<'a> {
    /// The position of the field's column, or else that of the field before it.
    position: Option<usize>,
    /// The text from the end of the previous piece to the end of the field and its comma.
    field: &'a str,
    has_comma: bool,
    /// The rest of the field's line, unless code follows there.
    comment: &'a str,
}

/// Sorts the fields of the edited structs. A field takes its comments along, and one without a
/// column stays behind its predecessor.
pub(super) fn sort(source: &mut SourceFile) {
    let edited = std::mem::take(&mut source.edited);
    for Edited { path, positions, .. } in &edited {
        let address = source.index.at_path(path).unwrap_or_default();
        let Some(Item::Struct(item)) = index::item(&source.syntax, &address) else { continue };
        let Fields::Named(fields) = &item.fields else { continue };

        let (range, mut pieces) = cut_into_pieces(source, fields, positions);
        if pieces.is_sorted_by_key(|piece| piece.position) {
            continue;
        }
        pieces.sort_by_key(|piece| piece.position);
        let text = join(&pieces, source.snippet(range.end..source.text.len()));

        source.changes.push(format!("~ struct `{}`: order of the fields", item.ident));
        source.replace(range, text);
    }
    source.edited = edited;
}

/// Returns the byte range of all fields, and its text as one piece per field.
fn cut_into_pieces<'a>(
    source: &'a SourceFile,
    fields: &FieldsNamed,
    positions: &HashMap<String, usize>,
) -> (Range<usize>, Vec<Piece<'a>>) {
    // A comment on the line of the opening brace stays there.
    let start = source.end_of_line(fields.brace_token.span.open().byte_range().end);
    let mut end = start;
    let mut position = None;
    let mut pieces = Vec::new();
    for pair in fields.named.pairs() {
        position = positions.get(&name_of(pair.value())).copied().or(position);
        let field_end = bytes(&pair).end;
        let line_end = source.end_of_line(field_end);
        pieces.push(Piece {
            position,
            field: source.snippet(end..field_end),
            has_comma: pair.punct().is_some(),
            comment: source.snippet(field_end..line_end),
        });
        end = line_end;
    }
    (start..end, pieces)
}

/// Joins the pieces, with a comma after each field. `rest` is the text that follows them in the file.
fn join(pieces: &[Piece<'_>], rest: &str) -> String {
    let mut text = String::new();
    for (at, piece) in pieces.iter().enumerate() {
        text += piece.field;
        if !piece.has_comma {
            text.push(',');
        }
        text += piece.comment;

        // Without a line break, the following code would become part of the comment.
        let following = pieces.get(at + 1).map_or(rest, |next| next.field);
        if !piece.comment.trim().is_empty() && !following.starts_with(['\r', '\n']) {
            text.push('\n');
        }
    }
    text
}
