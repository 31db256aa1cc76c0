//! Properties of parameters that several emitters need.

use std::collections::BTreeSet;

use super::types::{is_string, is_text};
use super::{
    Data, Field, Param, Place, Service, Tagging, Type, TypeDef, TypeId, TypeKind, TypeRef, Wrapper,
};

pub(crate) const FORM: &str = "application/x-www-form-urlencoded";
pub(crate) const MULTIPART: &str = "multipart/form-data";

impl Param {
    /// Whether the parameter is the whole body of the request.
    pub(crate) fn is_whole_body(&self) -> bool {
        matches!(self.place, Place::Body | Place::Text | Place::Bytes)
    }

    /// Whether the parameter is a body that may be absent.
    pub(crate) fn is_optional_body(&self) -> bool {
        self.is_whole_body() && matches!(self.ty.ty, Type::Option(_))
    }

    /// Returns the media type that clients send instead of the default for the kind of body. They
    /// prefer JSON to a form.
    pub(crate) fn sent_media_type(&self) -> Option<&str> {
        self.media_types.iter().map(String::as_str).find(|media_type| {
            let is_range = media_type.contains("/*");
            let is_replaced_by_json = self.place == Place::Body && is_form(media_type);
            !is_range && !is_replaced_by_json
        })
    }

    /// Whether this is a value that the server reads from a urlencoded form.
    pub(crate) fn takes_form(&self) -> bool {
        self.place == Place::Body
            && self.media_types.iter().any(|media_type| has_essence(media_type, FORM))
    }

    /// Whether this is a value that the server reads from the parts of a multipart form.
    pub(crate) fn takes_parts(&self) -> bool {
        self.place == Place::Body
            && self.media_types.iter().any(|media_type| has_essence(media_type, MULTIPART))
    }

    /// Whether this is a value that the server reads from a form, and never from JSON.
    pub(crate) fn is_form_only(&self) -> bool {
        (self.takes_form() || self.takes_parts())
            && self.media_types.iter().all(|media_type| is_form(media_type))
    }

    /// Whether a form is converted to JSON before this value is read.
    pub(crate) fn converts_form(&self) -> bool {
        self.takes_parts() || self.takes_form()
    }
}

impl Service {
    /// Returns the fields of a struct.
    pub(crate) fn fields_of(&self, ty: &Type) -> Option<&[Field]> {
        let Type::Named(id) = ty else { return None };
        let TypeKind::Struct(item) = &self.type_def(*id).kind else { return None };
        Some(&item.fields)
    }

    /// Whether a type is a struct of scalars and lists of scalars.
    pub(crate) fn is_flat(&self, ty: &Type, is_scalar: impl Fn(&Type) -> bool) -> bool {
        let is_text = |ty: &Type| match ty.without_option() {
            Type::List(item, None) => is_scalar(item),
            ty => is_scalar(ty),
        };
        let Some(fields) = self.fields_of(ty) else { return false };
        fields.iter().all(|field| !field.flatten && is_text(&field.ty.ty))
    }
}

/// Returns the fields of a struct in the order in which serde reads them: its own, then those of
/// its flattened structs. A flattened field of another type, or of a repeated one, stays as it is.
pub(crate) fn flat_fields<'a>(ty: &Type, defs: &'a [TypeDef]) -> Vec<&'a Field> {
    let mut seen = BTreeSet::new();
    let mut pending = field_stack(ty, defs, &mut seen).unwrap_or_default();
    let mut fields = Vec::new();
    while let Some(field) = pending.pop() {
        if field.flatten
            && let Some(inner) = field_stack(&field.ty.ty, defs, &mut seen)
        {
            pending.extend(inner);
        } else {
            fields.push(field);
        }
    }
    fields
}

/// Returns the fields of a struct as a stack, from which the flattened ones are popped last.
/// Returns `None` for any other type, and for a struct that is in `seen` already.
fn field_stack<'a>(
    ty: &Type,
    defs: &'a [TypeDef],
    seen: &mut BTreeSet<TypeId>,
) -> Option<Vec<&'a Field>> {
    let Type::Named(id) = *ty else { return None };
    let TypeKind::Struct(item) = &defs[id.0].kind else { return None };
    if !seen.insert(id) {
        return None;
    }
    let mut stack: Vec<_> = item.fields.iter().rev().collect();
    stack.sort_by_key(|field| !field.flatten);
    Some(stack)
}

/// Whether a media type is `essence`, apart from its case and its parameters.
pub(crate) fn has_essence(media_type: &str, essence: &str) -> bool {
    media_type.split(';').next().is_some_and(|name| name.trim().eq_ignore_ascii_case(essence))
}

/// Whether a media type is that of a urlencoded or multipart form.
pub(crate) fn is_form(media_type: &str) -> bool {
    has_essence(media_type, FORM) || has_essence(media_type, MULTIPART)
}

/// Whether the type is an untagged enum with one scalar in each variant.
pub(crate) fn is_scalar_union(ty: &Type, defs: &[TypeDef]) -> bool {
    let Type::Named(id) = ty else { return false };
    let TypeKind::Enum(item) = &defs[id.0].kind else { return false };
    let is_scalar = |data: &Data| matches!(data, Data::Value(value) if is_text(&value.ty, defs));
    item.tagging == Tagging::Untagged
        && item.variants.iter().all(|variant| is_scalar(&variant.data))
}

/// Whether the type is an untagged enum with a string in each variant. Unlike other unions, serde
/// reads it from text without help.
pub(crate) fn is_string_union(ty: &Type, defs: &[TypeDef]) -> bool {
    let Type::Named(id) = ty else { return false };
    let parts = defs[id.0].kind.parts();
    is_scalar_union(ty, defs) && parts.iter().all(|part| is_string(&part.ty, defs))
}

/// Returns the type and the wrappers of a body, without the `Option` that makes it optional.
pub(crate) fn body_type(ty: &TypeRef) -> (&Type, &[Wrapper]) {
    match &ty.wrappers[..] {
        [Wrapper::Option, inner @ ..] => (ty.ty.item(), inner),
        all => (&ty.ty, all),
    }
}

/// Whether a body of this type can be raw bytes.
pub(crate) fn is_bytes(ty: &TypeRef) -> bool {
    let (ty, wrappers) = body_type(ty);
    *ty == Type::Bytes || (wrappers == [Wrapper::Vec] && *ty.item() == Type::BYTE)
}
