//! Rewrites of a source file that mean the same to rustc.

use std::ops::Range;

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::spanned::Spanned;
use syn::{Item, Visibility};

/// The dependencies that [`rename_crates`] gives the prefix `my_`.
pub(super) const RENAMED: [&str; 6] =
    ["bytes", "chrono", "rust_decimal", "serde_json", "url", "uuid"];

type Edit = (Range<usize>, String);

/// Applies the edits that `find` returns for the tokens from each position on.
fn edit(text: &str, find: impl Fn(&[TokenTree]) -> Option<Edit>) -> String {
    let mut edits = Vec::new();
    let mut pending = vec![text.parse::<TokenStream>().unwrap()];
    while let Some(stream) = pending.pop() {
        let tokens: Vec<_> = stream.into_iter().collect();
        for (at, token) in tokens.iter().enumerate() {
            edits.extend(find(&tokens[at..]));
            if let TokenTree::Group(group) = token {
                pending.push(group.stream());
            }
        }
    }
    edits.sort_by_key(|(range, _)| range.start);
    let mut text = text.to_owned();
    edits.into_iter().rev().for_each(|(range, new)| text.replace_range(range, &new));
    text
}

/// Puts each attribute under the feature `on`, beside a harmful one that is off.
pub(super) fn wrap_attributes(text: &str) -> String {
    edit(text, |tokens| {
        let [pound, TokenTree::Group(group), ..] = tokens else { return None };
        let range = group.span().byte_range();
        (&text[pound.span().byte_range()] == "#" && group.delimiter() == Delimiter::Bracket).then(
            || {
                let inner = &text[range.start + 1..range.end - 1];
                let off = "cfg_attr(not(feature = \"on\"), serde(skip), doc = \"Wrong.\")";
                (range, format!("[cfg_attr(feature = \"on\", {off}, cfg_attr(all(), {inner}))]"))
            },
        )
    })
}

pub(super) fn rename_crates(text: &str) -> String {
    edit(text, |tokens| {
        let range = tokens[0].span().byte_range();
        let name = &text[range.clone()];
        (RENAMED.contains(&name) && text[range.end..].starts_with("::"))
            .then(|| (range, format!("my_{name}")))
    })
}

/// Turns each run of doc comments into a block comment with a margin of stars.
pub(super) fn block_comments(text: &str) -> String {
    let is_doc = |line: &str| line.trim_start().starts_with("///");
    let lines: Vec<_> = text.split_inclusive('\n').collect();
    let runs = lines.chunk_by(|one, next| is_doc(one) == is_doc(next)).map(|run| {
        let text = run.concat();
        if !is_doc(&text) || text.contains("/*") || text.contains("*/") {
            return text;
        }
        let starred: String = run.iter().map(|line| line.replacen("///", " *", 1)).collect();
        format!("/**\n{starred} */\n")
    });
    runs.collect()
}

/// A service whose public types have moved to another crate.
#[derive(Default)]
pub(super) struct Split {
    pub(super) service: String,
    pub(super) types: String,
    /// Items that give each type of the crate `origin` its name, through another name.
    pub(super) aliases: String,
}

/// Moves the public types and the inline modules to the crate `shared`. The error enums stay.
pub(super) fn split(text: &str) -> Split {
    let file = syn::parse_file(text).unwrap();
    let mut split = Split::default();
    split.service += &text[..file.items[0].span().byte_range().start];
    split.service += "pub use shared::*;\n";
    let mut errors = Vec::new();
    for item in &file.items {
        let code = format!("{}\n", &text[item.span().byte_range()]);
        match item {
            Item::Trait(_) => split.service += &code,
            Item::Enum(item) if code.contains("Problem") => {
                errors.push(format!("for {} ", item.ident));
                split.service += &code;
            }
            Item::Impl(_) if errors.iter().any(|error| code.contains(error)) => {
                split.service += &code;
            }
            Item::Struct(syn::ItemStruct {
                ident, generics, vis: Visibility::Public(_), ..
            })
            | Item::Enum(syn::ItemEnum { ident, generics, vis: Visibility::Public(_), .. }) => {
                split.types += &code;
                if generics.params.is_empty() {
                    let other = format!("Again{}", split.aliases.len());
                    split.aliases += &format!(
                        "pub use origin::{ident} as {other};\npub type {ident} = {other};\n"
                    );
                }
            }
            Item::Impl(_) => split.types += &code,
            Item::Mod(_) => {
                split.types += &code.replacen("mod ", "pub mod ", 1).replace("pub pub ", "pub ");
            }
            _ => {
                split.service += &code;
                split.types += &code;
            }
        }
    }
    split
}
