//! Writes `types.rs`.

use std::collections::BTreeSet;

use heck::ToSnakeCase;

use super::fields::{Written, attribute, renamed};
use super::{GeneratedFile, Part, Writer, mentions, tolerant, with_declarations};
use crate::import::envelope::code_literal;
use crate::import::model::{BYTES, Definition, Kind, Variant};
use crate::import::modules::Modules;

const TITLE: &str = "The types of the API's requests, responses and errors.";

const IMPORTS: &[(&str, &str)] = &[
    ("BTreeMap<", "std::collections::BTreeMap"),
    ("Maybe<", "doudou_rt::Maybe"),
    ("Serialize, Deserialize", "serde::{Deserialize, Serialize}"),
    ("Serialize_repr", "serde_repr::{Deserialize_repr, Serialize_repr}"),
];

impl Writer<'_> {
    /// Returns all types as one file.
    pub(in crate::import) fn types(&self) -> GeneratedFile {
        self.some_types(&self.usage.used, TITLE, &[])
    }

    /// Returns the files of the types by their paths: `types.rs`, and one for each module that has
    /// types of its own.
    pub(in crate::import) fn type_files(&self, modules: &Modules) -> Vec<(String, String)> {
        let mut shared = self.usage.used.clone();
        let mut files = Vec::new();
        let mut declarations = String::new();
        for (module, ids) in modules.types(self.api) {
            let title = format!("The types that only the operations of `{module}` use.");
            files.push((format!("src/types/{module}.rs"), self.module_types(&title, &ids)));
            declarations.extend(["mod ", module, ";\npub use ", module, "::*;\n"]);
            shared.retain(|id| !ids.contains(id));
        }
        let root = self.some_types(&shared, TITLE, &[]).text;
        files.push(("src/types.rs".to_owned(), with_declarations(&root, &declarations)));
        files
    }

    /// Returns the file with a module's own types.
    pub(super) fn module_types(&self, title: &str, ids: &BTreeSet<usize>) -> String {
        let mut parts = ids.iter().flat_map(|id| self.api.types[*id].field_types());
        let uses_shared = parts.any(|id| !ids.contains(&id));
        let mut imports = Vec::new();
        if uses_shared {
            // Every type has the pattern `pub`, so this import is always written.
            imports.push(("pub", "super::*"));
        }
        self.some_types(ids, title, &imports).text
    }

    /// Returns a file with these types. `more` are possible imports beside [`IMPORTS`].
    fn some_types(
        &self,
        ids: &BTreeSet<usize>,
        title: &str,
        more: &[(&str, &str)],
    ) -> GeneratedFile {
        let mut source = GeneratedFile::default();
        let mut ids: Vec<_> = ids.iter().collect();
        ids.sort_by_key(|id| &self.api.types[**id].name);
        for id in ids {
            self.definition(*id, &mut source);
        }

        let mut imports = [IMPORTS, more].concat();
        if !mentions(&source.text, "Serialize, Deserialize") {
            imports.push(("Serialize)", "serde::Serialize"));
        }
        if self.is_tolerant {
            imports.push(("imported::", "doudou_rt::imported"));
        }
        source.finish(title, &imports)
    }

    /// Writes a type, its aliases, and the functions that return the defaults of its fields.
    fn definition(&self, id: usize, source: &mut GeneratedFile) {
        let ty @ Definition { name, kind, variants, .. } = &self.api.types[id];
        source.start(Part::Type(id));
        source.line(0, "");
        if *kind == Kind::Any {
            source.head(0, &ty.docs, &[]);
            return source.line(0, format!("pub type {name} = serde_json::Value;"));
        }

        let is_struct =
            matches!(kind, Kind::Struct { .. } | Kind::Newtype | Kind::Tuple | Kind::Reply);
        let rule = if self.has_values_in_macro(ty) { "" } else { rename_rule(ty) };
        let mut written: Vec<Vec<Written>> = Vec::new();
        for variant in variants {
            // The rule of an enum renames its variants, and not their fields.
            let (variant_name, rule) = if is_struct { ("", rule) } else { (&*variant.name, "") };
            let fields = variant.fields.iter();
            written.push(
                fields.map(|field| self.field(field, Some(id), variant_name, rule)).collect(),
            );
        }

        source.head(0, &ty.docs, &self.attributes(id, rule, &written));
        if is_struct {
            self.members(id, 0, &format!("pub struct {name}"), 0, &written[0], source);
        } else {
            self.enumeration(id, rule, &written, source);
        }

        if self.is_tolerant {
            for alias in &ty.aliases {
                source.line(0, format!("#[doc(hidden)]\npub type {alias} = {name};"));
            }
        }
        for field in written.iter().flatten() {
            if let Some(function) = &field.function {
                source.line(0, function);
            }
        }
    }

    /// Whether the values of an enum are listed in the macro that implements serde for it, instead
    /// of in attributes or discriminants.
    fn has_values_in_macro(&self, ty: &Definition) -> bool {
        matches!(ty.kind, Kind::Strings | Kind::Numbers) && self.unknown_variant(ty).is_some()
    }

    /// Writes an enum after its attributes. `rule` is its `rename_all`, and `written` has the
    /// fields of each variant.
    fn enumeration(
        &self,
        id: usize,
        rule: &str,
        written: &[Vec<Written>],
        source: &mut GeneratedFile,
    ) {
        let ty @ Definition { name, kind, variants, .. } = &self.api.types[id];
        let has_values_in_macro = self.has_values_in_macro(ty);
        source.line(0, format!("pub enum {name} {{"));
        for (index, variant) in variants.iter().enumerate() {
            source.start(Part::Variant { id, variant: index });
            let attributes = if has_values_in_macro {
                Vec::new()
            } else {
                variant_attributes(kind, variant, rule)
            };
            source.head(1, &variant.docs, &attributes);
            if *kind == Kind::Numbers && !has_values_in_macro {
                source.line(1, format!("{} = {},", variant.name, variant.wire));
            } else if variant.fields.is_empty() {
                source.line(1, format!("{},", variant.name));
            } else {
                self.members(id, index, &variant.name, 1, &written[index], source);
            }
        }

        if *kind == Kind::Errors && self.is_service() {
            source.head(
                1,
                "Any other error, from `?`. A missing row is a 404, a duplicate a 409, and an\n\
                 error without a status a logged 500.",
                &["error(transparent)".into()],
            );
            source.line(1, "Internal(#[from_any] doudou_rt::Error),");
        }
        match self.unknown_variant(ty) {
            Some(unknown) => tolerant::finish_enum(ty, &unknown, source),
            None => source.line(0, "}"),
        }
    }

    /// Writes the fields of a struct at depth 0, or of a variant at depth 1.
    fn members(
        &self,
        id: usize,
        variant: usize,
        head: &str,
        depth: usize,
        written: &[Written],
        source: &mut GeneratedFile,
    ) {
        let fields = &self.api.types[id].variants[variant].fields;
        let (visibility, after_tuple, after_braces) =
            if depth == 0 { ("pub ", ";", "") } else { ("", ",", ",") };
        let is_tuple = fields.first().is_some_and(|field| field.name.is_empty());
        if is_tuple {
            source.text.extend([&"    ".repeat(depth), head, "("]);
            for (position, Written { ty, attributes, .. }) in written.iter().enumerate() {
                if position > 0 {
                    source.text += ", ";
                }
                source.start(Part::Field { id, variant, position });
                source.text.extend(attributes.iter().flat_map(|attribute| ["#[", attribute, "] "]));
                source.text.extend([visibility, ty]);
            }
            return source.line(0, format!("){after_tuple}"));
        }
        source.line(depth, format!("{head} {{"));
        for (position, (field, written)) in fields.iter().zip(written).enumerate() {
            source.start(Part::Field { id, variant, position });
            source.head(depth + 1, &written.docs, &written.attributes);
            source.line(depth + 1, format!("{visibility}{}: {},", field.name, written.ty));
        }
        source.line(depth, format!("}}{after_braces}"));
    }

    /// Returns the attributes of a type. `rule` is its `rename_all`, and `written` has the fields
    /// of each variant.
    fn attributes(&self, id: usize, rule: &str, written: &[Vec<Written>]) -> Vec<String> {
        let ty = &self.api.types[id];
        let is_open = self.unknown_variant(ty).is_some();
        let mut attributes = vec![format!("derive({})", self.derives(id, written).join(", "))];

        let mut serde = Vec::new();
        if !rule.is_empty() {
            serde.push(format!("rename_all = {rule:?}"));
        }
        match &ty.kind {
            Kind::Struct { closed: true } if self.is_service() => {
                serde.push("deny_unknown_fields".into());
            }
            Kind::Tagged(_) if is_open => serde.push("remote = \"Self\"".into()),
            Kind::Tagged(tag) => serde.push(format!("tag = {tag:?}")),
            Kind::Untagged { .. } => serde.push("untagged".into()),
            _ => {}
        }
        attributes.extend(attribute("serde", &serde));

        if ty.kind == Kind::Numbers && !is_open {
            let is_small = ty.variants.iter().all(|variant| variant.wire.parse::<i32>().is_ok());
            let repr = if is_small { "i32" } else { "i64" };
            attributes.push(format!("repr({repr})"));
        }
        if self.usage.with_rules.contains(&id) {
            let option = if ty.kind == Kind::Newtype { "transparent" } else { "allow_unvalidated" };
            attributes.push(format!("garde({option})"));
        }
        attributes
    }

    /// Returns the traits that a type derives, as parts of a list with commas.
    fn derives(&self, id: usize, written: &[Vec<Written>]) -> Vec<&'static str> {
        let ty = &self.api.types[id];
        let written = written.iter().flatten();
        let has_default = ty.fields().zip(written.clone()).all(|(field, written)| {
            written.function.is_none()
                && self.has_default(field, Some(id))
                && field.constant != Some(true)
        });
        let is_open = self.unknown_variant(ty).is_some();
        let mut derives = vec![match ty.kind {
            Kind::Errors => "Debug, thiserror::Error, doudou_rt::Problem",
            Kind::Reply | Kind::Replies => "Debug, doudou_rt::Schema",
            Kind::Numbers if is_open => "Debug, Clone, Copy, PartialEq, Eq, Hash",
            Kind::Strings if is_open => "Debug, Clone, PartialEq, Eq, Hash",
            Kind::Untagged { .. } if is_open => "Debug, Clone, PartialEq, Serialize",
            Kind::Numbers => {
                "Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize_repr, Deserialize_repr"
            }
            Kind::Strings => "Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize",
            Kind::Struct { .. } if has_default => {
                "Debug, Clone, Default, PartialEq, Serialize, Deserialize"
            }
            _ => "Debug, Clone, PartialEq, Serialize, Deserialize",
        }];

        let needs_schema = written
            .flat_map(|field| &field.attributes)
            .any(|attribute| attribute.starts_with("schema") || attribute.starts_with("example"));
        if needs_schema {
            derives.push("doudou_rt::Schema");
        }
        if self.usage.with_rules.contains(&id) {
            derives.push("garde::Validate");
        }
        derives
    }
}

/// Returns the `rename_all` that leaves the fewest single renames, or an empty text.
fn rename_rule(ty: &Definition) -> &'static str {
    let best = match ty.kind {
        // serde's rules change only ASCII letters, and `camelCase` panics on others.
        Kind::Struct { .. } if ty.fields().all(|field| field.name.is_ascii()) => {
            ["", "camelCase", "PascalCase"].into_iter().min_by_key(|rule| {
                ty.fields().filter(|field| renamed(field, rule) != field.wire).count()
            })
        }
        Kind::Strings | Kind::Tagged(_) => {
            ["", "snake_case", "SCREAMING_SNAKE_CASE"].into_iter().min_by_key(|rule| {
                ty.variants.iter().filter(|variant| needs_rename(variant, rule)).count()
            })
        }
        _ => None,
    };
    best.unwrap_or_default()
}

/// Whether serde's `rename_all` rule gives a variant another name than it has on the wire.
fn needs_rename(variant: &Variant, rule: &str) -> bool {
    let mut separated = String::new();
    for (index, c) in variant.name.char_indices() {
        if index > 0 && c.is_uppercase() {
            separated.push('_');
        }
        separated.push(c);
    }
    match rule {
        "" => variant.wire != variant.name,
        "snake_case" => variant.wire != separated.to_ascii_lowercase(),
        _ => variant.wire != separated.to_ascii_uppercase(),
    }
}

fn variant_attributes(kind: &Kind, variant: &Variant, rule: &str) -> Vec<String> {
    match kind {
        Kind::Strings | Kind::Tagged(_) if needs_rename(variant, rule) => {
            vec![format!("serde(rename = {:?})", variant.wire)]
        }
        Kind::Replies => vec![format!("status({})", status_literal(variant))],
        Kind::Errors => error_attributes(variant),
        _ => Vec::new(),
    }
}

/// Returns the attributes of an error's variant: its message, its status, and options for its body.
fn error_attributes(variant: &Variant) -> Vec<String> {
    let statuses = status_literal(variant);
    let words = variant.name.to_snake_case().replace('_', " ");
    if let Some(code) = &variant.code {
        let status = format!("status({statuses}, code = {})", code_literal(code));
        return vec![format!("error({words:?})"), status];
    }

    let status = format!("status({statuses})");
    // The variant for several statuses shows its field `status`.
    let reason = if has_exact_status(variant) { words.as_str() } else { "status {status}" };
    let Some(body) = variant.body() else {
        return vec![format!("error({reason:?})"), status, "body(none)".to_owned()];
    };
    let name = if body.name.is_empty() { "0" } else { body.name.as_str() };
    if body.ty.is(BYTES) {
        let message = format!("error(\"{reason}{{}}\", doudou_rt::imported::explanation(.{name}))");
        return vec![message, status];
    }

    let mut attributes = vec![format!("error(\"{reason}: {{{name}:?}}\")"), status];
    if variant.from_problem {
        attributes.push("from_problem".to_owned());
    }
    attributes
}

/// Whether a response has one status, instead of a range such as `4XX` or `default`.
fn has_exact_status(variant: &Variant) -> bool {
    variant.wire.parse::<u16>().is_ok()
}

/// Returns the argument of a response's `#[status]`: a number, or a string for a range.
fn status_literal(variant: &Variant) -> String {
    if has_exact_status(variant) { variant.wire.clone() } else { format!("{:?}", variant.wire) }
}
