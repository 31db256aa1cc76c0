//! Cron schedules that a program creates at run time.

use std::fmt::Display;
use std::pin::Pin;

use doudou_db::__private::invalid;
use doudou_db::{Db, Result};

use crate::context::{Context, Recurrence};
use crate::cron::{Missed, Rule};
use crate::job::{Job, check_name};
use crate::owner::{Owner, within_tenant};
use crate::store::Store;

/// A schedule that is stored when this value is awaited.
///
/// A mistake in the expression or the zone fails with `Error::Invalid`, as does a name or key of
/// more than 190 characters.
///
/// Unlike `#[schedule]`, this schedule can pass arguments to the job. The same rules for time zones
/// and missed ticks apply. For an expression that differs per environment, omit the attribute, and
/// create the schedule in `main` from a setting. Every instance may do that. The schedule persists
/// across restarts, so call `unschedule` to disable it.
///
/// ```
/// # use doudou_jobs as jobs;
/// # struct ChoresJobs;
/// # impl ChoresJobs { fn report(id: u64) -> jobs::Job { jobs::Job::new("", &id) } }
/// # async fn f(db: doudou_db::Db) -> doudou_db::Result<()> {
/// ChoresJobs::report(7).schedule(&db, "customer 7", "0 9 * * MON").zone("Europe/Berlin").await?;
/// ChoresJobs::report(7).unschedule(&db, "customer 7").await?;
/// # Ok(()) }
/// ```
#[derive(Debug)]
#[must_use = "a schedule is not stored until this is awaited"]
pub struct Schedule {
    job: Job,
    db: Db,
    owner: Owner,
    recurrence: Recurrence,
    key: Option<String>,
}

#[allow(clippy::needless_pass_by_value, reason = "callers pass numbers and `format!`")]
impl Job {
    /// Runs the job at each future tick of a cron expression. It replaces the method's schedule of
    /// the same `name`, and no tick is lost in the change. If `db` is a transaction, the schedule
    /// is stored if and only if the transaction commits.
    pub fn schedule(self, db: &Db, name: impl Display, cron: &str) -> Schedule {
        let recurrence = Recurrence {
            name: name.to_string(),
            rule: Rule { cron: cron.into(), zone: "UTC".into() },
            missed: Missed::All,
            stored_until: 0,
            latest: None,
        };
        Schedule { job: self, db: db.clone(), owner: Owner::of(db), recurrence, key: None }
    }

    /// Removes the method's schedule of this `name`, whatever its arguments are. Returns whether it
    /// existed. Ticks that are already stored as jobs still run. If `db` is a transaction, the
    /// schedule is removed if and only if the transaction commits.
    pub async fn unschedule(self, db: &Db, name: impl Display) -> Result<bool> {
        let name = name.to_string();
        let (kind, payload) = self.call?;
        let owner = Owner::of(db);
        owner.warn_if_unstated(db, &kind);
        let store = Store::of(db);
        let had_former = has_former(&store, &owner, &kind, &name, &payload).await?
            && store.unschedule(&kind, &name).await?;
        let had_current = store.unschedule(&kind, &owner.qualify(&name)).await?;
        Ok(had_current || had_former)
    }
}

/// Whether the owner has a schedule whose name is stored without its tenant.
async fn has_former(
    store: &Store,
    owner: &Owner,
    kind: &str,
    name: &str,
    payload: &str,
) -> Result<bool> {
    if !owner.is_inherited {
        return Ok(false);
    }
    let stored = store.scheduled_payload(kind, name).await?;
    Ok(stored.is_some_and(|stored| owner.recognises(name, &stored, payload)))
}

impl Schedule {
    /// Sets the time zone by its IANA name. Default: `UTC`.
    pub fn zone(mut self, zone: &str) -> Self {
        self.recurrence.rule.zone = zone.into();
        self
    }

    /// Runs only the latest of the ticks that were missed, like `missed = "last"`.
    pub fn skip_missed(mut self) -> Self {
        self.recurrence.missed = Missed::Last;
        self
    }

    /// Gives each tick's job a [key](crate::Later::key), so that runs don't overlap.
    #[allow(clippy::needless_pass_by_value, reason = "callers pass numbers and `format!`")]
    pub fn key(self, key: impl Display) -> Self {
        Self { key: Some(key.to_string()), ..self }
    }

    async fn store(mut self) -> Result<()> {
        let (kind, payload) = self.job.call?;
        let name = self.recurrence.name;
        self.recurrence.name = self.owner.qualify(&name);
        check_name("schedule name", Some(&self.recurrence.name), &kind)?;
        check_name("key", self.key.as_deref(), &kind)?;
        self.recurrence.rule.ticks().map_err(invalid)?;

        let store = Store::of(&self.db);
        let replaces_former = has_former(&store, &self.owner, &kind, &name, &payload).await?;
        let former_name = if replaces_former { Some(name.as_str()) } else { None };
        self.owner.warn_if_unstated(&self.db, &kind);

        let mut context = Context::default();
        context.key = self.key.map(|key| within_tenant(&self.db, key));
        context.tenant = self.owner.tenant;
        context.is_shared = self.db.has_all_tenants();
        store.schedule(&kind, &payload, context, self.recurrence, former_name).await
    }
}

impl IntoFuture for Schedule {
    type Output = Result<()>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.store())
    }
}
