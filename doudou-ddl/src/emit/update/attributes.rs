//! Reads and rewrites existing attributes.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::{Attribute, Meta};

use super::source::{SourceFile, between, bytes};
use crate::emit::attribute::{Item, attribute};

/// Parses the items of an attribute, keeping their source text.
fn items(source: &SourceFile, tokens: TokenStream) -> Vec<Item> {
    let mut pieces = vec![Vec::new()];
    for token in tokens {
        match &token {
            TokenTree::Punct(punct) if punct.as_char() == ',' => pieces.push(Vec::new()),
            _ => {
                if let Some(piece) = pieces.last_mut() {
                    piece.push(token);
                }
            }
        }
    }
    pieces.iter().filter_map(|piece| item(source, piece)).collect()
}

/// Parses the tokens between two commas. Returns `None` if there are none.
fn item(source: &SourceFile, piece: &[TokenTree]) -> Option<Item> {
    match piece {
        [] => None,
        [TokenTree::Ident(name), TokenTree::Group(group)]
            if group.delimiter() == Delimiter::Parenthesis =>
        {
            Some(Item::List(name.to_string(), items(source, group.stream())))
        }
        // The spaces around `=` are normalised, so that the item compares equal to a generated one.
        [TokenTree::Ident(name), TokenTree::Punct(equals), value @ ..]
            if equals.as_char() == '=' =>
        {
            Some(Item::plain(format!("{name} = {}", text_of(source, value))))
        }
        _ => Some(Item::plain(text_of(source, piece))),
    }
}

/// Returns the source text of adjacent tokens.
fn text_of<'a>(source: &'a SourceFile, tokens: &[TokenTree]) -> &'a str {
    let (Some(first), Some(last)) = (tokens.first(), tokens.last()) else { return "" };
    source.snippet(between(first.span(), last.span()))
}

/// Returns each `#[dd(…)]` attribute with its parsed items.
pub(super) fn read<'a>(
    source: &SourceFile,
    attributes: &'a [Attribute],
) -> Vec<(&'a Attribute, Vec<Item>)> {
    read_named(source, attributes, "dd")
}

/// Returns each `#[name(…)]` attribute with its parsed items.
pub(super) fn read_named<'a>(
    source: &SourceFile,
    attributes: &'a [Attribute],
    name: &str,
) -> Vec<(&'a Attribute, Vec<Item>)> {
    let lists = attributes.iter().filter_map(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident(name) => Some((attribute, list.tokens.clone())),
        _ => None,
    });
    lists.map(|(attribute, tokens)| (attribute, items(source, tokens))).collect()
}

/// Returns the item `word` of a `#[name(…)]` attribute.
pub(super) fn find(
    source: &SourceFile,
    attributes: &[Attribute],
    name: &str,
    word: &str,
) -> Option<Item> {
    let mut items = read_named(source, attributes, name).into_iter().flat_map(|(_, items)| items);
    items.find(|item| item.name() == word)
}

/// Removes items from the `#[name(…)]` attributes, and returns them.
pub(super) fn remove(
    source: &mut SourceFile,
    attributes: &[Attribute],
    name: &str,
    is_obsolete: impl Fn(&Item) -> bool,
) -> Vec<Item> {
    let mut removed = Vec::new();
    for (written, items) in read_named(source, attributes, name) {
        let (obsolete, left): (Vec<_>, Vec<_>) = items.into_iter().partition(&is_obsolete);
        if !obsolete.is_empty() {
            replace(source, written, name, &left);
        }
        removed.extend(obsolete);
    }
    removed
}

/// Gives an attribute other items, and moves the comments within it above it.
pub(super) fn replace(source: &mut SourceFile, written: &Attribute, name: &str, items: &[Item]) {
    let range = bytes(written);
    if items.is_empty() {
        return source.remove(range);
    }
    let indent = source.indent(range.start);
    let comments = comments(source.snippet(range.clone()));
    let above: String = comments.iter().map(|line| format!("{line}\n{indent}")).collect();
    source.replace(range, format!("{above}{}", attribute(name, items, indent.len())));
}

/// Pending changes to the attributes of a struct or a field.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// Items to remove.
    pub(super) remove: Vec<Item>,
    /// Items to add to an existing attribute.
    pub(super) add: Vec<Item>,
    /// Items to add as separate attributes.
    pub(super) apart: Vec<Item>,
    /// Whether attributes that contain only lists get no new items. Set for structs.
    pub(super) lists_apart: bool,
}

/// Rewrites the changed attributes. New attributes are inserted at byte `at`.
pub(super) fn rewrite(
    source: &mut SourceFile,
    attributes: &[Attribute],
    at: usize,
    mut changes: Changes,
) {
    let indent = source.indent(at);
    let written = read(source, attributes);

    // The new items of each existing attribute.
    let mut updated: Vec<Vec<Item>> = Vec::with_capacity(written.len());
    for (_, items) in &written {
        let mut left = Vec::with_capacity(items.len());
        for item in items {
            if changes.remove.contains(item) {
                // The new item takes the place of the old one.
                left.extend(take(&mut changes.add, item.name()));
            } else {
                left.push(item.clone());
            }
        }
        updated.push(left);
    }

    // The items that replace nothing join the last attribute that may take them, by their rank.
    let receiver = updated.iter_mut().rfind(|items| {
        !changes.lists_apart || items.iter().any(|item| matches!(item, Item::Plain(_)))
    });
    if let Some(items) = receiver {
        for item in changes.add.drain(..) {
            let place = items.iter().position(|other| other.rank() > item.rank());
            items.insert(place.unwrap_or(items.len()), item);
        }
    }
    for ((attribute, before), after) in written.iter().zip(&updated) {
        if before != after {
            replace(source, attribute, "dd", after);
        }
    }

    // If no attribute could take them, they share a new one.
    let mut new_attributes = Vec::new();
    if !changes.add.is_empty() {
        new_attributes.push(changes.add);
    }
    new_attributes.extend(changes.apart.into_iter().map(|item| vec![item]));
    for items in new_attributes {
        source.insert(at, format!("{}\n{indent}", attribute("dd", &items, indent.len())));
    }
}

/// Removes and returns the first item named `name`.
fn take(items: &mut Vec<Item>, name: &str) -> Option<Item> {
    let at = items.iter().position(|item| item.name() == name)?;
    Some(items.remove(at))
}

/// Returns the comments in a source text. String literals are skipped, because they may contain `//`.
fn comments(text: &str) -> Vec<&str> {
    let mut comments = Vec::new();
    let mut rest = text;
    while let Some(at) = rest.find(['"', '/']) {
        rest = rest.split_at(at).1;
        let end = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if rest.starts_with("/*") {
            rest.find("*/").map_or(rest.len(), |end| end + 2)
        } else if rest.starts_with('"') {
            string_end(rest)
        } else {
            1
        };
        let (piece, after) = rest.split_at(end);
        if piece.starts_with("//") || piece.starts_with("/*") {
            comments.push(piece.trim_end());
        }
        rest = after;
    }
    comments
}

/// Returns the end offset of a string literal.
fn string_end(text: &str) -> usize {
    let mut escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            '"' => return at + 1,
            _ => {}
        }
    }
    text.len()
}
