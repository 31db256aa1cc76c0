//! The values that the builder collects, and their validation.

use std::path::{Path, PathBuf};

use quote::ToTokens;
use syn::parse::Parser;
use syn::punctuated::Punctuated;
use syn::{Attribute, Token};

use crate::emit::{self, Products};
use crate::error::Error;
use crate::model::{Service, Type, closest};
use crate::parse::Options;
use crate::parse::cfg::{self, Cfg};

/// Derives that need every field to implement the trait.
const STRUCTURAL_DERIVES: [&str; 9] =
    ["Copy", "Default", "Deserialize", "Eq", "Hash", "Ord", "PartialEq", "PartialOrd", "Serialize"];

/// All options of the builder. Its methods document them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Settings {
    pub(crate) products: Products,
    pub(crate) options: Options,
    pub(crate) out_dir: Option<PathBuf>,
    pub(crate) typescript: Option<PathBuf>,
    pub(crate) proto: Option<PathBuf>,
    pub(crate) root: Option<PathBuf>,
    pub(crate) module: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) errors: Option<bool>,
    pub(crate) cfg: Vec<(String, bool)>,
    pub(crate) harmless_macros: Vec<String>,
    pub(crate) compatible_with: Option<PathBuf>,
    /// The folder of the service's package, if this is not that package's own build.
    pub(crate) package: Option<PathBuf>,
}

impl Settings {
    /// Whether the service's own package is built. Otherwise a tool reads it from outside.
    pub(super) fn is_own_build(&self) -> bool {
        self.package.is_none()
    }

    /// Returns the path of the `.proto` file, if this run must keep it up to date.
    pub(super) fn proto_to_write(&self) -> Option<&Path> {
        if self.products.server && self.is_own_build() { self.proto.as_deref() } else { None }
    }

    /// Checks the options that don't depend on the service.
    pub(super) fn check(&self) -> Result<(), Error> {
        if self.products.yaml && !self.products.openapi {
            return Err(Error::YamlWithoutDocument);
        }
        if cfg!(not(feature = "grpc")) && self.proto_to_write().is_some() {
            return Err(Error::option(
                "`.proto(…)` needs a feature; run `cargo add doudou-rt --features grpc`".to_owned(),
            ));
        }
        let is_plain =
            |character: char| character.is_alphanumeric() || character == '_' || character == '-';
        match &self.name {
            Some(name) if name.is_empty() || !name.chars().all(is_plain) => Err(Error::option(
                format!("`.name({name:?})` is invalid: use letters, digits, `_` and `-`"),
            )),
            _ => Ok(()),
        }
    }

    pub(crate) fn checked_cfg(&self) -> Result<Cfg, Error> {
        let options = self.cfg.iter().map(|(option, on)| match cfg::canonical(option) {
            Some(option) => Ok((option, *on)),
            None => Err(Error::option(format!(
                "`{option}` is not a cfg option: pass `name` or `name = \"value\"` to `.cfg(…)`"
            ))),
        });
        Ok(Cfg { options: options.collect::<Result<_, _>>()?, ..Cfg::default() })
    }

    /// Returns the products with validated type attributes.
    pub(super) fn checked_products(&self, service: &Service) -> Result<Products, Error> {
        let mut products = self.products.clone();
        let generated = emit::generated_types(service, &products);
        for (name, attributes) in &mut products.attributes {
            if !generated.contains(name) {
                let meant = closest(name, generated.iter().map(|name| &**name)).map(str::to_owned);
                return Err(Error::NoSuchType { name: name.clone(), generated, meant });
            }
            for attribute in attributes {
                *attribute = checked_attribute(attribute, name, service)?;
            }
        }
        Ok(products)
    }
}

/// Validates attributes for the generated type `name`. Removes the derives `Debug` and `Clone`,
/// because every generated type implements both.
fn checked_attribute(text: &str, name: &str, service: &Service) -> Result<String, Error> {
    let mut attributes = parse_attributes(text).map_err(|_| not_an_attribute(text))?;
    let mut changed = false;
    for attribute in attributes.iter_mut().filter(|attribute| attribute.path().is_ident("derive")) {
        let derives = attribute
            .parse_args_with(Punctuated::<syn::Path, Token![,]>::parse_terminated)
            .map_err(|error| {
                Error::option(format!("`{text}` is not a list of derives: {error}"))
            })?;
        let mut kept = Vec::new();
        for path in &derives {
            let derive = path.segments.last().map_or_default(|segment| segment.ident.to_string());
            if !can_derive(&derive, name, service) {
                return Err(Error::option(format!(
                    "`{name}` can't derive `{derive}` because its fields don't implement it: \
                     remove it from `.type_attribute(…)` and write the `impl` in your crate"
                )));
            }
            if derive == "Debug" || derive == "Clone" {
                changed = true;
            } else {
                kept.push(path);
            }
        }
        *attribute = syn::parse_quote!(#[derive(#(#kept),*)]);
    }
    if !changed {
        return Ok(text.to_owned());
    }

    let mut rewritten = String::new();
    for attribute in &attributes {
        let is_empty = matches!(&attribute.meta, syn::Meta::List(list) if list.tokens.is_empty());
        if !is_empty {
            rewritten += &format!("#[{}]\n", attribute.meta.to_token_stream());
        }
    }
    Ok(rewritten)
}

fn parse_attributes(text: &str) -> syn::Result<Vec<Attribute>> {
    Attribute::parse_outer.parse_str(text)
}

/// Returns the error for a text that isn't an attribute. If only the `#[…]` around the text is
/// wrong, the message has the corrected attribute.
fn not_an_attribute(text: &str) -> Error {
    let inner = text.trim().trim_start_matches(['#', '!', '[']).trim_end_matches(']');
    let corrected = format!("#[{inner}]");
    let example =
        if parse_attributes(&corrected).is_ok() { corrected.as_str() } else { "#[name(…)]" };
    Error::option(format!("`{text}` is not an attribute: write `{example}`"))
}

/// Whether the fields of the generated type `name` support a derive.
fn can_derive(derive: &str, name: &str, service: &Service) -> bool {
    let mut outputs = service.methods.iter().filter_map(|method| method.output.as_ref());
    match name.strip_prefix(&service.name) {
        // The server holds only `Arc`s of its type parameters.
        Some("Server") => derive != "Copy",
        // This mock has no fields.
        Some("Mock") if outputs.all(|output| output.ty == Type::Download) => true,
        _ => !STRUCTURAL_DERIVES.contains(&derive),
    }
}
