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

/// The length in bytes up to which a schema's `title` is used as the name of a variant.
const MAX_TITLE_LENGTH: usize = 40;

/// A variant of a union, including the constraints that all variants share.
pub(super) struct Alternative {
    pub(super) merged: Merged,
    /// The reference by which the union lists the variant, or an empty text.
    listed: String,
}

impl Reader<'_> {
    /// Lists the variants of a union, or of a schema with several types.
    pub(super) fn alternatives(&mut self, union: &Merged) -> Vec<Alternative> {
        // The union's other keywords apply to each variant.
        let mut shared = union.clone();
        shared.edit().remove("discriminator");
        shared.edit().remove(INCLUSIVE);
        let one_of = shared.edit().remove("oneOf");
        match one_of {
            Some(schemas) => self.listed_alternatives(items(&schemas), &shared.schema()),
            None => self.type_alternatives(union, &shared),
        }
    }

    /// Returns a variant for each distinct schema of a `oneOf`, merged with the `shared` keywords.
    fn listed_alternatives(&mut self, schemas: &[Value], shared: &Value) -> Vec<Alternative> {
        let mut alternatives = Vec::new();
        let mut seen = BTreeSet::new();
        for schema in schemas {
            let is_new = seen.insert(schema.to_string());
            if !is_new {
                continue;
            }
            // A variant's own type replaces that of the union.
            let mut inherited = shared.clone();
            if self.merger.of(schema).has("type") {
                inherited["type"] = Value::Null;
            }
            let merged = self.merger.of(&all_of(schema, &inherited));
            alternatives.push(Alternative { merged, listed: text(&schema["$ref"]).to_owned() });
        }
        alternatives
    }

    /// Returns a variant for each type of a schema such as `type: [string, integer]`, with the
    /// `shared` keywords and the values of the union's `enum` that have this type.
    fn type_alternatives(&mut self, union: &Merged, shared: &Merged) -> Vec<Alternative> {
        let mut alternatives = Vec::new();
        for json_type in items(&union["type"]) {
            let has_type = |value: &&Value| {
                json_type == type_of(value) || json_type == "number" && value.is_number()
            };
            let mut schema = shared.schema();
            schema["enum"] = items(&union["enum"]).iter().filter(has_type).cloned().collect();
            schema["type"] = json_type.clone();

            // If the union has an `enum`, a type without any of its values can't occur.
            let merged = self.merger.of(&schema);
            if merged.has("enum") == union.has("enum") {
                alternatives.push(Alternative { merged, listed: String::new() });
            }
        }
        alternatives
    }

    /// Replaces a union that serde can't decide by a single schema that covers its variants. Other
    /// schemas are returned as they are, except that a union allows `null` if a variant does.
    pub(super) fn simplified(&mut self, merged: &Merged, site: &Site) -> Merged {
        let mut simple = merged.clone();
        if merged.kind() != "union" {
            return simple;
        }
        if self.is_object_with_restrictions(merged) {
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

        // A variant that accepts any value covers all others.
        if let Some(any) = variants.iter().find(|variant| variant.merged.kind() == "any") {
            simple.keywords = any.merged.keywords.clone();
        } else if let [only] = &variants[..]
            && !merged.has("discriminator")
        {
            simple.keywords = only.merged.keywords.clone();
        }
        simple
    }

    /// Whether a union is one object, to which its variants add no properties. They only restrict
    /// it, as in `oneOf: [{required: [a]}, {required: [b]}]`.
    fn is_object_with_restrictions(&mut self, union: &Merged) -> bool {
        if !union.has("properties") || !union.has("oneOf") {
            return false;
        }
        items(&union["oneOf"]).iter().all(|schema| {
            let variant = self.merger.of(schema);
            matches!(variant.kind(), "any" | "object") && !variant.has("properties")
        })
    }

    /// Lists the variants of a union, and merges those that differ only in their rules, which run
    /// after serde has chosen one.
    fn distinct_alternatives(&mut self, union: &Merged, site: &Site) -> Vec<Alternative> {
        let mut variants = self.alternatives(union);
        for kind in ["string", "integer", "number"] {
            self.merge_plain_variants(&mut variants, kind, site);
        }
        variants
    }

    /// Replaces the plain variants of the JSON type `kind` by one, if there are several. A variant
    /// is plain unless its `enum` or its format gives it a Rust type of its own.
    fn merge_plain_variants(&mut self, variants: &mut Vec<Alternative>, kind: &str, site: &Site) {
        // Beside any text, a formatted type would only change the spelling of some values.
        let takes_all = variants
            .iter()
            .any(|variant| variant.merged.kind() == kind && has_only_type(&variant.merged));
        let is_plain = |merged: &Merged| {
            merged.kind() == kind
                && !merged.has("enum")
                && (takes_all || scalars::formatted(merged).is_none())
        };
        let plain: Vec<&Merged> = variants
            .iter()
            .map(|variant| &variant.merged)
            .filter(|merged| is_plain(merged))
            .collect();
        if plain.len() < 2 {
            return;
        }

        // Patterns can be combined only if each variant has one.
        let patterns: Option<Vec<&str>> =
            plain.iter().map(|schema| schema["pattern"].as_str()).collect();
        let pattern = patterns.map(|patterns| patterns.join("|"));

        // No check is lost if one variant accepts every value, or if all have only two keywords:
        // their type and their pattern.
        let has_only_patterns =
            pattern.is_some() && plain.iter().all(|schema| schema.keywords.len() == 2);
        let is_exact = has_only_patterns || plain.iter().any(|schema| has_only_type(schema));
        if !is_exact {
            self.unchecked(site, "the constraints of variants that have the same type");
        }
        if pattern.is_some() && self.is_service() {
            self.note(site, "one string with a combined pattern instead of several variants");
        }

        let nullable = plain.iter().any(|schema| schema.null == Some(true));
        let schema = json!({"type": kind, "nullable": nullable, "pattern": pattern});
        variants.retain(|variant| !is_plain(&variant.merged));
        variants.push(Alternative { merged: self.merger.of(&schema), listed: String::new() });
    }

    /// Translates a union to an enum. It is tagged if a property tells its variants apart, and
    /// otherwise untagged.
    pub(super) fn union(&mut self, union: &Merged, site: &Site) -> (Kind, Vec<Variant>) {
        let alternatives = self.distinct_alternatives(union, site);

        // Every variant has the tag, so the properties of the first one are the candidates. The
        // discriminator is tried before them.
        let discriminator = union["discriminator"]["propertyName"].as_str();
        let properties = alternatives.first().map_or_default(|first| property_names(&first.merged));
        for tag in discriminator.into_iter().chain(properties) {
            let Some(all_values) = self.distinct_tag_values(union, &alternatives, tag) else {
                continue;
            };
            // An alternative with several values of the tag gets a variant for each.
            let mut variants = Vec::new();
            for (alternative, values) in alternatives.iter().zip(&all_values) {
                for value in values {
                    variants.push(self.tagged_variant(&alternative.merged, tag, value, site));
                }
            }
            return (Kind::Tagged(tag.to_owned()), variants);
        }

        let kind = Kind::Untagged { inclusive: union.has(INCLUSIVE) };
        (kind, self.untagged_variants(alternatives, site))
    }

    /// Returns the values of the property `tag` for each alternative. Returns `None` if the property
    /// can't be the tag, because an alternative has no value for it or because a value repeats.
    fn distinct_tag_values(
        &mut self,
        union: &Merged,
        alternatives: &[Alternative],
        tag: &str,
    ) -> Option<Vec<Vec<String>>> {
        let mut all_values = Vec::new();
        for alternative in alternatives {
            all_values.push(self.tag_values(union, alternative, tag)?);
        }

        let mut seen = BTreeSet::new();
        let are_distinct = all_values.concat().into_iter().all(|value| seen.insert(value));
        if are_distinct { Some(all_values) } else { None }
    }

    /// Returns the values of the property `tag` that select a variant, if it can be a tag.
    fn tag_values(
        &mut self,
        union: &Merged,
        variant: &Alternative,
        tag: &str,
    ) -> Option<Vec<String>> {
        let property = self.merger.of(&variant.merged["properties"][tag]);
        if variant.merged.kind() != "object" || !matches!(property.kind(), "string" | "any") {
            return None;
        }
        let enum_values: Vec<_> = items(&property["enum"]).iter().map(spelled).collect();

        // Another property than the discriminator is a tag only if it is a required constant.
        let is_discriminator = union["discriminator"]["propertyName"] == tag;
        if !is_discriminator {
            let is_constant = enum_values.len() == 1 && variant.merged.requires(tag);
            return if is_constant { Some(enum_values) } else { None };
        }

        let mapped = self.mapped_values(union, &variant.listed);
        if !mapped.is_empty() {
            return Some(mapped);
        }
        // Without a mapping, OpenAPI takes the name of the schema. The `enum` may rule that out.
        let name = reference_name(&variant.listed);
        if !name.is_empty() && (enum_values.is_empty() || enum_values.contains(&name)) {
            return Some(vec![name]);
        }
        if enum_values.is_empty() { None } else { Some(enum_values) }
    }

    /// Returns the values that a discriminator maps to the reference `listed`. If none maps to
    /// exactly that reference, returns those that reach the same schema by another one.
    fn mapped_values(&self, union: &Merged, listed: &str) -> Vec<String> {
        let mapping = &union["discriminator"]["mapping"];
        let mut values = Vec::new();
        for (value, target) in members(mapping) {
            if full_reference(text(target)) == listed {
                values.push(value.clone());
            }
        }
        if !values.is_empty() {
            return values;
        }

        for (value, target) in members(mapping) {
            if self.is_same_schema(&full_reference(text(target)), listed) {
                values.push(value.clone());
            }
        }
        values
    }

    /// Whether two references lead to the same schema. If one is broken, their names decide.
    fn is_same_schema(&self, one: &str, other: &str) -> bool {
        let follow = |reference: &str| resolve(self.document, find(self.document, reference)?).ok();
        match (follow(one), follow(other)) {
            (Some(one_schema), Some(other_schema)) => std::ptr::eq(one_schema, other_schema),
            _ => reference_name(one) == reference_name(other),
        }
    }

    /// Returns the variant of a tagged enum for the objects of `merged` whose `tag` is `value`.
    fn tagged_variant(&mut self, merged: &Merged, tag: &str, value: &str, site: &Site) -> Variant {
        let site = site.member(value);
        self.note_unchecked(merged, &site.of(merged));
        // serde reads and writes the tag itself, so it must not be a field.
        let mut rest = without_tag(merged, tag);

        // The variant has the fields itself, unless they belong to a component or the schema has
        // `additionalProperties`. Then it wraps a type of their own.
        let is_inline = merged.reference.is_none() || property_names(&rest).is_empty();
        let fields = if is_inline && !merged.has("additionalProperties") {
            rest.reference = None;
            // A struct is described as one variant.
            let (_, mut variants) = self.object(&rest, &site);
            variants.remove(0).fields
        } else {
            let ty = self.named(&rest, &site.part("Fields").of(merged), tag);
            vec![Field::new("", Place::Json, ty)]
        };

        let docs = if is_inline { text(&merged["description"]) } else { "" };
        Variant {
            name: value.to_owned(),
            wire: value.to_owned(),
            docs: docs.to_owned(),
            fields,
            ..Variant::default()
        }
    }

    /// Returns the variants of an untagged enum. Each wraps the type of one alternative.
    fn untagged_variants(
        &mut self,
        mut alternatives: Vec<Alternative>,
        site: &Site,
    ) -> Vec<Variant> {
        // serde takes the first variant that matches, so the more specific ones come first.
        alternatives.sort_by_cached_key(|Alternative { merged, .. }| {
            (generality(merged), Reverse(items(&merged["required"]).len()))
        });

        let mut variants = Vec::new();
        for alternative in &alternatives {
            let merged = &alternative.merged;
            let name = self.variant_name(alternative);
            let variant_site = site.member(&name);

            let with_rules = self.merged_type(merged, &variant_site);
            let mut ty = self.without_rules(with_rules, &variant_site);
            // If a variant allows `null`, `simplified` lets the whole union allow it.
            ty.nullable = false;

            // The description of a component goes to its own type.
            let docs = if merged.reference.is_none() { text(&merged["description"]) } else { "" };
            let fields = vec![Field::new("", Place::Json, ty)];
            variants.push(Variant { name, docs: docs.to_owned(), fields, ..Variant::default() });
        }
        variants
    }

    /// Names a variant of an untagged enum after its component, or else its title, or else the
    /// values that it holds.
    fn variant_name(&mut self, alternative: &Alternative) -> String {
        let Alternative { merged, listed } = alternative;
        if !listed.is_empty() {
            return type_name(listed);
        }
        if let Some(reference) = &merged.reference {
            return type_name(reference);
        }
        if let Some(title) = merged["title"].as_str()
            && title.len() <= MAX_TITLE_LENGTH
        {
            return title.to_owned();
        }

        match merged.kind() {
            _ if merged.has("enum") => "Known".to_owned(),
            "string" if scalars::formatted(merged).is_some() && merged.has("format") => {
                spelled(&merged["format"])
            }
            "array" => {
                let item = self.merger.of(&merged["items"]).reference;
                item.map_or_default(|reference| type_name(&reference)) + "List"
            }
            "object" => property_names(merged).first().map_or("Map", |name| name).to_owned(),
            kind => kind.to_owned(),
        }
    }
}

/// Whether a schema of a known type has only one keyword, which is normally `type`. It then accepts
/// every value of that type.
fn has_only_type(merged: &Merged) -> bool {
    merged.keywords.len() == 1
}

/// Expands a target of a discriminator's mapping, which may be the bare name of a component.
fn full_reference(target: &str) -> String {
    if target.contains(['#', '/']) {
        target.to_owned()
    } else {
        format!("#/components/schemas/{target}")
    }
}

/// Returns an object's schema without the property `tag`, and without a discriminator.
fn without_tag(merged: &Merged, tag: &str) -> Merged {
    let properties: Value = members(&merged["properties"])
        .filter(|(name, _)| *name != tag)
        .map(|(name, schema)| (name, schema.clone()))
        .collect();
    let required: Value =
        items(&merged["required"]).iter().filter(|name| *name != tag).cloned().collect();

    let mut rest = merged.clone();
    rest.edit().insert("properties".into(), properties);
    rest.edit().insert("required".into(), required);
    rest.edit().remove("discriminator");
    rest
}

/// Ranks a variant by how many values its Rust type accepts. The most specific has the rank 0.
fn generality(merged: &Merged) -> u8 {
    let has_required = !items(&merged["required"]).is_empty();
    match merged.kind() {
        _ if merged.has("enum") || scalars::formatted(merged).is_some() => 0,
        "boolean" | "integer" | "array" => 1,
        "object" if has_required || merged["additionalProperties"] == false => 2,
        "union" => 3,
        "object" if is_struct(merged) => 4,
        _ => 5,
    }
}
