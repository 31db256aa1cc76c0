//! OpenAPI schemas for model types.

use super::enums::null;
use super::node::{Node, object};
use super::rules;
use crate::model::{
    ErrorVariant, ExternType, Field, Fields, Integer, Rules, Service, Type, TypeDef, TypeKind,
};

/// A version of OpenAPI.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum OpenApiVersion {
    /// 3.0.3 (<https://spec.openapis.org/oas/v3.0.3>), which most tools support.
    #[default]
    V3_0,
    /// 3.1.1 (<https://spec.openapis.org/oas/v3.1.1>): schemas are JSON Schema 2020-12.
    V3_1,
}

impl OpenApiVersion {
    /// Returns the value of the document's `openapi` field.
    pub(super) fn number(self) -> &'static str {
        match self {
            Self::V3_0 => "3.0.3",
            Self::V3_1 => "3.1.1",
        }
    }
}

/// The context for building schemas.
#[derive(Clone, Copy)]
pub(super) struct Schemas<'a> {
    pub(super) service: &'a Service,
    pub(super) version: OpenApiVersion,
}

/// Documentation and constraints attached to a value.
#[derive(Default)]
pub(super) struct Metadata<'a> {
    pub(super) docs: &'a str,
    pub(super) rules: Option<&'a Rules>,
    /// Alternative names accepted when deserializing.
    pub(super) aliases: &'a [String],
    pub(super) default: Option<&'a serde_json::Value>,
    pub(super) example: Option<&'a serde_json::Value>,
    pub(super) deprecated: bool,
}

/// A reference to a schema of the document.
pub(super) fn reference(name: &str) -> Node {
    object().with("$ref", format!("#/components/schemas/{}", component_key(name)))
}

/// Spells non-ASCII characters by code point (`U7528`), because component keys must be ASCII.
pub(super) fn component_key(name: &str) -> String {
    if name.is_ascii() {
        return name.to_owned();
    }
    let spell =
        |c: char| if c.is_ascii() { c.to_string() } else { format!("U{:04X}", u32::from(c)) };
    name.chars().map(spell).collect()
}

impl Schemas<'_> {
    pub(super) fn is_3_1(self) -> bool {
        self.version == OpenApiVersion::V3_1
    }

    /// Returns an inline schema, or a reference for a declared type.
    pub(super) fn schema(self, ty: &Type) -> Node {
        match ty {
            Type::Bool => object().with("type", "boolean"),
            Type::Integer(integer) => integer_schema(*integer),
            Type::Float(32) => object()
                .with("type", "number")
                .with("format", "float")
                .with("minimum", -LARGEST_F32)
                .with("maximum", LARGEST_F32),
            Type::Float(_) => object().with("type", "number").with("format", "double"),
            Type::Char => object().with("type", "string").with("minLength", 1).with("maxLength", 1),
            Type::String => object().with("type", "string"),
            _ if ty.without_option().is_built_in("Unit") => null(self),
            Type::Option(inner) => self.nullable(inner),
            Type::List(item, length) => {
                let list = object().with("type", "array").with("items", self.schema(item));
                match length {
                    Some(length) => list.with("minItems", *length).with("maxItems", *length),
                    None => list,
                }
            }
            Type::Map(key, value) => self.map(key, value),
            Type::Bytes | Type::Upload | Type::Download => match self.version {
                OpenApiVersion::V3_0 => object().with("type", "string").with("format", "binary"),
                OpenApiVersion::V3_1 => object()
                    .with("type", "string")
                    .with("contentMediaType", "application/octet-stream"),
            },
            Type::Events(event) => self.event(event),
            Type::Named(id) => reference(&self.service.type_def(*id).name),
            Type::Extern(ty) => self.extern_schema(ty),
        }
    }

    /// Returns the schema of a server-sent event. Its data is a JSON string, which OpenAPI 3.0 can
    /// describe only with an extension.
    pub(super) fn event(self, data: &Type) -> Node {
        let text = object().with("type", "string");
        let data = match self.version {
            OpenApiVersion::V3_0 => text.with("x-contentSchema", self.schema(data)),
            OpenApiVersion::V3_1 => text
                .with("contentMediaType", "application/json")
                .with("contentSchema", self.schema(data)),
        };
        let properties = object().with("event", object().with("type", "string")).with("data", data);
        object()
            .with("type", "object")
            .with("properties", properties)
            .with("required", Node::list([Node::from("data")]))
    }

    fn extern_schema(self, ty: &ExternType) -> Node {
        if let Some(Ok(schema)) = ty.schema.as_deref() {
            return Node::from(schema.clone());
        }
        let mut schema = object();
        if let Some(kind) = ty.kind {
            schema.set("type", kind);
        }
        // Generators read a bare `type: object` as an object without members.
        if ty.kind == Some("object") {
            schema.set("additionalProperties", object());
        }
        match &ty.format {
            Some(format) if format == "byte" && self.is_3_1() => {
                schema.set("contentEncoding", "base64");
                schema.set("pattern", BASE64);
            }
            Some(format) => schema.set("format", format),
            None => {}
        }
        if let Some(pattern) = &ty.pattern {
            schema.set("pattern", pattern);
        }
        schema
    }

    /// Returns the schema of a map, including constraints on its keys.
    fn map(self, key: &Type, value: &Type) -> Node {
        let map = object().with("type", "object");
        if let Some(names) = self.key_names(key) {
            let properties = names.into_iter().map(|name| (name, self.schema(value)));
            return map
                .with("properties", Node::Object(properties.collect()))
                .with("additionalProperties", false);
        }
        let mut map = map.with("additionalProperties", self.schema(value));
        let Some((names, words)) = self.key_schema(key) else { return map };
        match self.version {
            OpenApiVersion::V3_0 => map.set("description", words),
            OpenApiVersion::V3_1 => map.set("propertyNames", names),
        }
        map
    }

    /// Lists the possible keys of a map with boolean or enum keys.
    fn key_names(self, key: &Type) -> Option<Vec<String>> {
        match key {
            Type::Bool => Some(vec!["false".into(), "true".into()]),
            Type::Named(id) => match &self.service.type_def(*id).kind {
                TypeKind::Enum(item)
                    if item.is_text() && !item.variants.iter().any(|variant| variant.other) =>
                {
                    Some(item.variants.iter().map(|variant| variant.wire.clone()).collect())
                }
                TypeKind::Newtype(inner, _) => self.key_names(&inner.ty),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the constraint on a map's keys as a schema and as prose.
    fn key_schema(self, key: &Type) -> Option<(Node, String)> {
        const SIGNED: &str = "^(0|-?[1-9][0-9]*)$";
        let text = |node: Node| object().with("type", "string").merged(node);
        match key {
            Type::Integer(integer) => {
                let (pattern, words) = if integer.signed {
                    (SIGNED, "Keys are integers")
                } else {
                    ("^(0|[1-9][0-9]*)$", "Keys are unsigned integers")
                };
                let words = format!("{words}, of {} bits.", integer.bits);
                Some((text(object().with("pattern", pattern)), words))
            }
            Type::Char => Some((self.schema(key), "Keys are single characters.".into())),
            Type::Extern(ty) if ty.kind == Some("integer") => {
                let names = text(object().with("pattern", SIGNED));
                Some((names, format!("Keys are integers of the type `{}`.", ty.name)))
            }
            Type::Extern(ty) => {
                let schema = self.extern_schema(ty);
                let words = match &ty.format {
                    Some(format) => format!("Keys are strings of the format `{format}`."),
                    None => format!("Keys are strings of the type `{}`.", ty.name),
                };
                Some((schema, words))
            }
            Type::Named(id) => {
                let def = self.service.type_def(*id);
                let TypeKind::Newtype(inner, rules) = &def.kind else { return None };
                if matches!(inner.ty, Type::String) {
                    if rules.all.is_empty() {
                        return None;
                    }
                    let words = format!("Keys are values of `{}`.", def.name);
                    return Some((reference(&def.name), words));
                }
                self.key_schema(&inner.ty)
            }
            _ => None,
        }
    }

    /// Returns a schema that accepts a value of `ty` or `null`.
    fn nullable(self, ty: &Type) -> Node {
        if let Type::Option(inner) = ty {
            return self.nullable(inner);
        }
        let node = self.schema(ty);
        if self.is_3_1() {
            return match node.get("type").cloned() {
                Some(kind) => node.with("type", Node::list([kind, Node::from("null")])),
                None if is_any(&node) => node,
                None => object().with("anyOf", Node::list([node, null(self)])),
            };
        }
        // OpenAPI 3.0 ignores `nullable` without a `type`, and all siblings of a `$ref`.
        if node.has("type") {
            return node.with("nullable", true);
        }
        match (ty, self.kind(ty)) {
            // A schema without a type allows `null` already.
            _ if is_any(&node) => node,
            (Type::Named(_), Some(kind)) => {
                object().with("type", kind).with("nullable", true).with("allOf", Node::list([node]))
            }
            _ => object().with("anyOf", Node::list([node, null(self)])),
        }
    }

    /// Returns the JSON type if all values have the same one.
    pub(super) fn kind(self, ty: &Type) -> Option<&'static str> {
        Some(match ty {
            Type::Bool => "boolean",
            Type::Integer(_) => "integer",
            Type::Float(_) => "number",
            Type::Char | Type::String | Type::Bytes | Type::Upload | Type::Download => "string",
            Type::Option(inner) | Type::Events(inner) => return self.kind(inner),
            Type::List(..) => "array",
            Type::Map(..) => "object",
            Type::Extern(ty) => return ty.kind,
            Type::Named(id) => match &self.service.type_def(*id).kind {
                TypeKind::Struct(_) | TypeKind::Reply(_) => "object",
                TypeKind::Tuple(_) => "array",
                TypeKind::Enum(item) => return super::enums::kind(item),
                TypeKind::Newtype(inner, _) => return self.kind(&inner.ty),
            },
        })
    }

    /// Returns the named component schemas of a declared type.
    pub(super) fn type_schemas(self, ty: &TypeDef) -> Vec<(String, Node)> {
        let about = Metadata {
            docs: &ty.docs,
            example: ty.example.as_ref(),
            deprecated: ty.deprecated,
            ..Metadata::default()
        };
        let mut variant_schemas = Vec::new();
        let mut node = match &ty.kind {
            TypeKind::Struct(fields) => self.fields_schema(fields),
            TypeKind::Tuple(fields) => self.tuple(&fields.fields),
            TypeKind::Newtype(inner, rules) => {
                self.value(&inner.ty, &Metadata { rules: Some(rules), ..Metadata::default() })
            }
            TypeKind::Enum(item) => {
                let (node, variants) = self.enum_schemas(item);
                variant_schemas = variants;
                node
            }
            // Described as response headers and a body instead.
            TypeKind::Reply(_) => return Vec::new(),
        };
        self.describe(&mut node, &about);
        std::iter::once((ty.name.clone(), node)).chain(variant_schemas).collect()
    }

    /// Returns a type's schema with documentation and rules applied.
    pub(super) fn value(self, ty: &Type, about: &Metadata<'_>) -> Node {
        self.value_or_null(ty, about, true)
    }

    /// Like [`Self::value`], but an `Option` allows `null` only if `nullable`.
    fn value_or_null(self, ty: &Type, about: &Metadata<'_>, nullable: bool) -> Node {
        let required = !nullable || about.rules.is_some_and(Rules::is_required);
        let mut node = match ty {
            Type::Option(inner) if required => self.schema(inner),
            ty => self.schema(ty),
        };
        self.describe_rules(&mut node, ty, about);
        self.describe(&mut node, about);
        node
    }

    fn describe_rules(self, node: &mut Node, ty: &Type, about: &Metadata<'_>) {
        let Some(rules) = about.rules.filter(|rules| !rules.all.is_empty()) else { return };
        self.wrap_reference(node);
        let mut words = Vec::new();
        for rule in &rules.all {
            rules::apply(rule, ty, node, &mut words);
        }
        node.add_paragraph(&words.join(" "));
    }

    /// Returns the schema of an array of these fields. Tools that ignore their order get `items`.
    fn tuple(self, fields: &[Field]) -> Node {
        let items: Vec<_> = fields.iter().map(|field| self.property(field)).collect();
        let keyword = if self.is_3_1() { "prefixItems" } else { "x-prefixItems" };
        object()
            .with("type", "array")
            .with(keyword, Node::list(items.clone()))
            .with("items", super::alternatives::any_of(items.into_iter()))
            .with("minItems", fields.len())
            .with("maxItems", fields.len())
    }

    /// The schema of an object with these fields.
    pub(super) fn fields_schema(self, fields: &Fields) -> Node {
        self.object_schema(fields, Vec::new())
    }

    /// Returns an object schema with the required `properties` followed by `fields`.
    pub(super) fn object_schema(self, fields: &Fields, properties: Vec<(String, Node)>) -> Node {
        let required = properties.iter().map(|(name, _)| Node::from(name)).collect();
        let mut parts = ObjectSchema { properties, required, ..ObjectSchema::default() };
        self.collect_fields(fields, &mut parts);
        let mut node = object().with("type", "object");
        if !parts.properties.is_empty() {
            node.set("properties", Node::Object(parts.properties));
        }
        if !parts.required.is_empty() {
            node.set("required", Node::list(parts.required));
        }
        match parts.rest {
            Some(rest) => node.set("additionalProperties", rest),
            None if fields.closed => node.set("additionalProperties", false),
            None => {}
        }
        if !parts.all_of.is_empty() {
            node.set("allOf", Node::list(parts.all_of));
        }
        node
    }

    fn collect_fields(self, fields: &Fields, parts: &mut ObjectSchema) {
        if let Some((tag, name)) = &fields.tag {
            let written = self.constant(name).with("readOnly", true);
            parts.properties.push((tag.clone(), written));
        }
        for field in &fields.fields {
            if field.flatten {
                self.collect_flattened(&field.ty.ty, parts);
                continue;
            }
            if field.required {
                parts.required.push(Node::from(&field.wire));
            }
            parts.properties.push((field.wire.clone(), self.property(field)));
        }
    }

    /// Adds a flattened type to the enclosing object.
    fn collect_flattened(self, ty: &Type, parts: &mut ObjectSchema) {
        match ty {
            Type::Named(id) => match &self.service.type_def(*id).kind {
                TypeKind::Struct(inner) => self.collect_fields(inner, parts),
                _ => parts.all_of.push(self.schema(ty)),
            },
            // Serde reads a flattened `Option` that does not match as `None`.
            Type::Option(inner) => {
                let any = Node::list([self.schema(inner), object().with("type", "object")]);
                parts.all_of.push(object().with("anyOf", any));
            }
            Type::Map(_, value) => parts.rest = Some(self.schema(value)),
            _ => parts.rest = Some(Node::from(true)),
        }
    }

    pub(super) fn property(self, field: &Field) -> Node {
        let about = Metadata {
            docs: &field.docs,
            rules: Some(&field.rules),
            aliases: &field.aliases,
            default: field.default.as_ref(),
            example: field.example.as_ref(),
            deprecated: field.deprecated,
        };
        let mut property = self.value_or_null(&field.ty.ty, &about, !field.ty.never_null);
        for (name, set) in [("readOnly", field.read_only), ("writeOnly", field.write_only)] {
            if set {
                self.wrap_reference(&mut property);
                property.set(name, true);
            }
        }
        property
    }

    /// Returns a schema that accepts exactly one string.
    pub(super) fn constant(self, text: &str) -> Node {
        let node = object().with("type", "string");
        match self.version {
            OpenApiVersion::V3_0 => node.with("enum", Node::list([Node::from(text)])),
            OpenApiVersion::V3_1 => node.with("const", text),
        }
    }

    /// Wraps a `$ref` in `allOf`, because OpenAPI 3.0 ignores its siblings.
    fn wrap_reference(self, node: &mut Node) {
        if node.has("$ref") && !self.is_3_1() {
            let inner = std::mem::replace(node, object());
            node.set("allOf", Node::list([inner]));
        }
    }

    /// Adds the description, default, example and deprecation to a schema.
    pub(super) fn describe(self, node: &mut Node, about: &Metadata<'_>) {
        let Metadata { docs, aliases, default, example, deprecated, .. } = about;
        let says_nothing = docs.is_empty() && aliases.is_empty() && !deprecated;
        if says_nothing && default.is_none() && example.is_none() {
            return;
        }
        self.wrap_reference(node);
        if !docs.is_empty() {
            let more = match node.get("description") {
                Some(Node::Value(serde_json::Value::String(more))) => format!("\n\n{more}"),
                _ => String::new(),
            };
            node.set("description", format!("{docs}{more}"));
        }
        if !aliases.is_empty() {
            let names: Vec<String> = aliases.iter().map(|name| format!("`{name}`")).collect();
            node.add_paragraph(&format!("Also read as {}.", names.join(" or ")));
        }
        if let Some(default) = default {
            node.set("default", *default);
        }
        if let Some(example) = example {
            let example = Node::from(*example);
            match self.version {
                OpenApiVersion::V3_0 => node.set("example", example),
                OpenApiVersion::V3_1 => node.set("examples", Node::list([example])),
            }
        }
        if *deprecated {
            node.set("deprecated", true);
        }
    }

    /// Returns the component schemas that the nodes in `rest` reference, directly or indirectly.
    pub(super) fn components(self, rest: &[&Node]) -> Node {
        let mut all: Vec<(String, Node)> =
            self.service.types.iter().flat_map(|ty| self.type_schemas(ty)).collect();
        for error in &self.service.errors {
            for variant in error.variants.iter().filter(|variant| variant.is_problem) {
                all.push((variant.schema.clone(), self.variant_schema(variant)));
            }
        }
        all.push((self.service.problem_schema().to_owned(), problem_schema()));

        // A name that isn't ASCII can't be a key, so it is kept as the title.
        for (name, schema) in all.iter_mut().filter(|(name, _)| !name.is_ascii()) {
            self.wrap_reference(schema);
            schema.set("title", &*name);
            *name = component_key(name);
        }
        referenced(all, rest)
    }

    /// Returns the reference to the schema of problem details.
    pub(super) fn problem(self) -> Node {
        reference(self.service.problem_schema())
    }

    /// The schema of a variant of an error: problem details with its code and its fields.
    fn variant_schema(self, variant: &ErrorVariant) -> Node {
        let fields = Fields { fields: variant.fields.clone(), ..Fields::default() };
        let code = ("code".to_owned(), self.constant(&variant.code));
        let members = self.object_schema(&fields, vec![code]);
        let mut schema = object().with("allOf", Node::list([self.problem(), members]));
        self.describe(&mut schema, &Metadata { docs: &variant.docs, ..Metadata::default() });
        schema
    }
}

/// Keeps the schemas that the nodes in `rest` reference, directly or indirectly.
pub(super) fn referenced(mut all: Vec<(String, Node)>, rest: &[&Node]) -> Node {
    let positions: std::collections::HashMap<&str, usize> =
        all.iter().enumerate().map(|(position, (name, _))| (&**name, position)).collect();
    let mut is_referenced = vec![false; all.len()];
    let mut pending = rest.to_vec();
    while let Some(node) = pending.pop() {
        node.each_reference(&mut |name| {
            if let Some(&position) = positions.get(name)
                && !is_referenced[position]
            {
                is_referenced[position] = true;
                pending.push(&all[position].1);
            }
        });
    }

    // `retain` visits the schemas in order.
    let mut is_referenced = is_referenced.into_iter();
    all.retain(|_| is_referenced.next().unwrap_or_default());
    Node::Object(all)
}

/// Canonical padded base64 (RFC 4648 §4). In OpenAPI 3.1, `contentEncoding` does not validate.
const BASE64: &str =
    "^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$";

/// `f32::MAX` as serde prints it, which is slightly above the exact value.
pub(super) const LARGEST_F32: f64 = 3.402_823_5e38;

/// An object schema under construction.
#[derive(Default)]
struct ObjectSchema {
    properties: Vec<(String, Node)>,
    required: Vec<Node>,
    /// The schema of additional properties.
    rest: Option<Node>,
    /// Further schemas that apply through `allOf`.
    all_of: Vec<Node>,
}

/// Whether a schema allows every value.
fn is_any(node: &Node) -> bool {
    !["$ref", "anyOf", "oneOf", "allOf", "enum", "const", "not"].iter().any(|name| node.has(name))
}

fn integer_schema(Integer { bits, signed, nonzero }: Integer) -> Node {
    let mut integer = object().with("type", "integer");
    if bits < 128 {
        integer.set("format", format!("{}{bits}", if signed { "int" } else { "uint" }));
    }
    match (bits, signed) {
        // Approximate bounds: most JSON parsers read these as `f64`.
        (128, true) => {
            integer.set("minimum", i128::MIN as f64);
            integer.set("maximum", i128::MAX as f64);
        }
        (128, false) => {
            integer.set("minimum", u32::from(nonzero));
            integer.set("maximum", u128::MAX as f64);
        }
        (bits, true) => {
            integer.set("minimum", i64::MIN >> (64 - bits.min(64)));
            integer.set("maximum", i64::MAX >> (64 - bits.min(64)));
        }
        (bits, false) => {
            integer.set("minimum", u32::from(nonzero));
            integer.set("maximum", u64::MAX >> (64 - bits.min(64)));
        }
    }
    if nonzero && signed {
        integer.set("not", object().with("enum", Node::list([Node::from(0)])));
    }
    integer
}

/// Returns a schema for any of the error variants, discriminated by `code`.
pub(super) fn any_variant(schemas: Schemas<'_>, variants: &[&ErrorVariant]) -> Node {
    match variants {
        [] => schemas.problem(),
        [only] => reference(&only.schema),
        _ => {
            let named = variants.iter().map(|variant| (&*variant.code, &*variant.schema));
            super::enums::one_of("code", named)
        }
    }
}

/// Returns the schema of problem details (RFC 9457 §3.1).
fn problem_schema() -> Node {
    let text = |docs: &str| object().with("type", "string").with("description", docs);
    let status = object()
        .with("type", "integer")
        .with("format", "int32")
        .with("minimum", 100)
        .with("maximum", 599)
        .with("description", "The HTTP status");
    let bound = |text: &str| object().with("type", "number").with("description", text);
    let error_properties = object()
        .with("pointer", text("The location in the JSON body (RFC 6901)"))
        .with("parameter", text("The parameter"))
        .with("in", text("The location of the parameter"))
        .with("rule", text("The violated rule"))
        .with("min", bound("The lower bound that the value or its length is below"))
        .with("max", bound("The upper bound that the value or its length is above"))
        .with("detail", text("A description of the error"));
    let error = object()
        .with("type", "object")
        .with("properties", error_properties)
        .with("required", Node::list([Node::from("detail")]));
    let errors = object()
        .with("type", "array")
        .with("items", error)
        .with("description", "The errors found in the request");
    let properties = object()
        .with(
            "type",
            text("A URI that names the kind of problem")
                .with("format", "uri-reference")
                .with("default", "about:blank"),
        )
        .with("title", text("The kind of problem in a few words"))
        .with("status", status)
        .with("detail", text("A description of this occurrence"))
        .with("instance", text("A URI that names this occurrence").with("format", "uri-reference"))
        .with("code", text("The name of the error, when the service declares it"))
        .with("errors", errors);
    object()
        .with("type", "object")
        .with("description", "Problem details (RFC 9457)")
        .with("properties", properties)
        .with("required", Node::list([Node::from("title"), Node::from("status")]))
}
