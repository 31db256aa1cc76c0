//! Names of locations, and help texts, for messages.

use std::fmt;

use super::document::{Document, Node, Pointer};
use super::{ChangeKind, Direction};

/// The message for a change of a schema.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Sentence {
    pub(super) element: Element,
    /// The description of the change.
    pub(super) text: String,
}

/// A schema, field, item or parameter, as a message names it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Element {
    pub(super) name: String,
    /// The affected uses. Empty if the name implies the direction.
    pub(super) directions: Vec<Direction>,
}

impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { element: Element { name, directions }, text } = self;
        match directions[..] {
            [] => write!(f, "{name}: {text}"),
            [only] => write!(f, "{name} in {}: {text}", only.plural()),
            _ => write!(f, "{name} in requests and responses: {text}"),
        }
    }
}

/// A description of a location.
pub(super) struct Named {
    pub(super) element: Element,
    /// The bare name of the element.
    pub(super) subject: String,
}

impl Named {
    fn new(name: String, subject: &str) -> Self {
        Self { element: Element { name, directions: Vec::new() }, subject: subject.to_owned() }
    }

    fn used_in(mut self, direction: Direction) -> Self {
        self.element.directions.push(direction);
        self
    }
}

/// Describes the schema, field, item or parameter at a pointer.
pub(super) fn schema(document: &Document<'_>, at: &Pointer, direction: Direction) -> Named {
    let steps = at.steps();
    let steps: Vec<&str> = steps.iter().map(String::as_str).collect();
    match &steps[..] {
        ["components", "schemas", name, rest @ ..] => {
            let path = access_path(rest);
            Named::new(format!("`{name}{path}`"), last_field(rest).unwrap_or(name))
                .used_in(direction)
        }
        ["paths", path, verb, "parameters", _, ..] => {
            let name = name_of(document, &steps[..5]);
            let text = format!("the parameter `{name}` of {}", owner(document, path, verb));
            Named::new(text, &name)
        }
        ["paths", path, "parameters", _, ..] => {
            let name = name_of(document, &steps[..4]);
            Named::new(format!("the parameter `{name}` of `{path}`"), &name)
        }
        ["components", "parameters", _, ..] => {
            let name = name_of(document, &steps[..3]);
            Named::new(format!("the parameter `{name}`"), &name)
        }
        ["paths", path, verb, "requestBody", rest @ ..] => {
            let of = format!("the body of {}", owner(document, path, verb));
            within(rest, &of)
        }
        ["paths", path, verb, "responses", status, "headers", name, ..] => {
            let owner = owner(document, path, verb);
            let text = format!("the header `{name}` of the {status} response of {owner}");
            Named::new(text, name)
        }
        ["paths", path, verb, "responses", status, rest @ ..] => {
            let of = format!("the {status} response of {}", owner(document, path, verb));
            within(rest, &of)
        }
        ["components", _, name, rest @ ..] => {
            let element = within(rest, &format!("`{name}`")).element;
            let subject = match last_field(rest) {
                Some(field) => field.to_owned(),
                None => format!("`{name}` in {}", direction.plural()),
            };
            Named { element, subject }.used_in(direction)
        }
        _ => Named::new(format!("`{at}`"), &at.to_string()).used_in(direction),
    }
}

/// Describes the field or item at the pointer `rest`, inside the element that is called `parent`.
fn within(rest: &[&str], parent: &str) -> Named {
    let path = access_path(rest);
    let text = match path.strip_prefix('.').unwrap_or(&path) {
        "" => parent.to_owned(),
        path => format!("`{path}` in {parent}"),
    };
    Named::new(text, last_field(rest).unwrap_or(parent))
}

/// Formats a pointer into a schema as an access path, such as `.tags[]`.
fn access_path(steps: &[&str]) -> String {
    let mut path = String::new();
    let mut steps = steps.iter();
    while let Some(step) = steps.next() {
        match *step {
            "properties" => {
                if let Some(name) = steps.next() {
                    path.push('.');
                    path.push_str(name);
                }
            }
            "items" | "prefixItems" | "x-prefixItems" => path.push_str("[]"),
            "additionalProperties" => path.push_str("{}"),
            "propertyNames" => path.push_str("{key}"),
            _ => {}
        }
    }
    path
}

fn last_field<'s>(steps: &[&'s str]) -> Option<&'s str> {
    let at = steps.iter().rposition(|step| *step == "properties")?;
    steps.get(at + 1).copied()
}

/// Returns the `name` member of the object at a pointer, or else the pointer's last segment.
fn name_of(document: &Document<'_>, steps: &[&str]) -> String {
    let at = steps.iter().fold(document.root.at.clone(), |at, step| at.join(step));
    let node = document.node(&at).and_then(|node| document.resolve(node));
    let name = node.as_ref().and_then(|node| node.text("name"));
    name.or(steps.last().copied()).unwrap_or_default().to_owned()
}

/// Names the operation that a document has for a path and an HTTP method.
fn owner(document: &Document<'_>, path: &str, verb: &str) -> String {
    let item = document.root.get("paths").and_then(|paths| paths.get(path));
    let operation = item.and_then(|item| item.get(verb));
    operation.map_or_else(|| route(verb, path), |operation| operation_name(&operation, verb, path))
}

/// Names an operation by its id, or else by its route.
pub(super) fn operation_name(operation: &Node<'_>, verb: &str, path: &str) -> String {
    operation.text("operationId").map_or_else(|| route(verb, path), |id| format!("`{id}`"))
}

pub(super) fn route(verb: &str, path: &str) -> String {
    format!("`{} {path}`", verb.to_uppercase())
}

/// Returns the help text for a breaking change of a schema.
pub(super) fn schema_help(kind: ChangeKind, direction: Direction) -> Option<&'static str> {
    use ChangeKind as Kind;
    Some(match (kind, direction) {
        (Kind::FieldAdded | Kind::FieldRequired, Direction::Request) => {
            "make it an `Option`, or give it `#[serde(default)]`"
        }
        (Kind::FieldAdded, Direction::Response) => {
            "clients reject unknown fields here: add a new method with a new type"
        }
        (Kind::FieldRequired | Kind::Null, Direction::Response) => "don't make it an `Option`",
        (Kind::FieldRemoved, _) => {
            "keep the field; `#[serde(rename = \"…\")]` keeps the name of one that was renamed"
        }
        (Kind::UnknownFields, _) => "`#[serde(deny_unknown_fields)]` must stay as it was",
        (Kind::Enum | Kind::VariantRemoved, Direction::Request) => "keep the variant",
        (Kind::Enum | Kind::VariantAdded, Direction::Response) => {
            "responses must not gain variants: add a new method with a new type"
        }
        (_, Direction::Request) => "requests must not narrow: keep the type",
        (_, Direction::Response) => "responses must not widen: keep the type",
    })
}

/// Returns the help text for a breaking change of an operation.
pub(super) fn help(kind: ChangeKind) -> Option<&'static str> {
    Some(match kind {
        ChangeKind::PathRemoved | ChangeKind::OperationRemoved => {
            "keep the method, with `#[deprecated]`"
        }
        ChangeKind::RouteChanged => {
            "keep the route with an attribute such as `#[get(\"/path\")]`, or keep the old method beside the new one"
        }
        ChangeKind::ParameterRemoved => "keep the parameter, as an `Option`",
        ChangeKind::ParameterRenamed => "keep the old name on the wire",
        ChangeKind::ParameterMoved => {
            "keep the location with `#[query]`, `#[header]` or `#[cookie]`"
        }
        ChangeKind::ParameterAdded | ChangeKind::ParameterRequired | ChangeKind::BodyRequired => {
            "make it an `Option`"
        }
        ChangeKind::ParameterDefault => "keep the default",
        ChangeKind::SuccessChanged => "keep the status with `#[status(…)]`",
        ChangeKind::StatusRemoved => "keep the variant of the error",
        ChangeKind::Security | ChangeKind::Roles => {
            "add a new method with the stricter requirement"
        }
        _ => return None,
    })
}
