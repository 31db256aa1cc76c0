//! Writes the expressions that refer to the type descriptions for the runtime's work limit and for
//! its check of requests (`doudou_rt::codec::Shape`). `json_shapes` writes their statics.

use super::code::{Code, lines};
use crate::model::buffering::{may_buffer_decimal, needs_check};
use crate::model::{
    Data, Enum, ExternType, Field, Integer, Method, Param, Service, Type, TypeKind, TypeRef,
};

/// Returns an expression for the shape of a type, if decoding the type needs the work limit.
pub(super) fn of(service: &Service, ty: &Type) -> Option<String> {
    let mut costly = false;
    ty.each_named(&mut |id| costly |= service.costly_types[id.0]);
    if costly { Some(reference(service, ty)) } else { None }
}

/// Like [`of`], for a response. Its shape also keeps the digits of the decimals that serde buffers.
pub(super) fn of_response(service: &Service, ty: &Type) -> Option<String> {
    if may_buffer_decimal(ty, &service.types, &service.checked_types) {
        Some(reference(service, ty))
    } else {
        of(service, ty)
    }
}

/// Returns an expression for the shape of a type, if requests are checked against it.
pub(super) fn checked(service: &Service, ty: &Type) -> Option<String> {
    if needs_check(ty, &service.checked_types) { Some(reference(service, ty)) } else { None }
}

/// Returns an expression for the shape of a body that is converted from a form.
pub(super) fn of_form(service: &Service, param: &Param) -> String {
    reference(service, &param.ty.ty)
}

/// Returns a reference to the static of a type.
fn reference(service: &Service, ty: &Type) -> String {
    format!("&json_shapes::{}", name(service, ty))
}

/// Returns an expression for the shape that the text of a parameter is converted to.
pub(super) fn of_text(service: &Service, ty: &Type) -> String {
    let shape = match ty.without_option() {
        Type::Named(id) => match &service.type_def(*id).kind {
            TypeKind::Newtype(inner, _) => return of_text(service, &inner.ty),
            TypeKind::Enum(Enum { repr: Some(bounds), .. }) => integer(*bounds),
            TypeKind::Enum(item) if !takes_blank(service, item) => "Shape::Formatted".to_owned(),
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

/// Whether an empty text can be a value of an enum.
fn takes_blank(service: &Service, item: &Enum) -> bool {
    *item.takes_blank.get_or_init(|| {
        item.variants.iter().any(|variant| match &variant.data {
            Data::Value(value) => of_text(service, &value.ty) == "&Shape::Text",
            _ => {
                variant.other
                    || variant.wire.is_empty()
                    || variant.aliases.iter().any(String::is_empty)
            }
        })
    })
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
    if is_converted { Some(reference(service, &ty.ty)) } else { None }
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

/// Adds the shape of its result to a client's call, if that needs one.
pub(super) fn push_call_limit(service: &Service, method: &Method, code: &mut Code) {
    if let Some(shape) = method.output.as_ref().and_then(|output| of_response(service, &output.ty))
    {
        lines!(code, ".limit_work({shape})");
    }
}

/// Returns the name of a type's static. The index keeps the names of declared types distinct.
pub(super) fn name(service: &Service, ty: &Type) -> String {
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
        // A variant with an argument, such as `Decimal(true)`, is not a valid name.
        Type::Extern(external) if simple(service, ty).contains('(') => {
            external.name.to_ascii_uppercase()
        }
        _ => simple(service, ty).to_ascii_uppercase(),
    }
}

/// Returns the variant of `Shape` for a type without parts or bounds.
pub(super) fn simple(service: &Service, ty: &Type) -> &'static str {
    match ty {
        Type::Bool => "Bool",
        Type::Float(32) => "Float",
        Type::Float(_) => "Double",
        Type::Char => "Formatted",
        Type::String => "Text",
        // A number must not be read as base64.
        _ if service.is_lenient && ty.is_built_in("Base64") => "Scalar",
        _ if service.is_lenient && ty.is_built_in("Number") => "Double",
        Type::Extern(external) if let Some(shape) = built_in_shape(service, external) => shape,
        _ if service.is_text(ty) => "Scalar",
        _ => "Any",
    }
}

/// Returns the variant of `Shape` for a built-in string, decimal or time; `None` for other types.
fn built_in_shape(service: &Service, ty: &ExternType) -> Option<&'static str> {
    if !ty.built_in {
        return None;
    }
    match &*ty.name {
        "Base64" => Some("Text"),
        "BigDecimal" => Some("Decimal(true)"),
        "Decimal" => Some("Decimal(false)"),
        "NaiveDateTime" => Some(r#"Time("0000-00-00T00:00:00")"#),
        "PlainDateTime" | "PrimitiveDateTime" => Some(r#"Time("0000-00-00 00:00:00.0")"#),
        "Time" => Some(r#"Time("00:00:00.0")"#),
        "DateTime" if service.is_lenient => Some(r#"Time("0000-00-00T00:00:00Z")"#),
        "NaiveDate" | "Date" if service.is_lenient => Some(r#"Time("0000-00-00")"#),
        "NaiveTime" if service.is_lenient => Some(r#"Time("00:00:00")"#),
        _ if ty.kind == Some("string") => Some("Formatted"),
        _ => None,
    }
}

/// Returns the `Shape` with the range of an integer type. That of a 128-bit integer has none.
pub(super) fn integer(Integer { bits, signed, nonzero }: Integer) -> String {
    let (min, max) = match (bits, signed) {
        (128, _) => return "Shape::Scalar".to_owned(),
        (_, true) => (i64::MIN >> (64 - bits), u64::MAX >> (65 - bits)),
        (_, false) => (nonzero.into(), u64::MAX >> (64 - bits)),
    };
    format!("Shape::Integer({min}, {max})")
}

/// Returns the expression for a named member of a shape: its name and aliases, and its own shape.
pub(super) fn member(name: &str, aliases: &[String], shape: &str) -> String {
    let names: Vec<&str> = [name].into_iter().chain(aliases.iter().map(String::as_str)).collect();
    format!("(&{names:?}, {shape})")
}

/// Returns a slice expression with one item on each line.
pub(super) fn slice(items: &[String]) -> String {
    if items.is_empty() { "&[]".to_owned() } else { format!("&[\n{},\n]", items.join(",\n")) }
}
