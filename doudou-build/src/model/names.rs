//! Case conversion and spelling suggestions.

pub use doudou_text::closest;
use std::cell::Cell;
use std::collections::BTreeSet;

/// The case of parameter names on the wire.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Case {
    /// Lower camel case, such as `pageNo`.
    #[default]
    LowerCamel,
    /// Snake case, such as `page_no`.
    Snake,
}

impl Case {
    /// Converts a snake-case Rust name to this case.
    #[must_use]
    pub fn apply(self, name: &str) -> String {
        match self {
            Self::LowerCamel => lower_camel(name),
            Self::Snake => name.to_owned(),
        }
    }
}

/// Converts `page_no` to `pageNo`. Leading underscores are dropped.
#[must_use]
pub fn lower_camel(name: &str) -> String {
    let mut words = name.split('_').filter(|word| !word.is_empty());
    let mut out = words.next().unwrap_or_default().to_owned();
    words.for_each(|word| push_capitalised(&mut out, word));
    out
}

/// Converts `page_no` to `PageNo`.
pub(crate) fn pascal(name: &str) -> String {
    let mut out = String::with_capacity(name.len());
    name.split('_').for_each(|word| push_capitalised(&mut out, word));
    out
}

/// Converts `x_tenant` to `x-tenant`.
pub(crate) fn kebab(name: &str) -> String {
    name.trim_matches('_').replace('_', "-")
}

/// Returns the text of an identifier without the `r#` prefix.
pub fn ident_text(ident: &impl ToString) -> String {
    let text = ident.to_string();
    text.strip_prefix("r#").map(str::to_owned).unwrap_or(text)
}

fn push_capitalised(out: &mut String, word: &str) {
    let mut chars = word.chars();
    out.extend(chars.next().into_iter().flat_map(char::to_uppercase));
    out.push_str(chars.as_str());
}

/// Suggests names for the first errors of a run only, because each search reads all names.
#[derive(Debug, Default)]
pub struct Suggestions(Cell<usize>);

impl Suggestions {
    const MAX_SEARCHES: usize = 16;

    /// Returns the result of [`closest`], or `None` once the limit is reached.
    pub fn closest<'a>(
        &self,
        written: &str,
        candidates: impl IntoIterator<Item = &'a str>,
    ) -> Option<&'a str> {
        self.0.update(|searches| searches + 1);
        if self.0.get() > Self::MAX_SEARCHES {
            return None;
        }
        closest(written, candidates)
    }
}

/// Whether the name is a valid header or cookie name (RFC 9110 §5.6.2, `token`).
pub(crate) fn is_token(name: &str) -> bool {
    !name.is_empty()
        && name.bytes().all(|b| b.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&b))
}

/// Adds `name` to `taken` and returns it, with a numeric suffix if it was already there.
pub(crate) fn unique(name: &str, taken: &mut BTreeSet<String>) -> String {
    let mut candidate = name.to_owned();
    let mut number = 1;
    while !taken.insert(candidate.clone()) {
        number += 1;
        candidate = format!("{name}_{number}");
    }
    candidate
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_change_case() {
        for (name, camel, upper) in [
            ("page_no", "pageNo", "PageNo"),
            ("id", "id", "Id"),
            ("_id", "id", "Id"),
            ("user_v2_name", "userV2Name", "UserV2Name"),
            ("a__b", "aB", "AB"),
            ("größe_x", "größeX", "GrößeX"),
        ] {
            assert_eq!(lower_camel(name), camel);
            assert_eq!(pascal(name), upper);
        }
        assert_eq!(kebab("x_tenant"), "x-tenant");
    }

    #[test]
    fn typos_get_a_suggestion() {
        let known = ["get", "post", "put", "delete", "header", "status"];
        assert_eq!(closest("gte", known), Some("get"));
        assert_eq!(closest("haeder", known), Some("header"));
        assert_eq!(closest("deleet", known), Some("delete"));
        assert_eq!(closest("zebra", known), None);
    }
}
