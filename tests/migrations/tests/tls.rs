//! TLS and logins, which the program and the ORM's pool share.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use doudou_schema::mysql::database::Connection;
use doudou_test_support::mysql_server::{mariadb, servers};
use doudou_test_support::needs;
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _};

use crate::cli::Project;
use crate::deployments::{TLS, unusual};

#[tokio::test]
async fn a_given_ca_is_checked() {
    needs!(MariaDb);
    let project = Project::with(unusual(), "", "").await;
    for (from, to) in [("authority.pem", "ca"), ("second.cert.pem", "other")] {
        std::fs::copy(format!("{TLS}/{from}"), project.path().join(to)).unwrap();
    }
    let run = |url: &str, flags| project.run_at(url, &format!("inspect {flags}"));
    let url = &project.database.url;
    run(url, "--tls-ca ca").ended(0);
    for (query, flags) in [
        ("", "--tls-ca other"),
        ("", "--tls-ca other --tls required"),
        ("?sslca=other", ""),
        ("?ssl-ca=other&ssl-mode=required", ""),
    ] {
        run(&format!("{url}{query}"), flags).ended(2).prints("invalid peer certificate");
    }
    run(url, "--tls-ca ca --tls disabled").ended(2).prints("--tls-ca needs TLS");
    run(url, "--tls-ca Cargo.toml").ended(2).prints("holds no certificate");
    let plain = mariadb().database("plain").await;
    run(&plain.url, "--tls-ca ca").ended(2);
    for query in ["sslca=ca", "ssl=true", "useSSL=true&requireSSL=true", "sslaccept=strict"] {
        run(&format!("{}?{query}", plain.url), "").ended(2).prints("turn TLS on in the server");
    }
    run(&format!("{}?tsl=required", plain.url), "").ended(2).prints("seems to ask for TLS");
    let shared = run(&format!("{}?useSSL=true&timezone=UTC&pool=5", plain.url), "").ended(0);
    shared.prints("`pool`");
    run(&format!("{url}?ssl=true"), "").ended(0);
}

#[tokio::test]
async fn a_ca_file_replaces_the_roots_of_the_system() {
    needs!(MariaDb);
    let project = Project::with(unusual(), "", "").await;
    let authority = format!("{TLS}/authority.pem");
    let other = format!("{TLS}/second.cert.pem");
    let run = |query: &str| {
        let url = format!("{}?{query}", project.database.url);
        project.run_with("inspect", &[("DATABASE_URL", &url), ("SSL_CERT_FILE", &authority)])
    };
    run("tls=verify_identity").ended(0);
    run("tls=verify_ca").ended(0).prints("accepts any public certificate");
    for mode in ["preferred", "required", "verify_ca", "verify_identity"] {
        run(&format!("tls={mode}&tls-ca={other}")).ended(2).prints("invalid peer certificate");
        assert_eq!(run(&format!("tls={mode}&tls-ca={authority}")).ended(0).err, "");
    }
    // This spelling of the address is not in the certificate.
    let url =
        project.database.url.replace("127.0.0.1", "[::ffff:127.0.0.1]") + "?tls-ca=" + &authority;
    project.run_at(&url, "inspect").ended(0);
    let url = url + "&tls=verify_identity";
    project.run_at(&url, "inspect").ended(2).prints("not valid for name");
}

#[tokio::test]
async fn later_connections_are_verified_too() {
    needs!(MariaDb);
    let project = Project::with(unusual(), "", "").await;
    let ca = project.path().join("ca");
    std::fs::copy(format!("{TLS}/authority.pem"), &ca).unwrap();
    let account = project.database.account("GRANT SELECT ON *.* TO {} REQUIRE X509").await;
    let url = format!("{}?tls-ca={}", account.url, ca.display());
    assert!(Connection::open(&url.parse().unwrap()).await.is_err());
    let url = format!("{url}&tls-cert={TLS}/client.cert.pem&tls-key={TLS}/client.key.pem");
    let (_, driver) = Connection::open(&url.parse().unwrap()).await.unwrap().into_driver();

    let mut link = driver.connect().await.unwrap();
    let long = "é".repeat(1 << 20);
    let echo = sqlx::query_scalar::<_, String>("SELECT ?").bind(&long).fetch_one(&mut link).await;
    assert!(echo.unwrap() == long);
    link.close().await.unwrap();

    let stranger = driver.clone().username(&format!("{}:doudou:secret", "0".repeat(32)));
    let error = stranger.connect().await.unwrap_err().to_string();
    assert!(error.contains("serves only the process"), "{error}");
    std::fs::copy(format!("{TLS}/second.cert.pem"), &ca).unwrap();
    let error = driver.connect().await.unwrap_err().to_string();
    assert!(error.contains("invalid peer certificate"), "{error}");
}

#[tokio::test]
async fn a_fall_back_to_plain_text_is_a_warning() {
    needs!(MariaDb);
    let project = Project::with(mariadb(), "", "").await;
    assert_eq!(project.run("inspect").ended(0).err, "");
    // Not written as a loopback address, so it counts as another machine.
    let remote = project.database.url.replace("127.0.0.1", "[::ffff:127.0.0.1]");
    project.run_at(&remote, "inspect").ended(0).prints("not encrypted: the server offers no TLS");
    assert_eq!(project.run_at(&remote, "inspect --tls disabled").ended(0).err, "");

    let url = with_broken_tls(&project.database.url);
    project.run_at(&url, "inspect").ended(0).prints("not encrypted: the TLS handshake failed");
    project.run_at(&url, "inspect --tls required").ended(2);
}

/// Returns the URL of a proxy that offers TLS but fails each handshake.
fn with_broken_tls(url: &str) -> String {
    fn packet(stream: &mut TcpStream) -> Vec<u8> {
        let mut packet = vec![0; 4];
        stream.read_exact(&mut packet).unwrap();
        packet.resize(4 + usize::from(u16::from_le_bytes([packet[0], packet[1]])), 0);
        stream.read_exact(&mut packet[4..]).unwrap();
        packet
    }
    let address = url.split(['@', '/']).nth(3).unwrap().to_owned();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = url.replace(&address, &listener.local_addr().unwrap().to_string());
    std::thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            let mut server = TcpStream::connect(&address).unwrap();
            let mut greeting = packet(&mut server);
            let version = 4 + greeting[4..].iter().position(|byte| *byte == 0).unwrap();
            // `CLIENT_SSL`, here and in the response.
            greeting[version + 15] |= 8;
            client.write_all(&greeting).unwrap();
            let response = packet(&mut client);
            if response[5] & 8 != 0 {
                client.write_all(b"no TLS record").unwrap();
                let _ = io::copy(&mut client, &mut io::sink());
                continue;
            }
            server.write_all(&response).unwrap();
            let mut from = server.try_clone().unwrap();
            let mut to = client.try_clone().unwrap();
            std::thread::spawn(move || io::copy(&mut from, &mut to));
            let _ = io::copy(&mut client, &mut server);
        }
    });
    url
}

/// An account's first login is a full one, like every account's after a restart.
#[tokio::test]
async fn a_full_login_needs_no_tls() {
    for server in servers() {
        let database = server.database("login").await;
        let account = database.account("GRANT SELECT ON *.* TO {}").await;
        let options = format!("{}?tls=disabled", account.url).parse().unwrap();
        let (mut link, _) = Connection::open(&options).await.unwrap().into_driver();
        let sql = AssertSqlSafe("SHOW SESSION STATUS LIKE 'Ssl_cipher'");
        let (_, cipher): (String, String) = sqlx::query_as(sql).fetch_one(&mut link).await.unwrap();
        assert_eq!(cipher, "", "{}", server.name);
    }
}
