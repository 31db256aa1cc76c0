//! Evaluates `#[cfg]` and `#[cfg_attr]` from the variables that cargo gives a build script.
//!
//! Conditions are evaluated when a file is loaded. `#[service]` can't evaluate them, so the build
//! script reports the errors of a method with `cfg_attr`.

mod apply;

use std::collections::BTreeMap;

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use quote::ToTokens;
use syn::{Attribute, Item, LitStr, Meta};

pub(crate) use apply::{all_attributes, is_conditional, is_uncertain, wrapped};

/// Options, besides `target_*`, that are known to be off when cargo doesn't report them. Code is
/// generated for the crate itself, never for its tests or docs alone.
const WELL_KNOWN: &str = "clippy debug_assertions doc docsrs doctest miri panic proc_macro \
                          rust_analyzer rustfmt test unix windows";

/// Whether no `cfg` among an item's attributes disables it.
pub fn hold(attributes: &[Attribute]) -> bool {
    attributes.iter().all(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("cfg") => {
            Cfg::default().evaluate_first(&list.tokens, &mut Vec::new())
        }
        _ => true,
    })
}

/// Configuration options that cargo doesn't report to the build script.
#[derive(Debug, Clone, Default)]
pub(crate) struct Cfg {
    /// Whether each option is set, keyed by its text as normalised by [`canonical`].
    pub(crate) options: BTreeMap<String, bool>,
    pub(crate) features: Features,
    /// Whether the source is read for its tables.
    pub(crate) for_tables: bool,
}

/// The source of the features that are not among the options.
#[derive(Debug, Clone, Default)]
pub(crate) enum Features {
    /// Cargo reports all of them.
    #[default]
    Reported,
    /// No build runs. The user may set cargo's variable of a feature to 1 or 0.
    Variables,
    /// They belong to another package, and are unknown.
    Unknown,
    /// They belong to this path dependency. The options name them as `package/feature`.
    Dependency(String),
}

impl Cfg {
    /// Evaluates a predicate such as `feature = "a"`. Unknown options count as off.
    pub(crate) fn holds(&self, predicate: &str) -> bool {
        predicate.parse().is_ok_and(|tokens| self.evaluate_first(&tokens, &mut Vec::new()))
    }

    /// Returns the value of `#[path = "…"]` or of an active `#[cfg_attr(…, path = "…")]`.
    pub(crate) fn path_attribute(&self, attributes: &[Attribute]) -> Option<String> {
        for attribute in attributes {
            let active = match &attribute.meta {
                Meta::NameValue(pair) => split(&pair.to_token_stream()),
                Meta::List(list)
                    if list.path.is_ident("cfg_attr")
                        && self.evaluate_first(&list.tokens, &mut Vec::new()) =>
                {
                    split(&list.tokens).into_iter().skip(1).collect()
                }
                _ => continue,
            };
            for tokens in active {
                if let Some((name, Some(path))) = option(&tokens)
                    && name == "path"
                {
                    return Some(path);
                }
            }
        }
        None
    }

    /// Evaluates the first predicate of a list. Unknown options count as off and are added to
    /// `unknown`.
    fn evaluate_first(&self, list: &TokenStream, unknown: &mut Vec<String>) -> bool {
        split(list).first().is_none_or(|predicate| self.evaluate(predicate, unknown))
    }

    fn evaluate(&self, predicate: &[TokenTree], unknown: &mut Vec<String>) -> bool {
        if let [TokenTree::Ident(operator), TokenTree::Group(list)] = predicate
            && list.delimiter() == Delimiter::Parenthesis
        {
            let mut values =
                split(&list.stream()).into_iter().map(|operand| self.evaluate(&operand, unknown));
            return match &*operator.to_string() {
                "not" => !values.all(|value| value),
                "any" => values.any(|value| value),
                _ => values.all(|value| value),
            };
        }

        // rustc reports a malformed predicate.
        let Some((name, value)) = option(predicate) else { return true };
        let text = match (&self.features, &value) {
            (Features::Dependency(package), Some(value)) if name == "feature" => {
                feature(&format!("{package}/{value}"))
            }
            _ => spell(&name, value.as_deref()),
        };
        if let Some(is_set) = self.options.get(&text) {
            return *is_set;
        }
        if let Some(is_set) = self.reported(&name, value.as_deref()) {
            return is_set;
        }
        unknown.push(text);
        false
    }

    /// Returns the value of an option according to cargo, or `None` if cargo can't know it.
    fn reported(&self, name: &str, value: Option<&str>) -> Option<bool> {
        let variable = |kind, name| std::env::var(variable(kind, name)).ok();
        match (name, value) {
            ("true", None) => Some(true),
            ("false" | "test" | "doctest", None) => Some(false),
            ("feature", Some(feature)) => match self.features {
                Features::Reported => Some(variable("FEATURE", feature).is_some()),
                Features::Variables => variable("FEATURE", feature).map(|value| value != "0"),
                Features::Unknown | Features::Dependency(_) => None,
            },
            _ => {
                if let Some(set) = variable("CFG", name) {
                    let Some(value) = value else { return Some(true) };
                    return Some(set.split(',').any(|member| member == value));
                }
                if matches!(self.features, Features::Variables) && needs_a_build(name) {
                    return None;
                }
                let is_well_known =
                    name.starts_with("target_") || WELL_KNOWN.split(' ').any(|known| known == name);
                if is_well_known { Some(false) } else { None }
            }
        }
    }
}

/// Whether only a build knows an option: it depends on the profile, or on another property of the
/// target than its architecture, family and operating system.
fn needs_a_build(name: &str) -> bool {
    match name.strip_prefix("target_") {
        Some(key) => !["arch", "family", "os"].contains(&key),
        None => ["debug_assertions", "panic"].contains(&name),
    }
}

/// Normalises `name` or `name = "value"`. Returns `None` for any other text.
pub(crate) fn canonical(text: &str) -> Option<String> {
    let tokens: Vec<TokenTree> = text.parse::<TokenStream>().ok()?.into_iter().collect();
    option(&tokens).map(|(name, value)| spell(&name, value.as_deref()))
}

/// Returns the option of a feature.
pub(crate) fn feature(name: &str) -> String {
    spell("feature", Some(name))
}

/// Returns the name of cargo's variable for a `FEATURE` or a `CFG`.
pub(crate) fn variable(kind: &str, name: &str) -> String {
    format!("CARGO_{kind}_{}", name.to_uppercase().replace('-', "_"))
}

fn spell(name: &str, value: Option<&str>) -> String {
    value.map_or_else(|| name.to_owned(), |value| format!("{name} = {value:?}"))
}

/// Parses `name` or `name = "value"`.
fn option(tokens: &[TokenTree]) -> Option<(String, Option<String>)> {
    match tokens {
        [TokenTree::Ident(name)] => Some((name.to_string(), None)),
        [TokenTree::Ident(name), TokenTree::Punct(sign), value] if sign.as_char() == '=' => {
            let value: LitStr = syn::parse2(value.to_token_stream()).ok()?;
            Some((name.to_string(), Some(value.value())))
        }
        _ => None,
    }
}

/// Splits a list at its commas.
fn split(list: &TokenStream) -> Vec<Vec<TokenTree>> {
    let tokens: Vec<TokenTree> = list.clone().into_iter().collect();
    let parts =
        tokens.split(|token| matches!(token, TokenTree::Punct(punct) if punct.as_char() == ','));
    parts.filter(|part| !part.is_empty()).map(<[_]>::to_vec).collect()
}

/// Returns the attributes of an item, if it is of a kind that the generator reads.
pub(crate) fn attributes_of(item: &mut Item) -> Option<&mut Vec<Attribute>> {
    Some(match item {
        Item::Const(item) => &mut item.attrs,
        Item::Enum(item) => &mut item.attrs,
        Item::ExternCrate(item) => &mut item.attrs,
        Item::Fn(item) => &mut item.attrs,
        Item::Impl(item) => &mut item.attrs,
        Item::Macro(item) => &mut item.attrs,
        Item::Mod(item) => &mut item.attrs,
        Item::Struct(item) => &mut item.attrs,
        Item::Trait(item) => &mut item.attrs,
        Item::Type(item) => &mut item.attrs,
        Item::Union(item) => &mut item.attrs,
        Item::Use(item) => &mut item.attrs,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kept(attribute: &str) -> bool {
        let Ok(item) = syn::parse_str::<syn::ItemMod>(&format!("{attribute} mod m {{}}")) else {
            panic!()
        };
        hold(&item.attrs)
    }

    #[test]
    fn predicates_are_evaluated() {
        assert!(kept("#[derive(Debug)]"));
        assert!(!kept("#[cfg(test)]"));
        assert!(!kept("#[cfg(any())]") && kept("#[cfg(all())]"));
        assert!(!kept("#[cfg(false)]") && kept("#[cfg(true)]"));
        assert!(kept("#[cfg(not(test))]"));
        assert!(!kept("#[cfg(feature = \"surely-not-there\")]"));
        assert!(kept("#[cfg(not(feature = \"surely-not-there\"))]"));
        assert!(!kept("#[cfg(all(not(test), test))]"));
        assert!(kept("#[cfg(any(not(test), test))]"));
    }
}
