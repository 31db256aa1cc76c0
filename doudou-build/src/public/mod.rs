//! The public API of a workspace: the exposed methods of several services as one model.
//!
//! The models are merged, not their documents, so that the usual emitters write the document and the
//! client, and both agree on the names.

mod identity;
mod visit;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::OnceLock;

use crate::emit::{self, typescript::Group};
use crate::model::names::unique;
use crate::model::{Envelope, Exposure, Method, PathTemplate, Service, TypeId, TypeRef, pascal};
use crate::{Error, OpenApiVersion};

/// A service with its place in the workspace.
#[derive(Debug, Clone, Copy)]
pub struct Member<'a> {
    /// The name of its package.
    pub package: &'a str,
    /// Its `GDD_ROUTE_ROOT_PATH`.
    pub root: &'a str,
    /// The service.
    pub service: &'a Service,
}

impl Member<'_> {
    /// Returns the first method with `#[expose(mcp)]`.
    pub fn exposes_tools(&self) -> Option<&Method> {
        self.service.methods.iter().find(|method| method.exposure == Exposure::WithTools)
    }
}

/// The exposed methods of several services, with only the types that they use.
#[derive(Debug)]
pub struct PublicApi {
    service: Service,
    /// The methods of each trait.
    groups: Vec<Group>,
}

impl PublicApi {
    /// Merges services under the title `name`.
    ///
    /// # Errors
    /// No method is exposed, or two services differ in the form of their errors.
    pub fn merge(name: &str, version: &str, members: &[Member<'_>]) -> Result<Self, String> {
        let mut members = members.to_vec();
        members.retain(|member| member.service.methods.iter().any(Method::is_exposed));
        let first = members.first().ok_or("no method has `#[expose]`")?.service;
        let mut service = Service {
            name: name.to_owned(),
            docs: String::new(),
            description: String::new(),
            methods: Vec::new(),
            types: Vec::new(),
            errors: Vec::new(),
            auth_errors: Vec::new(),
            deprecated: OnceLock::new(),
            method_names: OnceLock::new(),
            query_keys: OnceLock::new(),
            nested_keys: OnceLock::new(),
            ..first.clone()
        };
        version.clone_into(&mut service.package.version);

        let mut owners = identity::Owners::default();
        let mut groups = Vec::new();
        let mut error_forms = Vec::new();
        for (member, name) in members.iter().zip(trait_names(&members)) {
            let part = exposed_part(member, &service);
            let methods = service.methods.len()..service.methods.len() + part.methods.len();
            service.methods.extend(part.methods);
            service.types.extend(part.types);
            service.errors.extend(part.errors);
            owners.types.resize(service.types.len(), name.clone());
            owners.errors.resize(service.errors.len(), name.clone());
            error_forms.push(ErrorForm {
                format: part.error_format,
                invalid_status: part.invalid_status,
                envelope: part.envelope,
            });
            groups.push(Group { name, docs: part.docs, methods });
        }

        let classes = identity::classes(&service.types);
        let differing = error_forms.iter().position(|form| form.differs(&error_forms[0], &classes));
        if let Some(other) = differing {
            return Err(format!(
                "{} and {} differ in `#[errors]`, `#[invalid]` or `#[envelope]`, but one API has \
                 one form of error: give both traits the same attributes",
                groups[0].name, groups[other].name
            ));
        }
        identity::share(&mut service, &classes, &owners);
        crate::parse::unify_paths(&mut service.methods);
        Ok(Self { service, groups })
    }

    /// Returns the OpenAPI document as JSON. Each operation id begins with its trait, so that a
    /// new method of one service renames nothing of another.
    pub fn document(&self, version: OpenApiVersion) -> String {
        let mut service = self.service.clone();
        let mut taken = BTreeSet::new();
        for group in &self.groups {
            for method in &mut service.methods[group.methods.clone()] {
                method.name =
                    unique(&format!("{}_{}", group.name.to_lowercase(), method.name), &mut taken);
            }
        }
        emit::document(&service, version)
    }

    /// Returns the TypeScript client.
    ///
    /// # Errors
    /// The `path` that it is meant for can't take a client.
    pub fn typescript(&self, path: Option<&Path>) -> Result<String, Error> {
        if let Some(path) = path {
            // Only the checks of the existing file are needed, not its text.
            crate::generate::typescript::previous(path)?;
        }
        Ok(emit::typescript::emit_public(&self.service, &self.groups))
    }
}

/// The settings of a service that decide how its errors are sent.
struct ErrorForm {
    format: Option<TypeRef>,
    invalid_status: u16,
    envelope: Option<Envelope>,
}

impl ErrorForm {
    /// Compares two forms. Types are equal if they have the same class in `classes`.
    fn differs(&self, other: &Self, classes: &[usize]) -> bool {
        let format_key =
            |form: &Self| form.format.as_ref().map(|format| identity::of_use(format, classes));
        format_key(self) != format_key(other)
            || self.invalid_status != other.invalid_status
            || self.envelope != other.envelope
    }
}

/// Returns the name of each member's trait. Equal names get their package as a prefix.
fn trait_names(members: &[Member<'_>]) -> Vec<String> {
    let prefix = |member: &Member<'_>| pascal(&member.package.replace('-', "_"));
    distinct(members.iter().map(|member| (prefix(member), pascal(&member.service.name))))
}

/// Takes pairs of a prefix and a name. Returns the names, with the prefix where several are equal.
fn distinct(wanted: impl Iterator<Item = (String, String)>) -> Vec<String> {
    let wanted: Vec<_> = wanted.collect();
    let mut uses: BTreeMap<String, usize> = BTreeMap::new();
    for (_, name) in &wanted {
        *uses.entry(name.clone()).or_default() += 1;
    }

    let mut taken: BTreeSet<_> = uses.keys().cloned().collect();
    let mut names = Vec::new();
    for (prefix, name) in wanted {
        if uses[&name] == 1 {
            names.push(name);
        } else {
            names.push(unique(&format!("{prefix}{name}"), &mut taken));
        }
    }
    names
}

/// Returns a service's exposed methods below its root path, numbered to follow those of `merged`.
fn exposed_part(member: &Member<'_>, merged: &Service) -> Service {
    let mut part = member.service.clone();
    part.methods.retain(Method::is_exposed);
    let root = PathTemplate::literal(member.root.split('/').skip(1));
    let exposes_tools = member.exposes_tools().is_some();
    for method in &mut part.methods {
        if !exposes_tools {
            method.tool = None;
        }
        method.path.segments.splice(..0, root.segments.clone());
        method.error = method.error.map(|index| index + merged.errors.len());
    }
    visit::service(&mut part, &mut |id| TypeId(id.0 + merged.types.len()));
    part
}
