//! Translates the properties of an object to fields.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::merged::Merged;
use super::{Reader, Site, paragraphs, scalars};
use crate::import::document::{items, members, text};
use crate::import::model::{Field, Kind, Place, Variant};

impl Reader<'_> {
    /// Translates an object to a struct, which is described as one variant.
    pub(super) fn object(&mut self, merged: &Merged, site: &Site) -> (Kind, Vec<Variant>) {
        let rest = &merged["additionalProperties"];
        let mut closed = *rest == false;
        // The values of a parent type are mostly those of its subtypes, which have more properties.
        let has_subtypes = merged.has("discriminator");
        if has_subtypes {
            self.note(site, "the properties of subtypes are untyped, in the field `extra`");
        }
        let allows_others = rest.is_object() || *rest == true || merged.has("patternProperties");
        let is_free_form = !merged.has("properties") && !closed;
        let has_extra = allows_others || has_subtypes || is_free_form;

        let is_one_way = self.one_way.applies_to(&merged.reference_or_schema());
        let other_direction = if site.in_request { "readOnly" } else { "writeOnly" };
        let mut fields = Vec::new();
        for name in property_names(merged) {
            let schema = merged["properties"].get(name).unwrap_or(rest);
            let property = self.merger.of(schema);
            if is_one_way && property[other_direction] == true {
                // Callers may send back an object that they received.
                closed &= !site.in_request;
                continue;
            }
            let mut field = self.field(name, Place::Json, &property, &site.member(name));
            // In a type for both directions, a property that only one of them has is optional.
            let may_be_required =
                is_one_way || property["readOnly"] != true && property["writeOnly"] != true;
            field.required = merged.requires(name) && may_be_required;
            if let [Value::Bool(only)] = items(&property["enum"])
                && field.required
                && !field.ty.nullable
            {
                field.constant = Some(*only);
            }
            field.docs = paragraphs([property_docs(name, schema, &property), &field.docs]);
            fields.push(field);
        }

        if has_extra {
            let mut ty = self.map(merged, site);
            ty.remove_rules();
            fields.push(Field::new("extra", Place::Flattened, ty));
        }
        if scalars::length(merged, "Properties").is_some() {
            self.unchecked(site, "the number of properties");
        }
        let kind = Kind::Struct { closed: closed && !has_extra };
        (kind, vec![Variant { fields, ..Variant::default() }])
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
        let mut field = Field::new(name, place, self.merged_type(merged, site));
        if name.is_empty() {
            field.name = "empty".to_owned();
        }
        if merged["deprecated"] == true {
            field.docs = "Deprecated.".to_owned();
        }
        if merged.has("default") {
            field.default = Some(merged["default"].clone());
        }
        if self.is_service() {
            let is_scalar =
                |value: &&Value| value.is_string() || value.is_number() || value.is_boolean();
            let examples = [&merged["example"], &merged["examples"][0]];
            field.example = examples.into_iter().find(is_scalar).cloned();
        }
        field
    }
}

/// Returns the description of a property, or else a title that is much longer than its name.
/// `merged` is the merged form of its `schema`.
fn property_docs<'a>(name: &str, schema: &'a Value, merged: &'a Merged) -> &'a str {
    if let Some(description) = schema["description"].as_str() {
        return description;
    }
    // The description of a component goes to its own type.
    if merged.reference.is_none()
        && let Some(description) = merged["description"].as_str()
    {
        return description;
    }
    let title = text(&schema["title"]);
    if title.len() > 2 * name.len() { title } else { "" }
}

/// Lists the required properties in the document's order, and then the others.
pub(super) fn property_names(merged: &Merged) -> Vec<&str> {
    let required = items(&merged["required"]).iter().filter_map(Value::as_str);
    let allowed = members(&merged["properties"])
        .filter(|(_, schema)| **schema != false)
        .map(|(name, _)| name.as_str());
    let mut seen = BTreeSet::new();
    required.chain(allowed).filter(|name| seen.insert(*name)).collect()
}
