//! Compares structs and database, and writes the result for the `plan` command.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use doudou_connect::settings::{ALLOW_UNSAFE_TOPOLOGY, BACKFILL_REPLICAS};
use doudou_ddl::parse::{has_edition, has_jobs, has_logins, has_topics};
use doudou_schema::connection::Connection;
use doudou_schema::naming::Naming;
use doudou_schema::own_tables::Feature;
use doudou_schema::own_tables::{self, Missing};
use doudou_schema::plan::{Allow, Error};
use doudou_schema::release::{
    Finding, Identity, Level, ON_STANDARD_ERROR, Pass, Release, Role, Verdict, Version, protection,
    records,
};

use super::arguments::{self, Compare, Online, PlanFormat};
use super::compared::Compared;
use super::outcome::{Failure, Outcome, refused};
use super::overview::Reader;
use super::plan_file::{self, Binding, Content, PlanFile};
use super::session::{CONFLICT_REFUSAL, Session};
use super::{
    document, domain, dropped_tables, markdown, output, overview, pending, script, selection, text,
};

/// The name under which the records know the structs of the command.
pub(crate) const COMMAND_VERSION: &str = "doudou-ddl sync";

impl Compared<'_> {
    /// Returns the line that names the plan's database.
    fn heading(&self) -> String {
        output::tame(&format!("database: {}", self.database)).replace('\n', " ")
    }

    /// Formats the plan under its heading, without the summary.
    pub(crate) fn text(&self, reader: Reader) -> String {
        format!("{}\n\n{}{}", self.heading(), overview::text(self, reader), self.details(reader))
    }

    /// Formats the part of the plan that follows the overview.
    fn details(&self, reader: Reader) -> String {
        let Pass { plan, allow, survey, .. } = &self.pass;
        let allowed = (reader != Reader::Refused).then_some(&allow[..]);
        let plan = text::plan(plan, allowed, &|statement| self.cost(statement));
        let later = pending::text(survey, &self.forecast.statements);
        format!("{}{plan}{later}{}", self.own_tables(), self.external_tables())
    }

    fn external_tables(&self) -> String {
        pending::section("external tables, which no sync changes", self.external.clone())
    }

    /// Returns the findings that don't stop the sync, without those that were printed as warnings.
    fn unprinted(&self) -> impl Iterator<Item = &Finding> {
        self.pass.remarks().filter(|finding| !self.warnings.contains(&finding.to_string()))
    }

    /// Prints them as warnings, in place of an overview.
    pub(crate) fn warn(&self) {
        output::warn(self.unprinted().map(Finding::to_string));
    }

    /// Announces the tables that doudou creates for itself.
    fn own_tables(&self) -> String {
        let jobs = self.for_jobs.iter().map(|table| (&*table.name, table.feature.name()));
        let all = jobs.chain(self.for_records.iter().map(|name| (*name, "records")));
        all.map(|(name, feature)| {
            output::tame(&format!("create the table {name} for {feature}\n\n"))
        })
        .collect()
    }

    /// Formats the plan for the database's own client.
    fn script(&self) -> String {
        let Self { connection, release, pass: pass @ Pass { plan, .. }, .. } = self;
        let mut statements = connection.script(plan, &|statement, sql| {
            script::statement(statement, sql, connection.cost(statement))
        });
        if !plan.is_empty() {
            statements.insert_str(0, &connection.expect_database(release.has_edition));
        }
        let body = script::body(
            pass,
            &overview::text(self, Reader::File),
            &self.forecast.statements,
            &statements,
        );
        let jobs: String =
            self.for_jobs.iter().map(|table| format!("\n{};\n", table.sql)).collect();
        format!("-- {}\n{}{body}{jobs}", self.heading(), script::head(&self.summary(), plan))
    }

    /// Returns the reasons for which `sync` refuses the plan with these permissions.
    pub(crate) fn refusals(
        &self,
        session: &Session<'_>,
        allowed: &[Allow],
    ) -> Result<Vec<String>, Failure> {
        let mut refusals = pending::refusals(&self.pass, allowed);
        if !refusals.is_empty() {
            refusals.extend(
                self.release.widening_advice(&self.pass.survey, session.database()?.kind()),
            );
        }
        let drops_or_renames = self.pass.drops_or_renames() || self.forecast.drops_or_renames();
        refusals.extend(
            (drops_or_renames && session.has_conflict()?).then(|| CONFLICT_REFUSAL.to_owned()),
        );
        Ok(refusals)
    }

    /// Returns the reasons for which `sync` wouldn't run the plan, whatever its flags.
    async fn script_refusals(&mut self, session: &Session<'_>) -> Result<Vec<String>, Failure> {
        let mut refusals = self.refusals(session, Allow::ALL)?;
        let Pass { plan, survey, .. } = &self.pass;
        if refusals.is_empty() && survey.has_only_statements() && !plan.is_empty() {
            let vetted = self.connection.vet(plan, self.release.tables()).await;
            refusals.extend(vetted.err().map(|error| output::tame(&error.to_string())));
            output::warn(self.connection.take_warnings());
            output::warn(script::losses(plan).filter(|_| refusals.is_empty()));
        }
        Ok(refusals)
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
            self.for_jobs.len(),
            &self.forecast.changes,
            &filled,
        )
    }

    /// Returns the report for a sync that has nothing to run, or `None` if it has.
    pub(crate) fn nothing_to_do(&self) -> Option<String> {
        let kept = text::kept(&self.pass.plan.kept);
        let pending = pending::remaining(&self.pass.survey) + &self.external_tables();
        let summary = match self.declared.declared.len() {
            _ if !self.for_records.is_empty() => self.own_tables() + "no other table changes",
            _ if !pending.is_empty() => "nothing to do now".to_owned(),
            1 => "nothing to do: the table matches its struct".to_owned(),
            tables => format!("nothing to do: {tables} tables match their structs"),
        };
        (self.pass.is_empty() && self.for_jobs.is_empty() && !self.pass.is_refused())
            .then(|| format!("{kept}{pending}{}{summary}\n", pending::tenants(&self.pass.survey)))
    }
}

/// The use of a comparison.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Purpose<'a> {
    /// A report of drift. It shows no stored values, because CI keeps its output.
    Check,
    /// A script. It shows none either, because it may be committed.
    Script,
    /// A saved plan, or one for a pull request. It shows none for the same reason.
    Document,
    /// A plan for a person or a tool to read.
    Review,
    /// A plan to run, which may have been saved.
    Sync(&'a arguments::Sync, Option<&'a PlanFile>),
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
    let (sync, file) = match purpose {
        Purpose::Sync(sync, file) => (Some(sync), file),
        _ => (None, None),
    };
    let saved = file.map(|file| &file.content);
    let waits = sync.map(arguments::Sync::waits).unwrap_or_default();
    let allowed = &sync.map(arguments::Sync::allowed).unwrap_or_default();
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
    let mut options = selection::options(session);

    options.ignored_tables.extend(declared.views.iter().map(|view| view.name.clone()));
    options.ignored_tables.extend(external.iter().cloned());
    options.shares_database = !external.is_empty();
    options.time_zone.clone_from(&compare.time_zone);
    options.shows_values = matches!(purpose, Purpose::Review | Purpose::Sync(..));
    options.ignore_order = compare.ignore_order;
    options.reads_zero.clone_from(&declared.reads_zero);
    options.prune = compare.prune;
    options.skips_drop_counts = matches!(purpose, Purpose::Check);
    let wrapper = online.map(Online::wrapper).transpose()?;
    // An online tool and `--lock` let writers in, and with the flag no proof is needed.
    options.proves_lossless = !matches!(wrapper, Some(Some(_)))
        && sync.is_none_or(|sync| sync.lock.is_none() && !sync.allow_data_loss);
    let folder = domain::folder(session.common.domain.as_deref())?;
    let replicas = session.variables.setting(&BACKFILL_REPLICAS)?;
    let work = async |connection: &mut Connection| {
        connection.remember_tables();
        let naming = connection.naming();
        options.dropped_tables =
            dropped_tables::resolve(connection, &compare.drop_table, &session.prefix, &external)
                .await?;
        let version =
            Version::new("", COMMAND_VERSION, target.kind(), &declared.declared, Duration::ZERO);
        let mut release =
            Release::new(declared.declared.clone(), options.clone(), Role::Command, version);
        release.has_edition = has_edition(&folder);
        release.is_review = matches!(purpose, Purpose::Document | Purpose::Review);
        release.numbered_enums.extend(declared.numbered_enums());
        release.ignores_versions = compare.ignore_versions;
        release.ignores_mentions = compare.ignore_mentions;
        release.allowed_drops = sync.and_then(|sync| sync.allow_drop.clone()).unwrap_or_default();
        release.begins_records = sync.is_some_and(|sync| sync.records);
        release.external_tables = external;
        release.unused_prefix.clone_from(&session.unused_prefix);
        release.replicas = replicas;
        if let Some(wrapper) = wrapper {
            connection.measure_costs(wrapper)?;
        }
        release.keep_columns(connection, &compare.keep_column).await?;
        let planned = match file.zip(sync) {
            Some((file, sync)) => {
                let identity = Identity::read(connection).await?;
                let binding = if sync.any_database {
                    Binding::None
                } else if release.has_edition || protection::is_on(connection).await? {
                    Binding::Server
                } else {
                    Binding::ServerOrAddress
                };
                match file.plan_for(&target.place(), &identity, binding) {
                    Ok(plan) => Box::pin(release.follow(connection, &plan, allowed)).await,
                    Err(reason) => return Ok(refused(&[output::tame(&reason)])),
                }
            }
            None => release.plan(connection, allowed).await,
        };
        let mut warnings = connection.take_warnings();
        let findings = planned.iter().flat_map(Pass::remarks);
        let findings = findings.filter(|finding| ON_STANDARD_ERROR.contains(&finding.check));
        warnings.extend(findings.map(Finding::to_string));
        output::warn(warnings.clone());
        if let Err(error @ Error::Outdated(_)) = &planned {
            return Ok(refused(&[output::tame(&error.to_string())]));
        }
        let mut pass = planned.map_err(|error| failure(&error, &naming, &declared.places))?;
        // A sync and a script give this advice with their refusal.
        if release.is_review && pass.is_refused() {
            output::warn(release.widening_advice(&pass.survey, target.kind()));
        }
        let forecast = release.forecast(connection, &pass).await?;
        pass.plan.kept.retain(|kept| forecast.keeps(&naming, kept));
        // An earlier run of a saved plan may have dropped them.
        if saved.is_none() {
            dropped_tables::require_drops(connection, &release, &options, &pass).await?;
        }
        let mut for_jobs = if has_jobs(&folder) {
            own_tables::missing(Feature::Jobs, connection, &session.prefix).await?
        } else {
            Vec::new()
        };
        // The feature doesn't show whether the program has jobs, so their tables are no drift.
        if matches!(purpose, Purpose::Check) {
            output::warn(for_jobs.drain(..).map(|Missing { name, .. }| {
                format!("the table {name} is missing; if the program has jobs, `sync` creates it")
            }));
        }
        let database = target.to_string();
        let others =
            [(has_logins(&folder), Feature::Logins), (has_topics(&folder), Feature::Topics)];
        for (_, feature) in others.into_iter().filter(|(is_on, _)| *is_on) {
            for_jobs.extend(own_tables::missing(feature, connection, &session.prefix).await?);
        }
        for_jobs.retain(|table| saved.is_none_or(|saved| saved.own_tables.contains(&table.name)));
        let is_protected = protection::is_on(connection).await?;
        let for_records =
            if release.begins_records { records::missing(connection).await? } else { Vec::new() };
        then(Compared {
            declared,
            options: compare,
            sync,
            allows_unsafe_topology: session.variables.setting(&ALLOW_UNSAFE_TOPOLOGY)?,
            zone: target.zone_parameters(),
            for_records,
            database,
            connection,
            external: pending::external(&pass.survey),
            release,
            pass,
            forecast,
            for_jobs,
            is_protected,
            warnings,
        })
        .await
    };
    session.connected(waits, work).await
}

/// Formats a planning error with the source locations of the structs.
pub(crate) fn failure(
    error: &Error,
    naming: &Naming,
    places: &BTreeMap<String, String>,
) -> Failure {
    let (what, tables): (&str, Vec<(&str, &str)>) = match error {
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
    let lines = tables.into_iter().map(|(table, message)| {
        let place =
            places.get(&naming.parse(table)).map(|place| format!("{place}: ")).unwrap_or_default();
        format!("\n  {place}`{table}`: {message}")
    });
    Failure::new(format!("{what}:{}", lines.collect::<String>()))
}

pub(crate) async fn show(
    session: &Session<'_>,
    arguments: &arguments::Plan,
) -> Result<Outcome, Failure> {
    let write =
        async |compared: Compared<'_>| Box::pin(write_plan(session, arguments, compared)).await;
    let purpose = match (arguments.format, &arguments.out) {
        (PlanFormat::Sql, _) => Purpose::Script,
        (PlanFormat::Markdown, _) | (PlanFormat::Text, Some(_)) => Purpose::Document,
        _ => Purpose::Review,
    };
    if arguments.format == PlanFormat::Sql && arguments.online.wrapper()?.is_some() {
        return Err(Failure::new(
            "a script can't run `--alter-wrapper`: leave it out, or use `sync`",
        ));
    }
    compare(session, &arguments.compare, purpose, Some(&arguments.online), write).await
}

/// Writes the plan to `--out`, or else to standard output.
async fn write_plan(
    session: &Session<'_>,
    arguments: &arguments::Plan,
    mut compared: Compared<'_>,
) -> Result<Outcome, Failure> {
    let unwritable = |error| Failure::new(format!("the plan can't be serialised as JSON: {error}"));
    // A file or a pipe hides the overview from the person who runs the command.
    if arguments.out.is_some() || arguments.format != PlanFormat::Text || session.common.quiet {
        let warnings = compared.unprinted().filter(|finding| finding.level == Level::Warning);
        output::warn(warnings.map(Finding::to_string));
    }
    let mut refusals = Vec::new();
    let shown = match arguments.format {
        PlanFormat::Text => {
            let reader = if arguments.out.is_some() { Reader::File } else { Reader::Terminal };
            let mut text = format!("{}{}\n", compared.text(reader), compared.summary());
            if let Some(file) = &arguments.out {
                output::warn(compared.refusals(session, Allow::ALL)?);
                let Compared { connection, release, pass, forecast, for_jobs, .. } = &mut compared;
                let content = Content {
                    database: session.database()?.place(),
                    identity: Identity::read(connection).await?,
                    prefix: session.prefix.clone(),
                    zone: Some(session.database()?.zone_parameters()),
                    options: arguments.compare.clone(),
                    shows_options: true,
                    own_tables: for_jobs.iter().map(|table| table.name.clone()).collect(),
                    plan: release.save(connection, pass, forecast).await?,
                };
                text = content
                    .write(&anstream::adapter::strip_str(&text).to_string())
                    .map_err(unwritable)?;
                plan_file::forget_progress(file);
            }
            text
        }
        PlanFormat::Sql => {
            refusals = compared.script_refusals(session).await?;
            if arguments.out.is_some() && !compared.pass.survey.has_only_statements() {
                output::warn([
                    "no script can make these changes, so it has only comments; use a saved plan"
                        .to_owned(),
                ]);
            }
            let script = compared.script();
            if refusals.is_empty() { script } else { script::refused(&refusals, &script) }
        }
        PlanFormat::Markdown => {
            let sections = overview::complete(&compared);
            markdown::plan(
                &compared.database,
                &compared.summary(),
                &sections,
                &compared.details(Reader::File),
            )
        }
        PlanFormat::Json => {
            let Compared { connection, database, pass, forecast, .. } = &compared;
            let costs =
                pass.plan.statements.iter().filter_map(|one| connection.cost(one)).collect();
            document::plan(pass, &forecast.statements, costs, database, connection.server())
                .map_err(unwritable)?
        }
    };
    match (&arguments.out, arguments.format) {
        (None, PlanFormat::Text) => output::print(&shown)?,
        (None, _) => output::print_raw(&shown)?,
        (Some(file), _) => {
            fs::write(file, shown).map_err(|error| {
                Failure::new(format!("{} can't be written: {error}", file.display()))
            })?;
            session.note(&format!("{}, written to {}", compared.summary(), file.display()));
        }
    }
    Ok(if refusals.is_empty() { Outcome::Done } else { refused(&refusals) })
}
