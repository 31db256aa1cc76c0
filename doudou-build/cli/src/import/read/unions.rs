//! Translates `oneOf` and `anyOf` to enums.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::objects::property_names;
use super::shape::{Shape, all_of, type_of};
use super::types::{is_struct, type_name};
use super::{Reader, Site, scalars};
use crate::import::document::{items, members, reference_name, spelled, text};
use crate::import::model::{Field, Kind, Place, Variant};

/// A variant of a union, including the constraints that all variants share.
pub(super) struct Alternative {
    pub(super) shape: Shape,
    /// The reference by which the union lists the variant, or an empty text.
    listed: String,
}

impl Reader<'_> {
    /// Lists the variants of a union, or of a schema with several types.
    pub(super) fn alternatives(&mut self, union: &Shape) -> Vec<Alternative> {
        let mut shared = union.clone();
        shared.edit().remove("discriminator");
        let Some(listed) = shared.edit().remove("oneOf") else {
            let of_type = |name: &Value| {
                let mut schema = shared.schema();
                let fits = |it: &&Value| name == type_of(it) || name == "number" && it.is_number();
                schema["enum"] = items(&union["enum"]).iter().filter(fits).cloned().collect();
                schema["type"] = name.clone();
                Alternative { shape: self.shapes.of(&schema), listed: String::new() }
            };
            let all = items(&union["type"]).iter().map(of_type);
            return all.filter(|it| it.shape.has("enum") == union.has("enum")).collect();
        };
        let (shared, mut seen) = (shared.schema(), BTreeSet::new());
        let distinct = items(&listed).iter().filter(|it| seen.insert(it.to_string()));
        let alternative = |schema: &Value| {
            let (mut shared, own) = (shared.clone(), self.shapes.of(schema));
            if own.has("type") {
                shared["type"] = Value::Null;
            }
            let shape = self.shapes.of(&all_of(schema, &shared));
            Alternative { shape, listed: text(&schema["$ref"]).to_owned() }
        };
        distinct.map(alternative).collect()
    }

    /// Replaces a union that serde can't decide by a single schema that covers its variants.
    pub(super) fn simplified(&mut self, shape: &Shape, site: &Site) -> Shape {
        let mut simple = shape.clone();
        if shape.kind() != "union" {
            return simple;
        }
        let only_restricts = |variant: &Value| {
            let variant = self.shapes.of(variant);
            ["any", "object"].contains(&variant.kind()) && !variant.has("properties")
        };
        if shape.has("properties")
            && shape.has("oneOf")
            && items(&shape["oneOf"]).iter().all(only_restricts)
        {
            self.unchecked(site, "alternative sets of required properties");
            simple.edit().remove("oneOf");
            return simple;
        }
        let variants = self.distinct_alternatives(shape, site);
        if shape.null.is_none() && variants.iter().any(|it| it.shape.null == Some(true)) {
            simple.null = Some(true);
        }
        let any = variants.iter().find(|it| it.shape.kind() == "any");
        let only = variants.first().filter(|_| variants.len() == 1 && !shape.has("discriminator"));
        if let Some(variant) = any.or(only) {
            simple.keywords = variant.shape.keywords.clone();
        }
        simple
    }

    /// Merges the variants that differ only in their rules, which run after serde has chosen one.
    fn distinct_alternatives(&mut self, union: &Shape, site: &Site) -> Vec<Alternative> {
        let mut variants = self.alternatives(union);
        for kind in ["string", "integer", "number"] {
            let is_plain = |Alternative { shape, .. }: &Alternative| {
                shape.kind() == kind && !shape.has("enum") && scalars::formatted(shape).is_none()
            };
            let plain: Vec<_> =
                variants.iter().filter(|it| is_plain(it)).map(|it| &it.shape).collect();
            if plain.len() < 2 {
                continue;
            }
            let patterns: Option<Vec<_>> = plain.iter().map(|it| it["pattern"].as_str()).collect();
            let is_exact = plain.iter().any(|it| it.keywords.len() == 1)
                || patterns.is_some() && plain.iter().all(|it| it.keywords.len() == 2);
            if !is_exact {
                self.unchecked(site, "the constraints of variants that have the same type");
            }
            if patterns.is_some() && self.is_service() {
                self.note(site, "one string with a combined pattern instead of several variants");
            }
            let nullable = plain.iter().any(|it| it.null == Some(true));
            let schema = json!({"type": kind, "nullable": nullable, "pattern": patterns.map(|it| it.join("|"))});
            variants.retain(|it| !is_plain(it));
            variants.push(Alternative { shape: self.shapes.of(&schema), listed: String::new() });
        }
        variants
    }

    pub(super) fn union(&mut self, union: &Shape, site: &Site) -> (Kind, Vec<Variant>) {
        let variants = self.distinct_alternatives(union, site);
        let declared = union["discriminator"]["propertyName"].as_str();
        let shared = variants.first().map(|it| property_names(&it.shape)).unwrap_or_default();
        for tag in declared.into_iter().chain(shared) {
            let values: Option<Vec<_>> =
                variants.iter().map(|it| self.tags(union, it, tag)).collect();
            let mut seen = BTreeSet::new();
            if let Some(values) =
                values.filter(|all| all.concat().into_iter().all(|it| seen.insert(it)))
            {
                let pairs = variants.iter().zip(&values);
                let pairs =
                    pairs.flat_map(|(it, all)| all.iter().map(move |value| (&it.shape, value)));
                let variants = pairs.map(|(shape, value)| self.tagged(shape, tag, value, site));
                return (Kind::Tagged(tag.to_owned()), variants.collect());
            }
        }
        (Kind::Untagged, self.untagged(variants, site))
    }

    /// Returns the values of the property `tag` that select a variant, if it can be a tag.
    fn tags(&mut self, union: &Shape, variant: &Alternative, tag: &str) -> Option<Vec<String>> {
        let is_declared = union["discriminator"]["propertyName"] == tag;
        let property = self.shapes.of(&variant.shape["properties"][tag]);
        if variant.shape.kind() != "object" || !["string", "any"].contains(&property.kind()) {
            return None;
        }
        let own: Vec<_> = items(&property["enum"]).iter().map(spelled).collect();
        if !is_declared {
            return (own.len() == 1 && variant.shape.requires(tag)).then_some(own);
        }
        let name = reference_name(&variant.listed);
        let mapping = members(&union["discriminator"]["mapping"]);
        let mapped = mapping.filter(|it| reference_name(text(it.1)) == name).map(|it| it.0.clone());
        let is_implicit = !name.is_empty() && (own.is_empty() || own.contains(&name));
        let choices = [mapped.collect(), Vec::from_iter(is_implicit.then_some(name)), own];
        choices.into_iter().find(|values| !values.is_empty())
    }

    fn tagged(&mut self, shape: &Shape, tag: &str, value: &str, site: &Site) -> Variant {
        let (mut rest, site) = (shape.clone(), site.member(value));
        self.note_unchecked(shape, &site.of(shape));
        let properties = members(&shape["properties"]).filter(|it| it.0 != tag);
        let required = items(&shape["required"]).iter().filter(|it| *it != tag);
        rest.edit()
            .insert("properties".into(), properties.map(|it| (it.0, it.1.clone())).collect());
        rest.edit().insert("required".into(), required.cloned().collect());
        rest.edit().remove("discriminator");
        let is_inline = shape.reference.is_none() || property_names(&rest).is_empty();
        let fields = if is_inline && !shape.has("additionalProperties") {
            rest.reference = None;
            self.object(&rest, &site).1.remove(0).fields
        } else {
            vec![Field::new(
                "",
                Place::Json,
                self.named(&rest, &site.part("Fields").of(shape), tag),
            )]
        };
        let docs = if is_inline { text(&shape["description"]) } else { "" };
        Variant { name: value.to_owned(), wire: value.to_owned(), docs: docs.to_owned(), fields }
    }

    fn untagged(&mut self, mut variants: Vec<Alternative>, site: &Site) -> Vec<Variant> {
        // serde takes the first variant that matches, so the more specific ones come first.
        variants.sort_by_cached_key(|Alternative { shape, .. }| {
            let required = items(&shape["required"]).len();
            let generality = match shape.kind() {
                _ if shape.has("enum") || scalars::formatted(shape).is_some() => 0,
                "boolean" | "integer" | "array" => 1,
                "object" if required > 0 || shape["additionalProperties"] == false => 2,
                "union" => 3,
                "object" if is_struct(shape) => 4,
                _ => 5,
            };
            (generality, Reverse(required))
        });
        let mut found = Vec::new();
        for (index, variant) in variants.iter().enumerate() {
            let name = self.variant_name(variant);
            let (mut shape, inner) = (variant.shape.clone(), site.member(&name));
            let ty = if variants[index + 1..].iter().any(|it| self.hides(&shape, &it.shape)) {
                self.note(
                    site,
                    "variants overlap: the first match is used, with unknown properties in `extra`",
                );
                shape.edit().insert("additionalProperties".into(), true.into());
                self.named(&shape, &inner.of(&shape), "*")
            } else {
                self.shape_type(&shape, &inner)
            };
            let mut ty = self.without_rules(ty, &inner);
            ty.nullable = false;
            let docs = if shape.reference.is_none() { text(&shape["description"]) } else { "" };
            let fields = vec![Field::new("", Place::Json, ty)];
            found.push(Variant { name, docs: docs.to_owned(), fields, wire: String::new() });
        }
        found
    }

    /// Whether a value of `later` could be read as `first` and lose properties.
    fn hides(&mut self, first: &Shape, later: &Shape) -> bool {
        if first.kind() != "object" || !is_struct(first) || first.has("additionalProperties") {
            return false;
        }
        let (own, other) = (&first["properties"], &later["properties"]);
        let loses = members(other).any(|it| own.get(it.0).is_none())
            || later.kind() == "object" && !is_struct(later);
        let matches = items(&first["required"]).iter().all(|it| other.get(text(it)).is_some());
        let differs = |name: &str| {
            let [own, other] = [own, other].map(|it| self.shapes.of(&it[name]));
            let shares = items(&own["enum"]).iter().any(|it| items(&other["enum"]).contains(it));
            own.has("enum") && other.has("enum") && !shares
        };
        let required = items(&first["required"]).iter().chain(items(&later["required"]));
        // A tag with a default is optional, but is sent to select the variant.
        let defaulted = members(other).filter(|it| it.1["default"].is_string()).map(|it| &**it.0);
        loses && matches && !required.map(text).chain(defaulted).any(differs)
    }

    fn variant_name(&mut self, Alternative { shape, listed }: &Alternative) -> String {
        let title = shape["title"].as_str().filter(|it| it.len() <= 40);
        let reference = Some(listed).filter(|it| !it.is_empty()).or(shape.reference.as_ref());
        if let Some(name) = reference.map(|it| type_name(it)).or(title.map(str::to_owned)) {
            return name;
        }
        match shape.kind() {
            _ if shape.has("enum") => "Known".to_owned(),
            "string" if scalars::formatted(shape).is_some() && shape.has("format") => {
                spelled(&shape["format"])
            }
            "array" => {
                let item = self.shapes.of(&shape["items"]).reference;
                item.map(|it| type_name(&it)).unwrap_or_default() + "List"
            }
            "object" => property_names(shape).first().map_or("Map", |it| it).to_owned(),
            kind => kind.to_owned(),
        }
    }
}
