//! Parser for the attributes of serde and `serde_with`.

use proc_macro2::Span;
use syn::meta::ParseNestedMeta;
use syn::spanned::Spanned;
use syn::{Attribute, LitStr, Token};

use crate::model::closest;
use crate::parse::finding::Finding;

/// The kind of item that a serde attribute is applied to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum On {
    /// A struct or an enum.
    Container,
    /// A variant of an enum.
    Variant,
    /// A field.
    Field,
}

/// The serde attributes of a struct, enum, field or variant.
#[derive(std::default::Default)]
pub(crate) struct SerdeAttributes {
    pub(crate) rename: Option<String>,
    pub(crate) rename_all: Option<RenameRule>,
    pub(crate) rename_all_fields: Option<RenameRule>,
    pub(crate) aliases: Vec<String>,
    pub(crate) default: Option<Default>,
    pub(crate) deny_unknown_fields: Option<Span>,
    pub(crate) skip_serializing: Option<Span>,
    pub(crate) skip_deserializing: Option<Span>,
    pub(crate) skip_serializing_if: Option<Span>,
    pub(crate) flatten: Option<Span>,
    pub(crate) tag: Option<(String, Span)>,
    pub(crate) content: Option<(String, Span)>,
    pub(crate) untagged: bool,
    pub(crate) transparent: bool,
    pub(crate) other: bool,
    /// The module path in `with`.
    pub(crate) with: Option<String>,
    /// The module, function or adapter that replaces the serializer, or else the deserializer.
    pub(crate) format: Option<String>,
    /// Span of the attribute that replaces the serializer.
    pub(crate) serializer: Option<Span>,
    /// Span of the attribute that replaces the deserializer.
    pub(crate) deserializer: Option<Span>,
    /// Whether `serde_as` replaces the serializer or the deserializer.
    pub(crate) has_adapter: bool,
    /// Whether `serde_as` adds `default`, as it does for `as = "Option<…>"`.
    pub(crate) implied_default: bool,
    /// Span of `#[skip_serializing_none]`.
    pub(crate) skip_none: Option<Span>,
    /// The type named by `from` or `try_from`; the flag is true for `try_from`.
    pub(crate) from: Option<(LitStr, bool)>,
    pub(crate) into: Option<LitStr>,
}

/// The source of the value that `#[serde(default)]` gives a missing field.
#[derive(Clone)]
pub(crate) enum Default {
    /// The type's own default.
    Type,
    /// The result of a function.
    Function(LitStr),
}

impl SerdeAttributes {
    /// Returns the span of a custom serializer or deserializer.
    pub(crate) fn custom_format(&self) -> Option<Span> {
        self.serializer.or(self.deserializer)
    }

    /// Whether serde skips the item both when serializing and when deserializing.
    pub(crate) fn skips(&self) -> bool {
        self.skip_serializing.is_some() && self.skip_deserializing.is_some()
    }
}

/// A case conversion selected by `#[serde(rename_all = "…")]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RenameRule {
    Lower,
    Upper,
    Pascal,
    Camel,
    Snake,
    ScreamingSnake,
    Kebab,
    ScreamingKebab,
}

impl RenameRule {
    fn parse(text: &str) -> Option<Self> {
        Some(match text {
            "lowercase" => Self::Lower,
            "UPPERCASE" => Self::Upper,
            "PascalCase" => Self::Pascal,
            "camelCase" => Self::Camel,
            "snake_case" => Self::Snake,
            "SCREAMING_SNAKE_CASE" => Self::ScreamingSnake,
            "kebab-case" => Self::Kebab,
            "SCREAMING-KEBAB-CASE" => Self::ScreamingKebab,
            _ => return None,
        })
    }

    /// Converts a field's `snake_case` Rust name to its name on the wire.
    pub(crate) fn field(self, name: &str) -> String {
        match self {
            Self::Lower | Self::Snake => name.to_owned(),
            Self::Upper | Self::ScreamingSnake => name.to_ascii_uppercase(),
            Self::Pascal => pascal(name),
            Self::Camel => lower_first(&pascal(name)),
            Self::Kebab => name.replace('_', "-"),
            Self::ScreamingKebab => name.to_ascii_uppercase().replace('_', "-"),
        }
    }

    /// Converts a variant's `PascalCase` Rust name to its name on the wire.
    pub(crate) fn variant(self, name: &str) -> String {
        match self {
            Self::Pascal => name.to_owned(),
            Self::Lower => name.to_ascii_lowercase(),
            Self::Upper => name.to_ascii_uppercase(),
            Self::Camel => lower_first(name),
            Self::Snake => snake(name),
            Self::ScreamingSnake => snake(name).to_ascii_uppercase(),
            Self::Kebab => snake(name).replace('_', "-"),
            Self::ScreamingKebab => snake(name).to_ascii_uppercase().replace('_', "-"),
        }
    }
}

/// Converts to Pascal case like serde, which capitalizes only ASCII letters.
fn pascal(name: &str) -> String {
    let mut out = String::new();
    for word in name.split('_') {
        let mut chars = word.chars();
        let Some(first) = chars.next() else { continue };
        out.push(first.to_ascii_uppercase());
        out.push_str(chars.as_str());
    }
    out
}

fn lower_first(name: &str) -> String {
    let mut chars = name.chars();
    let Some(first) = chars.next() else { return String::new() };
    format!("{}{}", first.to_ascii_lowercase(), chars.as_str())
}

fn snake(name: &str) -> String {
    let mut out = String::new();
    for (i, c) in name.char_indices() {
        if i > 0 && c.is_uppercase() {
            out.push('_');
        }
        out.push(c.to_ascii_lowercase());
    }
    out
}

/// The supported attributes, for spelling suggestions.
const KNOWN: [&str; 26] = [
    "alias",
    "borrow",
    "bound",
    "content",
    "crate",
    "default",
    "deny_unknown_fields",
    "deserialize_with",
    "expecting",
    "flatten",
    "from",
    "into",
    "other",
    "rename",
    "rename_all",
    "rename_all_fields",
    "serialize_with",
    "skip",
    "skip_deserializing",
    "skip_serializing",
    "skip_serializing_if",
    "tag",
    "transparent",
    "try_from",
    "untagged",
    "with",
];

/// Parses serde attributes and reports those whose effect the document cannot describe.
pub(crate) fn read(
    attributes: &[Attribute],
    on: On,
    findings: &mut Vec<Finding>,
) -> SerdeAttributes {
    let mut read = SerdeAttributes::default();
    for attribute in attributes {
        if !attribute.path().is_ident("serde") {
            read_extension(attribute, on, &mut read, findings);
            continue;
        }
        // Serde reports syntax errors itself.
        let _ = attribute.parse_nested_meta(|meta| read_one(&meta, on, &mut read, findings));
    }
    read
}

/// Parses an attribute of `serde_with` or a similar crate, which expands to serde attributes.
fn read_extension(
    attribute: &Attribute,
    on: On,
    read: &mut SerdeAttributes,
    findings: &mut Vec<Finding>,
) {
    let Some(last) = attribute.path().segments.last() else { return };
    let name = last.ident.to_string();
    let span = last.ident.span();
    match (&*name, on) {
        ("serde_as", On::Container) => {}
        ("serde_as", On::Field) => read_serde_as(attribute, span, read),
        ("skip_serializing_none", On::Container) => read.skip_none = Some(span),
        _ if name.starts_with("serde_") || (name == "apply" && mentions_serde(attribute)) => {
            let message =
                format!("`#[{name}]` isn't supported here: its effect on serde is unknown");
            let help = "write the `#[serde(…)]` attributes on the fields themselves";
            findings.push(Finding::new(span, message, "").with_help(help).into_warning());
        }
        _ => {}
    }
}

/// Parses `#[serde_as(…)]` on a field. `span` is that of the attribute's name.
fn read_serde_as(attribute: &Attribute, span: Span, read: &mut SerdeAttributes) {
    let mut no_default = false;
    // `serde_with` reports syntax errors itself.
    let _ = attribute.parse_nested_meta(|meta| {
        if meta.path.is_ident("no_default") {
            no_default = true;
            return skip_value(&meta);
        }
        let adapter = meta.value()?.parse::<LitStr>()?.value();
        let outer = adapter.split('<').next().unwrap_or_default().trim();
        // `_` stands for the type's own format.
        if outer == "_" {
            return Ok(());
        }

        let serializes = !meta.path.is_ident("deserialize_as");
        let deserializes = !meta.path.is_ident("serialize_as");
        read.has_adapter = true;
        if serializes {
            read.format = Some(adapter.clone());
            read.serializer = Some(span);
        }
        if deserializes {
            read.format.get_or_insert_with(|| adapter.clone());
            read.deserializer = Some(span);
            read.implied_default = outer.rsplit("::").next() == Some("Option");
        }
        Ok(())
    });
    if no_default {
        read.implied_default = false;
    }
}

fn mentions_serde(attribute: &Attribute) -> bool {
    quote::quote!(#attribute).to_string().contains("serde")
}

/// Parses one option of `#[serde(…)]`.
fn read_one(
    meta: &ParseNestedMeta<'_>,
    on: On,
    read: &mut SerdeAttributes,
    findings: &mut Vec<Finding>,
) -> syn::Result<()> {
    let name = meta.path.get_ident().map_or_default(ToString::to_string);
    let span = meta.path.span();
    let rule = |text: Option<String>| text.as_deref().and_then(RenameRule::parse);
    match (&*name, on) {
        ("rename", _) => read.rename = text(meta, findings)?,
        ("rename_all", On::Container | On::Variant) => {
            read.rename_all = rule(text(meta, findings)?);
        }
        ("rename_all_fields", On::Container) => {
            read.rename_all_fields = rule(text(meta, findings)?);
        }
        ("alias", On::Field | On::Variant) => read.aliases.extend(text(meta, findings)?),
        ("default", On::Container | On::Field) => {
            read.default = Some(if meta.input.peek(Token![=]) {
                Default::Function(meta.value()?.parse()?)
            } else {
                Default::Type
            });
        }
        ("deny_unknown_fields", On::Container) => read.deny_unknown_fields = Some(span),
        ("skip_serializing", On::Field | On::Variant) => read.skip_serializing = Some(span),
        ("skip_deserializing", On::Field | On::Variant) => read.skip_deserializing = Some(span),
        ("skip", On::Field | On::Variant) => {
            read.skip_serializing = Some(span);
            read.skip_deserializing = Some(span);
        }
        ("skip_serializing_if", On::Field) => {
            read.skip_serializing_if = Some(span);
            skip_value(meta)?;
        }
        ("flatten", On::Field) => read.flatten = Some(span),
        ("tag", On::Container) => read.tag = text(meta, findings)?.map(|text| (text, span)),
        ("content", On::Container) => {
            read.content = text(meta, findings)?.map(|text| (text, span));
        }
        ("untagged", On::Container | On::Variant) => read.untagged = true,
        ("transparent", On::Container) => read.transparent = true,
        ("other", On::Variant) => read.other = true,
        ("with", On::Field) => {
            read.with = text(meta, findings)?;
            read.format.clone_from(&read.with);
            read.serializer = Some(span);
            read.deserializer = Some(span);
        }
        ("serialize_with", On::Field) => {
            read.serializer = Some(span);
            read.format = text(meta, findings)?;
        }
        ("deserialize_with", On::Field) => {
            read.deserializer = Some(span);
            read.format = read.format.take().or(text(meta, findings)?);
        }
        ("from" | "try_from", On::Container) => {
            read.from = Some((meta.value()?.parse()?, name == "try_from"));
        }
        ("into", On::Container) => read.into = Some(meta.value()?.parse()?),
        // These do not affect the wire format.
        ("bound" | "borrow" | "crate" | "expecting", _) => skip_value(meta)?,
        _ => {
            refuse(span, &name, on, findings);
            skip_value(meta)?;
        }
    }
    Ok(())
}

/// Parses `= "text"` or `(serialize = "text", deserialize = "text")`. The second form is reported
/// as an error unless both directions have the same text.
fn text(meta: &ParseNestedMeta<'_>, findings: &mut Vec<Finding>) -> syn::Result<Option<String>> {
    if meta.input.peek(Token![=]) {
        return Ok(Some(meta.value()?.parse::<LitStr>()?.value()));
    }
    let mut names = Vec::new();
    meta.parse_nested_meta(|meta| {
        names.push(meta.value()?.parse::<LitStr>()?.value());
        Ok(())
    })?;
    if let [one, other] = &names[..]
        && one == other
    {
        return Ok(names.pop());
    }
    findings.push(
        Finding::new(
            meta.path.span(),
            "different names for serializing and deserializing aren't supported",
            "",
        )
        .with_help("give one name for both directions"),
    );
    Ok(None)
}

fn skip_value(meta: &ParseNestedMeta<'_>) -> syn::Result<()> {
    if meta.input.peek(Token![=]) {
        meta.value()?.parse::<syn::Expr>()?;
    } else if meta.input.peek(syn::token::Paren) {
        let content;
        syn::parenthesized!(content in meta.input);
        content.parse::<proc_macro2::TokenStream>()?;
    }
    Ok(())
}

fn refuse(span: Span, name: &str, on: On, findings: &mut Vec<Finding>) {
    let place = match on {
        On::Container => "a type of the service",
        On::Variant => "a variant",
        On::Field => "a field",
    };
    let help = match closest(name, KNOWN) {
        Some(suggestion) if suggestion != name => format!("did you mean `{suggestion}`?"),
        _ => "the document can't describe its effect; declare a type that matches the wire format"
            .into(),
    };
    findings.push(
        Finding::new(span, format!("`#[serde({name})]` isn't supported on {place}"), "")
            .with_help(help),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    // The expected values are the output of serde_derive 1.0.229.
    #[test]
    fn names_follow_the_rules_of_serde() {
        for (rule, field, variant) in [
            ("lowercase", "page_no", "veryold"),
            ("UPPERCASE", "PAGE_NO", "VERYOLD"),
            ("PascalCase", "PageNo", "VeryOld"),
            ("camelCase", "pageNo", "veryOld"),
            ("snake_case", "page_no", "very_old"),
            ("SCREAMING_SNAKE_CASE", "PAGE_NO", "VERY_OLD"),
            ("kebab-case", "page-no", "very-old"),
            ("SCREAMING-KEBAB-CASE", "PAGE-NO", "VERY-OLD"),
        ] {
            let Some(rule) = RenameRule::parse(rule) else { panic!("{rule}") };
            assert_eq!(rule.field("page_no"), field);
            assert_eq!(rule.variant("VeryOld"), variant);
        }
    }
}
