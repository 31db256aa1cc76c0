//! Turns the names of a document into distinct Rust identifiers.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

use doudou_build::syntax::escape;
use heck::{ToSnakeCase, ToUpperCamelCase};

use super::model::{Api, Definition, Field, Kind, Target};

/// Names of the prelude and of the items that the written code imports or declares.
#[rustfmt::skip]
const TYPES: &[&str] = &[
    "App", "Auth", "BTreeMap", "Box", "Clone", "Context", "Copy", "Debug", "Default", "Deserialize",
    "Err", "From", "Into", "Maybe", "None", "Ok", "Option", "Principal", "Problem", "Result",
    "Self", "Send", "Serialize", "Sized", "Some", "String", "Sync", "Vec",
];

/// Functions that a generated client already has.
const METHODS: &[&str] = &["clone", "discover", "from", "from_env", "into", "new", "try_into"];

#[rustfmt::skip]
const SYMBOLS: &[(char, &str)] = &[
    ('+', "plus"), ('-', "minus"), ('*', "star"), ('<', "less"), ('>', "greater"), ('=', "equal"),
    ('!', "not"), ('~', "tilde"), ('/', "slash"), ('.', "dot"), (',', "comma"), ('%', "percent"),
];

/// Returns the words of a name. Signs and comparisons are spelled out, so that `+1` and `-1` differ.
fn words(name: &str) -> String {
    let has_only_symbols = !name.contains(char::is_alphanumeric);
    let is_valid = |c: char| c.is_ascii() || syn::parse_str::<syn::Ident>(&c.to_string()).is_ok();
    // Plurals of acronyms are one word.
    let name = name.replace("IDs", "Ids").replace("URLs", "Urls").replace("IPs", "Ips");

    let mut words = String::new();
    for (index, c) in name.chars().enumerate() {
        let is_spelled_out = has_only_symbols || index == 0 && "+-!<>".contains(c);
        if is_spelled_out && let Some((_, word)) = SYMBOLS.iter().find(|(symbol, _)| *symbol == c) {
            words += &format!(" {word} ");
        } else if c.is_alphanumeric() && is_valid(c) {
            words.push(c);
        } else {
            words.push(' ');
        }
    }
    if words.trim().is_empty() { "empty".to_owned() } else { words }
}

/// Returns a name in `PascalCase`. It may start with a digit.
pub(super) fn pascal(name: &str) -> String {
    words(name).to_upper_camel_case()
}

pub(super) fn snake(name: &str) -> String {
    with_letter(words(name).to_snake_case(), "n")
}

/// Puts `prefix` before a name that starts with a digit.
fn with_letter(name: String, prefix: &str) -> String {
    if name.starts_with(|c: char| c.is_ascii_digit()) { format!("{prefix}{name}") } else { name }
}

/// Returns a name for a trait that collides with no other item.
pub(super) fn service(name: &str) -> String {
    let name = with_letter(pascal(name), "Api");
    if TYPES.contains(&&*name) { name + "Service" } else { name }
}

/// The names in use, each with the last number that was appended to it.
#[derive(Default)]
struct Scope(HashMap<String, usize>);

impl Scope {
    fn with(reserved: &[&str]) -> Self {
        Self(reserved.iter().map(|name| ((*name).to_owned(), 1)).collect())
    }

    /// Takes `name`, or else `second`, or else `name` with a number.
    fn take(&mut self, name: &str, second: Option<String>) -> String {
        let mut free = match second {
            Some(second) if self.0.contains_key(name) => second,
            _ => name.to_owned(),
        };
        while self.0.contains_key(&free) {
            let count = self.0.entry(name.to_owned()).or_default();
            *count += 1;
            free = format!("{name}{count}");
        }
        self.0.insert(free.clone(), 1);
        free
    }

    /// Takes a name for a field, parameter or method. A keyword becomes a raw identifier.
    fn take_snake(&mut self, name: &str) -> String {
        let mut name = snake(name);
        // These keywords can't be raw identifiers.
        if ["self", "super", "crate"].contains(&&*name) {
            name.push('_');
        }
        escape(&self.take(&name, Some(format!("{}_", name.trim_end_matches('_')))))
    }
}

fn name_fields(fields: &mut [Field], reserved: &[&str]) {
    let mut scope = Scope::with(reserved);
    let mut fields: Vec<_> = fields.iter_mut().filter(|field| !field.name.is_empty()).collect();
    // Names that are in snake case already are taken first, so `id` keeps its name beside `@id`.
    fields.sort_by_cached_key(|field| snake(&field.name) != field.name);
    for field in fields {
        field.name = scope.take_snake(&field.name);
    }
}

/// The names in the project that operations are added to.
#[derive(Default)]
pub(super) struct Taken {
    pub(super) methods: Vec<String>,
    /// The types of earlier imports. A schema with such a name is that type.
    pub(super) types: BTreeSet<String>,
    /// The names that mean something else where the new types are in scope.
    pub(super) reserved: BTreeSet<String>,
}

/// Gives the methods and the `used` types, with all their members, their final names.
pub(super) fn assign(api: &mut Api, used: &BTreeSet<usize>, taken: &Taken) {
    name_methods(api, taken);
    let mut type_scope = name_types(api, used, taken);
    for id in used {
        name_variants(&mut api.types[*id], api.target, &mut type_scope);
    }
}

fn name_methods(api: &mut Api, taken: &Taken) {
    let mut scope = Scope::with(METHODS);
    scope.0.extend(taken.methods.iter().map(|name| (name.clone(), 1)));
    for method in &mut api.methods {
        // The client's setters start with `with_`.
        let prefix = if method.name.starts_with("with_") { "call_" } else { "" };
        method.name = scope.take_snake(&format!("{prefix}{}", method.name));
        name_fields(&mut method.parameters, &["context"]);
    }
}

/// Names the `used` types, and returns the scope with all names of types.
fn name_types(api: &mut Api, used: &BTreeSet<usize>, taken: &Taken) -> Scope {
    let mut scope = Scope::with(TYPES);
    for suffix in ["", "Client", "Server", "Mock", "ErrorResponse"] {
        scope.take(&format!("{}{suffix}", api.name), None);
    }
    scope.0.extend(taken.reserved.iter().map(|name| (name.clone(), 1)));
    let reserved: BTreeSet<String> = scope.0.keys().cloned().collect();
    scope.0.extend(taken.types.iter().map(|name| (name.clone(), 1)));

    let mut reused = BTreeSet::new();
    let mut order: Vec<_> = used.iter().copied().collect();
    order.sort_by_key(|id| Reverse(api.types[*id].priority));
    for id in order {
        let ty = &mut api.types[id];
        let name = with_letter(ty.name.clone(), "Type");
        let second = match ty.second_name.take() {
            Some(second) => Some(with_letter(second, "Type")),
            None if reserved.contains(&name) => Some(format!("{name}Model")),
            None => None,
        };

        // A named schema is the project's type of that name, unless another schema has claimed it.
        // The names of other schemas were made up.
        let mut existing = None;
        if ty.priority > 0 {
            for candidate in [Some(&name), second.as_ref()].into_iter().flatten() {
                if taken.types.contains(candidate) && reused.insert(candidate.clone()) {
                    existing = Some(candidate.clone());
                    break;
                }
            }
        }
        ty.exists = existing.is_some();
        ty.name = existing.unwrap_or_else(|| scope.take(&name, second));
    }
    scope
}

/// Names the variants of a type, and their fields.
fn name_variants(ty: &mut Definition, target: Target, type_scope: &mut Scope) {
    // In garde's derive, `Self::Context` would be ambiguous.
    let mut scope = Scope::with(&["Self", "Context"]);
    if ty.kind == Kind::Errors && target == Target::Service {
        // The variant for any other error.
        scope.take("Internal", None);
    }
    for variant in &mut ty.variants {
        let name = with_letter(pascal(&variant.name), "V");
        variant.name = scope.take(&name, Some(format!("{name}Value")));
        // The document has a schema for each such variant, named after the enum and the variant.
        if matches!(ty.kind, Kind::Tagged(_) | Kind::Errors) {
            while type_scope.0.insert(format!("{}{}", ty.name, variant.name), 1).is_some() {
                variant.name = scope.take(&format!("{name}Variant"), None);
            }
        }
        // thiserror gives these fields a meaning.
        let special: &[&str] = if ty.kind == Kind::Errors { &["source"] } else { &[] };
        name_fields(&mut variant.fields, special);
    }
}
