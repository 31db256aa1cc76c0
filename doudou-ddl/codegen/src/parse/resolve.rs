//! Resolves the type names in fields.

use doudou_build::syntax::{ItemId, ModuleId, Resolved};

use super::definition::Kind;
use super::names::snake_case;
use super::problem::{Declared, Problem};
use super::reader::Reader;
use super::types::{self, RustType, TypePath, TypeSyntax, refused};
use doudou_model::declared::Type;

/// Maximum nesting depth of aliases and transparent structs, which may be cyclic.
const DEEPEST: usize = 32;

impl Reader {
    /// Resolves a path as rustc does, falling back to the only item of that name.
    pub(super) fn resolve(&mut self, module: ModuleId, path: &[String]) -> Option<ItemId> {
        if let Some(Resolved::Item(id)) = self.modules.resolve(module, path) {
            return Some(id);
        }
        match self.named.get(path.last()?).map(Vec::as_slice) {
            Some([only]) => Some(*only),
            _ => None,
        }
    }

    /// Returns the known name that is most similar to the end of a path.
    fn similar(&self, path: &[String]) -> Option<&str> {
        let name = path.last()?;
        let own = self.named.keys().map(|name| &**name);
        let known = types::KNOWN.iter().copied().chain(own);
        self.modules.suggestions.closest(name, known).filter(|meant| meant != name)
    }

    /// Resolves the struct of an embedded field.
    pub(super) fn embedded(&mut self, path: &Declared<Vec<String>>) -> Option<ItemId> {
        if let Some(id) = self.resolve(path.place.module, &path.value)
            && self.definition(id).is_some_and(|found| matches!(found.kind, Kind::Struct(_)))
        {
            return Some(id);
        }
        if !self.modules.broken {
            let problem = Problem::error(path.place, "only a struct of the domain can be embedded");
            self.problems
                .push(problem.meant(self.similar(&path.value), "name a struct with named fields"));
        }
        None
    }

    /// Finds the values of a Rust type. With `suggest`, an unknown name gets a suggestion.
    pub(super) fn rust_type(&mut self, ty: &TypeSyntax, suggest: bool, depth: usize) -> RustType {
        match ty {
            TypeSyntax::Known(known) => known.clone(),
            TypeSyntax::Option(inner, place) => {
                types::optional(self.rust_type(inner, suggest, depth), *place)
            }
            TypeSyntax::List(element, path) => {
                let RustType { values, renamed_labels, .. } =
                    self.rust_type(element, false, depth + 1);
                match values {
                    // No list column holds such elements, so the error is about the whole `Vec<…>`.
                    Ok(Type::List(_)) | Err(_) => self.named_type(path, suggest, depth),
                    Ok(element) => {
                        RustType { renamed_labels, ..types::plain(Type::List(Box::new(element))) }
                    }
                }
            }
            TypeSyntax::Path(path) => self.named_type(path, suggest, depth),
        }
    }

    /// Like [`rust_type`](Self::rust_type), for a path. That names a supported type of another
    /// crate, or a type of this one.
    fn named_type(&mut self, path: &TypePath, suggest: bool, depth: usize) -> RustType {
        let TypePath { segments, place, .. } = path;
        if depth > DEEPEST {
            return refused(*place, "this type is recursive", "name another type");
        }
        if let Some(Resolved::Extern(full)) = self.modules.resolve(place.module, segments)
            && let Some(known) = types::foreign(&full, path)
        {
            return known;
        }

        let Some(id) = self.resolve(place.module, segments) else {
            return self.unknown(path, suggest);
        };
        let Some(definition) = self.definition(id) else { return types::unsupported(*place) };
        match definition.kind.clone() {
            Kind::Alias(inner) | Kind::Struct(Some(inner)) => {
                self.rust_type(&inner, suggest, depth + 1)
            }
            Kind::Enum { values: Ok(values), reads_zero, renamed_labels } => {
                // The problems of an enum are reported once, when the first column uses it.
                let problems = std::mem::take(&mut definition.problems);
                self.problems.extend(problems);
                RustType { renamed_labels, reads_zero, ..types::plain(values) }
            }
            Kind::Enum { values: Err((message, help)), .. } => refused(*place, message, help),
            Kind::GenericAlias => types::unsupported(*place),
            Kind::Struct(None) => {
                let name = &definition.ident;
                let help = format!(
                    "embed its fields with `#[dd(embed)]`, refer to it with `{}_id: u64` and `#[dd(references({name}.id))]`, or keep it as JSON with `#[sqlx(json)]`",
                    snake_case(name),
                );
                refused(*place, format!("`{name}` is a struct: it can't be a column"), help)
            }
        }
    }

    /// Returns the error for a path that names no known type.
    fn unknown(&self, path: &TypePath, suggest: bool) -> RustType {
        let name = path.segments.join("::") + if path.has_argument { "<…>" } else { "" };
        let meant = if suggest { self.similar(&path.segments) } else { None };
        let help = "declare it with `#[dd(type = \"…\")]`, or keep it as JSON with `#[sqlx(json)]`";
        let problem = Problem::error(path.place, format!("`{name}` has no known column type"))
            .meant(meant, help);
        RustType {
            nullable: false,
            values: Err(Box::new(problem)),
            reads_zero: None,
            renamed_labels: Vec::new(),
        }
    }
}
