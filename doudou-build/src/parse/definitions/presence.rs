//! Checks that a field keeps "absent" and `null` apart where its type or `#[schema]` says so.

use std::collections::BTreeMap;

use syn::spanned::Spanned;

use super::schema::Schema;
use crate::diagnostics::Diagnostic;
use crate::model::{Rules, Type, TypeRef, Wrapper};
use crate::parse::attributes::serde::SerdeAttributes;
use crate::parse::inspect::{last_name, types_of};
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

/// Maximum number of aliases around an `Option`. The limit ends a cycle of aliases.
const MAX_ALIASES: usize = 8;

const MAYBE: &str = "write `#[serde(default, skip_serializing_if = \"Maybe::is_absent\")]`";
pub(crate) const PATCH: &str = "write `#[serde(default, with = \"doudou_rt::patch\", \
                     skip_serializing_if = \"Option::is_none\")]`";

/// The serde modules that read `null` as `Some(None)`.
pub(crate) const PATCH_MODULES: [&str; 2] = ["doudou_rt::patch", "serde_with::rust::double_option"];

/// The rules that need a feature of garde. The runtime doesn't implement them for `Maybe`.
const FEATURE_RULES: [&str; 4] = ["credit_card", "email", "phone_number", "url"];

/// The serde options of a field, combined with those of its container.
#[derive(Clone, Copy)]
pub(crate) struct Presence {
    /// Whether a missing key gets a default value.
    pub(crate) has_default: bool,
    /// Whether the field may be omitted when it is serialized.
    pub(crate) is_skipped: bool,
}

impl Types<'_> {
    /// Parses the type of a field that uses one of [`PATCH_MODULES`].
    pub(crate) fn read_patch(&mut self, module: ModuleId, ty: &syn::Type) -> Option<TypeRef> {
        let read = self.read_part(module, ty)?;
        if read.wrappers.starts_with(&[Wrapper::Option, Wrapper::Option]) {
            return Some(read);
        }
        let help = "write `Option<Option<T>>`, or remove `with`";
        self.refuse(module, ty.span(), "this serializer needs two `Option`s", Some(help.into()))
    }

    /// Returns the `Option`s and `Maybe`s around a type that isn't parsed, outermost first.
    pub(crate) fn optional_layers(&mut self, module: ModuleId, ty: &syn::Type) -> Vec<Wrapper> {
        self.layers_within(module, ty, &BTreeMap::new(), 0)
    }

    /// Returns the optional layers of a type inside `depth` aliases. `bound` has the layers of the
    /// innermost alias's type arguments, by parameter name.
    fn layers_within(
        &mut self,
        module: ModuleId,
        ty: &syn::Type,
        bound: &BTreeMap<String, Vec<Wrapper>>,
        depth: usize,
    ) -> Vec<Wrapper> {
        let syn::Type::Path(syn::TypePath { path, .. }) = ty else { return Vec::new() };
        if let Some(layers) = path.get_ident().and_then(|name| bound.get(&name.to_string())) {
            return layers.clone();
        }

        let segments = segments_of(path);
        let is_direct =
            depth == 0 && is_runtime_maybe(self.modules.resolve(module, &segments).as_ref());
        let resolved = self.modules.resolve_across(module, &segments);
        let arguments = types_of(path);
        if let [inner] = arguments[..]
            && (is_runtime_maybe(resolved.as_ref()) || last_name(path) == "Option")
        {
            // Both have the same schema. Only a `Maybe` that is written out needs its serde options.
            let outer = if is_direct { Wrapper::Maybe } else { Wrapper::Option };
            return [vec![outer], self.layers_within(module, inner, bound, depth)].concat();
        }

        if let Some(Resolved::Item(id)) = resolved
            && let syn::Item::Type(alias) = &*self.modules.item(id)
            && depth < MAX_ALIASES
        {
            let names = alias.generics.type_params().map(|param| param.ident.to_string());
            let layers = arguments.iter().map(|ty| self.layers_within(module, ty, bound, depth));
            let bound = names.zip(layers).collect();
            return self.layers_within(id.0, &alias.ty, &bound, depth + 1);
        }
        Vec::new()
    }

    /// Reports a field with three states (absent, `null` and a value) whose serde options merge two
    /// of them.
    pub(crate) fn check_three_states(
        &mut self,
        ty: &TypeRef,
        serde: &SerdeAttributes,
        presence: Presence,
    ) {
        let (is_maybe, help) = match ty.wrappers[..] {
            [Wrapper::Maybe, ..] => (true, MAYBE),
            [Wrapper::Option, Wrapper::Option, ..] => (false, PATCH),
            _ => return,
        };
        if serde.flatten.is_some() {
            // A flattened field has no key that could be absent, so this rejects a `Maybe`.
            self.check_maybe(ty.clone(), 0);
            return;
        }

        let is_read = serde.skip_deserializing.is_none();
        let has_deserializer = serde.deserializer.is_some();
        let tells_null_from_absent = has_deserializer || (is_maybe && presence.has_default);
        let message = if is_read && !tells_null_from_absent {
            "`null` and an absent field are read as the same value"
        } else if is_read && !presence.has_default {
            "this field is rejected when it is absent"
        } else if !presence.is_skipped {
            "this field is written even when it is absent"
        } else {
            // The options are right, but a further `Option` inside would be a fourth state.
            let layers = if is_maybe { 1 } else { 2 };
            if ty.wrappers.get(layers) == Some(&Wrapper::Option) {
                let warning =
                    Diagnostic::warning("two values of this field are `null`", ty.span, "");
                self.modules.diagnostics.push(warning.with_help("remove the innermost `Option`"));
            }
            return;
        };

        // The other forms do work, with two states.
        let diagnostic = if is_maybe || (has_deserializer && !ty.is_declared) {
            Diagnostic::error(message, ty.span, "")
        } else {
            Diagnostic::warning(message, ty.span, "")
        };
        self.modules.diagnostics.push(diagnostic.with_help(help));
    }

    /// Checks that serde writes a field as `nullable = false` and `required` describe it.
    pub(crate) fn check_restrictions(
        &mut self,
        module: ModuleId,
        ty: &TypeRef,
        schema: &Schema,
        serde: &SerdeAttributes,
        presence: Presence,
    ) -> Option<()> {
        let Some(span) = schema.never_null.or(schema.required) else { return Some(()) };
        let is_single_option = matches!(ty.ty, Type::Option(_))
            && !matches!(ty.wrappers[..], [Wrapper::Maybe, ..] | [_, Wrapper::Option, ..]);
        let (message, help) = match (schema.never_null, schema.required) {
            _ if !is_single_option || serde.flatten.is_some() => {
                ("this applies only to a single `Option` that isn't flattened", "remove it")
            }
            (Some(_), Some(_)) => {
                ("this field can be neither absent nor `null`", "write the type without `Option`")
            }
            (Some(_), None) if !presence.is_skipped => (
                "`None` is written as `null`",
                "add `#[serde(default, skip_serializing_if = \"Option::is_none\")]`",
            ),
            (None, Some(_)) if presence.is_skipped && serde.skip_serializing.is_none() => {
                ("a required field can't be omitted", "remove `skip_serializing_if` or `required`")
            }
            _ => return Some(()),
        };
        self.refuse(module, span, message, Some(help.into()))
    }

    /// Reports the rules that would not compile on a `Maybe`.
    pub(crate) fn check_maybe_rules(&mut self, ty: &TypeRef, rules: &Rules) {
        for rule in &rules.all {
            if ty.is_maybe() && FEATURE_RULES.contains(&&*rule.name) {
                let message = format!("`{}` doesn't apply to a `Maybe` itself", rule.name);
                self.report(rule.span, message, &format!("write `inner({})`", rule.name));
            }
        }
    }
}

/// Whether a path resolves to `doudou_rt::Maybe`.
fn is_runtime_maybe(resolved: Option<&Resolved>) -> bool {
    matches!(resolved, Some(Resolved::Extern(full)) if *full == ["doudou_rt", "Maybe"])
}
