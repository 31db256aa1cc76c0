//! Writes the type descriptions for the runtime's work limit and for its check of requests
//! (`doudou_rt::codec::Shape`).

use std::collections::BTreeSet;

use super::code::{Code, lines};
use crate::model::buffering::needs_check;
use crate::model::{
    Data, Enum, ErrorVariant, Field, Fields, Integer, Method, Param, Place, Reply, Service,
    Tagging, Type, TypeKind, TypeRef, Variant,
};

/// Returns an expression for the shape of a type, if decoding the type needs the work limit.
pub(super) fn of(service: &Service, ty: &Type) -> Option<String> {
    let mut costly = false;
    ty.each_named(&mut |id| costly |= service.costly_types[id.0]);
    costly.then(|| format!("&json_shapes::{}", name(service, ty)))
}

/// Returns an expression for the shape of a type, if requests are checked against it.
pub(super) fn checked(service: &Service, ty: &Type) -> Option<String> {
    needs_check(ty, &service.checked_types).then(|| format!("&json_shapes::{}", name(service, ty)))
}

/// Returns an expression for the shape of a body that is converted from a form.
pub(super) fn of_form(service: &Service, param: &Param) -> String {
    format!("&json_shapes::{}", name(service, &param.ty.ty))
}

/// Returns an expression for the shape that the text of a parameter is converted to.
pub(super) fn of_text(service: &Service, ty: &Type) -> String {
    let takes_blank = |variant: &Variant| match &variant.data {
        Data::Value(value) => of_text(service, &value.ty) == "&Shape::Text",
        _ => {
            variant.other || variant.wire.is_empty() || variant.aliases.iter().any(String::is_empty)
        }
    };
    let shape = match ty.without_option() {
        Type::Named(id) => match &service.type_def(*id).kind {
            TypeKind::Newtype(inner, _) => return of_text(service, &inner.ty),
            TypeKind::Enum(Enum { repr: Some(bounds), .. }) => integer(*bounds),
            TypeKind::Enum(item)
                if !item.takes_blank.get_or_init(|| item.variants.iter().any(takes_blank)) =>
            {
                "Shape::Formatted".to_owned()
            }
            _ => "Shape::Text".to_owned(),
        },
        Type::List(item, _) => format!("Shape::List({})", of_text(service, item)),
        Type::Integer(bounds) => integer(Integer { bits: bounds.bits.min(64), ..*bounds }),
        Type::Extern(ty) if ty.kind == Some("integer") => {
            "Shape::Integer(i64::MIN, u64::MAX)".into()
        }
        Type::Extern(ty) if ty.kind == Some("number") => "Shape::Double".to_owned(),
        Type::Extern(ty) if ty.kind == Some("boolean") => "Shape::Bool".to_owned(),
        Type::Extern(ty) if matches!(ty.format.as_deref(), Some("date" | "date-time" | "uuid")) => {
            "Shape::Formatted".to_owned()
        }
        ty => format!("Shape::{}", simple(service, ty)),
    };
    format!("&{shape}")
}

/// Returns an expression for the JSON in `bytes` in its strict spelling.
pub(super) fn normalised(service: &Service, ty: &Type, bytes: &str) -> String {
    if service.is_lenient {
        format!("::doudou_rt::codec::lenient(&{bytes}, &json_shapes::{})?", name(service, ty))
    } else {
        bytes.to_owned()
    }
}

/// Returns an expression for the shape by which a `#[lenient]` service converts the texts of a query
/// parameter or form field. A custom deserializer gets them as they were sent.
pub(super) fn of_lenient_text(service: &Service, ty: &TypeRef) -> Option<String> {
    let is_converted = service.is_lenient && !ty.is_declared && *ty.ty.item() != Type::String;
    is_converted.then(|| format!("&json_shapes::{}", name(service, &ty.ty)))
}

/// Lists the types of a method's query parameters and form fields.
fn text_types<'s>(service: &'s Service, method: &'s Method) -> Vec<&'s TypeRef> {
    let mut types = Vec::new();
    for param in &method.params {
        match param.place {
            Place::Query | Place::Form | Place::Part => types.push(&param.ty),
            Place::QueryFields => {
                types.extend(super::fields::fields(service, param).map(|field| &field.ty));
            }
            _ => {}
        }
    }
    types
}

/// Returns the call that decodes the request body `bytes`.
pub(super) fn read_body(service: &Service, ty: &Type, bytes: &str) -> String {
    let bytes = normalised(service, ty, bytes);
    match of(service, ty) {
        Some(shape) => format!("::doudou_rt::codec::from_json_limited(&{bytes}, {shape})?"),
        None if let Some(shape) = checked(service, ty) => {
            format!("::doudou_rt::codec::from_json_checked(&{bytes}, {shape})?")
        }
        None => format!("::doudou_rt::codec::from_json(&{bytes})?"),
    }
}

/// Returns the expression `form`, with the checks that the JSON part named `wire` needs.
pub(super) fn checked_form(service: &Service, ty: &Type, form: &str, wire: &str) -> String {
    let form = if service.is_lenient {
        format!("{form}.lenient({wire:?}, &json_shapes::{})?", name(service, ty))
    } else {
        form.to_owned()
    };
    match of(service, ty) {
        Some(shape) => format!("{form}.limit_work({wire:?}, {shape})?"),
        None if let Some(shape) = checked(service, ty) => {
            format!("{form}.check_shape({wire:?}, {shape})?")
        }
        None => form,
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
pub(super) fn emit(service: &Service, has_server: bool, code: &mut Code) {
    let params = service.methods.iter().flat_map(|method| &method.params).map(|param| &param.ty);
    let outputs = service.methods.iter().filter_map(|method| method.output.as_ref());
    let variants = service.errors.iter().flat_map(|error| &error.variants);
    let outputs = outputs.chain(&service.error_format);
    let replies = outputs.clone().filter_map(|output| service.reply_of(output));
    let members = variants
        .flat_map(ErrorVariant::all_fields)
        .chain(replies.flat_map(Reply::fields))
        .map(|field| &field.ty);
    let roots = params.chain(outputs).chain(members).map(|root| &root.ty);
    let mut pending: Vec<&Type> = roots.filter(|ty| of(service, ty).is_some()).collect();
    let json = service.methods.iter().flat_map(|method| &method.params);
    let json = json.filter(|param| has_server && matches!(param.place, Place::Body | Place::Part));
    let json = json.filter(|param| {
        service.is_lenient || checked(service, &param.ty.ty).is_some() || param.converts_form()
    });
    let served = service.methods.iter().filter(|_| has_server);
    let texts = served.clone().flat_map(|method| text_types(service, method));
    pending.extend(texts.filter(|ty| of_lenient_text(service, ty).is_some()).map(|ty| &ty.ty));
    let examined = served.filter_map(|method| super::decoder::examined_body(service, method));
    pending.extend(json.chain(examined).map(|param| &param.ty.ty));
    if pending.is_empty() {
        return;
    }
    code.push(
        "
        /// Descriptions of the types that are checked before they are decoded.
        #[allow(dead_code)]
        mod json_shapes {
            use ::doudou_rt::codec::Shape;\n\n",
    );
    let mut shapes = ShapeWriter { service, pending };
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
        Type::List(inner, None) => name(service, inner) + "_LIST",
        Type::List(inner, Some(length)) => format!("{}_ARRAY{length}", name(service, inner)),
        Type::Map(_, inner) => name(service, inner) + "_MAP",
        Type::Events(inner) => name(service, inner),
        Type::Integer(Integer { bits, signed, nonzero }) => {
            let prefix = if *nonzero { "NON_ZERO_" } else { "" };
            format!("{prefix}{}{bits}", if *signed { "I" } else { "U" })
        }
        _ if ty.is_built_in("Duration") => "DURATION".to_owned(),
        Type::Extern(own) if simple(service, ty).contains('(') => own.name.to_ascii_uppercase(),
        _ => simple(service, ty).to_ascii_uppercase(),
    }
}

/// Returns the variant of `Shape` for a type without parts or bounds.
fn simple(service: &Service, ty: &Type) -> &'static str {
    match ty {
        Type::Bool => "Bool",
        Type::Float(32) => "Float",
        Type::Float(_) => "Double",
        Type::Char => "Formatted",
        Type::String => "Text",
        // A number must not be read as base64.
        _ if service.is_lenient && ty.is_built_in("Base64") => "Scalar",
        _ if service.is_lenient && ty.is_built_in("Number") => "Double",
        Type::Extern(ty)
            if ty.built_in
                && let Some(shape) = match &*ty.name {
                    "Base64" => Some("Text"),
                    "BigDecimal" => Some("Decimal(true)"),
                    "Decimal" => Some("Decimal(false)"),
                    "NaiveDateTime" => Some(r#"Time("0000-00-00T00:00:00")"#),
                    "PlainDateTime" | "PrimitiveDateTime" => {
                        Some(r#"Time("0000-00-00 00:00:00.0")"#)
                    }
                    "Time" => Some(r#"Time("00:00:00.0")"#),
                    "DateTime" if service.is_lenient => Some(r#"Time("0000-00-00T00:00:00Z")"#),
                    "NaiveDate" | "Date" if service.is_lenient => Some(r#"Time("0000-00-00")"#),
                    "NaiveTime" if service.is_lenient => Some(r#"Time("00:00:00")"#),
                    _ => (ty.kind == Some("string")).then_some("Formatted"),
                } =>
        {
            shape
        }
        _ if service.is_text(ty) => "Scalar",
        _ => "Any",
    }
}

fn integer(Integer { bits, signed, nonzero }: Integer) -> String {
    let (min, max) = match (bits, signed) {
        (128, _) => return "Shape::Scalar".to_owned(),
        (_, true) => (i64::MIN >> (64 - bits), u64::MAX >> (65 - bits)),
        (_, false) => (nonzero.into(), u64::MAX >> (64 - bits)),
    };
    format!("Shape::Integer({min}, {max})")
}

const DURATION: &str = r#"Shape::Struct(&[
    (&["secs"], &Shape::Required(&Shape::Integer(0, u64::MAX))),
    (&["nanos"], &Shape::Required(&Shape::Integer(0, 999_999_999))),
], &[])"#;

/// Wraps a reference to a shape in the variant `restriction` if that `applies`.
fn restrict(shape: String, restriction: &str, applies: bool) -> String {
    if applies { format!("&Shape::{restriction}({shape})") } else { shape }
}

fn close(shape: String, is_closed: bool) -> String {
    if is_closed { format!("Shape::Closed(&{shape})") } else { shape }
}

struct ShapeWriter<'s> {
    service: &'s Service,
    /// Types that are referenced and may still lack a static.
    pending: Vec<&'s Type>,
}

impl<'s> ShapeWriter<'s> {
    fn refer(&mut self, ty: &'s Type) -> String {
        self.pending.push(ty);
        format!("&{}", name(self.service, ty))
    }

    /// Refers to the type of a field. A declared wire type is left to its deserializer.
    fn part(&mut self, part: &'s TypeRef) -> String {
        if !part.is_declared {
            self.refer(&part.ty)
        } else if self.service.is_text(part.ty.without_option()) {
            "&Shape::Scalar".to_owned()
        } else {
            "&Shape::Any".to_owned()
        }
    }

    fn define(&mut self, ty: &'s Type) -> String {
        match ty {
            Type::Named(id) if self.service.type_def(*id).is_opaque => "Shape::Any".to_owned(),
            Type::Named(id) => match &self.service.type_def(*id).kind {
                TypeKind::Struct(fields) => self.fields(fields),
                TypeKind::Newtype(inner, _) => format!("Shape::Newtype({})", self.part(inner)),
                TypeKind::Enum(item) => self.variants(item),
                TypeKind::Tuple(items) => {
                    let items: Vec<_> =
                        items.fields.iter().map(|field| self.part(&field.ty)).collect();
                    format!("Shape::Tuple({})", slice(&items))
                }
                TypeKind::Reply(reply) => match &reply.body {
                    Some(body) => format!("Shape::Newtype({})", self.refer(&body.ty.ty)),
                    None => "Shape::Any".to_owned(),
                },
            },
            Type::Option(inner) => format!("Shape::Optional({})", self.refer(inner)),
            Type::List(inner, None) => format!("Shape::List({})", self.refer(inner)),
            Type::List(inner, Some(length)) => {
                format!("Shape::Length({length}, &Shape::List({}))", self.refer(inner))
            }
            Type::Map(_, inner) => format!("Shape::Map({})", self.refer(inner)),
            Type::Events(inner) => self.define(inner),
            Type::Integer(Integer { bits: 128, .. }) if self.service.is_lenient => {
                "Shape::WideInteger".to_owned()
            }
            Type::Integer(bounds) => integer(*bounds),
            _ if ty.is_built_in("Duration") => DURATION.to_owned(),
            _ => format!("Shape::{}", simple(self.service, ty)),
        }
    }

    fn fields(&mut self, fields: &'s Fields) -> String {
        let mut named = Vec::new();
        let mut flattened = Vec::new();
        for field in fields.fields.iter().filter(|field| !field.read_only) {
            let shape = self.part(&field.ty);
            if field.flatten {
                flattened.push(shape);
            } else {
                let shape = restrict(shape, "NotNull", field.ty.never_null);
                let shape = restrict(shape, "Required", field.is_required_key());
                named.push(member(&field.wire, &field.aliases, &shape));
            }
        }
        close(format!("Shape::Struct({}, {})", slice(&named), slice(&flattened)), fields.closed)
    }

    fn variants(&mut self, item: &'s Enum) -> String {
        let has_other = item.variants.iter().any(|variant| variant.other);
        if let Some(repr) = item.repr {
            let numbers: Vec<_> = item.variants.iter().map(|variant| &*variant.wire).collect();
            return if has_other {
                integer(repr)
            } else {
                format!("Shape::Numbers(&[{}])", numbers.join(", "))
            };
        }
        let untagged = item.tagging == Tagging::Untagged;
        let mut variants = Vec::new();
        for variant in &item.variants {
            let shape = match &variant.data {
                Data::None => "&Shape::Unit".to_owned(),
                Data::Value(value) => self.part(value),
                Data::Fields(fields) if untagged => {
                    format!("&Shape::ObjectOnly(&{})", self.fields(fields))
                }
                Data::Fields(fields) => format!("&{}", self.fields(fields)),
            };
            let has_content = match &variant.data {
                Data::None => false,
                Data::Value(value) => !matches!(value.ty, Type::Option(_)),
                Data::Fields(_) => true,
            };
            let is_adjacent = matches!(item.tagging, Tagging::Adjacent { .. });
            let shape = restrict(shape, "Required", is_adjacent && has_content);
            variants.push(if untagged {
                shape
            } else {
                member(&variant.wire, &variant.aliases, &shape)
            });
        }
        if !untagged && has_other {
            variants.push("(&[], &Shape::Unit)".to_owned());
        }
        let variants = slice(&variants);
        match &item.tagging {
            Tagging::External => format!("Shape::External({variants})"),
            Tagging::Internal { tag } => format!("Shape::Internal({tag:?}, {variants})"),
            Tagging::Adjacent { tag, content } => {
                close(format!("Shape::Adjacent({tag:?}, {content:?}, {variants})"), item.closed)
            }
            Tagging::Untagged => format!("Shape::Untagged({variants})"),
        }
    }
}

pub(super) fn member(name: &str, aliases: &[String], shape: &str) -> String {
    let names: Vec<&str> = [name].into_iter().chain(aliases.iter().map(String::as_str)).collect();
    format!("(&{names:?}, {shape})")
}

pub(super) fn slice(items: &[String]) -> String {
    if items.is_empty() { "&[]".to_owned() } else { format!("&[\n{},\n]", items.join(",\n")) }
}
