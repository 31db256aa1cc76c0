//! Opening a connection, which the service and the tools share.

use doudou_connect::postgres::{Opened, Options, open};
use doudou_test_support::needs;
use doudou_test_support::postgres_server::{encrypted, servers};
use sqlx::{AssertSqlSafe, Executor as _, Row as _};

use super::TLS;

async fn connect(url: &str) -> Result<Opened, String> {
    let (options, _) = Options::parse(url, &|_| None).map_err(|error| error.to_string())?;
    open(&options).await.map_err(|error| error.to_string())
}

async fn ask(url: &str, sql: &str) -> String {
    let mut opened = connect(url).await.unwrap();
    opened.connection.fetch_one(AssertSqlSafe(sql)).await.unwrap().get_unchecked(0)
}

async fn refused(url: &str, cure: &str) {
    let error = connect(url).await.unwrap_err();
    assert!(error.contains(cure) && !error.contains("secret"), "{url}: {error}");
}

#[tokio::test]
async fn failed_logins_name_their_cure() {
    needs!(Postgres);
    for server in servers() {
        let database = server.database("logins").await;
        let url = database.account("REVOKE CONNECT ON DATABASE {} FROM PUBLIC").await;
        refused(&url, "the role needs CONNECT").await;
        refused(&format!("{}missing", server.url), "CREATE DATABASE \"missing\"").await;
        refused(&format!("{}?schema=app", database.url), "CREATE SCHEMA \"app\"").await;
    }
    let url = format!("{}postgres", servers()[0].url);
    refused(&url.replace("secret", "secret2"), "the password is wrong").await;
    refused(&format!("{url}?sslmode=require"), "turn `ssl` on").await;
    refused(&format!("{url}?sslrootcert={TLS}/authority.pem"), "turn `ssl` on").await;
}

#[tokio::test]
async fn a_server_that_never_answers_is_skipped() {
    needs!(Postgres);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let silent = listener.local_addr().unwrap();
    let server = servers()[0].address();
    let url = |hosts| format!("postgres://doudou:secret@{hosts}/postgres?connect_timeout=60");
    let alone = url(silent.to_string());
    let first = url(format!("{silent},{server}"));
    // The limit also applies to the real server. So it is long, and the clock skips it once.
    let skip = async {
        let sockets = [listener.accept().await.unwrap(), listener.accept().await.unwrap()];
        tokio::time::pause();
        tokio::time::advance(std::time::Duration::from_mins(1)).await;
        tokio::time::resume();
        sockets
    };
    let (opened, (), _sockets) =
        tokio::join!(connect(&first), refused(&alone, "no answer within 60 s"), skip);
    assert_eq!(opened.unwrap().server.to_string(), format!("doudou@{server}/postgres"));
}

#[tokio::test]
async fn parameters_reach_the_session() {
    needs!(Postgres);
    let database = servers()[0].database("parameters").await;
    database.run(r#"CREATE SCHEMA "My App""#).await.unwrap();
    let query = "schema=My%20App&application_name=shop&options=-c%20work_mem%3D5MB";
    let sql = "SELECT concat_ws('|', current_schema(), current_setting('application_name'), \
               current_setting('work_mem'))";
    assert_eq!(ask(&format!("{}?{query}", database.url), sql).await, "My App|shop|5MB");
    assert!(!connect(&database.url).await.unwrap().is_pooled);
}

#[tokio::test]
async fn a_unix_socket_works_in_each_form() {
    needs!(Postgres);
    let process = servers()[0].process.as_ref().unwrap();
    let folder = process.home.to_str().unwrap();
    let port = process.port;
    for url in [
        format!("postgres://doudou:secret@/postgres?host={folder}&port={port}&sslmode=require"),
        format!("postgres://doudou:secret@{}:{port}/postgres", folder.replace('/', "%2F")),
        format!("host={folder} port={port} user=doudou password=secret dbname=postgres"),
    ] {
        assert_eq!(ask(&url, "SELECT inet_server_addr() IS NULL").await, "t");
    }
}

#[tokio::test]
async fn tls_is_used_and_verified_as_asked() {
    needs!(Postgres);
    const STATE: &str = "SELECT concat(ssl, ' ', current_setting('application_name')) \
                         FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
    let server = encrypted();
    server.run("CREATE ROLE client LOGIN; CREATE ROLE plain LOGIN PASSWORD 'p'").await.unwrap();
    let url = |query: &str| format!("{}postgres?{query}", server.url);
    let ca = format!("{TLS}/authority.pem");
    let other = format!("{TLS}/second.cert.pem");
    let identity = format!("user=client&sslcert={TLS}/client.cert.pem&sslkey={TLS}/client.key.pem");
    let by_name = |name: &str| format!("host={name}&hostaddr=127.0.0.1&sslrootcert={ca}");
    for query in [
        "",
        "sslmode=require",
        &format!("sslmode=verify-full&sslrootcert={ca}"),
        &format!("sslmode=verify-full&{}", by_name("first.test")),
        &format!("sslmode=verify-ca&{}", by_name("other.test")),
        &identity,
        &format!("{identity}&sslrootcert={ca}"),
    ] {
        assert_eq!(ask(&url(query), STATE).await, "t doudou", "{query}");
    }
    assert_eq!(ask(&url("user=plain&password=p"), STATE).await, "f doudou");
    // A pool with a pipeline opens its own socket.
    for (query, state) in [(&*identity, "t doudou"), ("user=plain&password=p", "f doudou")] {
        let db = doudou_db::Db::connect(&url(query)).await.unwrap();
        assert_eq!(db.query::<String>(STATE, ()).await.unwrap(), [state]);
    }
    for (query, cure) in [
        ("sslmode=disable", "pg_hba.conf must admit it"),
        ("user=plain&password=p&sslmode=require", "pg_hba.conf must admit it"),
        ("sslmode=verify-full", "`sslrootcert=FILE`"),
        ("sslrootcert=system", "`sslrootcert=FILE`"),
        ("sslmode=require&channel_binding=require", "`sslrootcert=FILE`"),
        (&format!("sslmode=require&sslrootcert={other}"), "invalid peer certificate"),
        (&format!("sslmode=verify-full&{}", by_name("other.test")), "subjectAltName"),
        (&format!("sslrootcert={ca}&password=wrong"), "the password is wrong"),
        ("sslrootcert=missing.pem", "missing.pem can't be read"),
    ] {
        refused(&url(query), cure).await;
    }
}

#[tokio::test]
async fn a_pooler_is_detected_and_drops_no_setting_unnoticed() {
    needs!(Postgres);
    let server = &servers()[0];
    let database = server.database("pooled").await;
    let account = database.account("CREATE SCHEMA app AUTHORIZATION {}").await;
    let [strict, lenient] =
        ["", "ignore_startup_parameters = options"].map(|settings| server.pooler(settings));
    let url = |port: u16, query: &str| {
        format!("{}?{query}", account.replace(server.address(), &format!("127.0.0.1:{port}")))
    };
    for port in [strict.port, lenient.port] {
        assert!(connect(&url(port, "schema=public")).await.unwrap().is_pooled);
        // A current PgBouncer passes the search path on.
        let with_schema = url(port, "schema=app");
        if connect(&with_schema).await.is_ok() {
            assert_eq!(ask(&url(port, ""), "SELECT current_schema()").await, "public");
            assert_eq!(ask(&with_schema, "SELECT current_schema()").await, "app");
        } else {
            refused(&with_schema, "SET search_path = \"app\"").await;
        }
        refused(&url(port, "options=-c%20work_mem%3D5MB"), "ALTER ROLE").await;
        refused(&url(port, "password=wrong"), "check the password").await;
    }
    connect(&url(lenient.port, "options=-c%20work_mem%3D4096")).await.unwrap();
}
