//! Runs the product: the start of a version, or a sync with requests between its steps.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Duration;

use doudou_connect::Target;
use doudou_db::__private::FieldType;
use doudou_db::{Shape, Tables};
use doudou_schema::Connection;
use doudou_schema::connection::Waits;
use doudou_schema::declared::{Column, Table, Type};
use doudou_schema::plan::{self, Allow, ApplyOptions, Options, Progress, Report, Statement};
use doudou_schema::release::{Locking, MigrationLock, Release, Role, Version};
use doudou_test_support::mysql_server::on_a_thread;

use super::database::wait;
use super::model::{Build, Year};
use crate::releases::{connect, tables_of};

const SERVICE: &str = "shop";

#[derive(Debug, PartialEq)]
pub(super) enum Outcome {
    Done,
    Killed,
    /// A start was refused, or the command has left something undone, for these reasons.
    Refused(String),
}

thread_local! {
    /// The tables of the version that starts on this thread. A [`Shape`] can't capture them.
    static TABLES: RefCell<Vec<Table>> = const { RefCell::new(Vec::new()) };
}

/// Returns tables as generated code does. Only the calling thread can use them.
fn compile(tables: &[Table]) -> Tables {
    fn define<const AT: usize>(_prefix: &str) -> Table {
        TABLES.with_borrow(|tables| tables[AT].clone())
    }
    static DOMAIN: Tables = Tables::new(&[]);
    TABLES.set(tables.to_vec());
    let field = |column: &Column| match column.ty {
        Type::Int { .. } if column.nullable => FieldType::of::<Option<i64>>(),
        Type::Int { .. } => FieldType::of::<i64>(),
        _ if column.nullable => FieldType::of::<Option<String>>(),
        _ => FieldType::of::<String>(),
    };
    let shapes =
        tables.iter().zip([define::<0>, define::<1>, define::<2>]).map(|(table, define)| {
            let fields = table.columns.iter().map(field).collect::<Vec<_>>().leak();
            &*Box::leak(Box::new(Shape::new(define, None, &DOMAIN, fields)))
        });
    tables_of(shapes.collect())
}

impl Year {
    /// Starts a version with `Db::release`.
    pub(super) fn start(&mut self, build: &Build, variables: &[(&str, &str)]) -> Outcome {
        self.story.push(format!("{} starts {variables:?}", build.name));
        let result = on_a_thread(async {
            let db = connect(&self.database.url, variables).await;
            let result = db.release(compile(&build.tables), SERVICE, &build.name).await;
            db.close().await;
            result
        });
        if let Some(error) = result.as_ref().err().map(ToString::to_string) {
            let is_refusal =
                !error.starts_with("cannot sync") || error.contains("can't be applied");
            assert!(is_refusal, "the start fails: {error}");
        }
        self.tell(
            result.map_or_else(|error| Outcome::Refused(error.to_string()), |()| Outcome::Done),
        )
    }

    /// Runs the sync of a start or of the command, while the live versions work. It may be killed.
    pub(super) fn sync_in_steps(&mut self, build: &Build, role: Role) -> Outcome {
        self.story.push(format!("{} syncs as {role:?}", build.name));
        let release = self.sync_of(build, role);
        let connection = self.connect();
        let steps_left = if self.dice.one_in(3) { 1 + self.dice.below(8) } else { usize::MAX };
        let mut steps = Steps { is_abrupt: self.dice.one_in(2), steps_left, year: self };
        let result =
            catch_unwind(AssertUnwindSafe(|| wait(sync(release, role, connection, &mut steps))));
        let outcome = match result {
            Ok(Ok(outcome)) => outcome,
            Ok(Err(error @ (plan::Error::Conflicts(_) | plan::Error::Refused(_)))) => {
                Outcome::Refused(error.to_string())
            }
            Ok(Err(error)) => panic!("the sync fails: {error}"),
            Err(panic) if panic.is::<Outcome>() => Outcome::Killed,
            Err(panic) => resume_unwind(panic),
        };
        self.count("killed syncs", usize::from(outcome == Outcome::Killed));
        self.tell(outcome)
    }

    pub(super) fn send_heartbeat(&self, build: &Build) {
        wait(self.sync_of(build, Role::Recorded).mark_running(&mut self.connect())).unwrap();
    }

    /// Asserts that the tables are those of a new database, without a trigger or a view of a release.
    pub(super) fn assert_finished(&self, build: &Build) {
        let plan = wait(self.connect().plan(&build.tables, &options(Role::Command))).unwrap();
        assert!(plan.is_empty(), "the command leaves {:?}", plan.statements);
        let leftovers = self.database.drops("doudou_", "item");
        assert!(leftovers.is_empty(), "the command leaves {leftovers:?}");
    }

    fn tell(&mut self, outcome: Outcome) -> Outcome {
        self.story.push(format!("  => {outcome:?}"));
        outcome
    }

    fn connect(&self) -> Connection {
        let target = Target::parse(&self.database.url).unwrap().0;
        let mut connection = wait(Connection::open(&target, Waits::default())).unwrap();
        connection.remember_tables();
        connection
    }

    fn sync_of(&self, build: &Build, role: Role) -> Release {
        let kind = self.database.kind;
        let version = match role {
            Role::Command => Version::new("", "command", kind, &build.tables, Duration::ZERO),
            _ => Version::new(SERVICE, &build.name, kind, &build.tables, Duration::from_hours(24)),
        };
        Release::new(build.tables.clone(), options(role), role, version)
    }
}

fn options(role: Role) -> Options {
    let mut options = Options::default();
    options.ignore_order = true;
    options.prune = role == Role::Command;
    options.keep_undeclared = role != Role::Command;
    options.ignored_tables = vec!["their_log".to_owned()];
    options
}

async fn sync(
    mut release: Release,
    role: Role,
    mut connection: Connection,
    steps: &mut Steps<'_>,
) -> Result<Outcome, plan::Error> {
    let allow = match role {
        Role::Command if steps.year.has_violating_rows(&steps.year.head()) => vec![Allow::Drop],
        // A narrower type may need the flag even if all values fit.
        Role::Command => vec![Allow::Drop, Allow::DataLoss],
        _ => Vec::new(),
    };
    let apply = ApplyOptions { allow, ..ApplyOptions::default() };
    let mut migration_lock = MigrationLock::new(Locking::Within(apply.wait));
    if role == Role::Recorded {
        release.enrol(&mut connection, &mut migration_lock, steps).await?;
    }
    let pass = release.prepare(&mut connection, &mut migration_lock, &apply.allow, steps).await?;
    let (report, rest) = release.run(&mut connection, &migration_lock, pass, &apply, steps).await?;
    if let Some(failure) = report.failed {
        panic!("the sync fails: {}, in: {}", failure.message, failure.statement.sql);
    }
    if report.interrupted {
        return Ok(Outcome::Killed);
    }
    let differences = rest.survey.differences();
    if rest.is_refused() || role == Role::Command && !differences.is_empty() {
        let mut reasons: Vec<_> = differences.iter().map(ToString::to_string).collect();
        let refused = plan::refused(&rest.plan, &rest.allow);
        reasons.extend((!refused.is_empty()).then(|| plan::Error::Refused(refused).to_string()));
        return Ok(Outcome::Refused(reasons.join(" | ")));
    }
    if role == Role::Recorded {
        release.mark_running(&mut connection).await?;
    }
    Ok(Outcome::Done)
}

/// Serves requests between the steps of a sync, and ends it after a number of them.
struct Steps<'a> {
    year: &'a mut Year,
    steps_left: usize,
    /// Whether the sync ends without cleaning up, as by `SIGKILL`. Otherwise it is interrupted.
    is_abrupt: bool,
}

impl Steps<'_> {
    fn step(&mut self, can_serve: bool) {
        self.steps_left = self.steps_left.saturating_sub(1);
        if self.is_abrupt && self.steps_left == 0 {
            resume_unwind(Box::new(Outcome::Killed));
        }
        if can_serve {
            self.year.serve();
            self.year.count("steps with requests", 1);
        }
    }
}

impl Progress for Steps<'_> {
    fn done(&mut self, _number: usize, statement: &Statement, _took: Duration) {
        let words: Vec<_> = statement.sql.split_whitespace().collect();
        self.year.story.push(format!("    {}", words.join(" ")));
        self.step(!self.year.database.is_locked_by_plan());
    }

    fn applied(&mut self, _report: &Report) {
        self.step(true);
    }

    fn noted(&mut self, text: &str) {
        self.year.story.push(format!("    {text}"));
        self.step(true);
    }

    fn interrupted(&self) -> bool {
        self.steps_left == 0
    }
}
