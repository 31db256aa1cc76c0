//! Merges the references and the `allOf` of a schema into one alternative.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

use serde_json::Value;

use super::alternative::{Alternative, Unknown, value_text};
use super::keywords::{self, STRING};
use super::limits::Number;
use super::types::Types;
use super::union::Union;
use super::wrappers::{adds_null, exact, is_null_variant};
use super::{formats, pattern};
use crate::compat::document::{Document, Node, is_empty};
use crate::model::formats::ALPHANUMERIC;

/// Returns the constraints that all variants of the intersection of schemas share.
pub(in crate::compat) fn common_constraints<'a>(
    document: &Document<'a>,
    nodes: &[Node<'a>],
) -> Alternative<'a> {
    Flattening::of(document, nodes).finish()
}

/// An alternative under construction.
#[derive(Clone, Default)]
pub(super) struct Flattening<'a> {
    pub(super) alternative: Alternative<'a>,
    /// The unions whose variant is still to be chosen.
    pub(super) unions: VecDeque<Rc<Union<'a>>>,
    pub(super) forbids_null: bool,
    /// The ids of the merged nodes.
    pub(super) seen: BTreeSet<usize>,
}

impl<'a> Flattening<'a> {
    pub(super) fn of(document: &Document<'a>, nodes: &[Node<'a>]) -> Self {
        let mut flattening = Self::default();
        nodes.iter().for_each(|node| flattening.merge(document, node, false));
        flattening
    }

    /// Adds the constraints of a schema. With `nullable`, they don't apply to `null`.
    pub(super) fn merge(&mut self, document: &Document<'a>, node: &Node<'a>, nullable: bool) {
        let mut queue = VecDeque::from([(node.clone(), nullable)]);
        while let Some((node, nullable)) = queue.pop_front() {
            if self.seen.insert(node.id()) && document.spend(1) {
                let nullable = nullable || adds_null(node.value);
                let parts = self.add(document, &node, nullable);
                queue.extend(parts.into_iter().map(|part| (part, nullable)));
            }
        }
    }

    /// Returns the alternative, with one spelling for constraints that can be written in several.
    pub(super) fn finish(self) -> Alternative<'a> {
        let mut alternative = self.alternative;
        // An object that must be `{}` is one without fields.
        if alternative.values.take_if(|values| values.keys().eq(["{}"])).is_some() {
            alternative.types = Types::OBJECT;
            alternative.unknown = Unknown::Closed;
            alternative.fields.clear();
        }
        if alternative.types == Types::ALL {
            // Documents often omit a type that the other keywords imply.
            if !alternative.fields.is_empty() || !matches!(alternative.unknown, Unknown::Open) {
                alternative.types = Types::OBJECT;
            } else if !alternative.items.is_empty() || !alternative.first_items.is_empty() {
                alternative.types = Types::ARRAY;
            } else if alternative.formats.iter().any(|format| formats::is_standard_format(format)) {
                alternative.types = Types::STRING;
            }
        }
        if alternative.types.and(Types::NUMBER) == Types::INTEGER {
            alternative.limits.settle_whole();
        }
        if alternative.formats.contains("float") {
            alternative.limits.remove_float_range();
        }
        if formats::WITH_PATTERN.iter().any(|format| alternative.formats.contains(format)) {
            alternative.patterns.clear();
        }
        alternative.settle_values();
        alternative
    }

    /// Merges the keywords of one node. Returns the other schemas that it includes.
    fn add(&mut self, document: &Document<'a>, node: &Node<'a>, nullable: bool) -> Vec<Node<'a>> {
        if let Some(original) = exact(node) {
            return vec![original];
        }

        let mut parts = Vec::new();
        if let Some(reference) = node.text("$ref") {
            match document.find(reference) {
                Some(target) => parts.push(target),
                None => self.alternative.keywords.extend([("$ref", reference.into())]),
            }
            // OpenAPI 3.0 ignores the keywords next to `$ref`.
            if !document.lists_types {
                return parts;
            }
        }
        // A union that had too many combinations to expand is compared as its bare list.
        if node.value.is_array() {
            parts.extend(self.add_union(node, node, nullable));
        }

        // The schema `false` allows no value.
        let mut forbids_null = node.value == false;
        if forbids_null {
            self.alternative.types = Types::NONE;
        }
        for (keyword, value) in node.value.as_object().into_iter().flatten() {
            let child = || Node { value, at: node.at.join(keyword) };
            let listed = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            // These keywords imply a type; see `finish`.
            forbids_null |= matches!(
                &**keyword,
                "properties" | "items" | "additionalProperties" | "format" | "contentMediaType"
            );
            let alternative = &mut self.alternative;
            match &**keyword {
                "allOf" => parts.extend(child().items()),
                "oneOf" | "anyOf" => parts.extend(self.add_union(node, &child(), nullable)),
                "type" => {
                    let types = listed.iter().map(|name| Types::named(name.as_str().unwrap_or("")));
                    alternative.types = alternative.types.and(types.fold(Types::NONE, Types::or));
                    forbids_null = true;
                }
                "const" => forbids_null |= self.add_values(std::slice::from_ref(value)),
                "enum" if !listed.is_empty() => forbids_null |= self.add_values(listed),
                "pattern" => {
                    alternative
                        .patterns
                        .extend(value.as_str().map(|pattern| (pattern::key(pattern), pattern)));
                }
                // Older documents state this rule only in words.
                "description" if value.as_str().is_some_and(formats::describes_alphanumeric) => {
                    alternative.patterns.extend([(pattern::key(ALPHANUMERIC), ALPHANUMERIC)]);
                }
                "multipleOf" => {
                    alternative.multiple_of = Number::of(value).or(alternative.multiple_of);
                }
                "uniqueItems" => alternative.unique |= value == true,
                "items" if !value.is_array() => alternative.items.push(child()),
                "items" | "prefixItems" | "x-prefixItems" => {
                    alternative.first_items = child().items().collect();
                }
                "properties" => self.add_fields(node, &child()),
                "required" => alternative.required.extend(listed.iter().filter_map(Value::as_str)),
                "additionalProperties" | "unevaluatedProperties" => self.add_unknown(child()),
                "propertyNames" => alternative.keys.push(child()),
                other if is_bound(other) => alternative.limits.add(node),
                other if keywords::OPAQUE.contains(&other) => {
                    alternative.keywords.entry(other).or_insert_with(|| keywords::canonical(value));
                }
                _ => {}
            }
        }

        for format in formats::of(node) {
            let is_integer_range = self.alternative.limits.add_format(format);
            if !is_integer_range {
                self.alternative.formats.insert(format);
            }
        }
        self.forbids_null |= forbids_null && !nullable;
        parts
    }

    /// Records a union, or returns its variant if it has only one beside `null`.
    fn add_union(&mut self, owner: &Node<'a>, list: &Node<'a>, nullable: bool) -> Option<Node<'a>> {
        let mut variants: Vec<_> =
            list.items().filter(|variant| !is_null_variant(variant.value)).collect();
        // A decimal is a string. Older documents add that the server also reads a number.
        if let [text, number] = &variants[..]
            && (text.text("format"), number.text("format")) == (Some("decimal"), None)
            && number.text("type") == Some("number")
        {
            variants.pop();
        }
        match variants.len() {
            // The list has only variants for `null`.
            0 if list.items().next().is_some() => self.alternative.types = Types::NONE,
            0 => {}
            _ if let Some(values) = constants(&variants) => {
                self.forbids_null |= self.add_values(&values) && !nullable;
            }
            1 if owner.value.get("discriminator").is_none() => return variants.pop(),
            _ => self.unions.push_back(Rc::new(Union::new(owner, list, variants, nullable))),
        }
        None
    }

    /// Restricts the alternative to the listed values. Returns whether they exclude `null`.
    pub(super) fn add_values(&mut self, listed: &[Value]) -> bool {
        let values = listed.iter().filter(|value| !value.is_null());
        let values: BTreeMap<_, _> =
            values.map(|value| (value_text(value), value.clone())).collect();
        match &mut self.alternative.values {
            Some(known) => known.retain(|text, _| values.contains_key(text)),
            none => *none = Some(values),
        }
        !listed.contains(&Value::Null)
    }

    fn add_fields(&mut self, owner: &Node<'a>, properties: &Node<'a>) {
        for (name, field) in properties.members() {
            self.alternative.fields.entry(name).or_default().push(field);
        }
        // doudou's problem details have a `code`, even where only the declared errors list it.
        if owner.text("description") == Some("Problem details (RFC 9457)") {
            let code = Node { value: &STRING, at: properties.at.join("code") };
            self.alternative.fields.entry("code").or_insert_with(|| vec![code]);
        }
    }

    fn add_unknown(&mut self, unknown: Node<'a>) {
        match (&mut self.alternative.unknown, unknown.value) {
            (Unknown::Closed, _) => {}
            (known, Value::Bool(false)) => *known = Unknown::Closed,
            (_, value) if is_empty(value) => {}
            (Unknown::Like(nodes), _) => nodes.push(unknown),
            (known @ Unknown::Open, _) => *known = Unknown::Like(vec![unknown]),
        }
    }
}

/// Whether a keyword is a bound, such as `minLength` or `exclusiveMaximum`. `minContains` and
/// `maxContains` are compared only for equality.
fn is_bound(keyword: &str) -> bool {
    matches!(keyword.get(..3), Some("min" | "max" | "exc")) && !keyword.ends_with("Contains")
}

/// Returns the values of variants that do nothing but list and describe them. Returns `None` if any
/// variant has another constraint, or lists no value.
fn constants(variants: &[Node<'_>]) -> Option<Vec<Value>> {
    let mut values = Vec::new();
    for variant in variants {
        let mut listed: Vec<Value> = Vec::new();
        for (keyword, value) in variant.value.as_object()? {
            match &**keyword {
                "const" if listed.is_empty() => listed.push(value.clone()),
                "enum" if listed.is_empty() => listed.extend_from_slice(value.as_array()?),
                "type" | "title" | "description" if value.is_string() => {}
                _ => return None,
            }
        }
        if listed.is_empty() {
            return None;
        }
        values.append(&mut listed);
    }
    Some(values)
}
