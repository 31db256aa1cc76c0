//! Properties of parameters that several emitters need.

use super::types::is_text;
use super::{Data, Param, Place, Tagging, Type, TypeDef, TypeKind, TypeRef, Wrapper};

impl Param {
    /// Whether the parameter is the whole body of the request.
    pub(crate) fn is_whole_body(&self) -> bool {
        matches!(self.place, Place::Body | Place::Text | Place::Bytes)
    }

    /// Whether the parameter is a body that may be absent.
    pub(crate) fn is_optional_body(&self) -> bool {
        self.is_whole_body() && matches!(self.ty.ty, Type::Option(_))
    }

    /// Returns the media type that clients send instead of the default for the kind of body.
    pub(crate) fn sent_media_type(&self) -> Option<&str> {
        self.media_types.iter().map(String::as_str).find(|media_type| !media_type.contains("/*"))
    }

    /// Whether this is a JSON body that the server also takes as a urlencoded form.
    pub(crate) fn takes_form(&self) -> bool {
        let is_form = |it: &String| it.eq_ignore_ascii_case("application/x-www-form-urlencoded");
        self.place == Place::Body
            && self.sent_media_type().is_some_and(|it| it.contains("json"))
            && self.media_types.iter().any(is_form)
    }
}

/// Whether the type is an untagged enum with one scalar in each variant.
pub(crate) fn is_scalar_union(ty: &Type, defs: &[TypeDef]) -> bool {
    let Type::Named(id) = ty else { return false };
    let TypeKind::Enum(item) = &defs[id.0].kind else { return false };
    let is_scalar = |data: &Data| matches!(data, Data::Value(value) if is_text(&value.ty, defs));
    item.tagging == Tagging::Untagged && item.variants.iter().all(|it| is_scalar(&it.data))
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
