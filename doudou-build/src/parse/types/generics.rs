//! Generic types: each instantiation gets its own schema.

use std::collections::BTreeMap;

use proc_macro2::Span as SynSpan;
use syn::GenericParam;
use syn::spanned::Spanned;

use crate::model::{Type, TypeRef, ident_text};
use crate::parse::inspect::{last_name, types_of};
use crate::parse::modules::{ItemId, ModuleId};
use crate::parse::state::Types;

/// Maximum nesting depth of lists, maps and options.
const MAX_DEPTH: usize = 32;

/// Maximum number of times a generic type may contain itself with different arguments.
const MAX_RECURSIONS: usize = 8;

/// Maximum length of a type in generated code, in bytes.
const MAX_LENGTH: usize = 2_000;

/// The arguments of a generic type.
#[derive(Default)]
pub(crate) struct Arguments {
    pub(crate) types: Vec<TypeRef>,
    /// The arguments by type parameter name.
    pub(crate) bound: BTreeMap<String, TypeRef>,
}

impl Arguments {
    /// Identifies an instantiation by the wire types of its arguments.
    pub(crate) fn key(&self) -> String {
        let types: Vec<&Type> = self.types.iter().map(|argument| &argument.ty).collect();
        if types.is_empty() { String::new() } else { format!("{types:?}") }
    }

    /// Returns the type arguments as Rust code.
    pub(crate) fn text(&self) -> String {
        let types: Vec<&str> = self.types.iter().map(|argument| &*argument.rust).collect();
        if types.is_empty() { String::new() } else { format!("<{}>", types.join(", ")) }
    }
}

impl Types<'_> {
    /// Parses the type arguments of a path, filling in defaults.
    pub(crate) fn read_arguments(
        &mut self,
        module: ModuleId,
        id: ItemId,
        path: &syn::Path,
        generics: &syn::Generics,
    ) -> Option<Arguments> {
        let name = last_name(path);
        let mut given = types_of(path).into_iter();
        let mut arguments = Arguments::default();
        let mut is_valid = true;
        for param in &generics.params {
            let param = match param {
                GenericParam::Type(param) => param,
                GenericParam::Lifetime(param) => {
                    let message = format!(
                        "`{name}` has the lifetime `{}`: deserialized values must be owned",
                        param.lifetime
                    );
                    let help = "write types that own their data, such as `String` and `Vec`";
                    return self.refuse(module, path.span(), message, Some(help.into()));
                }
                GenericParam::Const(param) => {
                    let message = format!(
                        "`{name}` has the const parameter `{}`: const generics aren't supported",
                        param.ident
                    );
                    let help = "write a struct for each number, or use a `Vec`";
                    return self.refuse(module, path.span(), message, Some(help.into()));
                }
            };
            let read = match (given.next(), &param.default) {
                (Some(ty), _) => self.read_part(module, ty),
                (None, Some((_, default))) => {
                    // A default is written in the type's module, and may name earlier parameters.
                    let outer_bound = std::mem::replace(&mut self.bound, arguments.bound.clone());
                    let read = self.read_part(id.0, default);
                    self.bound = outer_bound;
                    read
                }
                (None, None) => {
                    let message = format!("`{name}` needs a type for `{}`", param.ident);
                    let help = format!("write `{name}<…>`");
                    self.refuse(module, path.span(), message, Some(help))
                }
            };
            // Continue after an error so that all errors are reported.
            match read {
                Some(read) => {
                    arguments.bound.insert(ident_text(&param.ident), read.clone());
                    arguments.types.push(read);
                }
                None => is_valid = false,
            }
        }
        if is_valid { Some(arguments) } else { None }
    }

    /// Rejects a generic type with infinitely many instantiations.
    pub(crate) fn check_growth(
        &mut self,
        module: ModuleId,
        id: ItemId,
        path: &syn::Path,
        arguments: &Arguments,
        rust: &str,
    ) -> Option<()> {
        if arguments.types.is_empty() {
            return Some(());
        }
        let is_reported = self.endless.contains(&id);
        if is_reported {
            return None;
        }
        if self.enclosing_instances(id) <= MAX_RECURSIONS && rust.len() <= MAX_LENGTH {
            return Some(());
        }
        self.endless.insert(id);
        let message = format!("`{}` contains itself with ever larger arguments", last_name(path));
        let help =
            "use the same type arguments in the recursion, or write a type without parameters";
        self.refuse(module, path.span(), message, Some(help.into()))
    }

    /// Counts the instantiations of the item `id` among the current type and those that contain it.
    fn enclosing_instances(&self, id: ItemId) -> usize {
        let mut count = 0;
        let mut enclosing = self.current;
        while let Some(outer) = enclosing {
            let origin = &self.origins[outer.0];
            if origin.item == id {
                count += 1;
            }
            // Arguments can't grow through a type that has none.
            if origin.arguments.is_empty() {
                break;
            }
            enclosing = origin.parent;
        }
        count
    }

    /// Returns `ty`, or reports that it is nested too deeply.
    pub(crate) fn nested(&mut self, module: ModuleId, span: SynSpan, ty: Type) -> Option<Type> {
        let mut depth = 0;
        let mut inner = &ty;
        while let Type::Option(next) | Type::List(next, _) | Type::Map(_, next) = inner {
            depth += 1;
            inner = next;
        }
        if depth <= MAX_DEPTH {
            return Some(ty);
        }
        let help = "write a struct for a part of it";
        self.refuse(module, span, "this type is nested too deeply", Some(help.into()))
    }
}
