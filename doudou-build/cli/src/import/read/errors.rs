//! Shares the error types of operations, and chooses the body of the runtime's own errors.

use super::{Reader, Site};
use crate::import::model::{ANY, Base, Definition, Field, Kind, Place, Variant, most_frequent};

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
            ty.name = name_from_statuses(&variants);
        }
        ty.kind = Kind::Errors;
        ty.variants = variants;
        id
    }

    /// Names the errors and bodies that several methods share, and chooses the bodies of the
    /// runtime's own errors.
    pub(super) fn share_errors(&mut self) {
        let errors: Vec<_> = self.api.methods.iter().filter_map(|method| method.error).collect();
        if let Some((id, 2..)) = most_frequent(errors.iter()) {
            let ty = &mut self.api.types[*id];
            ty.name = "ApiError".into();
            ty.second_name = Some("CommonError".into());
        }
        self.share_bodies(&errors);

        if self.is_service() {
            // An envelope is the format of the runtime's errors already.
            let common = match self.api.envelope {
                Some(_) => None,
                None => self.choose_error_format(&errors),
            };
            self.note_unsent_422();
            self.mark_own_rejections(&errors, common.as_deref());
        }
    }

    /// Gives a general name to the inline bodies with several uses, and `extra` to a client's
    /// bodies. `errors` has the error enum of each method.
    fn share_bodies(&mut self, errors: &[usize]) {
        let mut bodies = Vec::new();
        for field in errors.iter().flat_map(|id| self.api.types[*id].fields()) {
            if field.is_body()
                && let Base::Named(id) = field.ty.base
            {
                bodies.push(id);
            }
        }
        bodies.sort_unstable();

        let is_service = self.is_service();
        for uses in bodies.chunk_by(|one, other| one == other) {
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
    }

    /// Notes the methods that declare a 422 for invalid requests, if the service sends a 400.
    fn note_unsent_422(&mut self) {
        if self.api.rejects_with_422() {
            return;
        }
        for method in &self.api.methods {
            let Some(id) = method.error else { continue };
            let variants = &self.api.types[id].variants;
            let rejection_status = RUNTIME_STATUSES
                .into_iter()
                .find(|status| variants.iter().any(|variant| variant.wire == *status));
            if rejection_status == Some("422") && !method.parameters.is_empty() {
                self.api.notes.add(
                    &method.origin,
                    "an invalid request gets a 400 as in other operations, not the 422",
                );
            }
        }
    }

    /// Marks the responses that the runtime can send too, and whose body isn't the `common` one.
    fn mark_own_rejections(&mut self, errors: &[usize], common: Option<&str>) {
        for id in errors {
            for variant in &mut self.api.types[*id].variants {
                let status = &*variant.wire;
                let is_sent = RUNTIME_STATUSES.contains(&status) || RARE_STATUSES.contains(&status);
                // Any JSON value includes the common body.
                let differs = |body: &Field| Some(&*key(body)) != common && !body.ty.is(ANY);
                variant.from_problem = is_sent && variant.body().is_some_and(differs);
            }
        }
    }

    /// Takes the most common body of a rejection for the whole service, and returns its [`key`].
    fn choose_error_format(&mut self, errors: &[usize]) -> Option<String> {
        let types = &self.api.types;
        let mut rejections: Vec<_> =
            errors.iter().filter_map(|id| rejection(&types[*id])).collect();
        if rejections.iter().any(|rejection| rejection.includes_400) {
            rejections.retain(|rejection| rejection.includes_400);
        }
        let (common, _) = most_frequent(rejections.iter().map(|rejection| key(rejection.body)))?;

        // The first method that has this body stands for all.
        let (origin, body) = self.api.methods.iter().find_map(|method| {
            let body = rejection(&types[method.error?])?.body;
            if key(body) == common { Some((method.origin.clone(), body.clone())) } else { None }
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

/// Names an error enum after its variants: `BadRequestOrNotFoundError`. With more than three, it
/// gets their statuses instead: `Error400Or401Or404OrOther`.
fn name_from_statuses(variants: &[Variant]) -> String {
    if variants.len() <= 3 {
        let names: Vec<_> =
            variants.iter().map(|variant| variant.name.trim_end_matches("Error")).collect();
        return format!("{}Error", names.join("Or"));
    }
    let statuses: Vec<_> = variants
        .iter()
        .map(|variant| if variant.wire == "default" { "Other" } else { variant.wire.as_str() })
        .collect();
    format!("Error{}", statuses.join("Or"))
}

/// The response with which an operation rejects an invalid request.
struct Rejection<'a> {
    body: &'a Field,
    /// Whether it describes a 400. Other responses count only if no operation has such a one.
    includes_400: bool,
}

/// Returns the first response of an error enum that is among [`RUNTIME_STATUSES`] and has a body.
fn rejection(errors: &Definition) -> Option<Rejection<'_>> {
    for status in RUNTIME_STATUSES {
        if let Some(variant) = errors.variants.iter().find(|variant| variant.wire == status)
            && let Some(body) = variant.body()
        {
            let includes_400 = matches!(status, "400" | "4XX" | "default");
            return Some(Rejection { body, includes_400 });
        }
    }
    None
}

/// Returns a text that is equal for bodies with the same media type and type.
fn key(body: &Field) -> String {
    format!("{:?} {:?}", body.place, body.ty.base)
}
