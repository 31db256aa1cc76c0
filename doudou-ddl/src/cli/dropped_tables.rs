//! The option `--drop-table`, which drops each table that it names, or gives the reason.

use doudou_schema::connection::Connection;
use doudou_schema::declared::names::is_ours;

use doudou_schema::plan::{Effect, Options};
use doudou_schema::release::{Pass, Release, Verdict};

use super::outcome::Failure;

/// Gives each name the prefix, unless it has it. Fails if one matches the `external` patterns.
pub(crate) async fn resolve(
    connection: &mut Connection,
    given: &[String],
    prefix: &str,
    external: &[String],
) -> Result<Vec<String>, Failure> {
    if given.is_empty() {
        return Ok(Vec::new());
    }
    let naming = connection.naming();
    let existing = connection.table_names().await?;
    let names: Vec<_> = given.iter().map(|name| naming.resolve(name, prefix, &existing)).collect();
    match names.iter().find(|name| naming.is_listed(external, prefix, name)) {
        Some(name) => {
            Err(failure(name, "another program owns it, as `external-tables` in Cargo.toml says"))
        }
        None => Ok(names),
    }
}

/// Fails unless each of [`Options::dropped_tables`] is dropped, now or when no version needs it.
pub(crate) async fn require_drops(
    connection: &mut Connection,
    release: &Release,
    options: &Options,
    pass: &Pass,
) -> Result<(), Failure> {
    let naming = pass.survey.naming();
    for name in &options.dropped_tables {
        let key = naming.parse(name);
        if naming.find(release.tables(), &key).is_some() {
            return Err(failure(name, "a struct declares it; remove the struct first"));
        }
        let is_dropped = pass.plan.statements.iter().any(|statement| {
            statement.effect() == Effect::Drop && naming.parse(&statement.table) == key
        });
        // A refusal leaves no statements, and the plan shows what a postponed drop waits for.
        let mut differences = pass.survey.differences_in(&key);
        let is_pending =
            differences.any(|difference| difference.verdict != Verdict::Now || pass.has_refusals());
        if !is_dropped && !is_pending {
            return Err(failure(name, &obstacle(connection, release, options, pass, name).await?));
        }
    }
    Ok(())
}

/// Returns the reason why a pass doesn't drop the table `name`.
async fn obstacle(
    connection: &mut Connection,
    release: &Release,
    options: &Options,
    pass: &Pass,
    name: &str,
) -> Result<String, Failure> {
    let naming = pass.survey.naming();
    let key = naming.parse(name);
    if let Some(kept) = pass.plan.kept.iter().find(|kept| naming.parse(&kept.table) == key) {
        return Ok(kept.reason.clone());
    }
    let mut structs = release.tables().iter();
    if let Some(table) = structs.find(|table| naming.former(table).any(|former| former == key)) {
        return Ok(format!("the `rename_from` of `{}` names it", table.full_name()));
    }

    if let Some(table) = pass.survey.table_behind(&key) {
        return Ok(format!("its rename is unfinished, so the table is still called `{table}`"));
    }

    let reason = if is_ours(name) {
        "doudou keeps its own records in it"
    } else if naming.is_listed(&options.ignored_tables, &options.prefix, name) {
        "`ignore-tables` in Cargo.toml or a struct with `view` names it"
    } else if connection.table_names().await?.iter().any(|table| naming.parse(table) == key) {
        "it is no ordinary table with the prefix; drop it with SQL"
    } else {
        "there is no such table; `plan` lists the tables without a struct"
    };
    Ok(reason.to_owned())
}

fn failure(name: &str, reason: &str) -> Failure {
    Failure::new(format!("`{name}` can't be dropped: {reason}"))
}
