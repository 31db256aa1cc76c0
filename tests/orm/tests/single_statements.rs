//! On MySQL and MariaDB, doudou works behind a proxy that takes one statement at a time.

use doudou_db::{Db, Error, Isolation, Transaction};
use doudou_test_support::fails;
use doudou_test_support::mysql_server::servers;
use doudou_test_tables::dao::team;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::proxy::address;
use crate::start;

/// Forwards the packets of a client. Of a query with several statements, it keeps only the first,
/// or else it makes the server refuse it, as it does every `COMMIT` with options.
async fn forward(client: TcpStream, target: String, refuses: bool) -> std::io::Result<()> {
    let server = TcpStream::connect(target).await?;
    client.set_nodelay(true).and(server.set_nodelay(true))?;
    let (mut requests, mut to_client) = client.into_split();
    let (mut responses, mut to_server) = server.into_split();
    tokio::spawn(async move { tokio::io::copy(&mut responses, &mut to_client).await });
    loop {
        let mut head = [0; 4];
        requests.read_exact(&mut head).await?;
        let mut body = vec![0; u32::from_le_bytes([head[0], head[1], head[2], 0]) as usize];
        requests.read_exact(&mut body).await?;
        if let (0, [3, sql @ ..]) = (head[3], &body[..]) {
            let sql = String::from_utf8_lossy(sql).into_owned();
            let mut quoted = false;
            let end = sql.trim_end_matches([';', ' ']).find(|character| {
                quoted ^= character == '\'';
                character == ';' && !quoted
            });
            match end {
                Some(end) if !refuses => body.truncate(1 + end),
                None if !sql.contains("NO CHAIN") => {}
                _ => body = b"\x03refused".to_vec(),
            }
        }
        head[..3].copy_from_slice(&body.len().to_le_bytes()[..3]);
        to_server.write_all(&[&head[..], &body].concat()).await?;
    }
}

async fn write(db: &Db, name: &str, level: Option<Isolation>, commits: bool) {
    let settings = level.map_or_else(Transaction::new, |level| Transaction::new().isolation(level));
    let new = team::New { name: name.to_owned() };
    let work = async move |db: Db| {
        let undone = db.transaction(async |db| {
            db.insert(team::New { name: "nested".into() }).await?;
            Err::<(), _>(Error::Timeout)
        });
        fails!(undone, Error::Timeout);
        db.transaction(async |db| db.insert(new).await).await?;
        db.execute("SET @own = 1", ()).await?;
        if commits { Ok(()) } else { Err(Error::Timeout) }
    };
    assert_eq!(settings.run(db, work).await.is_ok(), commits);
}

#[tokio::test]
async fn syncs_commits_rollbacks_and_isolation_levels_are_right() {
    for (server, refuses) in servers().flat_map(|server| [(server, true), (server, false)]) {
        let database = server.database("single").await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target = address(&database.url).to_owned();
        let url = database.url.replace(&target, &listener.local_addr().unwrap().to_string());
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forward(client, target.clone(), refuses));
            }
        });
        let db = start(&format!("{url}?ssl-mode=disabled"), &[]).await.unwrap();
        for (name, level) in [("plain", None), ("isolated", Some(Isolation::Serializable))] {
            write(&db, name, level, true).await;
            write(&db, "undone", level, false).await;
        }
        assert_eq!(
            database.column("SELECT name FROM team ORDER BY id").await,
            ["plain", "isolated"]
        );
        let read_twice = async |db: Db| {
            let before = db.count(team::all()).await?;
            database.run("INSERT INTO team (name) VALUES ('later')").await.unwrap();
            Ok::<_, Error>(db.count(team::all()).await? - before)
        };
        let committed = Transaction::new().isolation(Isolation::ReadCommitted);
        assert_eq!(committed.run(&db, read_twice).await.unwrap(), 1);
        fails!(db.execute("START TRANSACTION", ()), Error::Unsupported(_));
    }
}
