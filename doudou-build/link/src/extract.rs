//! Copies the items that some code needs, directly or indirectly, from a crate.
//!
//! Items keep their modules and imports, so their text stays valid. The search goes by names: it
//! may copy an item that isn't needed.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use doudou_build::syntax::{ModuleId, Modules, Resolved, ident_text, segments_of};
use doudou_build::tooling;
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::{Attribute, ImplItem, Item, ItemImpl, Type, UseTree};

use crate::strip::{self, TRAITS};
use crate::{attributes, paths};

/// Keys of `#[serde(…)]` that name a type to convert from or to.
const CONVERSIONS: &[&str] = &["from", "try_from", "into"];
/// Keys of `#[serde(…)]` that name a function, or a module of functions.
const FUNCTIONS: &[&str] =
    &["default", "with", "serialize_with", "deserialize_with", "skip_serializing_if"];
/// Limit on the segments of a path. It ends the search through imports that refer to themselves.
const MAX_SEGMENTS: usize = 32;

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
    Module,
}

/// An `impl`, which is copied when its type is.
struct Attachment {
    module: Path,
    code: TokenStream,
    /// Conditions that must all be in `Search::facts`.
    requires: Vec<Fact>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Fact {
    /// Copied code mentions this name.
    Mentioned(String),
    /// The type of this name in this module is copied.
    Copied(Path, String),
}

#[derive(Default)]
struct Source {
    /// The pieces of each module by name. Globs have the name `*`.
    modules: BTreeMap<Path, BTreeMap<String, Vec<Piece>>>,
    attachments: Vec<Attachment>,
}

#[derive(Default)]
struct Search {
    /// Whether a path in a module leads to a piece.
    visited: HashMap<(Path, Path), bool>,
    pending: Vec<(Path, Path)>,
    facts: BTreeSet<Fact>,
    /// The copied code of each module, by its text.
    copied: BTreeMap<Path, BTreeMap<String, TokenStream>>,
    crates: BTreeSet<String>,
}

/// Returns the items that `code` needs, in their modules, and the names of the crates they use.
///
/// Without `skips_fields`, a field also brings the methods of its name, which callers may have come
/// to use. The methods of a principal often need the server's tables, and wouldn't compile.
pub(crate) fn needed_by(
    tree: &mut Modules,
    code: TokenStream,
    skips_fields: bool,
) -> (TokenStream, BTreeSet<String>) {
    let source = Source::new(tree, skips_fields);
    let mut search = Search::default();
    // Generated code has absolute paths, so it belongs to no module.
    search
        .pending
        .extend(mentions(code).filter(|path| path.len() > 1).map(|path| (Vec::new(), path)));
    let mut waiting: Vec<&Attachment> = source.attachments.iter().collect();
    while !search.pending.is_empty() {
        while let Some((module, path)) = search.pending.pop() {
            if !module.is_empty() {
                search.facts.extend(path.iter().cloned().map(Fact::Mentioned));
            }
            search.follow(&source, &module, &path);
        }
        let is_due =
            |it: &mut &Attachment| it.requires.iter().all(|fact| search.facts.contains(fact));
        for Attachment { module, code, .. } in waiting.extract_if(.., is_due).collect::<Vec<_>>() {
            search.copy(module, code);
            search.pending.extend(mentions(code.clone()).map(|path| (module.clone(), path)));
        }
    }
    (search.render(&source, &["crate".to_owned()]), search.crates)
}

fn mentions(code: TokenStream) -> impl Iterator<Item = Path> {
    paths::find(code).into_iter().map(|path| path.segments)
}

/// Returns the paths in the strings of a type's serde attributes.
fn serde_mentions(item: &Item) -> Vec<Path> {
    let (own, fields): (&[Attribute], Vec<_>) = match item {
        Item::Struct(item) => (&item.attrs, item.fields.iter().collect()),
        Item::Enum(item) => (&item.attrs, item.variants.iter().flat_map(|it| &it.fields).collect()),
        _ => return Vec::new(),
    };
    let lists = fields.iter().map(|field| &field.attrs[..]).chain([own]);
    let arguments = lists.flat_map(|list| attributes::arguments(list, "serde"));
    let code = arguments.filter_map(|argument| {
        let (key, text) =
            (argument.path().get_ident()?.to_string(), attributes::string(&argument)?);
        let text =
            if key == "with" { format!("{text}::serialize, {text}::deserialize") } else { text };
        (FUNCTIONS.contains(&&*key) || CONVERSIONS.contains(&&*key)).then(|| text.parse().ok())?
    });
    code.flat_map(mentions).collect()
}

impl Source {
    fn new(tree: &mut Modules, skips_fields: bool) -> Self {
        let mut source = Self::default();
        for id in tree.ids() {
            let module = tooling::module_path(tree, id).to_vec();
            for index in 0..tree.items(id).len() {
                match strip::for_client(&tree.item((id, index))) {
                    Item::Use(item) => source.add_use(&module, &item.vis, &quote!(), &item.tree),
                    Item::Impl(block) => source.add_impl(tree, id, &block),
                    Item::Mod(it) => {
                        source.add(&module, &it.ident, it.ident.to_token_stream(), Kind::Module);
                    }
                    item => {
                        let Some(name) = name_of(&item) else { continue };
                        let searched = if skips_fields {
                            without_field_names(item.clone())
                        } else {
                            item.clone()
                        };
                        let paths =
                            mentions(quote!(#searched)).chain(serde_mentions(&item)).collect();
                        source.add(&module, name, quote!(#item), Kind::Item(paths));
                    }
                }
            }
        }
        source
    }

    fn add(&mut self, module: &Path, name: &impl ToString, code: TokenStream, kind: Kind) {
        let names = self.modules.entry(module.clone()).or_default();
        names.entry(ident_text(name)).or_default().push(Piece { code, kind });
    }

    fn add_use(
        &mut self,
        module: &Path,
        vis: &syn::Visibility,
        prefix: &TokenStream,
        tree: &UseTree,
    ) {
        let (last, alias) = match tree {
            UseTree::Path(syn::UsePath { ident, tree, .. }) => {
                return self.add_use(module, vis, &quote!(#prefix #ident::), tree);
            }
            UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.add_use(module, vis, prefix, tree));
            }
            UseTree::Name(name) => (Some(&name.ident), None),
            UseTree::Rename(name) => (Some(&name.ident), Some(name.rename.to_string())),
            UseTree::Glob(_) => (None, Some("*".to_owned())),
        };
        let last = last.filter(|last| *last != "self");
        let path = mentions(quote!(#prefix #last)).next().unwrap_or_default();
        let name = alias.or_else(|| path.last().cloned()).unwrap_or_default();
        self.add(module, &name, quote!(#vis use #prefix {#tree};), Kind::Import(path));
    }

    fn add_impl(&mut self, tree: &mut Modules, id: ModuleId, block: &ItemImpl) {
        let module = tooling::module_path(tree, id).to_vec();
        let mut own_type = |path: &Path| {
            let Resolved::Item(found) = tree.resolve(id, path)? else { return None };
            let (item, home) = (tree.item(found), tooling::module_path(tree, found.0).to_vec());
            Some((Fact::Copied(home, ident_text(name_of(&item)?)), item))
        };
        let mut attach = |block: &ItemImpl, requires| {
            self.attachments.push(Attachment {
                module: module.clone(),
                code: quote!(#block),
                requires,
            });
        };
        let Type::Path(ty) = &*block.self_ty else { return };
        match (&block.trait_, own_type(&segments_of(&ty.path))) {
            (Some((name, _)), Some((copied, _))) if attributes::ends_with(name, TRAITS) => {
                attach(block, vec![copied]);
            }
            (Some((name, _)), _) if attributes::ends_with(name, &["From", "TryFrom"]) => {
                let types: Vec<_> =
                    mentions(quote!(#name, #ty)).filter_map(|it| own_type(&it)).collect();
                if types.iter().any(|(_, item)| is_converted_by_serde(item)) {
                    attach(block, types.into_iter().map(|(copied, _)| copied).collect());
                }
            }
            (None, Some((copied, _))) => {
                let empty = ItemImpl { items: Vec::new(), ..block.clone() };
                for member in &block.items {
                    let name = match member {
                        // serde and the copied traits never call an async function.
                        ImplItem::Fn(it) if it.sig.asyncness.is_none() => &it.sig.ident,
                        ImplItem::Const(it) => &it.ident,
                        _ => continue,
                    };
                    let single = ItemImpl { items: vec![member.clone()], ..empty.clone() };
                    attach(&single, vec![copied.clone(), Fact::Mentioned(ident_text(name))]);
                }
            }
            _ => {}
        }
    }

    fn pieces(&self, module: &[String], name: &str) -> &[Piece] {
        self.modules.get(module).and_then(|names| names.get(name)).map_or(&[], Vec::as_slice)
    }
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

impl Search {
    fn copy(&mut self, module: &[String], code: &TokenStream) {
        self.copied.entry(module.to_vec()).or_default().insert(code.to_string(), code.clone());
    }

    /// Copies the target of a path and the imports that lead to it. Returns whether the target was
    /// found.
    fn follow(&mut self, source: &Source, module: &[String], path: &[String]) -> bool {
        let key = (module.to_vec(), path.to_vec());
        if let Some(found) = self.visited.get(&key) {
            return *found;
        }
        self.visited.insert(key.clone(), false);
        let found = match path.split_first().map(|(first, rest)| (&**first, rest)) {
            Some(("crate", rest)) => self.follow(source, &path[..1], rest),
            Some(("self", rest)) => self.follow(source, module, rest),
            Some(("super", rest)) => {
                self.follow(source, &module[..module.len().saturating_sub(1)], rest)
            }
            Some((name, rest)) if rest.len() < MAX_SEGMENTS => {
                let found = self.follow_name(source, module, name, rest);
                if !found && !rest.is_empty() {
                    self.crates.insert(name.to_owned());
                }
                found
            }
            _ => false,
        };
        self.visited.insert(key, found);
        found
    }

    fn follow_name(
        &mut self,
        source: &Source,
        module: &[String],
        name: &str,
        rest: &[String],
    ) -> bool {
        let (pieces, name) = (source.pieces(module, name), [name.to_owned()]);
        let mut found = false;
        for piece in if pieces.is_empty() { source.pieces(module, "*") } else { pieces } {
            let needed = match &piece.kind {
                Kind::Module => {
                    found |= self.follow(source, &[module, &name].concat(), rest);
                    continue;
                }
                Kind::Item(paths) => {
                    self.facts.insert(Fact::Copied(module.to_vec(), name[0].clone()));
                    self.pending.extend(paths.iter().map(|path| (module.to_vec(), path.clone())));
                    true
                }
                Kind::Import(path) if pieces.is_empty() => {
                    !is_external(source, module, path)
                        && self.follow(source, module, &[path, &name[..], rest].concat())
                }
                Kind::Import(path) => {
                    self.follow(source, module, &[path, rest].concat())
                        || is_external(source, module, path)
                }
            };
            if needed {
                self.copy(module, &piece.code);
                found = true;
            }
        }
        found
    }

    fn render(&mut self, source: &Source, module: &[String]) -> TokenStream {
        let mut children = TokenStream::new();
        for (name, pieces) in source.modules.get(module).into_iter().flatten() {
            for Piece { code, kind } in pieces {
                match kind {
                    Kind::Module => {
                        let inner =
                            self.render(source, &[module, std::slice::from_ref(name)].concat());
                        children
                            .extend((!inner.is_empty()).then(|| quote!(pub mod #code { #inner })));
                    }
                    // Traits and globs are used without being named.
                    Kind::Import(path)
                        if self.copied.contains_key(module)
                            && is_external(source, module, path) =>
                    {
                        let implicit = ["*", "_"].contains(&&**name)
                            || ["std", "core", "serde"].contains(&&*path[0]);
                        if implicit && !path.iter().take(2).eq(["doudou_rt", "db"]) {
                            self.crates.insert(path[0].clone());
                            self.copy(module, code);
                        }
                    }
                    _ => {}
                }
            }
        }
        let mut own: Vec<_> = self.copied.remove(module).into_iter().flatten().collect();
        own.sort_by_key(|(text, _)| !text.starts_with("use ") && !text.starts_with("pub use "));
        own.into_iter().map(|(_, code)| code).chain([children]).collect()
    }
}

/// Whether an imported path starts with the name of another crate.
fn is_external(source: &Source, module: &[String], path: &[String]) -> bool {
    path.first().is_some_and(|first| {
        let is_own_import =
            |it: &Piece| matches!(&it.kind, Kind::Import(path) if path.first() == Some(first));
        !["crate", "self", "super"].contains(&&**first)
            && source.pieces(module, first).iter().all(is_own_import)
    })
}
