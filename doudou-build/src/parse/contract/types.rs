//! Rejects the types whose syntax shows that they can't be serialized.

use syn::{GenericArgument, PathArguments, Type};

use crate::parse::finding::Finding;
use crate::parse::habits::Habit;
use crate::parse::inspect::{is_static_str, last_name};

pub(crate) fn is_unit(ty: &Type) -> bool {
    matches!(ty, Type::Tuple(tuple) if tuple.elems.is_empty())
}

/// Rejects types that cannot be serialized, at any nesting depth.
pub(super) fn check_type(ty: &Type, findings: &mut Vec<Finding>) {
    let mut refuse = |label: &str, help: &str| {
        let help = Habit::of_syntax(ty).map_or(help, |habit| habit.cure);
        findings.push(Finding::over(ty, "this type can't be serialized", label).with_help(help));
    };
    match ty {
        // The build script explains the extractor `Path<(u64, u64)>`.
        Type::Path(path) if last_name(&path.path) == "Path" => {}
        Type::Path(path) => check_type_arguments(&path.path, findings),
        Type::Array(array) => check_type(&array.elem, findings),
        Type::Paren(inner) => check_type(&inner.elem, findings),
        Type::Group(inner) => check_type(&inner.elem, findings),
        // The build script knows whether it must be deserialized.
        _ if is_static_str(ty) => {}
        Type::Reference(reference) => {
            let owned = match &*reference.elem {
                Type::Path(path) if path.path.is_ident("str") => "write `String`",
                Type::Slice(_) => "take a `Vec`",
                _ => "take the value itself",
            };
            refuse("references can't be deserialized", owned);
        }
        Type::ImplTrait(_) => refuse("`impl Trait` has no schema", "use a concrete type"),
        Type::TraitObject(_) => refuse("`dyn Trait` has no schema", "use a concrete type"),
        Type::FnPtr(_) => refuse("code can't be sent", "send the data that the code would work on"),
        _ if is_unit(ty) => refuse("`()` carries no data", "remove the parameter"),
        Type::Tuple(_) if Habit::of_syntax(ty).is_some() => {
            refuse("a tuple is sent as a JSON array", "write a struct");
        }
        Type::Tuple(tuple) => {
            for item in tuple.elems.iter().filter(|item| !is_unit(item)) {
                check_type(item, findings);
            }
        }
        Type::Slice(_) => refuse("slices can't be deserialized", "take a `Vec`"),
        Type::Ptr(_) => refuse("pointers are local to a process", "send the value"),
        Type::Never(_) => refuse("`!` has no value", "return `()`"),
        _ => refuse("unsupported kind of type", "use a concrete type"),
    }
}

/// Applies [`check_type`] to the type arguments of a path. `()` is allowed as one.
fn check_type_arguments(path: &syn::Path, findings: &mut Vec<Finding>) {
    for segment in &path.segments {
        let PathArguments::AngleBracketed(arguments) = &segment.arguments else { continue };
        for argument in &arguments.args {
            match argument {
                // A slice can be owned by a pointer, as in `Box<[T]>`.
                GenericArgument::Type(Type::Slice(slice)) => check_type(&slice.elem, findings),
                GenericArgument::Type(inner) if !is_unit(inner) => check_type(inner, findings),
                _ => {}
            }
        }
    }
}
