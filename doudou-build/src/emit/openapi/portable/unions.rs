//! Rewrites enums with data, so that clients can name and distinguish their variants.

use std::collections::{BTreeSet, HashMap};

use super::components::Components;
use super::merge::{Object, Objects, common, simplify};
use super::{recursion, references, tree};
use crate::emit::openapi::enums::one_of;
use crate::emit::openapi::node::{Node, object};
use crate::emit::openapi::schema::{Metadata, Schemas, component_key};
use crate::model::{Data, Enum, Tagging, TypeKind, pascal};

pub(super) fn rewrite(schemas: Schemas<'_>, components: &mut Components, document: &mut Node) {
    let original = components.clone();
    let objects = &mut Objects::new(&original);
    for ty in &schemas.service.types {
        let name = component_key(&ty.name);
        let Some(mut schema) = original.get(&name).cloned() else { continue };
        match &ty.kind {
            TypeKind::Enum(item) if item.tagging == Tagging::External => {
                external(schemas, components, &name, item, &mut schema);
            }
            TypeKind::Enum(item) if item.tagging == Tagging::Untagged => {
                recursion::hide_self_references(&name, &mut schema);
                untagged(components, objects, &name, &mut schema);
            }
            TypeKind::Struct(_) => flattened_enum(components, objects, &name, &mut schema),
            _ => continue,
        }
        // An enum with one variant has that variant's title, which would name the client's type.
        if ty.name.is_ascii() {
            schema.extract("title");
        }
        components.set(&name, schema);
    }
    response_bodies(components, objects, document);
    components.each_schema(document, &mut |_, schema| nested(objects, schema));
}

/// Treats the different bodies of one status as an untagged enum, named after its first use.
fn response_bodies(components: &mut Components, objects: &mut Objects<'_>, document: &mut Node) {
    let mut named = HashMap::new();
    tree::each_operation(document, |operation| {
        let id = pascal(operation.string_of("operationId").unwrap_or_default());
        for (status, response) in operation.members_of_mut("responses") {
            let bodies = response.members_of_mut("content").iter_mut();
            for schema in bodies.filter_map(|(_, body)| body.get_mut("schema")) {
                let variants = schema.items_of("anyOf").iter();
                let body_count = variants.filter(|variant| !variant.is_null_schema()).count();
                if body_count < 2 {
                    continue;
                }
                let known = named.entry(schema.to_text()).or_insert_with(|| {
                    let name = format!("{id}{}Body", pascal(status));
                    untagged(components, objects, &name, schema);
                    components.add(&name, schema.take())
                });
                *schema = known.clone();
            }
        }
    });
}

/// Describes the data variants of an externally tagged enum as one object with exactly one
/// property. Java clients can't tell separate objects apart.
fn external(
    schemas: Schemas<'_>,
    components: &mut Components,
    name: &str,
    item: &Enum,
    schema: &mut Node,
) {
    let is_union = schema.has("oneOf");
    let members = if is_union { schema.variants().to_vec() } else { vec![schema.clone()] };
    let (objects, texts): (Vec<_>, Vec<_>) =
        members.into_iter().partition(|member| member.has("properties"));
    if objects.is_empty() {
        return;
    }

    let variants = item.variants.iter().filter(|variant| !matches!(variant.data, Data::None));
    let null_types = &mut references::NullTypes::new();
    let mut properties = Vec::new();
    for (variant, member) in variants.zip(&objects) {
        let Some((key, mut data)) = member.members_of("properties").first().cloned() else {
            continue;
        };
        // Without a union, the member is the enum's own schema, with the enum's description.
        let docs = if is_union { member.string_of("description").unwrap_or_default() } else { "" };
        schemas.describe(&mut data, &Metadata { docs, ..Metadata::default() });
        if matches!(variant.data, Data::Fields(_)) {
            data = components.add(&variant.schema, data);
        } else if !schemas.is_3_1() {
            references::rewrite(components, null_types, &mut data);
        }
        properties.push((key, data));
    }

    let merged = exactly_one_property(properties);
    if texts.is_empty() {
        *schema = merged.merged(schema.extract_annotations());
        return;
    }
    let mut members = Vec::new();
    for text in texts {
        members.push(components.add(&format!("{name}Unit"), text));
    }
    members.push(components.add(&format!("{name}Object"), merged));
    schema.set("oneOf", Node::List(members));
}

/// Returns the schema of an object that has exactly one of these properties.
fn exactly_one_property(properties: Vec<(String, Node)>) -> Node {
    let count = match &properties[..] {
        [(only, _)] => object().with("required", Node::list([only.into()])),
        _ => object().with("minProperties", 1).with("maxProperties", 1),
    };
    object()
        .with("type", "object")
        .with("properties", Node::Object(properties))
        .merged(count)
        .with("additionalProperties", false)
}

/// The variants of an untagged enum that have the same JSON type.
struct TypeGroup {
    /// The JSON type. A variant that doesn't have exactly one is alone in a group with `None`.
    kind: Option<String>,
    variants: Vec<Node>,
}

/// Names the struct variants of an untagged enum, and leaves one variant for each JSON type.
fn untagged(components: &mut Components, objects: &mut Objects<'_>, name: &str, schema: &mut Node) {
    let groups = group_by_json_type(objects, schema);
    let is_one_group = groups.len() == 1;
    let allows_any_value = groups.iter().any(|group| group.kind.as_deref() == Some("any"));

    let mut variants = Vec::new();
    for TypeGroup { kind, variants: mut group } in groups {
        // Read the variants first, because `objects` doesn't know the components added below.
        let read: Vec<Object> = if group.len() > 1 {
            group.iter().map(|variant| objects.read(variant)).collect()
        } else {
            Vec::new()
        };
        name_struct_variants(components, name, &mut group);

        let kind = match kind {
            Some(kind) if group.len() > 1 && kind != "null" => kind,
            _ => {
                variants.push(group.swap_remove(0));
                continue;
            }
        };
        let mut union = object().with("anyOf", Node::List(group.clone()));
        match &*kind {
            "object" if have_own_keys(&read) => union = object().with("oneOf", Node::List(group)),
            "object" => simplify(&mut union, Object::any_of(components, read).into_schema()),
            _ => simplify(&mut union, common(components, &group)),
        }
        if is_one_group {
            *schema = union.merged(schema.extract_annotations());
            return;
        }
        variants.push(components.add(&format!("{name}{}", pascal(&kind)), union));
    }

    if !variants.is_empty() {
        schema.set("anyOf", Node::List(variants));
    }
    if allows_any_value {
        simplify(schema, object());
    }
}

/// Groups the variants of a union, in the order in which their JSON types first appear.
fn group_by_json_type(objects: &mut Objects<'_>, schema: &Node) -> Vec<TypeGroup> {
    let mut groups: Vec<TypeGroup> = Vec::new();
    let mut positions: HashMap<String, usize> = HashMap::new();
    for variant in flat_variants(objects, schema) {
        let kinds: Vec<String> =
            objects.json_types(&variant).into_iter().map(str::to_owned).collect();
        let [kind] = &kinds[..] else {
            groups.push(TypeGroup { kind: None, variants: vec![variant] });
            continue;
        };
        if let Some(&position) = positions.get(kind) {
            groups[position].variants.push(variant);
        } else {
            positions.insert(kind.clone(), groups.len());
            groups.push(TypeGroup { kind: Some(kind.clone()), variants: vec![variant] });
        }
    }
    groups
}

/// Replaces each variant that has a `title`, as struct variants do, with a reference to a new
/// component.
fn name_struct_variants(components: &mut Components, enum_name: &str, variants: &mut [Node]) {
    for variant in variants {
        if let Some(title) = variant.extract("title") {
            let title = title.string().unwrap_or_default().trim_start_matches("r#");
            *variant = components.add(&format!("{enum_name}{title}"), variant.take());
        }
    }
}

/// Returns the members of `anyOf`. A union of several JSON types is replaced with its own members.
fn flat_variants(objects: &mut Objects<'_>, schema: &Node) -> Vec<Node> {
    let mut flat = Vec::new();
    let mut seen = BTreeSet::new();
    let mut pending: Vec<&Node> = schema.items_of("anyOf").iter().rev().collect();
    while let Some(variant) = pending.pop() {
        let union = objects.components.resolve(variant);
        if union.variants().is_empty() || objects.json_types(variant).len() < 2 {
            flat.push(variant.clone());
        } else if seen.insert(std::ptr::from_ref(union)) {
            pending.extend(union.variants().iter().rev());
        }
    }
    flat
}

/// Whether each object requires a property that no other has, so that a written value matches one.
fn have_own_keys(objects: &[Object]) -> bool {
    let mut uses: HashMap<&String, usize> = HashMap::new();
    for (name, _) in objects.iter().flat_map(|object| &object.properties) {
        *uses.entry(name).or_default() += 1;
    }
    objects.iter().all(|object| {
        let has_own_key = object.required.iter().any(|name| uses.get(name) == Some(&1));
        has_own_key && !object.has_union && !object.is_map()
    })
}

/// Turns a struct with a flattened tagged enum into a union whose variants have all the fields.
fn flattened_enum(
    components: &mut Components,
    objects: &mut Objects<'_>,
    name: &str,
    schema: &mut Node,
) {
    let tagged = schema.items_of("allOf").iter().enumerate().find_map(|(position, part)| {
        let discriminator = components.resolve(part).get("discriminator")?;
        Some((position, part.target()?.to_owned(), discriminator.clone()))
    });
    let Some((position, enum_name, discriminator)) = tagged else { return };
    let annotations = schema.extract_annotations();

    let mut named = Vec::new();
    for (value, target) in discriminator.members_of("mapping") {
        let part = object().with("$ref", target.clone());
        let target_name = part.target().unwrap_or_default();
        let variant_name = target_name.strip_prefix(&enum_name).unwrap_or(target_name);
        let key = components.free_name(&format!("{name}{variant_name}"));
        let docs = components.resolve(&part).clone().extract_annotations();

        // The new variant is the struct, with one of the enum's variants in place of the enum.
        let mut variant = schema.clone();
        variant.items_of_mut("allOf")[position] = part;
        let merged = objects.read(&variant);
        // `nested` merges the remaining unions.
        if !merged.has_union {
            variant = merged.into_schema();
        }
        variant = variant.merged(docs);
        variant.extract("title");
        components.set(&key, variant);
        named.push((value, key));
    }

    let tag = discriminator.string_of("propertyName").unwrap_or_default();
    let named = named.iter().map(|(value, key)| (value.as_str(), key.as_str()));
    *schema = one_of(tag, named).merged(annotations);
}

/// Merges the unions that are a part of an object, such as a flattened `Option` or a second tag.
fn nested(objects: &mut Objects<'_>, schema: &mut Node) {
    let part_count = schema.items_of("allOf").len() + usize::from(schema.has("type"));
    if part_count > 1 {
        let merged = objects.read(schema);
        if merged.has_union && !merged.properties.is_empty() {
            simplify(schema, merged.into_schema());
        }
    }
}
