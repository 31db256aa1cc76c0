//! Splits a connection string, in libpq's URL form or `keyword=value` form, into keywords and
//! values.

use crate::Error;
use crate::network::{ESCAPING, decode, invalid};

/// Pairs of a keyword and its value, in their order in the connection string.
type Pairs = Vec<(String, String)>;

pub(super) fn split(text: &str) -> Result<Pairs, Error> {
    let is_keyword =
        |word: &str| word.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
    match after_scheme(text) {
        Some(rest) => split_url(rest),
        None if text.split_once('=').is_some_and(|(word, _)| is_keyword(word.trim())) => {
            split_keywords(text)
        }
        None => Err(invalid("write postgres://user:password@host/database, or `host=… dbname=…`")),
    }
}

fn after_scheme(text: &str) -> Option<&str> {
    let (scheme, rest) = text.trim().split_once("://")?;
    ["postgres", "postgresql"]
        .iter()
        .any(|known| known.eq_ignore_ascii_case(scheme))
        .then_some(rest)
}

fn split_url(rest: &str) -> Result<Pairs, Error> {
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (rest, database) = rest.split_once('/').unwrap_or((rest, ""));
    let parameters = query.split('&').filter(|parameter| !parameter.is_empty());
    let parameters: Vec<_> =
        parameters.map(|parameter| parameter.split_once('=').unwrap_or((parameter, ""))).collect();
    // An `@` after the host suggests a password with an unescaped `/` or `?`. Reject the URL, so
    // that no part of the password is taken for the host and shown in an error.
    let is_ambiguous = |(name, value): &(&str, &str)| {
        let may_have_one =
            matches!(*name, "user" | "password" | "application_name") || value.starts_with('/');
        name.contains('@') || (value.contains('@') && (database.is_empty() || !may_have_one))
    };
    if database.contains('@') || parameters.iter().any(is_ambiguous) {
        return Err(invalid(&format!("it has an `@` after the host; {ESCAPING}")));
    }
    let (account, addresses) = rest.rsplit_once('@').unwrap_or(("", rest));
    // Reject URLs such as `host/db;password=x`. Their password would become part of the host or
    // database name, which errors show.
    if [addresses, database].iter().any(|part| part.contains([';', '&']) && part.contains('=')) {
        return Err(invalid("parameters start with `?` and are separated by `&`"));
    }
    let (user, password) = account.split_once(':').unwrap_or((account, ""));
    if password.is_empty() && decode(user, "user")?.contains(':') {
        return Err(invalid("write the `:` between user and password as it is, not as `%3A`"));
    }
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
    let parts = parts.into_iter().filter(|(_, value)| !value.trim_matches(',').is_empty());
    let pair = |(name, value): (&str, &str)| Ok((name.to_owned(), decode(value, "text")?.into()));
    parts.chain(parameters).map(pair).collect()
}

/// Splits `host:port` or `[IPv6]:port`. Either part may be empty.
fn split_address(address: &str) -> (&str, &str) {
    match address.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((host, port)) => (host, port.strip_prefix(':').unwrap_or(port)),
        None => address.split_once(':').unwrap_or((address, "")),
    }
}

fn split_keywords(text: &str) -> Result<Pairs, Error> {
    let malformed = || invalid("write `keyword=value`, and a value with spaces in single quotes");
    let mut pairs = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let (name, after) = rest.split_once('=').ok_or_else(malformed)?;
        let name = name.trim_end();
        let after = after.trim_start();
        let quoted = after.strip_prefix('\'');
        let mut characters = quoted.unwrap_or(after).chars();
        let mut value = String::new();
        loop {
            match (characters.next(), quoted.is_some()) {
                (None, true) => return Err(malformed()),
                (None, false) | (Some('\''), true) => break,
                (Some(space), false) if space.is_whitespace() => break,
                (Some('\\'), _) => value.extend(characters.next()),
                (Some(character), _) => value.push(character),
            }
        }
        // Other drivers separate pairs with `;`. Reject `host=h;password=x`, whose password would
        // become part of this value, which errors may show.
        let hides_pairs = quoted.is_none() && value.contains(';') && value.contains('=');
        if name.contains(char::is_whitespace) || (hides_pairs && name != "password") {
            return Err(malformed());
        }
        pairs.push((name.to_owned(), value));
        rest = characters.as_str().trim_start();
    }
    Ok(pairs)
}

/// Returns the settings in the keyword `options`, which are `-c name=value` or `--name=value`.
pub(super) fn settings(options: &str) -> Pairs {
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
    let setting = |word: &String| {
        let (name, value) = word.strip_prefix("-c").or(word.strip_prefix("--"))?.split_once('=')?;
        Some((name.replace('-', "_"), value.to_owned()))
    };
    words.iter().filter_map(setting).collect()
}
