//! Parser for `#[body(…)]`.

use syn::{Attribute, Expr, ExprLit, Lit, Meta};

use crate::model::names::is_token;
use crate::parse::finding::Finding;

/// The arguments of `#[body(bytes, media_type = "image/png")]`.
pub(crate) struct BodySyntax {
    /// `body` for JSON, `text` or `bytes`.
    pub(crate) kind: &'static str,
    /// The declared media types; empty for the default of the kind.
    pub(crate) media_types: Vec<String>,
}

/// Parses `#[body]` with an optional kind and optional media types.
pub(crate) fn read(attribute: &Attribute) -> Result<BodySyntax, Finding> {
    let mut kind = None;
    let mut values = Vec::new();
    let parsed = attribute.parse_nested_meta(|meta| {
        match meta.path.get_ident().map(ToString::to_string).as_deref() {
            Some("json") if kind.is_none() => kind = Some("body"),
            Some("text") if kind.is_none() => kind = Some("text"),
            Some("bytes") if kind.is_none() => kind = Some("bytes"),
            Some("media_type") => match meta.value()?.parse()? {
                Expr::Array(list) if !list.elems.is_empty() => values.extend(list.elems),
                value => values.push(value),
            },
            _ => return Err(meta.error("unknown argument")),
        }
        Ok(())
    });
    if parsed.is_err() && !matches!(attribute.meta, Meta::Path(_)) {
        let message = "`#[body]` takes `json`, `text` or `bytes`, and `media_type = \"…\"`";
        return Err(Finding::over(attribute, message, "").with_help(
            "write `#[body]` for JSON, `#[body(text)]` for a `String` or `#[body(bytes)]` for a `Bytes`",
        ));
    }
    let media_types = values.iter().map(media_type).collect::<Result<_, _>>()?;
    Ok(BodySyntax { kind: kind.unwrap_or("body"), media_types })
}

fn media_type(value: &Expr) -> Result<String, Finding> {
    match value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) if is_media_type(&text.value()) => {
            Ok(text.value())
        }
        _ => Err(Finding::over(value, "this isn't a media type", "")
            .with_help("write a type and a subtype in quotes: `media_type = \"text/csv\"`")),
    }
}

/// Whether the text is a media type or range with optional parameters (RFC 9110 §8.3.1).
fn is_media_type(text: &str) -> bool {
    let essence = text.split(';').next().unwrap_or_default().trim_end();
    let is_name = |name: &str| !name.is_empty() && is_token(name) && !name.contains('*');
    let is_valid = match essence.split_once('/') {
        Some((kind, "*")) => kind == "*" || is_name(kind),
        Some((kind, subtype)) => is_name(kind) && is_name(subtype),
        None => false,
    };
    is_valid && text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic())
}
