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
    let server = &connection.server().clone();
    for name in &options.updated_tables {
        let Some(table) = desired.table(name).and_then(|table| actual.matcher(server)(table))
        else {
            continue;
        };
        let table = &canonical(table, server);
        let stored: Vec<_> =
            table.columns.iter().filter(|column| is_stored_again(column, table, table)).collect();
        if !stored.is_empty()
            && let Some(change) =
                outcome(connection, &restore, table, &stored, &[], options).await?.changes.first()
        {
            let message = format!(
                "a `fill` or a rename updates its rows in {}, but the {} was computed in another \
                 time zone; make this change in SQL, in a session of that zone",
                options.declared_zone.as_ref().map_or("UTC", |_| "the declared zone"),
                change.object()
            );
            return Err(Error::Conflicts(vec![Conflict { table: name.clone(), message }]));
        }
    }
    Ok(())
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
    let alters = |statement: &&mut Statement| {
        connection.server().table_key(&statement.table) == new.name
            && statement.effect() == Effect::Alter
            && !statement.is_update()
    };
    let mut statements: Vec<_> = plan.statements.iter_mut().filter(alters).collect();
    let has_generated = !stored.is_empty() || !hidden.is_empty();
    for statement in &mut statements {
        correct_clock(connection, statement, [old, new], has_generated);
    }
    if statements.is_empty() || !has_generated {
        return Ok(());
    }
    let conflict = |message| Error::Conflicts(vec![Conflict { table: new.name.clone(), message }]);
    let set_local = format!("{SET}{}", sessions_zone(options));
    let restore = connection.restore_zone();
    let utc = outcome(connection, &restore, old, &stored, &hidden, options).await?;
    let local = outcome(connection, &set_local, old, &stored, &hidden, options).await?;
    let ambiguous = (0..hidden.len()).find(|at| utc.hidden[*at] != local.hidden[*at]);
    let is_local = match (&options.time_zone, ambiguous) {
        (Some(_), _) => set_local != restore,
        (None, Some(at)) if local.changed == utc.changed => {
            return Err(conflict(format!(
                "the change may store or index {} again, which differs between UTC and the \
                 server's time zone; name the zone of the sessions that use the table with \
                 `{Program} sync --time-zone` (+00:00 for the ORM)",
                hidden[at]
            )));
        }
        (None, _) => local.changed < utc.changed,
    };
    for statement in statements.iter_mut().filter(|_| is_local) {
        if let Some(column) = new.columns.iter().find(|column| needs_utc(column, old, statement)) {
            return Err(conflict(format!(
                "`{}` must be changed in UTC, but the generated values are from another time zone; \
                 make this change in SQL, or compute them in UTC with `--time-zone +00:00`",
                column.name
            )));
        }
        statement.sql = format!("{set_local};\n{}", statement.sql);
        statement.setting = Some(set_local.clone());
    }
    statements[0].changes.extend(if is_local { local.changes } else { utc.changes });
    Ok(())
}

/// Gives the existing rows the declared zone's time in a new column, if the server's clock is in
/// another zone. That needs a session in which a `TIMESTAMP` would mean another time.
fn correct_clock(
    connection: &mut Connection,
    statement: &mut Statement,
    [old, new]: [&Table; 2],
    has_generated: bool,
) {
    let Some(clock) = connection.session.clock.as_ref().filter(|clock| clock.is_wrong) else {
        return;
    };
    let is_changed = |column: &&Column| {
        statement.changes.iter().any(|change| change.object() == Object::Column(&column.name))
    };
    let reads_clock = |column: &Column| match &column.default {
        Some(DefaultValue::Expression(sql)) => clock.correct(sql) != **sql,
        default => matches!(default, Some(DefaultValue::CurrentTimestamp(_))),
    };
    // The server itself replaces `NULL` in a `TIMESTAMP` that becomes required.
    let replaces_null = |column: &Column| {
        matches!(column.ty, ColumnType::Timestamp(_))
            && statement.changes.iter().any(|change| {
                change.object() == Object::Column(&column.name)
                    && change.invented.is_some()
                    && change.at_stake.as_ref().is_some_and(|stake| stake.rows != Some(0))
            })
    };
    let gets_clock = |column: &&Column| {
        if old.columns.iter().any(|old| succeeds(column, old)) {
            replaces_null(column)
        } else {
            reads_clock(column)
        }
    };
    let Some(stamp) = new.columns.iter().filter(is_changed).find(gets_clock) else { return };
    let mut changed = old.columns.iter().chain(&new.columns).filter(is_changed);
    if has_generated || changed.any(|column| matches!(column.ty, ColumnType::Timestamp(_))) {
        return connection.warn(format!(
            "rows without a value get `{}`.`{}` from the server's clock, which isn't in the declared \
             time zone; to set it in that zone, give the field `fill = \"now()\"` and no default",
            new.name, stamp.name
        ));
    }
    let set = format!("{SET}'{}'", clock.offset());
    statement.sql = format!("{set};\n{}", statement.sql);
    statement.setting = Some(set);
}

/// Whether `new` is the same column as `old` after the change.
fn succeeds(new: &Column, old: &Column) -> bool {
    new.renamed_from.iter().chain([&new.name]).any(|name| same_name(name, &old.name))
}

fn is_stored_again(column: &Column, old: &Table, new: &Table) -> bool {
    column.generated.as_ref().is_some_and(|made| made.stored)
        && is_local(old, column)
        && new.columns.iter().any(|kept| succeeds(kept, column) && kept.generated.is_some())
}

/// Returns the expressions that follow the zone, and that an index holds or that become stored.
fn hidden_expressions(old: &Table, new: &Table) -> Vec<String> {
    let of_virtual = |column: &Column| {
        let expression = &column.generated.as_ref().filter(|made| !made.stored)?.expression;
        Some(match column.ty {
            ColumnType::Timestamp(_) => format!("UNIX_TIMESTAMP({expression})"),
            _ => expression.clone(),
        })
    };
    let mut found = Vec::new();
    for table in [old, new] {
        let parts = table.indexes.iter().flat_map(|index| &index.parts);
        let indexed = parts.filter_map(|part| match &part.key {
            IndexKey::Column(name) => of_virtual(table.column(name)?),
            IndexKey::Expression(sql) => Some(sql.clone()),
        });
        found.extend(indexed.filter(|expression| follows_zone(table, expression)));
    }
    let becomes_stored = |column: &&Column| {
        column.generated.is_some()
            && new.columns.iter().any(|kept| succeeds(kept, column) && of_virtual(kept).is_none())
    };
    let stored = old.columns.iter().filter(becomes_stored).filter_map(of_virtual);
    found.extend(stored.filter(|expression| follows_zone(old, expression)));
    found.sort();
    found.dedup();
    found
}

/// Whether a statement converts a column from or to `TIMESTAMP`, writes a time as its default, or
/// has counted its generated values in UTC.
fn needs_utc(column: &Column, old: &Table, statement: &Statement) -> bool {
    let is_instant = |column: &Column| matches!(column.ty, ColumnType::Timestamp(_));
    let former = old.columns.iter().find(|former| succeeds(column, former));
    let has_time =
        matches!(&column.default, Some(DefaultValue::Literal(time)) if !time.starts_with("0000"));
    let mut own = statement
        .changes
        .iter()
        .filter(|change| change.object() == Object::Column(&column.name))
        .peekable();
    own.peek().is_some()
        && (own.any(|change| change.allow.is_some())
            && former.is_some_and(|former| is_local(old, former))
            || is_instant(column) && has_time
            || former.is_some_and(|former| is_instant(former) != is_instant(column)))
}

async fn outcome(
    connection: &mut Connection,
    set_zone: &str,
    table: &Table,
    stored: &[&Column],
    hidden: &[String],
    options: &Options,
) -> Result<Outcome, Error> {
    let table = identifier(&table.name);
    let count = |column: &&Column| {
        let name = identifier(&column.name);
        let value = rounded(&format!("({})", column.generated.as_ref()?.expression), &column.ty);
        let example =
            format!(", MIN(CONCAT(CAST({name} AS CHAR), '{ARROW}', CAST({value} AS CHAR)))");
        Some(format!(
            "SELECT COUNT(*){} FROM {table} WHERE {}",
            if options.shows_values { &example } else { "" },
            differ(&name, &value, &column.ty)
        ))
    };
    let counts: Vec<_> = stored.iter().filter_map(count).collect();
    let mut queries = [&[set_zone.to_owned()], &*counts].concat();
    queries.extend(hidden.iter().map(|sql| format!("SELECT SUM(CRC32({sql})) FROM {table}")));
    queries.push(connection.restore_zone());
    let mut answers = connection.query_each(DOING, &queries).await?;
    // An expression over a new column can't be evaluated, and has no values yet.
    let sums = answers.split_off(1 + counts.len()).into_iter();
    let hidden = sums.map(|rows| Some(rows.ok()?.first()?.text(0))).collect();
    let answers: Result<Vec<_>, _> = answers.into_iter().collect();
    let answers = answers.map_err(|error| Error::server(DOING, &error))?;

    let mut outcome = Outcome { changes: Vec::new(), changed: 0, hidden };
    for ((column, query), row) in stored.iter().zip(counts).zip(answers.iter().flatten()) {
        let Some(rows) = row.number(0).filter(|rows| *rows > 0) else { continue };
        let mut stake = AtStake::new(query, "rows that were computed in another time zone");
        stake.rows = Some(rows);
        stake.remark.extend(options.shows_values.then(|| example(&row.text(1))));
        outcome.changed += rows;
        let reason = "computed again if the table is copied; `--time-zone` sets the zone for that";
        outcome.changes.push(Change {
            risk: Risk::LosesData,
            allow: Some(Allow::DataLoss),
            at_stake: Some(stake),
            ..Change::new(Object::Column(&column.name), Edit::Verify(reason.into()))
        });
    }
    Ok(outcome)
}
