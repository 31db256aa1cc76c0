//! Finds the columns of tables that a method would leak in its response, or erase with its request.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use doudou_text::keep::KEEP;
use doudou_text::secret::is_stored_secret;
use proc_macro2::TokenTree;
use syn::{Item, ItemStruct};

use crate::diagnostics::{Diagnostic, Span};
use crate::model::types::reachable;
use crate::model::{
    ErrorVariant, Field, Method, Service, Type, TypeId, TypeKind, TypeRef, ident_text,
};
use crate::parse::attributes::serde;
use crate::parse::inspect::{derives, name_span};
use crate::parse::state::Types;

/// A field of a table that is dangerous in an API.
struct Column {
    /// The struct that declares the field.
    owner: TypeId,
    name: String,
    span: Span,
}

/// A dangerous column, and the methods that send or take it.
struct ColumnUses<'m> {
    column: Column,
    methods: Vec<&'m Method>,
}

/// Returns the names of the settings in `#[dd(…)]` attributes.
fn dd_settings(attrs: &[syn::Attribute]) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for attribute in attrs.iter().filter(|attribute| attribute.path().is_ident("dd")) {
        let Ok(list) = attribute.meta.require_list() else { continue };
        for token in list.tokens.clone() {
            if let TokenTree::Ident(name) = token {
                names.insert(name.to_string());
            }
        }
    }
    names
}

/// Whether `Db::update` writes a field with these settings.
fn is_updated(settings: &BTreeSet<String>) -> bool {
    let never_updated = ["skip", "pk", "auto", "generated", "on_update", "deleted", "tenant"];
    // Beside `live`, the default value of the field's type may mark the row as deleted.
    settings.contains("live") || !never_updated.iter().any(|name| settings.contains(*name))
}

impl Types<'_> {
    /// Reports the methods that send a secret column, or take a row without one of its columns.
    pub(super) fn check_rows(&mut self, service: &Service) {
        let leaks = self.leaks(service);
        let erasures = self.erasures(service);

        self.refuse_uses(&leaks, "return another struct without this field", |method, column| {
            format!("`{method}` sends `{column}`, which looks like a stored secret")
        });
        self.refuse_uses(&erasures, "take another struct, and call `db.patch`", |method, column| {
            format!("`{method}` takes a row without `{column}`, so storing it would erase that column")
        });
    }

    /// Pairs each secret column with the methods whose result or errors contain it.
    fn leaks<'m>(&self, service: &'m Service) -> Vec<ColumnUses<'m>> {
        let secrets = self.secret_columns();
        if secrets.is_empty() {
            return Vec::new();
        }

        let mut senders: Vec<Vec<&Method>> = vec![Vec::new(); self.defs.len()];
        for method in &service.methods {
            let mut sent: Vec<&TypeRef> = Vec::new();
            if let Some(error) = method.error {
                let fields = self.errors[error].variants.iter().flat_map(ErrorVariant::all_fields);
                sent.extend(fields.filter(|field| !field.write_only).map(|field| &field.ty));
            }
            sent.extend(&method.output);
            sent.extend(&service.error_format);

            for type_ref in sent {
                type_ref.ty.each_named(&mut |id| senders[id.0].push(method));
            }
        }
        self.find_uses(secrets, &senders, |field| field.write_only)
    }

    /// Pairs each hidden column with the methods whose parameters contain its row.
    fn erasures<'m>(&self, service: &'m Service) -> Vec<ColumnUses<'m>> {
        let hidden = self.hidden_columns();
        if hidden.is_empty() {
            return Vec::new();
        }

        let mut takers: Vec<Vec<&Method>> = vec![Vec::new(); self.defs.len()];
        for method in &service.methods {
            for param in &method.params {
                param.ty.ty.each_named(&mut |id| takers[id.0].push(method));
            }
        }
        self.find_uses(hidden, &takers, |field| field.read_only)
    }

    /// Returns the declaration of a type if it is a struct with one of these derives.
    fn struct_deriving(&self, id: TypeId, names: &[&str]) -> Option<ItemStruct> {
        match &*self.modules.item(self.origins[id.0].item) {
            Item::Struct(item) if derives(&item.attrs).any(|derive| names.contains(&&*derive)) => {
                Some(item.clone())
            }
            _ => None,
        }
    }

    /// Lists the secrets of rows. Other types, such as a login's result, are written in order to be
    /// sent.
    fn secret_columns(&self) -> Vec<Column> {
        let is_row = |id: &TypeId| self.struct_deriving(*id, &["Table", "FromRow"]).is_some();
        let rows: Vec<_> =
            (0..self.defs.len()).map(TypeId).filter(is_row).map(Type::Named).collect();

        let mut found = Vec::new();
        for owner in reachable(rows.iter(), &self.defs) {
            for field in self.defs[owner.0].kind.fields() {
                let has_secret_name =
                    is_stored_secret(&field.name) || is_stored_secret(&field.wire);
                if !field.write_only && has_secret_name && self.can_hold_secret(&field.ty.ty) {
                    found.push(Column { owner, name: field.name.clone(), span: field.span });
                }
            }
        }
        found
    }

    /// Whether a value can be a secret itself, unlike the flag `has_password`.
    fn can_hold_secret(&self, ty: &Type) -> bool {
        match ty.without_option() {
            Type::Bool | Type::Integer(_) | Type::Float(_) => false,
            Type::Named(id) => matches!(self.defs[id.0].kind, TypeKind::Newtype(..)),
            Type::Extern(ty) => !matches!(ty.format.as_deref(), Some("date" | "date-time")),
            _ => true,
        }
    }

    /// Whether a type derives `Table`, and has neither the setting `skip` nor `view`.
    fn is_writable_table(&self, id: TypeId) -> bool {
        let Some(item) = self.struct_deriving(id, &["Table"]) else { return false };
        let settings = dd_settings(&item.attrs);
        !settings.contains("skip") && !settings.contains("view")
    }

    /// Lists the columns that get a default when a caller sends back the row that it has received.
    /// The structs that a table embeds are searched too.
    fn hidden_columns(&self) -> Vec<Column> {
        let all_types = (0..self.defs.len()).map(TypeId);
        let mut pending: Vec<_> = all_types.filter(|id| self.is_writable_table(*id)).collect();
        let mut seen = BTreeSet::new();
        let mut found = Vec::new();
        while let Some(owner) = pending.pop() {
            if !seen.insert(owner) {
                continue;
            }
            let (module, _) = self.origins[owner.0].item;
            let item = self.modules.item(self.origins[owner.0].item);
            let Item::Struct(item) = &*item else { continue };
            let model_fields = self.defs[owner.0].kind.fields();
            let by_name: HashMap<_, _> =
                model_fields.into_iter().map(|field| (&field.name, field)).collect();

            // The syntax is read, because the model lacks the fields that serde skips entirely.
            for declared in &item.fields {
                let name = declared.ident.as_ref().map_or_default(ident_text);
                let settings = dd_settings(&declared.attrs);
                let field = by_name.get(&name);
                let serde = serde::read(&declared.attrs, serde::On::Field, &mut Vec::new());

                let gets_default = serde.skip_deserializing.is_some()
                    || field.is_some_and(|field| field.write_only && !field.required);
                if gets_default {
                    if is_updated(&settings) {
                        let span = self.modules.span(module, name_span(declared));
                        found.push(Column { owner, name, span });
                    }
                } else if settings.contains("embed")
                    && let Some(field) = field
                {
                    field.ty.ty.each_named(&mut |id| pending.push(id));
                }
            }
        }
        found
    }

    /// Pairs each column with the methods that use its struct at any depth, except through a field
    /// that `is_skipped`. Columns and methods are returned in source order.
    ///
    /// `direct_users` has, for each type, the methods that use it directly.
    fn find_uses<'m>(
        &self,
        columns: Vec<Column>,
        direct_users: &[Vec<&'m Method>],
        is_skipped: fn(&Field) -> bool,
    ) -> Vec<ColumnUses<'m>> {
        // For each type, the types whose bodies contain it.
        let mut containers: Vec<Vec<TypeId>> = vec![Vec::new(); self.defs.len()];
        for outer in (0..self.defs.len()).map(TypeId) {
            for part in self.parts_of(outer, is_skipped) {
                part.each_named(&mut |id| containers[id.0].push(outer));
            }
        }

        // A generic type is reached once for each instantiation, so columns are merged by span.
        let mut by_span: BTreeMap<Span, ColumnUses<'m>> = BTreeMap::new();
        for column in columns {
            let mut pending = vec![column.owner];
            let mut seen = BTreeSet::from([column.owner]);
            let uses = by_span
                .entry(column.span)
                .or_insert_with(|| ColumnUses { column, methods: Vec::new() });
            while let Some(id) = pending.pop() {
                uses.methods.extend(&direct_users[id.0]);
                for &outer in &containers[id.0] {
                    if seen.insert(outer) {
                        pending.push(outer);
                    }
                }
            }
        }

        for uses in by_span.values_mut() {
            uses.methods.sort_by_key(|method| method.span);
            uses.methods.dedup_by_key(|method| method.span);
        }
        by_span.into_values().collect()
    }

    /// Reports each use of a column, unless a comment on the field or the method covers it.
    /// `message` gets the names of the method and of the column.
    fn refuse_uses(
        &mut self,
        uses: &[ColumnUses<'_>],
        advice: &str,
        message: fn(&str, &str) -> String,
    ) {
        for ColumnUses { column, methods } in uses {
            let full_name = format!("{}.{}", self.origins[column.owner.0].name, column.name);
            for method in methods {
                // A comment for several methods must name each, so that it can't hide a later one.
                let is_kept =
                    self.modules.sources.keep_comments(column.span).iter().any(|comment| {
                        comment.has("all")
                            || comment.has(&method.name)
                            || (comment.is_bare() && methods.len() == 1)
                    });
                if is_kept {
                    continue;
                }

                let help = format!(
                    "{advice}. If the field is harmless in every method, write `{KEEP} all` above it"
                );
                let error = Diagnostic::error(message(&method.name, &full_name), method.span, "")
                    .about(&column.name)
                    .with_secondary(column.span, "the field")
                    .with_help(help);
                self.modules.diagnostics.push(error.unless_kept());
            }
        }
    }
}
