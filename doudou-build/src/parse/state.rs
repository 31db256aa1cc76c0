//! The state of parsing, and the reporting of its errors. The modules above add their methods.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use proc_macro2::Span as SynSpan;
use syn::spanned::Spanned;
use syn::{Expr, Ident};

use super::Options;
use super::attributes::{example, serde};
use super::finding::Finding;
use super::modules::{ItemId, ModuleId, Modules};
use crate::diagnostics::{Diagnostic, Reporter, Span};
use crate::model::{ErrorDef, MacroType, Type, TypeDef, TypeId, TypeRef};

/// The state of type parsing.
pub(crate) struct Types<'a> {
    pub(crate) modules: Modules,
    pub(crate) defs: Vec<TypeDef>,
    pub(crate) errors: Vec<ErrorDef>,
    pub(super) options: &'a Options,
    /// Whether the current type is in a method signature, so generated code must be able to name
    /// it.
    pub(super) in_signature: bool,
    /// Whether the current type is reached from the result of a method.
    pub(super) in_result: bool,
    /// Whether the current field is base64-encoded and may therefore be `Bytes`.
    pub(super) as_base64: bool,
    /// Whether other code than serde's own reads and writes the current field.
    pub(super) is_adapted: bool,
    /// The aliases being expanded, for cycle detection.
    pub(super) aliases: BTreeSet<ItemId>,
    /// For each valid alias, the last alias of its chain `type A = B; type B = C; …`.
    pub(super) alias_ends: HashMap<ItemId, ItemId>,
    /// The type arguments of the current generic type, by parameter name.
    pub(super) bound: BTreeMap<String, TypeRef>,
    /// Type ids by declaration and type arguments.
    pub(super) known: HashMap<(ItemId, String), TypeId>,
    /// The origin of each entry in `defs`.
    pub(super) origins: Vec<Origin>,
    /// The declaration of each entry in `errors`.
    pub(super) error_items: Vec<ItemId>,
    /// The types whose bodies have not been parsed yet.
    pub(super) pending: Vec<Pending>,
    /// The type whose body is being read.
    pub(super) current: Option<TypeId>,
    /// Generic types already reported as growing without bound.
    pub(super) endless: BTreeSet<ItemId>,
    /// Checks that wait for pending types.
    pub(super) deferred: Vec<Deferred>,
    /// For each checked type, whether it or a nested type has rules.
    pub(super) ruled: Vec<bool>,
    /// For each checked type, whether serde's internal buffer cannot hold it.
    pub(super) unbuffered: Vec<bool>,
    /// The number of checked entries in `defs`.
    pub(super) settled: usize,
    /// The source of each field's default, by field span.
    pub(super) defaults: HashMap<Span, DefaultSource>,
    /// Indices into `errors`, by enum or alias.
    pub(super) known_errors: HashMap<ItemId, usize>,
    /// Spans of newtype variant values that have `#[garde(dive)]`.
    pub(super) dives: HashSet<Span>,
    /// The trait implementations by crate root, once a check has needed them.
    pub(super) impls: HashMap<ModuleId, Impls>,
    /// The paths that `extern_type` could give for the types that were read.
    pub(super) seen_paths: BTreeSet<String>,
    /// The used types that macros declare, with their descriptions, by path.
    pub(super) generated: BTreeMap<String, MacroType>,
    /// The item that stands for the declaration of each type that has none, such as a tuple.
    pub(super) anonymous: Option<ItemId>,
    /// The first snake-case field of each struct that keeps Rust's names, by its span.
    pub(super) snake_case: BTreeMap<Span, SnakeCaseField>,
    /// Whether each used type is a reply. Finding that out reads all its fields or variants.
    pub(super) replies: HashMap<ItemId, bool>,
    /// Whether an unknown type has caused all modules to be read.
    pub(super) is_crate_loaded: bool,
    /// The number of written types that have been read, which limits the work.
    pub(super) steps: usize,
    /// The nesting depth of the written type that is being read.
    pub(super) depth: usize,
}

/// The trait implementations found in one crate.
#[derive(Default)]
pub(super) struct Impls {
    /// Pairs of type and trait name.
    pub(super) traits: BTreeSet<(ItemId, String)>,
    /// The identifiers passed to macros, which may implement any trait.
    pub(super) macro_words: BTreeSet<String>,
    /// Whether an alias, or a file that a macro brings in, may hide an implementation.
    pub(super) is_incomplete: bool,
}

/// The declaration and type arguments behind a `TypeDef`.
pub(crate) struct Origin {
    pub(super) item: ItemId,
    /// The declared name.
    pub(super) name: String,
    /// The value of `#[schema(rename = "…")]`.
    pub(super) renamed: Option<String>,
    pub(super) arguments: Vec<Type>,
    /// The type in whose body this type was first used.
    pub(super) parent: Option<TypeId>,
    /// Whether the type has `#[serde(transparent)]`, so a wrapped `Option` may be absent.
    pub(super) transparent: bool,
    pub(super) default: DefaultImpl,
}

/// A field whose name on the wire is in snake case.
pub(crate) struct SnakeCaseField {
    pub(super) name: String,
    pub(super) owner: String,
}

/// A type whose body has not been parsed yet.
pub(crate) struct Pending {
    pub(super) number: TypeId,
    pub(super) bound: BTreeMap<String, TypeRef>,
}

/// A check that waits until the body of a type is parsed.
#[derive(Debug)]
pub(crate) enum Deferred {
    /// The type must be usable as a map key.
    Key(Type, Span),
    /// The type must support `#[serde(flatten)]`.
    Flatten(Type, Span),
    /// The type must be an object that can hold the named internal tag.
    Tagged(Type, String, Span),
    /// The type must be usable as a response header.
    Header(Type, Span),
}

/// The source of a type's `Default` implementation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DefaultImpl {
    /// Derived on a struct.
    Derived,
    /// Derived on an enum, with the `#[default]` variant.
    Variant(String),
    /// Implemented manually or not at all.
    Unknown,
}

/// The source of a field's default value.
pub(crate) enum DefaultSource {
    /// The value comes from the type's `Default` implementation.
    Type(Type),
    /// The value comes from an expression, which is evaluated in the given module.
    Expression(Type, ModuleId, Box<Expr>),
}

impl<'a> Types<'a> {
    pub(crate) fn new(modules: Modules, options: &'a Options) -> Self {
        Self {
            modules,
            options,
            defs: Vec::new(),
            errors: Vec::new(),
            in_signature: true,
            is_crate_loaded: false,
            in_result: false,
            as_base64: false,
            is_adapted: false,
            aliases: BTreeSet::new(),
            alias_ends: HashMap::new(),
            bound: BTreeMap::new(),
            known: HashMap::new(),
            origins: Vec::new(),
            error_items: Vec::new(),
            pending: Vec::new(),
            current: None,
            endless: BTreeSet::new(),
            deferred: Vec::new(),
            ruled: Vec::new(),
            unbuffered: Vec::new(),
            settled: 0,
            defaults: HashMap::new(),
            known_errors: HashMap::new(),
            dives: HashSet::new(),
            impls: HashMap::new(),
            seen_paths: BTreeSet::new(),
            generated: BTreeMap::new(),
            anonymous: None,
            snake_case: BTreeMap::new(),
            replies: HashMap::new(),
            steps: 0,
            depth: 0,
        }
    }

    /// Reads every module of the crate. Only a type that isn't found needs that.
    pub(super) fn load_crate(&mut self) {
        if !self.is_crate_loaded {
            self.is_crate_loaded = true;
            self.modules.load_all();
        }
    }

    /// Rejects the attributes in `unsupported`, which would have no effect on this item.
    pub(super) fn reject_attributes(
        &mut self,
        module: ModuleId,
        attrs: &[syn::Attribute],
        unsupported: &[&str],
    ) {
        for attribute in attrs {
            let Some(ident) = attribute.path().get_ident() else { continue };
            let name = ident.to_string();
            if !unsupported.contains(&name.as_str()) {
                continue;
            }

            let message = format!("`#[{name}]` has no meaning here");
            let help = help_for_misplaced(&name);
            self.reject(module, attribute.span(), message, help);
        }
    }

    /// Parses the value of `#[example(…)]`. Reports an invalid value and returns `None` for it.
    pub(super) fn read_example(
        &mut self,
        module: ModuleId,
        attrs: &[syn::Attribute],
    ) -> Option<serde_json::Value> {
        let read = example::read(attrs);
        match read {
            Ok(example) => example,
            Err(finding) => {
                self.modules.found(module, finding, Reporter::Build);
                None
            }
        }
    }

    /// Returns a path to the item that is visible to generated code, or reports that there is none.
    pub(crate) fn reach(
        &mut self,
        module: ModuleId,
        id: ItemId,
        span: SynSpan,
        name: &Ident,
    ) -> Option<String> {
        if let Some(path) = self.modules.reach(id) {
            return Some(path);
        }
        let message = format!("`{name}` is private: the generated code can't name it");
        let help = format!(
            "make `{name}` and the modules around it `pub`, or re-export it: `pub use …::{name};`"
        );
        self.refuse(module, span, message, Some(help))
    }

    pub(super) fn read_serde(
        &mut self,
        module: ModuleId,
        attrs: &[syn::Attribute],
        on: serde::On,
    ) -> serde::SerdeAttributes {
        let mut findings = Vec::new();
        let read = serde::read(attrs, on, &mut findings);
        for finding in findings {
            self.modules.found(module, finding, Reporter::Build);
        }
        read
    }

    /// Reports an error, and returns `None` for the caller to pass on.
    pub(super) fn refuse<T>(
        &mut self,
        module: ModuleId,
        span: SynSpan,
        message: impl Into<String>,
        help: Option<String>,
    ) -> Option<T> {
        let finding = Finding { help, ..Finding::new(span, message, "") };
        self.modules.found(module, finding, Reporter::Build);
        None
    }

    /// Reports an error after which the item can still be read.
    pub(super) fn reject(
        &mut self,
        module: ModuleId,
        span: SynSpan,
        message: impl Into<String>,
        help: impl Into<String>,
    ) {
        self.refuse::<()>(module, span, message, Some(help.into()));
    }

    /// Warns of code that is probably not meant as it is written.
    pub(super) fn warn(
        &mut self,
        module: ModuleId,
        span: SynSpan,
        message: impl Into<String>,
        help: impl Into<String>,
    ) {
        let warning = Diagnostic::warning(message, self.modules.span(module, span), "");
        self.modules.diagnostics.push(warning.with_help(help));
    }

    /// Reports an error at a span from the model.
    pub(super) fn report(&mut self, span: Span, message: impl Into<String>, help: &str) {
        self.modules.diagnostics.push(Diagnostic::error(message, span, "").with_help(help));
    }
}

/// Returns the help for an attribute that has no effect in its place.
fn help_for_misplaced(attribute: &str) -> &'static str {
    match attribute {
        "header" => "put it on a field of a result struct, or of a variant with `#[status]`",
        "body" => "put it on the one field of a result or error that isn't a `#[header]`",
        "schema" => "put it on a type that is serialized, or on one of its fields",
        "lenient" => "put it on the trait, below `#[service]`; it applies to all bodies",
        "garde" => "remove it: responses aren't validated",
        _ => "put it on a type or on a named field",
    }
}

/// Returns the message and the help for a type whose JSON the generator can't derive.
///
/// `key` is the argument of `extern_type` for it, and `kind` the function of `ExternType` that
/// describes it, if that is known.
pub(super) fn unreadable(
    name: &str,
    cause: &str,
    key: &str,
    kind: Option<&str>,
) -> (String, String) {
    let mut help = format!(
        "describe its JSON in build.rs: `doudou_build::configure().extern_type(\"{key}\", \
         doudou_build::ExternType::{}()).compile(…)`",
        kind.unwrap_or("string")
    );
    if kind.is_none() {
        help += "; unless it is a string, write `integer()`, `object()` or `schema(…)` there";
    }
    (format!("`{name}` {cause}: its schema is unknown"), help)
}
