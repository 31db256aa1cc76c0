//! The `plan` command, which writes a comparison as text, SQL, Markdown, JSON or a saved plan.

use std::fs;
use std::path::Path;

use doudou_schema::plan::Allow;
use doudou_schema::release::{Finding, Identity, Level, Pass};

use super::arguments::{self, PlanFormat};
use super::compare::{Purpose, compare};
use super::compared::Compared;
use super::outcome::{Failure, Outcome, refused};
use super::overview::Reader;
use super::plan_file::{self, Content};
use super::session::Session;
use super::{document, markdown, output, overview, pending, script};

/// Runs the `plan` command.
pub(crate) async fn run(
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
    // A file or a pipe hides the overview from the person who runs the command.
    if arguments.out.is_some() || arguments.format != PlanFormat::Text || session.common.quiet {
        let warnings = compared.unprinted().filter(|finding| finding.level == Level::Warning);
        output::warn(warnings.map(Finding::to_string));
    }

    // A deployment must stop here if its version would not start on the stored rows.
    let is_violated =
        compared.pass.plan.changes().any(|change| change.violations_query().is_some());
    let (mut refusals, reader) = if is_violated {
        (pending::refusals(&compared.pass, Allow::ALL), Reader::Refused)
    } else {
        (Vec::new(), Reader::Terminal)
    };
    let shown = match arguments.format {
        PlanFormat::Text => match &arguments.out {
            Some(file) => saved_plan(session, &mut compared, file).await?,
            None => format!("{}{}\n", compared.text(reader), compared.summary()),
        },
        PlanFormat::Sql => {
            refusals = compared.script_refusals().await;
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
            let statements = pass.plan.statements.iter();
            let costs = statements.filter_map(|statement| connection.cost(statement)).collect();
            document::plan(pass, &forecast.statements, costs, database, connection.server())
                .map_err(|error| json_failure(&error))?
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

/// Returns the content of a `file` that `sync --plan` can apply, and forgets the unfinished run of
/// the plan that the file held before.
async fn saved_plan(
    session: &Session<'_>,
    compared: &mut Compared<'_>,
    file: &Path,
) -> Result<String, Failure> {
    let text = format!("{}{}\n", compared.text(Reader::File), compared.summary());
    let text = anstream::adapter::strip_str(&text).to_string();
    output::warn(pending::refusals(&compared.pass, Allow::ALL));

    let content = Content {
        database: session.database()?.place(),
        identity: Identity::read(compared.connection).await?,
        prefix: session.prefix.clone(),
        zone: Some(session.database()?.zone_parameters()),
        options: compared.options.clone(),
        shows_options: true,
        own_tables: compared.own_tables.iter().map(|table| table.name.clone()).collect(),
        plan: compared
            .release
            .save(compared.connection, &compared.pass, &compared.forecast)
            .await?,
    };
    let whole = content.write(&text).map_err(|error| json_failure(&error))?;
    plan_file::forget_progress(file);
    Ok(whole)
}

fn json_failure(error: &serde_json::Error) -> Failure {
    Failure::new(format!("the plan can't be serialised as JSON: {error}"))
}

impl Compared<'_> {
    /// Formats the plan for the database's own client.
    fn script(&self) -> String {
        let Self { connection, pass, .. } = self;
        let plan = &pass.plan;
        let mut statements = connection.script(plan, &|statement, sql| {
            script::statement(statement, sql, connection.cost(statement))
        });
        if !plan.is_empty() {
            statements.insert_str(0, &connection.expect_database());
        }
        let body = script::body(
            pass,
            &overview::text(self, Reader::File),
            &self.forecast.statements,
            &statements,
        );
        let own_tables: String =
            self.own_tables.iter().map(|table| format!("\n{};\n", table.sql)).collect();
        format!("-- {}\n{}{body}{own_tables}", self.heading(), script::head(&self.summary(), plan))
    }

    /// Returns the reasons for which `sync` wouldn't run the plan, whatever its flags.
    async fn script_refusals(&mut self) -> Vec<String> {
        let mut refusals = pending::refusals(&self.pass, Allow::ALL);
        let Pass { plan, survey, .. } = &self.pass;
        if refusals.is_empty() && survey.has_only_statements() && !plan.is_empty() {
            if let Err(error) = self.connection.vet(plan, self.release.tables()).await {
                refusals.push(output::tame(&error.to_string()));
            }
            output::warn(self.connection.take_warnings());
            if refusals.is_empty() {
                output::warn(script::losses(plan));
            }
        }
        refusals
    }
}
