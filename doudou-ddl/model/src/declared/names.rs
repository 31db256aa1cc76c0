//! The names of indexes and constraints that a struct leaves unnamed.
//!
//! Databases hold these names, so the rules and the hash must never change.

use super::{Index, IndexKey, IndexKind};

/// Maximum length of an identifier, in characters.
pub const LONGEST: usize = 64;

/// The table in which versions record themselves.
pub const VERSIONS: &str = "doudou_versions";

/// The table of finished steps and unfinished changes.
pub const STEPS: &str = "doudou_steps";

/// The table of the statements that syncs have run.
pub const HISTORY: &str = "doudou_history";

/// The table whose existence protects a database: it then accepts only saved plans.
pub const PROTECTION: &str = "doudou_protection";

/// The table of the locks that hold across the nodes of a Galera cluster.
pub const LOCKS: &str = "doudou_locks";

/// The table of sessions, API keys and failed logins, without the prefix.
pub const LOGINS: &str = "doudou_logins";

/// The table of jobs, without the prefix.
pub const JOBS: &str = "doudou_jobs";

/// The table of the schedules of jobs, without the prefix.
pub const SCHEDULES: &str = "doudou_schedules";

/// The table of idempotency keys, without the prefix.
pub const KEYS: &str = "doudou_keys";

/// The table that orders the jobs of each key, without the prefix.
pub const TURNS: &str = "doudou_turns";

/// The table of the events of topics, without the prefix.
pub const EVENTS: &str = "doudou_events";

/// The table of the subscriptions to topics, without the prefix.
pub const SUBSCRIPTIONS: &str = "doudou_subscriptions";

/// Starts the name of a replaced check that stays for a running version. Any plan that doesn't
/// declare such a check drops it.
pub const KEPT_CHECK: &str = "doudou_kept_";

/// Our tables whose names take the prefix.
const PREFIXED: &[&str] = &[LOGINS, JOBS, SCHEDULES, KEYS, TURNS, EVENTS, SUBSCRIPTIONS];

/// Whether a server has made up the name of a check, by numbering those of its table.
#[must_use]
pub fn is_numbered_check(name: &str) -> bool {
    let stem = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
    stem == "CONSTRAINT_" || stem.ends_with("_chk_")
}

/// Whether a table holds our own records. It needs no struct, and is never pruned.
#[must_use]
pub fn is_ours(table: &str) -> bool {
    is_of_migrations(table) || PREFIXED.iter().any(|name| table.ends_with(name))
}

/// Whether a table holds the state of one database's migrations, which a copy of its schema must
/// not get.
#[must_use]
pub fn is_of_migrations(table: &str) -> bool {
    [VERSIONS, STEPS, HISTORY, PROTECTION, LOCKS].contains(&table)
}

/// Compares column, index or constraint names, ignoring case.
#[must_use]
pub fn same_name(one: &str, other: &str) -> bool {
    if one.is_ascii() && other.is_ascii() {
        return one.eq_ignore_ascii_case(other);
    }
    one.to_lowercase() == other.to_lowercase()
}

/// Returns the default index name: `<column>_idx`.
#[must_use]
pub fn index_name<'a>(columns: impl IntoIterator<Item = &'a str>) -> String {
    let mut name: String = columns.into_iter().flat_map(|column| [column, "_"]).collect();
    name.push_str("idx");
    name
}

/// Returns the default foreign key name: `fk_<column>_<table>_<referenced column>`.
#[must_use]
pub fn foreign_key_name(columns: &[String], table: &str, references: &[String]) -> String {
    format!("fk_{}_{table}_{}", columns.join("_"), references.join("_"))
}

/// Whether a name is short enough.
#[must_use]
pub fn fits(name: &str) -> bool {
    name.chars().count() <= LONGEST
}

/// Returns the FNV-1a hash of the parts.
pub fn hash<'a>(parts: impl IntoIterator<Item = &'a str>) -> u32 {
    doudou_text::fnv::hash32(parts.into_iter().flat_map(|part| part.bytes().chain([0])))
}

/// Appends `suffix` to as much of `stem` as an identifier has room for.
pub fn with_suffix(stem: &str, suffix: &str) -> String {
    stem.chars().take(LONGEST - suffix.len()).chain(suffix.chars()).collect()
}

/// Returns the names for an index, best first: `a_idx`, `a_fulltext_idx`, and `a_<hash>_idx`. The
/// last one always fits. A part is its key, its prefix length and whether it descends. `options` is
/// any further text that tells the index from others; only the hash uses it.
pub(crate) fn of_index<'a>(
    kind: IndexKind,
    parts: impl Iterator<Item = (&'a IndexKey, Option<u32>, bool)> + Clone,
    options: Option<&str>,
) -> [String; 3] {
    let kind = match kind {
        IndexKind::Primary | IndexKind::Unique => "unique",
        IndexKind::Plain => "plain",
        IndexKind::Fulltext => "fulltext",
        IndexKind::Spatial => "spatial",
    };
    let columns = parts.clone().filter_map(|(key, ..)| match key {
        IndexKey::Column(name) => Some(&**name),
        IndexKey::Expression(_) => None,
    });

    let mut part_texts = Vec::new();
    for (key, prefix, descends) in parts {
        let (IndexKey::Column(key) | IndexKey::Expression(key)) = key;
        part_texts.push(format!("{key} {} {descends}", prefix.unwrap_or(0)));
    }
    let hash = hash(part_texts.iter().map(String::as_str).chain([kind]).chain(options));

    let stem: String = columns.clone().flat_map(|column| [column, "_"]).collect();
    [
        index_name(columns.clone()),
        index_name(columns.chain([kind])),
        with_suffix(stem.trim_end_matches('_'), &format!("_{hash:08x}_idx")),
    ]
}

impl Index {
    /// Returns the names for this index if it has none, best first. The last one always fits, and
    /// differs between different indexes.
    #[must_use]
    pub fn default_names(&self) -> [String; 3] {
        let mut options = String::new();
        for part in &self.parts {
            options.extend(part.collation.as_deref());
            options.extend(part.ops.as_deref());
        }
        options.extend(self.include.iter().map(String::as_str));
        options.extend(self.condition.as_deref());
        options.extend(self.special_method());
        // Even an empty text would change the hash.
        let options = if options.is_empty() { None } else { Some(options.as_str()) };

        let parts = self.parts.iter().map(|part| (&part.key, part.prefix, part.descending));
        of_index(self.kind, parts, options)
    }
}

/// Returns a foreign key's default name with the key's own table in it: `fk_<owner>_<column>_…`.
#[must_use]
pub fn qualified(default: &str, owner: &str) -> String {
    default.replacen("fk_", &format!("fk_{owner}_"), 1)
}

/// Returns a foreign key name that always fits: `stem`, shortened if necessary, and a hash of the
/// key's columns and of `owner`.
#[must_use]
pub fn hashed<'a>(stem: &str, columns: impl Iterator<Item = &'a String>, owner: &'a str) -> String {
    with_suffix(stem, &format!("_{:08x}", hash(columns.map(String::as_str).chain([owner]))))
}
