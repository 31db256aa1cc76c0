//! Expands the macros in documentation, and warns of the macros whose effect is unknown.

use std::path::Path;

use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::{Attribute, Expr, ExprLit, Item, Lit, LitStr, Meta, Token};

use super::tree::Modules;
use crate::diagnostics::Diagnostic;
use crate::parse::inspect::{attribute_macros, last_name, words};
use crate::source::Span;

impl Modules {
    /// Replaces each macro in `#[doc = …]` with its text. Returns warnings for the unknown ones.
    pub(super) fn expand_docs(&mut self, list: &mut [Attribute], file: usize) -> Vec<Diagnostic> {
        let mut warnings = Vec::new();
        for attribute in list {
            let Meta::NameValue(pair) = &mut attribute.meta else { continue };
            if !matches!(pair.value, Expr::Macro(_)) || !pair.path.is_ident("doc") {
                continue;
            }
            let span = pair.value.span();
            if let Some(text) = self.text_of(&pair.value, file) {
                let lit = Lit::Str(LitStr::new(text.trim_end(), span));
                pair.value = Expr::Lit(ExprLit { attrs: Vec::new(), lit });
            } else {
                let message = "the generator can't read this documentation, and leaves it out";
                let warning = Diagnostic::warning(message, Span::new(file, span.byte_range()), "");
                warnings.push(
                    warning.with_help("write a comment, or `include_str!` of an existing file"),
                );
            }
        }
        warnings
    }

    /// Evaluates a literal, or a call of `concat!`, `env!`, `include_str!` or `stringify!`, that is
    /// written in `file`.
    fn text_of(&mut self, expression: &Expr, file: usize) -> Option<String> {
        let call = match expression {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => return Some(text.value()),
            Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => {
                return Some(number.base10_digits().into());
            }
            Expr::Macro(call) => &call.mac,
            _ => return None,
        };
        let name = last_name(&call.path);
        if name == "stringify" {
            return call.tokens.span().source_text();
        }

        let arguments =
            call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated).ok()?;
        let mut text = String::new();
        for argument in &arguments {
            text += &self.text_of(argument, file)?;
        }

        let folder = std::path::absolute(self.sources.path(file)?).ok()?.parent()?.to_owned();
        match &*name {
            "concat" => Some(text),
            "env" => cargo_variable(&text, &folder),
            "include_str" => {
                let path = folder.join(text);
                self.sources.watch(&path);
                Some(std::fs::read_to_string(path).ok()?.trim_start_matches('\u{feff}').to_owned())
            }
            _ => None,
        }
    }
}

/// Returns the value of `CARGO_MANIFEST_DIR` or of a `CARGO_PKG_…` variable for a source file in
/// `folder`. Returns `None` for other variables.
fn cargo_variable(name: &str, folder: &Path) -> Option<String> {
    let package = folder.ancestors().find(|folder| folder.join("Cargo.toml").is_file())?;
    if name == "CARGO_MANIFEST_DIR" {
        return package.to_str().map(str::to_owned);
    }
    if !name.starts_with("CARGO_PKG_") {
        return None;
    }
    // The variables of this process describe only the package that is being built.
    let is_being_built = std::env::var_os("CARGO_MANIFEST_DIR")? == package.as_os_str();
    if is_being_built { std::env::var(name).ok() } else { None }
}

/// Returns the paths of an item's macros that [`unread`] warns of.
fn unread_macros(item: &Item, for_tables: bool) -> Vec<&syn::Path> {
    let derives: &[&str] = if for_tables { &["Table"] } else { &["Serialize", "Deserialize"] };
    let has_derive = |tokens| words(&tokens).iter().any(|word| derives.contains(&&**word));
    match item {
        Item::Struct(syn::ItemStruct { attrs, .. }) | Item::Enum(syn::ItemEnum { attrs, .. })
            if attribute_macros(attrs).next().is_some()
                && has_derive(quote::quote!(#(#attrs)*)) =>
        {
            attribute_macros(attrs).map(Attribute::path).collect()
        }
        Item::Macro(item)
            if for_tables
                && (item.mac.path.is_ident("include") || has_derive(item.mac.tokens.clone())) =>
        {
            vec![&item.mac.path]
        }
        _ => Vec::new(),
    }
}

/// Warns of the macros that may change a serialized type, or declare or change a table.
pub(super) fn unread(item: &Item, file: usize, for_tables: bool) -> Vec<Diagnostic> {
    let subject = if for_tables { "tables" } else { "wire format" };
    let mut warnings = Vec::new();
    for path in unread_macros(item, for_tables) {
        let name = last_name(path);
        let message =
            format!("macros aren't expanded: the effect of `{name}` on the {subject} is unknown");
        let help = match item {
            Item::Macro(_) => "write the structs of tables without a macro".to_owned(),
            _ if for_tables => {
                "write its result in its place; if it changes no field, move it below the derives"
                    .to_owned()
            }
            _ => format!(
                "write its result in its place; if it changes no field, {}",
                harmless(&name)
            ),
        };
        let span = Span::new(file, path.span().byte_range());
        warnings.push(Diagnostic::warning(message, span, "").with_help(help).of_macro(&name));
    }
    warnings
}

/// Returns the advice that silences the warnings about a macro.
pub(in crate::parse) fn harmless(name: &str) -> String {
    format!("add `.harmless_macro({name:?})` in build.rs")
}
