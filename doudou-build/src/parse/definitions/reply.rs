//! Result structs and enums, and the `#[header]` and `#[body]` fields that errors share with them.

use syn::spanned::Spanned;
use syn::{Attribute, Item};

use crate::diagnostics::Reporter;
use crate::model::{
    BodyFormat, Field, Reply, ReplyVariant, Rules, Type, TypeKind, TypeRef, ident_text, is_bytes,
    kebab,
};
use crate::parse::attributes::body;
use crate::parse::attributes::statuses;
use crate::parse::finding::Finding;
use crate::parse::inspect::{self, derives, has, name_span};
use crate::parse::modules::ModuleId;
use crate::parse::state::{Deferred, Types};
use crate::parse::{attributes, cfg};

impl Types<'_> {
    pub(crate) fn read_reply(&mut self, module: ModuleId, item: &Item) -> Option<TypeKind> {
        let reply = match item {
            Item::Struct(item) => {
                self.check_visibility(module, &item.fields);
                self.read_reply_fields(module, &item.fields, |_| true)
            }
            Item::Enum(item) => {
                if !derives(&item.attrs).any(|derive| derive == "Schema") {
                    let message = "a result enum needs a derive that allows `#[status]`";
                    let help = "add `#[derive(doudou_rt::Schema)]`";
                    self.refuse::<()>(module, item.ident.span(), message, Some(help.into()));
                }
                let variants = item.variants.iter().filter(|variant| cfg::hold(&variant.attrs));
                let variants =
                    variants.filter_map(|variant| self.read_reply_variant(module, variant));
                Reply { variants: variants.collect(), ..Reply::default() }
            }
            _ => return None,
        };
        Some(TypeKind::Reply(Box::new(reply)))
    }

    fn check_visibility(&mut self, module: ModuleId, fields: &syn::Fields) {
        let private = fields.iter().filter(|field| matches!(field.vis, syn::Visibility::Inherited));
        for field in private.filter(|field| cfg::hold(&field.attrs)) {
            let (name, help) = match &field.ident {
                Some(ident) => (format!("`{ident}`"), format!("write `pub {ident}`")),
                None => ("this field".to_owned(), "write `pub` before its type".to_owned()),
            };
            let message = format!("{name} is private: the server can't read it");
            self.refuse::<()>(module, name_span(field), message, Some(help));
        }
    }

    fn read_reply_variant(
        &mut self,
        module: ModuleId,
        variant: &syn::Variant,
    ) -> Option<ReplyVariant> {
        let Some(attribute) = self.single_attribute(module, &variant.attrs, "status") else {
            let message = format!("`{}` has no `#[status]`, unlike other variants", variant.ident);
            let help = "give each variant of a result a status: `#[status(200)]`";
            return self.refuse(module, variant.ident.span(), message, Some(help.into()));
        };
        self.reject_attributes(
            module,
            &variant.attrs,
            &["schema", "header", "example", "from_problem"],
        );
        let statuses = self.read_statuses(module, variant, attribute, statuses::RESULTS)?;
        let reply = self.read_reply_fields(module, &variant.fields, |_| true);
        self.read_no_body(module, variant, &reply);
        Some(ReplyVariant {
            ident: variant.ident.to_string(),
            span: self.modules.span(module, variant.ident.span()),
            docs: inspect::docs(&variant.attrs),
            statuses,
            reply,
        })
    }

    /// Returns whether a variant has `#[body(none)]`.
    pub(crate) fn read_no_body(
        &mut self,
        module: ModuleId,
        variant: &syn::Variant,
        reply: &Reply,
    ) -> bool {
        let Some(attribute) = self.single_attribute(module, &variant.attrs, "body") else {
            return false;
        };
        let (message, help) = match attribute.parse_args::<syn::Ident>() {
            Ok(word) if word == "none" && reply.body.is_none() => return true,
            Ok(word) if word == "none" => {
                ("this variant has a body field", "remove `#[body(none)]`")
            }
            _ => (
                "on a variant, `#[body]` takes only `none`",
                "put it on the field that is the body",
            ),
        };
        self.refuse::<()>(module, attribute.span(), message, Some(help.into()));
        false
    }

    /// Returns the attribute with this name, and reports a second one.
    pub(crate) fn single_attribute<'a>(
        &mut self,
        module: ModuleId,
        attrs: &'a [Attribute],
        name: &str,
    ) -> Option<&'a Attribute> {
        let mut all = attrs.iter().filter(|attribute| attribute.path().is_ident(name));
        let first = all.next();
        if let Some(second) = all.next() {
            self.refuse::<()>(module, second.span(), "this is given twice", None);
        }
        first
    }

    /// Reads the selected fields. One without an attribute is the body.
    pub(crate) fn read_reply_fields(
        &mut self,
        module: ModuleId,
        fields: &syn::Fields,
        is_selected: fn(&syn::Field) -> bool,
    ) -> Reply {
        let mut reply = Reply::default();
        let fields = fields.iter().filter(|field| cfg::hold(&field.attrs)).enumerate();
        for (index, field) in fields.filter(|(_, field)| is_selected(field)) {
            let ident = field.ident.as_ref().map_or_else(|| index.to_string(), ToString::to_string);
            self.reject_attributes(module, &field.attrs, &["schema", "garde"]);
            let header = field.attrs.iter().find(|attribute| attribute.path().is_ident("header"));
            let read = if has(&field.attrs, "status") {
                self.reject_attributes(module, &field.attrs, &["header", "body", "example"]);
                reply.status_field = Some(ident);
                Ok(())
            } else if let Some(attribute) = header {
                self.add_header(module, field, ident, attribute, &mut reply)
            } else {
                self.add_body(module, field, ident, &mut reply)
            };
            if let Err(finding) = read {
                self.modules.found(module, finding, Reporter::Build);
            }
        }
        reply
    }

    fn add_header(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
        ident: String,
        attribute: &Attribute,
        reply: &mut Reply,
    ) -> Result<(), Finding> {
        let wire = match attributes::wire_name(attribute)? {
            Some((name, _)) => name,
            None if field.ident.is_some() => kebab(&ident_text(&ident)),
            None => {
                let finding = Finding::over(attribute, "this header has no name", "");
                return Err(finding.with_help("write `#[header(\"location\")]`"));
            }
        };
        self.reject_attributes(module, &field.attrs, &["body"]);
        let Some(ty) = self.read_part(module, &field.ty) else { return Ok(()) };
        self.deferred.push(Deferred::Header(ty.ty.clone(), ty.span));
        reply.headers.push(Field { wire, ..self.plain_field(module, field, ident, ty) });
        Ok(())
    }

    fn add_body(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
        ident: String,
        reply: &mut Reply,
    ) -> Result<(), Finding> {
        if let Some(first) = &reply.body {
            let message =
                format!("`{}` and `{}` can't both be the body", first.name, ident_text(&ident));
            return Err(Finding::new(name_span(field), message, "a second one")
                .with_help("put both into one struct, or write `#[header(\"…\")]` on one"));
        }
        let attribute = field.attrs.iter().find(|attribute| attribute.path().is_ident("body"));
        let syntax = attribute.map(body::read).transpose()?;
        let ty = self.read_any(module, &field.ty).and_then(|ty| self.check_maybe(ty, 0));
        let Some(ty) = ty else { return Ok(()) };

        let kind = syntax.as_ref().map(|syntax| syntax.kind);
        reply.format = self.reply_body_format(field, kind, &ty)?;
        reply.declared_types = syntax.map_or_default(|syntax| syntax.media_types);
        reply.body = Some(self.plain_field(module, field, ident, ty));
        Ok(())
    }

    /// Returns the format of a body field, or an error if its type doesn't fit that format. `kind`
    /// comes from its `#[body(…)]`, if it has one.
    fn reply_body_format(
        &self,
        field: &syn::Field,
        kind: Option<&str>,
        ty: &TypeRef,
    ) -> Result<BodyFormat, Finding> {
        let error =
            |message: &str, help: &str| Err(Finding::over(&field.ty, message, "").with_help(help));
        match kind {
            Some("text") if ty.ty == Type::String && ty.wrappers.is_empty() => Ok(BodyFormat::Text),
            Some("text") => {
                error("a text body must be a `String`", "change the type, or remove `text`")
            }
            Some("bytes") if is_bytes(ty) && !matches!(ty.ty, Type::Option(_)) => {
                Ok(BodyFormat::Bytes)
            }
            Some("bytes") => error(
                "a binary body must be `Vec<u8>` or `Bytes`",
                "change the type, or remove `bytes`",
            ),
            _ => {
                let format = BodyFormat::of(&ty.ty);
                if format == BodyFormat::Json
                    && let Some((message, help)) = self.nesting_error(&ty.ty)
                {
                    return error(&message, &help);
                }
                Ok(format)
            }
        }
    }

    /// Returns a field without rules, whose name on the wire is `ident`.
    pub(crate) fn plain_field(
        &mut self,
        module: ModuleId,
        field: &syn::Field,
        ident: String,
        ty: TypeRef,
    ) -> Field {
        Field {
            name: ident_text(&ident),
            wire: ident_text(&ident),
            ident,
            docs: inspect::docs(&field.attrs),
            span: self.modules.span(module, name_span(field)),
            required: !matches!(ty.ty, Type::Option(_)),
            always_written: false,
            has_default: false,
            defaults_to_null: false,
            write_only: false,
            read_only: false,
            flatten: false,
            aliases: Vec::new(),
            default: None,
            example: self.read_example(module, &field.attrs),
            deprecated: inspect::is_deprecated(&field.attrs),
            rules: Rules::default(),
            ty,
        }
    }
}
