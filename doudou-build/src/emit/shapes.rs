//! Writes the type descriptions for the runtime's work limit (`doudou_rt::codec::Shape`).

use std::collections::BTreeSet;

use super::code::{Code, lines};
use crate::model::{
    Data, Enum, ErrorVariant, Field, Fields, Method, Reply, Service, Tagging, Type, TypeKind,
};

/// Returns an expression for the shape of a type, if decoding the type needs the work limit.
pub(super) fn of(service: &Service, ty: &Type) -> Option<String> {
    let mut costly = false;
    ty.each_named(&mut |id| costly |= service.costly_types[id.0]);
    costly.then(|| format!("&json_shapes::{}", name(service, ty)))
}

/// Returns the call that decodes the request body `bytes`.
pub(super) fn read_body(service: &Service, ty: &Type, bytes: &str) -> String {
    match of(service, ty) {
        Some(shape) => format!("::doudou_rt::codec::from_json_limited(&{bytes}, {shape})?"),
        None => format!("::doudou_rt::codec::from_json(&{bytes})?"),
    }
}

/// Returns the expression `form`, with a work limit on the JSON part named `wire` if its type needs
/// one.
pub(super) fn checked_form(service: &Service, ty: &Type, form: &str, wire: &str) -> String {
    match of(service, ty) {
        Some(shape) => format!("{form}.limit_work({wire:?}, {shape})?"),
        None => form.to_owned(),
    }
}

/// Returns the call that decodes a member of `problem`.
pub(super) fn read_member(service: &Service, field: &Field) -> String {
    match of(service, &field.ty.ty) {
        Some(shape) => {
            format!("::doudou_rt::codec::member_limited(&problem, {:?}, {shape})", field.wire)
        }
        None => format!("problem.get({:?})", field.wire),
    }
}

/// Adds the work limit to a client's call if the result of the method needs it.
pub(super) fn push_call_limit(service: &Service, method: &Method, code: &mut Code) {
    if let Some(shape) = method.output.as_ref().and_then(|output| of(service, &output.ty)) {
        lines!(code, ".limit_work({shape})");
    }
}

/// Writes the module that [`of`] refers to, if the service needs it.
pub(super) fn emit(service: &Service, code: &mut Code) {
    let params = service.methods.iter().flat_map(|method| &method.params).map(|param| &param.ty);
    let outputs = service.methods.iter().filter_map(|method| method.output.as_ref());
    let variants = service.errors.iter().flat_map(|error| &error.variants);
    let outputs = outputs.chain(&service.envelope);
    let replies = outputs.clone().filter_map(|output| service.reply_of(output));
    let members = variants
        .flat_map(ErrorVariant::all_fields)
        .chain(replies.flat_map(Reply::fields))
        .map(|field| &field.ty);
    let roots = params.chain(outputs).chain(members).map(|root| &root.ty);
    let pending: Vec<&Type> = roots.filter(|ty| of(service, ty).is_some()).collect();
    if pending.is_empty() {
        return;
    }
    code.push(
        "
        /// Descriptions of the types that are decoded under a work limit.
        #[allow(dead_code)]
        mod json_shapes {
            use ::doudou_rt::codec::Shape;\n\n",
    );
    let mut shapes = Shapes { service, pending };
    let mut written = BTreeSet::new();
    while let Some(ty) = shapes.pending.pop() {
        let name = name(service, ty);
        if written.insert(name.clone()) {
            lines!(code, "pub(super) static {name}: Shape = {};", shapes.define(ty));
        }
    }
    code.push("}");
}

/// Returns the name of a type's static. The index keeps the names of declared types distinct.
fn name(service: &Service, ty: &Type) -> String {
    match ty {
        Type::Named(id) => {
            let name = service.type_def(*id).name.to_ascii_uppercase();
            format!("T{}_{}", id.0, name.replace(|c: char| !c.is_ascii_alphanumeric(), ""))
        }
        Type::Option(inner) => name(service, inner) + "_OPTION",
        Type::List(inner, _) => name(service, inner) + "_LIST",
        Type::Map(_, inner) => name(service, inner) + "_MAP",
        Type::Events(inner) => name(service, inner),
        _ if service.is_text(ty) => "SCALAR".to_owned(),
        _ => "ANY".to_owned(),
    }
}

struct Shapes<'s> {
    service: &'s Service,
    /// Types that are referenced and may still lack a static.
    pending: Vec<&'s Type>,
}

impl<'s> Shapes<'s> {
    fn refer(&mut self, ty: &'s Type) -> String {
        self.pending.push(ty);
        format!("&{}", name(self.service, ty))
    }

    fn define(&mut self, ty: &'s Type) -> String {
        match ty {
            Type::Named(id) => match &self.service.type_def(*id).kind {
                TypeKind::Struct(fields) => self.fields(fields),
                TypeKind::Newtype(inner, _) => format!("Shape::Newtype({})", self.refer(&inner.ty)),
                TypeKind::Enum(item) => self.variants(item),
                TypeKind::Reply(reply) => match &reply.body {
                    Some(body) => format!("Shape::Newtype({})", self.refer(&body.ty.ty)),
                    None => "Shape::Any".to_owned(),
                },
            },
            Type::Option(inner) => format!("Shape::Optional({})", self.refer(inner)),
            Type::List(inner, _) => format!("Shape::List({})", self.refer(inner)),
            Type::Map(_, inner) => format!("Shape::Map({})", self.refer(inner)),
            Type::Events(inner) => self.define(inner),
            _ if self.service.is_text(ty) => "Shape::Scalar".to_owned(),
            _ => "Shape::Any".to_owned(),
        }
    }

    fn fields(&mut self, fields: &'s Fields) -> String {
        let (mut named, mut flattened) = (Vec::new(), Vec::new());
        for field in fields.fields.iter().filter(|field| !field.read_only) {
            let shape = self.refer(&field.ty.ty);
            if field.flatten {
                flattened.push(shape);
            } else {
                named.push(member(&field.wire, &field.aliases, &shape));
            }
        }
        format!("Shape::Struct({}, {})", slice(&named), slice(&flattened))
    }

    fn variants(&mut self, item: &'s Enum) -> String {
        let untagged = item.tagging == Tagging::Untagged;
        let mut variants = Vec::new();
        for variant in &item.variants {
            let shape = match &variant.data {
                Data::None => "&Shape::Scalar".to_owned(),
                Data::Value(value) => self.refer(&value.ty),
                Data::Fields(fields) if untagged => {
                    format!("&Shape::ObjectOnly(&{})", self.fields(fields))
                }
                Data::Fields(fields) => format!("&{}", self.fields(fields)),
            };
            variants.push(if untagged {
                shape
            } else {
                member(&variant.wire, &variant.aliases, &shape)
            });
        }
        if !untagged && item.variants.iter().any(|variant| variant.other) {
            variants.push("(&[], &Shape::Scalar)".to_owned());
        }
        let variants = slice(&variants);
        match &item.tagging {
            Tagging::External => format!("Shape::External({variants})"),
            Tagging::Internal { tag } => format!("Shape::Internal({tag:?}, {variants})"),
            Tagging::Adjacent { tag, content } => {
                format!("Shape::Adjacent({tag:?}, {content:?}, {variants})")
            }
            Tagging::Untagged => format!("Shape::Untagged({variants})"),
        }
    }
}

fn member(name: &str, aliases: &[String], shape: &str) -> String {
    let names: Vec<&str> = [name].into_iter().chain(aliases.iter().map(String::as_str)).collect();
    format!("(&{names:?}, {shape})")
}

fn slice(items: &[String]) -> String {
    if items.is_empty() { "&[]".to_owned() } else { format!("&[\n{},\n]", items.join(",\n")) }
}
