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
    /// Returns the table of the query and the urlencoded form.
    pub(super) fn of_pairs(service: &'a Service, method: &'a Method) -> Self {
        let mut params = Vec::new();
        let mut next_slot = 0;
        for param in &method.params {
            let count = match param.place {
                Place::Query | Place::Form => 1,
                Place::QueryFields if !is_opaque(service, param) => fields(service, param).count(),
                _ => continue,
            };
            params.push((param, next_slot..next_slot + count));
            next_slot += count;
        }
        Self { service, method, is_multipart: false, params }
    }

    /// Returns the table of the multipart form.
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

    /// Lists the parameters that are structs.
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
        let mut body_fields = field_names(self.service, body);
        body_fields.retain(|field| {
            field.contains(['[', '.']) || names.iter().any(|name| is_alike(name, field))
        });
        body_fields
    }

    /// Emits the static of the table.
    fn push(&self, code: &mut Code) {
        let service = self.service;
        let mut members = Vec::new();
        for (param, _) in &self.params {
            if param.place == Place::QueryFields {
                members.extend(fields(service, param).map(|field| field_member(service, field)));
            } else {
                members.push(member(&param.wire, &[], &self.param_shape(param)));
            }
        }

        let structs: Vec<_> = self.structs().map(|param| &param.wire).collect();
        let reserved = self.reserved_names();
        let is_closed = self.structs().any(|param| refuses_unknown_fields(service, &param.ty.ty));
        lines!(
            code,
            "\npub(super) static {}: Fields = Fields::new({}, &{structs:?}, &{reserved:?}){};",
            self.name(),
            slice(&members),
            if is_closed { ".closed()" } else { "" }
        );
    }

    /// Returns the shape of a parameter that has one slot.
    fn param_shape(&self, param: &Param) -> String {
        if param.separator.is_some() && !self.is_multipart {
            return "&Shape::List(&Shape::Text)".to_owned();
        }
        let service = self.service;
        let ty = &param.ty.ty;
        let is_required = param.default.is_none() && !matches!(ty, Type::Option(_));
        let is_json =
            self.is_multipart && service.is_json_part(ty) && !service.is_text(ty.without_option());
        // A JSON part is one value that is never empty, so it gets the shape of a `char`.
        let ty = if is_json { &Type::Char } else { ty };
        shape(service, ty, is_required)
    }

    /// Lists the names with another meaning: those of API keys, and those of the method's other
    /// table.
    fn reserved_names(&self) -> Vec<&'a str> {
        // A client may send its API key to any method.
        let mut reserved: Vec<_> = self.service.query_keys().iter().map(String::as_str).collect();
        if self.is_multipart {
            reserved.extend(Self::of_pairs(self.service, self.method).names());
        } else {
            reserved.extend(self.method.params_in(Place::Part).map(|param| &*param.wire));
        }
        reserved
    }
}

/// Returns the table's entry for a field of a struct parameter.
fn field_member(service: &Service, field: &Field) -> String {
    // A custom deserializer may give an empty text a meaning.
    let shape = match field.ty.ty.without_option() {
        Type::List(item, _) if field.ty.is_declared => {
            format!("&Shape::List({})", shape(service, item, true))
        }
        ty => shape(service, ty, field.required || field.ty.is_declared),
    };
    member(&field.wire, &field.aliases, &shape)
}

fn refuses_unknown_fields(service: &Service, ty: &Type) -> bool {
    let Type::Named(id) = ty else { return false };
    matches!(&service.type_def(*id).kind, TypeKind::Struct(fields) if fields.closed)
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

/// Lists the wire names and the aliases of the fields of a struct parameter.
fn field_names<'a>(service: &'a Service, param: &Param) -> Vec<&'a str> {
    let fields = flat_fields(param.ty.ty.without_option(), &service.types).into_iter();
    fields.flat_map(|field| field.aliases.iter().chain([&field.wire])).map(String::as_str).collect()
}

/// Returns the shape of a value. The decoder of a required one gets a blank input too.
fn shape(service: &Service, ty: &Type, is_required: bool) -> String {
    let shape = of_text(service, ty);
    let is_list = matches!(ty.without_option(), Type::List(..));
    if is_required && !is_list { format!("&Shape::Required({shape})") } else { shape }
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
