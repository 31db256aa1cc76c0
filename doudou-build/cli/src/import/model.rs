//! An imported API as plain data, close to the Rust code that declares it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::envelope::Envelope;

pub(super) const ANY: &str = "serde_json::Value";
pub(super) const STRING: &str = "String";
pub(super) const UPLOAD: &str = "doudou_rt::Upload";
/// The member of a form's media type which says that its fields may be in the query string.
pub(super) const ALSO_IN_QUERY: &str = "x-also-in-query";

/// The member of a schema that names the module of `doudou_rt::jackson` which writes its values.
pub(super) const JACKSON: &str = "x-jackson";
/// The member of a document which says that responses have `null` for their absent fields.
pub(super) const WRITES_NULL: &str = "x-writes-null";

pub(super) const JSON: &str = "application/json";
pub(super) const FORM: &str = "application/x-www-form-urlencoded";
pub(super) const MULTIPART: &str = "multipart/form-data";
pub(super) const BYTES: &str = "bytes::Bytes";
pub(super) const DOWNLOAD: &str = "doudou_rt::Download";

/// The principal that the import declares in `src/auth.rs`, and its path.
pub(super) const PRINCIPAL: &str = "Principal";
pub(super) const PRINCIPAL_PATH: &str = "crate::auth::Principal";

/// Number of query parameters or form fields from which a method takes them as one struct.
pub(super) const GROUP_FROM: usize = 4;

/// The purpose of the code. A client has no rules or defaults, and accepts unknown fields.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Target {
    Service,
    Client,
}

pub(super) struct Api {
    pub(super) target: Target,
    /// The name of the trait.
    pub(super) name: String,
    pub(super) docs: String,
    pub(super) methods: Vec<Method>,
    pub(super) types: Vec<Definition>,
    /// The type that replaces problem details in the runtime's own errors.
    pub(super) error_format: Option<usize>,
    pub(super) envelope: Option<Envelope>,
    /// Whether an optional field that may be `null` is always written.
    pub(super) writes_null: bool,
    pub(super) spelling: Spelling,
    pub(super) notes: Notes,
    /// The number of places among the notes at which the document itself was changed.
    pub(super) corrections: usize,
}

impl Api {
    /// Whether invalid requests get a 422, because some operations declare that and none a 400.
    pub(super) fn rejects_with_422(&self) -> bool {
        let errors = self.methods.iter().filter_map(|method| method.error);
        let variants = errors.flat_map(|id| &self.types[id].variants);
        // A variant with a code is a business error, and says nothing of rejections.
        let variants = variants.filter(|variant| variant.code.is_none());
        let declares = |status: &str| variants.clone().any(|variant| variant.wire == status);
        declares("422") && !declares("400")
    }

    /// Returns the status of `#[invalid]`, if the trait needs that attribute.
    pub(super) fn invalid_status(&self) -> Option<u64> {
        let declared = self.envelope.as_ref().and_then(|envelope| envelope.invalid_status);
        if declared.is_none() && self.rejects_with_422() { Some(422) } else { declared }
    }
}

/// The way in which the written code names what it doesn't declare. A project that wasn't imported
/// may need another one.
pub(super) struct Spelling {
    /// Whether the generator sends a parameter's name in snake case, so that it needn't be stated.
    pub(super) is_snake: bool,
    /// `Result` and `Context` of doudou-rt, or their paths.
    pub(super) result: &'static str,
    pub(super) context: &'static str,
    /// The type of an authenticated caller. Without one, methods take no context.
    pub(super) principal: Option<String>,
}

impl Default for Spelling {
    fn default() -> Self {
        let principal = Some(PRINCIPAL.to_owned());
        Self { is_snake: true, result: "Result", context: "Context", principal }
    }
}

/// The approximations and omissions, each with the parts of the document that it affects.
#[derive(Clone, Default)]
pub(super) struct Notes(pub(super) BTreeMap<String, BTreeSet<String>>);

impl Notes {
    pub(super) fn add(&mut self, origin: &str, text: impl Into<String>) {
        self.0.entry(text.into()).or_default().insert(origin.to_owned());
    }

    /// Counts the places of all notes.
    pub(super) fn count(&self) -> usize {
        self.0.values().map(BTreeSet::len).sum()
    }
}

#[derive(Default)]
pub(super) struct Method {
    pub(super) name: String,
    /// The route as notes show it: `GET /pets`.
    pub(super) origin: String,
    pub(super) docs: String,
    /// The first tag, or an empty text.
    pub(super) tag: String,
    /// Attributes without `#[…]`.
    pub(super) attributes: Vec<String>,
    /// The alternatives of `#[security(…)]`; empty for a public method.
    pub(super) security: Vec<String>,
    pub(super) parameters: Vec<Field>,
    pub(super) output: Option<Type>,
    pub(super) error: Option<usize>,
}

impl Method {
    /// Lists the declared types in the signature.
    pub(super) fn types(&self) -> impl Iterator<Item = usize> {
        let types = self.parameters.iter().map(|parameter| &parameter.ty).chain(&self.output);
        types.filter_map(Type::declared).chain(self.error)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Type {
    pub(super) base: Base,
    pub(super) nullable: bool,
    /// The garde rules of the value itself, without those of its items.
    pub(super) rules: Vec<String>,
    /// The module of `doudou_rt::jackson` that writes the value.
    pub(super) format: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Base {
    /// A type that isn't declared by the import.
    Plain(&'static str),
    List(Box<Type>),
    Map(Box<Type>),
    Events(Box<Type>),
    /// An index into [`Api::types`].
    Named(usize),
}

impl From<Base> for Type {
    fn from(base: Base) -> Self {
        Self { base, nullable: false, rules: Vec::new(), format: None }
    }
}

impl Type {
    pub(super) fn plain(name: &'static str) -> Self {
        Base::Plain(name).into()
    }

    pub(super) fn is(&self, name: &'static str) -> bool {
        self.base == Base::Plain(name)
    }

    pub(super) fn is_list(&self) -> bool {
        matches!(self.base, Base::List(_))
    }

    /// Returns the declared type inside all containers, if any.
    pub(super) fn declared(&self) -> Option<usize> {
        match &self.base {
            Base::Plain(_) => None,
            Base::List(item) | Base::Map(item) | Base::Events(item) => item.declared(),
            Base::Named(id) => Some(*id),
        }
    }

    pub(super) fn has_rules(&self) -> bool {
        !self.rules.is_empty() || matches!(&self.base, Base::List(item) if item.has_rules())
    }

    /// Returns the module of `doudou_rt::jackson` that writes the value, or its items.
    pub(super) fn item_format(&self) -> Option<&str> {
        match &self.base {
            Base::List(item) => item.item_format(),
            _ => self.format.as_deref(),
        }
    }

    pub(super) fn remove_rules(&mut self) {
        self.rules.clear();
        if let Base::List(item) = &mut self.base {
            item.remove_rules();
        }
    }
}

/// A field of a struct or variant, or a parameter.
#[derive(Clone, Debug)]
pub(super) struct Field {
    /// The Rust name; empty in a tuple.
    pub(super) name: String,
    pub(super) wire: String,
    pub(super) docs: String,
    pub(super) place: Place,
    pub(super) ty: Type,
    pub(super) required: bool,
    pub(super) default: Option<Value>,
    pub(super) example: Option<Value>,
    pub(super) boxed: bool,
    /// The only value of a boolean.
    pub(super) constant: Option<bool>,
    /// The arguments of `#[schema(…)]`, for constraints that are documented but not checked.
    pub(super) schema: Vec<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Place {
    /// A member of a JSON object, or the value of a tuple.
    Json,
    /// All members of a JSON object that have no field.
    Flattened,
    /// A field of a struct of query parameters or form fields.
    QueryField,
    /// A named value: `path`, `query`, `header`, `cookie` or `form`, and the separator of a list.
    Text(&'static str, Option<char>),
    /// A part of a multipart form that has no file, or that may be absent.
    Part,
    /// A value with this attribute, such as `body(text)`.
    Whole(String),
}

impl Field {
    /// Creates a required field. Its name becomes an identifier later.
    pub(super) fn new(wire: &str, place: Place, ty: Type) -> Self {
        Self {
            name: wire.to_owned(),
            wire: wire.to_owned(),
            docs: String::new(),
            place,
            ty,
            required: true,
            default: None,
            example: None,
            boxed: false,
            constant: None,
            schema: Vec::new(),
        }
    }

    pub(super) fn is_body(&self) -> bool {
        matches!(&self.place, Place::Whole(attribute) if attribute.starts_with("body"))
    }
}

/// A struct, enum or alias.
#[derive(Default)]
pub(super) struct Definition {
    pub(super) name: String,
    /// The name to use if another type has the first one.
    pub(super) second_name: Option<String>,
    /// Further names that a client declares for the type.
    pub(super) aliases: BTreeSet<String>,
    /// Whether the project that the operations are added to has the type already.
    pub(super) exists: bool,
    /// Of two types with one name, the one with the higher priority keeps it.
    pub(super) priority: u8,
    /// The schema or route as notes show it.
    pub(super) origin: String,
    pub(super) docs: String,
    pub(super) kind: Kind,
    /// The variants of an enum. A struct has one variant, without a name.
    pub(super) variants: Vec<Variant>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) enum Kind {
    /// An alias of any JSON value.
    #[default]
    Any,
    /// A struct. A closed one rejects unknown fields.
    Struct {
        closed: bool,
    },
    Newtype,
    /// A struct with several unnamed fields.
    Tuple,
    Strings,
    Numbers,
    /// An enum whose variant is named by this property.
    Tagged(String),
    /// An enum whose variant follows from the value. In an inclusive one, a value may fit several.
    Untagged {
        inclusive: bool,
    },
    /// A struct of response headers and a body.
    Reply,
    /// An enum of successful responses.
    Replies,
    Errors,
}

impl Kind {
    /// Whether the type is a whole response instead of a serialized value.
    pub(super) fn is_response(&self) -> bool {
        matches!(self, Self::Reply | Self::Replies | Self::Errors)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Variant {
    pub(super) name: String,
    /// The string, number, tag or status.
    pub(super) wire: String,
    pub(super) docs: String,
    pub(super) fields: Vec<Field>,
    /// Whether the runtime's own errors with this status get this variant's body.
    pub(super) from_problem: bool,
    /// The code of an error in an envelope.
    pub(super) code: Option<Value>,
}

impl Variant {
    pub(super) fn body(&self) -> Option<&Field> {
        self.fields.iter().find(|field| field.is_body())
    }

    /// Adds the field for all other properties. Returns whether it was missing.
    pub(super) fn add_extra(&mut self) -> bool {
        let is_missing = !self.fields.iter().any(|field| field.place == Place::Flattened);
        if is_missing {
            let ty = Base::Map(Type::plain(ANY).into()).into();
            self.fields.push(Field::new("extra", Place::Flattened, ty));
        }
        is_missing
    }
}

impl Definition {
    pub(super) fn set_fields(&mut self, kind: Kind, fields: Vec<Field>) {
        self.kind = kind;
        self.variants = vec![Variant { fields, ..Variant::default() }];
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = &Field> {
        self.variants.iter().flat_map(|variant| &variant.fields)
    }

    /// Lists the declared types of the fields.
    pub(super) fn field_types(&self) -> impl Iterator<Item = usize> {
        self.fields().filter_map(|field| field.ty.declared())
    }
}

/// Returns the roots and all nodes that can be reached from them.
pub(super) fn reachable<T: Ord + Copy, I: IntoIterator<Item = T>>(
    roots: impl IntoIterator<Item = T>,
    successors: impl Fn(T) -> I,
) -> BTreeSet<T> {
    let mut visited = BTreeSet::new();
    let mut pending: Vec<_> = roots.into_iter().collect();
    while let Some(node) = pending.pop() {
        if visited.insert(node) {
            pending.extend(successors(node));
        }
    }
    visited
}

/// Returns the most frequent item and its count. Of equally frequent items, the smallest wins.
pub(super) fn most_frequent<T: Ord>(items: impl Iterator<Item = T>) -> Option<(T, usize)> {
    let mut counts: BTreeMap<T, usize> = BTreeMap::new();
    for item in items {
        *counts.entry(item).or_default() += 1;
    }
    // `max_by_key` returns the last of several maxima.
    counts.into_iter().rev().max_by_key(|(_, count)| *count)
}
