//! The names of types and properties.
//!
//! Every type starts with a character that is not lower case. It therefore differs from all
//! keywords and from the functions of the runtime.

use std::collections::{BTreeSet, HashMap};

use super::Group;
use crate::model::names::unique;
use crate::model::types::reachable;
use crate::model::{Direction, Field, Service, TypeDef, TypeId, TypeKind, lower_camel, pascal};

/// The client's own types, and the globals that it uses.
const RESERVED: &str = "AbortController AbortSignal ApiBody ApiCall ApiError ApiErrorCase \
    ApiErrorOf ApiOperation ApiParser ApiShape ApiSource Array ArrayBuffer ArrayBufferView \
    AsyncGenerator AuthOptions AuthSource BigInt Blob CallOptions ClientOptions DOMException \
    Download Error EventStream FormData Headers Int64 JSON KeyedCallOptions Math Number Object Omit Partial Problem \
    Promise Record RegExp RequestInit Response ReturnType String Symbol SyntaxError TextDecoder \
    TextEncoder TypeError URL URLSearchParams Uint8Array UndeclaredError WeakMap";

/// Properties that every object has, and `then`, which `await` would call.
const INHERITED: &str = "constructor hasOwnProperty isPrototypeOf propertyIsEnumerable then \
    toLocaleString toString valueOf";

pub(super) struct Names {
    /// The error unions, in the order of [`Service::errors`].
    pub(super) errors: Vec<String>,
    types: Vec<String>,
    /// The request forms of the types that are declared once for each direction.
    inputs: HashMap<TypeId, String>,
    in_responses: BTreeSet<TypeId>,
}

impl Names {
    pub(super) fn of(service: &Service, groups: &[Group], whole: Option<&str>) -> Self {
        let classes: Vec<_> = groups.iter().map(class).collect();
        let mut reserved: BTreeSet<&str> = RESERVED.split(' ').collect();
        if service.envelope.is_some() {
            reserved.insert("ApiEnvelope");
        }
        reserved.extend(classes.iter().map(String::as_str));
        reserved.extend(whole);

        // The types come first, and then the error enums.
        let mut wanted: Vec<&str> = service.types.iter().map(|def| &*def.name).collect();
        wanted.extend(service.errors.iter().map(|error| &*error.name));

        // A changed name must not displace a name that can stay.
        let mut taken: BTreeSet<String> =
            reserved.iter().chain(&wanted).map(|name| (*name).to_owned()).collect();
        let prefix = if whole.is_some() { "Public".to_owned() } else { capitalized(&service.name) };
        let mut kept = BTreeSet::new();
        let mut types = Vec::new();
        for name in wanted {
            let upper = capitalized(name);
            if reserved.contains(&*upper) {
                types.push(unique(&format!("{prefix}{upper}"), &mut taken));
            } else if upper == name && kept.insert(name) {
                types.push(upper);
            } else {
                types.push(unique(&upper, &mut taken));
            }
        }
        let errors = types.split_off(service.types.len());

        let in_requests = request_types(service);
        let in_responses = response_types(service);
        let mut inputs = HashMap::new();
        for id in asymmetric(&service.types) {
            if in_requests.contains(&id) && in_responses.contains(&id) {
                inputs.insert(id, unique(&format!("{}Input", types[id.0]), &mut taken));
            }
        }
        Self { errors, types, inputs, in_responses }
    }

    pub(super) fn of_type(&self, id: TypeId, direction: Direction) -> &str {
        match self.inputs.get(&id) {
            Some(input) if direction == Direction::Request => input,
            _ => &self.types[id.0],
        }
    }

    /// Returns the directions for which a type is declared.
    pub(super) fn directions(&self, id: TypeId) -> &'static [Direction] {
        match (self.in_responses.contains(&id), self.inputs.contains_key(&id)) {
            (true, true) => &[Direction::Response, Direction::Request],
            (true, false) => &[Direction::Response],
            (false, _) => &[Direction::Request],
        }
    }
}

/// Returns the types that the parameters contain at any depth.
fn request_types(service: &Service) -> BTreeSet<TypeId> {
    let params = service.methods.iter().flat_map(|method| &method.params);
    reachable(params.map(|param| &param.ty.ty), &service.types)
}

/// Returns the types that the results and errors contain at any depth.
fn response_types(service: &Service) -> BTreeSet<TypeId> {
    let outputs = service.methods.iter().filter_map(|method| method.output.as_ref());
    let variants = service.errors.iter().flat_map(|error| &error.variants);
    let members = variants.flat_map(|variant| variant.all_fields().map(|field| &field.ty));
    let roots = outputs.chain(members).chain(&service.error_format);
    reachable(roots.map(|root| &root.ty), &service.types)
}

pub(super) fn class(group: &Group) -> String {
    format!("{}Client", capitalized(&group.name))
}

fn capitalized(name: &str) -> String {
    if name.starts_with(char::is_lowercase) { pascal(name) } else { name.to_owned() }
}

/// Returns whether a field is always present, or `None` if it isn't sent in this direction.
pub(super) fn presence(field: &Field, direction: Direction) -> Option<bool> {
    match direction {
        Direction::Request if !field.read_only => Some(field.required || field.flatten),
        Direction::Response if !field.write_only => Some(field.always_written || field.flatten),
        _ => None,
    }
}

/// Returns the types whose requests and responses differ, and the types that contain them.
fn asymmetric(defs: &[TypeDef]) -> BTreeSet<TypeId> {
    let differs = |field: &&Field| {
        presence(field, Direction::Request) != presence(field, Direction::Response)
            || field.rules.is_required()
    };
    let mut users = vec![Vec::new(); defs.len()];
    let mut pending = Vec::new();
    for (index, def) in defs.iter().enumerate() {
        for part in def.kind.parts() {
            part.ty.each_named(&mut |used| users[used.0].push(TypeId(index)));
        }
        let has_tag = matches!(&def.kind, TypeKind::Struct(fields) if fields.tag.is_some());
        if has_tag || def.kind.fields().iter().any(differs) {
            pending.push(TypeId(index));
        }
    }

    let mut asymmetric = BTreeSet::new();
    while let Some(id) = pending.pop() {
        if asymmetric.insert(id) {
            pending.append(&mut users[id.0]);
        }
    }
    asymmetric
}

/// Assigns the names of the properties of one object.
#[derive(Debug, Default)]
pub(super) struct Properties(BTreeSet<String>);

impl Properties {
    /// Starts with these space-separated names in use.
    pub(super) fn beside(taken: &str) -> Self {
        Self(taken.split(' ').map(str::to_owned).collect())
    }

    /// Returns an unused name in lower camel case for a Rust name.
    pub(super) fn add(&mut self, rust: &str) -> String {
        let mut name = lower_camel(rust);
        if name.is_empty() || INHERITED.split(' ').any(|inherited| inherited == name) {
            name.push('_');
        }
        unique(&name, &mut self.0)
    }
}
