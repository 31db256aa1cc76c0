//! Finds out which unmanaged objects the account can't read, so that none is taken for absent.

use crate::Connection;
use crate::declared::names::same_name;
use crate::naming::Naming;
use crate::plan::Error;

/// The most objects that a warning names.
const NAMED: usize = 10;

/// Returns a warning that names the objects which the catalogue lists without their code.
pub(crate) async fn hidden_code(connection: &mut Connection) -> Result<Option<String>, Error> {
    let Some(query) = connection.dialect().hidden_code() else { return Ok(None) };
    let rows = connection.query("reading the routines and views", query).await?;
    let title = |row: &Vec<Option<String>>| {
        Some(format!("the {} `{}`", row[0].as_ref()?, row[1].as_ref()?))
    };
    let mut titles: Vec<_> = rows.iter().take(NAMED).filter_map(title).collect();
    titles.extend((rows.len() > NAMED).then(|| format!("{} more", rows.len() - NAMED)));
    Ok((!titles.is_empty()).then(|| {
        format!(
            "this sync may break code that the account can't read: {}; check that yourself, or \
             grant SHOW VIEW for views, and for routines SHOW_ROUTINE (on MariaDB, SELECT on \
             `mysql.proc`)",
            titles.join(", ")
        )
    }))
}

/// Returns a warning if the account lacks a privilege without which the catalogue omits a kind of
/// object. `is_review` says that another account may apply the plan.
pub(crate) async fn missing_rights(connection: &mut Connection, is_review: bool) -> Option<String> {
    let grants = Grants::read(connection).await?;
    let has = |right| grants.give(right, connection.database(), "*");
    // Any right on routines lists them, and so does the right to read the server's own tables.
    let lists_routines = has("EXECUTE") || has("ROUTINE") || grants.give("SELECT", "mysql", "proc");
    let all = [
        ("triggers", "TRIGGER", has("TRIGGER")),
        ("views", "SHOW VIEW", has("SHOW VIEW")),
        ("routines", "EXECUTE", lists_routines),
        ("events", "EVENT", has("EVENT")),
    ];
    let missing = all.into_iter().filter(|(.., is_given)| !is_given);
    let (objects, rights): (Vec<_>, Vec<_>) = missing.map(|(kind, right, _)| (kind, right)).unzip();
    let later = if is_review { "`sync` checks them with its own account, or " } else { "" };
    let list = |words: &[&str]| match words {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => words.concat(),
    };
    (!rights.is_empty()).then(|| {
        format!(
            "this sync may break or fire {} that the account can't see; {later}grant it {}",
            list(&objects),
            list(&rights)
        )
    })
}

/// Whether the account is known to lack the privilege that shows the triggers of a table.
pub(crate) async fn hides_triggers(connection: &mut Connection, table: &str) -> bool {
    let grants = Grants::read(connection).await;
    grants.is_some_and(|grants| !grants.give("TRIGGER", connection.database(), table))
}

/// The account's `GRANT` statements.
struct Grants {
    lines: Vec<String>,
    naming: Naming,
}

impl Grants {
    /// Returns `None` if the catalogue needs no grants, or if they can't be read.
    async fn read(connection: &mut Connection) -> Option<Self> {
        let query = connection.dialect().grants()?;
        let rows = connection.query("reading the grants", query).await.ok()?;
        let lines = rows.into_iter().flatten().flatten().collect();
        Some(Self { lines, naming: connection.naming() })
    }

    /// Whether they give a privilege with the words `right` on a table, or with `*` on all.
    fn give(&self, right: &str, database: &str, table: &str) -> bool {
        let gives = |line: &String| {
            let (rights, place) = line.split_once(" TO ")?.0.split_once(" ON ")?;
            let place = place.replace(['`', '\\'], "");
            let (pattern, name) = place.split_once('.')?;
            let is_its = match pattern.split_once(['%', '*']) {
                Some((start, end)) => database.starts_with(start) && database.ends_with(end),
                None => same_name(database, pattern),
            };
            Some(
                is_its
                    && (name == "*" || self.naming.parse(name) == self.naming.parse(table))
                    && (rights.contains(right) || rights.contains("ALL PRIVILEGES")),
            )
        };
        self.lines.iter().any(|line| gives(line) == Some(true))
    }
}
