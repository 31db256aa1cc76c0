//! Parses `#[expose]`.

use syn::{Attribute, Meta};

use crate::model::Exposure;
use crate::parse::finding::Finding;

pub(super) fn read(attribute: &Attribute) -> Result<Exposure, Finding> {
    match &attribute.meta {
        Meta::Path(_) => Ok(Exposure::Public),
        Meta::List(list) if list.tokens.to_string() == "false" => Ok(Exposure::Private),
        Meta::List(list) if list.tokens.to_string() == "mcp" => Ok(Exposure::WithTools),
        _ => Err(Finding::over(attribute, "`#[expose]` doesn't take this argument", "")
            .with_help("write `#[expose]`, `#[expose(false)]` or `#[expose(mcp)]`")),
    }
}
