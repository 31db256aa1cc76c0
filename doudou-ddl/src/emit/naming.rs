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

impl<'a> Naming<'a> {
    pub(super) fn new(prefix: &'a str, derives: Derives, tables: &[Table]) -> Self {
        let mut mentioned = BTreeSet::new();
        for mut table in tables.iter().filter(|_| !prefix.is_empty()).cloned() {
            let types: Vec<_> =
                table.columns.iter().filter_map(|column| column.sql_type.clone()).collect();
            for sql in table.expressions_mut().map(|sql| &*sql).chain(&types) {
                let words = sql.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
                mentioned.extend(words.map(str::to_owned));
            }
        }
        Self { prefix, derives, mentioned, ..Self::default() }
    }

    /// Whether the field of a required column is an `Option`.
    pub(super) fn is_optional(&self, table: &Table, column: &Column) -> bool {
        !self.optional.is_empty()
            && self.optional.contains(&(table.full_name(), column.name.clone()))
    }

    /// Describes the enum of a named type. Without a stated name, the type follows the prefix.
    pub(super) fn named_enum(&self, name: &str, ty: &TableName, labels: &[String]) -> Enum {
        let follows_prefix = !self.prefix.is_empty()
            && ty.namespace.is_none()
            && ty.name == format!("{}{}", self.prefix, snake_case(name))
            && !self.mentioned.contains(&ty.name);
        Enum::new(name, (!follows_prefix).then_some(ty), labels)
    }

    /// Names the structs of these tables, and returns the name of a new module for each.
    ///
    /// Of tables that would get the same name, one in the connection's own namespace and in lower
    /// case keeps it. Those in other namespaces begin with their namespace.
    pub(super) fn name_tables(&mut self, tables: &[&Table]) -> Vec<String> {
        let short =
            |table: &Table| stripped(stripped(&table.name, self.prefix), self.omitted).to_owned();
        let plain = |table: &Table| names::of_struct(&short(table));
        let mut counts = HashMap::<_, usize>::new();
        for table in tables {
            *counts.entry(plain(table).to_lowercase()).or_default() += 1;
        }
        let mut order: Vec<_> = tables.iter().enumerate().collect();
        order.sort_by_key(|(_, table)| {
            (table.namespace.is_some(), table.name.contains(char::is_uppercase))
        });
        let mut modules = vec![String::new(); tables.len()];
        for (at, table) in order {
            let name = plain(table);
            let own = short(table);
            let is_contested = counts[&name.to_lowercase()] > 1 || self.types.has(&name);
            let stem = match &table.namespace {
                Some(namespace) if is_contested => format!("{namespace}_{own}"),
                _ => own,
            };
            self.structs.insert(table.full_name(), self.types.unique(names::of_struct(&stem), ""));
            modules[at] = self.modules.unique(names::of_module(&stem), "_");
        }
        modules
    }

    /// Returns the Rust enum of a named type. A new one is added to `new_enums`.
    pub(super) fn enumeration(&mut self, ty: &TableName, labels: &[String]) -> Home {
        if let Some(home) = self.enums.get(ty) {
            return home.clone();
        }
        let own = stripped(&ty.name, self.prefix);
        let qualified = ty.namespace.iter().map(|namespace| format!("{namespace}_{own}"));
        let mut stems = std::iter::once(own.to_owned()).chain(qualified);
        let stem = stems.find(|stem| !self.types.has(&names::of_named_enum(stem)));
        let stem = stem.unwrap_or_else(|| format!("{own}_enum"));
        let name = self.types.unique(names::of_named_enum(&stem), "");
        let module = self.modules.unique(names::of_module(&stem), "_");
        self.new_enums.push((module.clone(), self.named_enum(&name, ty, labels)));
        let home = Home { module: vec![module], name };
        self.enums.insert(ty.clone(), home.clone());
        home
    }
}
