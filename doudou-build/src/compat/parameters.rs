//! Compares path, query, header and cookie parameters.

use std::collections::{HashMap, HashSet};

use super::document::{Document, Node};
use super::endpoint::Operation;
use super::normal::{Types, Unknown, common_constraints, unwrap, value_text};
use super::pair::Medium;
use super::{ChangeKind, Comparison, Direction, Impact, breaking_if, content, style};

/// Headers that a document may also describe by content types and security schemes.
const IMPLICIT_HEADERS: [&str; 3] = ["accept", "authorization", "content-type"];

#[derive(Debug, Clone)]
struct Parameter<'a> {
    place: &'a str,
    name: String,
    /// Whether this is a field of an object in the style `deepObject`, named as on the wire.
    is_deep: bool,
    /// The key that matches old and new parameters: the name, or the position in the path.
    key: String,
    node: Node<'a>,
    schema: Option<Node<'a>>,
    required: bool,
}

impl<'a> Parameter<'a> {
    fn default(&self, document: &Document<'a>) -> Option<String> {
        let default = unwrap(document, self.schema.as_ref()?).default;
        let default = default.filter(|value| !value.is_null() && !self.required)?;
        Some(default.as_str().map_or_else(|| value_text(default), str::to_owned))
    }

    /// Returns the fields of an object that is sent as one query parameter per field, or else the
    /// parameter itself.
    fn exploded(self, document: &Document<'a>) -> Vec<Self> {
        let object = common_constraints(document, self.schema.as_slice());
        let style = style::of(self.node.value, Types::OBJECT);
        let is_deep = style.0 == "deepObject" && !matches!(object.unknown, Unknown::Like(_));
        if object.fields.is_empty() || style != ("form", true) && !is_deep {
            return vec![self];
        }
        let fields = object.fields.into_iter().map(|(field, mut nodes)| {
            let required = self.required && object.required.contains(field);
            let name = if !is_deep {
                field.to_owned()
            } else if style::types(document, &nodes) == Types::ARRAY {
                format!("{}[{field}][]", self.name)
            } else {
                format!("{}[{field}]", self.name)
            };
            Self { key: name.clone(), name, is_deep, schema: nodes.pop(), required, ..self.clone() }
        });
        fields.collect()
    }

    fn may_be_renamed_to(&self, other: &Self) -> bool {
        let plain = |name: &str| name.replace(['-', '_'], "").to_lowercase();
        self.place == other.place
            && (plain(&self.name) == plain(&other.name)
                || self.node.value.get("schema") == other.node.value.get("schema")
                    && self.required == other.required)
    }
}

/// Compares the parameters of two operations. If their paths are equal, path parameters are matched
/// by position.
pub(super) fn compare<'a>(
    comparison: &mut Comparison<'a>,
    old: &Operation<'a>,
    new: &Operation<'a>,
    by_position: bool,
) {
    let mut left = parameters(&comparison.old, old, by_position);
    let mut added = parameters(&comparison.new, new, by_position);
    let mut pairs = take_pairs(&mut left, &mut added, |parameter| {
        format!("{} {}", parameter.place, parameter.key)
    });
    // Equal paths have the same parameters, whether or not they are declared.
    let is_in_path = |parameter: &Parameter<'_>| by_position && parameter.place == "path";
    let is_header = |parameter: &Parameter<'_>, names: &[&str]| {
        parameter.place == "header" && names.contains(&&*parameter.key)
    };
    left.retain(|parameter| !is_in_path(parameter) && !is_header(parameter, &IMPLICIT_HEADERS));
    added.retain(|parameter| !is_in_path(parameter) && !is_header(parameter, &["content-type"]));
    pairs.extend(take_pairs(&mut left, &mut added, |parameter| parameter.name.clone()));
    let renamed = match (&left[..], &added[..]) {
        ([a], [b]) if a.may_be_renamed_to(b) => Some((left.remove(0), added.remove(0))),
        _ => None,
    };
    let name = new.name();
    for old in left {
        let message = format!("the parameter `{}` of {name} was removed", old.name);
        let at = (&old.node.at, &new.node.at);
        comparison.push(ChangeKind::ParameterRemoved, Impact::Breaking, at, &old.name, message);
    }
    for (a, b) in pairs.into_iter().chain(renamed) {
        compare_parameters(comparison, &a, &b, &name);
    }
    for b in added {
        let must = if b.required { " and required" } else { "" };
        let message = format!("the parameter `{}` of {name} is new{must}", b.name);
        let at = (&old.node.at, &b.node.at);
        let impact = breaking_if(b.required);
        comparison.push(ChangeKind::ParameterAdded, impact, at, &b.name, message);
    }
}

/// Removes the parameters that have the same key on both sides, and returns them.
fn take_pairs<'a>(
    old: &mut Vec<Parameter<'a>>,
    new: &mut Vec<Parameter<'a>>,
    key: fn(&Parameter<'a>) -> String,
) -> Vec<(Parameter<'a>, Parameter<'a>)> {
    let positions: HashMap<_, _> = new.iter().map(key).zip(0..).collect();
    let mut free = new.drain(..).map(Some).collect::<Vec<_>>();
    let mut pairs = Vec::new();
    old.retain(|old| {
        let found = positions.get(&key(old)).and_then(|at: &usize| free[*at].take());
        found.map(|new| pairs.push((old.clone(), new))).is_none()
    });
    new.extend(free.into_iter().flatten());
    pairs
}

fn compare_parameters<'a>(
    comparison: &mut Comparison<'a>,
    a: &Parameter<'a>,
    b: &Parameter<'a>,
    owner: &str,
) {
    let at = (&a.node.at, &b.node.at);
    let what = match b.node.at.component("parameters") {
        Some(_) => format!("the shared parameter `{}`", b.name),
        None => format!("the parameter `{}` of {owner}", b.name),
    };
    let types = style::types(&comparison.old, a.schema.as_slice())
        .and(style::types(&comparison.new, b.schema.as_slice()));
    let defaults = a.default(&comparison.old).zip(b.default(&comparison.new));
    let mut report = |kind, impact, text: String| {
        comparison.push(kind, impact, at, &b.name, format!("{what} {text}"));
    };
    if a.place != b.place {
        let text = format!("is in the {} now, it was in the {}", b.place, a.place);
        report(ChangeKind::ParameterMoved, Impact::Breaking, text);
    } else if a.key != b.key {
        let text = format!("was called `{}`", a.name);
        report(ChangeKind::ParameterRenamed, Impact::Breaking, text);
    }
    if a.required != b.required {
        let text = if b.required { "is now required" } else { "is now optional" };
        report(ChangeKind::ParameterRequired, breaking_if(b.required), text.to_owned());
    }
    if a.place == b.place
        && !a.is_deep
        && !b.is_deep
        && style::of(a.node.value, types) != style::of(b.node.value, types)
    {
        report(ChangeKind::ParameterStyle, Impact::Breaking, style::CHANGED.into());
    }
    if a.node.flag("x-multi-segment") && !b.node.flag("x-multi-segment") {
        report(ChangeKind::ParameterStyle, Impact::Breaking, "can no longer contain `/`".into());
    }
    if let Some((was, is)) = defaults.filter(|(was, is)| was != is) {
        let text = format!("defaults to `{is}` now instead of `{was}`");
        report(ChangeKind::ParameterDefault, Impact::Breaking, text);
    }
    match a.schema.clone().zip(b.schema.clone()) {
        Some(schemas) => comparison.enqueue(schemas.into(), Direction::Request, Medium::Text),
        None => content::compare(comparison, &a.node, &b.node, Direction::Request, &what),
    }
}

/// Lists the parameters of an operation, including those inherited from its path item.
fn parameters<'a>(
    document: &Document<'a>,
    operation: &Operation<'a>,
    by_position: bool,
) -> Vec<Parameter<'a>> {
    let mut found: Vec<Parameter<'a>> = Vec::new();
    let mut known = HashSet::new();
    let own = operation.node.items_of("parameters");
    for node in own.chain(operation.item.items_of("parameters")) {
        let Some(node) = document.resolve(node) else { continue };
        let (Some(name), Some(place)) = (node.text("name"), node.text("in")) else { continue };
        let position = || operation.path.find(&format!("{{{name}}}"));
        let key = match place {
            "path" if by_position => {
                let position = position().map(|at| operation.path[..at].matches('{').count());
                position.map_or_else(|| name.to_owned(), |number| number.to_string())
            }
            "header" => name.to_lowercase(),
            _ => name.to_owned(),
        };
        let schema = node.get("schema");
        let required = place == "path" || node.flag("required");
        let all =
            Parameter { place, name: name.to_owned(), is_deep: false, key, node, schema, required }
                .exploded(document);
        found.extend(
            all.into_iter().filter(|parameter| known.insert((place, parameter.key.clone()))),
        );
    }
    found
}
