//! Resolves the attributes that name other tables.

use std::collections::HashMap;
use std::sync::Arc;

use doudou_build::syntax::ItemId;
use doudou_model::declared::{ForeignKey, TableName, names};

use super::draft::Draft;
use super::names::with_prefix;
use super::problem::{Declared, Problem};
use super::reader::{Reader, Struct};
use super::reference::{ReferenceSyntax, Target};
use super::settings::Settings;

/// The tables of a domain while they are connected.
pub(super) struct Relations<'a> {
    reader: &'a mut Reader,
    drafts: &'a mut [Draft],
    prefix: &'a str,
    /// The positions of the drafts, by struct and by table name.
    structs: HashMap<ItemId, usize>,
    tables: HashMap<TableName, usize>,
}

/// The table that an attribute names.
struct Found {
    name: TableName,
    /// The position of its draft, if the domain declares it.
    position: Option<usize>,
}

impl<'a> Relations<'a> {
    pub(super) fn new(
        reader: &'a mut Reader,
        structs: &[(ItemId, Arc<Struct>)],
        drafts: &'a mut [Draft],
        prefix: &'a str,
    ) -> Self {
        let structs = structs.iter().enumerate().map(|(at, (id, _))| (*id, at)).collect();
        let mut tables = HashMap::new();
        for (at, draft) in drafts.iter().enumerate() {
            // If two structs declare one table, its name stands for the first.
            tables.entry(draft.table.full_name()).or_insert(at);
        }
        Self { reader, drafts, prefix, structs, tables }
    }

    /// Resolves `partition_of` and `inherits` of the table at a position.
    pub(super) fn add_parents(&mut self, at: usize, settings: &Settings) {
        let mut partition_of = None;
        if let Some((parent, values)) = &settings.partition_of
            && let Some(parent) = self.find(parent)
        {
            partition_of = Some((parent.name, values.clone()));
        }
        let parents = settings.inherits.iter().filter_map(|parent| self.find(parent));
        let inherits = parents.map(|parent| parent.name).collect();

        let table = &mut self.drafts[at].table;
        table.partition_of = partition_of;
        table.inherits = inherits;
    }

    /// Adds a foreign key to the table at a position. `column` is that of the field which carries
    /// the attribute, and `is_embedded` says whether the field belongs to an embedded struct.
    pub(super) fn add_foreign_key(
        &mut self,
        at: usize,
        syntax: &ReferenceSyntax,
        column: Option<&str>,
        is_embedded: bool,
    ) {
        let Some(mut key) = self.foreign_key(at, syntax, column) else { return };
        let own = &mut self.drafts[at];
        if !key.is_named {
            key.name = names::foreign_key_name(&key.columns, &key.parent.name, &key.references);
            // Several tables may embed the field, and a database may need distinct names.
            if is_embedded {
                key.name = names::qualified(&key.name, &own.table.name);
            }
        }
        own.table.foreign_keys.push(key);
        own.spans.foreign_keys.push(syntax.spans.clone());
    }

    /// Resolves the columns and the parent of a foreign key. Returns `None` if one of them is unknown,
    /// or if the two sides differ in length.
    fn foreign_key(
        &mut self,
        at: usize,
        syntax: &ReferenceSyntax,
        column: Option<&str>,
    ) -> Option<ForeignKey> {
        let own = &self.drafts[at];
        let problems = &mut self.reader.problems;
        let mut columns = own.find_columns(&syntax.columns, problems)?;
        columns.extend(column.map(str::to_owned));
        let on_delete_sets = own.find_columns(&syntax.on_delete_sets, problems)?;

        let namespace = syntax.key.parent.namespace.clone();
        let Found { name: mut parent, position: parent_position } = match &syntax.target {
            // With a stated schema, a name in quotes gets no prefix and needs no struct.
            Target::Table(name) if namespace.is_some() => Found {
                name: TableName { namespace: None, name: name.value.clone() },
                position: None,
            },
            target => self.find(target)?,
        };
        parent.namespace = namespace.or(parent.namespace);

        let references = match parent_position {
            Some(at) => {
                self.drafts[at].find_columns(&syntax.references, &mut self.reader.problems)?
            }
            None => syntax.references.iter().map(|name| name.value.clone()).collect(),
        };
        if references.len() != columns.len() {
            let message = format!(
                "{} to {}: both sides of a foreign key need the same number of columns",
                columns.len(),
                references.len()
            );
            self.reader.problems.push(Problem::error(syntax.spans.of("references"), message));
            return None;
        }

        // A key from or to the struct of a view is no constraint in the database. But a parent in
        // quotes asks for a constraint, because such a struct may stand for another program's table.
        let leads_to_view = matches!(syntax.target, Target::Struct(_))
            && parent_position.is_some_and(|parent| self.drafts[parent].table.is_view);
        let is_virtual = leads_to_view || self.drafts[at].table.is_view;
        Some(ForeignKey {
            columns,
            parent,
            references,
            on_delete_sets,
            is_virtual,
            ..syntax.key.clone()
        })
    }

    fn find(&mut self, target: &Target) -> Option<Found> {
        match target {
            Target::Struct(path) => self.find_struct(path),
            Target::Table(name) => self.find_table(name),
        }
    }

    /// Resolves the path of a table's struct, and reports a path that leads to no table.
    fn find_struct(&mut self, path: &Declared<Vec<String>>) -> Option<Found> {
        let Self { reader, drafts, .. } = self;
        let found = reader.resolve(path.place.module, &path.value);
        if let Some(&at) = found.and_then(|id| self.structs.get(&id)) {
            return Some(Found { name: drafts[at].table.full_name(), position: Some(at) });
        }

        // The struct may be in a file that couldn't be read.
        if reader.modules.broken {
            return None;
        }
        // A struct that is no table gets only one error.
        if let Some(id) = found
            && !reader.reported.insert(id)
        {
            return None;
        }

        let name = path.value.join("::");
        let last = path.value.last().map_or("", |last| &**last);
        let meant = reader
            .modules
            .suggestions
            .closest(last, drafts.iter().map(|draft| &*draft.ident))
            .filter(|suggestion| *suggestion != last);
        let message = match found {
            Some(_) => format!("`{name}` is not a table: it doesn't derive `Table`"),
            None => format!("unknown table struct `{name}`"),
        };
        let help =
            "derive `Table` for it, or name the table in quotes: `references(\"dept\".\"id\")`";
        reader.problems.push(Problem::error(path.place, message).meant(meant, help));
        None
    }

    /// Resolves a table name. The table must be in the domain unless the name begins with `=`.
    fn find_table(&mut self, name: &Declared<String>) -> Option<Found> {
        let Self { reader, drafts, prefix, .. } = self;
        let table = TableName { namespace: None, name: with_prefix(prefix, &name.value) };
        let position = self.tables.get(&table).copied();
        // In an incomplete module tree, the table's struct may be in a file that couldn't be read.
        if position.is_some() || name.value.starts_with('=') || reader.modules.broken {
            return Some(Found { name: table, position });
        }

        let known = drafts.iter().filter_map(|draft| draft.table.name.strip_prefix(*prefix));
        let meant = reader.modules.suggestions.closest(&name.value, known);
        let help = format!(
            "declare it, or write `\"={}\"` for a table that belongs to another program",
            name.value
        );
        reader.problems.push(
            Problem::error(name.place, format!("no struct declares the table `{table}`"))
                .meant(meant, &help),
        );
        None
    }
}
