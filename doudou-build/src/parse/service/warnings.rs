//! Warns of the habits of other frameworks that build, but don't do what their author expects.

use std::collections::BTreeSet;
use std::path::Path;

use syn::parse::Parser;
use syn::spanned::Spanned;
use syn::{Attribute, FnArg, Item, ItemTrait, Pat, TraitItem, TraitItemFn, TypeParamBound};

use super::package_files::Files;
use crate::diagnostics::{Diagnostic, Reporter, Span};
use crate::model::{Method, Param, Place, Type, TypeId, Verb, is_bytes, lower_camel};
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

/// The texts of a warning about a parameter that isn't read as its author probably expects.
struct MisreadParam {
    message: String,
    cure: String,
}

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
            let files = Files::read(self.folder_to_search(module));
            self.check_implementations(service, methods, &files);
            self.warn_of_extractors(module, service, methods, &files);
            self.warn_of_unused(methods, &files);
            for method in methods {
                self.warn_of_documented_route(method);
                self.warn_of_raw_result(method);
            }
        }
    }

    /// Returns the folder whose files are searched for implementations: that of the crate, or else
    /// that of the service's `module`.
    pub(super) fn folder_to_search(&self, module: ModuleId) -> &Path {
        let crate_dir = self.modules.crate_dir.as_path();
        // Without a root file, the crate's folder is a guess, which may lie outside the package.
        if ["lib.rs", "main.rs"].iter().any(|name| crate_dir.join(name).is_file()) {
            return crate_dir;
        }
        let service_file = self.modules.sources.path(self.modules.file(module));
        service_file.and_then(Path::parent).unwrap_or(crate_dir)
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
        if !has_camel_case {
            return;
        }
        let Some((span, field)) = self.snake_case.first_key_value() else { return };

        let owners = match self.snake_case.len() {
            1 => format!("`{}`", field.owner),
            count => format!("`{}` and {} more", field.owner, count - 1),
        };
        let message =
            format!("`{}` is the name on the wire, while parameters are lowerCamel", field.name);
        let label = format!("expected `{}`", lower_camel(&field.name));
        let help = format!(
            "put `#[serde(rename_all = \"camelCase\")]` on {owners}, or choose snake case for the \
             whole service with `.case(Case::Snake)`"
        );
        self.modules.diagnostics.push(Diagnostic::warning(message, *span, label).with_help(help));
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
            let attributes: Vec<Attribute> = if written.path().is_ident("cfg_attr") {
                // Only the source still has the attributes of other builds, such as that of tests.
                let text = self.modules.sources.text(span.file).get(span.range());
                let parsed = Attribute::parse_outer.parse_str(text.unwrap_or_default());
                parsed.iter().flatten().flat_map(cfg::wrapped).collect()
            } else {
                vec![written.clone()]
            };
            for attribute in &attributes {
                let path = segments_of(attribute.path());
                let name = last_name(attribute.path());
                let is_known = name == "service"
                    || BUILT_IN.split(' ').any(|known| known == path[0])
                    || is_ours(attribute, target)
                    || stray(attribute, target).is_some();
                if !is_known && !is_exempt(attribute) && seen.insert(name.clone()) {
                    let habit = Habit::find(&format!("#{name}")).unwrap_or(Habit::named("+macro"));
                    let message = format!("`#[{}]` {}", path.join("::"), habit.problem);
                    let warning = Diagnostic::warning(message, span, "").with_help(habit.cure);
                    self.push_unless_kept(warning.of_macro(&name));
                }
            }
        }
    }

    /// Warns of foreign attributes anywhere in the trait, and of methods that look private.
    fn warn_of_macros(&mut self, module: ModuleId, service: &ItemTrait) {
        let at =
            service.attrs.iter().position(|attribute| last_name(attribute.path()) == "service");
        let (above, below) = service.attrs.split_at(at.unwrap_or(0));
        self.warn_of_attributes(module, above, Target::Trait, |_| false);
        self.warn_of_attributes(module, below, Target::Trait, |attribute| {
            last_name(attribute.path()) == "automock"
        });

        let has_declarations = service
            .items
            .iter()
            .any(|item| matches!(item, TraitItem::Fn(method) if method.default.is_none()));
        for item in &service.items {
            let TraitItem::Fn(function) = item else { continue };
            self.warn_of_attributes(module, &function.attrs, Target::Method, |attribute| {
                function.default.is_some() && last_name(attribute.path()) == "instrument"
            });
            self.warn_of_doc_hidden(module, &function.attrs);
            if looks_like_helper(function, has_declarations) {
                let name = &function.sig.ident;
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

    /// Warns of a method that has `#[doc(hidden)]` but no `#[hidden]`.
    fn warn_of_doc_hidden(&mut self, module: ModuleId, attrs: &[Attribute]) {
        if let Some(attribute) = attrs.iter().find(|attribute| is_doc_hidden(attribute))
            && !has(attrs, "hidden")
        {
            let span = self.modules.span(module, attribute.span());
            let habit = Habit::named("+hidden");
            let message = format!("`#[doc(hidden)]` {}", habit.problem);
            self.warn_unless_kept(span, message, habit.cure);
        }
    }

    /// Warns if only a doc comment, such as `GET /books`, states a method's route.
    fn warn_of_documented_route(&mut self, method: &Method) {
        let mut words =
            method.docs.split([' ', '\n', '`', '?', ',']).filter(|word| !word.is_empty());
        let (Some(verb), Some(path)) = (words.next(), words.next()) else { return };
        let verb = verb.to_lowercase();
        let path = path.trim_end_matches(['.', ':']);
        let Some(documented_verb) = Verb::from_attribute(&verb) else { return };
        if !path.starts_with('/') {
            return;
        }

        let has_route_attribute = method.route_span != method.span;
        let is_accurate =
            documented_verb == method.verb && path.ends_with(&method.path.to_string());
        if !has_route_attribute && !is_accurate {
            let message = format!(
                "`{}` has the route `{} {}`, unlike its comment",
                method.name,
                method.verb.as_str(),
                method.path
            );
            let warning = Diagnostic::warning(message, method.span, "").about("route");
            self.push_unless_kept(warning.with_help(format!("write `#[{verb}({path:?})]`")));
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

    /// Warns of each supertrait that has an `async` method.
    fn warn_of_supertraits(&mut self, module: ModuleId, service: &ItemTrait) {
        for bound in &service.supertraits {
            if let TypeParamBound::Trait(bound) = bound
                && let Some(Resolved::Item(id)) =
                    self.modules.resolve(module, &segments_of(&bound.path))
                && is_async_trait(&self.modules.item(id))
            {
                let finding = Habit::named("supertrait").finding(bound, last_name(&bound.path));
                self.modules.found(module, finding.into_warning(), Reporter::Build);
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
        let located = self.params_with_location(module, service);
        let principal = methods.iter().find_map(Method::principal);
        let mut extractors = files.names_after("FromRequest", " for ");
        // No `Context` names the principal, so its type is looked for in the package's files.
        if principal.is_none() && methods.iter().any(|method| !method.security.is_empty()) {
            for start in ["type Principal = ", "Jwt<", "Jwt::<", "Sessions<", "Sessions::<"] {
                extractors.extend(files.names_after(start, ""));
            }
        }

        for method in methods {
            for param in &method.params {
                if param.place == Place::Path || located.contains(&param.span) {
                    continue;
                }
                let Some(MisreadParam { message, cure }) =
                    self.misread_param(method, param, principal, &extractors)
                else {
                    continue;
                };

                let place = match param.place {
                    Place::Body => "body",
                    Place::Form | Place::Part => "form",
                    _ => "query",
                };
                let help = format!("{cure}. If it is right as it is, write `#[{place}]` before it");
                let warning = Diagnostic::warning(message, param.span, "").with_help(help);
                self.modules.diagnostics.push(warning);
            }
        }
    }

    /// Returns the spans of the names of the parameters that have a location other than `#[path]`.
    fn params_with_location(&self, module: ModuleId, service: &ItemTrait) -> BTreeSet<Span> {
        const LOCATIONS: [&str; 5] = ["body", "cookie", "form", "header", "query"];

        let mut spans = BTreeSet::new();
        for item in &service.items {
            let TraitItem::Fn(function) = item else { continue };
            for input in &function.sig.inputs {
                if let FnArg::Typed(param) = input
                    && let Pat::Ident(name) = &*param.pat
                    && LOCATIONS.iter().any(|location| has(&param.attrs, location))
                {
                    spans.insert(self.modules.span(module, name.ident.span()));
                }
            }
        }
        spans
    }

    /// Describes a parameter whose name or type suggests that it is meant to be read differently.
    /// `extractors` are the names of the package's extractor types, each with its file.
    fn misread_param(
        &mut self,
        method: &Method,
        param: &Param,
        principal: Option<&str>,
        extractors: &[(&str, &Path)],
    ) -> Option<MisreadParam> {
        let name = &param.name;
        if HEADERS.contains(&name.as_str()) {
            return Some(MisreadParam {
                message: format!("`{name}` isn't read from a header"),
                cure: "put `#[header]` on it".to_owned(),
            });
        }

        if let Type::Named(id) = *param.ty.ty.without_option() {
            if param.place == Place::Body
                && let Some(misread) = self.misread_json_body(name, id)
            {
                return Some(misread);
            }
            return self.misread_extractor(name, id, principal, extractors);
        }

        if looks_like_raw_body(method, param) {
            let habit = Habit::named("String");
            let message = format!("`{name}` {}", habit.problem);
            return Some(MisreadParam { message, cure: habit.cure.to_owned() });
        }
        None
    }

    /// Describes a JSON body called `name` that is probably meant as a form or as the query.
    fn misread_json_body(&self, name: &str, id: TypeId) -> Option<MisreadParam> {
        let origin = &self.origins[id.0];
        if name == "form" && origin.name.contains("Form") {
            return Some(MisreadParam {
                message: format!("`{name}` is read from a JSON body"),
                cure: Habit::named("Form").cure.to_owned(),
            });
        }
        if let Item::Struct(item) = &*self.modules.item(origin.item)
            && derive_paths(&item.attrs).iter().any(|path| last_name(path) == "IntoParams")
        {
            let habit = Habit::named("+IntoParams");
            let message = format!("`{}` {}", item.ident, habit.problem);
            return Some(MisreadParam { message, cure: habit.cure.to_owned() });
        }
        None
    }

    /// Describes a parameter called `name` whose type looks like the application's state, the
    /// caller's identity or another extractor.
    fn misread_extractor(
        &mut self,
        name: &str,
        id: TypeId,
        principal: Option<&str>,
        extractors: &[(&str, &Path)],
    ) -> Option<MisreadParam> {
        let ty = self.origins[id.0].name.as_str();
        let is_caller = principal == Some(self.defs[id.0].rust.as_str())
            || ty.ends_with("Claims")
            || CALLERS.contains(&ty);
        let habit = if ["AppState", "SharedState"].contains(&ty) {
            "State"
        } else if is_caller {
            "Claims"
        } else {
            let (_, file) = extractors.iter().find(|(extractor, _)| *extractor == ty)?;
            self.modules.sources.watch(file);
            "+FromRequest"
        };
        Some(MisreadParam {
            message: format!("`{name}` is read from the request, so callers can send any `{ty}`"),
            cure: Habit::named(habit).cure.replace("Claims", ty),
        })
    }
}

fn is_doc_hidden(attribute: &Attribute) -> bool {
    attribute.path().is_ident("doc")
        && attribute.meta.require_list().is_ok_and(|list| words(list).contains("hidden"))
}

/// Whether an `async` method stands out by its body or its `where` clause, and has neither a verb
/// in its name nor one of doudou's attributes.
///
/// `has_declarations` says whether any method of the trait lacks a body. A body stands out only
/// then.
fn looks_like_helper(function: &TraitItemFn, has_declarations: bool) -> bool {
    let name = function.sig.ident.to_string();
    let has_verb = name.split('_').next().and_then(Verb::from_attribute).is_some();
    let stands_out = (function.default.is_some() && has_declarations)
        || function.sig.generics.where_clause.is_some();
    stands_out
        && function.sig.asyncness.is_some()
        && !has_verb
        && !function.attrs.iter().any(|attribute| is_ours(attribute, Target::Method))
}

/// Whether an item is a trait with an `async` method.
fn is_async_trait(item: &Item) -> bool {
    let Item::Trait(item) = item else { return false };
    item.items
        .iter()
        .any(|member| matches!(member, TraitItem::Fn(function) if function.sig.asyncness.is_some()))
}

/// Whether a parameter is the only field of a form, and has the name and type of a raw body.
fn looks_like_raw_body(method: &Method, param: &Param) -> bool {
    ["body", "payload", "raw_body", "req_body"].contains(&param.name.as_str())
        && param.place == Place::Form
        && (*param.ty.ty.without_option() == Type::String || is_bytes(&param.ty))
        && method.params_in(Place::Form).count() == 1
}
