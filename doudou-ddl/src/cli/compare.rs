//! Compares structs and database for `plan`, `check` and `sync`.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{self, Break, Continue};
use std::path::{Path, PathBuf};
use std::time::Duration;

use doudou_connect::settings::{ALLOW_UNSAFE_TOPOLOGY, BACKFILL_REPLICAS};
use doudou_connect::{Replicas, Target};
use doudou_ddl::Parsed;
use doudou_ddl::parse::{has_jobs, has_logins, has_topics};
use doudou_schema::connection::Connection;
use doudou_schema::naming::Naming;
use doudou_schema::own_tables::Feature;
use doudou_schema::own_tables::{self, Missing};
use doudou_schema::plan::{Error, Options, Wrapper};
use doudou_schema::release::{
    COMMAND_VERSION, Finding, Identity, ON_STANDARD_ERROR, Pass, Release, Role, Settings, Verdict,
    Version, protection, records,
};

use super::arguments::{self, Compare, Online};
use super::compared::Compared;
use super::outcome::{Failure, Outcome, refused};
use super::overview::Reader;
use super::plan_file::{Content, PlanFile};
use super::session::Session;
use super::{domain, dropped_tables, output, overview, pending, selection, text};

impl Compared<'_> {
    /// Returns the line that names the plan's database.
    pub(crate) fn heading(&self) -> String {
        output::tame(&format!("database: {}", self.database)).replace('\n', " ")
    }

    /// Formats the plan under its heading, without the summary.
    pub(crate) fn text(&self, reader: Reader) -> String {
        format!("{}\n\n{}{}", self.heading(), overview::text(self, reader), self.details(reader))
    }

    /// Formats the part of the plan that follows the overview.
    pub(crate) fn details(&self, reader: Reader) -> String {
        let Pass { plan, allow, survey, .. } = &self.pass;
        let allowed = if reader == Reader::Refused { None } else { Some(&allow[..]) };
        let plan = text::plan(plan, allowed, &|statement| self.cost(statement));
        let later = pending::text(survey, &self.later_statements());
        format!("{}{plan}{later}{}", self.announce_own_tables(), self.external_tables())
    }

    /// Returns the statements that follow the plan's. A trigger has only its name, unless its body
    /// is asked for.
    fn later_statements(&self) -> Vec<String> {
        let mut statements = self.forecast.statements.clone();
        if !self.shows_triggers {
            for (position, name) in &self.forecast.triggers {
                statements[*position] = format!("CREATE TRIGGER {name} /* --verbose shows it */");
            }
        }
        statements
    }

    fn external_tables(&self) -> String {
        pending::section("external tables, which no sync changes", self.external.clone())
    }

    /// Returns the findings that don't stop the sync, without those that were printed as warnings.
    pub(crate) fn unprinted(&self) -> impl Iterator<Item = &Finding> {
        self.pass.remarks().filter(|finding| !self.warnings.contains(&finding.to_string()))
    }

    /// Prints the [unprinted](Self::unprinted) findings as warnings, in place of an overview.
    pub(crate) fn warn(&self) {
        output::warn(self.unprinted().map(Finding::to_string));
    }

    /// Announces the tables that doudou creates for itself.
    fn announce_own_tables(&self) -> String {
        let for_features = self.own_tables.iter().map(|table| (&*table.name, table.feature.name()));
        let for_records = self.for_records.iter().map(|name| (*name, "records"));
        let mut text = String::new();
        for (name, feature) in for_features.chain(for_records) {
            text += &output::tame(&format!("create the table {name} for {feature}\n\n"));
        }
        text
    }

    /// Counts the tables to create and to change, and all objects to drop.
    pub(crate) fn summary(&self) -> String {
        let next = self
            .pass
            .survey
            .differences()
            .iter()
            .filter(|difference| difference.verdict == Verdict::Next);
        let filled: Vec<_> = next.map(|difference| &*difference.table).collect();
        text::summary(
            self.pass.survey.naming(),
            &self.pass.plan,
            self.own_tables.len(),
            &self.forecast.changes,
            &filled,
        )
    }

    /// Returns the report for a sync that has nothing to run, or `None` if it has.
    pub(crate) fn nothing_to_do(&self) -> Option<String> {
        if !self.pass.is_empty() || !self.own_tables.is_empty() || self.pass.is_refused() {
            return None;
        }

        let kept = text::kept(&self.pass.plan.kept);
        let pending = pending::remaining(&self.pass.survey) + &self.external_tables();
        let tenants = pending::tenants(&self.pass.survey);
        let tables = self.declared.schema.tables.len();
        let summary = if !self.for_records.is_empty() {
            self.announce_own_tables() + "no other table changes"
        } else if !pending.is_empty() {
            "nothing to do now".to_owned()
        } else if tables == 1 {
            "nothing to do: the table matches its struct".to_owned()
        } else {
            format!("nothing to do: {tables} tables match their structs")
        };
        Some(format!("{kept}{pending}{tenants}{summary}\n"))
    }
}

/// The use of a comparison.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Purpose<'a> {
    /// A report of drift. It shows no stored values, because CI keeps its output.
    Check,
    /// A script. It shows no stored values, because it may be committed.
    Script,
    /// A saved plan, or one for a pull request. Like a script, it shows no stored values.
    Document,
    /// A plan for a person or a tool to read.
    Review,
    /// A plan to run, which may have been saved.
    Sync(&'a arguments::Sync, Option<&'a PlanFile>),
}

impl<'a> Purpose<'a> {
    /// Returns the arguments of the sync, if the plan is to run.
    fn sync(self) -> Option<&'a arguments::Sync> {
        match self {
            Self::Sync(sync, _) => Some(sync),
            _ => None,
        }
    }

    /// Returns the saved plan, if one is to run.
    fn saved(self) -> Option<&'a Content> {
        match self {
            Self::Sync(_, Some(file)) => Some(&file.content),
            _ => None,
        }
    }
}

/// Compares the database with the structs, and passes the result to `then`. With `online`, the
/// server is asked for the costs.
pub(crate) async fn compare(
    session: &Session<'_>,
    compare: &Compare,
    purpose: Purpose<'_>,
    online: Option<&Online>,
    then: impl AsyncFnOnce(Compared<'_>) -> Result<Outcome, Failure>,
) -> Result<Outcome, Failure> {
    let inputs = Inputs::read(session, compare, purpose, online)?;
    let waits = purpose.sync().map_or_default(arguments::Sync::waits);
    let work = async |connection: &mut Connection| match Box::pin(compare_tables(
        session, inputs, connection,
    ))
    .await?
    {
        Continue(compared) => then(compared).await,
        Break(outcome) => Ok(outcome),
    };
    session.connected(waits, work).await
}

/// The inputs of a comparison, which are read and checked before it connects.
struct Inputs<'a> {
    compare: &'a Compare,
    purpose: Purpose<'a>,
    target: &'a Target,
    /// The folder or file of the structs.
    folder: PathBuf,
    declared: Parsed,
    /// The patterns of the tables that another program owns.
    external: Vec<String>,
    options: Options,
    /// Whether the server is asked for the costs of the statements.
    measures_costs: bool,
    /// The command of `--alter-wrapper`.
    wrapper: Option<Wrapper>,
    replicas: Replicas,
}

impl<'a> Inputs<'a> {
    fn read(
        session: &'a Session<'_>,
        compare: &'a Compare,
        purpose: Purpose<'a>,
        online: Option<&Online>,
    ) -> Result<Self, Failure> {
        if !matches!(purpose, Purpose::Check) {
            selection::require_prefix(session, compare)?;
        }
        let external = selection::external(session, compare)?;
        // The structs come first, so that invalid ones create no database file.
        let declared = domain::declared(session)?;
        let target = session.database()?;
        if compare.time_zone.is_some() && !target.kind().computes_in_session_zone() {
            return Err(Failure::new("`--time-zone` has no effect on this database: leave it out"));
        }
        let wrapper = match online {
            Some(online) => online.wrapper()?,
            None => None,
        };

        let mut options = Options::default();
        options.prefix.clone_from(&session.prefix);
        options.add_declarations(&declared.schema);
        options.time_zone.clone_from(&compare.time_zone);
        options.shows_values = matches!(purpose, Purpose::Review | Purpose::Sync(..));
        options.ignore_order = compare.ignore_order;
        options.prune = compare.prune;
        options.skips_drop_counts = matches!(purpose, Purpose::Check);
        // Proving that a conversion loses no value needs to keep writers out, but an online tool
        // and `--lock` let them in. With `--allow-data-loss`, no proof is needed.
        options.proves_lossless = wrapper.is_none()
            && purpose.sync().is_none_or(|sync| sync.lock.is_none() && !sync.allow_data_loss);

        let folder = domain::folder(session.common.domain.as_deref())?;
        let replicas = session.variables.setting(&BACKFILL_REPLICAS)?;
        Ok(Self {
            compare,
            purpose,
            target,
            folder,
            declared,
            external,
            options,
            measures_costs: online.is_some(),
            wrapper,
            replicas,
        })
    }

    /// Returns the release that plans and runs the changes.
    fn release(&self, session: &Session<'_>) -> Release {
        let tables = &self.declared.schema.tables;
        let sync = self.purpose.sync();
        let version = Version::new("", COMMAND_VERSION, self.target.kind(), tables, Duration::ZERO);

        let settings = Settings {
            is_review: matches!(self.purpose, Purpose::Document | Purpose::Review),
            numbered_enums: self.declared.schema.numbered_enums(),
            ignores_versions: self.compare.ignore_versions,
            ignores_mentions: self.compare.ignore_mentions,
            allowed_drops: sync.and_then(|sync| sync.allow_drop.clone()).unwrap_or_default(),
            begins_records: sync.is_some_and(|sync| sync.records),
            external_tables: self.external.clone(),
            unused_prefix: session.unused_prefix.clone(),
            replicas: self.replicas.clone(),
            ..Settings::default()
        };
        Release::new(tables.clone(), self.options.clone(), Role::Command, version)
            .with_settings(settings)
    }
}

/// Plans the changes that make the database match the structs. Prints a refusal and breaks if a
/// saved plan is outdated, or was saved for another database.
async fn compare_tables<'a>(
    session: &Session<'_>,
    mut inputs: Inputs<'a>,
    connection: &'a mut Connection,
) -> Result<ControlFlow<Outcome, Compared<'a>>, Failure> {
    let Inputs { compare, purpose, target, .. } = inputs;
    connection.remember_tables();
    let naming = connection.naming();
    inputs.options.dropped_tables =
        dropped_tables::resolve(connection, &compare.drop_table, &session.prefix, &inputs.external)
            .await?;
    let mut release = inputs.release(session);
    if inputs.measures_costs {
        connection.measure_costs(inputs.wrapper)?;
    }
    release.keep_columns(connection, &compare.keep_column).await?;

    let allowed = purpose.sync().map_or_default(arguments::Sync::allowed);
    let planned = if let Purpose::Sync(sync, Some(file)) = purpose {
        let identity = Identity::read(connection).await?;
        match file.plan_for(&target.place(), &identity, sync.any_database) {
            Ok(plan) => Box::pin(release.follow(connection, &plan, &allowed)).await,
            Err(reason) => return Ok(Break(refused(&[output::tame(&reason)]))),
        }
    } else {
        release.plan(connection, &allowed).await
    };
    let warnings = planning_warnings(connection, planned.as_ref().ok());
    output::warn(warnings.clone());
    let mut pass = match planned {
        Ok(pass) => pass,
        Err(error @ Error::Outdated(_)) => {
            return Ok(Break(refused(&[output::tame(&error.to_string())])));
        }
        Err(error) => return Err(failure(&error, &naming, &inputs.declared.places)),
    };

    let forecast = release.forecast(connection, &pass).await?;
    pass.plan.kept.retain(|kept| forecast.keeps(&naming, kept));
    // An earlier run of a saved plan may have dropped the tables of `--drop-table` already.
    if purpose.saved().is_none() {
        dropped_tables::require_drops(connection, &release, &inputs.options, &pass).await?;
    }

    let own_tables = missing_own_tables(session, purpose, &inputs.folder, connection).await?;
    let is_protected = protection::is_on(connection).await?;
    let for_records = if release.settings().begins_records {
        records::missing(connection).await?
    } else {
        Vec::new()
    };
    Ok(Continue(Compared {
        declared: inputs.declared,
        options: compare,
        sync: purpose.sync(),
        shows_triggers: session.common.verbose,
        allows_unsafe_topology: session.variables.setting(&ALLOW_UNSAFE_TOPOLOGY)?,
        zone: target.zone_parameters(),
        for_records,
        database: target.to_string(),
        connection,
        external: pending::external(&pass.survey),
        release,
        pass,
        forecast,
        own_tables,
        is_protected,
        warnings,
    }))
}

/// Takes the connection's warnings, and adds the findings that belong on standard error. `pass` is
/// `None` if planning has failed.
fn planning_warnings(connection: &mut Connection, pass: Option<&Pass>) -> Vec<String> {
    let mut warnings = connection.take_warnings();
    if let Some(pass) = pass {
        let findings = pass.remarks().filter(|finding| ON_STANDARD_ERROR.contains(&finding.check));
        warnings.extend(findings.map(Finding::to_string));
    }
    warnings
}

/// Returns the tables to create for the package's jobs, logins and topics. A saved plan creates
/// only those that it lists.
async fn missing_own_tables(
    session: &Session<'_>,
    purpose: Purpose<'_>,
    folder: &Path,
    connection: &mut Connection,
) -> Result<Vec<Missing>, Failure> {
    let prefix = &session.prefix;
    let mut tables = Vec::new();
    if has_jobs(folder) {
        let missing = own_tables::missing(Feature::Jobs, connection, prefix).await?;
        if matches!(purpose, Purpose::Check) {
            // The feature doesn't show whether the program has jobs, so their tables are no drift.
            output::warn(missing.iter().map(|Missing { name, .. }| {
                format!("the table {name} is missing; if the program has jobs, `sync` creates it")
            }));
        } else {
            tables.extend(missing);
        }
    }
    if has_logins(folder) {
        tables.extend(own_tables::missing(Feature::Logins, connection, prefix).await?);
    }
    if has_topics(folder) {
        tables.extend(own_tables::missing(Feature::Topics, connection, prefix).await?);
    }

    if let Some(saved) = purpose.saved() {
        tables.retain(|table| saved.own_tables.contains(&table.name));
    }
    Ok(tables)
}

/// Formats a planning error with the source locations of the structs.
pub(crate) fn failure(
    error: &Error,
    naming: &Naming,
    places: &BTreeMap<String, String>,
) -> Failure {
    let (heading, problems): (&str, Vec<(&str, &str)>) = match error {
        Error::Unreadable(kept) => (
            "structs map to unsupported or unreadable tables",
            kept.iter().map(|kept| (&*kept.table, &*kept.reason)).collect(),
        ),
        Error::Conflicts(conflicts) => (
            "the structs can't be applied to this database",
            conflicts.iter().map(|conflict| (&*conflict.table, &*conflict.message)).collect(),
        ),
        Error::Definitions(refusals) => (
            "the server rejects the declared tables",
            refusals.iter().map(|refusal| (&*refusal.table, &*refusal.message)).collect(),
        ),
        Error::LockUnavailable(_) => {
            return Failure::new(format!(
                "{error}; pass --no-advisory-lock and make sure that only one sync runs at a time"
            ));
        }
        other => return Failure::new(other.to_string()),
    };
    let places: BTreeMap<_, _> =
        places.iter().map(|(table, place)| (naming.parse(table), place)).collect();
    let lines = problems.into_iter().map(|(table, message)| {
        let place = places.get(&naming.parse(table)).map_or_default(|place| format!("{place}: "));
        format!("\n  {place}`{table}`: {message}")
    });
    Failure::new(format!("{heading}:{}", lines.collect::<String>()))
}
