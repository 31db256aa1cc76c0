//! Runs the application as a process on each database, with a mail relay.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};

use doudou_test_support::program::{self, Program, WAIT_TIMEOUT};
use doudou_test_support::{mysql_server, needs, postgres_server};

use crate::pages;

/// Requests beyond those of the pages, in the same form.
const MORE: &str = r#"
$ curl localhost:6060/users --json '{"user": '
{"errors":{"body":[…]}}
$ curl -o /dev/null -w '%{http_code}' localhost:6060/users --json '{"user": '
422
$ curl -o /dev/null -w '%{http_code}' 'localhost:6060/articles?limit=many'
422
$ curl -o /dev/null -w '%{http_code}' localhost:6060/users/login --json '{"user": {"email": "", "password": ""}}'
422
$ curl localhost:6060/go-doudou/openapi.json | grep -o '"4[02][02]"' | sort -u
"422"
$ curl -w ' %{http_code}' localhost:6060/profiles/grace
{"errors":{"profile":["not found"]}} 404
$ curl -w ' %{http_code}' -X PUT localhost:6060/user -H "$ADA" --json "{\"user\": {\"image\": \"$(printf '%03000d' 0)\"}}"
{"errors":{"image":["it is …long…"]}} 422
$ curl localhost:6060/user -H 'Authorization: Token a.b.c'
{"errors":{"token":[…]}}
$ for n in $(seq 200); do echo "url=localhost:6060/articles"; done | curl -K - -H "$ADA" --json '{"article": {"title": "t", "description": "d", "body": "b", "tagList": ["a", "b"]}}' | grep -o slug | wc -l
200
$ for n in 20 200; do curl "localhost:6060/articles?limit=$n" -H "$ADA" -H "x-request-id: list-of-$n-articles" | grep -o slug | wc -l; done
20
200
$ curl localhost:6060/user -H "$ADA" | grep -c "$TOKEN"
1
$ curl -X PUT localhost:6060/user -H "$ADA" --json '{"user": {"password": "another-horse"}}'
{"user":{"username":"ada",…}}
$ curl -o /dev/null -w '%{http_code}' localhost:6060/user -H "$ADA"
401
"#;

/// Starts a relay that accepts every mail. Returns its URL, and the text of each session.
fn relay() -> (String, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("smtp://{}", listener.local_addr().unwrap());
    let (sender, mails) = channel();
    std::thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            let mut session = String::new();
            let mut is_data = false;
            socket.write_all(b"220 ready\r\n").unwrap();
            for line in BufReader::new(&socket).lines().map_while(Result::ok) {
                is_data = line == "DATA" || (is_data && line != ".");
                let answer = match (&*line, is_data) {
                    ("DATA", _) => "354 go on\r\n",
                    (_, true) => "",
                    _ => "250 done\r\n",
                };
                let _ = (&socket).write_all(answer.as_bytes());
                session += &(line + "\n");
            }
            let _ = sender.send(session);
        }
    });
    (url, mails)
}

/// Runs the commands of a session in one shell, and compares their output with what it shows.
fn follow(session: &str, address: &str) {
    let steps =
        session.split("\n$ ").skip(1).map(|step| step.split_once('\n').unwrap_or((step, "")));
    let steps: Vec<_> = steps.filter(|(command, _)| !is_of_project(command)).collect();
    let mut script =
        r#"curl() { command curl -q -sS --max-time 60 --noproxy '*' "$@"; }"#.to_owned();
    for (command, _) in &steps {
        script +=
            &format!("\n{{ {}; }} 2>&1; printf '\\0'", command.replace("localhost:6060", address));
    }
    let output = Command::new("sh").args(["-c", &script]).output().unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    assert_eq!(output.matches('\0').count(), steps.len(), "{output}");
    for ((command, shown), found) in steps.iter().zip(output.split('\0')) {
        let is_right = program::is_as_shown(found.trim_end(), shown.trim_end());
        assert!(is_right, "{command}\n--- shown\n{shown}\n--- found\n{found}");
    }
}

/// Whether a command changes or builds the project. The tests of the command `doudou` run those.
fn is_of_project(command: &str) -> bool {
    !["curl ", "for ", "TOKEN=", "ADA="].iter().any(|start| command.starts_with(start))
}

fn start(database: &str, relay: &str) -> Program {
    let variables = [
        ("DATABASE_URL", database),
        ("DB_SLOW_MS", "0"),
        ("GDD_HOST", "127.0.0.1"),
        ("GDD_MANAGE_ENABLE", "on"),
        ("GDD_PORT", "0"),
        ("MAX_PAGE_SIZE", "200"),
        ("SMTP_URL", relay),
    ];
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "conduit");
    program::start(&mut Command::new(env!("CARGO_BIN_EXE_doudou-conduit")), home, variables)
}

fn check(database: &str) {
    let (relay, mails) = relay();
    let mut conduit = start(database, &relay);
    let shown = pages::blocks().into_iter().filter(|(language, _)| language == "console");
    let shown: String = shown.map(|(_, text)| text).collect();
    follow(&format!("\n{}{MORE}", shown.trim_end()), &conduit.wait_for_address());

    // The pages sign Ada up twice, and the second transaction fails.
    let mail = mails.recv_timeout(WAIT_TIMEOUT).unwrap();
    assert!(mail.contains("RCPT TO:<ada@example.com>") && mail.contains("Hello, ada!"), "{mail}");
    conduit.signal("TERM");
    assert_eq!(conduit.exit_code(), Some(0));
    assert_eq!(mails.try_iter().count(), 0);

    // With `DB_SLOW_MS=0`, each statement is a line with the id of its request.
    let log = conduit.log();
    let statements = [20, 200].map(|n| log.matches(&format!("list-of-{n}-articles")).count());
    // Two of them read the session and its user.
    assert_eq!(statements, [6, 6]);
}

#[test]
fn it_runs_on_sqlite() {
    check("sqlite://conduit.db?mode=rwc");
}

#[tokio::test]
async fn it_runs_on_mysql() {
    needs!(MySql);
    check(&mysql_server::mysql().database("conduit").await.url);
}

#[tokio::test]
async fn it_runs_on_mariadb() {
    needs!(MariaDb);
    check(&mysql_server::mariadb().database("conduit").await.url);
}

#[tokio::test]
async fn it_runs_on_postgres() {
    needs!(Postgres);
    check(&postgres_server::servers()[0].database("conduit").await.url);
}
