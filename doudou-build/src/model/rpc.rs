//! The facts about a method's gRPC form that the server's code and its tables must agree on.

use super::types::reachable;
use super::{BodyFormat, ExternType, Method, Place, Service, Type};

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

fn has_json_text(ty: &Type) -> bool {
    match ty {
        Type::Option(inner) | Type::List(inner, _) | Type::Map(_, inner) => has_json_text(inner),
        ty => matches!(ty, Type::Extern(ty) if ty.is_json_text()),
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

    /// Whether serde reads the body from the message. The runtime converts any other body to JSON,
    /// for the checks of its media type, its work limit or its JSON text.
    pub(crate) fn reads_message(&self, service: &Service) -> bool {
        self.takes_protobuf(service)
            && self.params_in(Place::Body).any(|body| {
                let used = reachable([&body.ty.ty].into_iter(), &service.types);
                let parts = used.iter().flat_map(|id| service.type_def(*id).kind.parts());
                body.media_types.is_empty()
                    && !parts.chain([&body.ty]).any(|part| has_json_text(&part.ty))
                    && !used.iter().any(|id| service.costly_types[id.0])
            })
    }

    /// Whether serde writes the result as a message.
    pub(crate) fn writes_message(&self, service: &Service) -> bool {
        let replies = || self.responses(service);
        self.takes_protobuf(service)
            && (self.may_send(service, BodyFormat::Events)
                // Such a reply replaces the content type that marks a message.
                || self.may_send(service, BodyFormat::Json)
                    && replies().iter().all(|response| {
                        response.reply.declared_types.is_empty()
                            && response.reply.header("content-type").is_none()
                    }))
    }
}
