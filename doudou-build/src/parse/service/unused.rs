//! Warns of the traits and attributes of other frameworks on the types of an API.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use syn::spanned::Spanned;
use syn::{Attribute, Item, ItemEnum};

use super::nested_errors::wrapped;
use super::package_files::{Files, code_lines};
use crate::diagnostics::Diagnostic;
use crate::model::types::reachable;
use crate::model::{Method, Type};
use crate::parse::attributes::example::options;
use crate::parse::cfg;
use crate::parse::habits::{Habit, status_of};
use crate::parse::inspect::{derive_paths, has, last_name, words};
use crate::parse::modules::macros;
use crate::parse::modules::{ItemId, ModuleId};
use crate::parse::state::Types;

/// The ways in which the API uses a type.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Use {
    /// At any depth of a parameter.
    Request,
    /// The whole result of a method.
    Result,
    /// At any depth of a result.
    InResult,
    /// The error enum of a method.
    Error,
}

/// A trait of another framework.
struct ForeignTrait {
    /// The start of the trait's name.
    prefix: &'static str,
    /// The uses of a type in which that framework would call the trait.
    uses: &'static [Use],
    /// The name of the [`Habit`] that has the advice.
    habit: &'static str,
}

const FOREIGN_TRAITS: &[ForeignTrait] = &[
    ForeignTrait { prefix: "IntoResponse", uses: &[Use::Result, Use::Error], habit: "+Responder" },
    ForeignTrait { prefix: "Responder", uses: &[Use::Result, Use::Error], habit: "+Responder" },
    ForeignTrait { prefix: "ResponseError", uses: &[Use::Error], habit: "+Responder" },
    ForeignTrait { prefix: "ToResponse", uses: &[Use::Result, Use::Error], habit: "+Responder" },
    ForeignTrait { prefix: "Into<Status", uses: &[Use::Result, Use::Error], habit: "+Responder" },
    ForeignTrait { prefix: "PartialSchema", uses: &[Use::Request, Use::InResult], habit: "#param" },
    ForeignTrait { prefix: "ToSchema", uses: &[Use::Request, Use::InResult], habit: "#param" },
    ForeignTrait { prefix: "IntoParams", uses: &[Use::Request], habit: "#param" },
    ForeignTrait { prefix: "Validate", uses: &[Use::Request], habit: "#validate" },
];

impl Types<'_> {
    /// Warns of the implementations, derives and attributes on the API's types that another
    /// framework would use, but the service ignores.
    pub(super) fn warn_of_unused(&mut self, methods: &[Method], files: &Files) {
        let impls = foreign_impls(files);
        for (id, uses) in self.uses_by_item(methods) {
            let (module, _) = id;
            let item = self.modules.item(id);
            let ident = match &*item {
                Item::Struct(item) => &item.ident,
                Item::Enum(item) => &item.ident,
                _ => continue,
            };
            let is_error = uses.contains(&Use::Error);
            let diagnostics_before = self.modules.diagnostics.len();

            for found in impls.get(&*ident.to_string()).into_iter().flatten() {
                if !found.implemented.uses.iter().any(|how| uses.contains(how)) {
                    continue;
                }
                let habit = if is_error { "ResponseError" } else { found.implemented.habit };
                let message = format!("`{}` isn't used by the service", found.header);
                let span = self.modules.span(module, ident.span());
                self.warn_unless_kept(span, message, Habit::named(habit).cure);
                // The implementation may be in a file that the build script doesn't watch yet.
                self.modules.sources.watch(found.file);
            }
            self.warn_of_foreign_attributes(module, (*item).clone(), &uses);

            let has_warnings = self.modules.diagnostics.len() > diagnostics_before;
            if let Item::Enum(item) = &*item
                && is_error
                && !has_warnings
            {
                self.warn_of_missing_statuses(module, item);
            }
        }
    }

    /// Returns the declarations of the types that the methods use, each with all of its uses.
    fn uses_by_item(&self, methods: &[Method]) -> BTreeMap<ItemId, BTreeSet<Use>> {
        let params = methods.iter().flat_map(|method| &method.params).map(|param| &param.ty.ty);
        let results = methods.iter().flat_map(|method| &method.output).map(|output| &output.ty);

        let mut uses: BTreeMap<ItemId, BTreeSet<Use>> = BTreeMap::new();
        let mut record = |item: ItemId, how: Use| {
            uses.entry(item).or_default().insert(how);
        };
        for item in &self.error_items {
            record(*item, Use::Error);
        }
        for id in reachable(params, &self.defs) {
            record(self.origins[id.0].item, Use::Request);
        }
        for result in results.clone() {
            if let Type::Named(id) = result.without_option() {
                record(self.origins[id.0].item, Use::Result);
            }
        }
        for id in reachable(results, &self.defs) {
            record(self.origins[id.0].item, Use::InResult);
        }
        uses
    }

    /// Warns of the foreign derives and helper attributes on a type, its variants and its fields.
    /// Each piece of advice is given only once for the type.
    fn warn_of_foreign_attributes(
        &mut self,
        module: ModuleId,
        mut item: Item,
        uses: &BTreeSet<Use>,
    ) {
        let mut given = BTreeSet::new();
        for list in cfg::all_attributes(&mut item).into_iter().filter(|list| cfg::hold(list)) {
            // A derive has only a path. An attribute may also have options.
            let derived = derive_paths(list);
            let derives = derived.iter().map(|path| (path, None));
            let attributes = list.iter().map(|attribute| (attribute.path(), Some(attribute)));

            for (path, attribute) in derives.chain(attributes) {
                let name = last_name(path);
                let Some(habit) = habit_of_attribute(&name, list, uses) else { continue };
                let mut advice = advice_for(&name, attribute, habit);
                advice.retain(|piece| given.insert(*piece));
                if advice.is_empty() {
                    continue;
                }

                let message = match attribute {
                    Some(_) => format!("`#[{name}]` {}", habit.problem),
                    None => format!("`#[derive({name})]` {}", habit.problem),
                };
                let span = self.modules.span(module, path.span());
                let mut help = advice.join("; ");
                // The user can't put a comment into another crate.
                if self.modules.dependency(module).is_some() {
                    help += &format!(". If it means something else, {}", macros::harmless(&name));
                }
                let warning = Diagnostic::warning(message, span, "").with_help(help);
                self.push_unless_kept(warning.of_macro(&name));
            }
        }
    }

    /// Warns of the variants that are named like a status but have none. If others have one, an
    /// omission is probably meant, so only the most obvious names count.
    ///
    /// Also warns of a variant that holds the rejection of an extractor, which the service never
    /// produces.
    fn warn_of_missing_statuses(&mut self, module: ModuleId, item: &ItemEnum) {
        const OBVIOUS_NAMES: [&str; 6] =
            ["BadRequest", "Conflict", "Forbidden", "NotFound", "Unauthorized", "Validation"];
        /// Types of other frameworks that have or imply a status.
        const STATUS_TYPES: [&str; 3] = ["Status", "StatusCode", "ValidationErrors"];

        let enum_has_statuses = item.variants.iter().any(|variant| has(&variant.attrs, "status"));
        for variant in item.variants.iter().filter(|variant| cfg::hold(&variant.attrs)) {
            let name = &variant.ident;
            let field_words = words(&variant.fields);
            if let Some(rejection) = field_words.iter().find(|word| word.ends_with("Rejection")) {
                let message = format!("the service never makes a `{rejection}`");
                let span = self.modules.span(module, name.span());
                self.warn_unless_kept(span, message, Habit::named("JsonRejection").cure);
                continue;
            }
            if has(&variant.attrs, "status") {
                continue;
            }

            let holds_status = STATUS_TYPES.iter().any(|ty| field_words.contains(*ty));
            let is_obvious = holds_status || OBVIOUS_NAMES.iter().any(|obvious| name == obvious);
            if enum_has_statuses && !is_obvious {
                continue;
            }
            let status = match status_of(&name.to_string()) {
                Some(status) => status,
                None if holds_status => 400,
                None => continue,
            };
            // `hidden_statuses` reports such a variant, with the advice that fits.
            if wrapped(&variant.fields).is_some_and(|path| self.has_nested_status(module, path)) {
                continue;
            }

            let message = format!("`{name}` has no `#[status]`, so it is sent as a 500");
            let help = format!(
                "derive `doudou_rt::Problem`, and put `#[status({status})]` on the variant"
            );
            self.warn_unless_kept(self.modules.span(module, name.span()), message, &help);
        }
    }
}

/// Returns the habit that a derive or attribute called `name` reveals on a type with these uses.
/// `siblings` are all attributes of the same type, variant or field.
fn habit_of_attribute(
    name: &str,
    siblings: &[Attribute],
    uses: &BTreeSet<Use>,
) -> Option<&'static Habit> {
    let is_request = uses.contains(&Use::Request);
    let habit = match name {
        "validate" if is_request => "#validate",
        "param" if is_request && !has(siblings, "garde") => "#param",
        "into_params" if is_request => "#into_params",
        "FromRequest" | "FromRequestParts" | "FromRef" if is_request => "+FromRequest",
        "multipart" | "form_data" if is_request => "#multipart",
        "prost" => "#prost",
        "response" | "status_code" | "http_status" | "http" | "ResponseError" | "IntoResponse"
        | "Responder"
            if !has(siblings, "status") =>
        {
            if uses.contains(&Use::Error) {
                "ResponseError"
            } else {
                "+Responder"
            }
        }
        _ => return None,
    };
    Some(Habit::named(habit))
}

/// Returns the advice for a foreign attribute called `name`, one piece for each of its options. It
/// may have duplicates. `attribute` is `None` for a derive.
fn advice_for(
    name: &str,
    attribute: Option<&Attribute>,
    habit: &'static Habit,
) -> Vec<&'static str> {
    let written_options = attribute.map_or_default(options);
    let mut advice = Vec::new();
    if written_options.is_empty() || name == "validate" {
        advice.push(habit.cure);
    }

    // Only the options of validator and utoipa have habits of their own.
    let has_known_keys = matches!(name, "validate" | "param" | "into_params");
    for option in &written_options {
        let of_key = if has_known_keys { Habit::of_key(&option[0].to_string()) } else { None };
        advice.push(of_key.unwrap_or(habit).cure);
    }
    advice
}

/// An implementation of another framework's trait.
struct ForeignImpl<'a> {
    /// The text before its body, such as `impl IntoResponse for AppError`.
    header: &'a str,
    file: &'a Path,
    implemented: &'static ForeignTrait,
}

/// Returns the names of the types that have statuses, here or in another framework.
pub(super) fn responders(files: &Files) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for (name, impls) in foreign_impls(files) {
        if impls.iter().any(|found| found.implemented.uses.contains(&Use::Error)) {
            names.insert(name);
        }
    }
    for (_, text) in files.iter() {
        names.extend(text.split("derive(").skip(1).filter_map(problem_enum_name));
    }
    names
}

/// Takes the text after `derive(`, and returns the name of the next enum if that list has `Problem`.
fn problem_enum_name(after_derive: &str) -> Option<&str> {
    let (derives, item) = after_derive.split_once(')')?;
    if !derives.contains("Problem") {
        return None;
    }
    let (_, after_keyword) = item.split_once("enum ")?;
    after_keyword.split([' ', '<', '{']).next()
}

/// Finds the implementations of other frameworks' traits, by the name of their type.
///
/// They may be in modules that the build script hasn't parsed, and parsing all files at each build
/// would be slow. So the files are searched as text, and a header must be on one line.
fn foreign_impls(files: &Files) -> BTreeMap<&str, Vec<ForeignImpl<'_>>> {
    let mut found = BTreeMap::<_, Vec<_>>::new();
    for (file, text) in files.iter() {
        let uses_validator = text.contains("validator::");
        for part in code_lines(text).flat_map(|line| line.split(['{', '}', ';'])) {
            let header = part.trim();
            let Some(after_impl) = header.strip_prefix("impl") else { continue };
            let Some((written_trait, written_type)) = after_impl.split_once(" for ") else {
                continue;
            };

            // `impl From<AppError> for StatusCode` counts as `impl Responder for AppError`.
            let (trait_name, ty) = match written_trait.split_once("From<") {
                Some((_, source)) if is_foreign_response(written_type, text) => {
                    ("Responder", source)
                }
                _ => (written_trait, written_type),
            };
            let Some(implemented) = foreign_trait(trait_name) else { continue };
            // garde's trait, which the service does call, has the same name as validator's.
            let may_be_garde = !uses_validator || trait_name.contains("garde");
            if implemented.prefix == "Validate" && may_be_garde {
                continue;
            }

            found.entry(bare_name(ty)).or_default().push(ForeignImpl { header, file, implemented });
        }
    }
    found
}

/// Returns the first entry of [`FOREIGN_TRAITS`] that the trait of an `impl` header matches.
fn foreign_trait(written: &str) -> Option<&'static ForeignTrait> {
    let has_prefix = |prefix: &str| written.split([' ', ':']).any(|word| word.starts_with(prefix));
    FOREIGN_TRAITS.iter().find(|known| has_prefix(known.prefix))
}

/// Whether a type is the status or the response of another framework. `file_text` is the text of
/// the file that has the type.
fn is_foreign_response(ty: &str, file_text: &str) -> bool {
    if ty.starts_with("actix_web::") {
        return true;
    }
    match bare_name(ty) {
        "StatusCode" | "HttpResponse" => true,
        "Status" | "Code" => file_text.contains("tonic::"),
        _ => false,
    }
}

/// Returns the name of a type without its path and arguments.
fn bare_name(ty: &str) -> &str {
    let path = ty.split(['<', '>', ' ']).next().unwrap_or(ty);
    path.rsplit([':', '&']).next().unwrap_or(path)
}
