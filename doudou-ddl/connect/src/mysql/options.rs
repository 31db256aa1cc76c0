//! Connection options and their URL form.

use std::{fmt, path::PathBuf, str::FromStr, time::Duration};

use super::tls::Demands;
use crate::declaration::is_local;
use crate::network::{ESCAPING, decode, invalid};
use crate::{Declaration, Error, Zone};

/// Connection options. Parse them from a URL, or start from [`Default`].
#[derive(Clone, PartialEq, Eq)]
pub struct ConnectOptions {
    /// The host name or address; IPv6 without brackets. Default: `localhost`.
    ///
    /// It can also be a list such as `db1,db2:3307,[::1]`, from which the writer is chosen.
    pub host: String,
    /// The TCP port. Default: 3306.
    pub port: u16,
    /// A Unix socket, which takes precedence over host and port.
    pub socket: Option<PathBuf>,
    /// The user name. Default: `root`.
    pub user: String,
    /// The password. It never appears in errors or `Debug` output.
    pub password: Option<String>,
    /// The database name.
    pub schema: String,
    /// The requested connection charset: `utf8mb4`, `utf8mb3` or `utf8`. The connection always uses
    /// `utf8mb4`, which includes the other two.
    pub charset: Option<String>,
    /// Whether the connection is encrypted.
    pub tls: Tls,
    /// A PEM file of CAs to trust instead of the system's. If set, the connection needs TLS and
    /// verifies the server certificate, also in the modes `Preferred` and `Required`.
    pub tls_ca: Option<PathBuf>,
    /// A PEM file with the client certificate. Requires `tls_key`.
    pub tls_cert: Option<PathBuf>,
    /// A file with the key of the client's certificate.
    pub tls_key: Option<PathBuf>,
    /// Timeout for establishing the connection. Default: 10 s.
    pub connect_timeout: Duration,
    /// The time for which a statement keeps trying to lock its table, in waits of 1 s. MySQL waits
    /// at least once; MariaDB also accepts 0. Default: 10 s.
    pub lock_wait_timeout: Duration,
    /// The zone of the stored times: Go's `loc`. It leaves the session in the server's zone.
    pub client_zone: Option<Zone>,
    /// The zone of the session: `time_zone`. Without `client_zone`, also that of the stored times.
    pub session_zone: Option<Zone>,
    /// The settings that those zones come from.
    pub declaration: Declaration,
}

/// Whether a connection is encrypted. The modes are ordered from the weakest to the strictest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Tls {
    /// Never uses TLS.
    Disabled,
    /// Uses TLS if the server supports it.
    #[default]
    Preferred,
    /// Fails unless the server supports TLS.
    Required,
    /// Like `Required`, and verifies the server certificate against the trusted CAs.
    VerifyCa,
    /// Like `VerifyCa`, and verifies that the certificate matches the host name.
    VerifyIdentity,
}

impl FromStr for Tls {
    type Err = Error;

    /// Parses `disabled`, `preferred`, `required`, `verify_ca` or `verify_identity`. Ignores case
    /// and accepts `-` for `_`, and the `require` and `verify-full` of other drivers.
    fn from_str(text: &str) -> Result<Self, Error> {
        match &*text.to_ascii_lowercase().replace(['-', '_'], "") {
            "disabled" => Ok(Self::Disabled),
            "preferred" => Ok(Self::Preferred),
            "required" | "require" => Ok(Self::Required),
            "verifyca" => Ok(Self::VerifyCa),
            "verifyidentity" | "verifyfull" => Ok(Self::VerifyIdentity),
            _ => Err(Error::Options(format!(
                "`{text}` is not a TLS mode: use one of disabled, preferred, required, verify_ca, \
                 verify_identity"
            ))),
        }
    }
}

impl Default for ConnectOptions {
    fn default() -> Self {
        Self {
            host: "localhost".to_owned(),
            port: 3306,
            socket: None,
            user: "root".to_owned(),
            password: None,
            schema: String::new(),
            charset: None,
            tls: Tls::default(),
            tls_ca: None,
            tls_cert: None,
            tls_key: None,
            connect_timeout: Duration::from_secs(10),
            lock_wait_timeout: Duration::from_secs(10),
            client_zone: None,
            session_zone: None,
            declaration: Declaration::default(),
        }
    }
}

impl fmt::Debug for ConnectOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConnectOptions")
            .field("to", &self.to_string())
            .field("password", &self.password.as_ref().map(|_| "…"))
            .field("charset", &self.charset)
            .field("tls", &self.tls)
            .field("tls_ca", &self.tls_ca)
            .field("tls_cert", &self.tls_cert)
            .field("tls_key", &self.tls_key)
            .field("connect_timeout", &self.connect_timeout)
            .field("lock_wait_timeout", &self.lock_wait_timeout)
            .field("time_zone", &self.time_zone().map(Zone::to_string))
            .finish()
    }
}

/// Formats the options as `user@host:port/schema`, without the password.
impl fmt::Display for ConnectOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}/{}", self.user, self.address(), self.schema)
    }
}

impl FromStr for ConnectOptions {
    type Err = Error;

    /// Parses `mysql://user:password@host:port/schema?tls=required`, or the same with `mariadb://` or
    /// `jdbc:mysql://`.
    /// Omitted parts keep their defaults. Several `host:port` are separated by commas.
    ///
    /// The parameters are `socket`, `charset`, `tls`, `tls-ca`, `tls-cert`, `tls-key` (or sqlx's
    /// `ssl-mode`, `sslca`, …), `connect-timeout`, `lock-wait-timeout` (seconds), `time_zone`
    /// and `loc` (or JDBC's names). The ways in which other drivers require TLS are obeyed, such as
    /// `ssl=true`. Other parameters are ignored, unless they resemble an option of TLS.
    fn from_str(url: &str) -> Result<Self, Error> {
        Self::parse_url(url).map(|(options, _)| options)
    }
}

impl ConnectOptions {
    /// Parses a URL as [`FromStr`] does. Also returns the names of the parameters that have no
    /// effect, such as a misspelled one or sqlx's `statement-cache-capacity`.
    ///
    /// # Errors
    /// Fails if the URL is malformed, or ambiguous because of an unescaped password.
    pub fn parse_url(url: &str) -> Result<(Self, Vec<String>), Error> {
        if let Some(url) = super::jdbc::without_prefix(url) {
            return super::jdbc::parse(url);
        }

        let rest = after_scheme(url)?;
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (authority, schema) = rest.split_once('/').unwrap_or((rest, ""));
        let (account, address) = authority.rsplit_once('@').unwrap_or(("", authority));
        refuse_late_at_sign(schema, query)?;

        let mut options =
            Self { schema: decode(schema, "database")?.into_owned(), ..Self::default() };
        options.set_account(account)?;
        refuse_foreign_syntax(address, schema)?;
        options.set_address(address)?;
        let ignored = options.set_parameters(query)?;
        Ok((options, ignored))
    }

    /// Returns the declared zone of the stored times.
    #[must_use]
    pub fn time_zone(&self) -> Option<&Zone> {
        self.client_zone.as_ref().or(self.session_zone.as_ref())
    }

    /// Returns the options for each host of the list, or these for a single server.
    ///
    /// # Errors
    /// Fails if an entry of the list is malformed.
    pub fn hosts(&self) -> Result<Vec<Self>, Error> {
        if self.socket.is_some() || !self.host.contains(',') {
            return Ok(vec![self.clone()]);
        }

        let mut hosts = Vec::new();
        for address in self.host.split(',') {
            let mut options = Self { host: String::new(), ..self.clone() };
            options.set_address(address.trim())?;
            if options.host.is_empty() {
                return Err(invalid("its list of hosts has an entry without a name"));
            }
            hosts.push(options);
        }
        Ok(hosts)
    }

    /// Returns `host:port`, to tell the entries of a list apart.
    #[must_use]
    pub fn address(&self) -> String {
        match &self.socket {
            Some(socket) => socket.display().to_string(),
            None if self.host.contains(',') => self.host.clone(),
            None if self.host.contains(':') => format!("[{}]:{}", self.host, self.port),
            None => format!("{}:{}", self.host, self.port),
        }
    }

    /// Applies the `user:password` of a URL. An empty part keeps its value.
    fn set_account(&mut self, account: &str) -> Result<(), Error> {
        let (user, password) = account.split_once(':').unwrap_or((account, ""));
        if !user.is_empty() {
            self.user = decode(user, "user")?.into_owned();
        }
        if !password.is_empty() {
            self.password = Some(decode(password, "password")?.into_owned());
        }

        // In this form the password would be shown as part of the user.
        if self.password.is_none() && self.user.contains(':') {
            return Err(invalid("write the `:` between user and password as it is, not as `%3A`"));
        }
        Ok(())
    }

    /// Applies the `host:port` of a URL, or a list of them. An empty part keeps its value.
    fn set_address(&mut self, address: &str) -> Result<(), Error> {
        if address.contains(',') {
            // A list is kept as it is written, and split here only to check its entries.
            address.clone_into(&mut self.host);
            self.hosts()?;
            return Ok(());
        }

        let bracketed = address.strip_prefix('[').and_then(|rest| rest.split_once(']'));
        let (host, port) = match bracketed {
            Some((ipv6, rest)) => (ipv6, rest.strip_prefix(':').unwrap_or_default()),
            None => address.split_once(':').unwrap_or((address, "")),
        };
        if !host.is_empty() {
            self.host = decode(host, "host")?.into_owned();
        }
        if !port.is_empty() {
            // The text is not quoted in the error: it may be part of a password.
            self.port = port
                .parse()
                .map_err(|_| invalid(&format!("the port is not a number; {ESCAPING}")))?;
        }
        Ok(())
    }

    /// Applies the part of a URL after its `?`. Returns the names of the parameters without effect.
    fn set_parameters(&mut self, query: &str) -> Result<Vec<String>, Error> {
        let mut ignored = Vec::new();
        let mut follows_password = false;
        let mut demands = Demands::default();
        let mut forces_session_zone = false;
        for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
            let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
            if name.eq_ignore_ascii_case("forceConnectionTimeZoneToSession") {
                forces_session_zone = value.eq_ignore_ascii_case("true");
                continue;
            }

            // The names after `password` may be the rest of a password with an `&`.
            let shown = if follows_password {
                "a parameter after `password`".to_owned()
            } else {
                format!("`{name}`")
            };
            let value = decode(value, name)?;
            let has_effect =
                self.set_parameter(name, &value)? || demands.read(name, &value, &shown)?;
            if !has_effect && !follows_password {
                ignored.push(name.to_owned());
            }
            follows_password |= name.eq_ignore_ascii_case("password");
        }

        self.tls = demands.applied_to(self.tls);

        // These two depend on `loc`, which may stand anywhere among the parameters.
        if self.client_zone.is_some() {
            self.declaration.lacks_loc = false;
        }
        if forces_session_zone && let Some(zone) = self.client_zone.take() {
            self.session_zone = Some(zone);
        }
        Ok(ignored)
    }

    /// Applies a URL parameter. Returns whether it has an effect.
    fn set_parameter(&mut self, name: &str, value: &str) -> Result<bool, Error> {
        let path = || Some(PathBuf::from(value));
        match &*name.to_ascii_lowercase().replace('_', "-") {
            "socket" => self.socket = path(),
            "charset" if matches!(value, "utf8mb4" | "utf8mb3" | "utf8") => {
                self.charset = Some(value.to_owned());
            }
            // These name the server's zone, whose rules a client can't read.
            "timezone" | "time-zone" | "connectiontimezone" | "servertimezone"
                if ["SYSTEM", "SERVER"].contains(&value.to_uppercase().trim_matches('\'')) =>
            {
                return Ok(false);
            }
            "loc" if value.is_empty() => return Ok(false),
            // Java's abbreviations are ambiguous: `CST` is in Chicago, but also in China.
            "connectiontimezone" | "servertimezone"
                if value.len() == 3 && parse_zone(name, value).is_err() =>
            {
                return Ok(false);
            }
            "timezone" | "time-zone" => {
                self.session_zone = Some(parse_zone(name, value)?);
                self.declaration.parameters.push(name.to_owned());
                // Only Go's driver needs the quotes. `set_parameters` clears this if there is a `loc`.
                self.declaration.lacks_loc = value.starts_with('\'');
                self.declaration.has_local_url |= self.client_zone.is_none() && is_local(value);
            }
            "loc" | "connectiontimezone" | "servertimezone" => {
                self.client_zone = Some(parse_zone(name, value)?);
                self.declaration.parameters.push(name.to_owned());
                self.declaration.has_local_url = is_local(value);
            }
            // The values of Go's MySQL driver.
            "tls" if value == "true" => self.tls = Tls::VerifyIdentity,
            "tls" if value == "skip-verify" => self.tls = Tls::Required,
            "tls" if value == "false" => self.tls = Tls::Disabled,
            "tls" | "tls-mode" | "ssl-mode" | "sslmode" => self.tls = value.parse()?,
            "tls-ca" | "ssl-ca" | "sslca" | "sslrootcert" | "serversslcert"
            | "cacertificatefile" | "ca" => self.tls_ca = path(),
            "tls-cert" | "ssl-cert" | "sslcert" => self.tls_cert = path(),
            "tls-key" | "ssl-key" | "sslkey" => self.tls_key = path(),
            "connect-timeout" => self.connect_timeout = parse_seconds(name, value)?,
            "lock-wait-timeout" => self.lock_wait_timeout = parse_seconds(name, value)?,
            _ => return Ok(false),
        }
        Ok(true)
    }
}

/// Returns the rest of a URL after `mysql://` or `mariadb://`.
fn after_scheme(url: &str) -> Result<&str, Error> {
    if let Some((scheme, rest)) = url.trim().split_once("://")
        && (scheme.eq_ignore_ascii_case("mysql") || scheme.eq_ignore_ascii_case("mariadb"))
    {
        return Ok(rest);
    }
    Err(invalid("it must start with mysql:// or mariadb://"))
}

/// Fails if there is an `@` after the host. The text before it is probably the rest of a password
/// with an unescaped `/` or `?`, which messages would show as the host or the database.
fn refuse_late_at_sign(schema: &str, query: &str) -> Result<(), Error> {
    let is_ambiguous = |parameter: &str| {
        // A path may have one, as in `/shop?socket=/run/mysql@1.sock`.
        let is_path_after_database = !schema.is_empty() && parameter.contains("=/");
        parameter.contains('@') && !is_path_after_database
    };
    if schema.contains('@') || query.split('&').any(is_ambiguous) {
        return Err(invalid(&format!("it has an `@` after the host; {ESCAPING}")));
    }
    Ok(())
}

/// Fails for the forms of other drivers: `host/shop;password=x` and `tcp(host)`.
fn refuse_foreign_syntax(address: &str, schema: &str) -> Result<(), Error> {
    // A password among such parameters would be shown as part of the host or the database.
    let has_parameters = |part: &str| part.contains([';', '&']) && part.contains('=');
    if has_parameters(address) || has_parameters(schema) {
        return Err(invalid("parameters start with `?` and are separated by `&`"));
    }
    if address.contains('(') {
        return Err(invalid("write `host:port` without Go's `tcp(…)`, or use `?socket=PATH`"));
    }
    Ok(())
}

fn parse_zone(name: &str, value: &str) -> Result<Zone, Error> {
    value.parse::<Zone>().map_err(|error| invalid(&format!("`{name}`: {error}")))
}

fn parse_seconds(name: &str, value: &str) -> Result<Duration, Error> {
    match value.parse::<u64>() {
        Ok(seconds) => Ok(Duration::from_secs(seconds)),
        Err(_) => Err(invalid(&format!("`{name}={value}` is not a number of seconds"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(url: &str) -> Result<ConnectOptions, String> {
        url.parse().map_err(|error: Error| error.to_string())
    }

    #[test]
    fn all_url_options_are_parsed() {
        let options = read(
            "mariadb://j%40o:p:%2F@[::1]:3307/my%20shop?ssl-mode=VERIFY_CA&tls_ca=%2Fca.pem\
             &lock-wait-timeout=3&socket=/run/my.sock",
        )
        .unwrap();
        assert_eq!(options.user, "j@o");
        assert_eq!(options.password.as_deref(), Some("p:/"));
        assert_eq!((&*options.host, options.port), ("::1", 3307));
        assert_eq!(options.schema, "my shop");
        assert_eq!(options.tls, Tls::VerifyCa);
        assert_eq!(options.tls_ca, Some(PathBuf::from("/ca.pem")));
        assert_eq!(options.lock_wait_timeout, Duration::from_secs(3));
        assert_eq!(options.socket, Some(PathBuf::from("/run/my.sock")));
    }

    #[test]
    fn a_url_lists_several_hosts() {
        let options = read("mysql://jo:a,b@one,two:3307,[::1]:3308/shop").unwrap();
        assert_eq!(options.to_string(), "jo@one,two:3307,[::1]:3308/shop");
        let hosts: Vec<_> = options.hosts().unwrap().iter().map(ConnectOptions::address).collect();
        assert_eq!(hosts, ["one:3306", "two:3307", "[::1]:3308"]);
        assert!(read("mysql://one,/shop").unwrap_err().contains("without a name"));
        assert!(read("mysql://one,two:x/shop").unwrap_err().contains("not a number"));
    }

    #[test]
    fn omitted_url_parts_use_defaults() {
        let options = read("mysql:///shop").unwrap();
        assert_eq!(options, ConnectOptions { schema: "shop".to_owned(), ..Default::default() });
        assert_eq!(options.to_string(), "root@localhost:3306/shop");
    }

    #[test]
    fn no_password_is_shown() {
        let options = read("mysql://jo:hunter2@h/s").unwrap();
        assert!(!format!("{options:?} {options}").contains("hunter2"));
        for url in [
            "postgres://jo:hunter2@h/s",
            "mysql://jo:hunter2%ff@h/s",
            "mysql://jo:hunter2/x@h/s",
            "mysql://jo:@hunter2@h:x/s",
            "mysql://jo%3Ahunter2@h/s",
            "mysql://h/s;password=hunter2",
            "mysql://h;pwd=hunter2",
            "mysql://jo:hunter2@tcp(h)/s",
        ] {
            let error = read(url).unwrap_err();
            assert!(!error.contains("hunter2"), "{url}: {error}");
        }
    }

    #[test]
    fn an_unescaped_password_is_never_taken_for_another_part() {
        for start in ["", "12", "hunter", "a@hunter", "a@hunter:12"] {
            for middle in ["/", "?", "/a?", "?a=", "/a?b=", "?tls=", "#/", "?a&", "?socket=/"] {
                let url = format!("mysql://jo:{start}{middle}hunter@h/s");
                let error = read(&url).unwrap_err();
                assert!(error.ends_with(ESCAPING) && !error.contains("hunter"), "{url}: {error}");
            }
        }
        let options = read("mysql://jo:a#b@c@h/s?socket=/run/mysql@1.sock").unwrap();
        assert_eq!(options.password.as_deref(), Some("a#b@c"));
    }

    #[test]
    fn the_urls_of_other_drivers_are_accepted() {
        let url = "MySQL://h/s?sslca=a&sslcert=b&sslkey=c&charset=latin1&collation=x&timezone=UTC\
                   &time-zone=UTC&statement-cache-capacity=5&connection_limit=5";
        let (options, unknown) = ConnectOptions::parse_url(url).unwrap();
        assert_eq!(
            [options.tls_ca, options.tls_cert, options.tls_key],
            ["a", "b", "c"].map(|path| Some(path.into()))
        );
        assert_eq!(options.charset, None);
        assert_eq!(
            unknown,
            ["charset", "collation", "statement-cache-capacity", "connection_limit"]
        );
        for (value, tls) in [
            ("true", Tls::VerifyIdentity),
            ("skip-verify", Tls::Required),
            ("false", Tls::Disabled),
        ] {
            assert_eq!(read(&format!("mysql://h/s?tls={value}")).unwrap().tls, tls);
        }
    }

    #[test]
    fn the_zone_is_read_as_each_driver_means_it() {
        for (parameters, client, session) in [
            ("loc=Asia%2FShanghai", "Asia/Shanghai", ""),
            ("serverTimezone=GMT%2B8", "+08:00", ""),
            ("TimeZone=+08:00", "", "+08:00"),
            ("loc=Asia/Tokyo&time_zone=%27%2B09%3A00%27", "Asia/Tokyo", "+09:00"),
            ("forceConnectionTimeZoneToSession=true&connectionTimeZone=UTC", "", "UTC"),
            ("connectionTimeZone=SERVER", "", ""),
            ("serverTimezone=CTT", "Asia/Shanghai", ""),
            ("serverTimezone=CST&loc=", "", ""),
        ] {
            let options = read(&format!("mysql://h/s?{parameters}")).unwrap();
            let zones = [options.client_zone, options.session_zone];
            let shown = zones.map(|zone| zone.map_or_default(|zone| zone.to_string()));
            assert_eq!(shown, [client, session], "{parameters}");
        }
        assert!(read("mysql://h/s?loc=Asia/Shanghi").unwrap_err().contains("not a time zone"));
    }

    #[test]
    fn unknown_words_are_refused() {
        assert_eq!(
            read("mysql://h/s?tls=maybe").unwrap_err(),
            "`maybe` is not a TLS mode: use one of disabled, preferred, required, verify_ca, \
             verify_identity"
        );
        assert!(read("mysql://h/s?connect-timeout=x").unwrap_err().contains("number of seconds"));
    }
}
