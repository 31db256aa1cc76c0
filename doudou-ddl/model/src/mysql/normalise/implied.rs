//! The collation of text for which the struct states none.
//!
//! The server would use the *implied* collation: that of the database, or the default of a stated
//! `utf8mb4`. It is replaced if its charset lacks characters, or if it treats all emoji as equal.

use std::collections::HashMap;

use super::effective_collation;
use crate::mysql::model::Server;

/// The case-insensitive collation that tells emoji apart on all supported servers.
pub const PORTABLE: &str = "utf8mb4_unicode_520_ci";
const BINARY: &str = "utf8mb4_bin";

/// The case-insensitive collations of utf8mb4 that are not for a particular language.
const GENERAL: [&str; 5] = [
    "utf8mb4_0900_ai_ci",
    "utf8mb4_general_ci",
    "utf8mb4_uca1400_ai_ci",
    PORTABLE,
    "utf8mb4_unicode_ci",
];

/// The implied collations of a database, and how often its columns use each collation.
#[derive(Debug)]
pub struct Defaults<'a> {
    server: &'a Server,
    /// The default collation of the database.
    pub database: String,
    /// The default collation of utf8mb4.
    pub utf8mb4: String,
    uses: HashMap<String, Uses>,
}

/// The numbers of columns with one collation. The greater value is the better one for new text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Uses {
    /// The existing columns in the tables that have a struct.
    declared: usize,
    /// All columns that have or state it.
    all: usize,
}

impl<'a> Defaults<'a> {
    pub fn new(server: &'a Server) -> Self {
        let inherited = server.collation.as_str();
        let database =
            effective_collation(Some(&server.charset), Some(inherited), inherited, server);
        let utf8mb4 = effective_collation(Some("utf8mb4"), None, inherited, server);
        Self { server, database, utf8mb4, uses: HashMap::new() }
    }

    /// Counts a column that has or states a collation.
    pub fn count_use(&mut self, collation: String) {
        self.uses.entry(collation).or_default().all += 1;
    }

    /// Notes that a counted column exists in a table that has a struct.
    pub fn count_declared_use(&mut self, collation: String) {
        self.uses.entry(collation).or_default().declared += 1;
    }

    fn uses(&self, collation: &str) -> Uses {
        self.uses.get(collation).copied().unwrap_or_default()
    }

    /// Like [`for_new`](Self::for_new), for the text of a new table. If it ignores case, it takes
    /// the collation of the other structs' tables, so that it can be joined with them.
    ///
    /// Only existing tables count. Otherwise a struct that states a collation would decide on those
    /// of the others in an empty database.
    pub fn for_new_table<'s>(&'s self, implied: &'s str) -> &'s str {
        let alone = self.for_new(implied);
        let mut declared = Vec::new();
        for (collation, uses) in &self.uses {
            if uses.declared > 0 && collation.starts_with("utf8mb4_") && collation.ends_with("_ci")
            {
                declared.push(collation.as_str());
            }
        }
        // The rules of a language apply only if all tables have them.
        if declared.len() > 1 {
            declared.retain(|collation| GENERAL.contains(collation));
        }

        let rank = |collation: &&'s str| (self.uses(collation), *collation == alone, *collation);
        match declared.into_iter().max_by_key(rank) {
            Some(shared) if alone.ends_with("_ci") => shared,
            _ => alone,
        }
    }

    /// Returns the collation for new text. Servers refuse to compare two case-insensitive
    /// collations of one charset, so the one that other columns have wins.
    pub fn for_new<'s>(&'s self, implied: &'s str) -> &'s str {
        if holds_all_characters(implied) {
            let Some(successor) = self.successor(implied) else { return implied };
            let implied_uses = self.uses(implied);
            let prefers_successor = implied_uses.all == 0 || self.uses(successor) > implied_uses;
            return if prefers_successor { successor } else { implied };
        }

        // The charset lacks characters. Use utf8mb4, and ignore case only if `implied` does.
        if !implied.ends_with("_ci") {
            return BINARY;
        }
        let used = GENERAL.into_iter().filter(|collation| self.uses(collation).all > 0);
        let most_used = used.max_by_key(|collation| self.uses(collation));
        most_used.unwrap_or_else(|| self.for_new(&self.utf8mb4))
    }

    /// Whether existing text keeps its collation: it is the implied one, or one that
    /// [`for_new`](Self::for_new) may have chosen.
    pub fn keeps(&self, implied: &str, existing: &str) -> bool {
        if existing == implied {
            true
        } else if holds_all_characters(implied) {
            self.successor(implied) == Some(existing)
        } else if implied.ends_with("_ci") {
            GENERAL.contains(&existing)
        } else {
            existing == BINARY
        }
    }

    /// Whether a column without a stated collation may have got `existing`, under any default of the
    /// database. `of_table` is the collation of its table.
    pub fn may_have_chosen(&self, of_table: &str, existing: &str) -> bool {
        let are_both_general = GENERAL.contains(&of_table) && GENERAL.contains(&existing);
        self.keeps(of_table, existing) || are_both_general
    }

    /// Returns the replacement for a collation in which all characters above U+FFFF are equal.
    pub fn successor(&self, collation: &str) -> Option<&'static str> {
        let successor = match collation {
            "utf8mb4_general_ci" | "utf8mb4_unicode_ci" => PORTABLE,
            "utf8mb4_general_nopad_ci" | "utf8mb4_unicode_nopad_ci" => {
                "utf8mb4_unicode_520_nopad_ci"
            }
            _ => return None,
        };
        self.server.charsets.collations.contains_key(successor).then_some(successor)
    }
}

/// Whether the database's default collation is one of utf8mb4 that has a successor. A table without
/// a stated collation may then get that successor instead.
pub fn replaces_default_collation(server: &Server) -> bool {
    let defaults = Defaults::new(server);
    defaults.successor(&defaults.database).is_some()
}

/// Whether the server refuses to compare texts with these collations. It converts other charsets to
/// utf8mb4, and a binary collation wins against any other.
pub fn clash(one: &str, other: &str) -> bool {
    let is_contested =
        |collation: &str| collation.starts_with("utf8mb4_") && !collation.ends_with("_bin");
    one != other && is_contested(one) && is_contested(other)
}

fn holds_all_characters(collation: &str) -> bool {
    let charset = collation.split('_').next();
    matches!(charset, Some("utf8mb4" | "utf16" | "utf16le" | "utf32" | "gb18030" | "binary"))
}
