//! Error enums: the status, code and fields of each variant.

use syn::spanned::Spanned;
use syn::{Ident, Item};

use crate::diagnostics::Reporter;
use crate::model::{ErrorDef, ErrorVariant, Field, Fields, ident_text};
use crate::parse::attributes::serde::{self, On, SerdeAttributes};
use crate::parse::attributes::{self, Target, envelope, statuses};
use crate::parse::cfg;
use crate::parse::definitions::enums::{of_variant, variant_name};
use crate::parse::habits::Habit;
use crate::parse::inspect::{self, has, is_marked, last_name, name_span};
use crate::parse::modules::{ItemId, ModuleId, Resolved, segments_of};
use crate::parse::state::Types;
use crate::parse::types::externs::is_builtin;

impl Types<'_> {
    /// Reads the error type of a method. `Ok(None)` is the runtime's own error.
    pub(crate) fn read_error(
        &mut self,
        module: ModuleId,
        ty: &syn::Type,
    ) -> Result<Option<usize>, ()> {
        let errors_before = self.errors.len();
        let read = self.read_error_type(module, ty);
        self.finish_errors(errors_before);
        read
    }

    /// Reads all pending types, and then evaluates the defaults of the errors from `first` on.
    pub(super) fn finish_errors(&mut self, first: usize) {
        self.settle();
        for number in first..self.errors.len() {
            let mut variants = std::mem::take(&mut self.errors[number].variants);
            for variant in &mut variants {
                let fields = std::mem::take(&mut variant.fields);
                variant.fields = self.finished(Fields { fields, ..Fields::default() }).fields;
            }
            self.errors[number].variants = variants;
        }
    }

    fn read_error_type(&mut self, module: ModuleId, ty: &syn::Type) -> Result<Option<usize>, ()> {
        let syn::Type::Path(path) = ty else {
            let help = Habit::named("Error").cure;
            self.refuse::<()>(module, ty.span(), "this isn't an error type", Some(help.into()));
            return Err(());
        };
        let segments = segments_of(&path.path);
        match self.modules.resolve_across(module, &segments) {
            // Only the crate of an enum can implement `ProblemType` for it.
            Some(Resolved::Item(id))
                if self.modules.dependency(id.0).is_some_and(|local| !local.has_script)
                    && matches!(*self.modules.item(id), Item::Enum(_)) =>
            {
                let message = format!(
                    "the crate of `{}` doesn't generate its responses",
                    last_name(&path.path)
                );
                let help = "move the enum here, or give that crate a build script and a service that returns it";
                self.refuse(module, ty.span(), message, Some(help.into())).ok_or(())
            }
            Some(Resolved::Extern(full)) if full == ["doudou_rt", "Error"] => Ok(None),
            Some(Resolved::Item(id)) => match &*self.modules.item(id) {
                Item::Enum(item) if item.generics.params.is_empty() => {
                    let rust = self.reach(module, id, ty.span(), &item.ident).ok_or(())?;
                    Ok(Some(self.define_error(id, item, rust)))
                }
                Item::Type(alias)
                    if alias.generics.params.is_empty() && !self.aliases.contains(&id) =>
                {
                    self.read_error_alias(id, alias)
                }
                _ => self.not_an_error(module, &path.path),
            },
            _ if segments[0] == "Self" => self.not_an_error(module, &path.path),
            Some(Resolved::Extern(full)) if full.len() > 1 => {
                let name = full.join("::");
                let message =
                    format!("`{name}` is declared in another crate: its statuses are unknown");
                let help = if Habit::of_path(&name).is_some() {
                    Habit::named("Error").cure
                } else {
                    "write an enum here, with a `#[status]` on each variant and `#[from]` where it wraps"
                };
                self.refuse::<()>(module, ty.span(), message, Some(help.into()));
                Err(())
            }
            Some(Resolved::Extern(full)) if is_builtin(&full[0]) => {
                self.not_an_error(module, &path.path)
            }
            _ => {
                self.unknown::<()>(module, &path.path);
                Err(())
            }
        }
    }

    /// Reads the error type that an alias stands for.
    fn read_error_alias(&mut self, id: ItemId, alias: &syn::ItemType) -> Result<Option<usize>, ()> {
        if let Some(known) = self.known_errors.get(&id) {
            return Ok(Some(*known));
        }
        self.aliases.insert(id);
        let error = self.read_error_type(id.0, &alias.ty);
        self.aliases.remove(&id);
        if let Ok(Some(number)) = error {
            self.known_errors.insert(id, number);
        }
        error
    }

    fn not_an_error<T>(&mut self, module: ModuleId, path: &syn::Path) -> Result<T, ()> {
        let message = format!("`{}` isn't an enum of errors", last_name(path));
        let help = Habit::named("Error").cure;
        self.refuse::<()>(module, path.span(), message, Some(help.into()));
        Err(())
    }

    /// Reads an error enum unless it is known already, and returns its index in `errors`.
    pub(super) fn define_error(&mut self, id: ItemId, item: &syn::ItemEnum, rust: String) -> usize {
        if let Some(known) = self.known_errors.get(&id) {
            return *known;
        }
        let module = id.0;
        let number = self.errors.len();
        self.known_errors.insert(id, number);
        self.errors.push(ErrorDef {
            name: ident_text(&item.ident),
            rust,
            docs: inspect::docs(&item.attrs),
            span: self.modules.span(module, item.ident.span()),
            variants: Vec::new(),
            has_internal: false,
            causes: Vec::new(),
            has_others: false,
        });
        self.error_items.push(id);
        self.check_display(id, item);
        let container = self.read_serde(module, &item.attrs, On::Container);

        let was_in_signature = std::mem::replace(&mut self.in_signature, false);
        let variants: Vec<_> =
            item.variants.iter().filter(|variant| cfg::hold(&variant.attrs)).collect();
        for &variant in &variants {
            self.check_error_variant_attributes(module, variant);
            let status = variant.attrs.iter().find(|attribute| attribute.path().is_ident("status"));
            let Some(status) = status else {
                self.errors[number].has_internal = true;
                self.errors[number].causes.extend(cause(variant));
                self.check_internal_variant(module, variant);
                continue;
            };
            match self.read_error_variant(module, &item.ident, variant, status, &container) {
                Some(read) => self.errors[number].variants.push(read),
                // Treating the invalid variant as internal prevents follow-up errors.
                None => self.errors[number].has_internal = true,
            }
        }
        self.in_signature = was_in_signature;

        let error = &mut self.errors[number];
        error.has_others = variants.len() > error.variants.len() + error.causes.len();
        number
    }

    /// Reports doudou's attributes that are misplaced or misspelled. Others belong to derives.
    fn check_error_variant_attributes(&mut self, module: ModuleId, variant: &syn::Variant) {
        for attribute in &variant.attrs {
            if !is_error_attribute(attribute)
                && let Some(finding) = attributes::stray(attribute, Target::Variant)
            {
                self.modules.found(module, finding, Reporter::Build);
            }
        }
    }

    /// Reports the attributes that need a `#[status]` on a variant that has none.
    fn check_internal_variant(&mut self, module: ModuleId, variant: &syn::Variant) {
        if has(&variant.attrs, "from_problem") {
            let message = "`#[from_problem]` needs a status";
            let help = "add `#[status(400)]`";
            self.refuse::<()>(module, variant.ident.span(), message, Some(help.into()));
        }
        if has(&variant.attrs, "body") || variant.fields.iter().any(is_marked) {
            let message = "a variant without `#[status]` sends no body or headers of its own";
            let help = "give the variant a status: `#[status(500)]`";
            self.reject(module, variant.ident.span(), message, help);
        }
    }

    /// Reads a variant of the enum `error` that has the attribute `status`. Returns `None` after
    /// reporting an error.
    fn read_error_variant(
        &mut self,
        module: ModuleId,
        error: &Ident,
        variant: &syn::Variant,
        status: &syn::Attribute,
        container: &SerdeAttributes,
    ) -> Option<ErrorVariant> {
        self.check_single_status(module, &variant.attrs);
        let (status, envelope_code) = match envelope::split_code(status) {
            Ok(split) => split,
            Err(finding) => {
                self.modules.found(module, finding, Reporter::Build);
                return None;
            }
        };
        let variant = &self.without_idle_status(module, variant, &status);
        let statuses = self.read_statuses(module, variant, &status, statuses::ERRORS)?;

        let reply = self.read_reply_fields(module, &variant.fields, is_marked);
        let is_problem = !self.read_no_body(module, variant, &reply)
            && !variant.fields.iter().any(|field| has(&field.attrs, "body"));

        // The fields that aren't a header, the body or the status become members of the problem.
        let members: Vec<_> = variant
            .fields
            .iter()
            .filter(|field| cfg::hold(&field.attrs) && !is_marked(field))
            .collect();
        if !is_problem && let Some(field) = members.first() {
            let message = "this field would be lost: the variant declares its whole body";
            let help = "move it into the body's type, or mark it as a `#[header]`";
            return self.refuse(module, name_span(field), message, Some(help.into()));
        }
        let serde = self.read_serde(module, &variant.attrs, On::Variant);
        let fields = if members.is_empty() {
            Vec::new()
        } else if let syn::Fields::Unnamed(unnamed) = &variant.fields {
            self.refuse_unnamed_members(module, variant, unnamed);
            return None;
        } else {
            self.read_problem_members(module, &members, &of_variant(&serde, container))
        };

        Some(ErrorVariant {
            ident: variant.ident.to_string(),
            schema: format!("{error}{}", ident_text(&variant.ident)),
            span: self.modules.span(module, variant.ident.span()),
            code: variant_name(variant, &serde, container),
            envelope_code,
            status: statuses.first(),
            statuses,
            reply,
            is_problem,
            from_problem: has(&variant.attrs, "from_problem"),
            docs: inspect::docs(&variant.attrs),
            braces: !matches!(variant.fields, syn::Fields::Unit),
            fields,
        })
    }

    /// Reports a tuple variant with a field that would need a name in the problem details.
    fn refuse_unnamed_members(
        &mut self,
        module: ModuleId,
        variant: &syn::Variant,
        fields: &syn::FieldsUnnamed,
    ) {
        if cause(variant).is_some() {
            let message =
                format!("`{}` has a `#[status]`, so it can't wrap an error", variant.ident);
            let help = "remove the field, and implement `From` so that it returns this variant; or remove `#[status]` to keep the error internal";
            self.refuse::<()>(module, fields.span(), message, Some(help.into()));
        } else {
            let message = format!("the fields of `{}` have no names", variant.ident);
            let help = "name them: each becomes a member of the problem; or mark one as the `#[body]`; or remove `#[status]` to send a 500 without details";
            self.refuse::<()>(module, fields.span(), message, Some(help.into()));
        }
    }

    /// Reads the named fields of a variant that are sent as members of the problem details.
    fn read_problem_members(
        &mut self,
        module: ModuleId,
        members: &[&syn::Field],
        container: &SerdeAttributes,
    ) -> Vec<Field> {
        for member in members {
            self.check_problem_member_attributes(module, &member.attrs);
        }

        let fields = self.read_fields(module, members, container).fields;
        for field in &fields {
            if field.flatten {
                let message = "`flatten` isn't supported on the fields of an error";
                let help = "write the fields themselves, or a field that holds them";
                self.report(field.span, message, help);
            }
            if field.ty.is_maybe() || field.ty.never_null {
                let message = "a field of an error can't distinguish absent from `null`";
                self.report(field.span, message, "write a plain `Option`");
            }
        }
        fields
    }

    /// Rejects garde's rules, custom formats and `skip_deserializing` on a field of an error.
    fn check_problem_member_attributes(&mut self, module: ModuleId, attrs: &[syn::Attribute]) {
        self.reject_attributes(module, attrs, &["garde"]);

        let written = serde::read(attrs, On::Field, &mut Vec::new());
        if let Some(span) = written.custom_format().or(written.skip_deserializing) {
            let message = "this attribute isn't supported on the fields of an error";
            self.reject(module, span, message, "remove it, or move the field into a struct");
        }
    }
}

/// Returns the name of a variant and of its `#[from]` field, if it has one.
fn cause(variant: &syn::Variant) -> Option<(String, String)> {
    let mut fields = variant.fields.iter().filter(|field| cfg::hold(&field.attrs)).enumerate();
    let (index, field) =
        fields.find(|(_, field)| has(&field.attrs, "from") || has(&field.attrs, "from_any"))?;
    let member = field.ident.as_ref().map_or_else(|| index.to_string(), Ident::to_string);
    Some((variant.ident.to_string(), member))
}

/// Whether the attribute belongs to `thiserror`.
fn is_error_attribute(attribute: &syn::Attribute) -> bool {
    ["error", "from", "source", "backtrace"].iter().any(|name| attribute.path().is_ident(name))
}
