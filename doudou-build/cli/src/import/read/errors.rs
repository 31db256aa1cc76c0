//! Shares the error types of operations, and chooses the body of the runtime's own errors.

use super::{Reader, Site};
use crate::import::model::{Base, Field, Kind, Place, Variant, most_frequent};

/// The responses that describe errors of the runtime too. An operation's first one describes how it
/// rejects an invalid request.
const RUNTIME_STATUSES: [&str; 7] = ["400", "4XX", "default", "422", "401", "500", "5XX"];

impl Reader<'_> {
    /// Returns the error enum with these variants.
    pub(super) fn errors(&mut self, variants: Vec<Variant>, site: &Site) -> usize {
        let (id, is_new) = self.declare(format!("{variants:?}"), &site.part("Error"));
        let ty = &mut self.api.types[id];
        // A shared enum is named after its statuses instead of its first operation.
        if !is_new {
            let join =
                |part: fn(&Variant) -> &str| Vec::from_iter(variants.iter().map(part)).join("Or");
            ty.name = match variants.len() {
                ..=3 => join(|it| it.name.trim_end_matches("Error")) + "Error",
                _ => format!(
                    "Error{}",
                    join(|it| if it.wire == "default" { "Other" } else { &it.wire })
                ),
            };
        }
        (ty.kind, ty.variants) = (Kind::Errors, variants);
        id
    }

    pub(super) fn share_errors(&mut self) {
        let errors = Vec::from_iter(self.api.methods.iter().filter_map(|it| it.error));
        if let Some((id, 2..)) = most_frequent(errors.iter()) {
            let ty = &mut self.api.types[*id];
            (ty.name, ty.second_name) = ("ApiError".into(), Some("CommonError".into()));
        }
        let bodies =
            errors.iter().flat_map(|id| self.api.types[*id].fields()).filter(|it| it.is_body());
        let mut bodies = Vec::from_iter(bodies.filter_map(|it| match it.ty.base {
            Base::Named(id) => Some(id),
            _ => None,
        }));
        bodies.sort_unstable();
        for uses in bodies.chunk_by(PartialEq::eq) {
            let (is_service, ty) = (self.is_service(), &mut self.api.types[uses[0]]);
            // A body that is written inline has the name of its first operation.
            if uses.len() > 1 && ty.priority == 0 {
                ty.name = "ErrorBody".to_owned();
            }
            // The explanation may be in a property that the document lacks.
            if !is_service && matches!(ty.kind, Kind::Struct { .. }) {
                ty.variants[0].add_extra();
            }
        }
        if self.is_service() {
            self.choose_envelope(&errors);
        }
    }

    /// Takes the most common body of a rejection, and notes the operations that declare another one.
    fn choose_envelope(&mut self, errors: &[usize]) {
        let types = &self.api.types;
        let rejection = |id: usize| {
            let body = |status| {
                let variant = types[id].variants.iter().find(|it| it.wire == status)?;
                variant.fields.iter().find(|it| it.is_body())
            };
            RUNTIME_STATUSES.into_iter().find_map(|status| Some((status, body(status)?)))
        };
        let key = |body: &Field| format!("{:?} {:?}", body.place, body.ty.base);
        let all = Vec::from_iter(errors.iter().filter_map(|id| rejection(*id)));
        let is_exact = |status: &str| RUNTIME_STATUSES[..3].contains(&status);
        let has_exact = all.iter().any(|it| is_exact(it.0));
        let candidates = all.iter().filter(|it| is_exact(it.0) || !has_exact);
        let Some((common, _)) = most_frequent(candidates.map(|it| key(it.1))) else { return };
        let Some(body) = all.iter().map(|it| it.1).find(|it| key(it) == common).cloned() else {
            return;
        };
        let mut origin = String::new();
        for method in &self.api.methods {
            match method.error.and_then(rejection) {
                Some((_, own)) if key(own) == common && origin.is_empty() => {
                    origin.clone_from(&method.origin);
                }
                Some((status, own)) if key(own) != common && is_exact(status) => {
                    let note = "an invalid request gets the API's most common error body instead of this operation's";
                    self.api.notes.add(&method.origin, note);
                }
                _ => {}
            }
        }
        self.api.envelope = Some(match body.ty.base {
            Base::Named(id) if body.place == Place::Whole("body".into()) => id,
            _ => {
                let origin = body.ty.declared().map_or(origin, |id| types[id].origin.clone());
                let (id, _) = self
                    .declare("envelope".into(), &Site::new("ErrorReply".into(), &origin, false));
                let body = Field::new("", body.place, body.ty.base.into());
                self.api.types[id].set_fields(Kind::Reply, vec![body]);
                id
            }
        });
    }
}
