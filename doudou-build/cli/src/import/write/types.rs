//! Writes `types.rs`.

use std::collections::BTreeSet;

use heck::ToSnakeCase;

use super::fields::{Written, attribute, renamed};
use super::{GeneratedFile, Part, Writer, mentions, tolerant, with_declarations};
use crate::import::envelope::code_literal;
use crate::import::model::{BYTES, Definition, Field, Kind, Variant};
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
        for (module, own) in modules.types(self.api) {
            let title = format!("The types that only the operations of `{module}` use.");
            files.push((format!("src/types/{module}.rs"), self.module_types(&title, &own)));
            declarations.extend(["mod ", module, ";\npub use ", module, "::*;\n"]);
            shared.retain(|id| !own.contains(id));
        }
        let root = self.some_types(&shared, TITLE, &[]).text;
        files.push(("src/types.rs".to_owned(), with_declarations(&root, &declarations)));
        files
    }

    /// Returns the file with a module's own types.
    pub(super) fn module_types(&self, title: &str, own: &BTreeSet<usize>) -> String {
        let mut parts = own.iter().flat_map(|id| self.api.types[*id].fields());
        let uses_shared =
            parts.any(|field| field.ty.declared().is_some_and(|id| !own.contains(&id)));
        let imports: Vec<_> = uses_shared.then_some(("pub", "super::*")).into_iter().collect();
        self.some_types(own, title, &imports).text
    }

    fn some_types(
        &self,
        ids: &BTreeSet<usize>,
        title: &str,
        more: &[(&str, &str)],
    ) -> GeneratedFile {
        let mut source = GeneratedFile::default();
        let mut ids: Vec<_> = ids.iter().collect();
        ids.sort_by_key(|id| &self.api.types[**id].name);
        ids.into_iter().for_each(|id| self.definition(*id, &mut source));
        let mut imports = [IMPORTS, more].concat();
        if !mentions(&source.text, "Serialize, Deserialize") {
            imports.push(("Serialize)", "serde::Serialize"));
        }
        imports.extend(self.is_tolerant.then_some(("imported::", "doudou_rt::imported")));
        source.finish(title, &imports)
    }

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
        let unknown = self.unknown_variant(ty);
        // The macro of such an enum lists the values.
        let is_listed = unknown.is_some() && matches!(kind, Kind::Strings | Kind::Numbers);
        let rule = if is_listed { "" } else { rename_rule(ty) };
        let write = |variant: &Variant| {
            let (name, rule) = if is_struct { ("", rule) } else { (&*variant.name, "") };
            variant
                .fields
                .iter()
                .map(|field| self.field(field, Some(id), name, rule))
                .collect::<Vec<_>>()
        };
        let written: Vec<_> = variants.iter().map(write).collect();
        source.head(0, &ty.docs, &self.attributes(id, rule, &written));
        if is_struct {
            self.members((id, 0), &format!("pub struct {name}"), 0, &written[0], source);
        } else {
            source.line(0, format!("pub enum {name} {{"));
            for (index, variant) in variants.iter().enumerate() {
                source.start(Part::Variant(id, index));
                let attributes =
                    if is_listed { Vec::new() } else { variant_attributes(kind, variant, rule) };
                source.head(1, &variant.docs, &attributes);
                match kind {
                    Kind::Numbers if !is_listed => {
                        source.line(1, format!("{} = {},", variant.name, variant.wire));
                    }
                    _ if variant.fields.is_empty() => source.line(1, format!("{},", variant.name)),
                    _ => self.members((id, index), &variant.name, 1, &written[index], source),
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
            match unknown {
                Some(unknown) => tolerant::finish_enum(ty, &unknown, source),
                None => source.line(0, "}"),
            }
        }
        for alias in ty.aliases.iter().filter(|_| self.is_tolerant) {
            source.line(0, format!("#[doc(hidden)]\npub type {alias} = {name};"));
        }
        written
            .iter()
            .flatten()
            .flat_map(|field| &field.function)
            .for_each(|function| source.line(0, function));
    }

    /// Writes the fields of a struct at depth 0, or of a variant at depth 1.
    fn members(
        &self,
        (id, variant): (usize, usize),
        head: &str,
        depth: usize,
        written: &[Written],
        source: &mut GeneratedFile,
    ) {
        let fields = &self.api.types[id].variants[variant].fields;
        let (visibility, after_tuple, after_braces) =
            if depth == 0 { ("pub ", ";", "") } else { ("", ",", ",") };
        if fields.first().is_some_and(|field| field.name.is_empty()) {
            source.text.extend([&"    ".repeat(depth), head, "("]);
            for (index, Written { ty, attributes, .. }) in written.iter().enumerate() {
                source.text.extend((index > 0).then_some(", "));
                source.start(Part::Field(id, variant, index));
                source.text.extend(attributes.iter().flat_map(|attribute| ["#[", attribute, "] "]));
                source.text.extend([visibility, ty]);
            }
            return source.line(0, format!("){after_tuple}"));
        }
        source.line(depth, format!("{head} {{"));
        for (index, (field, written)) in fields.iter().zip(written).enumerate() {
            source.start(Part::Field(id, variant, index));
            source.head(depth + 1, &written.docs, &written.attributes);
            source.line(depth + 1, format!("{visibility}{}: {},", field.name, written.ty));
        }
        source.line(depth, format!("}}{after_braces}"));
    }

    fn attributes(&self, id: usize, rule: &str, written: &[Vec<Written>]) -> Vec<String> {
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
        let mut own = written.flat_map(|field| &field.attributes);
        derives.extend(
            own.any(|attribute| {
                attribute.starts_with("schema") || attribute.starts_with("example")
            })
            .then_some("doudou_rt::Schema"),
        );
        let mut serde: Vec<_> =
            (!rule.is_empty()).then(|| format!("rename_all = {rule:?}")).into_iter().collect();
        let mut others = Vec::new();
        match &ty.kind {
            Kind::Struct { closed: true } if self.is_service() => {
                serde.push("deny_unknown_fields".into());
            }
            Kind::Tagged(_) if is_open => serde.push("remote = \"Self\"".into()),
            Kind::Tagged(tag) => serde.push(format!("tag = {tag:?}")),
            Kind::Untagged { .. } => serde.push("untagged".into()),
            Kind::Numbers if !is_open => {
                let is_small =
                    ty.variants.iter().all(|variant| variant.wire.parse::<i32>().is_ok());
                others.push(if is_small { "repr(i32)" } else { "repr(i64)" });
            }
            _ => {}
        }
        if self.usage.with_rules.contains(&id) {
            derives.push("garde::Validate");
            others.push(if ty.kind == Kind::Newtype {
                "garde(transparent)"
            } else {
                "garde(allow_unvalidated)"
            });
        }
        let derive = format!("derive({})", derives.join(", "));
        [derive]
            .into_iter()
            .chain(attribute("serde", &serde))
            .chain(others.into_iter().map(str::to_owned))
            .collect()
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

fn needs_rename(variant: &Variant, rule: &str) -> bool {
    let mut separated = String::new();
    for (index, c) in variant.name.char_indices() {
        separated.extend((index > 0 && c.is_uppercase()).then_some('_').into_iter().chain([c]));
    }
    match rule {
        "" => variant.wire != variant.name,
        "snake_case" => variant.wire != separated.to_ascii_lowercase(),
        _ => variant.wire != separated.to_ascii_uppercase(),
    }
}

fn variant_attributes(kind: &Kind, variant: &Variant, rule: &str) -> Vec<String> {
    let wire = &variant.wire;
    let is_exact = wire.parse::<u16>().is_ok();
    let statuses = if is_exact { wire.clone() } else { format!("{wire:?}") };
    let status = format!("status({statuses})");
    match kind {
        Kind::Errors if let Some(code) = &variant.code => {
            let message = variant.name.to_snake_case().replace('_', " ");
            let status = format!("status({statuses}, code = {})", code_literal(code));
            vec![format!("error({message:?})"), status]
        }
        Kind::Strings | Kind::Tagged(_) if needs_rename(variant, rule) => {
            vec![format!("serde(rename = {wire:?})")]
        }
        Kind::Replies => vec![status],
        Kind::Errors => {
            let reason = if is_exact {
                variant.name.to_snake_case().replace('_', " ")
            } else {
                "status {status}".to_owned()
            };
            match variant.fields.iter().find(|field| field.is_body()) {
                Some(Field { name, ty, .. }) if ty.is(BYTES) => {
                    let name = if name.is_empty() { "0" } else { name };
                    vec![
                        format!(
                            "error(\"{reason}{{}}\", doudou_rt::imported::explanation(.{name}))"
                        ),
                        status,
                    ]
                }
                Some(Field { name, .. }) => {
                    let name = if name.is_empty() { "0" } else { name };
                    let mut all = vec![format!("error(\"{reason}: {{{name}:?}}\")"), status];
                    all.extend(variant.from_problem.then(|| "from_problem".to_owned()));
                    all
                }
                None => vec![format!("error({reason:?})"), status, "body(none)".to_owned()],
            }
        }
        _ => Vec::new(),
    }
}
