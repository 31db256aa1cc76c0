//! Changes tables without breaking the versions of a program that use them.
//!
//! Each version records the tables that it uses. A sync makes the changes that are known to suit
//! all running versions, and postpones or refuses the others. Where old and new need different
//! forms, a *link* provides both: a trigger or a view.
//!
//! Start reading at `driver`. It repeats *passes* until one is empty. In each, `facts` reads the
//! database, `bridge` decides which form the tables can have, `pass` plans the statements for that
//! form, and `operations` lists the work on the links. A pass depends only on the stored state, so
//! a sync can be killed at any time.
//!
//! These are the passes that rename `price`, which has an index, to `cents`:
//!
//! | run by | statements | work on the link | its stage then |
//! |---|---|---|---|
//! | the start | add `cents` as optional | create the trigger, copy the rows | `Open` |
//! | the start | add the index on `cents` | | `Open` |
//! | the command, once no version needs `price` | | compare the two columns | `Closing` |
//! | the command | require `cents`, make `price` optional | remove the trigger | `Closed` |
//! | the command | drop `price` | remove the record | |

mod adoption;
mod attachment;
mod backfill;
mod bridge;
mod compare;
mod difference;
mod driver;
mod facts;
mod forecast;
mod handmade;
pub mod history;
mod link;
mod meaning;
mod operations;
mod pass;
pub mod records;
mod rehearsal;
mod replicas;
mod rule;
mod store;
mod survey;
mod tasks;
mod unmanaged;
mod usage;
mod version;

use std::collections::BTreeSet;
use std::time::Duration;

pub use bridge::Role;
pub(crate) use bridge::choose_former_names;
pub use compare::compare;
pub use difference::{Difference, Refusal, Verdict};
pub use driver::{Locking, Turn};
pub use pass::Pass;
pub use replicas::Replicas;
pub use store::heartbeat_interval;
pub use survey::Survey;
pub use version::{DEVELOPMENT, Version};

use self::bridge::Obstacles;
use crate::declared::Table;
use crate::plan::Options;

/// One sync of a version's tables.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Release {
    /// The names of the program's own steps. Until they have finished, no table gets stricter.
    pub steps: Vec<String>,
    /// The extent of the sync. Default: it changes the tables.
    pub mode: Mode,
    /// Whether to act as if no other version used the tables.
    pub ignores_versions: bool,
    /// Whether to disregard the triggers, views and routines that only name a column in their text.
    pub ignores_mentions: bool,
    /// Whether old names may go once no version needs them. Default: for the command, and in
    /// development.
    pub finishes_renames: bool,
    /// The most rows that a table may have if a statement blocks its writers. Default: no limit.
    pub blocking_rows: Option<u64>,
    /// The replicas for which backfills pause. Default: none.
    pub replicas: Replicas,
    tables: Vec<Table>,
    options: Options,
    role: Role,
    version: Version,
    recording: Recording,
    learned: Learned,
}

/// The extent of a sync.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mode {
    /// It compares the tables, and changes them.
    Apply,
    /// It only compares them.
    Check,
    /// It reads only the records.
    Off,
}

/// Whether a sync records its version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Recording {
    On,
    Off,
    /// The account can't write the records, so any version may need the tables as they are.
    Denied,
}

/// The findings of a sync's earlier passes.
#[derive(Debug, Clone, Default)]
struct Learned {
    /// Whether a pass has run.
    has_changed: bool,
    obstacles: Obstacles,
    /// The tables and columns that it has filled.
    filled: BTreeSet<(String, String)>,
}

impl Release {
    /// Prepares a sync. `version` must have been created from `tables`.
    #[must_use]
    pub fn new(tables: Vec<Table>, options: Options, role: Role, version: Version) -> Self {
        let is_named = role == Role::Command || !version.service.is_empty();
        Self {
            steps: Vec::new(),
            mode: Mode::Apply,
            ignores_versions: false,
            ignores_mentions: false,
            finishes_renames: matches!(role, Role::Command | Role::Development),
            blocking_rows: None,
            replicas: Replicas::default(),
            tables,
            options,
            role,
            version,
            recording: if is_named { Recording::On } else { Recording::Off },
            learned: Learned::default(),
        }
    }

    /// Returns the version that asks for the tables.
    #[must_use]
    pub fn version(&self) -> &Version {
        &self.version
    }

    /// Returns its tables.
    #[must_use]
    pub fn tables(&self) -> &[Table] {
        &self.tables
    }

    /// Whether the version is recorded in the database.
    #[must_use]
    pub fn is_recorded(&self) -> bool {
        self.recording == Recording::On
    }

    fn window(&self) -> Duration {
        self.version.needed_for.unwrap_or_default()
    }
}
