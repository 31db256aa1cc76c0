//! Looks up the `.pgpass` password for a Unix socket by the socket's directory. sqlx only matches
//! such connections against the host `localhost`.

use std::path::PathBuf;

use super::options::{Host, Options};

/// Returns the password of the first `.pgpass` line that matches the socket's directory, the port,
/// the database and the user.
pub(super) fn for_socket(options: &Options, host: &Host) -> Option<String> {
    let file = match std::env::var_os("PGPASSFILE") {
        Some(path) => PathBuf::from(path),
        None => std::env::home_dir()?.join(".pgpass"),
    };

    // Like libpq, ignore a password file that the group or others can access. sqlx logs the
    // warning.
    #[cfg(unix)]
    if std::os::unix::fs::MetadataExt::mode(&file.metadata().ok()?) & 0o77 != 0 {
        return None;
    }

    let own_port = host.port.to_string();
    let allows = |field: &str, value: &str| field == "*" || field == value;
    let text = std::fs::read_to_string(file).ok()?;
    for line in text.lines() {
        let line_fields = fields(line);
        let [folder, port, database, user, password, ..] = &line_fields[..] else { continue };
        // A line with `*` as its host is left to sqlx.
        if *folder == host.name
            && allows(port, &own_port)
            && allows(database, &options.database)
            && allows(user, &options.user)
        {
            return Some(password.clone());
        }
    }
    None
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
