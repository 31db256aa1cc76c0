//! Chooses the Rust type of a schema.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::merged::{LABELS, Merged, PROBLEMS, UNCHECKED};
use super::{Reader, Site, paragraphs};
use crate::import::document::{items, members, reference_name, spelled, text};
use crate::import::model::{ANY, Base, Field, Kind, Place, Type, Variant};
use crate::import::names::pascal;

/// Maximum nesting of inline schemas. It also ends lists that contain themselves.
const MAX_DEPTH: usize = 20;

/// Maximum number of types. Recursive intersections can produce new schemas without end.
const MAX_TYPES: usize = 50_000;

/// Returns the last `count` parts of a qualified name such as `io.k8s.meta.v1.Status`.
fn unqualified(name: &str, count: usize) -> String {
    let parts: Vec<_> = name.split('.').collect();
    let is_type = |last: &&str| last.starts_with(char::is_uppercase) && !last.ends_with(['>', ']']);
    let start =
        if parts.last().is_some_and(is_type) { parts.len().saturating_sub(count) } else { 0 };
    pascal(&parts[start..].join(" "))
}

pub(super) fn type_name(reference: &str) -> String {
    unqualified(&reference_name(reference), 1)
}

impl Site {
    /// Returns the site at which a schema is declared: its component, or else this site.
    pub(super) fn of(&self, merged: &Merged) -> Self {
        let Some(reference) = &merged.reference else { return self.clone() };
        let site = Self::new(type_name(reference), &reference_name(reference), self.in_request);
        Self { depth: self.depth, ..site }
    }
}

impl Reader<'_> {
    pub(super) fn schema_type(&mut self, schema: &Value, site: &Site) -> Type {
        let merged = self.merger.of(schema);
        self.merged_type(&merged, site)
    }

    pub(super) fn merged_type(&mut self, merged: &Merged, site: &Site) -> Type {
        let site = &site.of(merged);
        if site.depth > MAX_DEPTH || self.api.types.len() > MAX_TYPES {
            self.note(site, "any JSON value, because the schema is nested too deeply");
            return Type::plain(ANY);
        }
        let merged = self.simplified(merged, site);
        let merged = &self.with_listed_keys(merged);
        self.note_unchecked(merged, site);

        let mut ty = if needs_declaration(merged) {
            self.named(merged, site, "")
        } else {
            self.unnamed(merged, site)
        };
        if !self.is_service() {
            ty.remove_rules();
        }
        if merged.reference.is_some() {
            ty = self.without_rules(ty, site);
        }
        Type { nullable: merged.null == Some(true) && !ty.is(ANY), ..ty }
    }

    /// Returns the type of a list, a map or a scalar.
    fn unnamed(&mut self, merged: &Merged, site: &Site) -> Type {
        let values = items(&merged["enum"]);
        let lists_both_booleans = merged.kind() == "boolean" && values.len() == 2;
        if !values.is_empty() && !lists_both_booleans {
            self.unchecked(site, "an `enum` of values other than strings and integers");
        }
        match merged.kind() {
            "array" => self.list(merged, site),
            "object" => self.map(merged, site),
            _ => self.scalar(merged, site),
        }
    }

    pub(super) fn note_unchecked(&mut self, merged: &Merged, site: &Site) {
        items(&merged[PROBLEMS]).iter().for_each(|problem| self.note(site, text(problem)));
        for keyword in UNCHECKED.iter().filter(|keyword| merged.has(keyword)) {
            self.unchecked(site, &format!("`{keyword}`"));
        }
    }

    /// Moves a type's rules and format into a newtype, for places that can't have attributes.
    pub(super) fn without_rules(&mut self, ty: Type, site: &Site) -> Type {
        if ty.has_rules() || ty.item_format().is_some() {
            Type { nullable: ty.nullable, ..self.newtype(Type { nullable: false, ..ty }, site) }
        } else {
            ty
        }
    }

    pub(super) fn newtype(&mut self, ty: Type, site: &Site) -> Type {
        let (id, _) = self.declare(format!("{} {ty:?}", site.last), site);
        self.api.types[id].set_fields(Kind::Newtype, vec![Field::new("", Place::Json, ty)]);
        Base::Named(id).into()
    }

    fn list(&mut self, merged: &Merged, site: &Site) -> Type {
        let mut tuple = [items(&merged["prefixItems"]), items(&merged["items"])].concat();
        let mut bounds = merged.clone();
        let mut schema = merged["items"].clone();
        if schema == false {
            bounds.edit().entry("maxItems").or_insert(tuple.len().into());
        }
        if !tuple.is_empty() {
            if schema.is_object() {
                tuple.push(schema);
            }
            tuple.dedup();
            if tuple.len() > 1 {
                self.note(site, "a list instead of a tuple whose length varies");
            }
            schema = json!({ "anyOf": tuple });
        }

        let inner = site.part("Item");
        let mut item = self.schema_type(&schema, &inner);
        // garde can't combine `inner` with `dive`.
        if item.declared().is_some() {
            item = self.without_rules(item, &inner);
        }
        let mut rules: Vec<_> = super::scalars::length(&bounds, "Items").into_iter().collect();
        if merged["uniqueItems"] == true {
            rules.push("custom(doudou_rt::unique)".to_owned());
        }
        Type { rules, ..Base::List(item.into()).into() }
    }

    fn tuple(&mut self, merged: &Merged, site: &Site) -> (Kind, Vec<Variant>) {
        if merged["uniqueItems"] == true {
            self.unchecked(site, "`uniqueItems` of a tuple");
        }
        let mut fields = Vec::new();
        for (index, schema) in tuple(merged).unwrap_or_default().iter().enumerate() {
            let ty = self.schema_type(schema, &site.member(&index.to_string()));
            fields.push(Field::new("", Place::Json, ty));
        }
        (Kind::Tuple, vec![Variant { fields, ..Variant::default() }])
    }

    /// Returns the map for the members of an object that aren't among its properties.
    pub(super) fn map(&mut self, merged: &Merged, site: &Site) -> Type {
        let mut schemas: Vec<_> =
            members(&merged["patternProperties"]).map(|(_, schema)| schema).collect();
        let rest = &merged["additionalProperties"];
        if rest.is_object() || *rest == true {
            schemas.push(rest);
        }
        let site = site.part("Value");
        let value = self.schema_type(&json!({ "anyOf": schemas }), &site);
        let rules: Vec<_> = super::scalars::length(merged, "Properties").into_iter().collect();
        Type { rules, ..Base::Map(self.without_rules(value, &site).into()).into() }
    }

    /// Declares a struct or enum. `tag` is the property that was removed from the schema, if any.
    pub(super) fn named(&mut self, merged: &Merged, site: &Site, tag: &str) -> Type {
        let schema = merged.reference_or_schema();
        let is_input = site.in_request && self.one_way.applies_to(&schema);
        let (id, is_new) = self.declare(format!("{} {is_input} {tag} {schema}", site.last), site);
        if !is_new {
            return Base::Named(id).into();
        }

        let ty = &mut self.api.types[id];
        let mut site = site.clone();
        if let Some(reference) = &merged.reference {
            let declared = self.merger.of(&schema);
            // go-swagger and grpc-gateway put the first sentence into the title.
            let title = text(&declared["title"]);
            let title = if pascal(title) == ty.name { "" } else { title };
            ty.docs = paragraphs([title, text(&declared["description"])]);

            // Of the types for one component, the one that is closest to it keeps its name.
            ty.priority = match (tag, is_input) {
                ("", false) => 4,
                ("", true) => 3,
                (_, false) => 2,
                (_, true) => 1,
            };
            let longer = unqualified(&reference_name(reference), 2);
            if longer != ty.name {
                ty.second_name = Some(longer);
            }
            site.depth = 0;
        }
        if is_input || !tag.is_empty() {
            let suffix = if is_input { "Input" } else { "Fields" };
            ty.second_name = Some(format!("{}{suffix}", ty.name));
        }
        self.pending.push_back((id, merged.clone(), site));
        Base::Named(id).into()
    }

    /// Reads the fields and variants of all types that are only declared.
    pub(super) fn define_pending(&mut self) {
        while let Some((id, merged, site)) = self.pending.pop_front() {
            let (kind, variants) = match merged.kind() {
                "union" => self.union(&merged, &site),
                "object" => self.object(&merged, &site),
                "array" => self.tuple(&merged, &site),
                "null" => (
                    Kind::Untagged { inclusive: false },
                    vec![Variant { name: "Null".into(), ..Variant::default() }],
                ),
                "string" => (Kind::Strings, values(&merged)),
                _ => (Kind::Numbers, values(&merged)),
            };
            self.api.types[id].kind = kind;
            self.api.types[id].variants = variants;
        }
    }
}

/// Whether a schema becomes a struct or an enum.
fn needs_declaration(merged: &Merged) -> bool {
    let values = items(&merged["enum"]);
    match merged.kind() {
        "union" | "null" => true,
        "object" => is_struct(merged),
        "array" => tuple(merged).is_some(),
        "string" => !values.is_empty(),
        "integer" | "number" => !values.is_empty() && values.iter().all(Value::is_i64),
        _ => false,
    }
}

pub(super) fn is_struct(merged: &Merged) -> bool {
    merged.has("properties")
        || merged.has("required")
        || merged["additionalProperties"] == false && !merged.has("patternProperties")
}

/// Returns the items of an array that has a fixed length, and not the same schema in all positions.
fn tuple(merged: &Merged) -> Option<&[Value]> {
    let listed = ["prefixItems", "x-prefixItems", "items"]
        .iter()
        .find_map(|keyword| merged[keyword].as_array())?;
    let has_end = merged["maxItems"] == listed.len() || merged["items"] == false;
    let has_fixed_length = has_end && merged["minItems"] == listed.len();
    let is_mixed = listed.iter().any(|schema| *schema != listed[0]);
    if has_fixed_length && is_mixed { Some(listed.as_slice()) } else { None }
}

/// Returns a variant for each distinct value of a schema's `enum`.
fn values(merged: &Merged) -> Vec<Variant> {
    let mut seen = BTreeSet::new();
    let distinct =
        items(&merged["enum"]).iter().map(spelled).filter(|value| seen.insert(value.clone()));
    let variant = |wire: String| {
        let label = &merged[LABELS][&wire];
        let name = label["title"].as_str().unwrap_or(&wire).to_owned();
        Variant { name, docs: text(&label["description"]).to_owned(), wire, ..Variant::default() }
    };
    distinct.map(variant).collect()
}
