//! Warns of the habits of other frameworks that build, but don't do what their author expects.

use std::collections::BTreeSet;
use std::path::Path;

use syn::parse::Parser;
use syn::spanned::Spanned;
use syn::{Attribute, FnArg, Item, ItemTrait, Pat, TraitItem, TypeParamBound};

use super::package_files::Files;
use crate::diagnostics::{Diagnostic, Reporter};
use crate::model::{Method, Place, Type, Verb, is_bytes, lower_camel};
use crate::parse::attributes::{Target, is_ours, stray};
use crate::parse::cfg;
use crate::parse::habits::Habit;
use crate::parse::inspect::{derive_paths, has, last_name, words};
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

/// The usual names of an extractor for the caller, apart from those that end in `Claims`.
const CALLERS: [&str; 6] =
    ["AuthSession", "AuthUser", "AuthenticatedUser", "CurrentUser", "LoggedInUser", "Principal"];

/// The names of parameters that are probably meant as headers.
const HEADERS: [&str; 5] =
    ["accept_language", "authorization", "if_match", "if_none_match", "user_agent"];

/// The first names of the attributes of rustc and its tools.
const BUILT_IN: &str = "allow cfg cfg_attr clippy cold coverage deny deprecated diagnostic doc expect \
                        forbid inline must_use rust_analyzer rustfmt track_caller warn";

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
            self.warn_of_unused(methods, &files);
            for method in methods {
                self.warn_of_documented_route(method);
                self.warn_of_raw_result(method);
            }
        }
    }

    /// Warns once if a caller meets both lowerCamel parameters and snake-case fields.
    pub(crate) fn warn_of_mixed_case(&mut self, methods: &[Method]) {
        let mut params = methods.iter().flat_map(|method| &method.params);
        // A request has no names of path parameters or bodies, and headers have their own case.
        let has_camel_case = params.any(|param| {
            matches!(param.place, Place::Query | Place::Form | Place::Part | Place::Cookie)
                && param.wire != param.name
                && param.wire == lower_camel(&param.name)
        });
        let Some((span, field)) = self.snake_case.first_key_value().filter(|_| has_camel_case)
        else {
            return;
        };
        let owners = match self.snake_case.len() {
            1 => format!("`{}`", field.owner),
            all => format!("`{}` and {} more", field.owner, all - 1),
        };
        let message =
            format!("`{}` is the name on the wire, while parameters are lowerCamel", field.name);
        let label = format!("expected `{}`", lower_camel(&field.name));
        self.modules
            .diagnostics
            .push(Diagnostic::warning(message, *span, label).with_help(format!(
            "put `#[serde(rename_all = \"camelCase\")]` on {owners}, or choose snake case for the \
             whole service with `.case(Case::Snake)`"
        )));
    }

    /// Warns of each attribute that is neither ours nor rustc's, unless `is_exempt` accepts it.
    fn warn_of_attributes(
        &mut self,
        module: ModuleId,
        list: &[Attribute],
        target: Target,
        is_exempt: impl Fn(&Attribute) -> bool,
    ) {
        let mut seen = BTreeSet::new();
        for written in list {
            let span = self.modules.span(module, written.span());
            let mut all = vec![written.clone()];
            if written.path().is_ident("cfg_attr") {
                // Only the source still has the attributes of other builds, such as that of tests.
                let text = self.modules.sources.text(span.file).get(span.range());
                let parsed = Attribute::parse_outer.parse_str(text.unwrap_or_default());
                all = parsed.iter().flatten().flat_map(cfg::wrapped).collect();
            }
            for attribute in &all {
                let path = segments_of(attribute.path());
                let name = last_name(attribute.path());
                let is_known = name == "service"
                    || BUILT_IN.split(' ').any(|known| known == path[0])
                    || is_ours(attribute, target)
                    || stray(attribute, target).is_some();
                if !is_known && !is_exempt(attribute) && seen.insert(name.clone()) {
                    let habit = Habit::find(&format!("#{name}")).unwrap_or(Habit::named("+macro"));
                    let message = format!("`#[{}]` {}", path.join("::"), habit.problem);
                    let warning = Diagnostic::error(message, span, "").with_help(habit.cure);
                    self.push_unless_kept(warning.tolerated().of_macro(&name));
                }
            }
        }
    }

    fn warn_of_macros(&mut self, module: ModuleId, service: &ItemTrait) {
        let at =
            service.attrs.iter().position(|attribute| last_name(attribute.path()) == "service");
        let (above, below) = service.attrs.split_at(at.unwrap_or(0));
        self.warn_of_attributes(module, above, Target::Trait, |_| false);
        self.warn_of_attributes(module, below, Target::Trait, |attribute| {
            last_name(attribute.path()) == "automock"
        });
        // Only among methods without a body does one with a body look like a helper.
        let has_declarations = service
            .items
            .iter()
            .any(|item| matches!(item, TraitItem::Fn(method) if method.default.is_none()));
        for item in &service.items {
            let TraitItem::Fn(function) = item else { continue };
            self.warn_of_attributes(module, &function.attrs, Target::Method, |attribute| {
                function.default.is_some() && last_name(attribute.path()) == "instrument"
            });
            let hides = |attribute: &&Attribute| {
                attribute.path().is_ident("doc")
                    && attribute
                        .meta
                        .require_list()
                        .is_ok_and(|list| words(list).contains("hidden"))
            };
            if let Some(attribute) = function.attrs.iter().find(hides)
                && !has(&function.attrs, "hidden")
            {
                let span = self.modules.span(module, attribute.span());
                let habit = Habit::named("+hidden");
                self.warn_unless_kept(
                    span,
                    format!("`#[doc(hidden)]` {}", habit.problem),
                    habit.cure,
                );
            }
            let name = &function.sig.ident;
            let has_verb =
                name.to_string().split('_').next().and_then(Verb::from_attribute).is_some();
            let is_set_apart = function.default.is_some() && has_declarations
                || function.sig.generics.where_clause.is_some();
            if is_set_apart
                && function.sig.asyncness.is_some()
                && !has_verb
                && !function.attrs.iter().any(|attribute| is_ours(attribute, Target::Method))
            {
                let span = self.modules.span(module, name.span());
                let message = format!("`{name}` looks like a helper, but is served to callers too");
                self.warn_unless_kept(span, message, Habit::named("+helper").cure);
            }
            for input in &function.sig.inputs {
                let FnArg::Typed(param) = input else { continue };
                self.warn_of_attributes(module, &param.attrs, Target::Parameter, |_| false);
            }
        }
    }

    /// Warns if only a doc comment, such as `GET /books`, states a method's route.
    fn warn_of_documented_route(&mut self, method: &Method) {
        let mut words =
            method.docs.split([' ', '\n', '`', '?', ',']).filter(|word| !word.is_empty());
        let (Some(verb), Some(path)) = (words.next(), words.next()) else { return };
        let verb = verb.to_lowercase();
        let path = path.trim_end_matches(['.', ':']);
        let Some(meant) = Verb::from_attribute(&verb).filter(|_| path.starts_with('/')) else {
            return;
        };
        let is_true = meant == method.verb && path.ends_with(&method.path.to_string());
        if method.route_span == method.span && !is_true {
            let message = format!(
                "`{}` has the route `{} {}`, unlike its comment",
                method.name,
                method.verb.as_str(),
                method.path
            );
            let found = Diagnostic::error(message, method.span, "").tolerated().about("route");
            self.push_unless_kept(found.with_help(format!("write `#[{verb}({path:?})]`")));
        }
    }

    /// Warns of bytes, and of a text that is named like a file, which axum would send as they are.
    fn warn_of_raw_result(&mut self, method: &Method) {
        const FORMATS: [&str; 8] =
            ["csv", "html", "metrics", "robots", "svg", "txt", "xml", "yaml"];
        let Some(output) = &method.output else { return };
        let names = format!("{}{}", method.name, method.path);
        let is_raw = match output.ty {
            Type::String => names.split(['_', '/', '.']).any(|word| FORMATS.contains(&word)),
            Type::Bytes => false,
            _ => is_bytes(output),
        };
        if is_raw {
            let habit = Habit::named("+raw");
            self.warn_unless_kept(
                output.span,
                format!("this result {}", habit.problem),
                habit.cure,
            );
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
                _ if HEADERS.contains(&&**name) => (
                    format!("`{name}` isn't read from a header"),
                    "put `#[header]` on it".to_owned(),
                ),
                Type::Named(id)
                    if param.place == Place::Body
                        && name == "form"
                        && self.origins[id.0].name.contains("Form") =>
                {
                    (
                        format!("`{name}` is read from a JSON body"),
                        Habit::named("Form").cure.to_owned(),
                    )
                }
                Type::Named(id)
                    if param.place == Place::Body
                        && let Item::Struct(item) =
                            &*self.modules.item(self.origins[id.0].item)
                        && derive_paths(&item.attrs)
                            .iter()
                            .any(|path| last_name(path) == "IntoParams") =>
                {
                    let habit = Habit::named("+IntoParams");
                    (format!("`{}` {}", item.ident, habit.problem), habit.cure.to_owned())
                }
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
                            "+FromRequest"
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
                ty if ["body", "payload", "raw_body", "req_body"].contains(&&**name)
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
}
