//! Decides which names mean the same table.
//!
//! A struct, a record, the catalogue, a plan and a flag may all spell one table differently:
//! `OrderItem` and `orderitem`, `item` and `public.item`, or a long name and its first 63 bytes. So
//! tables are compared only by their [`TableKey`]. A name stays for what is written: SQL, records
//! and messages.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use crate::Kind;
use crate::declared::{Table, TableName};

/// A database's rule for the letter case of names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Case {
    /// `a` and `A` are two names.
    Sensitive,
    /// `a` and `A` are one name, but `ä` and `Ä` are two.
    AsciiInsensitive,
    /// `ä` and `Ä` are one name.
    Insensitive,
}

impl Case {
    /// Returns the form in which a name is compared.
    #[must_use]
    pub fn key(self, name: &str) -> Cow<'_, str> {
        match self {
            Self::Insensitive if !name.is_ascii() => name.to_lowercase().into(),
            Self::Insensitive | Self::AsciiInsensitive
                if name.bytes().any(|byte| byte.is_ascii_uppercase()) =>
            {
                name.to_ascii_lowercase().into()
            }
            _ => name.into(),
        }
    }
}

/// The identity of a table. It is equal for all names that one connection takes for that table.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TableKey(String);

impl TableKey {
    /// Returns the shortest name of the table: `item` in the connection's own namespace, and
    /// `auth.item` elsewhere.
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

/// A connection's rules for the names of tables. It makes their keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Naming {
    /// The namespace of the tables that state none, if the database has namespaces.
    home: Option<String>,
    case: Case,
    /// The number of bytes to which the server cuts a name, if it does.
    longest: Option<usize>,
}

impl Naming {
    /// Returns the rules of a server with default settings.
    pub(crate) fn by_default(kind: Kind) -> Self {
        Self {
            home: kind.default_namespace().map(str::to_owned),
            case: if kind.folds_table_names() { Case::AsciiInsensitive } else { Case::Sensitive },
            longest: kind.longest_name(),
        }
    }

    /// Returns the rules of a database without namespaces, which cuts no name.
    pub(crate) const fn flat(case: Case) -> Self {
        Self { home: None, case, longest: None }
    }

    /// Returns the rules of a database that keeps the letter case, and cuts names to `longest` bytes.
    #[cfg(feature = "postgres")]
    pub(crate) fn in_namespace(home: &str, longest: usize) -> Self {
        Self { home: Some(home.to_owned()), case: Case::Sensitive, longest: Some(longest) }
    }

    /// Returns the key of a name.
    #[must_use]
    pub fn key(&self, name: &TableName) -> TableKey {
        self.key_in(name.namespace.as_deref(), &name.name)
    }

    /// Returns the key of a declared or described table.
    #[must_use]
    pub fn of(&self, table: &Table) -> TableKey {
        self.beside(table, &table.name)
    }

    /// Returns the key of the table or view `name` in the namespace of `table`.
    #[must_use]
    pub fn beside(&self, table: &Table, name: &str) -> TableKey {
        self.key_in(table.namespace.as_deref(), name)
    }

    /// Returns the keys of the names in a table's `rename_from`, the latest first.
    pub fn former<'a>(&'a self, table: &'a Table) -> impl Iterator<Item = TableKey> + 'a {
        table.renamed_from.iter().chain(&table.earlier_names).map(|name| self.beside(table, name))
    }

    /// Returns the key of `name` or `namespace.name`, as records, plans and users write a table.
    #[must_use]
    pub fn parse(&self, text: &str) -> TableKey {
        match text.split_once('.') {
            Some((namespace, name)) => self.key_in(Some(namespace), name),
            None => self.key_in(None, text),
        }
    }

    /// Gives a user's name for a table the prefix, unless it has it in the same letter case.
    fn with_prefix(given: &str, prefix: &str) -> String {
        let (namespace, name) = given.split_at(given.rfind('.').map_or(0, |dot| dot + 1));
        format!("{namespace}{prefix}{}", name.strip_prefix(prefix).unwrap_or(name))
    }

    /// Returns the full name of the one table that a user means.
    ///
    /// The name may also have the prefix as the server stores it, unless that is ambiguous: with the
    /// prefix `App`, `apple` means `Appapple` if that is among the `existing` tables.
    #[must_use]
    pub fn resolve(&self, given: &str, prefix: &str, existing: &BTreeSet<String>) -> String {
        let full = Self::with_prefix(given, prefix);
        let key = self.parse(&full);
        let exists = existing.iter().any(|table| self.parse(table) == key);
        let has_stored_prefix = given.starts_with(&*self.case.key(prefix));
        if has_stored_prefix && !exists { given.to_owned() } else { full }
    }

    /// Whether a name without a namespace begins with `prefix`.
    #[must_use]
    pub fn has_prefix(&self, name: &str, prefix: &str) -> bool {
        self.without_prefix(name, prefix).is_some()
    }

    /// Returns the rest of a name that begins with `prefix`.
    pub(crate) fn without_prefix<'a>(&self, name: &'a str, prefix: &str) -> Option<&'a str> {
        let (start, rest) = name.split_at_checked(prefix.len())?;
        (self.case.key(start) == self.case.key(prefix)).then_some(rest)
    }

    /// Whether a user's name, which may omit the prefix, means `table`.
    pub(crate) fn is_meant(&self, given: &str, prefix: &str, table: &TableKey) -> bool {
        self.parse(given) == *table || self.parse(&Self::with_prefix(given, prefix)) == *table
    }

    /// Returns the table with this key.
    #[must_use]
    pub fn find<'a>(&self, tables: &'a [Table], key: &TableKey) -> Option<&'a Table> {
        tables.iter().find(|table| self.text(table.namespace.as_deref(), &table.name) == key.0)
    }

    /// Indexes tables by their keys.
    #[must_use]
    pub fn index<'a>(&self, tables: &'a [Table]) -> HashMap<TableKey, &'a Table> {
        tables.iter().map(|table| (self.of(table), table)).collect()
    }

    /// Whether the server takes `a` and `A` for one table.
    pub(crate) fn ignores_case(&self) -> bool {
        self.case != Case::Sensitive
    }

    /// Returns the namespace of the tables that state none, if the database has namespaces.
    pub(crate) fn home(&self) -> Option<&str> {
        self.home.as_deref()
    }

    /// Returns the key of the table `name` in a namespace, or else in the connection's own.
    pub(crate) fn key_in(&self, namespace: Option<&str>, name: &str) -> TableKey {
        TableKey(self.text(namespace, name).into_owned())
    }

    /// Returns the text of a table's key, which omits the connection's own namespace.
    fn text<'a>(&self, namespace: Option<&str>, name: &'a str) -> Cow<'a, str> {
        let name = self.as_stored(name);
        match namespace.map(|namespace| self.as_stored(namespace)) {
            Some(namespace) if Some(&*namespace) != self.home() => {
                format!("{namespace}.{name}").into()
            }
            _ => name,
        }
    }

    /// Cuts a name as the server does, and returns the form in which it is compared.
    fn as_stored<'a>(&self, name: &'a str) -> Cow<'a, str> {
        let end = self.longest.map_or(name.len(), |longest| name.floor_char_boundary(longest));
        self.case.key(&name[..end])
    }
}

/// Splits `name` or `namespace.name`, for writing SQL.
pub(crate) fn parse_name(text: &str) -> TableName {
    match text.split_once('.') {
        Some((namespace, name)) => {
            TableName { namespace: Some(namespace.to_owned()), name: name.to_owned() }
        }
        None => TableName { namespace: None, name: text.to_owned() },
    }
}
