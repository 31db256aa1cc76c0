//! Rust's keywords in generated names.

/// Adds `r#` to a name that is a keyword in any edition.
pub fn escape(name: &str) -> String {
    const KEYWORDS: [&str; 48] = [
        "abstract", "as", "async", "await", "become", "box", "break", "const", "continue", "do",
        "dyn", "else", "enum", "extern", "false", "final", "fn", "for", "gen", "if", "impl", "in",
        "let", "loop", "macro", "match", "mod", "move", "mut", "override", "priv", "pub", "ref",
        "return", "static", "struct", "trait", "true", "try", "type", "typeof", "unsafe",
        "unsized", "use", "virtual", "where", "while", "yield",
    ];
    if KEYWORDS.binary_search(&name).is_ok() { format!("r#{name}") } else { name.to_owned() }
}

/// Like [`escape`], but appends `_` to the keywords that can't be raw identifiers.
pub fn identifier(name: &str) -> String {
    match name {
        "crate" | "self" | "Self" | "super" => format!("{name}_"),
        _ => escape(name),
    }
}

/// Whether a text is an identifier in every edition. A keyword must have its `r#`.
pub fn is_identifier(text: &str) -> bool {
    // syn accepts `gen`, a keyword since edition 2024.
    text != "gen" && syn::parse_str::<syn::Ident>(text).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_keyword_becomes_an_identifier() {
        for (name, expected) in
            [("gen", "r#gen"), ("type", "r#type"), ("self", "self_"), ("union", "union")]
        {
            assert_eq!(identifier(name), expected);
            assert_eq!((is_identifier(name), is_identifier(expected)), (name == expected, true));
        }
    }
}
