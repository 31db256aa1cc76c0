//! Build-time evaluation of constants and serde defaults.

use serde_json::{Map, Value};
use syn::punctuated::Punctuated;
use syn::{Expr, Item, Stmt, UnOp};

use super::attributes::example::{literal_value, negative};
use super::inspect::derives;
use super::modules::{ModuleId, segments_of};
use super::state::{DefaultImpl, DefaultSource, Types};
use crate::model::{Data, Enum, Fields, Tagging, Type, TypeId, TypeKind, Wrapper, ident_text};

/// Maximum depth of constants that refer to other constants.
const MAX_DEPTH: usize = 16;

/// Maximum number of values in a default. Larger defaults are not documented.
const MAX_LENGTH: usize = 100;

/// Returns the source of an item's `Default` implementation.
pub(super) fn of_item(item: &Item) -> DefaultImpl {
    match item {
        Item::Struct(item) if derives(&item.attrs).any(|name| name == "Default") => {
            DefaultImpl::Derived
        }
        Item::Enum(item) if derives(&item.attrs).any(|name| name == "Default") => {
            let default = item.variants.iter().find(|variant| {
                variant.attrs.iter().any(|attribute| attribute.path().is_ident("default"))
            });
            match default {
                Some(variant) => DefaultImpl::Variant(variant.ident.to_string()),
                None => DefaultImpl::Unknown,
            }
        }
        _ => DefaultImpl::Unknown,
    }
}

impl Types<'_> {
    /// Returns a function's body if it is a single expression.
    pub(super) fn function_body(
        &mut self,
        module: ModuleId,
        function: &syn::LitStr,
    ) -> Option<(ModuleId, Expr)> {
        let path: syn::Path = function.parse().ok()?;
        let (module, item) = self.modules.resolve_value(module, &segments_of(&path))?;
        let Item::Fn(function) = &*item else { return None };
        Some((module, only_expression(&function.block)?))
    }

    /// Returns the body of a function of the current type, if it is a single expression in `module`.
    pub(super) fn associated_body(&self, module: ModuleId, name: &str) -> Option<Expr> {
        let owner = &self.origins[self.current?.0].name;
        // serde calls the trait's `default`, and `Self::new` is inherent.
        let is_trait_function = name == "default";

        for item in self.modules.items(module) {
            let Item::Impl(block) = &**item else { continue };
            if !is_impl_for(block, owner) || block.trait_.is_some() != is_trait_function {
                continue;
            }
            for member in &block.items {
                if let syn::ImplItem::Fn(function) = member
                    && function.sig.ident == name
                    && let Some(body) = only_expression(&function.block)
                {
                    return Some(body);
                }
            }
        }
        None
    }

    /// Returns the expression for a field in a struct literal, or in the one that `Self::new()` returns.
    pub(super) fn field_value(&self, module: ModuleId, mut body: Expr, name: &str) -> Option<Expr> {
        if let Expr::Call(call) = &body
            && is_path(&call.func, &["Self", "new"])
            && call.args.is_empty()
        {
            body = self.associated_body(module, "new")?;
        }
        let Expr::Struct(literal) = body else { return None };
        let field = literal.fields.into_iter().find(|field| match &field.member {
            syn::Member::Named(ident) => ident_text(ident) == name,
            syn::Member::Unnamed(_) => false,
        })?;
        // An attribute may be a `cfg`, which could disable this value.
        if field.attrs.is_empty() { Some(field.expr) } else { None }
    }

    /// Evaluates a literal, or a constant defined as a literal.
    pub(super) fn constant(&mut self, module: ModuleId, expression: &Expr) -> Option<Value> {
        self.constant_within(module, expression, 0)
    }

    fn constant_within(
        &mut self,
        module: ModuleId,
        expression: &Expr,
        depth: usize,
    ) -> Option<Value> {
        if depth > MAX_DEPTH {
            return None;
        }
        match expression {
            Expr::Lit(literal) => literal_value(&literal.lit),
            Expr::Unary(unary) if matches!(unary.op, UnOp::Neg(_)) => {
                match self.constant_within(module, &unary.expr, depth + 1)? {
                    Value::Number(number) => negative(&number),
                    _ => None,
                }
            }
            Expr::Paren(inner) => self.constant_within(module, &inner.expr, depth + 1),
            Expr::Group(inner) => self.constant_within(module, &inner.expr, depth + 1),
            Expr::Path(path) if path.qself.is_none() => {
                let (module, item) =
                    self.modules.resolve_value(module, &segments_of(&path.path))?;
                let Item::Const(constant) = &*item else { return None };
                self.constant_within(module, &constant.expr, depth + 1)
            }
            _ => None,
        }
    }

    /// Evaluates a default as JSON.
    pub(super) fn default_value(&mut self, source: &DefaultSource) -> Option<Value> {
        let mut budget = MAX_LENGTH;
        match source {
            DefaultSource::Type(ty) => self.default_of(ty, &mut budget),
            DefaultSource::Expression(ty, module, expression) => {
                self.evaluate(*module, expression, ty, &mut budget)
            }
        }
    }

    /// Returns a type's `Default` as JSON. `budget` is the remaining number of values allowed.
    fn default_of(&self, ty: &Type, budget: &mut usize) -> Option<Value> {
        *budget = budget.checked_sub(1)?;
        match ty {
            Type::Bool => Some(Value::Bool(false)),
            Type::Integer(integer) if !integer.nonzero => Some(Value::from(0)),
            Type::Float(_) => Some(Value::from(0.0)),
            Type::Char => Some(Value::from("\0")),
            Type::String => Some(Value::from("")),
            Type::Option(_) => Some(Value::Null),
            Type::List(_, None) => Some(Value::Array(Vec::new())),
            Type::List(item, Some(length)) => {
                let items = (0..*length).map(|_| self.default_of(item, budget));
                items.collect::<Option<Vec<_>>>().map(Value::Array)
            }
            Type::Map(..) => Some(Value::Object(Map::new())),
            Type::Named(id) => self.default_of_named(*id, budget),
            _ => None,
        }
    }

    fn default_of_named(&self, id: TypeId, budget: &mut usize) -> Option<Value> {
        let default = &self.origins[id.0].default;
        match (&self.defs[id.0].kind, default) {
            (TypeKind::Struct(fields), DefaultImpl::Derived) => {
                self.default_of_fields(fields, budget)
            }
            (TypeKind::Newtype(inner, _), DefaultImpl::Derived) if !inner.is_declared => {
                self.default_of(&inner.ty, budget)
            }
            (TypeKind::Enum(item), DefaultImpl::Variant(variant)) => variant_value(item, variant),
            _ => None,
        }
    }

    fn default_of_fields(&self, fields: &Fields, budget: &mut usize) -> Option<Value> {
        let mut members = Map::new();
        for field in &fields.fields {
            if field.flatten || (field.ty.is_declared && field.ty.wrappers.is_empty()) {
                return None;
            }
            let is_absent = field.ty.is_maybe()
                || field.ty.never_null
                || matches!(field.ty.wrappers[..], [Wrapper::Option, Wrapper::Option, ..]);
            if !field.read_only && !is_absent {
                members.insert(field.wire.clone(), self.default_of(&field.ty.ty, budget)?);
            }
        }
        Some(Value::Object(members))
    }

    /// Evaluates literals and simple constructors such as `Some(…)`, `vec![…]` and `.into()`.
    fn evaluate(
        &mut self,
        module: ModuleId,
        expression: &Expr,
        ty: &Type,
        budget: &mut usize,
    ) -> Option<Value> {
        *budget = budget.checked_sub(1)?;
        if let Type::Option(inner) = ty {
            return match expression {
                Expr::Path(path) if path.path.is_ident("None") => Some(Value::Null),
                Expr::Call(call) if is_path(&call.func, &["Some"]) && call.args.len() == 1 => {
                    self.evaluate(module, &call.args[0], inner, budget)
                }
                _ => None,
            };
        }
        match expression {
            Expr::MethodCall(call) if is_conversion(call) => {
                self.evaluate(module, &call.receiver, ty, budget)
            }
            Expr::Call(call)
                if is_path(&call.func, &["String", "from"]) && call.args.len() == 1 =>
            {
                self.evaluate(module, &call.args[0], ty, budget)
            }
            Expr::Call(call) if call.args.is_empty() => {
                if is_default_constructor(&call.func, ty) {
                    self.default_of(ty, budget)
                } else {
                    None
                }
            }
            Expr::Macro(macro_) if macro_.mac.path.is_ident("vec") => {
                let Type::List(item, None) = ty else { return None };
                let items = macro_
                    .mac
                    .parse_body_with(Punctuated::<Expr, syn::Token![,]>::parse_terminated)
                    .ok()?;
                let items =
                    items.iter().map(|expression| self.evaluate(module, expression, item, budget));
                items.collect::<Option<Vec<_>>>().map(Value::Array)
            }
            Expr::Path(path) if is_named(ty) => {
                let Type::Named(id) = ty else { return None };
                let TypeKind::Enum(item) = &self.defs[id.0].kind else { return None };
                variant_value(item, &path.path.segments.last()?.ident.to_string())
            }
            _ => {
                let value = self.constant(module, expression)?;
                if fits(&value, ty) { Some(value) } else { None }
            }
        }
    }
}

/// Whether an `impl` block is for a type with this name, under any path.
fn is_impl_for(block: &syn::ItemImpl, type_name: &str) -> bool {
    let syn::Type::Path(ty) = &*block.self_ty else { return false };
    ty.path.segments.last().is_some_and(|last| last.ident == type_name)
}

/// Whether a call, such as `"a".into()`, only converts its receiver to the field's type.
fn is_conversion(call: &syn::ExprMethodCall) -> bool {
    let converts = call.args.is_empty()
        && ["into", "to_owned", "to_string"].iter().any(|name| call.method == name);
    // The receiver would be evaluated as the field's type, but `Ulid::new().to_string()` isn't
    // `String::new()`.
    let follows_constructor = matches!(&*call.receiver, Expr::Call(inner) if inner.args.is_empty());
    converts && !follows_constructor
}

/// Whether a function without arguments returns the `Default` of `ty`. That is assumed of any
/// `default`, and of `new` unless the user has declared the type.
fn is_default_constructor(function: &Expr, ty: &Type) -> bool {
    let Expr::Path(path) = function else { return false };
    let Some(last) = path.path.segments.last() else { return false };
    last.ident == "default" || (last.ident == "new" && !is_named(ty))
}

fn only_expression(block: &syn::Block) -> Option<Expr> {
    if let [Stmt::Expr(body, None)] = &block.stmts[..] { Some(body.clone()) } else { None }
}

/// Whether a literal is a value of a type.
fn fits(value: &Value, ty: &Type) -> bool {
    match ty {
        Type::Bool => value.is_boolean(),
        Type::Integer(_) => value.is_i64() || value.is_u64(),
        Type::Float(_) => value.is_f64(),
        Type::Char | Type::String => value.is_string(),
        _ => false,
    }
}

fn is_named(ty: &Type) -> bool {
    matches!(ty, Type::Named(_))
}

fn is_path(expression: &Expr, names: &[&str]) -> bool {
    matches!(expression, Expr::Path(path)
        if path.path.segments.len() == names.len()
            && path.path.segments.iter().zip(names).all(|(part, name)| part.ident == name))
}

/// Returns the JSON form of a unit variant.
fn variant_value(item: &Enum, ident: &str) -> Option<Value> {
    let variant = item.by_ident(ident)?;
    if !matches!(variant.data, Data::None) {
        return None;
    }
    Some(match &item.tagging {
        Tagging::External => item.value(variant),
        Tagging::Internal { tag } | Tagging::Adjacent { tag, .. } => {
            serde_json::json!({ tag: variant.wire })
        }
        Tagging::Untagged => Value::Null,
    })
}
