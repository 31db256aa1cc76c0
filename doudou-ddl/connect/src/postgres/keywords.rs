//! Reads the keywords of a connection string: resolves aliases, applies the `PG*` environment
//! variables, and rejects unsupported keywords.

use std::collections::BTreeMap;
use std::str::FromStr;

use doudou_text::dotenv::Environment;

use super::syntax;
use crate::Error;
use crate::network::invalid;

/// Pairs of a keyword and the environment variable that supplies its value if the connection string
/// omits the keyword.
const VARIABLES: [(&str, &str); 25] = [
    ("TimeZone", "PGTZ"),
    ("application_name", "PGAPPNAME"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("connect_timeout", "PGCONNECT_TIMEOUT"),
    ("dbname", "PGDATABASE"),
    ("gssencmode", "PGGSSENCMODE"),
    ("host", "PGHOST"),
    ("hostaddr", "PGHOSTADDR"),
    ("options", "PGOPTIONS"),
    ("password", "PGPASSWORD"),
    ("port", "PGPORT"),
    ("require_auth", "PGREQUIREAUTH"),
    ("requirepeer", "PGREQUIREPEER"),
    ("requiressl", "PGREQUIRESSL"),
    ("service", "PGSERVICE"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"),
    ("sslcert", "PGSSLCERT"),
    ("sslcertmode", "PGSSLCERTMODE"),
    ("sslcrl", "PGSSLCRL"),
    ("sslcrldir", "PGSSLCRLDIR"),
    ("sslkey", "PGSSLKEY"),
    ("sslmode", "PGSSLMODE"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("target_session_attrs", "PGTARGETSESSIONATTRS"),
    ("user", "PGUSER"),
];

/// The keywords of a connection string that have not been consumed yet, with their values.
pub(super) struct Keywords(BTreeMap<String, String>);

impl Keywords {
    /// Parses a connection string, and maps aliases to libpq's keyword names. If a keyword is
    /// repeated, its last value wins. Environment variables apply only to missing keywords.
    pub(super) fn read(text: &str, variables: Environment<'_>) -> Result<Self, Error> {
        let mut values = BTreeMap::<String, String>::new();
        let mut follows_password = false;
        for (name, value) in syntax::split(text)? {
            let name = resolve_alias(&name);
            // A parameter without a value after `password` may be the rest of a password with an
            // unescaped `&`. The error therefore doesn't quote its name.
            if follows_password && value.is_empty() {
                return Err(invalid(
                    "a parameter has no value; in a password, `&` is written `%26`",
                ));
            }
            // A password before the host of a URL doesn't count, because an `&` can't split it.
            follows_password |= name == "password" && text.contains("password=");
            values.insert(name.to_owned(), value);
        }

        for (name, variable) in VARIABLES {
            if let Some(value) = variables(variable).filter(|value| !value.is_empty()) {
                values.entry(name.to_owned()).or_insert(value);
            }
        }

        if values.values().any(|value| value.contains('\0')) {
            return Err(invalid("it contains a NUL character"));
        }
        Ok(Self(values))
    }

    /// Removes a keyword and returns its value. Returns `None` if it is missing or empty.
    pub(super) fn take(&mut self, name: &str) -> Option<String> {
        self.0.remove(name).filter(|value| !value.is_empty())
    }

    /// Removes a keyword and returns the entry of `choices` that matches its value, ignoring case.
    /// Fails if none matches.
    pub(super) fn choose<T: Copy>(
        &mut self,
        name: &str,
        choices: &[(&str, T)],
    ) -> Result<Option<T>, Error> {
        let Some(value) = self.take(name) else { return Ok(None) };
        if let Some((_, choice)) =
            choices.iter().find(|(word, _)| word.eq_ignore_ascii_case(&value))
        {
            return Ok(Some(*choice));
        }
        let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
        Err(invalid(&format!("`{name}` must be one of {}", words.join(", "))))
    }

    /// Removes a keyword and parses its value as a whole number.
    pub(super) fn number<N: FromStr>(&mut self, name: &str) -> Result<Option<N>, Error> {
        let Some(value) = self.take(name) else { return Ok(None) };
        match value.trim().parse::<N>() {
            Ok(number) => Ok(Some(number)),
            Err(_) => Err(invalid(&format!("`{name}` is not a whole number"))),
        }
    }

    /// Removes a keyword and splits its value at commas. A missing keyword gives an empty list.
    pub(super) fn list(&mut self, name: &str) -> Vec<String> {
        let Some(list) = self.take(name) else { return Vec::new() };
        list.split(',').map(|item| item.trim().to_owned()).collect()
    }

    /// Checks the keywords that no option has consumed. Fails for an unknown or unsupported one,
    /// and adds a warning for one that can safely be ignored.
    pub(super) fn finish(
        self,
        variables: Environment<'_>,
        warnings: &mut Vec<String>,
    ) -> Result<(), Error> {
        for (name, value) in &self.0 {
            match leftover(name, value) {
                Leftover::Satisfied => {}
                Leftover::Ignored => warnings.push(format!("ignoring the parameter `{name}`")),
                Leftover::Refused(cure) => {
                    let variable = variable_note(name, variables);
                    return Err(invalid(&format!("`{name}`{variable} is not supported: {cure}")));
                }
                Leftover::Unknown => {
                    return Err(invalid(&format!(
                        "`{name}` is not a parameter; correct or remove it"
                    )));
                }
            }
        }
        Ok(())
    }
}

/// Returns the name that is used here for a keyword, which other drivers may spell differently.
fn resolve_alias(name: &str) -> &str {
    match name {
        "ssl-mode" => "sslmode",
        "ssl-root-cert" | "ssl-ca" => "sslrootcert",
        "ssl-cert" => "sslcert",
        "ssl-key" => "sslkey",
        "statement-cache-capacity" => "statement_cache_size",
        "timezone" => "TimeZone",
        name => name,
    }
}

/// Names the variable of a keyword in brackets if it is set, because the value may come from there
/// and not from the connection string. Otherwise returns an empty text.
fn variable_note(name: &str, variables: Environment<'_>) -> String {
    for (keyword, variable) in VARIABLES {
        if keyword == name && variables(variable).is_some() {
            return format!(" ({variable})");
        }
    }
    String::new()
}

/// The action to take for a connection string keyword that no option has consumed.
enum Leftover {
    /// The keyword is accepted silently, because every connection already behaves as its value
    /// asks.
    Satisfied,
    /// The keyword has no effect, and causes a warning.
    Ignored,
    /// The keyword is an error, with this suggested fix.
    Refused(&'static str),
    /// An unknown keyword is an error, because it may be a misspelled `sslmode`, and ignoring that
    /// would weaken TLS.
    Unknown,
}

fn leftover(name: &str, value: &str) -> Leftover {
    match (name, &*value.to_ascii_lowercase()) {
        ("client_encoding", "utf8" | "utf-8" | "auto")
        | ("gssencmode", "disable" | "prefer")
        | ("load_balance_hosts", "disable")
        | ("ssl_min_protocol_version", "tlsv1" | "tlsv1.1" | "tlsv1.2")
        | ("sslcertmode", "allow")
        | ("sslcompression", "0")
        | ("sslnegotiation", "postgres")
        | ("sslsni", "1")
        | ("supa", _) => Leftover::Satisfied,
        (
            "client_encoding" | "connection_limit" | "load_balance_hosts" | "pool_timeout"
            | "socket_timeout" | "sslcompression" | "sslnegotiation" | "tcp_user_timeout"
            | "uselibpqcompat",
            _,
        ) => Leftover::Ignored,
        ("gssencmode" | "require_auth" | "requirepeer" | "sslcertmode" | "sslsni", _) => {
            Leftover::Refused("remove it, and authenticate the server with `sslmode=verify-full`")
        }
        ("ssl_min_protocol_version" | "ssl_max_protocol_version", _) => {
            Leftover::Refused("connections use TLS 1.2 or 1.3; set the limit on the server")
        }
        ("sslcrl" | "sslcrldir", _) => {
            Leftover::Refused("revocation lists are not checked; remove it to connect without")
        }
        ("sslpassword" | "sslidentity", _) => {
            Leftover::Refused("give `sslcert` and `sslkey` as unencrypted PEM files")
        }
        ("passfile", _) => Leftover::Refused("export PGPASSFILE instead"),
        ("service", _) => Leftover::Refused("write the service's parameters in the URL"),
        _ if name == "search_path" || name.starts_with("options[") => {
            Leftover::Refused("write settings as `options=-c%20name%3Dvalue`")
        }
        _ => Leftover::Unknown,
    }
}
