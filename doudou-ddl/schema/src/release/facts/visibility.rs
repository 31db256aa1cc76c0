//! Finds out which unmanaged objects the account can't read, so that none is taken for absent.

use crate::Connection;
use crate::declared::names::same_name;
use crate::naming::Naming;
use crate::plan::Error;

/// The most objects that a warning names.
const MAX_NAMED: usize = 10;

/// Returns a warning that names the objects which the catalogue lists without their code.
pub(crate) async fn hidden_code(connection: &mut Connection) -> Result<Option<String>, Error> {
    let Some(query) = connection.dialect().hidden_code() else { return Ok(None) };
    let rows = connection.query("reading the routines and views", query).await?;

    let mut titles = Vec::new();
    for row in rows.iter().take(MAX_NAMED) {
        if let [Some(kind), Some(name), ..] = &row[..] {
            titles.push(format!("the {kind} `{name}`"));
        }
    }
    if rows.len() > MAX_NAMED {
        titles.push(format!("{} more", rows.len() - MAX_NAMED));
    }
    if titles.is_empty() {
        return Ok(None);
    }

    Ok(Some(format!(
        "this sync may break code that the account can't read: {}; check that yourself, or \
         grant SHOW VIEW for views, and for routines SHOW_ROUTINE (on MariaDB, SELECT on \
         `mysql.proc`)",
        titles.join(", ")
    )))
}

/// Returns a warning if the account lacks a privilege without which the catalogue omits a kind of
/// object. `is_review` says that another account may apply the plan.
pub(crate) async fn missing_rights(connection: &mut Connection, is_review: bool) -> Option<String> {
    let grants = Grants::read(connection).await?;
    let has = |right| grants.give(right, connection.database(), "*");
    // Any right on routines lists them, and so does the right to read the server's own tables.
    let lists_routines = has("EXECUTE") || has("ROUTINE") || grants.give("SELECT", "mysql", "proc");
    let requirements = [
        ("triggers", "TRIGGER", has("TRIGGER")),
        ("views", "SHOW VIEW", has("SHOW VIEW")),
        ("routines", "EXECUTE", lists_routines),
        ("events", "EVENT", has("EVENT")),
    ];

    let mut hidden_kinds = Vec::new();
    let mut rights = Vec::new();
    for (kind, right, is_given) in requirements {
        if !is_given {
            hidden_kinds.push(kind);
            rights.push(right);
        }
    }
    if rights.is_empty() {
        return None;
    }

    let later = if is_review { "`sync` checks them with its own account, or " } else { "" };
    Some(format!(
        "this sync may break or fire {} that the account can't see; {later}grant it {}",
        join_with_and(&hidden_kinds),
        join_with_and(&rights)
    ))
}

/// Joins words as `a, b and c`.
fn join_with_and(words: &[&str]) -> String {
    match words {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => words.concat(),
    }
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

    /// Whether a grant gives a privilege whose name contains `right` on a table. The table `*`
    /// stands for all tables of the database.
    fn give(&self, right: &str, database: &str, table: &str) -> bool {
        for line in &self.lines {
            // A line has the form `GRANT rights ON database.table TO account`.
            let Some((grant, _account)) = line.split_once(" TO ") else { continue };
            let Some((rights, place)) = grant.split_once(" ON ") else { continue };
            let place = place.replace('`', "");
            let Some((granted_database, granted_table)) = place.split_once('.') else { continue };

            // Only a grant on a whole database has wildcards.
            let covers_database = match (granted_database, granted_table) {
                ("*", _) => true,
                (pattern, "*") => is_like(&letters(database), &letters(pattern)),
                (name, _) => same_name(database, name),
            };
            let covers_table = granted_table == "*"
                || self.naming.parse(granted_table) == self.naming.parse(table);
            let covers_right = rights.contains(right) || rights.contains("ALL PRIVILEGES");
            if covers_database && covers_table && covers_right {
                return true;
            }
        }
        false
    }
}

fn letters(name: &str) -> Vec<char> {
    name.to_lowercase().chars().collect()
}

/// Whether a name matches a pattern of SQL's `LIKE`.
fn is_like(name: &[char], pattern: &[char]) -> bool {
    match (name, pattern) {
        (_, ['%', rest @ ..]) => (0..=name.len()).any(|skipped| is_like(&name[skipped..], rest)),
        ([first, others @ ..], ['\\', escaped, rest @ ..]) => {
            first == escaped && is_like(others, rest)
        }
        ([first, others @ ..], [wanted, rest @ ..]) => {
            (*wanted == '_' || first == wanted) && is_like(others, rest)
        }
        _ => name.is_empty() && pattern.is_empty(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::naming::Case;

    #[test]
    fn a_grant_on_a_database_is_a_pattern() {
        for (place, gives) in [
            ("*.*", true),
            ("`my_shop_1`.*", true),
            (r"`my\_shop\_1`.*", true),
            ("`my_shop__`.*", true),
            (r"`my\_%\_%`.*", true),
            ("`%shop%`.*", true),
            (r"`my\_shop\_\_`.*", false),
            ("`my_shop`.*", false),
            ("`my_shop_1`.`item`", true),
            ("`my_shop__`.`item`", false),
        ] {
            let lines = vec![format!("GRANT SELECT, TRIGGER ON {place} TO `app`@`%`")];
            let grants = Grants { lines, naming: Naming::flat(Case::Sensitive) };
            assert_eq!(grants.give("TRIGGER", "my_shop_1", "item"), gives, "{place}");
        }
    }
}
