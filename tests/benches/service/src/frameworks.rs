//! Builds and starts the peers in other languages: Gin with GORM, and Spring Boot with MyBatis.

use std::process::Command;

use percent_encoding::percent_decode_str;

use crate::Result;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// Builds both. It needs `go` and `mvn`.
pub fn build() -> Result<()> {
    for (folder, program, arguments) in [
        ("gin", "go", &["build", "-o", "../../target/gin", "."][..]),
        ("spring", "mvn", &["--quiet", "--batch-mode", "package"]),
    ] {
        let status =
            Command::new(program).args(arguments).current_dir(format!("{ROOT}/{folder}")).status();
        if !status.map_err(|error| format!("cannot run {program}: {error}"))?.success() {
            return Err(format!("{program} has failed").into());
        }
    }
    Ok(())
}

/// Returns the command that starts a peer on a MySQL database, unless the peer is one in Rust.
pub fn command(name: &str, url: &str) -> Option<Command> {
    let (account, place) = url.strip_prefix("mysql://")?.split('?').next()?.split_once('@')?;
    let (user, password) = account.split_once(':')?;
    let (address, database) = place.split_once('/')?;
    let mut command;
    match name {
        "gin" => {
            command = Command::new(format!("{ROOT}/../target/gin"));
            // Go's form is no URL, so it has no escapes.
            let account = percent_decode_str(account).decode_utf8_lossy();
            command.env("GO_DSN", format!("{account}@tcp({address})/{database}?parseTime=true"));
        }
        "spring" => {
            let options = "sslMode=DISABLED&allowPublicKeyRetrieval=true&connectionTimeZone=UTC";
            command = Command::new("java");
            command.args(["-jar", &format!("{ROOT}/../target/spring/shop.jar")]);
            command.env(
                "JDBC_URL",
                format!("jdbc:mysql://{place}?user={user}&password={password}&{options}"),
            );
        }
        _ => return None,
    }
    Some(command)
}
