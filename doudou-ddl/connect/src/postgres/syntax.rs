//! Splits a connection string, in libpq's URL form or `keyword=value` form, into keywords and
//! values.

use crate::Error;
use crate::network::{ESCAPING, decode, invalid};

/// Pairs of a keyword and its value, in their order in the connection string.
type Pairs = Vec<(String, String)>;

pub(super) fn split(text: &str) -> Result<Pairs, Error> {
    if let Some(rest) = after_scheme(text) {
        return split_url(rest);
    }
    if begins_with_keyword(text) {
        return split_keywords(text);
    }
    Err(invalid("write postgres://user:password@host/database, or `host=… dbname=…`"))
}

/// Returns the rest of a URL after `postgres://` or `postgresql://`.
fn after_scheme(text: &str) -> Option<&str> {
    let (scheme, rest) = text.trim().split_once("://")?;
    let is_postgres =
        scheme.eq_ignore_ascii_case("postgres") || scheme.eq_ignore_ascii_case("postgresql");
    if is_postgres { Some(rest) } else { None }
}

fn begins_with_keyword(text: &str) -> bool {
    let Some((word, _)) = text.split_once('=') else { return false };
    word.trim().bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_')
}

/// Splits a URL without its scheme. The parameters come last, so they override the other parts.
fn split_url(rest: &str) -> Result<Pairs, Error> {
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, database) = rest.split_once('/').unwrap_or((rest, ""));
    let (account, addresses) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (user, password) = account.split_once(':').unwrap_or((account, ""));
    let parameters: Vec<_> = query
        .split('&')
        .filter(|parameter| !parameter.is_empty())
        .map(|parameter| parameter.split_once('=').unwrap_or((parameter, "")))
        .collect();

    refuse_late_at_sign(database, &parameters)?;
    // Reject URLs such as `host/db;password=x`. Their password would become part of the host or
    // database name, which errors show.
    if [addresses, database].iter().any(|part| part.contains([';', '&']) && part.contains('=')) {
        return Err(invalid("parameters start with `?` and are separated by `&`"));
    }
    // Errors also show the user.
    if password.is_empty() && decode(user, "user")?.contains(':') {
        return Err(invalid("write the `:` between user and password as it is, not as `%3A`"));
    }

    // As keywords, `a:1,b:2` is `host=a,b port=1,2`.
    let (hosts, ports): (Vec<_>, Vec<_>) = addresses.split(',').map(split_address).unzip();
    let hosts = hosts.join(",");
    let ports = ports.join(",");
    let parts = [
        ("user", user),
        ("password", password),
        ("host", &hosts),
        ("port", &ports),
        ("dbname", database),
    ];
    // An omitted part gives no keyword, so that its `PG*` variable applies. Several hosts without
    // ports leave only commas.
    let given_parts = parts.into_iter().filter(|(_, value)| !value.trim_matches(',').is_empty());

    let mut pairs = Vec::new();
    for (name, value) in given_parts.chain(parameters) {
        pairs.push((name.to_owned(), decode(value, "text")?.into_owned()));
    }
    Ok(pairs)
}

/// Fails if there is an `@` after the host, which suggests a password with an unescaped `/` or `?`.
/// A part of that password would be taken for the host and shown in an error.
fn refuse_late_at_sign(database: &str, parameters: &[(&str, &str)]) -> Result<(), Error> {
    let is_ambiguous = |(name, value): &(&str, &str)| {
        // After a database, these values and paths may have an `@` of their own.
        let may_have_one =
            matches!(*name, "user" | "password" | "application_name") || value.starts_with('/');
        name.contains('@') || (value.contains('@') && (database.is_empty() || !may_have_one))
    };
    if database.contains('@') || parameters.iter().any(is_ambiguous) {
        return Err(invalid(&format!("it has an `@` after the host; {ESCAPING}")));
    }
    Ok(())
}

/// Splits `host:port` or `[IPv6]:port`. Either part may be empty.
fn split_address(address: &str) -> (&str, &str) {
    match address.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((host, port)) => (host, port.strip_prefix(':').unwrap_or(port)),
        None => address.split_once(':').unwrap_or((address, "")),
    }
}

/// Splits libpq's form `host=db password='a b'`.
fn split_keywords(text: &str) -> Result<Pairs, Error> {
    let malformed = || invalid("write `keyword=value`, and a value with spaces in single quotes");
    let mut pairs = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let (name, after_name) = rest.split_once('=').ok_or_else(malformed)?;
        let name = name.trim_end();
        let after_name = after_name.trim_start();
        let (value, after_value) = read_value(after_name).ok_or_else(malformed)?;

        // Other drivers separate pairs with `;`. Reject `host=h;password=x`, whose password would
        // become part of this value, which errors may show.
        let is_quoted = after_name.starts_with('\'');
        let hides_pairs = !is_quoted && value.contains(';') && value.contains('=');
        if name.contains(char::is_whitespace) || (hides_pairs && name != "password") {
            return Err(malformed());
        }

        pairs.push((name.to_owned(), value));
        rest = after_value.trim_start();
    }
    Ok(pairs)
}

/// Reads the value at the start of `text`, which is in single quotes or ends at white space. A
/// backslash escapes the next character.
///
/// Returns the value and the text after it, or `None` if the closing quote is missing.
fn read_value(text: &str) -> Option<(String, &str)> {
    let is_quoted = text.starts_with('\'');
    let mut characters = text.strip_prefix('\'').unwrap_or(text).chars();
    let mut value = String::new();
    loop {
        match characters.next() {
            None if is_quoted => return None,
            None => break,
            Some('\'') if is_quoted => break,
            Some(space) if !is_quoted && space.is_whitespace() => break,
            Some('\\') => value.extend(characters.next()),
            Some(character) => value.push(character),
        }
    }
    Some((value, characters.as_str()))
}

/// Returns the settings in the keyword `options`, which are `-c name=value` or `--name=value`.
pub(super) fn settings(options: &str) -> Pairs {
    let mut pairs = Vec::new();
    for argument in split_arguments(options) {
        if let Some(setting) = argument.strip_prefix("-c").or(argument.strip_prefix("--"))
            && let Some((name, value)) = setting.split_once('=')
        {
            // The server also takes a `-` in a name for a `_`.
            pairs.push((name.replace('-', "_"), value.to_owned()));
        }
    }
    pairs
}

/// Splits `options` at the white space that no backslash escapes. A `-c` is joined with the word
/// after it, so that each setting is one argument.
fn split_arguments(options: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut characters = options.chars();
    while let Some(character) = characters.next() {
        let last = words.len() - 1;
        match character {
            '\\' => words[last].extend(characters.next()),
            space if space.is_whitespace() && words[last] == "-c" => {}
            space if space.is_whitespace() => words.push(String::new()),
            character => words[last].push(character),
        }
    }
    words
}
