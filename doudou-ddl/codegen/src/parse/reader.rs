//! Finds the tables among the structs of a domain, and resolves their fields.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use doudou_build::syntax::{ItemId, ModuleId, Modules, Resolved};

use super::definition::{self, Body, Definition};
use super::field::{Member, MemberSyntax};
use super::files::{self, ParseError, Syntax};
use super::manifest;
use super::problem::{Problem, SourceSpan};
use super::settings::Settings;

/// The parser state: modules, parsed structs and diagnostics.
pub(super) struct Reader {
    pub(super) modules: Modules,
    /// The domain's definitions, by unqualified name.
    pub(super) named: BTreeMap<String, Vec<ItemId>>,
    pub(super) problems: Vec<Problem>,
    /// The structs that an error has already named as not being tables.
    pub(super) reported: BTreeSet<ItemId>,
    pub(super) wide_columns: Option<bool>,
    pub(super) distributes_tenants: bool,
    definitions: BTreeMap<ItemId, Definition>,
    structs: BTreeMap<ItemId, Arc<Struct>>,
    /// The names of the dependencies that export `Table`, which may be renamed.
    derive_crates: Vec<String>,
}

/// A parsed struct.
#[derive(Debug)]
pub(super) struct Struct {
    pub(super) ident: String,
    pub(super) place: SourceSpan,
    pub(super) settings: Settings,
    pub(super) members: Vec<Member>,
    pub(super) gaps: Gaps,
}

/// The parts that a struct may lack because of its errors. Their absence is no further mistake.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Gaps {
    None,
    /// An attribute was rejected, and it may have declared a key.
    Keys,
    /// An embedded struct is missing, with its columns and keys.
    Columns,
}

impl Struct {
    /// Returns pairs of field name and column name. Embedded fields are omitted.
    pub(super) fn columns(&self) -> impl Iterator<Item = (&str, &str)> {
        self.members.iter().filter_map(|member| match member {
            Member::Column(field) => Some((&*field.ident, &*field.column.name)),
            Member::Embed(..) => None,
        })
    }
}

impl Reader {
    pub(super) fn new(domain: &Path, syntax: Syntax) -> Result<Self, ParseError> {
        let (mut modules, definitions) = files::read(domain, syntax)?;
        manifest::check(domain, &mut modules);
        let mut named: BTreeMap<String, Vec<ItemId>> = BTreeMap::new();
        for (id, definition) in &definitions {
            named.entry(definition.ident.clone()).or_default().push(*id);
        }
        let derive_crates = manifest::derive_crates(domain);
        Ok(Self {
            modules,
            named,
            problems: Vec::new(),
            reported: BTreeSet::new(),
            wide_columns: manifest::wide_columns(domain),
            distributes_tenants: manifest::distributes_tenants(domain),
            definitions,
            structs: BTreeMap::new(),
            derive_crates,
        })
    }

    /// Returns the structs that declare tables, in order.
    pub(super) fn tables(&mut self) -> Vec<(ItemId, Arc<Struct>)> {
        let ids: Vec<ItemId> = self.definitions.keys().copied().collect();
        ids.into_iter().filter_map(|id| Some((id, self.table(id)?))).collect()
    }

    /// Returns the struct of an item if it derives `Table` and has no `skip`. Reports a struct that
    /// derives `Table` but can't be one.
    fn table(&mut self, id: ItemId) -> Option<Arc<Struct>> {
        let definition = self.definition(id)?;
        let refusal = definition.body.as_mut()?.refusal.take();
        let derives = std::mem::take(&mut definition.table_derives);
        if !derives.iter().any(|path| self.is_ours(id.0, path)) {
            return None;
        }

        if let Some(refusal) = refusal {
            self.problems.push(refusal);
            self.reported.insert(id);
            return None;
        }
        self.structure(id).filter(|structure| !structure.settings.skip)
    }

    /// Whether a derive is the `Table` of doudou-ddl.
    fn is_ours(&mut self, module: ModuleId, path: &[String]) -> bool {
        let is_table = |path: &[String]| path.last().is_some_and(|last| last == "Table");
        let Some(Resolved::Extern(full)) = self.modules.resolve(module, path) else {
            return is_table(path);
        };
        if !is_table(&full) {
            return false;
        }
        match &full[..] {
            // A bare `Table` may come from a glob import, so its crate is unknown.
            [_] => true,
            [crate_name, ..] => {
                crate_name.starts_with("doudou") || self.derive_crates.contains(crate_name)
            }
            [] => false,
        }
    }

    /// Returns the definition of an item. Items outside the domain are read at their first use.
    pub(super) fn definition(&mut self, id: ItemId) -> Option<&mut Definition> {
        match self.definitions.entry(id) {
            Entry::Occupied(known) => Some(known.into_mut()),
            Entry::Vacant(new) => {
                let (module, index) = id;
                let item = self.modules.items(module).get(index)?;
                Some(new.insert(definition::read(module, item)?))
            }
        }
    }

    /// Returns the resolved struct of an item. The result is cached.
    pub(super) fn structure(&mut self, id: ItemId) -> Option<Arc<Struct>> {
        let definition = self.definition(id)?;
        // The first call takes the body, so that its problems are reported only once.
        let Some(body) = definition.body.take() else { return self.structs.get(&id).cloned() };
        let ident = definition.ident.clone();
        let Body { place, settings, members: unresolved, problems, .. } = *body;
        let mut gaps = if problems.is_empty() { Gaps::None } else { Gaps::Keys };
        self.problems.extend(problems);

        let mut members = Vec::with_capacity(unresolved.len());
        for member in unresolved {
            match self.resolve_member(member) {
                Some(member) => members.push(member),
                None => gaps = Gaps::Columns,
            }
        }

        let structure = Arc::new(Struct { ident, place, settings, members, gaps });
        self.structs.insert(id, Arc::clone(&structure));
        Some(structure)
    }

    /// Resolves the names in a field's type. Returns `None` if its embedded struct isn't found.
    fn resolve_member(&mut self, member: MemberSyntax) -> Option<Member> {
        match member {
            MemberSyntax::Column(field) => Some(Member::Column(field)),
            MemberSyntax::Embed(path, place) => Some(Member::Embed(self.embedded(&path)?, place)),
            MemberSyntax::Unresolved(mut field, ty) => {
                let rust = self.rust_type(&ty, field.needs_rust_type(), 0);
                field.finish(rust, &mut self.problems);
                Some(Member::Column(field))
            }
        }
    }
}
