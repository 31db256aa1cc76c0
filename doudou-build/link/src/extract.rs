//! Copies the items that some code needs, directly or indirectly, from a crate.
//!
//! Items keep their modules and imports, so their text stays valid. The build's resolver says what
//! each path means. A local variable counts as a mention of the item with its name, so an item may
//! be copied without need.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::rc::Rc;

use doudou_build::syntax::{ItemId, ModuleId, Modules, Resolved, Target, ident_text, segments_of};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::{Attribute, ImplItem, Item, ItemImpl, Type};

use crate::imports::{self, Import};
use crate::strip::{self, TRAITS};
use crate::{attributes, paths};

/// Keys of `#[serde(…)]` that name a type to convert from or to.
const CONVERSIONS: &[&str] = &["from", "try_from", "into"];
/// Keys of `#[serde(…)]` that name a function, or a module of functions.
const FUNCTIONS: &[&str] =
    &["default", "with", "serialize_with", "deserialize_with", "skip_serializing_if"];

type Path = Vec<String>;

/// An item, or one name of a `use`.
struct Piece {
    code: TokenStream,
    kind: Kind,
}

enum Kind {
    /// An item, with the paths that its code mentions.
    Item(Vec<Path>),
    /// One name of a `use`, with the imported path.
    Import(Path),
    /// A `use` that leads to another crate, with the imported path and that crate.
    Foreign(Path, String),
    Module(ModuleId),
}

/// An `impl`, which is copied when its type is.
struct Attachment {
    module: ModuleId,
    code: TokenStream,
    /// Conditions that must all be in `Search::facts`.
    requires: Vec<Fact>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Fact {
    /// Copied code mentions this name.
    Mentioned(String),
    /// The type of this name in this module is copied.
    Copied(ModuleId, String),
}

/// A type that the crate declares.
struct CrateType {
    item: Rc<Item>,
    /// The fact that holds once the type is copied.
    copied: Fact,
}

/// The items of the crate that can be copied.
#[derive(Default)]
struct CrateItems {
    /// The pieces of each module by name. Globs have the name `*`.
    modules: BTreeMap<ModuleId, BTreeMap<String, Vec<Piece>>>,
    /// The imports of traits and globs of other crates, which code uses without naming them. Each
    /// has the name of its crate.
    implicit: BTreeMap<ModuleId, Vec<(Import, String)>>,
    attachments: Vec<Attachment>,
}

struct Search<'a> {
    tree: &'a mut Modules,
    source: &'a CrateItems,
    /// The paths that are yet to be traced, each with the module in which it is written.
    pending: Vec<(ModuleId, Path)>,
    traced: HashSet<(ModuleId, Path)>,
    facts: BTreeSet<Fact>,
    /// The copied code of each module that a path leads through, by its text.
    copied: BTreeMap<ModuleId, BTreeMap<String, TokenStream>>,
    crates: BTreeSet<String>,
}

/// Returns the items that `code` needs, in their modules, and the names of the crates they use.
///
/// Without `skips_fields`, a method is also copied if a field has its name, and callers may rely on
/// that. `skips_fields` is for a principal, whose methods often need the server's tables and
/// wouldn't compile.
///
/// `stand_ins` are the items that replace the types of macros. They get no other `impl`.
pub(crate) fn needed_by(
    tree: &mut Modules,
    code: TokenStream,
    stand_ins: &BTreeSet<ItemId>,
    skips_fields: bool,
) -> (TokenStream, BTreeSet<String>) {
    let Some(root) = tree.ids().next() else { return Default::default() };
    let source = &CrateItems::new(tree, stand_ins, skips_fields);
    let mut search = Search {
        tree,
        source,
        pending: Vec::new(),
        traced: HashSet::new(),
        facts: BTreeSet::new(),
        copied: BTreeMap::new(),
        crates: BTreeSet::new(),
    };

    // Generated code has absolute paths.
    for path in mentions(code).filter(|path| path.len() > 1) {
        if path[0] == "crate" {
            search.pending.push((root, path));
        } else {
            search.crates.insert(path[0].clone());
        }
    }

    // A copied item may make an `impl` due, and that `impl` may mention further items.
    let mut waiting: Vec<&Attachment> = source.attachments.iter().collect();
    while !search.pending.is_empty() {
        while let Some((module, path)) = search.pending.pop() {
            search.trace(module, &path);
        }
        let is_due = |attachment: &mut &Attachment| {
            attachment.requires.iter().all(|fact| search.facts.contains(fact))
        };
        let due: Vec<_> = waiting.extract_if(.., is_due).collect();
        for Attachment { module, code, .. } in due {
            search.copy(*module, code);
            for path in mentions(code.clone()) {
                search.mention(*module, path);
            }
        }
    }
    (search.render(root), search.crates)
}

fn mentions(code: TokenStream) -> impl Iterator<Item = Path> {
    paths::find(code).into_iter().map(|path| path.segments)
}

/// Returns the paths in the strings of a type's attributes `serde` and `serde_as`.
fn serde_mentions(item: &Item) -> Vec<Path> {
    let lists = attribute_lists(item);
    let mut code = Vec::new();
    for list in &lists {
        code.extend(attributes::arguments(list, "serde").iter().filter_map(named_by_serde));
    }
    for attribute in lists.into_iter().flatten() {
        code.extend(adapters_of(attribute));
    }
    code.into_iter().flat_map(mentions).collect()
}

/// Returns the attributes of each field of a type, of each variant, and of the type itself.
fn attribute_lists(item: &Item) -> Vec<&[Attribute]> {
    let mut lists = Vec::new();
    match item {
        Item::Struct(item) => {
            lists.extend(item.fields.iter().map(|field| field.attrs.as_slice()));
            lists.push(item.attrs.as_slice());
        }
        Item::Enum(item) => {
            let fields = item.variants.iter().flat_map(|variant| &variant.fields);
            lists.extend(fields.map(|field| field.attrs.as_slice()));
            lists.extend(item.variants.iter().map(|variant| variant.attrs.as_slice()));
            lists.push(item.attrs.as_slice());
        }
        _ => {}
    }
    lists
}

/// Returns the functions or the type that one argument of `#[serde(…)]` names in its string.
fn named_by_serde(argument: &syn::Meta) -> Option<TokenStream> {
    let key = argument.path().get_ident()?.to_string();
    let text = attributes::string(argument)?;
    if key == "with" {
        // serde calls these two functions of the module.
        return format!("{text}::serialize, {text}::deserialize").parse().ok();
    }
    let names_code = FUNCTIONS.contains(&key.as_str()) || CONVERSIONS.contains(&key.as_str());
    if names_code { text.parse().ok() } else { None }
}

/// Returns the types in the strings of `#[serde_as(…)]`, or none for another attribute. Its key `as`
/// is a keyword, so syn can't parse its arguments.
fn adapters_of(attribute: &Attribute) -> Vec<TokenStream> {
    let syn::Meta::List(list) = &attribute.meta else { return Vec::new() };
    if !list.path.is_ident("serde_as") {
        return Vec::new();
    }
    let tokens = list.tokens.clone().into_iter();
    let strings = tokens.filter_map(|token| syn::parse2::<syn::LitStr>(token.into()).ok());
    strings.filter_map(|adapter| adapter.value().parse().ok()).collect()
}

impl CrateItems {
    fn new(tree: &mut Modules, stand_ins: &BTreeSet<ItemId>, skips_fields: bool) -> Self {
        let mut source = Self::default();
        let mut imports = Vec::new();
        for module in tree.ids() {
            for index in 0..tree.items(module).len() {
                let id = (module, index);
                let original = Item::clone(&tree.item(id));
                let item = with_original_derives(tree, module, original);
                match strip::for_client(&item) {
                    Item::Use(item) => imports.extend(imports::split(module, &item)),
                    Item::Impl(block) => {
                        let owner = implemented_type(tree, module, &block);
                        // A stand-in doesn't get the `impl`s of the type that it replaces.
                        let is_for_stand_in = owner.is_some_and(|owner| stand_ins.contains(&owner));
                        if !is_for_stand_in || stand_ins.contains(&id) {
                            source.add_impl(tree, module, &block);
                        }
                    }
                    Item::Mod(item) => {
                        let path = ["self".to_owned(), ident_text(&item.ident)];
                        if let Some(Target::Module(child)) = tree.targets(module, &path).first() {
                            let code = item.ident.to_token_stream();
                            source.add(module, &item.ident, code, Kind::Module(*child));
                        }
                    }
                    item => source.add_item(module, &item, skips_fields),
                }
            }
        }

        // Variants are bound first, because that adds names that other imports may refer to.
        for import in &imports {
            for variant in import.bind_variants(tree) {
                let kind = Kind::Import(import.path.clone());
                source.add(import.module, &variant, import.code.clone(), kind);
            }
        }
        for import in imports {
            source.add_import(tree, import);
        }
        source
    }

    fn add(&mut self, module: ModuleId, name: &impl ToString, code: TokenStream, kind: Kind) {
        let names = self.modules.entry(module).or_default();
        names.entry(ident_text(name)).or_default().push(Piece { code, kind });
    }

    /// Adds a type, a constant, a static or a synchronous function. Ignores any other item.
    fn add_item(&mut self, module: ModuleId, item: &Item, skips_fields: bool) {
        let Some(name) = name_of(item) else { return };
        let searched = if skips_fields { without_field_names(item.clone()) } else { item.clone() };
        let paths = mentions(quote!(#searched)).chain(serde_mentions(item)).collect();
        self.add(module, name, quote!(#item), Kind::Item(paths));
    }

    /// Adds an import if its target can be copied, or is in another crate.
    fn add_import(&mut self, tree: &mut Modules, import: Import) {
        let Import { module, name, path, code, .. } = &import;
        let targets = tree.targets(*module, path);
        // A name of the crate may also be that of a dependency, in another namespace.
        let in_crate = targets.iter().find(|target| !matches!(target, Target::Extern(_)));
        match in_crate.or(targets.first()) {
            None => {}
            Some(Target::Item(id)) if name == "*" || name_of(&tree.item(*id)).is_none() => {}
            Some(Target::Item(_) | Target::Module(_)) => {
                self.add(*module, name, code.clone(), Kind::Import(path.clone()));
            }
            Some(Target::Extern(full)) => {
                let origin = full.first().cloned().unwrap_or_default();
                self.add(*module, name, code.clone(), Kind::Foreign(path.clone(), origin.clone()));
                let is_implicit =
                    ["*", "_"].contains(&&**name) || ["std", "core", "serde"].contains(&&*origin);
                let is_of_orm = full.iter().take(2).eq(["doudou_rt", "db"]);
                if is_implicit && !is_of_orm {
                    self.implicit.entry(*module).or_default().push((import, origin));
                }
            }
        }
    }

    /// Adds an `impl` of one of the [`TRAITS`], a conversion that serde may need, or the members of
    /// an inherent `impl`. Ignores any other.
    fn add_impl(&mut self, tree: &mut Modules, module: ModuleId, block: &ItemImpl) {
        let Type::Path(ty) = &*block.self_ty else { return };
        let owner = crate_type(tree, module, &segments_of(&ty.path));
        match (&block.trait_, owner) {
            (Some((name, _)), Some(owner)) if attributes::ends_with(name, TRAITS) => {
                self.attach(module, block, vec![owner.copied]);
            }
            (Some((name, _)), _) if attributes::ends_with(name, &["From", "TryFrom"]) => {
                let types: Vec<_> = mentions(quote!(#name, #ty))
                    .filter_map(|path| crate_type(tree, module, &path))
                    .collect();
                if types.iter().any(|ty| is_converted_by_serde(&ty.item)) {
                    let all_copied = types.into_iter().map(|ty| ty.copied).collect();
                    self.attach(module, block, all_copied);
                }
            }
            (None, Some(owner)) => self.attach_members(module, block, &owner),
            _ => {}
        }
    }

    /// Gives each member of an inherent `impl` a block of its own, which is copied only if copied
    /// code mentions the member's name.
    fn attach_members(&mut self, module: ModuleId, block: &ItemImpl, owner: &CrateType) {
        let empty = ItemImpl { items: Vec::new(), ..block.clone() };
        for member in &block.items {
            let name = match member {
                // serde and the copied traits never call an async function.
                ImplItem::Fn(function) if function.sig.asyncness.is_none() => &function.sig.ident,
                ImplItem::Const(constant) => &constant.ident,
                _ => continue,
            };
            let single = ItemImpl { items: vec![member.clone()], ..empty.clone() };
            let requires = vec![owner.copied.clone(), Fact::Mentioned(ident_text(name))];
            self.attach(module, &single, requires);
        }
    }

    fn attach(&mut self, module: ModuleId, block: &ItemImpl, requires: Vec<Fact>) {
        self.attachments.push(Attachment { module, code: quote!(#block), requires });
    }

    fn pieces(&self, module: ModuleId, name: &str) -> &[Piece] {
        self.modules.get(&module).and_then(|names| names.get(name)).map_or(&[], Vec::as_slice)
    }
}

/// Returns the type of the crate that `path` means in `module`.
fn crate_type(tree: &mut Modules, module: ModuleId, path: &[String]) -> Option<CrateType> {
    let Resolved::Item(id) = tree.resolve(module, path)? else { return None };
    let (declaring_module, _) = id;
    let item = tree.item(id);
    let copied = Fact::Copied(declaring_module, ident_text(name_of(&item)?));
    Some(CrateType { item, copied })
}

/// Returns the type of the crate that an `impl` is for.
fn implemented_type(tree: &mut Modules, module: ModuleId, block: &ItemImpl) -> Option<ItemId> {
    let Type::Path(ty) = &*block.self_ty else { return None };
    match tree.resolve(module, &segments_of(&ty.path))? {
        Resolved::Item(id) => Some(id),
        Resolved::Extern(_) => None,
    }
}

/// Spells out each derive that an import has renamed, because the copied ones are chosen by name.
fn with_original_derives(tree: &mut Modules, module: ModuleId, mut item: Item) -> Item {
    let (Item::Struct(syn::ItemStruct { attrs, .. }) | Item::Enum(syn::ItemEnum { attrs, .. })) =
        &mut item
    else {
        return item;
    };
    for attribute in attrs.iter_mut().filter(|attribute| attribute.path().is_ident("derive")) {
        let mut derives = attributes::arguments(std::slice::from_ref(attribute), "derive");
        for derive in &mut derives {
            let written = segments_of(derive.path());
            if let Some(Resolved::Extern(full)) = tree.resolve(module, &written)
                && full.last() != written.last()
                && let Ok(original) = syn::parse_str(&full.join("::"))
            {
                *derive = original;
            }
        }
        *attribute = syn::parse_quote!(#[derive(#(#derives),*)]);
    }
    item
}

fn without_field_names(mut item: Item) -> Item {
    let fields: Vec<_> = match &mut item {
        Item::Struct(item) => item.fields.iter_mut().collect(),
        Item::Enum(item) => {
            item.variants.iter_mut().flat_map(|variant| &mut variant.fields).collect()
        }
        _ => Vec::new(),
    };
    fields.into_iter().for_each(|field| field.ident = None);
    item
}

/// Returns the name of an item, if it is of a kind that can be copied.
fn name_of(item: &Item) -> Option<&syn::Ident> {
    match item {
        Item::Struct(item) => Some(&item.ident),
        Item::Enum(item) => Some(&item.ident),
        Item::Type(item) => Some(&item.ident),
        Item::Const(item) => Some(&item.ident),
        Item::Static(item) => Some(&item.ident),
        Item::Fn(item) if item.sig.asyncness.is_none() => Some(&item.sig.ident),
        _ => None,
    }
}

fn is_converted_by_serde(item: &Item) -> bool {
    let (Item::Struct(syn::ItemStruct { attrs, .. }) | Item::Enum(syn::ItemEnum { attrs, .. })) =
        item
    else {
        return false;
    };
    attributes::find(&attributes::arguments(attrs, "serde"), CONVERSIONS).is_some()
}

impl Search<'_> {
    /// Adds code to the copy of a module. The first code also adds the module's implicit imports.
    fn copy(&mut self, module: ModuleId, code: &TokenStream) {
        let copied = self.copied.entry(module).or_default();
        let is_first = copied.is_empty();
        copied.insert(code.to_string(), code.clone());
        if is_first {
            for (import, origin) in self.source.implicit.get(&module).into_iter().flatten() {
                copied.insert(import.code.to_string(), import.code.clone());
                self.crates.insert(origin.clone());
                self.pending.push((module, import.path.clone()));
            }
        }
    }

    /// Notes a path in copied code.
    fn mention(&mut self, module: ModuleId, path: Path) {
        self.facts.extend(path.iter().cloned().map(Fact::Mentioned));
        // Code has no use for a module alone, so that is a field or a variable of the same name.
        let targets = self.tree.targets(module, &path);
        let is_module = matches!(targets.first(), Some(Target::Module(_)));
        if !is_module || targets.iter().any(|target| matches!(target, Target::Item(_))) {
            self.pending.push((module, path));
        }
    }

    /// Copies the target of a path, and the imports that lead to it.
    fn trace(&mut self, module: ModuleId, path: &[String]) {
        if !self.traced.insert((module, path.to_vec())) {
            return;
        }
        let mut scope = module;
        for (index, name) in path.iter().enumerate() {
            let targets = self.tree.targets(module, &path[..=index]);
            if !["crate", "self", "super"].contains(&&**name) {
                self.copy_binding(scope, name, &targets);
            }
            match targets.first() {
                Some(Target::Module(inner)) => scope = *inner,
                // A lone name that isn't imported is one of the prelude, or a local one.
                Some(Target::Extern(full)) if path.len() > 1 || full != path => {
                    self.crates.extend(full.first().cloned());
                    return;
                }
                _ => return,
            }
            // The path needs this module, even if none of its items is copied.
            self.copied.entry(scope).or_default();
        }
    }

    /// Copies the pieces through which a name has these targets in a module.
    fn copy_binding(&mut self, module: ModuleId, name: &str, targets: &[Target]) {
        let pieces = self.source.pieces(module, name);
        for Piece { code, kind } in pieces {
            match kind {
                Kind::Module(_) => continue,
                Kind::Item(paths) => {
                    if self.facts.insert(Fact::Copied(module, name.to_owned())) {
                        for path in paths {
                            self.mention(module, path.clone());
                        }
                    }
                }
                Kind::Import(path) | Kind::Foreign(path, _) => {
                    self.pending.push((module, path.clone()));
                }
            }
            self.copy(module, code);
        }

        // A name that has no piece comes from a glob, unless no import binds it at all.
        let is_unbound =
            |target: &Target| matches!(target, Target::Extern(path) if path == &[name]);
        if pieces.is_empty() && !targets.iter().all(is_unbound) {
            self.copy_globs(module, name, targets);
        }
    }

    /// Copies the globs through which a name has these targets in a module.
    fn copy_globs(&mut self, module: ModuleId, name: &str, targets: &[Target]) {
        for Piece { code, kind } in self.source.pieces(module, "*") {
            let (Kind::Import(glob) | Kind::Foreign(glob, _)) = kind else { continue };
            let path = [&glob[..], &[name.to_owned()]].concat();
            let supplies_name = match kind {
                // The glob and the name's target may spell the path differently, as with a prelude.
                Kind::Foreign(_, origin) => targets.iter().any(
                    |target| matches!(target, Target::Extern(full) if full.first() == Some(origin)),
                ),
                _ => self.tree.targets(module, &path).iter().any(|target| targets.contains(target)),
            };
            if supplies_name {
                self.pending.push((module, path));
                self.copy(module, code);
            }
        }
    }

    /// Returns the copied code of a module: its imports, its other items, and its child modules.
    fn render(&mut self, module: ModuleId) -> TokenStream {
        let mut children = TokenStream::new();
        let pieces = self.source.modules.get(&module).into_iter().flat_map(BTreeMap::values);
        for Piece { code, kind } in pieces.flatten() {
            let Kind::Module(child) = kind else { continue };
            let is_named = self.copied.contains_key(child);
            let inner = self.render(*child);
            if is_named || !inner.is_empty() {
                children.extend(quote!(pub mod #code { #inner }));
            }
        }

        let mut imports = TokenStream::new();
        let mut items = TokenStream::new();
        for (text, code) in self.copied.remove(&module).unwrap_or_default() {
            if text.starts_with("use ") || text.starts_with("pub use ") {
                imports.extend(code);
            } else {
                items.extend(code);
            }
        }
        quote!(#imports #items #children)
    }
}
