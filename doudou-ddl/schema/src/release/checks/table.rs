//! Lists the checks in the order in which they run, each with its level by role.

use super::{
    Check, Phase, Test, clocks, drops, external, firing, hidden, hidden_code, letter_case, logins,
    lookalikes, narrow, planner, prefix, references, sources, unreadable, values, variants,
    verdicts,
};
use crate::release::model::finding::Level;

/// The name of the check whose findings have a heading of their own in a plan.
pub const INVENTED_VALUE: &str = "invented-value";

/// The name of the check whose findings are about the server and the account, not about a change.
pub const PLANNER: &str = "planner";

pub(super) const HIDDEN_ROWS: &str = "hidden-rows";
pub(super) const HIDDEN_ROWS_ELSEWHERE: &str = "hidden-rows-elsewhere";
const FORGOTTEN_PREFIX: &str = "forgotten-prefix";
const UNREADABLE_ZERO: &str = "unreadable-zero";

/// The checks whose findings the command always prints to standard error, where scripts read them.
pub const ON_STANDARD_ERROR: [&str; 3] = [FORGOTTEN_PREFIX, UNREADABLE_ZERO, PLANNER];

const OFF: Option<Level> = None;
const NOTE: Option<Level> = Some(Level::Note);
const WARNING: Option<Level> = Some(Level::Warning);
const REFUSAL: Option<Level> = Some(Level::Refusal);
const ERROR: Option<Level> = Some(Level::Error);

pub(super) const CHECKS: &[Check] = &[
    Check {
        name: "narrow-column",
        finds: "A column with the type of `wide-columns = false`, if the manifest has no `wide-columns` line and the field states no type.",
        command: ERROR,
        service: ERROR,
        test: Test::Database(Phase::Survey, |review| Box::pin(narrow::undecided(review))),
    },
    Check {
        name: "unsafe-change",
        finds: "A change that would break an active version or lose its data, or a struct that can't work with an external table.",
        command: REFUSAL,
        service: REFUSAL,
        test: Test::Verdicts(verdicts::refused),
    },
    Check {
        name: "risky-change",
        finds: "A change that runs, but can make an active version fail, or that looks like a forgotten rename.",
        command: WARNING,
        service: WARNING,
        test: Test::Verdicts(verdicts::risky),
    },
    Check {
        name: "retargeted-key",
        finds: "In a table with rows: a foreign key that keeps its values, but now refers to columns with other values, as beside a `fill` that replaces its parent's key.",
        command: REFUSAL,
        service: REFUSAL,
        test: Test::PlanOr(|review| Box::pin(references::in_rows(review)), references::predict),
    },
    Check {
        name: "unreadable-rows",
        finds: "A postponed change, while rows have values that the field can't read.",
        command: OFF,
        service: REFUSAL,
        test: Test::Database(Phase::Survey, |review| Box::pin(unreadable::in_rows(review))),
    },
    Check {
        name: "fired-trigger",
        finds: "A backfill that would fire an unmanaged trigger, or one that the account can't see.",
        command: REFUSAL,
        service: REFUSAL,
        test: Test::Database(Phase::Survey, |review| Box::pin(firing::by_backfills(review))),
    },
    Check {
        name: "unknown-external-table",
        finds: "An entry of `external-tables`, without `*`, that names nothing.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Survey, |review| Box::pin(external::unknown(review))),
    },
    Check {
        name: "hidden-twin",
        finds: "Outside development: a table of this service that is missing, while one with rows has its name in another letter case, as after a restore from another server.",
        command: OFF,
        service: REFUSAL,
        test: Test::Database(Phase::Survey, |review| Box::pin(letter_case::hiding(review))),
    },
    Check {
        name: "letter-case",
        finds: "Any other table whose name differs from that of a struct's table only in letter case.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Survey, |review| Box::pin(letter_case::others(review))),
    },
    Check {
        name: "omitted-external-column",
        finds: "A required column of an external table that has no field. For a service, that is an `unsafe-change`.",
        command: WARNING,
        service: OFF,
        test: Test::Database(Phase::Survey, |review| Box::pin(external::omitted(review))),
    },
    Check {
        name: "reached-external-table",
        finds: "A change that would reach an external table, through a foreign key or a shared type.",
        command: ERROR,
        service: ERROR,
        test: Test::Database(Phase::Plan, |review| Box::pin(external::reached(review))),
    },
    Check {
        name: FORGOTTEN_PREFIX,
        finds: "Without `--pre`: a new table that exists with `DB_PREFIX`, or any change to a table.",
        command: ERROR,
        service: OFF,
        test: Test::Database(Phase::Plan, |review| Box::pin(prefix::forgotten(review))),
    },
    Check {
        name: "lost-collation",
        finds: "A column that would lose a collation which its field doesn't state, together with values. Alone, that loss needs `--allow-drop`. A service keeps the collation.",
        command: REFUSAL,
        service: OFF,
        test: Test::Database(Phase::Plan, |review| Box::pin(drops::collations(review))),
    },
    Check {
        name: "renamed-column",
        finds: "A dropped column that looks like an added one.",
        command: WARNING,
        service: OFF,
        test: Test::Database(Phase::Plan, |review| Box::pin(drops::renamed(review))),
    },
    Check {
        name: "changed-account-key",
        finds: "A changed primary key, while sessions or API keys are stored.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(logins::changed_keys(review))),
    },
    Check {
        name: "hidden-code",
        finds: "A change that may break triggers, views or routines which the account can't read.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(hidden_code::at_risk(review))),
    },
    Check {
        name: "destroyed-source",
        finds: "A change that destroys what a `fill` still reads, and that [can't wait](../../doudou-rt/db/src/db/sync/backfills.md#the-order-of-backfills-and-drops \"Release\") for it.",
        command: REFUSAL,
        service: REFUSAL,
        test: Test::Database(Phase::Plan, |review| Box::pin(sources::destroyed(review))),
    },
    Check {
        name: "uncopied-source",
        finds: "A dropped column or table that the `fill` of a new, and therefore empty, table reads.",
        command: REFUSAL,
        service: OFF,
        test: Test::Database(Phase::Plan, |review| Box::pin(sources::uncopied(review))),
    },
    Check {
        name: "outdated-fill",
        finds: "A dropped column or table that has changed since a `fill` read it.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(sources::changed(review))),
    },
    Check {
        name: INVENTED_VALUE,
        finds: "A value that existing rows get although no field states it.",
        command: NOTE,
        service: NOTE,
        test: Test::Database(Phase::Plan, |review| Box::pin(values::invented(review))),
    },
    Check {
        name: UNREADABLE_ZERO,
        finds: "A new required column whose zero value the field may not read. The change itself is refused if the table has rows.",
        command: WARNING,
        service: OFF,
        test: Test::Database(Phase::Plan, |review| Box::pin(values::unreadable(review))),
    },
    Check {
        name: "missing-variant",
        finds: "A new enum column without a `default` or a `fill`, in a table with rows.",
        command: REFUSAL,
        service: REFUSAL,
        test: Test::PlanOr(|review| Box::pin(variants::for_rows(review)), variants::predict),
    },
    Check {
        name: "missing-variant-elsewhere",
        finds: "The same in an empty table, because another database may have rows.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(variants::in_empty_tables(review))),
    },
    Check {
        name: "wrong-zone",
        finds: "A `fill` that converts Unix times in another zone than the declared one.",
        command: REFUSAL,
        service: REFUSAL,
        test: Test::Database(Phase::Plan, |review| Box::pin(clocks::wrong_zone(review))),
    },
    Check {
        name: "double-shift",
        finds: "A `fill` with a `CONVERT_TZ` of `now()`, where `now()` is replaced by the time of the declared zone.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(clocks::double_shift(review))),
    },
    Check {
        name: "writers-zone",
        finds: "A `fill` whose trigger computes local times in the zone of each writer.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(clocks::writers_zone(review))),
    },
    Check {
        name: HIDDEN_ROWS,
        finds: "Outside development: a new table that looks like one with rows which loses its struct, or a new required column without a `default` or a `fill` in a table with rows where another column loses its field. Only what the service's previous version declared counts.",
        command: OFF,
        service: REFUSAL,
        test: Test::PlanOr(|review| Box::pin(hidden::in_rows(review)), hidden::predict),
    },
    Check {
        name: HIDDEN_ROWS_ELSEWHERE,
        finds: "The same in development or without rows, because production may refuse it.",
        command: OFF,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(hidden::elsewhere(review))),
    },
    Check {
        name: "renamed-table",
        finds: "Any other new table that looks like one without a struct.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(lookalikes::tables(review))),
    },
    Check {
        name: PLANNER,
        finds: "A limit of the server or the account, such as a cost that is only an estimate.",
        command: WARNING,
        service: WARNING,
        test: Test::Database(Phase::Plan, |review| Box::pin(planner::warnings(review))),
    },
];
