//! Parser for `#[status]` on the variants of results and errors, and on their fields.

use std::ops::RangeInclusive;

use syn::spanned::Spanned;
use syn::{Attribute, Item, LitStr, Meta};

use crate::diagnostics::Reporter;
use crate::model::Statuses;
use crate::parse::attributes;
use crate::parse::attributes::statuses::{ERRORS, SEVERAL_HELP};
use crate::parse::inspect::has;
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;
use crate::parse::traits::has_only_known_derives;

impl Types<'_> {
    /// Rejects a second `#[status]`.
    pub(crate) fn check_single_status(&mut self, module: ModuleId, attrs: &[Attribute]) {
        let mut statuses = attrs.iter().filter(|attribute| attribute.path().is_ident("status"));
        if let Some(second) = statuses.nth(1) {
            let help = format!("remove one, or {SEVERAL_HELP}");
            self.reject(module, second.span(), "only one `#[status]` can apply", help);
        }
    }

    /// Rejects a `#[status]` on a named field of an error whose status is a number, and removes it.
    pub(crate) fn without_idle_status(
        &mut self,
        module: ModuleId,
        variant: &syn::Variant,
        attribute: &Attribute,
    ) -> syn::Variant {
        let mut variant = variant.clone();
        let Ok(status) = attributes::status(attribute, ERRORS) else { return variant };
        for field in variant.fields.iter_mut().filter(|field| field.ident.is_some()) {
            for idle in field.attrs.extract_if(.., |attribute| attribute.path().is_ident("status"))
            {
                let message = format!("the status of `{}` is always {status}", variant.ident);
                let help = format!("remove this, or write `#[status(\"{}XX\")]`", status / 100);
                self.reject(module, idle.span(), message, help);
            }
        }
        variant
    }

    /// Reads a variant's status or class, and checks its `#[status]` field.
    pub(crate) fn read_statuses(
        &mut self,
        module: ModuleId,
        variant: &syn::Variant,
        attribute: &Attribute,
        allowed: RangeInclusive<u16>,
    ) -> Option<Statuses> {
        let classes = (2..=5).map(Statuses::Class).chain([Statuses::Default]);
        let classes: Vec<_> = classes.filter(|class| allowed.contains(&class.first())).collect();
        let text = attribute.parse_args::<LitStr>().map_or_default(|text| text.value());
        let class = classes.iter().find(|class| class.to_string().eq_ignore_ascii_case(&text));
        let statuses = match (class, attributes::status(attribute, allowed)) {
            (Some(class), _) => *class,
            (None, Ok(status)) => Statuses::Exact(status),
            (None, Err(mut finding)) => {
                let names: Vec<_> = classes.iter().map(|class| format!("`\"{class}\"`")).collect();
                let help = format!("for a class of statuses, write {}", names.join(" or "));
                finding.help.get_or_insert(help);
                self.modules.found(module, finding, Reporter::Build);
                return None;
            }
        };

        // A class needs exactly one field that holds the status. An exact status needs none.
        let status_fields: Vec<_> =
            variant.fields.iter().filter(|field| has(&field.attrs, "status")).collect();
        let (span, message, help) = match (class, &status_fields[..]) {
            (None, []) => return Some(statuses),
            (Some(_), [field]) if is_status_field(field) => return Some(statuses),
            (None, [field, ..]) => (
                field.span(),
                format!("the status of `{}` is always {statuses}", variant.ident),
                format!("remove the field, or write `#[status(\"{}XX\")]`", statuses.first() / 100),
            ),
            (Some(_), fields) => (
                fields.last().map_or_else(|| attribute.span(), Spanned::span),
                format!("`\"{statuses}\"` needs one `u16` field with the status"),
                "write the field as `#[status] status: u16`".to_owned(),
            ),
        };
        self.refuse(module, span, message, Some(help))
    }

    /// Rejects `#[status]` on a type or on the field of a struct, unless another derive may read it.
    pub(crate) fn reject_status(&mut self, module: ModuleId, item: &Item, attrs: &[Attribute]) {
        let mut misplaced: Vec<&Attribute> = attrs.iter().collect();
        if let Item::Struct(item) = item {
            misplaced.extend(item.fields.iter().flat_map(|field| &field.attrs));
        }
        misplaced.retain(|attribute| attribute.path().is_ident("status"));
        if misplaced.is_empty() || has_unknown_derive(attrs) {
            return;
        }

        let help = "put it on the method, or return an enum with a `#[status]` on each variant";
        for attribute in misplaced {
            self.reject(module, attribute.span(), "`#[status]` has no meaning here", help);
        }
    }
}

/// Whether a type has a derive whose effect is unknown. Its other attributes don't count.
fn has_unknown_derive(attrs: &[Attribute]) -> bool {
    let mut derives = attrs.iter().filter(|attribute| attribute.path().is_ident("derive"));
    derives.any(|derive| !has_only_known_derives(std::slice::from_ref(derive)))
}

/// Whether a field is a `u16` with a `#[status]` that has no arguments.
fn is_status_field(field: &syn::Field) -> bool {
    matches!(&field.ty, syn::Type::Path(ty) if ty.path.is_ident("u16"))
        && field
            .attrs
            .iter()
            .any(|attribute| matches!(&attribute.meta, Meta::Path(path) if path.is_ident("status")))
}
