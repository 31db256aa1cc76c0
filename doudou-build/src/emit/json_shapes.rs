//! Writes the module `json_shapes`, with a static for each type description that generated code
//! refers to.

use std::collections::BTreeSet;

use super::code::{Code, lines};
use super::shapes::{self, checked, integer, member, name, of_lenient_text, simple, slice};
use crate::model::{
    Data, Enum, ErrorVariant, Fields, Integer, Method, Place, Reply, Service, Tagging, Type,
    TypeKind, TypeRef, Variant,
};

/// Writes the module that [`shapes::of`] refers to, if the service needs it.
pub(super) fn emit(service: &Service, has_server: bool, code: &mut Code) {
    let mut pending = costly_types(service);
    if has_server {
        pending.extend(request_types(service));
    }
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
    let mut writer = ShapeWriter { service, pending };
    let mut written = BTreeSet::new();
    while let Some(ty) = writer.pending.pop() {
        let name = name(service, ty);
        if written.insert(name.clone()) {
            lines!(code, "pub(super) static {name}: Shape = {};", writer.define(ty));
        }
    }
    code.push("}");
}

/// Lists the types whose decoding needs the work limit, or a shape in the client.
fn costly_types(service: &Service) -> Vec<&Type> {
    let params = service.methods.iter().flat_map(|method| &method.params).map(|param| &param.ty);
    let outputs = service.methods.iter().filter_map(|method| method.output.as_ref());
    let outputs = outputs.chain(&service.error_format);

    let variants =
        service.errors.iter().chain(&service.auth_errors).flat_map(|error| &error.variants);
    let replies = outputs.clone().filter_map(|output| service.reply_of(output));
    let members = variants
        .flat_map(ErrorVariant::all_fields)
        .chain(replies.flat_map(Reply::fields))
        .map(|field| &field.ty);

    let requests = params.filter(|root| shapes::of(service, &root.ty).is_some());
    let responses = outputs.chain(members);
    let responses = responses.filter(|root| shapes::of_response(service, &root.ty).is_some());
    requests.chain(responses).map(|root| &root.ty).collect()
}

/// Lists the types whose shapes a server needs to convert, check or examine its requests.
fn request_types(service: &Service) -> Vec<&Type> {
    let mut types = Vec::new();
    for text in service.methods.iter().flat_map(|method| text_types(service, method)) {
        if of_lenient_text(service, text).is_some() {
            types.push(&text.ty);
        }
    }

    for param in service.methods.iter().flat_map(|method| &method.params) {
        if !matches!(param.place, Place::Body | Place::Part) {
            continue;
        }
        if service.is_lenient || checked(service, &param.ty.ty).is_some() || param.converts_form() {
            types.push(&param.ty.ty);
        }
    }

    for method in &service.methods {
        if let Some(body) = super::decoder::examined_body(service, method) {
            types.push(&body.ty.ty);
        }
    }
    types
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

const DURATION: &str = r#"Shape::Struct(&[
    (&["secs"], &Shape::Required(&Shape::Integer(0, u64::MAX))),
    (&["nanos"], &Shape::Required(&Shape::Integer(0, 999_999_999))),
], &[])"#;

/// Wraps a reference to a shape in the variant `restriction` if that `applies`.
fn restrict(shape: String, restriction: &str, applies: bool) -> String {
    if applies { format!("&Shape::{restriction}({shape})") } else { shape }
}

/// Wraps a shape in `Shape::Closed` if its type refuses unknown fields.
fn close(shape: String, is_closed: bool) -> String {
    if is_closed { format!("Shape::Closed(&{shape})") } else { shape }
}

struct ShapeWriter<'s> {
    service: &'s Service,
    /// Types that are referenced and may still lack a static.
    pending: Vec<&'s Type>,
}

impl<'s> ShapeWriter<'s> {
    /// Returns a reference to the static of a type, and queues the type for its definition.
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

    /// Returns the value of a type's static.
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

        let is_tagged = item.tagging != Tagging::Untagged;
        let mut variants = Vec::new();
        for variant in &item.variants {
            let shape = self.variant_data(&item.tagging, variant);
            if is_tagged {
                variants.push(member(&variant.wire, &variant.aliases, &shape));
            } else {
                variants.push(shape);
            }
        }
        if is_tagged && has_other {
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

    /// Returns a reference to the shape of a variant's data.
    fn variant_data(&mut self, tagging: &Tagging, variant: &'s Variant) -> String {
        let shape = match &variant.data {
            Data::None => "&Shape::Unit".to_owned(),
            Data::Value(value) => self.part(value),
            Data::Fields(fields) if *tagging == Tagging::Untagged => {
                format!("&Shape::ObjectOnly(&{})", self.fields(fields))
            }
            Data::Fields(fields) => format!("&{}", self.fields(fields)),
        };
        let has_content = match &variant.data {
            Data::None => false,
            Data::Value(value) => !matches!(value.ty, Type::Option(_)),
            Data::Fields(_) => true,
        };
        let is_adjacent = matches!(tagging, Tagging::Adjacent { .. });
        restrict(shape, "Required", is_adjacent && has_content)
    }
}
