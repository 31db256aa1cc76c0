//! Translates `oneOf` and `anyOf` to enums.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::merged::{INCLUSIVE, Merged, all_of, type_of};
use super::objects::property_names;
use super::types::{is_struct, type_name};
use super::{Reader, Site, scalars};
use crate::import::document::{find, items, members, reference_name, resolve, spelled, text};
use crate::import::model::{Field, Kind, Place, Variant};

/// A variant of a union, including the constraints that all variants share.
pub(super) struct Alternative {
    pub(super) merged: Merged,
    /// The reference by which the union lists the variant, or an empty text.
    listed: String,
}

impl Reader<'_> {
    /// Lists the variants of a union, or of a schema with several types.
    pub(super) fn alternatives(&mut self, union: &Merged) -> Vec<Alternative> {
        let mut shared = union.clone();
        shared.edit().remove("discriminator");
        shared.edit().remove(INCLUSIVE);
        let Some(listed) = shared.edit().remove("oneOf") else {
            let of_type = |name: &Value| {
                let mut schema = shared.schema();
                let fits = |value: &&Value| {
                    name == type_of(value) || name == "number" && value.is_number()
                };
                schema["enum"] = items(&union["enum"]).iter().filter(fits).cloned().collect();
                schema["type"] = name.clone();
                Alternative { merged: self.merger.of(&schema), listed: String::new() }
            };
            let all = items(&union["type"]).iter().map(of_type);
            return all
                .filter(|alternative| alternative.merged.has("enum") == union.has("enum"))
                .collect();
        };
        let shared = shared.schema();
        let mut seen = BTreeSet::new();
        let distinct = items(&listed).iter().filter(|schema| seen.insert(schema.to_string()));
        let alternative = |schema: &Value| {
            let mut shared = shared.clone();
            let own = self.merger.of(schema);
            if own.has("type") {
                shared["type"] = Value::Null;
            }
            let merged = self.merger.of(&all_of(schema, &shared));
            Alternative { merged, listed: text(&schema["$ref"]).to_owned() }
        };
        distinct.map(alternative).collect()
    }

    /// Replaces a union that serde can't decide by a single schema that covers its variants.
    pub(super) fn simplified(&mut self, merged: &Merged, site: &Site) -> Merged {
        let mut simple = merged.clone();
        if merged.kind() != "union" {
            return simple;
        }
        let only_restricts = |variant: &Value| {
            let variant = self.merger.of(variant);
            ["any", "object"].contains(&variant.kind()) && !variant.has("properties")
        };
        if merged.has("properties")
            && merged.has("oneOf")
            && items(&merged["oneOf"]).iter().all(only_restricts)
        {
            self.unchecked(site, "alternative sets of required properties");
            simple.edit().remove("oneOf");
            simple.edit().remove(INCLUSIVE);
            return simple;
        }
        let variants = self.distinct_alternatives(merged, site);
        if merged.null.is_none() && variants.iter().any(|variant| variant.merged.null == Some(true))
        {
            simple.null = Some(true);
        }
        let any = variants.iter().find(|variant| variant.merged.kind() == "any");
        let only = variants.first().filter(|_| variants.len() == 1 && !merged.has("discriminator"));
        if let Some(variant) = any.or(only) {
            simple.keywords = variant.merged.keywords.clone();
        }
        simple
    }

    /// Merges the variants that differ only in their rules, which run after serde has chosen one.
    fn distinct_alternatives(&mut self, union: &Merged, site: &Site) -> Vec<Alternative> {
        let mut variants = self.alternatives(union);
        for kind in ["string", "integer", "number"] {
            // Beside any text, a formatted type would only change the spelling of some values.
            let takes_all = variants
                .iter()
                .any(|variant| variant.merged.kind() == kind && variant.merged.keywords.len() == 1);
            let is_plain = |Alternative { merged, .. }: &Alternative| {
                merged.kind() == kind
                    && !merged.has("enum")
                    && (takes_all || scalars::formatted(merged).is_none())
            };
            let plain: Vec<_> = variants
                .iter()
                .filter(|variant| is_plain(variant))
                .map(|variant| &variant.merged)
                .collect();
            if plain.len() < 2 {
                continue;
            }
            let patterns: Option<Vec<_>> =
                plain.iter().map(|schema| schema["pattern"].as_str()).collect();
            let is_exact = plain.iter().any(|schema| schema.keywords.len() == 1)
                || patterns.is_some() && plain.iter().all(|schema| schema.keywords.len() == 2);
            if !is_exact {
                self.unchecked(site, "the constraints of variants that have the same type");
            }
            if patterns.is_some() && self.is_service() {
                self.note(site, "one string with a combined pattern instead of several variants");
            }
            let nullable = plain.iter().any(|schema| schema.null == Some(true));
            let schema = json!({"type": kind, "nullable": nullable, "pattern": patterns.map(|patterns| patterns.join("|"))});
            variants.retain(|variant| !is_plain(variant));
            variants.push(Alternative { merged: self.merger.of(&schema), listed: String::new() });
        }
        variants
    }

    pub(super) fn union(&mut self, union: &Merged, site: &Site) -> (Kind, Vec<Variant>) {
        let variants = self.distinct_alternatives(union, site);
        let declared = union["discriminator"]["propertyName"].as_str();
        let shared =
            variants.first().map(|variant| property_names(&variant.merged)).unwrap_or_default();
        for tag in declared.into_iter().chain(shared) {
            let values: Option<Vec<_>> =
                variants.iter().map(|variant| self.tags(union, variant, tag)).collect();
            let mut seen = BTreeSet::new();
            if let Some(values) =
                values.filter(|all| all.concat().into_iter().all(|value| seen.insert(value)))
            {
                let pairs = variants.iter().zip(&values);
                let pairs = pairs.flat_map(|(variant, all)| {
                    all.iter().map(move |value| (&variant.merged, value))
                });
                let variants = pairs.map(|(merged, value)| self.tagged(merged, tag, value, site));
                return (Kind::Tagged(tag.to_owned()), variants.collect());
            }
        }
        (Kind::Untagged { inclusive: union.has(INCLUSIVE) }, self.untagged(variants, site))
    }

    /// Returns the values of the property `tag` that select a variant, if it can be a tag.
    fn tags(&mut self, union: &Merged, variant: &Alternative, tag: &str) -> Option<Vec<String>> {
        let is_declared = union["discriminator"]["propertyName"] == tag;
        let property = self.merger.of(&variant.merged["properties"][tag]);
        if variant.merged.kind() != "object" || !["string", "any"].contains(&property.kind()) {
            return None;
        }
        let own: Vec<_> = items(&property["enum"]).iter().map(spelled).collect();
        if !is_declared {
            return (own.len() == 1 && variant.merged.requires(tag)).then_some(own);
        }
        let name = reference_name(&variant.listed);
        let mapped = self.mapped_tags(union, &variant.listed);
        let is_implicit = !name.is_empty() && (own.is_empty() || own.contains(&name));
        let choices = [mapped, is_implicit.then_some(name).into_iter().collect::<Vec<_>>(), own];
        choices.into_iter().find(|values| !values.is_empty())
    }

    /// Returns the values that a discriminator maps to a reference, however it spells the target.
    fn mapped_tags(&self, union: &Merged, listed: &str) -> Vec<String> {
        let full = |target: &str| {
            if target.contains(['#', '/']) {
                target.to_owned()
            } else {
                format!("#/components/schemas/{target}")
            }
        };
        let end = |reference: &str| resolve(self.document, find(self.document, reference)?).ok();
        let is_same = |target: &str| target == listed;
        let has_same_end = |target: &str| match (end(target), end(listed)) {
            (Some(one), Some(other)) => std::ptr::eq(one, other),
            _ => reference_name(target) == reference_name(listed),
        };
        let values = |fits: &dyn Fn(&str) -> bool| {
            let mapping = members(&union["discriminator"]["mapping"]);
            mapping
                .filter(|entry| fits(&full(text(entry.1))))
                .map(|entry| entry.0.clone())
                .collect::<Vec<_>>()
        };
        Some(values(&is_same))
            .filter(|tags| !tags.is_empty())
            .unwrap_or_else(|| values(&has_same_end))
    }

    fn tagged(&mut self, merged: &Merged, tag: &str, value: &str, site: &Site) -> Variant {
        let mut rest = merged.clone();
        let site = site.member(value);
        self.note_unchecked(merged, &site.of(merged));
        let properties = members(&merged["properties"]).filter(|property| property.0 != tag);
        let required = items(&merged["required"]).iter().filter(|name| *name != tag);
        rest.edit().insert(
            "properties".into(),
            properties.map(|property| (property.0, property.1.clone())).collect(),
        );
        rest.edit().insert("required".into(), required.cloned().collect());
        rest.edit().remove("discriminator");
        let is_inline = merged.reference.is_none() || property_names(&rest).is_empty();
        let fields = if is_inline && !merged.has("additionalProperties") {
            rest.reference = None;
            self.object(&rest, &site).1.remove(0).fields
        } else {
            vec![Field::new(
                "",
                Place::Json,
                self.named(&rest, &site.part("Fields").of(merged), tag),
            )]
        };
        let docs = if is_inline { text(&merged["description"]) } else { "" };
        Variant {
            name: value.to_owned(),
            wire: value.to_owned(),
            docs: docs.to_owned(),
            fields,
            from_problem: false,
        }
    }

    fn untagged(&mut self, mut variants: Vec<Alternative>, site: &Site) -> Vec<Variant> {
        // serde takes the first variant that matches, so the more specific ones come first.
        variants.sort_by_cached_key(|Alternative { merged, .. }| {
            let required = items(&merged["required"]).len();
            let generality = match merged.kind() {
                _ if merged.has("enum") || scalars::formatted(merged).is_some() => 0,
                "boolean" | "integer" | "array" => 1,
                "object" if required > 0 || merged["additionalProperties"] == false => 2,
                "union" => 3,
                "object" if is_struct(merged) => 4,
                _ => 5,
            };
            (generality, Reverse(required))
        });
        let mut found = Vec::new();
        for variant in &variants {
            let name = self.variant_name(variant);
            let merged = &variant.merged;
            let inner = site.member(&name);
            let ty = self.merged_type(merged, &inner);
            let mut ty = self.without_rules(ty, &inner);
            ty.nullable = false;
            let docs = if merged.reference.is_none() { text(&merged["description"]) } else { "" };
            let fields = vec![Field::new("", Place::Json, ty)];
            found.push(Variant { name, docs: docs.to_owned(), fields, ..Variant::default() });
        }
        found
    }

    fn variant_name(&mut self, Alternative { merged, listed }: &Alternative) -> String {
        let title = merged["title"].as_str().filter(|title| title.len() <= 40);
        let reference =
            Some(listed).filter(|reference| !reference.is_empty()).or(merged.reference.as_ref());
        if let Some(name) =
            reference.map(|reference| type_name(reference)).or(title.map(str::to_owned))
        {
            return name;
        }
        match merged.kind() {
            _ if merged.has("enum") => "Known".to_owned(),
            "string" if scalars::formatted(merged).is_some() && merged.has("format") => {
                spelled(&merged["format"])
            }
            "array" => {
                let item = self.merger.of(&merged["items"]).reference;
                item.map(|reference| type_name(&reference)).unwrap_or_default() + "List"
            }
            "object" => property_names(merged).first().map_or("Map", |name| name).to_owned(),
            kind => kind.to_owned(),
        }
    }
}
