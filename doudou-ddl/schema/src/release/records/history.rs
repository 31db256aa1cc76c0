//! The migration history: which statements ran, when, and from which account and program. It is
//! kept only in databases that record versions. An entry is written before its statements run, so a
//! killed sync leaves one too. When the sync ends, the entry is cut to the statements that have run.

use std::env;
use std::time::{SystemTime, UNIX_EPOCH};

use super::store;
use crate::Connection;
use crate::declared::names::HISTORY;
use crate::lexer::{self, Syntax, Token};
use crate::naming::{Naming, TableKey};
use crate::plan::Error;

/// An entry of the migration history.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Event {
    /// The time at which the work began, in UTC by the database's clock.
    pub started_at: String,
    /// The database account that ran the work. It is empty if the database has no accounts.
    pub account: String,
    /// The program version or command that ran the work, with its operating system user and host.
    pub caller: String,
    /// The SQL that was run, or an SQL comment that describes other work.
    pub statements: String,
    /// The result: `done`, `stopped`, `failed: …`, or `begun` if the work still runs or was killed.
    pub outcome: String,
}

/// Returns the latest `limit` entries of the migration history, oldest first.
///
/// # Errors
/// A query fails.
pub async fn read(connection: &mut Connection, limit: u32) -> Result<Vec<Event>, Error> {
    if !store::exists(connection, HISTORY).await? {
        return Ok(Vec::new());
    }
    let query = format!(
        "SELECT {}, account, caller, statements, outcome FROM {HISTORY} \
         ORDER BY started_at DESC, id DESC LIMIT {limit}",
        connection.dialect().utc("started_at")
    );
    let rows = connection.query("reading the history", &query).await?;
    let events = rows.into_iter().rev().map(|row| {
        let [started_at, account, caller, statements, outcome] =
            std::array::from_fn(|at| row[at].clone().unwrap_or_default());
        Event { started_at, account, caller, statements, outcome }
    });
    Ok(events.collect())
}

/// Whether the migration history shows that a sync created the index or constraint `name` on
/// `table`. A plain index is no evidence for a unique one of the same name.
pub(crate) async fn has_created(
    connection: &mut Connection,
    table: &TableKey,
    name: &str,
    is_unique: bool,
) -> Result<bool, Error> {
    if !store::exists(connection, HISTORY).await? {
        return Ok(false);
    }
    let dialect = connection.dialect();
    let naming = connection.naming();
    let name = dialect.identifier(name);
    let query = format!(
        "SELECT statements FROM {HISTORY} WHERE outcome = 'done' AND position({} IN statements) > 0 ORDER BY id",
        dialect.string(&name)
    );
    let rows = connection.query("reading the history", &query).await?;
    let syntax = if name.starts_with('`') { Syntax::BACKTICKS } else { Syntax::COMMON };

    // Only the first clause with this name counts. If that is a drop, the object was unmanaged,
    // and a sync has merely dropped and recreated it.
    for sql in rows.iter().flatten().flatten() {
        let tokens: Vec<_> = lexer::code(sql, syntax).collect();
        if let Some(clause) = first_clause_about(&naming, &tokens, table, &name) {
            let is_drop = clause.iter().any(|token| token.is("DROP"));
            let makes_unique = clause.iter().any(|token| token.is("UNIQUE EXCLUDE"));
            return Ok(!is_drop && (makes_unique || !is_unique));
        }
    }
    Ok(false)
}

/// Returns the first clause, among the statements in `tokens` that name `table`, which is about the
/// index or constraint `quoted_name`.
fn first_clause_about<'t, 's>(
    naming: &Naming,
    tokens: &'t [Token<'s>],
    table: &TableKey,
    quoted_name: &str,
) -> Option<&'t [Token<'s>]> {
    let statements = tokens.split(|token| token.is(";"));
    let mut clauses = statements
        .filter(|statement| names_table(naming, statement, table))
        .flat_map(|statement| statement.split(|token| token.is(",")));
    clauses.find(|clause| {
        clause.windows(2).any(|pair| {
            pair[0].is("KEY INDEX CONSTRAINT CHECK CONCURRENTLY") && pair[1].text == quoted_name
        })
    })
}

/// Whether a statement names `table`. A plan quotes each name, and states the namespace if the
/// database has namespaces.
fn names_table(naming: &Naming, statement: &[Token<'_>], table: &TableKey) -> bool {
    if naming.home().is_none() {
        return statement
            .iter()
            .filter_map(unquoted)
            .any(|name| naming.key_in(None, &name) == *table);
    }
    statement.windows(3).any(|tokens| match (unquoted(&tokens[0]), unquoted(&tokens[2])) {
        (Some(namespace), Some(name)) => {
            tokens[1].is(".") && naming.key_in(Some(&namespace), &name) == *table
        }
        _ => false,
    })
}

/// Returns the name in a quoted identifier, or `None` for any other token.
fn unquoted(token: &Token<'_>) -> Option<String> {
    let quote = token.text.get(..1).filter(|first| matches!(*first, "`" | "\""))?;
    let name = token.text.strip_prefix(quote)?.strip_suffix(quote)?;
    Some(name.replace(&quote.repeat(2), quote))
}

pub(crate) async fn prepare(connection: &mut Connection) -> Result<(), Error> {
    let (text, _) = connection.dialect().storage();
    let columns = format!(
        "id bigint NOT NULL PRIMARY KEY, started_at bigint NOT NULL, account {text} NOT NULL, \
         caller {text} NOT NULL, statements {text} NOT NULL, outcome {text} NOT NULL"
    );
    store::create(connection, HISTORY, &columns).await
}

/// Adds an entry to the migration history, and returns its id.
pub(crate) async fn add(
    connection: &mut Connection,
    program: &str,
    statements: &str,
    outcome: &str,
) -> Result<u128, Error> {
    prepare(connection).await?;
    let caller = describe_caller(program);
    let id = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
    let dialect = connection.dialect();
    let insert = format!(
        "INSERT INTO {HISTORY} (id, started_at, account, caller, statements, outcome) VALUES ({id}, {}, {}, {})",
        dialect.now(),
        dialect.account(),
        [&caller, statements, outcome].map(|text| dialect.string(text)).join(", ")
    );
    connection.query("writing the history", &insert).await?;
    Ok(id)
}

/// Returns `program`, followed by its operating system user and its host if they are known.
fn describe_caller(program: &str) -> String {
    // The first name of each variable is that on Unix, and the second that on Windows.
    let mut caller = program.to_owned();
    if let Ok(user) = env::var("USER").or_else(|_| env::var("USERNAME")) {
        caller += &format!(", user {user}");
    }
    if let Ok(host) = env::var("HOSTNAME").or_else(|_| env::var("COMPUTERNAME")) {
        caller += &format!(", host {host}");
    }
    caller
}

/// Adds a history entry for a command that changes only doudou's own records, and runs no
/// migration.
pub(crate) async fn note(connection: &mut Connection, work: &str) -> Result<(), Error> {
    add(connection, "doudou-ddl", &format!("-- {work}"), "done").await.map(drop)
}
