//! Checks that a field keeps "absent" and `null` apart where its type or `#[schema]` says so.

use syn::spanned::Spanned;

use super::schema::Schema;
use crate::diagnostics::Diagnostic;
use crate::model::{Rules, Type, TypeRef, Wrapper};
use crate::parse::attributes::serde::SerdeAttributes;
use crate::parse::inspect::{last_name, types_of};
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

const MAYBE: &str = "write `#[serde(default, skip_serializing_if = \"Maybe::is_absent\")]`";
pub(crate) const PATCH: &str = "write `#[serde(default, with = \"doudou_rt::patch\", \
                     skip_serializing_if = \"Option::is_none\")]`";

/// The serde modules that read `null` as `Some(None)`.
pub(crate) const PATCH_MODULES: [&str; 2] = ["doudou_rt::patch", "serde_with::rust::double_option"];

/// The rules that garde implements behind a feature, and the runtime therefore not for `Maybe`.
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
    pub(crate) fn optional_layers(&mut self, module: ModuleId, mut ty: &syn::Type) -> Vec<Wrapper> {
        let mut layers = Vec::new();
        while let syn::Type::Path(path) = ty
            && let [inner] = types_of(&path.path)[..]
        {
            layers.push(match self.modules.resolve(module, &segments_of(&path.path)) {
                Some(Resolved::Extern(full)) if full == ["doudou_rt", "Maybe"] => Wrapper::Maybe,
                _ if last_name(&path.path) == "Option" => Wrapper::Option,
                _ => break,
            });
            ty = inner;
        }
        layers
    }

    /// Reports a field with three states whose serde options merge two of them.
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
            return drop(self.check_maybe(ty.clone(), 0));
        }
        let is_read = serde.skip_deserializing.is_none();
        let is_plain = serde.deserializer.is_none();
        let message = if is_read && is_plain && !(is_maybe && presence.has_default) {
            "`null` and an absent field are read as the same value"
        } else if is_read && !presence.has_default {
            "this field is rejected when it is absent"
        } else if !presence.is_skipped {
            "this field is written even when it is absent"
        } else {
            if ty.wrappers.get(if is_maybe { 1 } else { 2 }) == Some(&Wrapper::Option) {
                let warning =
                    Diagnostic::warning("two values of this field are `null`", ty.span, "");
                self.modules.diagnostics.push(warning.with_help("remove the innermost `Option`"));
            }
            return;
        };
        // The other forms do work, with two states.
        let is_error = is_maybe || (!is_plain && !ty.is_declared);
        let new = if is_error { Diagnostic::error } else { Diagnostic::warning };
        self.modules.diagnostics.push(new(message, ty.span, "").with_help(help));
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
        let is_option = matches!(ty.ty, Type::Option(_))
            && !matches!(ty.wrappers[..], [Wrapper::Maybe, ..] | [_, Wrapper::Option, ..]);
        let (message, help) = match (schema.never_null, schema.required) {
            _ if !is_option || serde.flatten.is_some() => {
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
