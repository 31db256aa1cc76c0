//! Error enums: the status, code and fields of each variant.

use syn::spanned::Spanned;
use syn::{Ident, Item};

use crate::diagnostics::Reporter;
use crate::model::{ErrorDef, ErrorVariant, Fields, ident_text};
use crate::parse::attributes::serde::{self, On, SerdeAttributes};
use crate::parse::attributes::{self, Target, envelope, statuses};
use crate::parse::cfg;
use crate::parse::definitions::enums::{of_variant, variant_name};
use crate::parse::finding::Finding;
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
        let known = self.errors.len();
        let read = self.read_error_type(module, ty);
        self.settle();
        for number in known..self.errors.len() {
            let mut variants = std::mem::take(&mut self.errors[number].variants);
            for variant in &mut variants {
                let fields = std::mem::take(&mut variant.fields);
                variant.fields = self.finished(Fields { fields, ..Fields::default() }).fields;
            }
            self.errors[number].variants = variants;
        }
        read
    }

    fn read_error_type(&mut self, module: ModuleId, ty: &syn::Type) -> Result<Option<usize>, ()> {
        let syn::Type::Path(path) = ty else {
            self.refuse::<()>(
                module,
                ty.span(),
                "this isn't an error type",
                Some(Habit::named("Error").cure.into()),
            );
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
                    if let Some(known) = self.known_errors.get(&id) {
                        return Ok(Some(*known));
                    }
                    self.aliases.insert(id);
                    let error = self.read_error_type(id.0, &alias.ty);
                    self.aliases.remove(&id);
                    self.known_errors.extend(error?.map(|number| (id, number)));
                    error
                }
                _ => self.not_an_error(module, &path.path),
            },
            _ if segments[0] == "Self" => self.not_an_error(module, &path.path),
            Some(Resolved::Extern(full)) if full.len() > 1 => {
                let message = format!(
                    "`{}` is declared in another crate: its statuses are unknown",
                    full.join("::")
                );
                let help = "write an enum here, with a `#[status]` on each variant and `#[from]` where it wraps";
                let help =
                    Habit::of_path(&full.join("::")).map_or(help, |_| Habit::named("Error").cure);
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

    fn not_an_error<T>(&mut self, module: ModuleId, path: &syn::Path) -> Result<T, ()> {
        let message = format!("`{}` isn't an enum of errors", last_name(path));
        let help = Habit::named("Error").cure;
        self.refuse::<()>(module, path.span(), message, Some(help.into()));
        Err(())
    }

    fn define_error(&mut self, id: ItemId, item: &syn::ItemEnum, rust: String) -> usize {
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
        let previous = std::mem::replace(&mut self.in_signature, false);
        for variant in item.variants.iter().filter(|variant| cfg::hold(&variant.attrs)) {
            for attribute in &variant.attrs {
                // Other attributes belong to derives. Report only misspellings of ours.
                if let Some(finding) = attributes::stray(attribute, Target::Variant)
                    .filter(|_| !is_error_attribute(attribute))
                {
                    self.modules.found(module, finding, Reporter::Build);
                }
            }
            match variant.attrs.iter().find(|attribute| attribute.path().is_ident("status")) {
                None => {
                    self.errors[number].has_internal = true;
                    self.errors[number].causes.extend(cause(variant));
                    if has(&variant.attrs, "from_problem") {
                        let message = "`#[from_problem]` needs a status";
                        let help = "add `#[status(400)]`";
                        self.refuse::<()>(module, variant.ident.span(), message, Some(help.into()));
                    }
                    if has(&variant.attrs, "body") || variant.fields.iter().any(is_marked) {
                        let message =
                            "a variant without `#[status]` sends no body or headers of its own";
                        let help = "give the variant a status: `#[status(500)]`";
                        self.tolerate(module, variant.ident.span(), message, help);
                    }
                }
                Some(status) => {
                    if let Some(read) =
                        self.read_error_variant(module, &item.ident, variant, status, &container)
                    {
                        self.errors[number].variants.push(read);
                    } else {
                        // Treating the invalid variant as internal prevents follow-up errors.
                        self.errors[number].has_internal = true;
                    }
                }
            }
        }
        let error = &mut self.errors[number];
        let count = item.variants.iter().filter(|variant| cfg::hold(&variant.attrs)).count();
        error.has_others = count > error.variants.len() + error.causes.len();
        self.in_signature = previous;
        number
    }

    fn read_error_variant(
        &mut self,
        module: ModuleId,
        error: &Ident,
        variant: &syn::Variant,
        status: &syn::Attribute,
        container: &SerdeAttributes,
    ) -> Option<ErrorVariant> {
        self.check_single_status(module, &variant.attrs, "first");
        let (status, envelope_code) = &envelope::split_code(status)
            .map_err(|finding| self.modules.found(module, finding, Reporter::Build))
            .ok()?;
        let variant = &self.without_idle_status(module, variant, status);
        let statuses = self.read_statuses(module, variant, status, statuses::ERRORS)?;
        let reply = self.read_reply_fields(module, &variant.fields, is_marked);
        let is_problem = !self.read_no_body(module, variant, &reply)
            && !variant.fields.iter().any(|field| has(&field.attrs, "body"));
        let members =
            variant.fields.iter().filter(|field| cfg::hold(&field.attrs) && !is_marked(field));
        let named: Vec<_> = members.collect();
        if let Some(field) = named.first().filter(|_| !is_problem) {
            let message = "this field would be lost: the variant declares its whole body";
            let help = "move it into the body's type, or mark it as a `#[header]`";
            return self.refuse(module, name_span(field), message, Some(help.into()));
        }
        let serde = self.read_serde(module, &variant.attrs, On::Variant);
        let (braces, fields) = match &variant.fields {
            syn::Fields::Unit => (false, Vec::new()),
            _ if named.is_empty() => (true, Vec::new()),
            syn::Fields::Named(_) => {
                for field in &named {
                    self.reject_attributes(module, &field.attrs, &["garde"]);
                    let own = serde::read(&field.attrs, On::Field, &mut Vec::new());
                    if let Some(span) =
                        own.custom_format().or(own.skip_serializing).or(own.skip_deserializing)
                    {
                        let message = match own.skip_serializing {
                            Some(_) => "this attribute isn't supported on the fields of an error",
                            None => "this attribute has no effect on the fields of an error",
                        };
                        let finding = Finding::new(span, message, "")
                            .with_help("remove it, or move the field into a struct");
                        // The client can't create a variant with a field that is skipped.
                        let finding = if own.skips() { finding } else { finding.tolerated() };
                        self.modules.found(module, finding, Reporter::Build);
                    }
                }
                (true, self.read_fields(module, &named, &of_variant(&serde, container)).fields)
            }
            syn::Fields::Unnamed(unnamed) if cause(variant).is_some() => {
                let message =
                    format!("`{}` has a `#[status]`, so it can't wrap an error", variant.ident);
                let help = "remove the field, and implement `From` so that it returns this variant; or remove `#[status]` to keep the error internal";
                return self.refuse(module, unnamed.span(), message, Some(help.into()));
            }
            syn::Fields::Unnamed(unnamed) => {
                let message = format!("the fields of `{}` have no names", variant.ident);
                let help = "name them: each becomes a member of the problem; or mark one as the `#[body]`; or remove `#[status]` to send a 500 without details";
                return self.refuse(module, unnamed.span(), message, Some(help.into()));
            }
        };
        for field in &fields {
            if field.flatten {
                let help = "write the fields themselves, or a field that holds them";
                self.report(
                    field.span,
                    "`flatten` isn't supported on the fields of an error",
                    help,
                );
            }
            if field.ty.is_maybe() || field.ty.never_null {
                let message = "a field of an error can't distinguish absent from `null`";
                self.report(field.span, message, "write a plain `Option`");
            }
        }
        Some(ErrorVariant {
            ident: variant.ident.to_string(),
            schema: format!("{error}{}", ident_text(&variant.ident)),
            span: self.modules.span(module, variant.ident.span()),
            code: variant_name(variant, &serde, container),
            envelope_code: envelope_code.clone(),
            status: statuses.first(),
            statuses,
            reply,
            is_problem,
            from_problem: has(&variant.attrs, "from_problem"),
            docs: inspect::docs(&variant.attrs),
            braces,
            fields,
        })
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
