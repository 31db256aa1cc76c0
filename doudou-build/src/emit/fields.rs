//! Writes the tables of a method's named values (`doudou_rt::codec::Fields`).

use std::ops::Range;

use doudou_text::is_alike;

use super::code::{Code, lines};
use super::shapes::{member, of_text, slice};
use crate::model::{Field, Method, Param, Place, Service, Type, TypeKind, flat_fields};

/// The values in the query and the urlencoded form of a method, or in its multipart form.
pub(super) struct Table<'a> {
    service: &'a Service,
    method: &'a Method,
    is_multipart: bool,
    /// The parameters with their slots. A struct has one for each field.
    pub(super) params: Vec<(&'a Param, Range<usize>)>,
}

impl<'a> Table<'a> {
    pub(super) fn of_pairs(service: &'a Service, method: &'a Method) -> Self {
        let mut end = 0;
        let params = method.params.iter().filter_map(|param| {
            let count = match param.place {
                Place::Query | Place::Form => 1,
                Place::QueryFields if !is_opaque(service, param) => fields(service, param).count(),
                _ => return None,
            };
            end += count;
            Some((param, end - count..end))
        });
        Self { service, method, is_multipart: false, params: params.collect() }
    }

    pub(super) fn of_parts(service: &'a Service, method: &'a Method) -> Self {
        let params = method.params_in(Place::Part).zip(0..).map(|(param, at)| (param, at..at + 1));
        Self { service, method, is_multipart: true, params: params.collect() }
    }

    /// Returns the expression for the table.
    pub(super) fn path(&self) -> String {
        if self.params.is_empty() {
            "::doudou_rt::codec::Fields::NONE".to_owned()
        } else {
            format!("named_values::{}", self.name())
        }
    }

    /// Returns the name of the static. Two methods may differ only in letter case.
    fn name(&self) -> String {
        let name = &self.method.name;
        let is_plain = name.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase());
        let name = if is_plain {
            name.to_uppercase()
        } else {
            name.bytes().fold("0".to_owned(), |hex, byte| format!("{hex}{byte:02X}"))
        };
        format!("{}_{name}", if self.is_multipart { "PARTS" } else { "PAIRS" })
    }

    /// Lists all names that the table declares.
    fn names(&self) -> Vec<&'a str> {
        let names = self.params.iter().flat_map(|(param, _)| match param.place {
            Place::QueryFields => field_names(self.service, param),
            _ => vec![&*param.wire],
        });
        names.collect()
    }

    fn structs(&self) -> impl Iterator<Item = &'a Param> {
        self.params
            .iter()
            .map(|(param, _)| *param)
            .filter(|param| param.place == Place::QueryFields)
    }

    /// Returns the fields of a body that could be taken for values of the table.
    pub(super) fn lookalikes(&self, body: &'a Param) -> Vec<&'a str> {
        let mut names = self.names();
        names.extend(self.structs().map(|param| &*param.wire));
        let mut own = field_names(self.service, body);
        own.retain(|own| own.contains(['[', '.']) || names.iter().any(|name| is_alike(name, own)));
        own
    }

    fn push(&self, code: &mut Code) {
        let service = self.service;
        let mut members = Vec::new();
        for (param, _) in &self.params {
            let ty = &param.ty.ty;
            let is_required = param.default.is_none() && !matches!(ty, Type::Option(_));
            if param.place == Place::QueryFields {
                members.extend(fields(service, param).map(|field| {
                    // A custom deserializer may give an empty text a meaning.
                    let shape = match field.ty.ty.without_option() {
                        Type::List(item, _) if field.ty.is_declared => {
                            format!("&Shape::List({})", shape(service, item, true))
                        }
                        ty => shape(service, ty, field.required || field.ty.is_declared),
                    };
                    member(&field.wire, &field.aliases, &shape)
                }));
            } else {
                if param.separator.is_some() && !self.is_multipart {
                    members.push(member(&param.wire, &[], "&Shape::List(&Shape::Text)"));
                    continue;
                }
                // A JSON part is one value that is never empty.
                let is_json = self.is_multipart
                    && service.is_json_part(ty)
                    && !service.is_text(ty.without_option());
                let ty = if is_json { &Type::Char } else { ty };
                members.push(member(&param.wire, &[], &shape(service, ty, is_required)));
            }
        }
        // A client may send its API key to any method.
        let mut reserved: Vec<_> = service.query_keys().iter().map(String::as_str).collect();
        if self.is_multipart {
            reserved.extend(Self::of_pairs(service, self.method).names());
        } else {
            reserved.extend(self.method.params_in(Place::Part).map(|param| &*param.wire));
        }
        let structs: Vec<_> = self.structs().map(|param| &param.wire).collect();
        let is_closed = self.structs().any(|param| {
            matches!(param.ty.ty, Type::Named(id)
                if matches!(&service.type_def(id).kind, TypeKind::Struct(own) if own.closed))
        });
        lines!(
            code,
            "\npub(super) static {}: Fields = Fields::new({}, &{structs:?}, &{reserved:?}){};",
            self.name(),
            slice(&members),
            if is_closed { ".closed()" } else { "" }
        );
    }
}

/// Whether other code than serde's derive reads a parameter, so that its names are unknown.
pub(super) fn is_opaque(service: &Service, param: &Param) -> bool {
    matches!(param.ty.ty.without_option(), Type::Named(id) if service.type_def(*id).is_opaque)
}

/// Lists the fields of a struct parameter, in the order of their slots.
pub(super) fn fields<'a>(
    service: &'a Service,
    param: &Param,
) -> impl Iterator<Item = &'a Field> + use<'a> {
    flat_fields(&param.ty.ty, &service.types).into_iter().filter(|field| !field.read_only)
}

fn field_names<'a>(service: &'a Service, param: &Param) -> Vec<&'a str> {
    let fields = flat_fields(param.ty.ty.without_option(), &service.types).into_iter();
    fields.flat_map(|field| field.aliases.iter().chain([&field.wire])).map(String::as_str).collect()
}

/// Returns the shape of a value. The decoder of a required one gets a blank input too.
fn shape(service: &Service, ty: &Type, is_required: bool) -> String {
    match of_text(service, ty) {
        shape if is_required && !matches!(ty.without_option(), Type::List(..)) => {
            format!("&Shape::Required({shape})")
        }
        shape => shape,
    }
}

/// Writes the module with the tables of all methods, if any has one.
pub(super) fn emit(service: &Service, code: &mut Code) {
    let tables = service
        .methods
        .iter()
        .flat_map(|method| [Table::of_pairs(service, method), Table::of_parts(service, method)]);
    let tables: Vec<_> = tables.filter(|table| !table.params.is_empty()).collect();
    if tables.is_empty() {
        return;
    }
    code.push(
        "
        /// The names and types in the query and the forms of each method.
        mod named_values {
            use ::doudou_rt::codec::{Fields, Shape};",
    );
    tables.iter().for_each(|table| table.push(code));
    code.push("}");
}
