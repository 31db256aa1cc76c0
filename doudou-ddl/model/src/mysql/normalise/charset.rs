//! Resolves charsets, collations and their aliases.

use crate::mysql::model::{Server, TableOptions};

/// A charset and its collation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Text<'a> {
    pub(super) charset: &'a str,
    pub(super) collation: &'a str,
}

impl<'a> Text<'a> {
    /// Returns the defaults that the table's columns inherit.
    pub(super) fn of_table(options: &'a TableOptions, server: &'a Server) -> Self {
        Self {
            charset: options.charset.as_deref().unwrap_or(&server.charset),
            collation: options.collation.as_deref().unwrap_or(&server.collation),
        }
    }
}

/// Derives a missing collation from the charset, or a missing charset from the collation. If both
/// are missing, they are inherited.
pub(super) fn normalise(
    charset: &mut Option<String>,
    collation: &mut Option<String>,
    inherited: Text<'_>,
    server: &Server,
) {
    if let Some(name) = charset {
        rename_charset(name, server);
    }
    if let Some(name) = collation {
        rename_collation(name, charset.as_deref().unwrap_or(inherited.charset), server);
    }
    match (&*charset, &*collation) {
        (Some(_), Some(_)) => {}
        (Some(name), None) => *collation = default_collation(name, server),
        (None, Some(name)) => *charset = Some(charset_of(name, server)),
        (None, None) => {
            *charset = Some(inherited.charset.to_owned());
            *collation = Some(inherited.collation.to_owned());
        }
    }
}

/// Returns the collation that a charset and a collation amount to. `inherited` is the collation of
/// the enclosing table or database.
pub fn effective_collation(
    charset: Option<&str>,
    collation: Option<&str>,
    inherited: &str,
    server: &Server,
) -> String {
    if charset.is_none() && collation.is_none() {
        return inherited.to_owned();
    }
    let mut charset = charset.map(str::to_owned);
    let mut collation = collation.map(str::to_owned);
    let inherited = Text { charset: &charset_of(inherited, server), collation: inherited };
    normalise(&mut charset, &mut collation, inherited, server);
    collation.unwrap_or_else(|| format!("{}_general_ci", charset.unwrap_or_default()))
}

/// Resolves `utf8` and `utf8mb3` to the name that this server uses.
pub(super) fn rename_charset(name: &mut String, server: &Server) {
    name.make_ascii_lowercase();
    if name == "utf8" && utf8_is_utf8mb4(server) {
        "utf8mb4".clone_into(name);
    } else if matches!(&**name, "utf8" | "utf8mb3") {
        *name = utf8mb3(server, |name| server.charsets.defaults.contains_key(name)).to_owned();
    }
}

/// Resolves `utf8_*` and `utf8mb3_*` to the name that this server uses, and prepends the charset to
/// `uca1400_*`.
pub(super) fn rename_collation(name: &mut String, charset: &str, server: &Server) {
    name.make_ascii_lowercase();
    if name.starts_with("uca1400_") {
        *name = format!("{charset}_{name}");
    }
    if name.starts_with("utf8_") && utf8_is_utf8mb4(server) {
        name.insert_str("utf8".len(), "mb4");
    }
    let rest = name.strip_prefix("utf8_").or_else(|| name.strip_prefix("utf8mb3_"));
    let Some(rest) = rest else { return };
    let known = |prefix: &str| server.charsets.collations.contains_key(&format!("{prefix}_{rest}"));
    *name = format!("{}_{rest}", utf8mb3(server, known));
}

/// Returns the server's name for the three-byte UTF-8 charset.
fn utf8mb3(server: &Server, known: impl Fn(&str) -> bool) -> &'static str {
    match (known("utf8mb3"), known("utf8")) {
        (true, false) => "utf8mb3",
        (false, true) => "utf8",
        // If the server lists both names or neither, its version decides.
        _ if server.mysql(8, 0, 30) || server.mariadb(10, 6, 0) => "utf8mb3",
        _ => "utf8",
    }
}

/// Returns the default collation of a charset.
fn default_collation(charset: &str, server: &Server) -> Option<String> {
    let mut collation = match server.charsets.defaults.get(charset) {
        Some(default) => default.clone(),
        None if charset == server.charset => server.collation.clone(),
        None => return None,
    };
    rename_collation(&mut collation, charset, server);
    Some(collation)
}

/// Returns the charset of a collation. For an unknown collation, this is the part before the first
/// `_`.
fn charset_of(collation: &str, server: &Server) -> String {
    let known = server.charsets.collations.get(collation);
    let prefix = collation.split('_').next().unwrap_or(collation);
    let mut charset = known.map_or_else(|| prefix.to_owned(), Clone::clone);
    rename_charset(&mut charset, server);
    charset
}

/// Whether `utf8` means `utf8mb4`, as on MariaDB without `UTF8_IS_UTF8MB3` in `old_mode`.
fn utf8_is_utf8mb4(server: &Server) -> bool {
    server.charsets.collations.get("utf8_general_ci").is_some_and(|charset| charset == "utf8mb4")
}

/// Replaces characters above U+FFFF with `?`, as the servers do in metadata.
pub fn as_utf8mb3(text: &str) -> String {
    text.replace(|c: char| c.len_utf8() == 4, "?")
}
