//! Compares path, query, header and cookie parameters.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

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
    /// Returns the default of an optional parameter as text, so that `1` equals `"1"`.
    fn default(&self, document: &Document<'a>) -> Option<String> {
        if self.required {
            return None;
        }
        match unwrap(document, self.schema.as_ref()?).default? {
            Value::Null => None,
            Value::String(text) => Some(text.clone()),
            other => Some(value_text(other)),
        }
    }

    /// Returns the fields of an object that is sent as one query parameter per field, or else the
    /// parameter itself.
    fn exploded(self, document: &Document<'a>) -> Vec<Self> {
        let object = common_constraints(document, self.schema.as_slice());
        let style = style::of(self.node.value, Types::OBJECT);
        let is_deep = style.name == "deepObject" && !matches!(object.unknown, Unknown::Like(_));
        let is_exploded = is_deep || (style.name == "form" && style.explode);
        if object.fields.is_empty() || !is_exploded {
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

    /// Whether `other` looks like this parameter under a new name.
    fn may_be_renamed_to(&self, other: &Self) -> bool {
        let plain = |name: &str| name.replace(['-', '_'], "").to_lowercase();
        let has_similar_name = plain(&self.name) == plain(&other.name);
        let has_same_type = self.node.value.get("schema") == other.node.value.get("schema")
            && self.required == other.required;
        self.place == other.place && (has_similar_name || has_same_type)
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
    // Each step below takes the parameters that it matches out of these lists.
    let mut removed = parameters(&comparison.old, old, by_position);
    let mut added = parameters(&comparison.new, new, by_position);
    let mut pairs = take_pairs(&mut removed, &mut added, |parameter| {
        format!("{} {}", parameter.place, parameter.key)
    });

    // Equal paths have the same parameters, whether or not they are declared.
    let is_in_path = |parameter: &Parameter<'_>| by_position && parameter.place == "path";
    let is_header = |parameter: &Parameter<'_>, names: &[&str]| {
        parameter.place == "header" && names.contains(&&*parameter.key)
    };
    removed.retain(|parameter| !is_in_path(parameter) && !is_header(parameter, &IMPLICIT_HEADERS));
    added.retain(|parameter| !is_in_path(parameter) && !is_header(parameter, &["content-type"]));

    // A parameter with the same name has moved. If then one is left on each side, it may have been
    // renamed.
    pairs.extend(take_pairs(&mut removed, &mut added, |parameter| parameter.name.clone()));
    if let ([was], [is]) = (&removed[..], &added[..])
        && was.may_be_renamed_to(is)
    {
        pairs.push((removed.remove(0), added.remove(0)));
    }

    let name = new.name();
    for was in removed {
        let message = format!("the parameter `{}` of {name} was removed", was.name);
        let at = (&was.node.at, &new.node.at);
        comparison.push(ChangeKind::ParameterRemoved, Impact::Breaking, at, &was.name, message);
    }
    for (was, is) in pairs {
        compare_parameters(comparison, &was, &is, &name);
    }
    for is in added {
        let must = if is.required { " and required" } else { "" };
        let message = format!("the parameter `{}` of {name} is new{must}", is.name);
        let at = (&old.node.at, &is.node.at);
        let impact = breaking_if(is.required);
        comparison.push(ChangeKind::ParameterAdded, impact, at, &is.name, message);
    }
}

/// Removes the parameters that have the same key on both sides, and returns them.
fn take_pairs<'a>(
    old: &mut Vec<Parameter<'a>>,
    new: &mut Vec<Parameter<'a>>,
    key: fn(&Parameter<'a>) -> String,
) -> Vec<(Parameter<'a>, Parameter<'a>)> {
    let mut positions: HashMap<String, usize> = HashMap::new();
    for (position, parameter) in new.iter().enumerate() {
        positions.insert(key(parameter), position);
    }

    let mut unmatched = new.drain(..).map(Some).collect::<Vec<_>>();
    let mut pairs = Vec::new();
    for parameter in std::mem::take(old) {
        if let Some(&position) = positions.get(&key(&parameter))
            && let Some(counterpart) = unmatched[position].take()
        {
            pairs.push((parameter, counterpart));
        } else {
            old.push(parameter);
        }
    }
    new.extend(unmatched.into_iter().flatten());
    pairs
}

/// Reports the changes between two parameters that match. `owner` names their operation.
fn compare_parameters<'a>(
    comparison: &mut Comparison<'a>,
    old: &Parameter<'a>,
    new: &Parameter<'a>,
    owner: &str,
) {
    let at = (&old.node.at, &new.node.at);
    let what = match new.node.at.component("parameters") {
        Some(_) => format!("the shared parameter `{}`", new.name),
        None => format!("the parameter `{}` of {owner}", new.name),
    };
    let types = style::types(&comparison.old, old.schema.as_slice())
        .and(style::types(&comparison.new, new.schema.as_slice()));
    let old_default = old.default(&comparison.old);
    let new_default = new.default(&comparison.new);
    let mut report = |kind, impact, text: String| {
        comparison.push(kind, impact, at, &new.name, format!("{what} {text}"));
    };

    if old.place != new.place {
        let text = format!("is in the {} now, it was in the {}", new.place, old.place);
        report(ChangeKind::ParameterMoved, Impact::Breaking, text);
    } else if old.key != new.key {
        let text = format!("was called `{}`", old.name);
        report(ChangeKind::ParameterRenamed, Impact::Breaking, text);
    }
    if old.required != new.required {
        let text = if new.required { "is now required" } else { "is now optional" };
        report(ChangeKind::ParameterRequired, breaking_if(new.required), text.to_owned());
    }
    if old.place == new.place
        && !old.is_deep
        && !new.is_deep
        && style::of(old.node.value, types) != style::of(new.node.value, types)
    {
        report(ChangeKind::ParameterStyle, Impact::Breaking, style::CHANGED.into());
    }
    if old.node.flag("x-multi-segment") && !new.node.flag("x-multi-segment") {
        report(ChangeKind::ParameterStyle, Impact::Breaking, "can no longer contain `/`".into());
    }
    if let (Some(was), Some(is)) = (old_default, new_default)
        && was != is
    {
        let text = format!("defaults to `{is}` now instead of `{was}`");
        report(ChangeKind::ParameterDefault, Impact::Breaking, text);
    }

    if let (Some(was), Some(is)) = (&old.schema, &new.schema) {
        comparison.enqueue([was.clone(), is.clone()], Direction::Request, Medium::Text);
    } else {
        content::compare(comparison, &old.node, &new.node, Direction::Request, &what);
    }
}

/// Lists the parameters of an operation, including those inherited from its path item.
fn parameters<'a>(
    document: &Document<'a>,
    operation: &Operation<'a>,
    by_position: bool,
) -> Vec<Parameter<'a>> {
    let mut parameters = Vec::new();
    let mut seen = HashSet::new();
    // The operation's parameters come first, so that they override those of the path item.
    let inherited = operation.item.items_of("parameters");
    for node in operation.node.items_of("parameters").chain(inherited) {
        let Some(node) = document.resolve(node) else { continue };
        let (Some(name), Some(place)) = (node.text("name"), node.text("in")) else { continue };
        let key = match place {
            "path" if by_position => key_in_path(operation.path, name),
            "header" => name.to_lowercase(),
            _ => name.to_owned(),
        };
        let schema = node.get("schema");
        let required = place == "path" || node.flag("required");
        let declared =
            Parameter { place, name: name.to_owned(), is_deep: false, key, node, schema, required };
        for parameter in declared.exploded(document) {
            if seen.insert((place, parameter.key.clone())) {
                parameters.push(parameter);
            }
        }
    }
    parameters
}

/// Returns the position of a parameter among those of a path, or its name if the path lacks it.
fn key_in_path(path: &str, name: &str) -> String {
    match path.find(&format!("{{{name}}}")) {
        Some(start) => path[..start].matches('{').count().to_string(),
        None => name.to_owned(),
    }
}
