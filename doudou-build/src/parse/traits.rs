//! Finds the traits that declared types implement.

use std::collections::BTreeSet;

use syn::spanned::Spanned;
use syn::{Attribute, Ident, Item};

use super::cfg;
use super::inspect::{derive_paths, derives, last_name, types_of, words};
use super::modules::{ItemId, ModuleId, Modules, Resolved, segments_of};
use super::state::{Impls, Types, unreadable};
use crate::model::{Family, Type, TypeId, TypeRef, Wrapper, ident_text};

const SERDE: [&str; 2] = ["Serialize", "Deserialize"];

/// Common derives and attributes that implement neither serde's traits nor `Display`.
const UNRELATED: &str = "Clone Copy Debug Default Eq Hash Ord PartialEq PartialOrd Problem Schema \
                         Table Validate allow dd deprecated derive doc example garde serde";

/// The reason why a type's wire format doesn't follow from its declaration.
struct CustomFormat {
    /// The rest of a sentence that starts with the type's name.
    cause: String,
    /// The function of `ExternType` that describes the format, if that is known.
    kind: Option<&'static str>,
}

impl CustomFormat {
    /// Describes a derive such as `Serialize_repr`, which replaces one of serde's own.
    fn of_derive(derive: &str) -> Self {
        let kind = if derive.ends_with("_repr") {
            Some("integer")
        } else if derive.ends_with("Display") || derive.ends_with("FromStr") {
            Some("string")
        } else {
            None
        };
        Self { cause: format!("derives `{derive}`"), kind }
    }
}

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

    /// Returns the name of a type's garde context, if that certainly lacks `Default`.
    pub(super) fn context_without_default(&mut self, id: TypeId) -> Option<String> {
        let (module, _) = self.origins[id.0].item;
        let item = self.modules.item(self.origins[id.0].item);
        let path = match super::attributes::garde::context(type_attributes(&item)?) {
            Some(path) => path,
            None => self.modules.context_by_hand(module, &self.origins[id.0].name)?,
        };
        let name = last_name(&path);

        let Some(Resolved::Item(context_id)) = self.modules.resolve(module, &segments_of(&path))
        else {
            return None;
        };
        if self.item_may_implement(context_id, &name, &["Default"]) {
            return None;
        }

        let context = self.modules.item(context_id);
        let is_certain = has_only_known_derives(type_attributes(&context)?)
            && self.needs_visible_impls(context_id.0);
        if is_certain { Some(name) } else { None }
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
        // The pairs are sorted by type, so those of the enum start here.
        let first_impl = impls.traits.range((id, String::new())..).next();
        let has_manual_impl = first_impl.is_some_and(|(implementer, _)| *implementer == id);
        // Any manual implementation could be `Display` under another name.
        if has_manual_impl || impls.macro_words.contains(&name) {
            return;
        }

        let message = format!("`{name}` needs `Display` for the detail of its responses");
        let help = "derive `thiserror::Error`, with `#[error(\"…\")]` on each variant";
        self.refuse::<()>(id.0, item.ident.span(), message, Some(help.into()));
    }

    /// Returns, for each error enum, whether its module implements `From<Violations>` for it.
    pub(super) fn takes_violations(&mut self) -> Vec<bool> {
        let error_modules: BTreeSet<_> =
            self.error_items.iter().map(|(module, _)| *module).collect();
        let mut takers = BTreeSet::new();
        for module in error_modules {
            for index in 0..self.modules.items(module).len() {
                let Item::Impl(item) = &*self.modules.item((module, index)) else { continue };
                if is_from_violations(&mut self.modules, module, item)
                    && let Some(Resolved::Item(id)) =
                        resolve_type(&mut self.modules, module, &item.self_ty)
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
        let (module, _) = id;
        let name = ident_text(ident);
        // serde's own derives, and those that replace them, such as `Serialize_repr`.
        let mut derived = self.derived_traits(module, attrs);
        derived.retain(|derive| SERDE.iter().any(|prefix| derive.starts_with(prefix)));

        let has_impl_in_module = self.modules.is_by_hand(module, &name);
        let is_manual = has_impl_in_module || self.implements_underived_serde(id, &derived);
        let replacement = derived.iter().find(|derive| !SERDE.contains(&derive.as_str()));
        let format = if let Some(derive) = replacement {
            CustomFormat::of_derive(derive)
        } else if is_manual {
            CustomFormat { cause: "implements serde's traits by hand".to_owned(), kind: None }
        } else if derived.is_empty() && self.may_get_traits_from_macro(module, &name, attrs) {
            CustomFormat { cause: "doesn't derive serde's traits".to_owned(), kind: None }
        } else {
            return true;
        };

        let path = self.modules.path_to(module, &name);
        let (message, mut help) = unreadable(&name, &format.cause, &path, format.kind);
        if derived.is_empty() && !is_manual {
            help =
                format!("derive `Serialize` and `Deserialize`; if a macro implements them, {help}");
        }
        // These two certainly replace the format of the fields. Other code may keep it, and then
        // the document is right.
        let is_replaced = has_impl_in_module
            || (!cfg::is_conditional(attrs)
                && derives(attrs).any(|derive| derive.ends_with("_repr")));
        if is_replaced {
            self.reject(module, ident.span(), message, help);
        } else {
            self.warn(module, ident.span(), message, help);
        }
        false
    }

    /// Whether a type's crate has an `impl` of a serde trait that isn't among its `derived` traits.
    /// If both are derived, the crate isn't loaded.
    fn implements_underived_serde(&mut self, id: ItemId, derived: &[String]) -> bool {
        SERDE.into_iter().any(|name| {
            let is_derived = derived.iter().any(|derive| derive == name);
            !is_derived && self.impls(id.0).traits.contains(&(id, name.to_owned()))
        })
    }

    /// Whether a type has an unknown derive or attribute, or a macro call mentions its name.
    fn may_get_traits_from_macro(
        &mut self,
        module: ModuleId,
        name: &str,
        attrs: &[Attribute],
    ) -> bool {
        !has_only_known_derives(attrs) || self.impls(module).macro_words.contains(name)
    }

    /// Reports a set item or map key that lacks the traits its collection needs. `collection` is the
    /// path of the set or map. Returns `None` after an error.
    pub(super) fn check_element(&mut self, collection: &str, element: &TypeRef) -> Option<()> {
        // Only deserializing needs the traits. An adapter may avoid that, and a server alone doesn't
        // deserialize a result.
        if self.is_adapted || (self.in_result && !self.options.client) {
            return Some(());
        }

        let name = collection.rsplit("::").next().unwrap_or_default();
        let (needed, derive_list): (&[&str], _) = match name {
            "HashSet" | "HashMap" | "IndexSet" | "IndexMap" => {
                (&["Hash", "Eq"], "PartialEq, Eq, Hash")
            }
            "BTreeSet" | "BTreeMap" | "BinaryHeap" => (&["Ord"], "PartialEq, Eq, PartialOrd, Ord"),
            _ => return Some(()),
        };
        let Some(help) = self.help_for_missing_traits(element, needed, derive_list) else {
            return Some(());
        };

        let article = if name.starts_with("Index") { "an" } else { "a" };
        let message =
            format!("{article} `{name}` needs `{}` for this type", needed.join("` and `"));
        self.report(element.span, message, &help);
        None
    }

    /// Returns the fix for an element that lacks one of the `needed` traits, or `None` if it may have
    /// them all. `derive_list` has the derives that supply them.
    fn help_for_missing_traits(
        &mut self,
        element: &TypeRef,
        needed: &[&str],
        derive_list: &str,
    ) -> Option<String> {
        let is_incomparable =
            |wrapper: &Wrapper| wrapper.family().is_some_and(|family| family != Family::Comparable);
        if element.wrappers.iter().any(is_incomparable) && self.modules.compiles_output() {
            return Some("use a `BTreeSet`, `BTreeMap` or `Vec` inside it".to_owned());
        }

        // The remaining options and lists have these traits if their items do.
        let mut innermost = &element.ty;
        while let Type::Option(inner) | Type::List(inner, _) = innermost {
            innermost = inner;
        }
        let is_unordered_json = |name: &str| ["Value", "Number", "Map"].contains(&name);
        match innermost {
            Type::Named(id) if !needed.iter().all(|name| self.may_implement(*id, &[name])) => {
                Some(format!("add `#[derive({derive_list})]` to `{}`", self.origins[id.0].name))
            }
            Type::Float(_) => Some("use a `Vec`".to_owned()),
            Type::Extern(ty) if ty.built_in && needed == ["Ord"] && is_unordered_json(&ty.name) => {
                Some("use a `Vec`".to_owned())
            }
            _ => None,
        }
    }

    /// Whether a type may implement one of the traits: by a derive, an `impl` or a macro.
    pub(super) fn may_implement(&mut self, id: TypeId, traits: &[&str]) -> bool {
        let item = self.origins[id.0].item;
        let name = self.origins[id.0].name.clone();
        self.item_may_implement(item, &name, traits)
    }

    /// Like [`Self::may_implement`], for the declaration `id` of a type called `name`. An item that is
    /// neither a struct nor an enum, such as an alias, may implement any trait.
    fn item_may_implement(&mut self, id: ItemId, name: &str, traits: &[&str]) -> bool {
        let item = self.modules.item(id);
        let Some(attrs) = type_attributes(&item) else { return true };

        // Any word of an attribute counts, so a derive inside a `cfg_attr` is found too.
        let without_docs = attrs.iter().filter(|attribute| !attribute.path().is_ident("doc"));
        if without_docs.flat_map(words).any(|word| traits.contains(&&*word)) {
            return true;
        }

        let impls = self.impls(id.0);
        impls.macro_words.contains(name)
            || traits.iter().any(|wanted| impls.traits.contains(&(id, (*wanted).to_owned())))
    }

    /// Returns the trait implementations of a module's crate. The first call loads all of that crate.
    fn impls(&mut self, module: ModuleId) -> &Impls {
        let root = self.modules.root_of(module);
        self.impls.entry(root).or_insert_with(|| find_impls(&mut self.modules, root))
    }
}

/// Loads the crate of `root`, and collects its trait implementations.
///
/// Implementations inside macros, functions and constants aren't resolved. All of their words are
/// recorded instead, and a type with such a name may implement any trait.
fn find_impls(modules: &mut Modules, root: ModuleId) -> Impls {
    let mut impls = Impls::default();
    for module in modules.load_crate(root) {
        for index in 0..modules.items(module).len() {
            match &*modules.item((module, index)) {
                Item::Macro(item) => record_macro(&mut impls, item),
                Item::Fn(item) => {
                    for statement in &item.block.stmts {
                        if matches!(statement, syn::Stmt::Item(Item::Impl(_))) {
                            impls.macro_words.extend(words(statement));
                        }
                    }
                }
                // `const _: () = { impl … };`
                Item::Const(item) if item.ident == "_" => {
                    impls.macro_words.extend(words(&item.expr));
                }
                Item::Impl(item) => record_impl(&mut impls, modules, module, item),
                _ => {}
            }
        }
    }
    impls
}

/// Records the words of a macro, and whether it may bring in a file of the user that isn't read.
fn record_macro(impls: &mut Impls, item: &syn::ItemMacro) {
    let name = last_name(&item.mac.path);
    let macro_words = words(&item.mac.tokens);
    let may_include_files = name == "include" || macro_words.contains("mod");
    let includes_generated_code = name == "include_service" || name == "include_tables";
    if may_include_files && !includes_generated_code {
        impls.is_incomplete = true;
    }
    impls.macro_words.extend(macro_words);
}

/// Records an `impl` block in `module` if it implements a trait for a type whose source was read.
fn record_impl(impls: &mut Impls, modules: &mut Modules, module: ModuleId, item: &syn::ItemImpl) {
    let Some((trait_path, _)) = &item.trait_ else { return };
    let Some(Resolved::Item(id)) = resolve_type(modules, module, &item.self_ty) else { return };
    let trait_name = last_name(trait_path);

    // The type or the trait may be written under another name.
    let is_trait_renamed = match modules.resolve(module, &segments_of(trait_path)) {
        Some(Resolved::Extern(full)) => full.last() != Some(&trait_name),
        _ => false,
    };
    let is_alias = matches!(*modules.item(id), Item::Type(_));
    if is_trait_renamed || is_alias {
        impls.is_incomplete = true;
    }
    impls.traits.insert((id, trait_name));
}

/// Whether an `impl` block in `module` implements `From<doudou_rt::Violations>`.
fn is_from_violations(modules: &mut Modules, module: ModuleId, item: &syn::ItemImpl) -> bool {
    let Some((trait_path, _)) = &item.trait_ else { return false };
    if last_name(trait_path) != "From" {
        return false;
    }
    let Some(&source) = types_of(trait_path).first() else { return false };
    let resolved = resolve_type(modules, module, source);
    matches!(resolved, Some(Resolved::Extern(path)) if path == ["doudou_rt", "Violations"])
}

/// Resolves a type that is written in `module`. Returns `None` unless it is a path.
fn resolve_type(modules: &mut Modules, module: ModuleId, ty: &syn::Type) -> Option<Resolved> {
    let syn::Type::Path(ty) = ty else { return None };
    modules.resolve(module, &segments_of(&ty.path))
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
