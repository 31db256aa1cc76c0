//! Finds the traits that declared types implement.

use std::collections::BTreeSet;

use syn::spanned::Spanned;
use syn::{Attribute, Ident, Item};

use super::cfg;
use super::inspect::{derive_paths, derives, last_name, types_of, words};
use super::modules::{ItemId, ModuleId, Resolved, segments_of};
use super::state::{Impls, Types, unreadable};
use crate::diagnostics::Diagnostic;
use crate::model::{Family, Type, TypeId, TypeRef, Wrapper, ident_text};

const SERDE: [&str; 2] = ["Serialize", "Deserialize"];

/// Common derives and attributes that implement neither serde's traits nor `Display`.
const UNRELATED: &str = "Clone Copy Debug Default Eq Hash Ord PartialEq PartialOrd Problem Schema \
                         Table Validate allow dd deprecated derive doc example garde serde";

impl Types<'_> {
    /// Returns the serde traits that a type's derive list omits and nothing else could supply.
    pub(super) fn missing_derives(&mut self, id: TypeId, attrs: &[Attribute]) -> Vec<&'static str> {
        if !self.are_traits_known(self.origins[id.0].item.0, attrs) {
            return Vec::new();
        }
        SERDE.into_iter().filter(|name| !self.may_implement(id, &[name])).collect()
    }

    /// Whether all of a type's traits are known, so that a missing one can be reported as an error.
    fn are_traits_known(&mut self, module: ModuleId, attrs: &[Attribute]) -> bool {
        has_only_known_derives(attrs)
            && (derives(attrs).next().is_some() || self.needs_visible_impls(module))
    }

    /// Whether the generated code is compiled, and all of the crate's implementations were found.
    fn needs_visible_impls(&mut self, module: ModuleId) -> bool {
        self.modules.compiles_output() && !self.impls(module).is_incomplete
    }

    /// Returns the name of a type's garde context if no `Default` was found for it, and whether it
    /// certainly has none.
    pub(super) fn context_without_default(&mut self, id: TypeId) -> Option<(String, bool)> {
        let owner = self.origins[id.0].item;
        let derived =
            super::attributes::garde::context(type_attributes(&self.modules.item(owner))?);
        let path =
            derived.or_else(|| self.modules.context_by_hand(owner.0, &self.origins[id.0].name))?;
        let name = last_name(&path);
        let Some(Resolved::Item(context)) = self.modules.resolve(owner.0, &segments_of(&path))
        else {
            return Some((name, false));
        };
        if self.item_may_implement(context, &name, &["Default"]) {
            return None;
        }
        let is_known = has_only_known_derives(type_attributes(&self.modules.item(context))?);
        Some((name, is_known && self.needs_visible_impls(context.0)))
    }

    /// Records a field that serde skips if it keeps the current type from being `Send`.
    pub(super) fn note_skipped(&mut self, module: ModuleId, field: &syn::Field) {
        if let Some(id) = self.current
            && cfg::hold(&field.attrs)
            && self.holds_rc(module, &field.ty)
            && !self.may_implement(id, &["Send"])
            && self.needs_visible_impls(module)
        {
            self.defs[id.0].skipped_rc = Some(self.modules.span(module, field.ty.span()));
        }
    }

    /// Whether a type is an `Rc`, or a standard container of one.
    fn holds_rc(&mut self, module: ModuleId, ty: &syn::Type) -> bool {
        let syn::Type::Path(ty) = ty else { return false };
        let Some(Resolved::Extern(path)) = self.modules.resolve(module, &segments_of(&ty.path))
        else {
            return false;
        };
        match path.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["std" | "alloc", "rc", _] => true,
            ["Option" | "Vec" | "Box"] | ["std", "cell" | "collections" | "sync", _] => {
                types_of(&ty.path).iter().any(|inner| self.holds_rc(module, inner))
            }
            _ => false,
        }
    }

    /// Rejects an error enum that certainly doesn't implement `Display`.
    pub(super) fn check_display(&mut self, id: ItemId, item: &syn::ItemEnum) {
        if item.variants.is_empty() || !self.are_traits_known(id.0, &item.attrs) {
            return;
        }
        let name = ident_text(&item.ident);
        let impls = self.impls(id.0);
        // Any manual implementation could be `Display` under another name.
        if !impls.macro_words.contains(&name)
            && impls.traits.range((id, String::new())..).next().is_none_or(|(of, _)| *of != id)
        {
            let message = format!("`{name}` needs `Display` for the detail of its responses");
            let help = "derive `thiserror::Error`, with `#[error(\"…\")]` on each variant";
            self.refuse::<()>(id.0, item.ident.span(), message, Some(help.into()));
        }
    }

    /// Returns, for each error enum, whether its module implements `From<Violations>` for it.
    pub(super) fn takes_violations(&mut self) -> Vec<bool> {
        let mut takers = BTreeSet::new();
        for module in self.error_items.iter().map(|error| error.0).collect::<BTreeSet<_>>() {
            for at in 0..self.modules.items(module).len() {
                let Item::Impl(item) = &*self.modules.item((module, at)) else { continue };
                let mut resolve = |ty: &syn::Type| match ty {
                    syn::Type::Path(ty) => self.modules.resolve(module, &segments_of(&ty.path)),
                    _ => None,
                };
                let from = item.trait_.as_ref().filter(|(path, _)| last_name(path) == "From");
                let source = from.and_then(|(path, _)| resolve(types_of(path).first()?));
                if matches!(source, Some(Resolved::Extern(path)) if path == ["doudou_rt", "Violations"])
                    && let Some(Resolved::Item(id)) = resolve(&item.self_ty)
                    && id.0 == module
                {
                    takers.insert(id);
                }
            }
        }
        self.error_items.iter().map(|error| takers.contains(error)).collect()
    }

    /// Returns the names of the derived traits, as they are before any `use … as …`.
    pub(super) fn derived_traits(&mut self, module: ModuleId, attrs: &[Attribute]) -> Vec<String> {
        let name = |path: &syn::Path| match self.modules.resolve(module, &segments_of(path)) {
            Some(Resolved::Extern(mut full)) => full.pop().unwrap_or_default(),
            _ => last_name(path),
        };
        derive_paths(attrs).iter().map(name).collect()
    }

    /// Whether a type's crate has an `impl Validate` for it.
    pub(super) fn validates_by_hand(&mut self, id: TypeId) -> bool {
        let item = self.origins[id.0].item;
        self.modules.is_validated_by_hand(item.0, &self.origins[id.0].name)
            || self.impls(item.0).traits.contains(&(item, "Validate".to_owned()))
    }

    /// Returns whether a type's wire format follows from serde's own derives, and reports it if not.
    pub(super) fn check_derives(&mut self, id: ItemId, ident: &Ident, attrs: &[Attribute]) -> bool {
        let name = ident_text(ident);
        let mut derived = self.derived_traits(id.0, attrs);
        derived.retain(|derive| SERDE.iter().any(|name| derive.starts_with(name)));
        let mut is_manual = self.modules.is_by_hand(id.0, &name);
        let was_refused = is_manual
            || !cfg::is_conditional(attrs)
                && derives(attrs).any(|derive| derive.ends_with("_repr"));
        for missing in SERDE.into_iter().filter(|name| !derived.iter().any(|derive| derive == name))
        {
            is_manual = is_manual || self.impls(id.0).traits.contains(&(id, missing.to_owned()));
        }
        let (cause, kind) = match derived.iter().find(|derive| !SERDE.contains(&derive.as_str())) {
            Some(derive) if derive.ends_with("_repr") => {
                (format!("derives `{derive}`"), Some("integer"))
            }
            Some(derive) if derive.ends_with("Display") || derive.ends_with("FromStr") => {
                (format!("derives `{derive}`"), Some("string"))
            }
            Some(derive) => (format!("derives `{derive}`"), None),
            None if is_manual => ("implements serde's traits by hand".to_owned(), None),
            None if derived.is_empty()
                && (!has_only_known_derives(attrs)
                    || self.impls(id.0).macro_words.contains(&name)) =>
            {
                ("doesn't derive serde's traits".to_owned(), None)
            }
            None => return true,
        };
        let (message, mut help) =
            unreadable(&name, &cause, &self.modules.path_to(id.0, &name), kind);
        if derived.is_empty() && !is_manual {
            help =
                format!("derive `Serialize` and `Deserialize`; if a macro implements them, {help}");
        }
        let error = Diagnostic::error(message, self.modules.span(id.0, ident.span()), "");
        self.modules.diagnostics.push(error.with_help(help).tolerated_if(!was_refused));
        false
    }

    /// Rejects a set item or map key that lacks the traits its collection needs.
    pub(super) fn check_element(&mut self, collection: &str, element: &TypeRef) -> Option<()> {
        let name = collection.rsplit("::").next().unwrap_or_default();
        let (needed, derive): (&[&str], _) = match name {
            "HashSet" | "HashMap" | "IndexSet" | "IndexMap" => {
                (&["Hash", "Eq"], "PartialEq, Eq, Hash")
            }
            "BTreeSet" | "BTreeMap" | "BinaryHeap" => (&["Ord"], "PartialEq, Eq, PartialOrd, Ord"),
            _ => return Some(()),
        };
        let mut ty = &element.ty;
        while let Type::Option(inner) | Type::List(inner, _) = ty {
            ty = inner;
        }
        let is_unordered = |name: &str| ["Value", "Number", "Map"].contains(&name);
        let is_incomparable =
            |wrapper: &Wrapper| wrapper.family().is_some_and(|family| family != Family::Comparable);
        let help = match ty {
            _ if element.wrappers.iter().any(is_incomparable) && self.modules.compiles_output() => {
                "use a `BTreeSet`, `BTreeMap` or `Vec` inside it".to_owned()
            }
            Type::Named(id) if !needed.iter().all(|name| self.may_implement(*id, &[name])) => {
                format!("add `#[derive({derive})]` to `{}`", self.origins[id.0].name)
            }
            Type::Float(_) => "use a `Vec`".to_owned(),
            Type::Extern(ty) if ty.built_in && needed == ["Ord"] && is_unordered(&ty.name) => {
                "use a `Vec`".to_owned()
            }
            _ => return Some(()),
        };
        let article = if name.starts_with("Index") { "an" } else { "a" };
        let message =
            format!("{article} `{name}` needs `{}` for this type", needed.join("` and `"));
        // Only deserializing needs the traits, and a server alone doesn't do that with a result.
        let may_compile = self.is_adapted || self.in_result && !self.options.client;
        let error = Diagnostic::error(message, element.span, "").with_help(help);
        self.modules.diagnostics.push(error.tolerated_if(may_compile));
        may_compile.then_some(())
    }

    /// Whether a type may implement one of the traits: by a derive, an `impl` or a macro.
    pub(super) fn may_implement(&mut self, id: TypeId, traits: &[&str]) -> bool {
        let item = self.origins[id.0].item;
        let name = self.origins[id.0].name.clone();
        self.item_may_implement(item, &name, traits)
    }

    fn item_may_implement(&mut self, id: ItemId, name: &str, traits: &[&str]) -> bool {
        let item = self.modules.item(id);
        let Some(attrs) = type_attributes(&item) else { return true };
        let attrs = attrs.iter().filter(|attribute| !attribute.path().is_ident("doc"));
        if attrs.flat_map(words).any(|word| traits.contains(&&*word)) {
            return true;
        }
        let impls = self.impls(id.0);
        impls.macro_words.contains(name)
            || traits.iter().any(|name| impls.traits.contains(&(id, (*name).to_owned())))
    }

    /// Returns the trait implementations of a module's crate. The first call loads all of that crate.
    fn impls(&mut self, module: ModuleId) -> &Impls {
        let modules = &mut self.modules;
        self.impls.entry(modules.root_of(module)).or_insert_with_key(|root| {
            let mut impls = Impls::default();
            for module in modules.load_crate(*root) {
                for at in 0..modules.items(module).len() {
                    match &*modules.item((module, at)) {
                        Item::Macro(item) => {
                            let name = last_name(&item.mac.path);
                            let words = words(&item.mac.tokens);
                            let has_files = name == "include" || words.contains("mod");
                            impls.is_incomplete |= has_files && !["include_service", "include_tables"].contains(&&*name);
                            impls.macro_words.extend(words);
                        }
                        Item::Fn(item) => {
                            let items = item.block.stmts.iter().filter(|statement| matches!(statement, syn::Stmt::Item(Item::Impl(_))));
                            impls.macro_words.extend(items.flat_map(words));
                        }
                        // `const _: () = { impl … };`
                        Item::Const(item) if item.ident == "_" => {
                            impls.macro_words.extend(words(&item.expr));
                        }
                        Item::Impl(item) => {
                            if let Some((path, _)) = &item.trait_
                                && let syn::Type::Path(ty) = &*item.self_ty
                                && let Some(Resolved::Item(id)) =
                                    modules.resolve(module, &segments_of(&ty.path))
                            {
                                impls.traits.insert((id, last_name(path)));
                                // The type or the trait may be written under another name.
                                let is_renamed = matches!(
                                    modules.resolve(module, &segments_of(path)),
                                    Some(Resolved::Extern(full)) if full.last() != Some(&last_name(path))
                                );
                                impls.is_incomplete |= is_renamed || matches!(*modules.item(id), Item::Type(_));
                            }
                        }
                        _ => {}
                    }
                }
            }
            impls
        })
    }
}

/// Returns the attributes of a struct or an enum.
fn type_attributes(item: &Item) -> Option<&[Attribute]> {
    match item {
        Item::Struct(item) => Some(&item.attrs),
        Item::Enum(item) => Some(&item.attrs),
        _ => None,
    }
}

/// Whether a type has no derive or attribute whose effect is unknown.
pub(super) fn has_only_known_derives(attrs: &[Attribute]) -> bool {
    let mut names = derives(attrs).chain(attrs.iter().map(|attribute| last_name(attribute.path())));
    let is_known = |name: String| UNRELATED.split(' ').chain(SERDE).any(|known| known == name);
    names.all(is_known)
}
