//! Shares the error types of operations, and chooses the body of the runtime's own errors.

use super::{Reader, Site};
use crate::import::model::{ANY, Base, Field, Kind, Place, Variant, most_frequent};

/// The responses that describe errors of the runtime too. An operation's first one describes how it
/// rejects an invalid request.
const RUNTIME_STATUSES: [&str; 7] = ["400", "4XX", "default", "422", "401", "500", "5XX"];

/// The other statuses that the runtime can send for any request, or for an error of the ORM.
const RARE_STATUSES: [&str; 7] = ["403", "404", "408", "409", "413", "415", "503"];

impl Reader<'_> {
    /// Returns the error enum with these variants.
    pub(super) fn errors(&mut self, variants: Vec<Variant>, site: &Site) -> usize {
        let (id, is_new) = self.declare(format!("{variants:?}"), &site.part("Error"));
        let ty = &mut self.api.types[id];
        // `errors::merge` renames a shared enum, but clients keep this name as an alias.
        if !is_new {
            let join = |part: fn(&Variant) -> &str| {
                variants.iter().map(part).collect::<Vec<_>>().join("Or")
            };
            ty.name = match variants.len() {
                ..=3 => join(|variant| variant.name.trim_end_matches("Error")) + "Error",
                _ => format!(
                    "Error{}",
                    join(|variant| if variant.wire == "default" { "Other" } else { &variant.wire })
                ),
            };
        }
        ty.kind = Kind::Errors;
        ty.variants = variants;
        id
    }

    pub(super) fn share_errors(&mut self) {
        let errors: Vec<_> = self.api.methods.iter().filter_map(|method| method.error).collect();
        if let Some((id, 2..)) = most_frequent(errors.iter()) {
            let ty = &mut self.api.types[*id];
            ty.name = "ApiError".into();
            ty.second_name = Some("CommonError".into());
        }
        let bodies = errors
            .iter()
            .flat_map(|id| self.api.types[*id].fields())
            .filter(|field| field.is_body());
        let mut bodies: Vec<_> = bodies
            .filter_map(|body| match body.ty.base {
                Base::Named(id) => Some(id),
                _ => None,
            })
            .collect();
        bodies.sort_unstable();
        for uses in bodies.chunk_by(PartialEq::eq) {
            let is_service = self.is_service();
            let ty = &mut self.api.types[uses[0]];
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
            // An envelope is the format of the runtime's errors already.
            let common = match self.api.envelope {
                Some(_) => None,
                None => self.choose_error_format(&errors),
            };
            self.mark_own_rejections(&errors, common.as_deref());
        }
    }

    /// Marks the responses that the runtime can send too, and whose body isn't the `common` one.
    fn mark_own_rejections(&mut self, errors: &[usize], common: Option<&str>) {
        let unused = if self.api.rejects_with_422() { "" } else { "422" };
        for method in self
            .api
            .methods
            .iter()
            .filter(|method| !unused.is_empty() && !method.parameters.is_empty())
        {
            let variants = method.error.iter().flat_map(|id| &self.api.types[*id].variants);
            let first = RUNTIME_STATUSES
                .iter()
                .find(|status| variants.clone().any(|variant| variant.wire == **status));
            if first == Some(&unused) {
                self.api.notes.add(
                    &method.origin,
                    "an invalid request gets a 400 as in other operations, not the 422",
                );
            }
        }
        for id in errors {
            for variant in &mut self.api.types[*id].variants {
                let status = &*variant.wire;
                let is_sent = RUNTIME_STATUSES
                    .iter()
                    .chain(&RARE_STATUSES)
                    .any(|candidate| *candidate == status);
                // Any JSON value includes the common body.
                let differs = |body: &Field| Some(&*key(body)) != common && !body.ty.is(ANY);
                variant.from_problem = is_sent && variant.body().is_some_and(differs);
            }
        }
    }

    /// Takes the most common body of a rejection for the whole service, and returns its [`key`].
    fn choose_error_format(&mut self, errors: &[usize]) -> Option<String> {
        let types = &self.api.types;
        let rejection = |id: usize| {
            let body = |status| {
                let variant = types[id].variants.iter().find(|variant| variant.wire == status)?;
                variant.body()
            };
            RUNTIME_STATUSES.into_iter().find_map(|status| Some((status, body(status)?)))
        };
        let all: Vec<_> = errors.iter().filter_map(|id| rejection(*id)).collect();
        let is_exact = |status: &str| RUNTIME_STATUSES[..3].contains(&status);
        let has_exact = all.iter().any(|rejection| is_exact(rejection.0));
        let candidates = all.iter().filter(|rejection| is_exact(rejection.0) || !has_exact);
        let (common, _) = most_frequent(candidates.map(|rejection| key(rejection.1)))?;
        let (origin, body) = self.api.methods.iter().find_map(|method| {
            let (_, body) =
                rejection(method.error?).filter(|rejection| key(rejection.1) == common)?;
            Some((method.origin.clone(), body.clone()))
        })?;
        self.api.error_format = Some(match body.ty.base {
            Base::Named(id) if body.place == Place::Whole("body".into()) => id,
            _ => {
                let origin = body.ty.declared().map_or(origin, |id| types[id].origin.clone());
                let (id, _) = self.declare(
                    "error format".into(),
                    &Site::new("ErrorReply".into(), &origin, false),
                );
                let body = Field::new("", body.place, body.ty.base.into());
                self.api.types[id].set_fields(Kind::Reply, vec![body]);
                id
            }
        });
        Some(common)
    }
}

/// Returns a text that is equal for bodies with the same media type and type.
fn key(body: &Field) -> String {
    format!("{:?} {:?}", body.place, body.ty.base)
}
