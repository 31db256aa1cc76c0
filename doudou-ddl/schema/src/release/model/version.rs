//! A version of a program, as recorded in the database.

use std::hash::Hasher as _;
use std::time::Duration;

use super::usage::TableUse;
use super::used_tables::UsedTables;
use crate::Kind;
use crate::declared::Table;
use crate::naming::{Case, Naming};

/// The suffix of the name of a version that runs in development.
pub const DEVELOPMENT: &str = " in development";

/// The name under which the records know the structs of the command and of the library.
pub const COMMAND_VERSION: &str = "doudou-ddl sync";

/// The version name of the placeholder for a program that used a table before versions were
/// recorded.
pub(crate) const UNRECORDED: &str = "unrecorded";

/// The version name that marks a record as an external reader, and not a program version.
pub(crate) const READER: &str = "(reader)";

/// A version of a program, with the tables that it uses.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Version {
    /// The name of the program. It is empty if the record stands for a run of `doudou ddl sync`.
    pub service: String,
    /// The name of the version.
    pub name: String,
    /// A hash of the service name, the version name and the tables. Two builds with the same
    /// version name but different tables have different ids.
    pub id: String,
    /// The time since the version's last heartbeat.
    pub absent_for: Duration,
    /// How much longer the schema is kept compatible with this version if it sends no further
    /// heartbeat. `None` if it doesn't count as running.
    pub needed_for: Option<Duration>,
    /// Whether the version has ever completed a startup on this database.
    pub(crate) has_started: bool,
    /// A sequence number that orders versions by when they were first recorded.
    pub(crate) position: u64,
    pub(crate) tables: UsedTables,
}

impl Version {
    /// Creates a version that counts as running for the rollback window `window`.
    #[must_use]
    pub fn new(service: &str, name: &str, kind: Kind, tables: &[Table], window: Duration) -> Self {
        // A sync looks up only its own structs here, so all names are spelled alike.
        Self::with_naming(&Naming::flat(Case::Sensitive), service, name, kind, tables, window)
    }

    /// Like [`new`](Self::new), for a version whose tables are compared with other structs.
    pub(crate) fn with_naming(
        naming: &Naming,
        service: &str,
        name: &str,
        kind: Kind,
        tables: &[Table],
        window: Duration,
    ) -> Self {
        let tables = tables.iter().map(|table| TableUse::of(kind, table));
        let mut version = Self {
            service: service.to_owned(),
            name: name.to_owned(),
            id: String::new(),
            absent_for: Duration::ZERO,
            needed_for: Some(window),
            has_started: true,
            position: u64::MAX,
            tables: UsedTables::new(naming, tables),
        };
        let identities: Vec<_> = version.tables.all().iter().map(TableUse::identity).collect();
        version.id =
            fingerprint(&[service, name, &serde_json::to_string(&identities).unwrap_or_default()]);
        version
    }

    /// Returns the version's name for messages: `shop 1.2.0 (3f2a9c)`.
    #[must_use]
    pub fn label(&self) -> String {
        match &*self.service {
            "" => self.name.clone(),
            reader if self.is_reader() => format!("the reader {reader}"),
            service => format!("{service} {} ({})", self.name, self.short_id()),
        }
    }

    pub(crate) fn short_id(&self) -> String {
        format!("{:.6}", self.id)
    }

    /// Whether this is an external reader, whose columns are kept until its record is deleted.
    #[must_use]
    pub fn is_reader(&self) -> bool {
        self.name == READER
    }

    /// Returns the columns that this version uses, as `table.column`.
    pub fn columns(&self) -> impl Iterator<Item = String> {
        self.tables.all().iter().flat_map(|table| {
            table.columns.iter().map(|column| format!("{}.{}", table.name, column.name))
        })
    }

    /// Whether this version's structs were applied to the database: it has completed a startup, or
    /// it stands for a run of `doudou ddl sync`.
    pub(crate) fn was_applied(&self) -> bool {
        (self.has_started || self.service.is_empty()) && !self.is_reader()
    }

    /// Whether this version ran in development mode, in which migrations don't wait for other
    /// versions.
    pub(crate) fn is_development(&self) -> bool {
        self.name.ends_with(DEVELOPMENT)
    }

    /// Whether this is a program version that declares the same tables as `other`.
    pub(crate) fn has_structs_of(&self, other: &Self) -> bool {
        let own_tables = self.tables.all().iter().map(TableUse::form);
        let other_tables = other.tables.all().iter().map(TableUse::form);
        !self.is_reader() && own_tables.eq(other_tables)
    }

    pub(crate) fn json(&self) -> String {
        serde_json::to_string(self.tables.all()).unwrap_or_default()
    }

    /// Returns this version's declaration of `table`, which it may know under the same, a former or
    /// a later name.
    pub(crate) fn table(&self, table: &Table) -> Option<&TableUse> {
        self.tables.of(table)
    }

    /// Whether this version is later than `other`. Dotted version numbers decide if both have one
    /// and they differ. Otherwise the version that was recorded later is the later one.
    pub(crate) fn follows(&self, other: &Self) -> bool {
        match (dotted_numbers(&self.name), dotted_numbers(&other.name)) {
            (Some(own), Some(others)) if own != others => own > others,
            _ => self.position > other.position,
        }
    }
}

/// Returns the numbers of a version name such as `1.2.0` or `v1.2`, and `None` for any other name.
fn dotted_numbers(name: &str) -> Option<Vec<u64>> {
    let name = name.trim_start_matches('v');
    if !name.contains('.') {
        return None;
    }
    name.split('.').map(|number| number.parse().ok()).collect()
}

/// Returns the 64-bit FNV-1a hash of the parts, in hexadecimal digits.
#[must_use]
pub fn fingerprint(parts: &[&str]) -> String {
    let mut hasher = fnv::FnvHasher::default();
    for part in parts {
        hasher.write(part.as_bytes());
        hasher.write_u8(0);
    }
    let hash = hasher.finish();
    format!("{hash:016x}")
}

#[cfg(test)]
mod tests {
    #[test]
    fn stored_fingerprints_stay_the_same() {
        assert_eq!(super::fingerprint(&["a", "bc"]), "401801fc84f3ca79");
    }
}
