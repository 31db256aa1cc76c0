//! Runs one trial: create, fill, migrate and compare.

use std::collections::BTreeMap;

use doudou_ddl::model::{Schema, Table};
use doudou_ddl::{Allow, Change, Options, Risk, Server};
use doudou_schema::mysql::database::{
    ApplyOptions, Connection, Error, Report, apply, ask, inspect, plan,
};
use doudou_schema::mysql::lower;
use doudou_schema::mysql::normalise::canonical;

use super::Pair;
use super::bench::Bench;
use super::values::{self, Value, Values};

/// Returns the outcome of a trial, or a description of its failure.
pub(super) async fn run(bench: &mut Bench, pair: &Pair) -> Result<&'static str, String> {
    let Pair { before, after, rows } = pair;
    bench.migrated.clear().await;
    bench.fresh.clear().await;
    let migrated = &mut bench.migrated;

    done(sync(&mut migrated.connection, before, &[]).await)
        .map_err(|error| format!("creating: {error}"))?;
    let first = equal(&mut migrated.connection, before)
        .await
        .map_err(|error| format!("created: {error}"))?;
    back_from_structs(&first, migrated.connection.server())?;

    for insert in rows {
        // Rejected rows are skipped.
        let _ = migrated.run(insert).await;
    }
    let was = values::read(migrated, before).await?;
    let definitions = migrated.definitions().await;

    let mut outcome = "applied at once";
    match sync(&mut migrated.connection, after, &[]).await {
        Err(Error::Refused(_)) => {
            let unchanged = definitions == migrated.definitions().await
                && was == values::read(migrated, before).await?;
            if !unchanged {
                return Err("refused, and yet something changed".to_owned());
            }
            outcome = allowed(bench, pair, &was).await?;
        }
        result => match attempted(result).map_err(|error| format!("without leave: {error}"))? {
            Attempt::Done => {
                let now = values::read(migrated, after).await?;
                nothing_lost(pair, &was, &now)?;
            }
            Attempt::FailedOnRows => outcome = without_rows(bench, pair).await?,
        },
    }

    let migrated = &mut bench.migrated;
    equal(&mut migrated.connection, after).await.map_err(|error| format!("changed: {error}"))?;
    let fresh = &mut bench.fresh;
    done(sync(&mut fresh.connection, after, &[]).await)
        .map_err(|error| format!("anew: {error}"))?;
    let now = bench.migrated.definitions().await;
    let anew = bench.fresh.definitions().await;
    for (name, anew) in &anew {
        let now = now.get(name).ok_or_else(|| format!("`{name}` isn't there"))?;
        if lines(now) != lines(anew) {
            return Err(format!(
                "shown otherwise than made anew\n--- now\n{now}\n--- anew\n{anew}"
            ));
        }
    }
    Ok(outcome)
}

/// Applies a refused plan with all permissions.
async fn allowed(
    bench: &mut Bench,
    pair: &Pair,
    was: &BTreeMap<String, Values>,
) -> Result<&'static str, String> {
    let migrated = &mut bench.migrated;
    match sync(&mut migrated.connection, &pair.after, &ALL).await {
        Err(Error::Refused(refused)) => {
            if let Some(wrong) = refused.iter().find(|refusal| refusal.change.allow.is_some()) {
                return Err(format!("refused although allowed: {wrong:?}"));
            }
            let failed = |change: &Change| {
                change.at_stake.as_ref().is_some_and(|at_stake| at_stake.rows.is_none())
            };
            if let Some(wrong) = refused.iter().find(|refusal| failed(&refusal.change)) {
                return Err(format!("a count failed: {wrong:?}"));
            }
            without_rows(bench, pair).await
        }
        result => match attempted(result).map_err(|error| format!("with leave: {error}"))? {
            Attempt::Done => {
                let now = values::read(migrated, &pair.after).await?;
                what_fits_is_kept(pair, was, &now, migrated.connection.server())?;
                Ok("applied with leave")
            }
            Attempt::FailedOnRows => without_rows(bench, pair).await,
        },
    }
}

const ALL: [Allow; 2] = [Allow::Drop, Allow::DataLoss];

/// Deletes the rows that blocked the plan and applies it.
async fn without_rows(bench: &mut Bench, pair: &Pair) -> Result<&'static str, String> {
    let migrated = &mut bench.migrated;
    migrated.empty().await;
    let result = sync(&mut migrated.connection, &pair.after, &ALL).await;
    done(result).map_err(|error| format!("without rows: {error}"))?;
    Ok("applied without rows")
}

/// The outcome of a plan that rows may block.
enum Attempt {
    Done,
    /// A statement failed on rows that could not be counted in advance.
    FailedOnRows,
}

fn attempted(result: Result<Report, Error>) -> Result<Attempt, String> {
    if let Ok(Report { failed: Some(failed), .. }) = &result {
        let uncounted = |change: &Change| match change.risk {
            // Truncated or replaced values may become duplicates.
            Risk::LosesData => true,
            Risk::MayFail => change.at_stake.is_none() || change.allow.is_some(),
            Risk::Safe | Risk::Rebuild => false,
        };
        if failed.statement.changes.iter().any(uncounted) && failed.message.contains("fix them") {
            return Ok(Attempt::FailedOnRows);
        }
    }
    done(result).map(|()| Attempt::Done)
}

async fn sync(
    connection: &mut Connection,
    schema: &Schema,
    allow: &[Allow],
) -> Result<Report, Error> {
    let apply_options = ApplyOptions { allow: allow.to_vec(), ..ApplyOptions::default() };
    connection.measure_costs(None)?;
    let mut copies = super::costs::Copies::new(connection);
    let report = apply(connection, schema, &options(), &apply_options, &mut copies).await?;
    Ok(Report { failed: report.failed.or(copies.false_cost(connection)), ..report })
}

fn options() -> Options {
    let mut options = Options::default();
    options.prune = true;
    options
}

fn done(result: Result<Report, Error>) -> Result<(), String> {
    let report = result.map_err(|error| error.to_string())?;
    match report.failed {
        Some(failed) => Err(format!("{}\n  {}", failed.message, failed.statement.sql)),
        None => Ok(()),
    }
}

/// Checks that the database matches the schema, by planning and by direct comparison.
async fn equal(connection: &mut Connection, schema: &Schema) -> Result<Schema, String> {
    let planned = plan(connection, schema, &options()).await.map_err(|error| error.to_string())?;
    if let Some(statement) = planned.plan.statements.first() {
        let changes = statement
            .changes
            .iter()
            .map(|change| format!("{}: {}", change.object(), change.reason()));
        return Err(format!(
            "a second plan isn't empty: {}\n  {}",
            changes.collect::<Vec<_>>().join("; "),
            statement.sql
        ));
    }
    let inspected = inspect(connection).await.map_err(|error| error.to_string())?;
    if let Some(kept) = inspected.inexpressible.first() {
        return Err(format!("can't be read: {kept:?}"));
    }
    let answers = ask(connection, &schema.tables).await.map_err(|error| error.to_string())?;
    let answers: Result<Vec<_>, _> = answers.into_iter().collect();
    let wanted = answers.map_err(|refusal| format!("the server refuses {refusal:?}"))?;
    same(&wanted, &inspected.schema.tables, connection.server())?;
    Ok(inspected.schema)
}

/// Checks that the generated structs parse to the same tables.
fn back_from_structs(schema: &Schema, server: &Server) -> Result<(), String> {
    let folder = super::case::folder().join("domain");
    super::case::write_domain(&folder, schema, server);
    let parsed = doudou_ddl::parse(&folder, "").map_err(|error| error.to_string())?;
    std::fs::remove_dir_all(folder.parent().unwrap()).unwrap();
    if parsed.diagnostics.has_errors() {
        return Err(format!("structs: {}", parsed.diagnostics));
    }
    let tables: Vec<_> = parsed.schema.tables.iter().map(lower::lenient).collect();
    same(&tables, &schema.tables, server).map_err(|error| format!("structs: {error}"))
}

/// Puts the names of tables in lower case if the server does.
fn as_stored(tables: &[Table]) -> Vec<Table> {
    let mut tables = tables.to_vec();
    for table in tables.iter_mut().filter(|_| doudou_test_support::mysql_server::all_ignore_case())
    {
        table.name = table.name.to_lowercase();
        for key in &mut table.foreign_keys {
            key.table = key.table.to_lowercase();
        }
    }
    tables
}

/// Compares canonical tables, ignoring index order and generated names.
fn same(wanted: &[Table], found: &[Table], server: &Server) -> Result<(), String> {
    let [wanted, found] = [wanted, found].map(as_stored);
    let mut names: Vec<_> = wanted.iter().map(|table| &table.name).collect();
    let mut there: Vec<_> = found.iter().map(|table| &table.name).collect();
    names.sort();
    there.sort();
    if names != there {
        return Err(format!("tables {names:?} are {there:?}"));
    }
    for table in &wanted {
        let other = found.iter().find(|other| other.name == table.name).unwrap();
        let mut one = canonical(table, server);
        let mut other = canonical(other, server);
        let named: Vec<_> = one.checks.iter().filter_map(|check| check.name.clone()).collect();
        for check in &mut other.checks {
            check.name = check.name.take().filter(|name| named.contains(name));
        }
        one.renamed_from = None;
        one.columns.iter_mut().for_each(|column| column.renamed_from = None);
        for table in [&mut one, &mut other] {
            table.indexes.sort_by(|a, b| a.name.cmp(&b.name));
            table.foreign_keys.sort_by(|a, b| a.name.cmp(&b.name));
            table.checks.sort_by_key(|check| format!("{check:?}"));
        }
        let one = format!("{one:#?}");
        let other = format!("{other:#?}");
        if let Some((a, b)) = one.lines().zip(other.lines()).find(|(a, b)| a != b) {
            return Err(format!("`{}`: {} is {}\n{one}\n{other}", table.name, a.trim(), b.trim()));
        }
    }
    Ok(())
}

/// Splits a definition into its ordered and unordered lines.
fn lines(create: &str) -> (Vec<String>, Vec<String>) {
    let lines = create.lines().map(|line| without_introducers(line.trim().trim_end_matches(',')));
    let (columns, mut others): (Vec<_>, Vec<_>) = lines.partition(|line| line.starts_with('`'));
    others.sort_unstable();
    (columns, others)
}

/// MySQL keeps the charset that a text in an expression was first compared in.
fn without_introducers(line: &str) -> String {
    let mut line = line.replace("-(1)", "-1");
    // MySQL shows whichever synonym was declared.
    for word in ["RESTRICT", "NO ACTION"] {
        for event in ["DELETE", "UPDATE"] {
            line = line.replace(&format!(" ON {event} {word}"), "");
        }
    }
    // The numbers in generated check names depend on earlier checks.
    for own in ["_chk_", "`CONSTRAINT_"] {
        if let Some((before, rest)) = line.split_once(own) {
            line = format!("{before}{}", rest.trim_start_matches(|c: char| c.is_ascii_digit()));
        }
    }
    // An index keeps the table's previous block size.
    if !line.starts_with(')')
        && let Some((before, rest)) = line.split_once(" KEY_BLOCK_SIZE=")
    {
        line = format!("{before}{}", rest.trim_start_matches(|c: char| c.is_ascii_digit()));
    }
    // Aria's option survives an engine change.
    line = line.replace(" PAGE_CHECKSUM=1", "");
    // Explicit and inherited charsets are shown differently; `same` compares their meaning.
    for word in [" CHARACTER SET ", " COLLATE "] {
        if let Some(at) = line.find(word) {
            let start = at + word.len();
            let end = line[start..].find(' ').map_or(line.len(), |end| start + end);
            line.replace_range(at..end, "");
        }
    }
    for charset in ["utf8mb4", "utf8mb3", "latin1", "latin2", "ascii"] {
        line = line.replace(&format!("_{charset}'"), "'").replace(&format!("_{charset}\\'"), "\\'");
    }
    line
}

/// Checks that no value was lost.
fn nothing_lost(
    pair: &Pair,
    was: &BTreeMap<String, Values>,
    now: &BTreeMap<String, Values>,
) -> Result<(), String> {
    for table in &pair.before.tables {
        let claims = |candidate: &&Table| {
            values::former_table(candidate, &pair.before)
                .is_some_and(|former| former.name == table.name)
        };
        let Some(after) = pair.after.tables.iter().find(claims) else {
            return Err(format!("`{}` is gone without leave", table.name));
        };
        for column in &table.columns {
            let is_it = |candidate: &&doudou_ddl::model::Column| {
                values::former(candidate, after, table)
                    .is_some_and(|former| former.name == column.name)
            };
            let lost = !after.columns.iter().any(|candidate| is_it(&candidate));
            let any = was[&table.name].columns[&column.name].iter().any(Option::is_some);
            if lost && any && column.generated.is_none() {
                return Err(format!("`{}`.`{}` is gone without leave", table.name, column.name));
            }
        }
        let all = |_: &_, _: &_, _: &[Value]| true;
        compare(table, after, &was[&table.name], &now[&after.name], all)?;
    }
    Ok(())
}

/// Checks that all values that fit the new types were kept.
fn what_fits_is_kept(
    pair: &Pair,
    was: &BTreeMap<String, Values>,
    now: &BTreeMap<String, Values>,
    server: &Server,
) -> Result<(), String> {
    for after in &pair.after.tables {
        let Some(before) = values::former_table(after, &pair.before) else { continue };
        let meant = canonical(after, server);
        let fits = |from: &_, to: &doudou_ddl::model::Column, values: &[Value]| {
            let to = meant.column(&to.name).unwrap();
            values.iter().all(|value| values::holds(from, to, value))
        };
        compare(before, after, &was[&before.name], &now[&after.name], fits)?;
    }
    Ok(())
}

/// Compares the rows in the shared columns that the predicate selects.
fn compare(
    before: &Table,
    after: &Table,
    was: &Values,
    now: &Values,
    is_looked_at: impl Fn(&doudou_ddl::model::Column, &doudou_ddl::model::Column, &[Value]) -> bool,
) -> Result<(), String> {
    if was.rows != now.rows {
        return Err(format!("`{}` had {} rows and has {}", after.name, was.rows, now.rows));
    }
    let mut pairs = Vec::new();
    for to in &after.columns {
        let Some(from) = values::former(to, after, before) else { continue };
        let values = &was.columns[&from.name];
        if from.generated.is_none() && to.generated.is_none() && is_looked_at(from, to, values) {
            pairs.push((to, values, &now.columns[&to.name]));
        }
    }
    let row = |new: bool, at: usize| -> Vec<&Value> {
        pairs.iter().map(|(_, old, now)| if new { &now[at] } else { &old[at] }).collect()
    };
    let mut rest: Vec<_> = (0..now.rows).map(|at| row(true, at)).collect();
    for at in 0..was.rows {
        let old = row(false, at);
        let is_it = |new: &Vec<&Value>| old.iter().zip(new).all(|(a, b)| values::is_same(a, b));
        let Some(found) = rest.iter().position(is_it) else {
            let names: Vec<_> = pairs.iter().map(|(to, ..)| &to.name).collect();
            return Err(format!("`{}` {names:?}: {old:?} is none of {rest:?}", after.name));
        };
        rest.swap_remove(found);
    }
    Ok(())
}
