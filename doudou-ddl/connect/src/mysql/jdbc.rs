//! Reads a `jdbc:mysql://` URL as Connector/J does.
//!
//! A plain `mysql://` URL ignores the account and the TLS switches in these parameters. It was
//! released that way, and obeying them could change a working program's account.

use super::{ConnectOptions, Tls};
use crate::Error;
use crate::network::{decode, invalid};

/// The parameters that name Java's key stores, in lower case, with their replacements.
const KEY_STORES: [(&str, &str); 2] = [
    ("trustcertificatekeystoreurl", "`tls-ca`"),
    ("clientcertificatekeystoreurl", "`tls-cert` and `tls-key`"),
];

/// The parameters that name the zone of the stored times, in lower case.
const ZONES: [&str; 3] = ["connectiontimezone", "servertimezone", "loc"];

/// Returns the rest of a URL that begins with `jdbc:`.
pub(super) fn without_prefix(url: &str) -> Option<&str> {
    let (prefix, rest) = url.trim().split_at_checked("jdbc:".len())?;
    prefix.eq_ignore_ascii_case("jdbc:").then_some(rest)
}

/// Parses the rest. Also returns the names of the parameters that have no effect.
pub(super) fn parse(url: &str) -> Result<(ConnectOptions, Vec<String>), Error> {
    let (address, parameters) = url.split_once('?').unwrap_or((url, ""));
    let (mut user, mut password, mut switches) = (None, None, Switches::default());
    let (mut others, mut has_mode, mut has_zone) = (Vec::new(), false, false);
    for parameter in parameters.split('&').filter(|parameter| !parameter.is_empty()) {
        // The text is not quoted in the error: it may be part of a password.
        let (name, value) = parameter.split_once('=').ok_or_else(|| {
            invalid("a parameter has no value; in a password, `&` is written `%26`")
        })?;
        // Java decodes a `+` as a space.
        let text = || decode(&value.replace('+', " "), name).map(|text| Some(text.into_owned()));
        match &*name.to_ascii_lowercase() {
            "user" => user = text()?,
            "password" => password = text()?,
            "usessl" => switches.forbids = !switch(name, value)?,
            "requiressl" => switches.requires = switch(name, value)?,
            "verifyservercertificate" => switches.verifies = switch(name, value)?,
            lower if let Some((_, own)) = KEY_STORES.iter().find(|it| it.0 == lower) => {
                return Err(invalid(&format!(
                    "`{name}` names a Java key store, which can't be read; export it as PEM, and \
                     write {own}"
                )));
            }
            lower => {
                has_mode |= ["sslmode", "tls"].contains(&lower);
                has_zone |= ZONES.contains(&lower);
                others.push(parameter);
            }
        }
    }
    others.extend((!has_zone).then_some("connectionTimeZone=LOCAL"));
    let (mut options, ignored) =
        ConnectOptions::parse_url(&format!("{address}?{}", others.join("&")))?;
    if !has_zone {
        // Messages must not name a parameter that the URL lacks.
        options.declaration.parameters.pop();
    }
    if !has_mode {
        options.tls = switches.mode().unwrap_or(options.tls);
    }
    // As in Connector/J, an account before the host wins.
    if !address.contains('@') {
        options.user = user.filter(|user| !user.is_empty()).unwrap_or(options.user);
    }
    options.password = options.password.or(password.filter(|password| !password.is_empty()));
    Ok((options, ignored))
}

/// The parameters that `sslMode` has replaced.
#[derive(Default)]
struct Switches {
    forbids: bool,
    requires: bool,
    verifies: bool,
}

impl Switches {
    fn mode(&self) -> Option<Tls> {
        match self {
            Self { forbids: true, .. } => Some(Tls::Disabled),
            Self { verifies: true, .. } => Some(Tls::VerifyCa),
            Self { requires: true, .. } => Some(Tls::Required),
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

    fn read(parameters: &str) -> Result<(ConnectOptions, Vec<String>), String> {
        let url = format!("jdbc:mysql://db:3307/shop?{parameters}");
        ConnectOptions::parse_url(&url).map_err(|error| error.to_string())
    }

    #[test]
    fn the_account_is_in_the_parameters() {
        let (options, ignored) = read("user=jo&password=p@ss+w%26rd&useUnicode=true").unwrap();
        assert_eq!(options.to_string(), "jo@db:3307/shop");
        assert_eq!(options.password.as_deref(), Some("p@ss w&rd"));
        assert_eq!(ignored, ["useUnicode"]);
        assert!(!read("password=a&hunter2").unwrap_err().contains("hunter2"));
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
    }
}
