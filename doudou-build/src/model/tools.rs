//! The arguments and the result of a method with `#[tool]`.

use super::{Field, Method, Param, Place, Service, Type, TypeId, flat_fields};
use crate::diagnostics::Span;

/// Maximum number of declared types in the schema of one argument or result, counting each use.
pub(crate) const MAX_INLINED: usize = 200;

/// A value that the model supplies: a parameter, or a field of a struct in the query.
pub(crate) struct Argument<'a> {
    pub(crate) name: &'a str,
    pub(crate) span: Span,
    pub(crate) ty: &'a Type,
    pub(crate) param: &'a Param,
    pub(crate) field: Option<&'a Field>,
}

/// Whether the APIs of common models accept a name. The protocol allows more.
pub(crate) fn is_portable_name(name: &str) -> bool {
    name.len() <= 64
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte))
}

impl<'a> Argument<'a> {
    /// Returns the name that the model sees: the one on the wire, or else that in Rust.
    pub(crate) fn tool_name(&self) -> &'a str {
        if is_portable_name(self.name) {
            return self.name;
        }
        match self.field {
            Some(field) => &field.name,
            None => &self.param.name,
        }
    }

    /// Whether this is a list that would arrive as `None` or as its default if it were empty. A query
    /// or a form can't spell an empty list.
    pub(crate) fn needs_items(&self) -> bool {
        let is_list = matches!(self.ty.without_option(), Type::List(..));
        if !is_list || self.param.is_whole_body() {
            return false;
        }
        if matches!(self.ty, Type::Option(_)) {
            return true;
        }

        let default = self.field.map_or(&self.param.default, |field| &field.default);
        match default {
            Some(default) => default.as_array().is_none_or(|items| !items.is_empty()),
            // A default that isn't known at build time may have items.
            None => self.field.is_some_and(|field| field.has_default),
        }
    }
}

/// The reason why a type has no schema without references.
pub(crate) enum NotInlined {
    Recursive(TypeId),
    TooLarge,
}

impl Method {
    /// Returns the arguments of the tool. Headers and cookies come from the client instead.
    pub(crate) fn arguments<'a>(&'a self, service: &'a Service) -> Vec<Argument<'a>> {
        let mut all = Vec::new();
        for param in &self.params {
            let Param { wire: name, span, ty, .. } = param;
            match param.place {
                Place::Header | Place::Cookie => {}
                Place::QueryFields => {
                    let fields = flat_fields(&ty.ty, &service.types).into_iter();
                    all.extend(fields.filter(|field| !field.read_only).map(|field| {
                        let Field { wire: name, span, ty, .. } = field;
                        Argument { name, span: *span, ty: &ty.ty, param, field: Some(field) }
                    }));
                }
                _ => all.push(Argument { name, span: *span, ty: &ty.ty, param, field: None }),
            }
        }
        all
    }

    /// Returns the type of the response body.
    pub(crate) fn result_body<'a>(&'a self, service: &'a Service) -> Option<&'a Type> {
        match self.reply(service) {
            Some(reply) => Some(&reply.body.as_ref()?.ty.ty),
            None => Some(&self.output.as_ref()?.ty),
        }
    }
}

impl Service {
    /// Returns the methods with `#[tool]`, each with its index and the tool's name.
    pub(crate) fn tools(&self) -> impl Iterator<Item = (usize, &str, &Method)> {
        let methods = self.methods.iter().enumerate();
        methods.filter_map(|(index, method)| Some((index, method.tool.as_deref()?, method)))
    }

    /// Checks that the schema of a type can be written without references.
    pub(crate) fn check_inlining(&self, ty: &Type) -> Result<(), NotInlined> {
        let mut pending = Vec::new();
        ty.each_named(&mut |id| pending.push((id, 0)));

        // The search is depth-first, and `enclosing` is the path to the current type.
        let mut enclosing = Vec::new();
        for _ in 0..=MAX_INLINED {
            let Some((id, depth)) = pending.pop() else { return Ok(()) };
            enclosing.truncate(depth);
            if enclosing.contains(&id) {
                return Err(NotInlined::Recursive(id));
            }
            enclosing.push(id);
            for part in self.type_def(id).kind.parts() {
                part.ty.each_named(&mut |inner| pending.push((inner, depth + 1)));
            }
        }
        Err(NotInlined::TooLarge)
    }
}
