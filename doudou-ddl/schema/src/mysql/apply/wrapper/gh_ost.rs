//! Recognises a running gh-ost, and removes what it leaves: it doesn't clean up after Ctrl-C.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use crate::mysql::session::Connection;
use crate::mysql::sql::identifier;

/// More than the longest time between two heartbeats that gh-ost accepts.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_millis(1200);

/// Returns the name of the copy (`gho`) or of the changelog (`ghc`) of a table.
pub(crate) fn name(table: &str, suffix: &str) -> String {
    format!("_{table:.59}_{suffix}")
}

/// Returns the names of all changelog tables.
pub(super) async fn changelogs(connection: &mut Connection) -> BTreeSet<String> {
    let rows = connection.rows(r"SHOW TABLES LIKE '\_%\_ghc'".to_owned()).await;
    rows.iter().map(|row| row.text(0)).collect()
}

/// Whether gh-ost writes heartbeats for a table, from any machine.
pub(super) async fn is_copying(connection: &mut Connection, table: &str) -> bool {
    let query =
        format!("SELECT value FROM {} WHERE hint = 'heartbeat'", identifier(&name(table, "ghc")));
    let Some(first) = connection.rows(query.clone()).await.pop() else { return false };
    tokio::time::sleep(HEARTBEAT_TIMEOUT).await;
    connection.rows(query).await.pop().is_some_and(|second| second.text(0) != first.text(0))
}

/// Removes the socket that the command is going to serve on, if no process listens there.
#[cfg_attr(not(unix), expect(unused_variables))]
pub(super) fn remove_dead_socket(command: &Command, database: &str, table: &str) {
    #[cfg(unix)]
    {
        use std::os::unix::fs::FileTypeExt as _;
        use std::os::unix::net::UnixStream;
        use std::{fs, io};

        // The path is the word after the option, with a space or `=` between them.
        let words = command.get_args().filter_map(|word| word.to_str());
        let mut rest = words
            .flat_map(|word| word.splitn(2, '='))
            .skip_while(|word| word.trim_start_matches('-') != "serve-socket-file");
        // gh-ost's own default for `--serve-socket-file`.
        let default = format!("/tmp/gh-ost.{database}.{table}.sock");
        let path = rest.nth(1).unwrap_or(&default);
        if fs::symlink_metadata(path).is_ok_and(|file| file.file_type().is_socket())
            && UnixStream::connect(path)
                .is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
        {
            // If this fails, the tool reports the file.
            let _ = fs::remove_file(path);
        }
    }
}
