//! Finds the columns of tables that a method would leak in its response, or erase with its request.

use std::collections::{BTreeSet, HashMap};

use doudou_text::keep::KEEP;
use doudou_text::secret::is_stored_secret;
use proc_macro2::TokenTree;
use syn::{Item, ItemStruct};

use crate::diagnostics::Span;
use crate::model::types::reachable;
use crate::model::{ErrorVariant, Field, Method, Service, Type, TypeId, TypeKind, ident_text};
use crate::parse::attributes::serde;
use crate::parse::inspect::{derives, name_span};
use crate::parse::state::Types;

/// A field of a table that is dangerous in an API.
struct Column {
    owner: TypeId,
    name: String,
    span: Span,
}

/// Returns the names of the settings in `#[dd(…)]` attributes.
fn settings(attrs: &[syn::Attribute]) -> BTreeSet<String> {
    let lists = attrs.iter().filter(|attribute| attribute.path().is_ident("dd"));
    let tokens = lists
        .filter_map(|attribute| attribute.meta.require_list().ok())
        .flat_map(|list| list.tokens.clone());
    tokens
        .filter(|token| matches!(token, TokenTree::Ident(_)))
        .map(|token| token.to_string())
        .collect()
}

/// Whether `Db::update` writes a field with these settings.
fn is_updated(settings: &BTreeSet<String>) -> bool {
    let spared = ["skip", "pk", "auto", "generated", "on_update", "deleted", "tenant"];
    // Beside `live`, the default value of the field's type may mark the row as deleted.
    settings.contains("live") || !spared.iter().any(|name| settings.contains(*name))
}

impl Types<'_> {
    pub(super) fn check_rows(&mut self, service: &Service) {
        let sent = service.methods.iter().flat_map(|method| {
            let variants = method.error.iter().flat_map(|error| &self.errors[*error].variants);
            let members =
                variants.flat_map(ErrorVariant::all_fields).filter(|field| !field.write_only);
            let roots =
                members.map(|field| &field.ty).chain(&method.output).chain(&service.error_format);
            roots.map(move |root| (method, &root.ty))
        });
        let leaks = self.uses(self.secrets(), sent, |field| field.write_only);
        let taken = service.methods.iter();
        let taken =
            taken.flat_map(|method| method.params.iter().map(move |param| (method, &param.ty.ty)));
        let erasures = self.uses(self.hidden_columns(), taken, |field| field.read_only);
        self.refuse_uses(&leaks, "return another struct without this field", |method, column| {
            format!("`{method}` sends `{column}`, which looks like a stored secret")
        });
        self.refuse_uses(&erasures, "take another struct, and call `db.patch`", |method, column| {
            format!("`{method}` takes a row without `{column}`, so storing it would erase that column")
        });
    }

    /// Returns the struct of a type if it has one of these derives.
    fn deriving(&self, id: TypeId, names: &[&str]) -> Option<ItemStruct> {
        match &*self.modules.item(self.origins[id.0].item) {
            Item::Struct(item) if derives(&item.attrs).any(|derive| names.contains(&&*derive)) => {
                Some(item.clone())
            }
            _ => None,
        }
    }

    /// Lists the secrets of rows. Other types, such as a login's result, are written in order to be
    /// sent.
    fn secrets(&self) -> Vec<Column> {
        let is_row = |id: &TypeId| self.deriving(*id, &["Table", "FromRow"]).is_some();
        let rows: Vec<_> =
            (0..self.defs.len()).map(TypeId).filter(is_row).map(Type::Named).collect();
        let mut found = Vec::new();
        for owner in reachable(rows.iter(), &self.defs) {
            for Field { name, wire, span, ty, write_only, .. } in self.defs[owner.0].kind.fields() {
                let is_secret = is_stored_secret(name) || is_stored_secret(wire);
                if !write_only && is_secret && self.can_hold_secret(&ty.ty) {
                    found.push(Column { owner, name: name.clone(), span: *span });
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

    /// Lists the columns that get a default when a caller sends back the row that it has received.
    fn hidden_columns(&self) -> Vec<Column> {
        let is_table = |id: &TypeId| {
            let own = self.deriving(*id, &["Table"]).map(|item| settings(&item.attrs));
            own.is_some_and(|own| !own.contains("skip") && !own.contains("view"))
        };
        let mut pending: Vec<_> = (0..self.defs.len()).map(TypeId).filter(is_table).collect();
        let mut seen = BTreeSet::new();
        let mut found = Vec::new();
        while let Some(owner) = pending.pop() {
            let (module, _) = self.origins[owner.0].item;
            let item = self.modules.item(self.origins[owner.0].item);
            let (Item::Struct(item), true) = (&*item, seen.insert(owner)) else { continue };
            let fields = self.defs[owner.0].kind.fields().into_iter();
            let fields: HashMap<_, _> = fields.map(|field| (&field.name, field)).collect();
            for written in &item.fields {
                let name = written.ident.as_ref().map(ident_text).unwrap_or_default();
                let own = settings(&written.attrs);
                let field = fields.get(&name);
                let serde = serde::read(&written.attrs, serde::On::Field, &mut Vec::new());
                if serde.skip_deserializing.is_some()
                    || field.is_some_and(|field| field.write_only && !field.required)
                {
                    let span = self.modules.span(module, name_span(written));
                    found.extend(is_updated(&own).then_some(Column { owner, name, span }));
                } else if let Some(field) = field.filter(|_| own.contains("embed")) {
                    field.ty.ty.each_named(&mut |id| pending.push(id));
                }
            }
        }
        found
    }

    /// Pairs each column with the methods whose `roots` contain it, outside of skipped fields.
    fn uses<'m: 't, 't>(
        &self,
        columns: Vec<Column>,
        roots: impl Iterator<Item = (&'m Method, &'t Type)>,
        is_skipped: fn(&Field) -> bool,
    ) -> Vec<(Column, Vec<&'m Method>)> {
        if columns.is_empty() {
            return Vec::new();
        }
        let mut users = vec![Vec::new(); self.defs.len()];
        roots.for_each(|(method, ty)| ty.each_named(&mut |id| users[id.0].push(method)));
        let mut containers = vec![Vec::new(); self.defs.len()];
        for outer in (0..self.defs.len()).map(TypeId) {
            for part in self.parts_of(outer, is_skipped) {
                part.each_named(&mut |id| containers[id.0].push(outer));
            }
        }
        let with_methods = |column: Column| {
            let mut methods = Vec::<&Method>::new();
            let mut pending = vec![column.owner];
            let mut seen = BTreeSet::from([column.owner]);
            while let Some(id) = pending.pop() {
                methods.extend(&users[id.0]);
                pending.extend(containers[id.0].iter().filter(|outer| seen.insert(**outer)));
            }
            (column, methods)
        };
        let mut found: Vec<_> = columns.into_iter().map(with_methods).collect();
        // A generic type is reached once for each instantiation.
        found.sort_by_key(|(column, _)| column.span);
        found.dedup_by(|(column, methods), (first, all)| {
            all.extend(methods.iter().filter(|_| column.span == first.span));
            column.span == first.span
        });
        for (_, methods) in &mut found {
            methods.sort_by_key(|method| method.span);
            methods.dedup_by_key(|method| method.span);
        }
        found
    }

    /// Reports each use of a column, unless a comment on the field or the method covers it.
    fn refuse_uses(
        &mut self,
        uses: &[(Column, Vec<&Method>)],
        cure: &str,
        message: fn(&str, &str) -> String,
    ) {
        for (Column { owner, name, span }, methods) in uses {
            let column = format!("{}.{name}", self.origins[owner.0].name);
            for method in methods {
                // A comment for several methods must name each, so that it can't hide a later one.
                let is_kept = self.modules.sources.keep_comments(*span).iter().any(|comment| {
                    comment.has("all")
                        || comment.has(&method.name)
                        || comment.is_bare() && methods.len() == 1
                });
                if !is_kept {
                    let help = format!(
                        "{cure}. If the field is harmless in every method, write `{KEEP} all` above it"
                    );
                    let found =
                        self.refusal(message(&method.name, &column), method.span).about(name);
                    self.push_unless_kept(found.with_secondary(*span, "the field").with_help(help));
                }
            }
        }
    }
}
