//! `doudou name`: adds serde attributes to the fields of structs.

use std::collections::HashMap;

use doudou_build::Case;
use doudou_link::tooling::attributes::{self, find};
use heck::ToSnakeCase;
use syn::ext::IdentExt;
use syn::spanned::Spanned;
use syn::{Block, Field, Ident, ImplItem, Item, ItemStruct, Meta, Stmt, Type, Visibility};

use crate::arguments::{Name, Strategy};
use crate::files::{self, TextFile};
use crate::outcome::{Outcome, Result, failure};
use crate::output;

/// Plans the edits of one file.
struct Editor<'a> {
    arguments: &'a Name,
    file: TextFile,
    /// The number of fields that get a new name.
    named: usize,
    /// The number of fields that get `skip_serializing_if`.
    omitted: usize,
    /// The number of fields that keep another name, because `--overwrite` isn't given.
    kept: usize,
    /// The structs that are skipped because they derive neither of serde's traits.
    without_derive: Vec<String>,
}

/// The `rename_all` of a struct, compared with the requested strategy.
#[derive(Clone, Copy, PartialEq)]
enum RenameAll {
    Absent,
    Same,
    Different,
}

pub(crate) fn name(arguments: &Name) -> Result<Outcome> {
    let paths = if arguments.file.is_dir() {
        files::rust_files(&arguments.file)
    } else {
        vec![arguments.file.clone()]
    };
    if paths.is_empty() {
        return Err(failure!("{} contains no Rust files", arguments.file.display()));
    }
    // An error in one file must leave all files unchanged.
    let mut editors = Vec::new();
    for path in paths {
        let file = TextFile::read(&path)?;
        let items = file.parse_rust()?.items;
        let mut editor =
            Editor { arguments, file, named: 0, omitted: 0, kept: 0, without_derive: Vec::new() };
        items.iter().try_for_each(|item| editor.item(item))?;
        editors.push(editor);
    }
    for editor in editors {
        let summary = editor.summary();
        editor.file.save()?;
        output::line(summary);
    }
    Ok(Outcome::Done)
}

impl Editor<'_> {
    fn summary(&self) -> String {
        let named = output::count(self.named, "field");
        let mut text = format!("{}: {named} named", files::shown(&self.file.path));
        if self.omitted > 0 {
            text += &format!(", {} omitted when `None`", self.omitted);
        }
        if self.kept > 0 {
            text += &format!(", {} kept (--overwrite replaces existing names)", self.kept);
        }
        if !self.without_derive.is_empty() {
            text += &format!("; no serde derive: {}", self.without_derive.join(", "));
        }
        text
    }

    fn item(&mut self, item: &Item) -> Result<()> {
        match item {
            Item::Struct(item) => self.structure(item),
            Item::Mod(module) => {
                let Some((_, items)) = &module.content else { return Ok(()) };
                items.iter().try_for_each(|item| self.item(item))
            }
            Item::Fn(function) => self.block(&function.block),
            Item::Impl(block) => block.items.iter().try_for_each(|item| match item {
                ImplItem::Fn(function) => self.block(&function.block),
                _ => Ok(()),
            }),
            _ => Ok(()),
        }
    }

    fn block(&mut self, block: &Block) -> Result<()> {
        block.stmts.iter().try_for_each(|statement| match statement {
            Stmt::Item(item) => self.item(item),
            _ => Ok(()),
        })
    }

    fn structure(&mut self, item: &ItemStruct) -> Result<()> {
        let derives = attributes::arguments(&item.attrs, "derive");
        if find(&derives, &["Serialize", "Deserialize"]).is_none() {
            // `#[serde(…)]` would not compile here.
            self.without_derive.push(item.ident.to_string());
            return Ok(());
        }
        let container = attributes::arguments(&item.attrs, "serde");
        if find(&container, &["transparent"]).is_some() {
            return Ok(());
        }
        let rule = match self.arguments.strategy {
            Strategy::LowerCamel => "camelCase",
            Strategy::Snake => "snake_case",
        };
        let rename_all = match find(&container, &["rename_all"]) {
            Some(option) => {
                let differs = self.overwrite(option, "rename_all", rule);
                if differs { RenameAll::Different } else { RenameAll::Same }
            }
            None => RenameAll::Absent,
        };

        // An omitted field would be read back from the struct's own default, which may be `Some`.
        let custom_default = find(&container, &["default"]).is_some_and(|option| {
            attributes::string(option).is_some() || find(&derives, &["Default"]).is_none()
        });

        let mut taken = HashMap::new();
        for field in &item.fields {
            let Some(ident) = &field.ident else { continue };
            let existing = attributes::arguments(&field.attrs, "serde");
            if find(&existing, &["skip", "flatten"]).is_some() {
                continue;
            }

            let mut added = Vec::new();
            if let Some(name) = self.name_field(ident, &existing, rename_all, &mut added)
                && let Some(other) = taken.insert(name.clone(), ident)
            {
                let file = files::shown(&self.file.path);
                let line = ident.span().start().line;
                return Err(failure!(
                    "{file}:{line}: `{other}` and `{ident}` would both be `{name}`"
                )
                .help("give one of them another name with `#[serde(rename = \"…\")]`"));
            }
            if !custom_default {
                self.omit_none(field, &existing, &mut added);
            }
            self.add_attribute(field, &added);
        }
        Ok(())
    }

    /// Plans the name of a field, and adds a `rename` to `added` if it needs one. Returns the name
    /// that it will have on the wire, or `None` if it keeps one that no `rename = "…"` states.
    fn name_field(
        &mut self,
        ident: &Ident,
        existing: &[Meta],
        rename_all: RenameAll,
        added: &mut Vec<String>,
    ) -> Option<String> {
        let wanted = self.wire_name(ident);
        let rename = find(existing, &["rename"]);
        let has_other_name = match rename {
            Some(option) => self.overwrite(option, "rename", &wanted),
            None => rename_all == RenameAll::Different,
        };
        if has_other_name && !self.arguments.overwrite {
            self.kept += 1;
            return rename.and_then(attributes::string);
        }

        if has_other_name {
            // `overwrite` has replaced the `rename` or the `rename_all`.
            self.named += 1;
        } else if rename.is_none() && rename_all == RenameAll::Absent && ident.unraw() != wanted {
            added.push(format!("rename = {wanted:?}"));
            self.named += 1;
        }
        Some(wanted)
    }

    fn wire_name(&self, ident: &Ident) -> String {
        let mut name = ident.unraw().to_string();
        if name.contains(char::is_uppercase) {
            name = name.to_snake_case();
        }
        match self.arguments.strategy {
            Strategy::LowerCamel => Case::LowerCamel.apply(&name),
            Strategy::Snake => name,
        }
    }

    /// Returns whether an existing argument has another value, and replaces it if that is allowed.
    fn overwrite(&mut self, existing: &Meta, key: &str, value: &str) -> bool {
        let differs = attributes::string(existing).as_deref() != Some(value);
        if differs && self.arguments.overwrite {
            self.file.replace(existing.span().byte_range(), &format!("{key} = {value:?}"));
        }
        differs
    }

    /// Adds the arguments that `--omitempty` needs for an `Option` field to `added`.
    fn omit_none(&mut self, field: &Field, existing: &[Meta], added: &mut Vec<String>) {
        let has = |names| find(existing, names).is_some();
        let optional =
            matches!(&field.ty, Type::Path(ty) if attributes::ends_with(&ty.path, &["Option"]));
        // With `default = "function"`, an omitted `None` would be read back as another value.
        let custom_default = find(existing, &["default"]).and_then(attributes::string).is_some();
        let skipped = has(&["skip_serializing_if", "skip_serializing"]);
        if !self.arguments.omitempty || !optional || custom_default || skipped {
            return;
        }
        // serde requires a field with a custom deserializer, even an `Option`.
        if has(&["with", "deserialize_with"]) && !has(&["default"]) {
            added.push("default".to_owned());
        }
        added.push("skip_serializing_if = \"Option::is_none\"".to_owned());
        self.omitted += 1;
    }

    /// Inserts `#[serde(…)]` after the existing attributes of a field.
    fn add_attribute(&mut self, field: &Field, arguments: &[String]) {
        if arguments.is_empty() {
            return;
        }
        let start = match &field.vis {
            Visibility::Inherited => field.ident.span(),
            visibility => visibility.span(),
        };
        let start = start.byte_range().start;
        let space = match self.file.indentation(start) {
            Some(indentation) => format!("\n{indentation}"),
            None => " ".to_owned(),
        };
        self.file.insert(start, &format!("#[serde({})]{space}", arguments.join(", ")));
    }
}
