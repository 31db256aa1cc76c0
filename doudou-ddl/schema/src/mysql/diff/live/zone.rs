//! Chooses the time zone in which a table is altered.
//!
//! A copy of a table computes its generated columns and their indexes again, in the zone of the
//! session. Ours is UTC unless a zone is declared, but other programs may have written the rows in
//! the server's zone. Nothing records the zone of a stored value, so a query tries both.

use crate::Program;
use crate::mysql::diff::{differ, follows_zone, is_local, rounded, sessions_zone};
use crate::mysql::model::{Column, ColumnType, DefaultValue, IndexKey, Schema, Table, same_name};
use crate::mysql::normalise::canonical;
use crate::mysql::session::Connection;
use crate::mysql::sql::identifier;
use crate::plan::wording::{ARROW, example};
use crate::plan::{
    Allow, AtStake, Change, Conflict, Edit, Effect, Error, Object, Options, Plan, Risk, Statement,
};

const DOING: &str = "comparing generated values in both time zones";
const SET: &str = "SET time_zone = ";

/// Returns a statement without its setting of the zone.
pub(super) fn without_setting(statement: &Statement) -> &str {
    statement.sql[statement.setting.as_ref().map_or(0, |set| set.len() + 1)..].trim_start()
}

/// The effect of copying a table in one time zone.
struct Outcome {
    /// The stored columns that would get other values.
    changes: Vec<Change>,
    /// The number of those values.
    changed: u64,
    /// A checksum of each expression that is stored where no query can read it.
    hidden: Vec<Option<String>>,
}

/// Fails if the server doesn't know the named zone, or if updating the rows of a table would change
/// its generated values.
pub(crate) async fn check(
    connection: &mut Connection,
    desired: &Schema,
    actual: &Schema,
    options: &Options,
) -> Result<(), Error> {
    let restore = connection.restore_zone();
    if options.time_zone.is_some() {
        let attempt = connection.query(format!("{SET}{}; {restore}", sessions_zone(options))).await;
        attempt.complete("trying the time zone")?;
    }

    // An update computes the stored columns of its rows again, in the zone of our own session.
    let server = &connection.server().clone();
    for name in &options.updated_tables {
        let Some(table) = desired.table(name).and_then(|table| actual.matcher(server)(table))
        else {
            continue;
        };
        let table = &canonical(table, server);
        let stored: Vec<_> =
            table.columns.iter().filter(|column| is_stored_again(column, table, table)).collect();
        if stored.is_empty() {
            continue;
        }

        let in_own_zone = outcome(connection, &restore, table, &stored, &[], options).await?;
        if let Some(change) = in_own_zone.changes.first() {
            let zone = if options.declared_zone.is_some() { "the declared zone" } else { "UTC" };
            let message = format!(
                "a `fill` or a rename updates its rows in {zone}, but the {} was computed in \
                 another time zone; make this change in SQL, in a session of that zone",
                change.object()
            );
            return Err(conflict(name, message));
        }
    }
    Ok(())
}

fn conflict(table: &str, message: String) -> Error {
    Error::Conflicts(vec![Conflict { table: table.to_owned(), message }])
}

/// Makes the statements for one table run in the zone that keeps its generated values, and adds
/// the values that change nevertheless.
pub(crate) async fn choose(
    connection: &mut Connection,
    plan: &mut Plan,
    [old, new]: [&Table; 2],
    options: &Options,
) -> Result<(), Error> {
    let old = &canonical(old, connection.server());
    let new = &canonical(new, connection.server());
    let stored: Vec<_> =
        old.columns.iter().filter(|column| is_stored_again(column, old, new)).collect();
    let hidden = hidden_expressions(old, new);
    let has_generated = !stored.is_empty() || !hidden.is_empty();

    let alters = |statement: &&mut Statement| {
        connection.server().table_key(&statement.table) == new.name
            && statement.effect() == Effect::Alter
            && !statement.is_update()
    };
    let mut statements: Vec<_> = plan.statements.iter_mut().filter(alters).collect();
    for statement in &mut statements {
        correct_clock(connection, statement, [old, new], has_generated);
    }
    if statements.is_empty() || !has_generated {
        return Ok(());
    }

    // Try both zones: that of our session, and the local one of other programs' sessions.
    let set_own = connection.restore_zone();
    let set_local = format!("{SET}{}", sessions_zone(options));
    let own = outcome(connection, &set_own, old, &stored, &hidden, options).await?;
    let local = outcome(connection, &set_local, old, &stored, &hidden, options).await?;
    let uses_local = if options.time_zone.is_some() {
        // The user has named the zone. It needs no setting if it is our own.
        set_local != set_own
    } else {
        prefers_local(&own, &local, &hidden, new)?
    };

    if uses_local {
        for statement in &mut statements {
            check_needs_no_utc(statement, old, new)?;
            prepend_setting(statement, set_local.clone());
        }
    }
    let chosen = if uses_local { local } else { own };
    statements[0].changes.extend(chosen.changes);
    Ok(())
}

/// Whether the local zone changes fewer stored values than our own. Fails if the stored values
/// decide nothing, although the zone matters for one of the `hidden` expressions.
fn prefers_local(
    own: &Outcome,
    local: &Outcome,
    hidden: &[String],
    table: &Table,
) -> Result<bool, Error> {
    if local.changed == own.changed
        && let Some(at) = (0..hidden.len()).find(|&at| own.hidden[at] != local.hidden[at])
    {
        let message = format!(
            "the change may store or index {} again, which differs between UTC and the \
             server's time zone; name the zone of the sessions that use the table with \
             `{Program} sync --time-zone` (+00:00 for the ORM)",
            hidden[at]
        );
        return Err(conflict(&table.name, message));
    }
    Ok(local.changed < own.changed)
}

/// Fails if a statement that is to run in the local zone changes a column that needs UTC.
fn check_needs_no_utc(statement: &Statement, old: &Table, new: &Table) -> Result<(), Error> {
    let Some(column) = new.columns.iter().find(|column| needs_utc(column, old, statement)) else {
        return Ok(());
    };
    let message = format!(
        "`{}` must be changed in UTC, but the generated values are from another time zone; \
         make this change in SQL, or compute them in UTC with `--time-zone +00:00`",
        column.name
    );
    Err(conflict(&new.name, message))
}

/// Makes a statement begin with a setting of the zone. [`without_setting`] is the reverse.
fn prepend_setting(statement: &mut Statement, setting: String) {
    statement.sql = format!("{setting};\n{}", statement.sql);
    statement.setting = Some(setting);
}

/// Gives the existing rows the declared zone's time in a new column, if the server's clock is in
/// another zone.
///
/// The statement then runs in a session with another offset, where a `TIMESTAMP` would mean another
/// time. So it only gets a warning if it changes such a column, or if the table `has_generated`
/// values that follow the zone.
fn correct_clock(
    connection: &mut Connection,
    statement: &mut Statement,
    [old, new]: [&Table; 2],
    has_generated: bool,
) {
    let Some(clock) = connection.session.clock.as_ref().filter(|clock| clock.is_wrong) else {
        return;
    };

    let is_changed = |column: &&Column| changes_of(statement, column).next().is_some();
    let stamped = new.columns.iter().filter(is_changed).find(|column| {
        let exists = old.columns.iter().any(|former| succeeds(column, former));
        if exists {
            return replaces_null_by_now(statement, column);
        }
        match &column.default {
            // An expression reads the clock if it has a call that needs a correction.
            Some(DefaultValue::Expression(sql)) => clock.correct(sql) != **sql,
            default => matches!(default, Some(DefaultValue::CurrentTimestamp(_))),
        }
    });
    let Some(stamped) = stamped else { return };

    let changes_timestamp =
        old.columns.iter().chain(&new.columns).filter(is_changed).any(is_timestamp);
    if has_generated || changes_timestamp {
        return connection.warn(format!(
            "rows without a value get `{}`.`{}` from the server's clock, which isn't in the declared \
             time zone; to set it in that zone, give the field `fill = \"now()\"` and no default",
            new.name, stamped.name
        ));
    }
    prepend_setting(statement, format!("{SET}'{}'", clock.offset()));
}

/// Whether the server itself replaces `NULL` in a `TIMESTAMP` that the statement makes required.
fn replaces_null_by_now(statement: &Statement, column: &Column) -> bool {
    is_timestamp(column)
        && changes_of(statement, column).any(|change| {
            let may_have_rows = change.at_stake.as_ref().is_some_and(|stake| stake.rows != Some(0));
            change.invented.is_some() && may_have_rows
        })
}

/// Returns the changes that a statement makes to one column.
fn changes_of<'a>(
    statement: &'a Statement,
    column: &'a Column,
) -> impl Iterator<Item = &'a Change> {
    statement.changes.iter().filter(move |change| change.object() == Object::Column(&*column.name))
}

fn is_timestamp(column: &Column) -> bool {
    matches!(column.ty, ColumnType::Timestamp(_))
}

/// Whether `new` is the same column as `old` after the change.
fn succeeds(new: &Column, old: &Column) -> bool {
    new.renamed_from.iter().chain([&new.name]).any(|name| same_name(name, &old.name))
}

/// Whether a column of `old` is stored, follows the zone, and is still generated in `new`.
fn is_stored_again(column: &Column, old: &Table, new: &Table) -> bool {
    column.generated.as_ref().is_some_and(|made| made.stored)
        && is_local(old, column)
        && new.columns.iter().any(|kept| succeeds(kept, column) && kept.generated.is_some())
}

/// Returns the expressions that follow the zone, and that an index holds or that become stored.
fn hidden_expressions(old: &Table, new: &Table) -> Vec<String> {
    let mut found = Vec::new();
    for table in [old, new] {
        let parts = table.indexes.iter().flat_map(|index| &index.parts);
        let indexed = parts.filter_map(|part| match &part.key {
            IndexKey::Column(name) => virtual_value(table.column(name)?),
            IndexKey::Expression(sql) => Some(sql.clone()),
        });
        found.extend(indexed.filter(|expression| follows_zone(table, expression)));
    }

    for column in &old.columns {
        let Some(expression) = virtual_value(column) else { continue };
        let becomes_stored =
            new.columns.iter().any(|kept| succeeds(kept, column) && virtual_value(kept).is_none());
        if becomes_stored && follows_zone(old, &expression) {
            found.push(expression);
        }
    }

    found.sort();
    found.dedup();
    found
}

/// Returns SQL for the value of a virtual column as it would be stored, or `None` for another column.
fn virtual_value(column: &Column) -> Option<String> {
    let generated = column.generated.as_ref().filter(|generated| !generated.stored)?;
    let expression = &generated.expression;
    // A `TIMESTAMP` is stored as an instant, so the same local time differs between zones.
    if is_timestamp(column) {
        return Some(format!("UNIX_TIMESTAMP({expression})"));
    }
    Some(expression.clone())
}

/// Whether a statement converts a column from or to `TIMESTAMP`, writes a time as its default, or
/// has counted its generated values in UTC.
fn needs_utc(column: &Column, old: &Table, statement: &Statement) -> bool {
    if changes_of(statement, column).next().is_none() {
        return false;
    }
    let has_time_default =
        matches!(&column.default, Some(DefaultValue::Literal(time)) if !time.starts_with("0000"));
    if is_timestamp(column) && has_time_default {
        return true;
    }

    let Some(former) = old.columns.iter().find(|former| succeeds(column, former)) else {
        return false;
    };
    let converts_timestamp = is_timestamp(former) != is_timestamp(column);
    let is_counted = changes_of(statement, column).any(|change| change.allow.is_some());
    converts_timestamp || (is_counted && is_local(old, former))
}

/// Computes the `stored` columns and the `hidden` expressions of a table in the zone that `set_zone`
/// sets, and compares the former with their present values. The session gets its own zone back.
async fn outcome(
    connection: &mut Connection,
    set_zone: &str,
    table: &Table,
    stored: &[&Column],
    hidden: &[String],
    options: &Options,
) -> Result<Outcome, Error> {
    let table = identifier(&table.name);
    let counts: Vec<_> =
        stored.iter().filter_map(|column| count_differences(&table, column, options)).collect();
    let mut queries = vec![set_zone.to_owned()];
    queries.extend_from_slice(&counts);
    queries.extend(hidden.iter().map(|sql| format!("SELECT SUM(CRC32({sql})) FROM {table}")));
    queries.push(connection.restore_zone());
    let mut answers = connection.query_each(DOING, &queries).await?;

    // A checksum may fail: an expression over a new column can't be evaluated, and has no values
    // yet. The setting and the counts before the checksums must succeed.
    let sums = answers.split_off(1 + counts.len()).into_iter();
    let hidden = sums.map(|rows| Some(rows.ok()?.first()?.text(0))).collect();
    let answers: Result<Vec<_>, _> = answers.into_iter().collect();
    let answers = answers.map_err(|error| Error::server(DOING, &error))?;

    // The setting has no row, and each count has one.
    let count_rows = answers.iter().flatten();
    let mut outcome = Outcome { changes: Vec::new(), changed: 0, hidden };
    for ((column, query), row) in stored.iter().zip(counts).zip(count_rows) {
        let Some(rows) = row.number(0).filter(|rows| *rows > 0) else { continue };
        let mut stake = AtStake::new(query, "rows that were computed in another time zone");
        stake.rows = Some(rows);
        if options.shows_values {
            stake.example = Some(example(&row.text(1)));
        }

        let reason = "computed again if the table is copied; `--time-zone` sets the zone for that";
        outcome.changed += rows;
        outcome.changes.push(Change {
            risk: Risk::LosesData,
            allow: Some(Allow::DataLoss),
            at_stake: Some(stake),
            ..Change::new(Object::Column(&column.name), Edit::Verify(reason.into()))
        });
    }
    Ok(outcome)
}

/// Returns the query that counts the rows in which a generated column differs from the result of
/// its expression. `table` is quoted.
fn count_differences(table: &str, column: &Column, options: &Options) -> Option<String> {
    let name = identifier(&column.name);
    let value = rounded(&format!("({})", column.generated.as_ref()?.expression), &column.ty);
    let example = if options.shows_values {
        format!(", MIN(CONCAT(CAST({name} AS CHAR), '{ARROW}', CAST({value} AS CHAR)))")
    } else {
        String::new()
    };
    let differs = differ(&name, &value, &column.ty);
    Some(format!("SELECT COUNT(*){example} FROM {table} WHERE {differs}"))
}
