//! Warns of the traits and attributes of other frameworks on the types of an API.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use syn::spanned::Spanned;
use syn::{Item, ItemEnum};

use super::implementations::Files;
use super::nested_errors::wrapped;
use crate::model::types::reachable;
use crate::model::{Method, Type};
use crate::parse::attributes::example::options;
use crate::parse::cfg;
use crate::parse::habits::{Habit, status_of};
use crate::parse::inspect::{derive_paths, has, last_name, words};
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;

/// The ways in which the API uses a type.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Use {
    Request,
    /// The whole result of a method.
    Result,
    InResult,
    Error,
}

/// The start of a trait's name, the uses in which its framework would call it, and its habit.
const TRAITS: [(&str, &[Use], &str); 9] = [
    ("IntoResponse", &[Use::Result, Use::Error], "+Responder"),
    ("Responder", &[Use::Result, Use::Error], "+Responder"),
    ("ResponseError", &[Use::Error], "+Responder"),
    ("ToResponse", &[Use::Result, Use::Error], "+Responder"),
    ("Into<Status", &[Use::Result, Use::Error], "+Responder"),
    ("PartialSchema", &[Use::Request, Use::InResult], "#param"),
    ("ToSchema", &[Use::Request, Use::InResult], "#param"),
    ("IntoParams", &[Use::Request], "#param"),
    ("Validate", &[Use::Request], "#validate"),
];

impl Types<'_> {
    pub(super) fn warn_of_unused(&mut self, methods: &[Method], files: &Files) {
        let params = methods.iter().flat_map(|method| &method.params).map(|param| &param.ty.ty);
        let results = methods.iter().flat_map(|method| &method.output).map(|output| &output.ty);
        let whole = results.clone().filter_map(|ty| match ty.without_option() {
            Type::Named(id) => Some(*id),
            _ => None,
        });
        let mut uses: BTreeSet<_> = self.error_items.iter().map(|id| (*id, Use::Error)).collect();
        for (ids, how) in [
            (reachable(params, &self.defs), Use::Request),
            (whole.collect(), Use::Result),
            (reachable(results, &self.defs), Use::InResult),
        ] {
            uses.extend(ids.iter().map(|id| (self.origins[id.0].item, how)));
        }
        let impls = foreign_impls(files);
        for id in uses.iter().map(|(id, _)| *id).collect::<BTreeSet<_>>() {
            let is = |how: &Use| uses.contains(&(id, *how));
            let item = self.modules.item(id);
            let (Item::Struct(syn::ItemStruct { ident, .. }) | Item::Enum(ItemEnum { ident, .. })) =
                &*item
            else {
                continue;
            };
            let known = self.modules.diagnostics.len();
            let own = impls.get(&*ident.to_string()).into_iter().flatten();
            for found in own.filter(|found| found.uses.iter().any(is)) {
                let habit = if is(&Use::Error) { "ResponseError" } else { found.habit };
                let message = format!("`{}` isn't used by the service", found.header);
                let span = self.modules.span(id.0, ident.span());
                self.warn_unless_kept(span, message, Habit::named(habit).cure);
                self.modules.sources.watch(found.file);
            }
            self.warn_of_helpers(id.0, (*item).clone(), is(&Use::Request), is(&Use::Error));
            if let Item::Enum(item) = &*item
                && is(&Use::Error)
                && self.modules.diagnostics.len() == known
            {
                self.warn_of_missing_statuses(id.0, item);
            }
        }
    }

    /// Warns of a type's foreign derives and helper attributes, once for each cure.
    fn warn_of_helpers(
        &mut self,
        module: ModuleId,
        mut item: Item,
        is_request: bool,
        is_error: bool,
    ) {
        let mut cures = BTreeSet::new();
        for list in cfg::all_attributes(&mut item).into_iter().filter(|list| cfg::hold(list)) {
            let derives = derive_paths(list);
            let derives = derives.iter().map(|path| (path, None));
            for (path, attribute) in
                derives.chain(list.iter().map(|attribute| (attribute.path(), Some(attribute))))
            {
                let name = last_name(path);
                let habit = Habit::named(match &*name {
                    "validate" if is_request => "#validate",
                    "param" if is_request && !has(list, "garde") => "#param",
                    "into_params" if is_request => "#into_params",
                    "FromRequest" | "FromRequestParts" | "FromRef" if is_request => "+FromRequest",
                    "multipart" | "form_data" if is_request => "#multipart",
                    "prost" => "#prost",
                    "response" | "status_code" | "http_status" | "http" | "ResponseError"
                    | "IntoResponse" | "Responder"
                        if !has(list, "status") =>
                    {
                        if is_error {
                            "ResponseError"
                        } else {
                            "+Responder"
                        }
                    }
                    _ => continue,
                });
                let options = attribute.map(options).unwrap_or_default();
                let keys = options.iter().map(|option| option[0].to_string());
                let mut all: Vec<_> = keys
                    .map(|key| match &*name {
                        "validate" | "param" | "into_params" => {
                            Habit::of_key(&key).unwrap_or(habit).cure
                        }
                        _ => habit.cure,
                    })
                    .collect();
                if all.is_empty() || name == "validate" {
                    all.insert(0, habit.cure);
                }
                all.retain(|cure| cures.insert(*cure));
                if !all.is_empty() {
                    let name = if attribute.is_some() { name } else { format!("derive({name})") };
                    let message = format!("`#[{name}]` {}", habit.problem);
                    self.warn_unless_kept(
                        self.modules.span(module, path.span()),
                        message,
                        &all.join("; "),
                    );
                }
            }
        }
    }

    /// Warns of the variants that are named like a status but have none. If others have one, an
    /// omission is probably meant, so only the plainest names count.
    fn warn_of_missing_statuses(&mut self, module: ModuleId, item: &ItemEnum) {
        const PLAIN: [&str; 6] =
            ["BadRequest", "Conflict", "Forbidden", "NotFound", "Unauthorized", "Validation"];
        let has_any = item.variants.iter().any(|variant| has(&variant.attrs, "status"));
        for variant in item.variants.iter().filter(|variant| cfg::hold(&variant.attrs)) {
            let name = &variant.ident;
            let types = words(&variant.fields);
            if let Some(ty) = types.iter().find(|ty| ty.ends_with("Rejection")) {
                let message = format!("the service never makes a `{ty}`");
                let span = self.modules.span(module, name.span());
                self.warn_unless_kept(span, message, Habit::named("JsonRejection").cure);
                continue;
            }
            let carried = ["Status", "StatusCode", "ValidationErrors"]
                .iter()
                .any(|ty| types.contains(*ty))
                .then_some(400);
            let is_plain = carried.is_some() || PLAIN.iter().any(|plain| name == plain);
            if has(&variant.attrs, "status") || has_any && !is_plain {
                continue;
            }
            let Some(status) = status_of(&name.to_string()).or(carried) else { continue };
            // `hidden_statuses` reports such a variant, with the cure that fits.
            if wrapped(&variant.fields).is_some_and(|path| self.has_nested_status(module, path)) {
                continue;
            }
            let message = format!("`{name}` has no `#[status]`, so it is sent as a 500");
            let cure = format!(
                "derive `doudou_rt::Problem`, and put `#[status({status})]` on the variant"
            );
            self.warn_unless_kept(self.modules.span(module, name.span()), message, &cure);
        }
    }
}

/// An implementation of another framework's trait.
struct ForeignImpl<'a> {
    header: &'a str,
    file: &'a Path,
    uses: &'static [Use],
    habit: &'static str,
}

/// Returns the names of the types that have statuses, here or in another framework.
pub(super) fn responders(files: &Files) -> BTreeSet<&str> {
    let mut found = foreign_impls(files);
    found.retain(|_, impls| {
        impls.iter().any(|implementation| implementation.uses.contains(&Use::Error))
    });
    let derives = files.0.iter().flat_map(|(_, text)| text.split("derive(").skip(1));
    let own = derives.filter_map(|rest| {
        let (_, item) = rest.split_once(')').filter(|(list, _)| list.contains("Problem"))?;
        item.split_once("enum ")?.1.split([' ', '<', '{']).next()
    });
    found.into_keys().chain(own).collect()
}

/// Finds the implementations of other frameworks' traits, by the name of their type.
fn foreign_impls(files: &Files) -> BTreeMap<&str, Vec<ForeignImpl<'_>>> {
    /// Returns the name of a type without its path and arguments.
    fn bare(ty: &str) -> &str {
        ty.split(['<', '>', ' '])
            .next()
            .and_then(|path| path.rsplit([':', '&']).next())
            .unwrap_or(ty)
    }
    let mut found = BTreeMap::<_, Vec<_>>::new();
    for (file, text) in &files.0 {
        let has_validator = text.contains("validator::");
        let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        for part in code.flat_map(|line| line.split(['{', '}', ';'])) {
            let header = part.trim();
            let Some((name, ty)) =
                header.strip_prefix("impl").and_then(|rest| rest.split_once(" for "))
            else {
                continue;
            };
            let is_response = ["StatusCode", "HttpResponse"].contains(&bare(ty))
                || ty.starts_with("actix_web::")
                || ["Status", "Code"].contains(&bare(ty)) && text.contains("tonic::");
            let (name, ty) = match name.split_once("From<") {
                Some((_, source)) if is_response => ("Responder", source),
                _ => (name, ty),
            };
            let is_it = |start: &str| {
                name.split([' ', ':']).any(|word| word.starts_with(start))
                    && (start != "Validate" || has_validator && !name.contains("garde"))
            };
            if let Some(&(_, uses, habit)) = TRAITS.iter().find(|(start, ..)| is_it(start)) {
                found.entry(bare(ty)).or_default().push(ForeignImpl { header, file, uses, habit });
            }
        }
    }
    found
}
