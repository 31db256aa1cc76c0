use super::options::Wanted;
use super::tls::Mode;
use super::*;

fn read_with(text: &str, variables: &[(&str, &str)]) -> Result<(Options, Vec<String>), String> {
    let lookup = |name: &str| {
        variables.iter().find(|variable| variable.0 == name).map(|variable| variable.1.to_owned())
    };
    Options::parse(text, &lookup).map_err(|error| error.to_string())
}

fn read(text: &str) -> Result<Options, String> {
    read_with(text, &[]).map(|(options, _)| options)
}

#[test]
fn the_forms_of_libpq_name_the_server() {
    for (text, shown) in [
        ("postgres://jo@db/shop", "jo@db:5432/shop"),
        ("PostgreSQL://j%40o:p:%2F@[::1]:5433/my%20shop", "j@o@[::1]:5433/my shop"),
        ("postgres://jo@db", "jo@db:5432/jo"),
        ("postgres://jo@%2Frun%2Fpg/shop", "jo@/run/pg:5432/shop"),
        ("postgres:///shop?host=/run/pg&user=jo@corp&port=1", "jo@corp@/run/pg:1/shop"),
        ("postgres://jo:p@/shop?host=/cloudsql/a:b:c", "jo@/cloudsql/a:b:c:5432/shop"),
        ("postgres://jo@a:1,[::2],c:3/shop", "jo@a:1,[::2]:5432,c:3/shop"),
        ("postgres://jo@a,b/shop?port=7", "jo@a:7,b:7/shop"),
        ("host = a,b port=1,2 user=jo dbname='my \\'shop'", "jo@a:1,b:2/my 'shop"),
        ("hostaddr=10.0.0.1 user=jo password=a://b", "jo@10.0.0.1:5432/jo"),
    ] {
        assert_eq!(read(text).unwrap().to_string(), shown, "{text}");
    }
    assert!(read("host=a,b,c port=1,2").unwrap_err().contains("different numbers"));
}

#[test]
fn parameters_set_options() {
    let options = read(
        "postgres://jo:p+%40@h/s?schema=App&pgbouncer=true&connect_timeout=3&application_name=x\
         &target_session_attrs=read-write&options=-c%20a%3D1%20--b-c=x\\%20y%20endpoint=e",
    )
    .unwrap();
    assert_eq!(
        (options.password.as_deref(), options.schema.as_deref()),
        (Some("p+@"), Some("App"))
    );
    assert_eq!((options.is_pooled, options.wanted), (true, Wanted::ReadWrite));
    assert_eq!((options.connect_timeout.as_secs(), &*options.application_name), (3, "x"));
    let settings = syntax::settings(&options.startup.unwrap());
    assert_eq!(settings, [("a".into(), "1".into()), ("b_c".into(), "x y".into())]);
}

#[test]
fn variables_fill_gaps() {
    let variables =
        [("PGHOST", "v"), ("PGUSER", "u"), ("PGPASSWORD", "p"), ("PGSSLMODE", "require")];
    let (options, _) = read_with("postgres://h/s", &variables).unwrap();
    assert_eq!(options.to_string(), "u@h:5432/s");
    assert_eq!((options.password.as_deref(), options.tls.mode), (Some("p"), Mode::Require));
    let error = read_with("postgres://h/s", &[("PGSSLCRL", "list")]).unwrap_err();
    assert!(error.contains("`sslcrl` (PGSSLCRL) is not supported"), "{error}");
}

#[test]
fn protection_is_never_weaker_than_asked() {
    for (query, mode, warnings) in [
        ("", Mode::Prefer, 0),
        ("ssl=true&supa=base-pooler.x", Mode::Require, 0),
        ("ssl-mode=require&connection_limit=5", Mode::Require, 1),
        ("sslmode=require&sslrootcert=ca.pem", Mode::VerifyCa, 0),
        ("sslrootcert=system", Mode::VerifyFull, 0),
        ("sslmode=require&sslaccept=strict", Mode::VerifyFull, 0),
        ("sslmode=require&channel_binding=require", Mode::VerifyFull, 1),
        ("sslmode=disable&sslrootcert=ca.pem", Mode::Disable, 1),
    ] {
        let (options, given) = read_with(&format!("postgres://h/s?{query}"), &[]).unwrap();
        assert_eq!((options.tls.mode, given.len()), (mode, warnings), "{query}");
    }
    for (query, cure) in [
        ("sslmod=require", "`sslmod` is not a parameter"),
        ("sslmode=required", "one of disable"),
        ("sslmode=verify-ca", "set `sslrootcert=FILE`"),
        ("sslmode=require&sslrootcert=system", "needs `sslmode=verify-full`"),
        ("sslmode=disable&channel_binding=require", "needs TLS"),
        ("gssencmode=require", "verify-full"),
        ("require_auth=scram-sha-256", "verify-full"),
        ("ssl_min_protocol_version=TLSv1.3", "on the server"),
        ("sslpassword=x", "unencrypted"),
    ] {
        let error = read(&format!("postgres://h/s?{query}")).unwrap_err();
        assert!(error.contains(cure), "{query}: {error}");
    }
}

#[test]
fn no_password_is_shown() {
    let options = read("postgres://jo:hunter@h/s").unwrap();
    assert!(!format!("{options:?} {options}").contains("hunter"));
    let mut texts = [
        "postgres://jo:hunter%ff@h/s",
        "postgres://jo%3Ahunter@h/s",
        "postgres://h/s;password=hunter",
        "postgres://h/s?password=a&hunter",
        "host=h password=a hunter",
        "host=h password=a hunter user=jo",
        "host=h;password=hunter",
        "host=h password='hunter",
    ]
    .map(str::to_owned)
    .to_vec();
    for start in ["", "12", "hunter", "a@hunter", "a@hunter:12"] {
        for middle in ["/", "?", "/a?", "?a=", "/a?b=", "?sslmode=", "#/", "?a&", "?host=/"] {
            texts.push(format!("postgres://jo:{start}{middle}hunter@h/s"));
        }
    }
    for text in texts {
        let error = read(&text).unwrap_err();
        assert!(!error.contains("hunter"), "{text}: {error}");
    }
}
