//! Zero-downtime schema migrations (expand and contract).
//!
//! During a rolling deployment, and after a rollback, several versions of a program use the same
//! tables. Each version therefore records in the database which tables and columns it uses. A sync
//! makes the changes that are known to be safe for all running versions, and postpones or refuses
//! the others. If the old and the new version need different schemas, a trigger or a view provides
//! both until the old version is gone.
//!
//! # Terms
//!
//! - *Sync*: one migration run, by a service at startup or by *the command*, `doudou ddl sync`.
//! - *Struct*, *field*: a table or column as the Rust code declares it (`own` or `wanted` in this
//!   module). `actual` is the table or column that exists in the database.
//! - *Records*: the tables `doudou_versions` and `doudou_steps`, which store versions, transitions and
//!   finished steps.
//! - *Running version*: one whose last heartbeat is within the *rollback window*. It either runs,
//!   or a rollback may start it again.
//! - *External reader*: another program, such as a report, whose columns were registered by hand.
//! - *Transition*: a temporary trigger or view that doudou creates to serve two versions at once,
//!   together with its record. A backfill without a trigger also has such a record.
//! - *Twins*: the old and the new column of an unfinished rename.
//! - *Backfill*: a batched update of the existing rows. The attribute `fill` computes a new column
//!   from old ones, and `down` computes an old column from new ones.
//! - *Step*: a data migration in the program's own code, which runs once.
//! - *Rule*: an index or a constraint.
//! - *Unmanaged object*: a trigger, view, routine, policy or grant that doudou
//!   didn't create.
//! - *Pass*: one round of reading the database, planning statements and running them.
//!
//! # Design
//!
//! Start reading at `apply`, which repeats passes until one has nothing to do. In each pass:
//!
//! 1. `facts` reads the records, the tables and the catalogue.
//! 2. `bridge` computes the schema that all running versions can use, and a `Verdict` per change.
//! 3. `planning` asks the database's ordinary planner for the statements that create this schema.
//!    If one would destroy what a `fill` has yet to read, it plans again without that change.
//! 4. `checks` reviews the pass, and returns its `Finding`s.
//! 5. `apply` runs the statements, and then the `tasks` on triggers, views and rows.
//!
//! Each pass starts from the state in the database. A sync can therefore be killed at any time, and
//! the next one continues its work.
//!
//! # Example
//!
//! Version 2 renames the indexed column `price` to `cents`, while version 1 still runs.
//!
//! ```text
//! pass  schema change                 work on the transition             stage afterwards
//!
//! Version 2 starts (expand):
//! 1     add `cents` as nullable       create the trigger that      Open
//!                                     keeps both columns equal;
//!                                     backfill `cents`
//! 2     add the index on `cents`      none                         Open
//!
//! Version 1 uses `price`, and version 2 uses `cents`. Each sees the other's writes.
//!
//! `doudou ddl sync` runs after version 1's rollback window has ended (contract):
//! 3     none                          check that both are equal    Closing
//! 4     make `cents` NOT NULL,        remove the trigger           Closed
//!       make `price` nullable
//! 5     drop `price`                  delete the transition's record
//! ```

mod apply;
mod bridge;
mod checks;
mod facts;
mod model;
mod planning;
pub mod records;
mod settings;
mod survey;
mod tasks;

use std::collections::BTreeSet;
use std::time::Duration;

pub use apply::{Entry, Locking, MigrationLock};
pub use checks::{INVENTED_VALUE, ON_STANDARD_ERROR, PLANNER, checks_table};
pub(crate) use facts::former::choose_former_names;
pub(crate) use facts::local_times::is_local_instant;
pub use model::difference::{Difference, Refusal, Verdict};
pub use model::finding::{Finding, Level};
pub use model::version::{COMMAND_VERSION, DEVELOPMENT, Version, fingerprint};
pub use planning::compare::{Comparison, compare, compare_with};
pub use planning::forecast::Forecast;
pub use planning::saved::{SavedPlan, Snapshot};
pub use planning::undone::undone_declarations;
pub use records::identity::Identity;
pub use records::store::heartbeat_interval;
pub use records::{history, protection};
pub use settings::{Mode, Settings};
pub use survey::{Pass, Survey};

use self::bridge::{Late, Obstacles};
use crate::declared::Table;
use crate::naming::TableKey;
use crate::plan::Options;

/// The settings and state of one sync, which migrates the database to one version's tables.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Release {
    settings: Settings,
    /// Follows from the role that the sync was created with, even if it stands back later.
    finishes_renames_by_default: bool,
    /// The names of the program's own data migration steps.
    steps: Vec<String>,
    /// The columns that stay although they have no field, as pairs of table and column name.
    kept_columns: BTreeSet<(TableKey, String)>,
    /// The saved plan that this sync must keep to.
    saved: Option<SavedPlan>,
    tables: Vec<Table>,
    options: Options,
    role: Role,
    version: Version,
    recording: Recording,
    learned: Learned,
}

/// The kind of program that runs a sync, which determines the changes that it may make.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// A service that records its version in the database.
    Recorded,
    /// A service that doesn't record its version, and so can't tell whether the tables are older or
    /// newer than its structs.
    Unrecorded,
    /// A program in development, whose tables follow the checked-out branch.
    Development,
    /// `doudou ddl sync`, or the library. An operator runs it deliberately, so every difference counts
    /// as intended.
    Command,
}

/// Whether a sync records the program's version in the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Recording {
    On,
    Off,
    /// The database account can't write the version records. The sync must therefore assume that
    /// another version needs the tables as they are.
    Denied,
}

/// State that a sync carries from one pass to the next.
#[derive(Debug, Clone, Default)]
struct Learned {
    /// Whether this sync has already run a pass.
    has_changed: bool,
    /// Whether this is a trial, which plans the waiting constraints to count their violations.
    tries_constraints: bool,
    obstacles: Obstacles,
    /// The changes that the latest planned pass leaves to a later one.
    late: Late,
    /// The columns that this sync has backfilled, as pairs of table and column name.
    filled: BTreeSet<(TableKey, String)>,
}

impl Release {
    /// Prepares a sync. `version` must have been created from `tables`.
    #[must_use]
    pub fn new(tables: Vec<Table>, options: Options, role: Role, version: Version) -> Self {
        let is_named = role == Role::Command || !version.service.is_empty();
        Self {
            settings: Settings::default(),
            finishes_renames_by_default: matches!(role, Role::Command | Role::Development),
            steps: Vec::new(),
            kept_columns: BTreeSet::new(),
            saved: None,
            tables,
            options,
            role,
            version,
            recording: if is_named { Recording::On } else { Recording::Off },
            learned: Learned::default(),
        }
    }

    /// Names the program's own data migration steps. No table gets a stricter definition until all
    /// of them have finished.
    pub fn set_steps(&mut self, names: Vec<String>) {
        self.steps = names;
    }

    /// Returns the names of [`Self::set_steps`].
    #[must_use]
    pub fn steps(&self) -> &[String] {
        &self.steps
    }

    /// Returns the program version whose tables this sync migrates to.
    #[must_use]
    pub fn version(&self) -> &Version {
        &self.version
    }

    /// Returns the tables that this version's structs declare.
    #[must_use]
    pub fn tables(&self) -> &[Table] {
        &self.tables
    }

    /// Whether this sync records its version in the database.
    #[must_use]
    pub fn is_recorded(&self) -> bool {
        self.recording == Recording::On
    }

    fn window(&self) -> Duration {
        self.version.needed_for.unwrap_or_default()
    }
}
