//! Reads a `jdbc:mysql://` URL as Connector/J does.
//!
//! A plain `mysql://` URL ignores the account in these parameters, because obeying them could
//! change a working program's account.

use super::ConnectOptions;
use crate::Error;
use crate::network::{decode, invalid};

const PASSWORD: &str = "password";

/// The parameters that name Java's key stores, in lower case, with their replacements.
const KEY_STORES: [(&str, &str); 2] = [
    ("trustcertificatekeystoreurl", "`tls-ca`"),
    ("clientcertificatekeystoreurl", "`tls-cert` and `tls-key`"),
];

/// Whether a parameter only tunes Java's driver. Ignoring it changes neither the stored data nor
/// the connection's security, so it needs no warning.
pub(crate) fn only_tunes_java(name: &str) -> bool {
    const NAMES: [&str; 9] = [
        "allowMultiQueries",
        "autoReconnect",
        "cachePrepStmts",
        "characterEncoding",
        "prepStmtCacheSize",
        "prepStmtCacheSqlLimit",
        "rewriteBatchedStatements",
        "useServerPrepStmts",
        "useUnicode",
    ];
    NAMES.iter().any(|known| known.eq_ignore_ascii_case(name))
}

/// Returns the rest of a URL that begins with `jdbc:`.
pub(super) fn without_prefix(url: &str) -> Option<&str> {
    let (prefix, rest) = url.trim().split_at_checked("jdbc:".len())?;
    prefix.eq_ignore_ascii_case("jdbc:").then_some(rest)
}

/// Parses a URL without its `jdbc:`. Also returns the names of the parameters that have no effect.
pub(super) fn parse(url: &str) -> Result<(ConnectOptions, Vec<String>), Error> {
    let (address, query) = url.split_once('?').unwrap_or((url, ""));
    let parameters = Parameters::read(query)?;

    // Translate it to a plain URL, and parse that.
    let (account, place) = address.split_at(address.rfind('@').unwrap_or(0));
    let plain_url = format!("{}{place}?{}", with_spaces(account), parameters.plain_query());
    let (mut options, mut ignored) = ConnectOptions::parse_url(&plain_url)?;

    // Messages must not name the parameters that the translation has added.
    ignored.retain(|name| name != PASSWORD);
    if parameters.zone.is_none() {
        options.declaration.parameters.remove(0);
    }

    // As in Connector/J, an account before the host wins.
    if account.is_empty()
        && let Some(user) = parameters.user
        && !user.is_empty()
    {
        options.user = user;
    }
    if options.password.is_none() {
        options.password = parameters.password.filter(|password| !password.is_empty());
    }
    Ok((options, ignored))
}

/// The parameters of a JDBC URL.
#[derive(Default)]
struct Parameters<'a> {
    user: Option<String>,
    password: Option<String>,
    switches: Switches,
    /// The parameter that names the zone, as `name=value`.
    zone: Option<&'a str>,
    /// The parameters that are passed on to the parser of plain URLs.
    others: Vec<&'a str>,
}

impl<'a> Parameters<'a> {
    /// Reads the part of a URL after its `?`.
    fn read(query: &'a str) -> Result<Self, Error> {
        let mut found = Self::default();
        let mut converts_instants = true;
        for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
            // The text is not quoted in the error: it may be part of a password.
            let (name, value) = parameter.split_once('=').ok_or_else(|| {
                invalid("a parameter has no value; in a password, `&` is written `%26`")
            })?;
            match &*name.to_ascii_lowercase() {
                "user" => found.user = Some(decode_value(name, value)?),
                "password" => {
                    found.password = Some(decode_value(name, value)?);
                    // The bare name is passed on, so that the names after it are not reported.
                    // They may be part of the password.
                    found.others.push(PASSWORD);
                }
                "usessl" => found.switches.forbids = !switch(name, value)?,
                "requiressl" => found.switches.requires = switch(name, value)?,
                "verifyservercertificate" => found.switches.verifies = switch(name, value)?,
                "connectiontimezone" | "loc" => found.zone = Some(parameter),
                // The older name loses to the other two, wherever it stands.
                "servertimezone" => found.zone = found.zone.or(Some(parameter)),
                "preserveinstants" => converts_instants = switch(name, value)?,
                "forceconnectiontimezonetosession" => {
                    // A plain URL accepts only `true`, and not Java's `yes`.
                    let is_forced = switch(name, value)?;
                    if is_forced {
                        found.others.push("forceConnectionTimeZoneToSession=true");
                    }
                }
                _ => {
                    refuse_key_store(name)?;
                    found.others.push(parameter);
                }
            }
        }

        if found.zone.is_some() && !converts_instants {
            return Err(invalid(
                "with `preserveInstants=false`, Java stores the time of its machine, whichever zone \
                 the URL names; remove both parameters, and set DB_TIME_ZONE to that machine's zone",
            ));
        }
        Ok(found)
    }

    /// Returns the query of a plain URL with the same meaning, apart from the account.
    fn plain_query(&self) -> String {
        // Without a zone, Java uses that of its process.
        let mut parameters = vec![self.zone.unwrap_or("connectionTimeZone=LOCAL")];
        // Later parameters win, so an explicit TLS mode among the others overrides the switches.
        if let Some(tls) = self.switches.parameter() {
            parameters.push(tls);
        }
        parameters.extend_from_slice(&self.others);
        parameters.join("&")
    }
}

/// Fails if a parameter is one of [`KEY_STORES`].
fn refuse_key_store(name: &str) -> Result<(), Error> {
    for (key_store, replacement) in KEY_STORES {
        if name.eq_ignore_ascii_case(key_store) {
            return Err(invalid(&format!(
                "`{name}` names a Java key store, which can't be read; export it as PEM, and \
                 write {replacement}"
            )));
        }
    }
    Ok(())
}

/// Decodes the value of the parameter `name` as Java does.
fn decode_value(name: &str, value: &str) -> Result<String, Error> {
    let escaped = with_spaces(value);
    Ok(decode(&escaped, name)?.into_owned())
}

/// Java decodes a `+` as a space.
fn with_spaces(text: &str) -> String {
    text.replace('+', "%20")
}

/// The older TLS parameters of Connector/J, which its `sslMode` has replaced.
#[derive(Default)]
struct Switches {
    forbids: bool,
    requires: bool,
    verifies: bool,
}

impl Switches {
    /// Returns the parameter of a plain URL with the same meaning, unless that is the default.
    fn parameter(&self) -> Option<&'static str> {
        match self {
            Self { forbids: true, .. } => Some("tls=disabled"),
            Self { verifies: true, .. } => Some("tls=verify_ca"),
            Self { requires: true, .. } => Some("tls=required"),
            _ => None,
        }
    }
}

fn switch(name: &str, value: &str) -> Result<bool, Error> {
    match &*value.to_ascii_lowercase() {
        "true" | "yes" => Ok(true),
        "false" | "no" => Ok(false),
        _ => Err(invalid(&format!("`{name}` is neither true nor false"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mysql::Tls;

    fn read(parameters: &str) -> Result<(ConnectOptions, Vec<String>), String> {
        let url = format!("jdbc:mysql://db:3307/shop?{parameters}");
        ConnectOptions::parse_url(&url).map_err(|error| error.to_string())
    }

    #[test]
    fn the_tuning_of_javas_driver_causes_no_warning() {
        let url = "jdbc:mysql://db/shop?useUnicode=true&characterEncoding=utf8&autoReconnect=true\
                   &allowMultiQueries=true&tinyInt1isBit=false";
        let (_, warnings) = crate::Target::parse(url).unwrap();
        assert_eq!(warnings, ["ignoring the parameter `tinyInt1isBit`"]);
    }

    #[test]
    fn the_account_is_in_the_parameters() {
        let (options, ignored) =
            read("useUnicode=true&user=jo&password=p@ss+w%26rd&hunter2=x").unwrap();
        assert_eq!(options.to_string(), "jo@db:3307/shop");
        assert_eq!(options.password.as_deref(), Some("p@ss w&rd"));
        assert_eq!(ignored, ["useUnicode"]);
        assert!(!read("password=a&hunter2").unwrap_err().contains("hunter2"));
        let before: ConnectOptions = "jdbc:mysql://al:a+b@db/shop?user=jo".parse().unwrap();
        assert_eq!((&*before.user, before.password.as_deref()), ("al", Some("a b")));
        let (plain, ignored) = ConnectOptions::parse_url("mysql://db/shop?user=jo").unwrap();
        assert_eq!((&*plain.user, &*ignored), ("root", &["user".to_owned()][..]));
    }

    #[test]
    fn tls_is_as_strict_as_the_url_asks() {
        for (parameters, tls) in [
            ("useSSL=true", Tls::Preferred),
            ("useSSL=false", Tls::Disabled),
            ("useSSL=true&requireSSL=true", Tls::Required),
            ("requireSSL=YES&verifyServerCertificate=true", Tls::VerifyCa),
            ("sslMode=VERIFY_IDENTITY&useSSL=false", Tls::VerifyIdentity),
            ("ssl-mode=VERIFY_IDENTITY&requireSSL=true", Tls::VerifyIdentity),
        ] {
            assert_eq!(read(parameters).unwrap().0.tls, tls, "{parameters}");
        }
        assert!(read("requireSSL=1").unwrap_err().contains("neither true nor false"));
        assert!(read("trustCertificateKeyStoreUrl=file:a.jks").unwrap_err().contains("`tls-ca`"));
    }

    #[test]
    fn the_zone_is_that_of_the_process_unless_one_is_named() {
        let is_local = |parameters| read(parameters).unwrap().0.declaration.is_local();
        assert_eq!(["", "serverTimezone=UTC"].map(is_local), [true, false]);
        let both = "connectionTimeZone=Asia/Tokyo&serverTimezone=UTC";
        let (options, _) = read(&format!("{both}&forceConnectionTimeZoneToSession=yes")).unwrap();
        assert_eq!(options.session_zone, "Asia/Tokyo".parse().ok());
        assert!(
            read(&format!("{both}&preserveInstants=false")).unwrap_err().contains("its machine")
        );
    }
}
