//! Translates the properties of an object to fields.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::merged::Merged;
use super::{Reader, Site, paragraphs, scalars};
use crate::import::document::{items, members, text};
use crate::import::model::{Field, Kind, Place, Variant};

impl Reader<'_> {
    pub(super) fn object(&mut self, merged: &Merged, site: &Site) -> (Kind, Vec<Variant>) {
        let schema = merged
            .reference
            .as_ref()
            .map_or_else(|| merged.schema(), |reference| json!({ "$ref": reference }));
        let is_one_way = self.one_way.applies_to(&schema);
        let rest = &merged["additionalProperties"];
        let mut fields = Vec::new();
        let mut closed = *rest == false;
        // The values of a parent type are mostly those of its subtypes, which have more properties.
        let mut is_open = rest.is_object() || *rest == true || merged.has("patternProperties");
        if merged.has("discriminator") {
            self.note(site, "the properties of subtypes are untyped, in the field `extra`");
        }
        is_open |= merged.has("discriminator") || !merged.has("properties") && !closed;
        for name in property_names(merged) {
            let schema = merged["properties"].get(name).unwrap_or(rest);
            let property = self.merger.of(schema);
            if is_one_way
                && property[if site.in_request { "readOnly" } else { "writeOnly" }] == true
            {
                // Callers may send back an object that they received.
                closed &= !site.in_request;
                continue;
            }
            let mut field = self.field(name, Place::Json, &property, &site.member(name));
            let is_shared =
                is_one_way || property["readOnly"] != true && property["writeOnly"] != true;
            field.required = merged.requires(name) && is_shared;
            if let [Value::Bool(only)] = items(&property["enum"]) {
                field.constant = (field.required && !field.ty.nullable).then_some(*only);
            }
            let title = Some(text(&schema["title"])).filter(|title| title.len() > 2 * name.len());
            let inherited =
                property["description"].as_str().filter(|_| property.reference.is_none());
            let docs = schema["description"].as_str().or(inherited).or(title).unwrap_or_default();
            field.docs = paragraphs([docs, &field.docs]);
            fields.push(field);
        }
        if is_open {
            let mut ty = self.map(merged, site);
            ty.remove_rules();
            fields.push(Field::new("extra", Place::Flattened, ty));
        }
        if scalars::length(merged, "Properties").is_some() {
            self.unchecked(site, "the number of properties");
        }
        (
            Kind::Struct { closed: closed && !is_open },
            vec![Variant { fields, ..Variant::default() }],
        )
    }

    /// Turns a map whose keys are an enum into an object with these properties.
    pub(super) fn with_listed_keys(&mut self, mut merged: Merged) -> Merged {
        let keys = self.merger.of(&merged["propertyNames"]);
        if keys.has("enum") && !merged.has("properties") {
            let value = merged.edit().insert("additionalProperties".into(), false.into());
            let properties = items(&keys["enum"]).iter().map(|key| (text(key), json!(value)));
            merged.edit().insert("properties".into(), properties.collect());
            merged.edit().remove("propertyNames");
        }
        merged
    }

    /// Returns a field or parameter with the default and the example of its schema.
    pub(super) fn field(
        &mut self,
        name: &str,
        place: Place,
        merged: &Merged,
        site: &Site,
    ) -> Field {
        let is_scalar =
            |value: &&Value| value.is_string() || value.is_number() || value.is_boolean();
        let example = [&merged["example"], &merged["examples"][0]].into_iter().find(is_scalar);
        Field {
            name: if name.is_empty() { "empty" } else { name }.to_owned(),
            docs: if merged["deprecated"] == true { "Deprecated." } else { "" }.to_owned(),
            default: merged.has("default").then(|| merged["default"].clone()),
            example: example.filter(|_| self.is_service()).cloned(),
            ..Field::new(name, place, self.merged_type(merged, site))
        }
    }
}

/// Lists the required properties in the document's order, and then the others.
pub(super) fn property_names(merged: &Merged) -> Vec<&str> {
    let required = items(&merged["required"]).iter().filter_map(Value::as_str);
    let allowed = members(&merged["properties"])
        .filter(|property| *property.1 != false)
        .map(|property| &**property.0);
    let mut seen = BTreeSet::new();
    required.chain(allowed).filter(|name| seen.insert(*name)).collect()
}
