//! Looks up the `.pgpass` password for a Unix socket by the socket's directory. sqlx only matches
//! such connections against the host `localhost`.

use std::path::PathBuf;

use super::options::{Host, Options};

/// Returns the password of the first `.pgpass` line that matches the socket's directory, the port,
/// the database and the user.
pub(super) fn for_socket(options: &Options, host: &Host) -> Option<String> {
    let named = std::env::var_os("PGPASSFILE").map(PathBuf::from);
    let file = named.or_else(|| Some(std::env::home_dir()?.join(".pgpass")))?;
    // Like libpq, ignore a password file that the group or others can access. sqlx logs the
    // warning.
    #[cfg(unix)]
    if std::os::unix::fs::MetadataExt::mode(&file.metadata().ok()?) & 0o77 != 0 {
        return None;
    }
    let wanted = [&host.port.to_string(), &options.database, &options.user];
    std::fs::read_to_string(file).ok()?.lines().find_map(|line| {
        let [folder, port, database, user, password, ..] = &fields(line)[..] else { return None };
        let mut pairs = [port, database, user].into_iter().zip(wanted);
        let applies =
            *folder == host.name && pairs.all(|(field, own)| field == "*" || field == own);
        applies.then(|| password.clone())
    })
}

/// Splits a line at each `:` that no backslash escapes.
fn fields(line: &str) -> Vec<String> {
    let mut fields = vec![String::new()];
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        let last = fields.len() - 1;
        match character {
            ':' => fields.push(String::new()),
            '\\' => fields[last].push(characters.next().unwrap_or('\\')),
            _ => fields[last].push(character),
        }
    }
    fields
}
