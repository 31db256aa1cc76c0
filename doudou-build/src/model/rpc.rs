//! The facts about a method's gRPC form that the server's code and its tables must agree on.

use super::types::reachable;
use super::{
    BodyFormat, ExternType, Method, Place, Service, Tagging, Type, TypeDef, TypeKind, TypeRef,
};

impl ExternType {
    /// Whether protobuf carries the type as JSON text. `google.protobuf.Value` would round integers.
    pub(crate) fn is_json_text(&self) -> bool {
        match &*self.name {
            "Decimal" | "Duration" | "Unit" if self.built_in => false,
            "Number" if self.built_in => true,
            _ => matches!(self.kind, None | Some("array" | "object")),
        }
    }
}

impl TypeDef {
    /// Whether protobuf carries the type as JSON text, because only serde can tell its variants apart.
    pub(crate) fn is_json_text(&self) -> bool {
        matches!(&self.kind, TypeKind::Enum(item) if item.tagging == Tagging::Untagged)
    }

    /// Returns the parts that serde reads from a buffer: the payloads of an enum with a tag, or
    /// else the flattened fields.
    fn buffered_parts(&self) -> Vec<&TypeRef> {
        if matches!(&self.kind, TypeKind::Enum(item) if item.has_tag()) {
            return self.kind.parts();
        }
        let flattened = self.kind.fields().into_iter().filter(|field| field.flatten);
        flattened.map(|field| &field.ty).collect()
    }
}

fn has_extern(ty: &Type, is_wanted: fn(&ExternType) -> bool) -> bool {
    match ty {
        Type::Option(inner) | Type::List(inner, _) | Type::Events(inner) => {
            has_extern(inner, is_wanted)
        }
        Type::Map(key, value) => has_extern(key, is_wanted) || has_extern(value, is_wanted),
        Type::Extern(ty) => is_wanted(ty),
        _ => false,
    }
}

impl Service {
    /// Returns the declared types that a type contains at any depth.
    pub(crate) fn defs_in<'a>(&'a self, ty: &'a Type) -> impl Iterator<Item = &'a TypeDef> {
        reachable([ty].into_iter(), &self.types).into_iter().map(|id| self.type_def(id))
    }

    fn reaches_extern(&self, ty: &Type, is_wanted: fn(&ExternType) -> bool) -> bool {
        let mut parts = self.defs_in(ty).flat_map(|def| def.kind.parts());
        has_extern(ty, is_wanted) || parts.any(|part| has_extern(&part.ty, is_wanted))
    }

    /// Whether unknown code reads or writes a part of a type. It may rely on anything that
    /// `serde_json` does, such as lending a string, so it gets real JSON.
    pub(crate) fn has_custom_serde(&self, ty: &Type) -> bool {
        let is_custom =
            |def: &TypeDef| def.is_opaque || def.kind.parts().iter().any(|part| part.is_declared);
        let is_unknown =
            |ty: &ExternType| !ty.built_in && ty.name != "Base64" && !ty.is_json_text();
        self.defs_in(ty).any(is_custom) || self.reaches_extern(ty, is_unknown)
    }

    /// Whether reading a type needs a check or a value that only JSON has.
    fn needs_json(&self, ty: &Type) -> bool {
        // serde's buffers hide a decimal from the check of its digits.
        let is_decimal = |ty: &ExternType| matches!(&*ty.name, "Decimal" | "BigDecimal");
        let buffers_decimal = |def: &TypeDef| {
            def.buffered_parts().iter().any(|part| self.reaches_extern(&part.ty, is_decimal))
        };
        self.has_custom_serde(ty)
            || self.reaches_extern(ty, ExternType::is_json_text)
            || self.defs_in(ty).any(TypeDef::is_json_text)
            || self.defs_in(ty).any(buffers_decimal)
            || reachable([ty].into_iter(), &self.types).iter().any(|id| self.costly_types[id.0])
    }
}

impl Method {
    /// Whether `.proto(…)` would serve the method as gRPC.
    #[must_use]
    pub fn is_rpc(&self) -> bool {
        !self.skips_grpc && !self.hidden
    }

    /// Whether the generated code may handle protobuf. An idempotency key needs JSON instead.
    fn takes_protobuf(&self, service: &Service) -> bool {
        service.has_rpcs && self.is_rpc() && self.idempotency_key.is_none()
    }

    /// Whether serde reads the body from the message. The runtime converts any other body to JSON.
    pub(crate) fn reads_message(&self, service: &Service) -> bool {
        self.takes_protobuf(service)
            && self
                .params_in(Place::Body)
                .any(|body| body.media_types.is_empty() && !service.needs_json(&body.ty.ty))
    }

    /// Whether a gRPC call or a tool may pass the fields of the method's form as values.
    pub(crate) fn takes_passed_fields(&self, service: &Service) -> bool {
        let is_served_as_rpc = service.has_rpcs && self.is_rpc();
        let has_form = self.params_in(Place::Form).next().is_some();
        has_form && (is_served_as_rpc || self.tool.is_some())
    }

    /// Whether serde writes the result as a message.
    pub(crate) fn writes_message(&self, service: &Service) -> bool {
        if !self.takes_protobuf(service) {
            return false;
        }
        if self.may_send(service, BodyFormat::Events) {
            return true;
        }
        if !self.may_send(service, BodyFormat::Json) {
            return false;
        }
        // A reply with its own content type would replace the one that marks a message.
        self.responses(service).iter().all(|response| {
            response.reply.declared_types.is_empty()
                && response.reply.header("content-type").is_none()
        })
    }
}
