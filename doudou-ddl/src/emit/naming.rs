//! Assigns the names of structs, enums and modules.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use doudou_schema::declared::{Column, Table, TableName};

use super::describe::{Enum, stripped};
use super::names::{self, Names};
use super::package::Derives;
use crate::parse::snake_case;

/// The names in use, shared while structs are generated.
#[derive(Debug, Default)]
pub(super) struct Naming<'a> {
    /// The table name prefix.
    pub(super) prefix: &'a str,
    /// A further prefix that the names of new structs omit. Their `name` attribute has it.
    pub(super) omitted: &'a str,
    pub(super) derives: Derives,
    /// Struct name by table.
    pub(super) structs: BTreeMap<TableName, String>,
    /// The Rust enums of named types.
    pub(super) enums: BTreeMap<TableName, Home>,
    /// The enums of named types that still need a file, each with its module.
    pub(super) new_enums: Vec<(String, Enum)>,
    /// The required columns whose fields are an `Option`, each with its table.
    pub(super) optional: BTreeSet<(TableName, String)>,
    /// The words in the SQL of all tables. A type that is among them needs its name in full.
    mentioned: BTreeSet<String>,
    /// The type names in use.
    pub(super) types: Names,
    /// The module names in use.
    pub(super) modules: Names,
}

/// The place of an enum.
#[derive(Debug, Clone)]
pub(super) struct Home {
    /// The path of its module, from the root of the domain.
    pub(super) module: Vec<String>,
    pub(super) name: String,
}

impl Home {
    /// Returns the path that leads from a module to the enum.
    pub(super) fn path_from(&self, module: &[String]) -> String {
        let shared = self.module.iter().zip(module).take_while(|(a, b)| a == b).count();
        let up = module[shared..].iter().map(|_| "super");
        let down = self.module[shared..].iter().chain([&self.name]).map(String::as_str);
        up.chain(down).collect::<Vec<_>>().join("::")
    }
}

/// Returns the words in the expressions and the stated column types of the tables.
fn words_in_sql(tables: &[Table]) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for table in tables {
        let types: Vec<_> =
            table.columns.iter().filter_map(|column| column.sql_type.clone()).collect();
        // A table lists its expressions only for editing, so this needs a copy.
        let mut copy = table.clone();
        for sql in copy.expressions_mut().map(|sql| &*sql).chain(&types) {
            let words = sql.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
            found.extend(words.map(str::to_owned));
        }
    }
    found
}

impl<'a> Naming<'a> {
    pub(super) fn new(prefix: &'a str, derives: Derives, tables: &[Table]) -> Self {
        // The words only decide whether an enum's type can follow the prefix.
        let mentioned = if prefix.is_empty() { BTreeSet::new() } else { words_in_sql(tables) };
        Self { prefix, derives, mentioned, ..Self::default() }
    }

    /// Whether the field of a required column is an `Option`.
    pub(super) fn is_optional(&self, table: &Table, column: &Column) -> bool {
        !self.optional.is_empty()
            && self.optional.contains(&(table.full_name(), column.name.clone()))
    }

    /// Describes the enum of a named type. It gets no `type_name` if the parser would derive the
    /// type's name from the prefix and the enum's name, and no SQL spells that name out.
    pub(super) fn named_enum(&self, name: &str, ty: &TableName, labels: &[String]) -> Enum {
        let follows_prefix = !self.prefix.is_empty()
            && ty.namespace.is_none()
            && ty.name == format!("{}{}", self.prefix, snake_case(name))
            && !self.mentioned.contains(&ty.name);
        let stated_type = if follows_prefix { None } else { Some(ty) };
        Enum::new(name, stated_type, labels)
    }

    /// Names the structs of these tables, and returns the name of a new module for each.
    ///
    /// Of tables that would get the same name, one in the connection's own namespace and in lower
    /// case keeps it. Those in other namespaces begin with their namespace.
    pub(super) fn name_tables(&mut self, tables: &[&Table]) -> Vec<String> {
        let mut tables_per_name = HashMap::<String, usize>::new();
        for table in tables {
            let name = names::of_struct(&self.short_name(table));
            *tables_per_name.entry(name.to_lowercase()).or_default() += 1;
        }

        // `false` sorts first, and earlier tables get the better names.
        let mut order: Vec<_> = tables.iter().enumerate().collect();
        order.sort_by_key(|(_, table)| {
            (table.namespace.is_some(), table.name.contains(char::is_uppercase))
        });

        let mut modules = vec![String::new(); tables.len()];
        for (at, table) in order {
            let short_name = self.short_name(table);
            let name = names::of_struct(&short_name);
            let is_contested = tables_per_name[&name.to_lowercase()] > 1 || self.types.has(&name);
            let stem = match &table.namespace {
                Some(namespace) if is_contested => format!("{namespace}_{short_name}"),
                _ => short_name,
            };
            self.structs.insert(table.full_name(), self.types.unique(names::of_struct(&stem), ""));
            modules[at] = self.modules.unique(names::of_module(&stem), "_");
        }
        modules
    }

    /// Returns a table's name without both prefixes.
    fn short_name(&self, table: &Table) -> String {
        stripped(stripped(&table.name, self.prefix), self.omitted).to_owned()
    }

    /// Returns the Rust enum of a named type. A new one is added to `new_enums`.
    pub(super) fn enumeration(&mut self, ty: &TableName, labels: &[String]) -> Home {
        if let Some(home) = self.enums.get(ty) {
            return home.clone();
        }

        // If the type's own name is taken, try it after its namespace, and then with a suffix.
        let own = stripped(&ty.name, self.prefix);
        let mut stems = vec![own.to_owned()];
        if let Some(namespace) = &ty.namespace {
            stems.push(format!("{namespace}_{own}"));
        }
        let free_stem = stems.into_iter().find(|stem| !self.types.has(&names::of_named_enum(stem)));
        let stem = free_stem.unwrap_or_else(|| format!("{own}_enum"));

        let name = self.types.unique(names::of_named_enum(&stem), "");
        let module = self.modules.unique(names::of_module(&stem), "_");
        self.new_enums.push((module.clone(), self.named_enum(&name, ty, labels)));
        let home = Home { module: vec![module], name };
        self.enums.insert(ty.clone(), home.clone());
        home
    }
}
