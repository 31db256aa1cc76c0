//! Describes the methods with `#[tool]`: for `tools/list`, and as `x-tool` in the document.
//!
//! The schemas are those of OpenAPI 3.1 without references, which many clients don't follow.

use std::collections::HashMap;

use super::node::{Node, object};
use super::portable::tree::each_subschema;
use super::schema::{Metadata, Schemas, component_key};
use super::{OpenApiVersion, is_required, text_schema};
use crate::model::tools::Argument;
use crate::model::{
    Data, Direction, Enum, Field, Fields, Method, Rules, Service, Type, TypeKind, Variant, Verb,
};

/// The keywords that the server's check of arguments reads.
const CHECKED: [&str; 17] = [
    "type",
    "const",
    "enum",
    "not",
    "format",
    "minimum",
    "maximum",
    "minLength",
    "maxLength",
    "items",
    "prefixItems",
    "properties",
    "required",
    "additionalProperties",
    "allOf",
    "anyOf",
    "oneOf",
];

fn schemas(service: &Service) -> Schemas<'_> {
    Schemas { service, version: OpenApiVersion::V3_1 }
}

/// Whether every value of a type is a JSON object. Other results are wrapped in one.
pub(crate) fn is_object(service: &Service, ty: &Type) -> bool {
    match ty {
        Type::Option(_) => false,
        Type::Named(id) if let TypeKind::Newtype(inner, _) = &service.type_def(*id).kind => {
            is_object(service, &inner.ty)
        }
        _ => schemas(service).kind(ty) == Some("object"),
    }
}

/// Adds `x-tool` to the operation of a tool. It has the facts that HTTP clients don't depend on.
pub(super) fn mark(service: &Service, method: &Method, operation: &mut Node) {
    let Some(name) = &method.tool else { return };
    let arguments =
        method.arguments(service).into_iter().map(|argument| argument.tool_name().into());
    let mut tool = object().with("name", name).with("arguments", Node::list(arguments));
    if let Some(ty) = method.result_body(service) {
        tool.set("wrapsResult", !is_object(service, ty));
    }
    operation.set("x-tool", tool);
}

/// Writes the entries of `tools/list`.
pub(crate) struct Definitions<'a> {
    service: &'a Service,
    inputs: Inliner,
    outputs: Inliner,
}

impl<'a> Definitions<'a> {
    pub(crate) fn new(service: &'a Service) -> Self {
        let inputs = Inliner::new(service, Direction::Request);
        Self { service, inputs, outputs: Inliner::new(service, Direction::Response) }
    }

    /// Returns the entry of a tool as JSON.
    pub(crate) fn of(&self, name: &str, method: &Method) -> String {
        let mut tool = object().with("name", name).with("description", &method.docs);
        if method.deprecated {
            tool.add_paragraph("Deprecated.");
        }
        if let Some(summary) = &method.summary {
            tool.set("title", summary);
        }
        tool.set("inputSchema", self.input(method));
        if let Some(schema) = self.output(method) {
            tool.set("outputSchema", schema);
        }
        let is_repeatable = !matches!(method.verb, Verb::Post | Verb::Patch);
        let hints = object()
            .with("readOnlyHint", method.verb == Verb::Get)
            .with("idempotentHint", method.idempotent().unwrap_or(is_repeatable));
        // Cannot fail: all keys are strings.
        serde_json::to_string(&tool.with("annotations", hints)).unwrap_or_default()
    }

    /// Returns the schema that the server checks a call against, as JSON. These definitions must be
    /// those of `service` [`with_aliases`].
    pub(crate) fn arguments(&self, service: &Service, method: &Method) -> String {
        let arguments = method.arguments(service);
        let mut properties = object();
        for argument in &arguments {
            if service.check_inlining(argument.ty).is_err() {
                continue;
            }
            let mut schema = self.inputs.inlined(self.argument_schema(argument), &mut Vec::new());
            keep_checked_keywords(&mut schema);

            for alias in argument.field.iter().flat_map(|field| &field.aliases) {
                let is_taken = arguments.iter().any(|other| other.tool_name() == alias.as_str());
                if !is_taken {
                    properties.set(alias, schema.clone().with("x-name", argument.name));
                }
            }
            properties.set(argument.tool_name(), schema.with("x-name", argument.name));
        }
        // Cannot fail: all keys are strings.
        serde_json::to_string(&object().with("properties", properties)).unwrap_or_default()
    }

    fn input(&self, method: &Method) -> Node {
        let mut properties = object();
        let mut required = Vec::new();
        for argument in method.arguments(self.service) {
            // The check has reported this argument.
            if self.service.check_inlining(argument.ty).is_err() {
                continue;
            }
            let mut schema = self.argument_schema(&argument);
            if argument.needs_items() && !schema.has("minItems") {
                schema.set("minItems", 1);
            }
            properties.set(argument.tool_name(), self.inputs.inlined(schema, &mut Vec::new()));
            if is_argument_required(&argument) {
                required.push(argument.tool_name().into());
            }
        }
        record(properties, required).with("additionalProperties", false)
    }

    fn argument_schema(&self, &Argument { ty, param, field, .. }: &Argument<'_>) -> Node {
        let schemas = schemas(self.service);
        if let Some(field) = field {
            let mut field = field.clone();
            field.aliases.clear();
            field.ty.never_null = true;
            return schemas.property(&field);
        }
        let about = Metadata {
            docs: &param.docs,
            rules: Some(&param.rules),
            default: param.default.as_ref(),
            example: param.example.as_ref(),
            deprecated: param.deprecated,
            ..Metadata::default()
        };
        text_schema(schemas, ty, &about)
    }

    fn output(&self, method: &Method) -> Option<Node> {
        let ty = method.result_body(self.service)?;
        self.service.check_inlining(ty).ok()?;
        let schema = self.outputs.inlined(schemas(self.service).schema(ty), &mut Vec::new());
        Some(if is_object(self.service, ty) {
            schema.with("type", "object")
        } else {
            record(object().with("result", schema), vec!["result".into()])
        })
    }
}

fn is_argument_required(&Argument { ty, param, field, .. }: &Argument<'_>) -> bool {
    if let Some(field) = field {
        return field.required && is_required(ty, &field.rules);
    }
    let is_required_body = param.is_whole_body() && !param.is_optional_body();
    is_required_body || param.default.is_none() && is_required(ty, &param.rules)
}

/// Removes all keywords but the [`CHECKED`] ones from a schema and its subschemas.
fn keep_checked_keywords(schema: &mut Node) {
    each_subschema(schema, &mut |part| {
        if let Node::Object(members) = part {
            members.retain(|(keyword, _)| CHECKED.contains(&&**keyword));
        }
    });
}

/// Returns a service in which each alias is a field or a variant of its own.
pub(crate) fn with_aliases(service: &Service) -> Service {
    let mut service = service.clone();
    for ty in &mut service.types {
        match &mut ty.kind {
            TypeKind::Struct(fields) => add_alias_fields(fields),
            TypeKind::Enum(item) if item.repr.is_none() => add_alias_variants(item),
            _ => {}
        }
    }
    service
}

/// Appends a copy of a field for each of its aliases. A value may use any one of the names, so none
/// of them is required.
fn add_alias_fields(Fields { fields, .. }: &mut Fields) {
    let mut copies = Vec::new();
    for field in fields.iter_mut().filter(|field| !field.aliases.is_empty()) {
        field.required = false;
        for alias in &field.aliases {
            copies.push(Field { wire: alias.clone(), ..field.clone() });
        }
    }
    fields.extend(copies);
}

/// Puts a copy of a variant before it for each of its aliases, and adds the aliases of its fields.
fn add_alias_variants(item: &mut Enum) {
    let mut variants = Vec::new();
    for mut variant in std::mem::take(&mut item.variants) {
        if let Data::Fields(fields) = &mut variant.data {
            add_alias_fields(fields);
        }
        for (alias, number) in variant.aliases.iter().zip(1..) {
            let schema = format!("{}-{number}", variant.schema);
            variants.push(Variant { wire: alias.clone(), schema, ..variant.clone() });
        }
        variants.push(variant);
    }
    *item = Enum::new(item.tagging.clone(), variants, item.closed, None);
}

/// Returns the schema of an object with these properties.
fn record(properties: Node, required: Vec<Node>) -> Node {
    let schema = object().with("type", "object").with("properties", properties);
    if required.is_empty() { schema } else { schema.with("required", Node::List(required)) }
}

/// The schemas of the declared types in one direction.
///
/// Clients discard a result that breaks its schema, after the method has run. The server checks no
/// rule of a result, so that schema has only the shape that serde writes.
struct Inliner {
    named: HashMap<String, Node>,
    direction: Direction,
}

impl Inliner {
    fn new(service: &Service, direction: Direction) -> Self {
        let mut service = service.clone();
        for ty in &mut service.types {
            match &mut ty.kind {
                TypeKind::Struct(fields) | TypeKind::Tuple(fields) => restrict(fields, direction),
                TypeKind::Enum(item) => {
                    for variant in &mut item.variants {
                        if let Data::Fields(fields) = &mut variant.data {
                            restrict(fields, direction);
                        }
                    }
                }
                TypeKind::Newtype(_, rules) if direction == Direction::Response => {
                    *rules = Rules::default();
                }
                _ => {}
            }
        }
        let named = service.types.iter().flat_map(|ty| schemas(&service).type_schemas(ty));
        Self {
            named: named.map(|(name, schema)| (component_key(&name), schema)).collect(),
            direction,
        }
    }

    /// Replaces references by their targets. An extern schema may refer to an unknown type, or to
    /// one of the `enclosing` types that are being inlined. Such a reference allows any value.
    fn inlined(&self, mut root: Node, enclosing: &mut Vec<String>) -> Node {
        each_subschema(&mut root, &mut |schema| {
            self.simplify(schema);
            if let Some(keys) = schema.get_mut("propertyNames") {
                *keys = self.inlined(keys.take(), enclosing);
            }
            let name = schema.target().unwrap_or_default().to_owned();
            schema.extract("$ref");
            if let Some(target) = self.named.get(&name)
                && !enclosing.contains(&name)
            {
                enclosing.push(name);
                let mut target = self.inlined(target.clone(), enclosing);
                enclosing.pop();
                if let Some(docs) = target.extract("description") {
                    schema.add_paragraph(docs.string().unwrap_or_default());
                }
                *schema = target.merged(schema.take());
            }
            split_types(schema);
        });
        root
    }

    /// Removes the keywords of OpenAPI, and the bounds that JavaScript would round.
    fn simplify(&self, schema: &mut Node) {
        if schema.extract("nullable") == Some(true.into())
            && let Some(kind) = schema.string_of("type")
        {
            schema.set("type", Node::list([kind.into(), "null".into()]));
        }
        let is_input = self.direction == Direction::Request;
        let is_string = schema.json_type() == Some("string");
        let Node::Object(members) = schema else { return };
        members.retain(|(keyword, value)| match (&**keyword, value) {
            ("discriminator", _) => false,
            // The variants of an `IpAddr` have no type of their own.
            ("format", format) if matches!(format.string(), Some("ipv4" | "ipv6")) => is_input,
            ("format" | "pattern", _) => is_input && is_string,
            ("minimum" | "maximum", Node::Value(bound)) => {
                is_input && bound.as_f64().is_some_and(|bound| bound.abs() < 2_f64.powi(53))
            }
            _ => true,
        });
    }
}

/// Writes a nullable type as `anyOf`, because the APIs of some models refuse a list in `type`.
fn split_types(schema: &mut Node) {
    if let Some(Node::List(kinds)) = schema.get("type").cloned()
        && let [kind, null] = &kinds[..]
        && null.string() == Some("null")
    {
        let annotations = schema.extract_annotations();
        let variants = [schema.take().with("type", kind.clone()), object().with("type", "null")];
        *schema = annotations.with("anyOf", Node::list(variants));
    }
}

/// Keeps the fields and rules that apply in one direction.
fn restrict(Fields { fields, .. }: &mut Fields, direction: Direction) {
    if direction == Direction::Request {
        return fields.retain(|field| !field.read_only);
    }
    fields.retain(|field| !field.write_only);
    for field in fields {
        field.required = field.always_written;
        field.rules = Rules::default();
    }
}
