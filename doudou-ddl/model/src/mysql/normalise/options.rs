//! The canonical form of table options.

use super::charset::{self, Text};
use crate::mysql::model::{Server, TableOptions};
use crate::mysql::sql::identifier;

/// Fills in engine, charset and collation, and removes options that have their default value.
pub(super) fn normalise(options: &mut TableOptions, server: &Server) {
    let engine = options.engine.as_ref().unwrap_or(&server.engine);
    options.engine = Some(engine_name(engine).to_owned());

    let mut database_charset = server.charset.clone();
    let mut database_collation = server.collation.clone();
    charset::rename_charset(&mut database_charset, server);
    charset::rename_collation(&mut database_collation, &database_charset, server);
    let inherited = Text { charset: &database_charset, collation: &database_collation };
    charset::normalise(&mut options.charset, &mut options.collation, inherited, server);

    if let Some(format) = &mut options.row_format {
        format.make_ascii_uppercase();
    }
    options.row_format.take_if(|format| format == "DEFAULT");
    for (name, value) in &mut options.more {
        normalise_option(name, value);
    }
    let engine = options.engine.as_deref().unwrap_or_default();
    let ignored = |name: &str| server.is_mariadb() && matches!(name, "STORAGE" | "TABLESPACE");
    options.more.retain(|(name, value)| !is_default(name, value, engine) && !ignored(name));
    options.more.sort_unstable();
}

/// Storage engine names, spelled as the servers print them.
const ENGINES: [&str; 16] = [
    "ARCHIVE",
    "Aria",
    "BLACKHOLE",
    "CONNECT",
    "CSV",
    "FEDERATED",
    "InnoDB",
    "MEMORY",
    "Mroonga",
    "MRG_MyISAM",
    "MyISAM",
    "ndbcluster",
    "ROCKSDB",
    "SEQUENCE",
    "SPIDER",
    "TokuDB",
];

/// Resolves an engine's aliases and case.
pub(super) fn engine_name(engine: &str) -> &str {
    let name = match &*engine.to_ascii_lowercase() {
        "heap" => "MEMORY",
        "innobase" => "InnoDB",
        "maria" => "Aria",
        "merge" => "MRG_MyISAM",
        "ndb" => "ndbcluster",
        _ => engine,
    };
    ENGINES.iter().find(|known| known.eq_ignore_ascii_case(name)).unwrap_or(&name)
}

/// Options that MariaDB's engines define: it shows their values as they were written.
const ENGINE_DEFINED: [&str; 4] =
    ["ENCRYPTED", "ENCRYPTION_KEY_ID", "PAGE_COMPRESSED", "PAGE_COMPRESSION_LEVEL"];

fn normalise_option(name: &mut String, value: &mut String) {
    name.make_ascii_uppercase();
    if name == "TABLE_CHECKSUM" {
        "CHECKSUM".clone_into(name);
    }
    match &**name {
        "COMPRESSION" | "ENCRYPTION" | "INSERT_METHOD" | "SECONDARY_ENGINE" | "STORAGE" => {
            value.make_ascii_uppercase();
        }
        "AUTOEXTEND_SIZE" => {
            if let Some(bytes) = in_bytes(value) {
                *value = bytes.to_string();
            }
        }
        "TABLESPACE" if !value.starts_with('`') && !value.eq_ignore_ascii_case("DEFAULT") => {
            *value = identifier(value);
        }
        _ => {}
    }
    if ENGINE_DEFINED.contains(&&**name) {
        let plain = value.trim_matches(['\'', '"', '`']).to_ascii_uppercase();
        *value = match &*plain {
            "ON" | "YES" => "1".to_owned(),
            "OFF" | "NO" => "0".to_owned(),
            _ => plain,
        };
    }
}

/// Whether the value is equivalent to omitting the option.
fn is_default(name: &str, value: &str, engine: &str) -> bool {
    let default = match name {
        "AUTO_INCREMENT" => return true,
        "AUTOEXTEND_SIZE" | "AVG_ROW_LENGTH" | "CHECKSUM" | "DELAY_KEY_WRITE" | "ENCRYPTED"
        | "KEY_BLOCK_SIZE" | "MAX_ROWS" | "MIN_ROWS" | "PAGE_COMPRESSED" => "0",
        "COMPRESSION" if value == "'NONE'" => return true,
        "COMPRESSION" | "CONNECTION" => "''",
        "TABLESPACE" => "`innodb_file_per_table`",
        "ENCRYPTION" => "'N'",
        "INSERT_METHOD" => "NO",
        "PAGE_CHECKSUM" if engine != "Aria" => return true,
        "PAGE_CHECKSUM" => "1",
        "SECONDARY_ENGINE" => "NULL",
        "UNION" => "()",
        _ => "DEFAULT",
    };
    value == default || value.eq_ignore_ascii_case("DEFAULT")
}

/// Expands a MySQL size suffix: `4M` → 4194304.
fn in_bytes(size: &str) -> Option<u64> {
    let (number, suffix) = size.split_at_checked(size.len().checked_sub(1)?)?;
    let power = ["K", "M", "G"].iter().position(|unit| unit.eq_ignore_ascii_case(suffix))?;
    number.parse::<u64>().ok()?.checked_mul(1024 << (10 * power))
}
