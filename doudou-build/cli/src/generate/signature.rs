//! Compares method signatures, and rewrites them for another module.

use std::collections::HashMap;

use doudou_build::syntax::{hold, segments_of};
use doudou_link::tooling::paths;
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{
    FnArg, GenericArgument, Item, ItemType, PatType, PathArguments, ReturnType, Signature, Type,
};

use super::tree::{Crates, Definition, Scope};

/// Maximum depth of type alias expansion. It ends cycles of aliases.
const MAX_ALIAS_DEPTH: usize = 16;

/// A type with imports and aliases resolved.
#[derive(Clone)]
struct Canonical {
    /// The last segment of the type's path. The rest is ignored, because another crate may export a
    /// type under several paths.
    name: String,
    /// The declaring module, for types of the package.
    scope: Option<Scope>,
    arguments: Vec<Self>,
}

impl Canonical {
    /// Returns a type that the package doesn't declare.
    fn external(name: &str, arguments: Vec<Self>) -> Self {
        Self { name: name.to_owned(), scope: None, arguments }
    }

    /// Whether two types are the same. A type argument that one side omits is assumed to match,
    /// because it has a default, as in `doudou_rt::Result<T>`.
    fn matches(&self, other: &Self) -> bool {
        self.name == other.name
            && self.scope.zip(other.scope).is_none_or(|(one, other)| one == other)
            && self.arguments.iter().zip(&other.arguments).all(|(one, other)| one.matches(other))
    }
}

pub(super) fn parameters(signature: &Signature) -> impl Iterator<Item = &PatType> {
    signature.inputs.iter().filter_map(|input| match input {
        FnArg::Typed(parameter) if hold(&parameter.attrs) => Some(parameter),
        _ => None,
    })
}

fn result(signature: &Signature) -> Option<&Type> {
    if let ReturnType::Type(_, ty) = &signature.output { Some(ty) } else { None }
}

/// Whether two signatures have the same types. The result of `-> impl Future` is left to rustc.
pub(super) fn same(crates: &mut Crates, both: [(Scope, &Signature); 2]) -> bool {
    let are_async = both.iter().all(|(_, signature)| signature.asyncness.is_some());
    let [one, other] = both.map(|(scope, signature)| {
        let mut types: Vec<&Type> = parameters(signature).map(|parameter| &*parameter.ty).collect();
        if are_async {
            types.extend(result(signature));
        }
        types
            .into_iter()
            .map(|ty| canonical(crates, scope, ty, &HashMap::new(), 0))
            .collect::<Vec<_>>()
    });
    one.len() == other.len() && one.iter().zip(&other).all(|(one, other)| one.matches(other))
}

/// Resolves the imports and aliases in a type. `bound` holds the type arguments of the alias that
/// is being expanded.
fn canonical(
    crates: &mut Crates,
    scope: Scope,
    ty: &Type,
    bound: &HashMap<String, Canonical>,
    depth: usize,
) -> Canonical {
    let path = match ty {
        Type::Path(ty) => &ty.path,
        Type::Array(array) => {
            let element = canonical(crates, scope, &array.elem, bound, depth);
            return Canonical::external("[]", vec![element]);
        }
        other => return Canonical::external(&other.to_token_stream().to_string(), Vec::new()),
    };
    let segments = segments_of(path);
    if let Some(argument) = bound.get(&segments.join("::")) {
        return argument.clone();
    }

    let mut arguments = Vec::new();
    if let Some(PathArguments::AngleBracketed(list)) =
        path.segments.last().map(|segment| &segment.arguments)
    {
        for argument in &list.args {
            if let GenericArgument::Type(ty) = argument {
                arguments.push(canonical(crates, scope, ty, bound, depth));
            }
        }
    }

    let (scope, item) = match crates.resolve(scope, &segments) {
        Definition::Item(scope, index) => (scope, crates.item(scope, index)),
        Definition::Extern(path) => {
            if path == ["doudou_rt", "Result"] && arguments.len() == 1 {
                arguments.push(Canonical::external("Error", Vec::new()));
            }
            return Canonical::external(path.last().map_or("", String::as_str), arguments);
        }
    };
    let name = match &*item {
        Item::Type(alias) if depth < MAX_ALIAS_DEPTH => {
            return expand_alias(crates, scope, alias, arguments, depth + 1);
        }
        Item::Struct(item) => item.ident.to_string(),
        Item::Enum(item) => item.ident.to_string(),
        _ => String::new(),
    };
    Canonical { name, scope: Some(scope), arguments }
}

/// Resolves the type that an alias in `scope` stands for. A type parameter without an argument gets
/// its default.
fn expand_alias(
    crates: &mut Crates,
    scope: Scope,
    alias: &ItemType,
    arguments: Vec<Canonical>,
    depth: usize,
) -> Canonical {
    let mut given = arguments.into_iter();
    let mut bound = HashMap::new();
    for parameter in alias.generics.type_params() {
        let argument = match (given.next(), &parameter.default) {
            (Some(argument), _) => argument,
            (None, Some((_, default))) => canonical(crates, scope, default, &bound, depth),
            (None, None) => continue,
        };
        bound.insert(parameter.ident.to_string(), argument);
    }
    canonical(crates, scope, &alias.ty, &bound, depth)
}

/// A signature as text, without attributes.
pub(super) struct Written {
    head: String,
    parameters: Vec<String>,
    result: String,
}

impl Written {
    /// Rewrites a signature from the module `from` for the module `to`.
    pub(super) fn new(crates: &mut Crates, signature: &Signature, from: Scope, to: Scope) -> Self {
        let mut list = vec!["&self".to_owned()];
        for PatType { pat, ty, .. } in parameters(signature) {
            list.push(format!("{}: {}", pat.to_token_stream(), move_type(crates, ty, from, to)));
        }
        let result = result(signature).map(|ty| format!(" -> {}", move_type(crates, ty, from, to)));
        let keywords = if signature.asyncness.is_some() { "async fn" } else { "fn" };
        let head = format!("{keywords} {}", signature.ident);
        Self { head, parameters: list, result: result.unwrap_or_default() }
    }

    pub(super) fn on_one_line(&self) -> String {
        format!("{}({}){}", self.head, self.parameters.join(", "), self.result)
    }

    pub(super) fn on_several_lines(&self, indent: &str) -> String {
        let lines: String =
            self.parameters.iter().map(|parameter| format!("{indent}{parameter},\n")).collect();
        format!("{}(\n{lines}){}", self.head, self.result)
    }
}

/// Copies the text of a type. Paths that mean something else in `to` become full paths.
fn move_type(crates: &mut Crates, ty: &Type, from: Scope, to: Scope) -> String {
    let range = ty.span().byte_range();
    let mut text = crates.text(from)[range.clone()].to_owned();
    // Replacing from the end keeps the earlier ranges valid.
    for path in paths::find(ty.to_token_stream()).into_iter().rev() {
        let definition = crates.resolve(from, &path.segments);
        if definition != crates.resolve(to, &path.segments)
            && let Some(full) = crates.full_path(&definition, to)
        {
            text.replace_range(path.range.start - range.start..path.range.end - range.start, &full);
        }
    }
    text
}
