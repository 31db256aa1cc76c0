//! Warns of the habits of other frameworks that build, but don't do what their author expects.

use std::collections::BTreeSet;
use std::path::Path;

use syn::{Attribute, FnArg, Item, ItemTrait, Pat, TraitItem, TypeParamBound};

use super::implementations::Files;
use crate::diagnostics::{Diagnostic, Reporter};
use crate::model::types::reachable;
use crate::model::{Method, Place, Type, is_bytes};
use crate::parse::attributes::{Target, is_ours};
use crate::parse::habits::Habit;
use crate::parse::inspect::{has, last_name};
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

/// The usual names of an extractor for the caller, apart from those that end in `Claims`.
const CALLERS: [&str; 6] =
    ["AuthSession", "AuthUser", "AuthenticatedUser", "CurrentUser", "LoggedInUser", "Principal"];

impl Types<'_> {
    pub(crate) fn warn_of_habits(
        &mut self,
        module: ModuleId,
        service: &ItemTrait,
        methods: &[Method],
    ) {
        self.warn_of_macros(module, service);
        self.warn_of_supertraits(module, service);
        if self.options.server {
            // Without a root file, the crate's folder is a guess, which may lie outside the package.
            let root = &*self.modules.crate_dir;
            let is_crate = ["lib.rs", "main.rs"].iter().any(|name| root.join(name).is_file());
            let own = self.modules.sources.path(self.modules.file(module)).and_then(Path::parent);
            let files = Files::read(own.filter(|_| !is_crate).unwrap_or(root));
            self.check_implementations(service, methods, &files);
            self.warn_of_extractors(module, service, methods, &files);
            self.warn_of_responders(&files);
            self.warn_of_rules(methods);
        }
    }

    fn warn_of_attribute(&mut self, module: ModuleId, attribute: &Attribute) {
        let path = attribute.path();
        if let Some(habit) = Habit::find(&format!("#{}", last_name(path))) {
            let finding = habit.finding(path, format_args!("#[{}]", segments_of(path).join("::")));
            self.modules.found(module, finding.tolerated(), Reporter::Build);
        }
    }

    fn warn_of_macros(&mut self, module: ModuleId, service: &ItemTrait) {
        let mut is_below = false;
        for attribute in &service.attrs {
            let name = last_name(attribute.path());
            is_below |= name == "service";
            if !(is_below && name == "automock" || is_ours(attribute, Target::Method)) {
                self.warn_of_attribute(module, attribute);
            }
        }
        for item in &service.items {
            let TraitItem::Fn(function) = item else { continue };
            for attribute in &function.attrs {
                let works =
                    function.default.is_some() && last_name(attribute.path()) == "instrument";
                if !(works
                    || is_ours(attribute, Target::Method)
                    || is_ours(attribute, Target::Parameter))
                {
                    self.warn_of_attribute(module, attribute);
                }
            }
        }
    }

    fn warn_of_supertraits(&mut self, module: ModuleId, service: &ItemTrait) {
        let is_async = |item: &TraitItem| matches!(item, TraitItem::Fn(function) if function.sig.asyncness.is_some());
        for bound in &service.supertraits {
            if let TypeParamBound::Trait(bound) = bound
                && let Some(Resolved::Item(id)) =
                    self.modules.resolve(module, &segments_of(&bound.path))
                && matches!(&*self.modules.item(id), Item::Trait(other) if other.items.iter().any(is_async))
            {
                let finding = Habit::named("supertrait").finding(bound, last_name(&bound.path));
                self.modules.found(module, finding.tolerated(), Reporter::Build);
            }
        }
    }

    /// Warns of the parameters that axum would fill by itself. A location attribute states that the
    /// caller sends the value.
    fn warn_of_extractors(
        &mut self,
        module: ModuleId,
        service: &ItemTrait,
        methods: &[Method],
        files: &Files,
    ) {
        let mut stated = BTreeSet::new();
        for item in &service.items {
            let TraitItem::Fn(function) = item else { continue };
            for input in &function.sig.inputs {
                if let FnArg::Typed(param) = input
                    && let Pat::Ident(name) = &*param.pat
                    && ["body", "cookie", "form", "header", "query"]
                        .iter()
                        .any(|place| has(&param.attrs, place))
                {
                    stated.insert(self.modules.span(module, name.ident.span()));
                }
            }
        }
        let principal = methods.iter().find_map(Method::principal);
        let mut extractors = files.names_after("FromRequest", " for ");
        if principal.is_none() && methods.iter().any(|method| !method.security.is_empty()) {
            for start in ["type Principal = ", "Jwt<", "Jwt::<", "Sessions<", "Sessions::<"] {
                extractors.extend(files.names_after(start, ""));
            }
        }
        let params = methods
            .iter()
            .flat_map(|method| method.params.iter().map(move |param| (method, param)));
        for (method, param) in
            params.filter(|(_, param)| param.place != Place::Path && !stated.contains(&param.span))
        {
            let name = &param.name;
            let (message, cure) = match param.ty.ty.without_option() {
                Type::Named(id) => {
                    let ty = &*self.origins[id.0].name;
                    let extractor = extractors.iter().find(|(name, _)| *name == ty);
                    let is_caller = principal == Some(&self.defs[id.0].rust)
                        || ty.ends_with("Claims")
                        || CALLERS.contains(&ty);
                    let habit = match extractor {
                        _ if ["AppState", "SharedState"].contains(&ty) => "State",
                        _ if is_caller => "Claims",
                        Some((_, file)) => {
                            self.modules.sources.watch(file);
                            "Claims"
                        }
                        None => continue,
                    };
                    let cure = Habit::named(habit).cure.replace("Claims", ty);
                    (
                        format!(
                            "`{name}` is read from the request, so callers can send any `{ty}`"
                        ),
                        cure,
                    )
                }
                ty if name == "body"
                    && param.place == Place::Form
                    && (*ty == Type::String || is_bytes(&param.ty))
                    && method.params_in(Place::Form).count() == 1 =>
                {
                    let habit = Habit::named("String");
                    (format!("`{name}` {}", habit.problem), habit.cure.to_owned())
                }
                _ => continue,
            };
            let place = match param.place {
                Place::Body => "body",
                Place::Form | Place::Part => "form",
                _ => "query",
            };
            let help = format!("{cure}. If it is right as it is, write `#[{place}]` before it");
            self.modules
                .diagnostics
                .push(Diagnostic::error(message, param.span, "").with_help(help).tolerated());
        }
    }

    /// Warns of an error enum whose statuses only another framework knows.
    fn warn_of_responders(&mut self, files: &Files) {
        let habit = Habit::named("ResponseError");
        for responder in ["IntoResponse", "ResponseError"] {
            for (name, file) in files.names_after(responder, " for ") {
                let Some(error) = self
                    .errors
                    .iter()
                    .find(|error| error.name == name && error.variants.is_empty())
                else {
                    continue;
                };
                let message = format!("`impl {responder} for {name}` {}", habit.problem);
                self.modules.diagnostics.push(
                    Diagnostic::error(message, error.span, "").with_help(habit.cure).tolerated(),
                );
                self.modules.sources.watch(file);
            }
        }
    }

    /// Warns of the first rule of another library in each type of a request.
    fn warn_of_rules(&mut self, methods: &[Method]) {
        let roots = methods.iter().flat_map(|method| &method.params).map(|param| &param.ty.ty);
        for number in reachable(roots, &self.defs) {
            let id = self.origins[number.0].item;
            let item = self.modules.item(id);
            let (attrs, fields) = match &*item {
                Item::Struct(item) => (&item.attrs, Vec::from_iter(&item.fields)),
                Item::Enum(item) => (
                    &item.attrs,
                    item.variants.iter().flat_map(|variant| &variant.fields).collect(),
                ),
                _ => continue,
            };
            for name in ["validate", "param", "into_params"] {
                let lists = fields
                    .iter()
                    .map(|field| &field.attrs)
                    .filter(|attrs| name == "validate" || !has(attrs, "garde"));
                if let Some(attribute) =
                    lists.chain([attrs]).flatten().find(|attribute| attribute.path().is_ident(name))
                {
                    self.warn_of_attribute(id.0, attribute);
                }
            }
        }
    }
}
