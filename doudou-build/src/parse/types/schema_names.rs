//! Names the schemas of types and variants.
//!
//! A type has its own name. The other names are invented:
//!
//! - `Page<User>` is `PageUser`, and `Page<Vec<User>>` is `PageListUser`.
//! - Types that share a name all get the shortest distinguishing module path as a prefix (`VoUser`,
//!   `AdminUser`), so names don't depend on the order of declarations.
//! - A variant of a tagged enum or of an error is named after its enum: `PaymentCard`.
//!
//! If an invented name is already taken, a type gets a number, and a variant the suffix `Variant`.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use crate::model::{Integer, Type, TypeKind, ident_text, pascal};
use crate::parse::modules::ItemId;
use crate::parse::state::Types;

/// The names of the schemas so far.
#[derive(Default)]
struct Taken(HashSet<String>);

impl Taken {
    /// Reserves and returns the first free one of `{name}`, `{name}{suffix}`, `{name}{suffix}2`, …
    fn take(&mut self, name: &str, suffix: &str) -> String {
        let mut free = name.to_owned();
        if self.0.contains(&free) {
            free += suffix;
        }
        let mut number = 1;
        while !self.0.insert(free.clone()) {
            number += 1;
            free = format!("{name}{suffix}{number}");
        }
        free
    }
}

impl Types<'_> {
    /// Assigns the final schema names once all types are known.
    pub(crate) fn finish_names(&mut self) {
        let mut taken = Taken::default();
        self.name_types(&mut taken);
        self.name_variants(&mut taken);
        self.name_error_variants(&mut taken);
    }

    fn name_types(&mut self, taken: &mut Taken) {
        let items = self.origins.iter().filter(|origin| origin.renamed.is_none());
        let items = items.map(|origin| (origin.item, origin.name.clone()));
        let prefixed = self.distinct_names(items.collect());

        // The user's own names come first. `check` reports if two of them are equal.
        let mut invented = Vec::new();
        for (number, (def, origin)) in self.defs.iter_mut().zip(&self.origins).enumerate() {
            let with_prefix = prefixed.get(&origin.item).filter(|_| origin.renamed.is_none());
            def.name = with_prefix.or(origin.renamed.as_ref()).unwrap_or(&origin.name).clone();
            if with_prefix.is_some() || !origin.arguments.is_empty() {
                invented.push(number);
            } else if has_schema(&def.kind) {
                taken.0.insert(def.name.clone());
            }
        }

        for number in invented {
            // Arguments have lower ids, so their names are already final.
            let name = self.instance_name(&self.defs[number].name, &self.origins[number].arguments);
            let def = &mut self.defs[number];
            def.name = if has_schema(&def.kind) { taken.take(&name, "") } else { name };
        }
    }

    fn name_variants(&mut self, taken: &mut Taken) {
        for def in &mut self.defs {
            let TypeKind::Enum(item) = &mut def.kind else { continue };
            // The variants of other enums get their free names when the document is rewritten.
            let has_schemas = item.has_tag();
            for variant in &mut item.variants {
                let name = format!("{}{}", def.name, ident_text(&variant.ident));
                variant.schema = if has_schemas { taken.take(&name, "Variant") } else { name };
            }
        }
    }

    fn name_error_variants(&mut self, taken: &mut Taken) {
        let errors = self.error_items.iter().zip(&self.errors);
        let errors = errors.map(|(item, error)| (*item, error.name.clone()));
        let prefixed = self.distinct_names(errors.collect());
        for (item, error) in self.error_items.iter().zip(&mut self.errors) {
            let base = prefixed.get(item).unwrap_or(&error.name);
            for variant in &mut error.variants {
                let name = format!("{base}{}", ident_text(&variant.ident));
                variant.schema =
                    if variant.is_problem { taken.take(&name, "Variant") } else { name };
            }
        }
    }

    /// Returns the schema name of an instantiated generic type: `PageUser` for `Page<User>`.
    pub(crate) fn instance_name(&self, name: &str, arguments: &[Type]) -> String {
        let arguments = arguments.iter().map(|argument| self.spelled(argument));
        std::iter::once(name.to_owned()).chain(arguments).collect()
    }

    /// Returns the part of a schema name that stands for a type argument.
    fn spelled(&self, ty: &Type) -> String {
        match ty {
            Type::Bool => "Boolean".into(),
            Type::Integer(Integer { bits, signed, nonzero }) => format!(
                "{}{}{bits}",
                if *nonzero { "NonZero" } else { "" },
                if *signed { "Int" } else { "Uint" }
            ),
            Type::Float(32) => "Float".into(),
            Type::Float(_) => "Double".into(),
            Type::Char => "Char".into(),
            Type::String => "String".into(),
            Type::Option(inner) => format!("Option{}", self.spelled(inner)),
            Type::List(item, None) => format!("List{}", self.spelled(item)),
            Type::List(item, Some(length)) => format!("Array{length}{}", self.spelled(item)),
            Type::Map(key, value) if **key == Type::String => format!("Map{}", self.spelled(value)),
            Type::Map(key, value) => format!("Map{}{}", self.spelled(key), self.spelled(value)),
            Type::Named(id) => self.defs[id.0].name.clone(),
            Type::Extern(ty) => pascal(&ty.name),
            Type::Bytes => "Bytes".into(),
            Type::Upload => "Upload".into(),
            Type::Download => "Download".into(),
            Type::Events(event) => format!("Events{}", self.spelled(event)),
        }
    }

    /// Returns module-prefixed names for items that share a name.
    fn distinct_names(&self, items: Vec<(ItemId, String)>) -> BTreeMap<ItemId, String> {
        let mut groups: BTreeMap<String, BTreeSet<ItemId>> = BTreeMap::new();
        for (item, name) in items {
            groups.entry(name).or_default().insert(item);
        }
        let mut names = BTreeMap::new();
        for (name, group) in groups.iter().filter(|(_, group)| group.len() > 1) {
            let paths = group.iter().map(|item| self.modules.path(item.0));
            let paths: Vec<Vec<String>> =
                paths.map(|path| path.iter().map(|part| pascal(part)).collect()).collect();
            let Some(prefixes) = distinct_prefixes(&paths) else { continue };
            for (item, prefix) in group.iter().zip(prefixes) {
                names.insert(*item, format!("{prefix}{name}"));
            }
        }
        names
    }
}

/// Joins the last segments of each module path, using the fewest that make all results differ.
/// Returns `None` if no number of segments does.
fn distinct_prefixes(paths: &[Vec<String>]) -> Option<Vec<String>> {
    let longest = paths.iter().map(Vec::len).max()?;
    for length in 1..=longest {
        let prefixes: Vec<String> =
            paths.iter().map(|path| path[path.len().saturating_sub(length)..].concat()).collect();
        let distinct: BTreeSet<&String> = prefixes.iter().collect();
        if distinct.len() == paths.len() {
            return Some(prefixes);
        }
    }
    None
}

/// Whether a type is a schema of the document. A reply is a whole response instead.
fn has_schema(kind: &TypeKind) -> bool {
    !matches!(kind, TypeKind::Reply(_))
}
