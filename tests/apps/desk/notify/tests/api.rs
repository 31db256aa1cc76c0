//! The rules of sending. The mail relay and the receiver are listeners of the test.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_rt::jobs::TestWorker;
use doudou_rt::{Jwt, Settings, db::Db, testing};
use notify::api::{NotifyClient, NotifyServer};
use notify::svc::Notice;
use notify::{App, Options, SendingWorker, dao, signature};
use tickets_client::{auth::Me, domain::Role};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

const SECRET: &str = "sixteen-characters";
type Received = Arc<Mutex<Vec<String>>>;

async fn listen() -> (TcpListener, u16, Received) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port, Received::default())
}

/// Accepts every mail.
async fn relay() -> (u16, Received) {
    let (listener, port, mails) = listen().await;
    let received = mails.clone();
    tokio::spawn(async move {
        while let Ok((mut socket, _)) = listener.accept().await {
            let (reader, mut writer) = socket.split();
            let mut lines = BufReader::new(reader).lines();
            let mut mail = None::<String>;
            writer.write_all(b"220 sink\r\n").await.unwrap();
            while let Ok(Some(line)) = lines.next_line().await {
                let answer = match (&mut mail, &*line) {
                    (Some(_), ".") => {
                        mails.lock().unwrap().extend(mail.take());
                        "250 ok\r\n"
                    }
                    (Some(text), _) => {
                        *text += &format!("{line}\n");
                        ""
                    }
                    (None, "DATA") => {
                        mail = Some(String::new());
                        "354 go on\r\n"
                    }
                    _ => "250 ok\r\n",
                };
                let _ = writer.write_all(answer.as_bytes()).await;
            }
        }
    });
    (port, received)
}

/// Answers one request with each of the statuses.
async fn receiver(statuses: &'static [u16]) -> (String, Received) {
    let (listener, port, requests) = listen().await;
    let received = requests.clone();
    tokio::spawn(async move {
        for status in statuses {
            let (mut socket, _) = listener.accept().await.unwrap();
            let mut request = Vec::new();
            while !request.ends_with(b"}") && socket.read_buf(&mut request).await.unwrap() > 0 {}
            requests.lock().unwrap().push(String::from_utf8(request).unwrap());
            let response =
                format!("HTTP/1.1 {status} X\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
            socket.write_all(response.as_bytes()).await.unwrap();
        }
        // Keeps the port.
        std::future::pending::<()>().await;
    });
    (format!("http://127.0.0.1:{port}"), received)
}

async fn app(smtp_port: u16, origin: &str) -> App {
    let relay = format!("smtp://127.0.0.1:{smtp_port}");
    let settings = Options::from_values([("SMTP_URL", &*relay), ("WEBHOOK_ORIGINS", origin)]);
    App { db: Db::test(dao::TABLES).await, settings: settings.unwrap() }
}

fn member(app: &App, org: u64, role: Role) -> NotifyClient {
    testing::signed_in(NotifyServer::new(app.clone(), Jwt::test()), &Me { org, id: 1, role }).into()
}

fn service(app: &App, name: &str) -> NotifyClient {
    testing::as_service(name, testing::client(NotifyServer::new(app.clone(), Jwt::test()))).into()
}

fn notice(org: u64, mail_to: &[&str]) -> Notice {
    let mail_to = mail_to.iter().map(ToString::to_string).collect();
    Notice {
        org,
        ticket: 7,
        what: "opened".into(),
        subject: "Printer".into(),
        text: "It burns.".into(),
        mail_to,
    }
}

#[tokio::test]
async fn a_repeated_notice_sends_one_mail() {
    let (port, mails) = relay().await;
    let app = app(port, "").await;
    let jobs = TestWorker::new(SendingWorker::new(app.clone()), &app.db).await;
    assert_eq!(
        member(&app, 1, Role::Owner)
            .post_notice(notice(1, &[]))
            .await
            .unwrap_err()
            .status()
            .unwrap(),
        401
    );
    for _ in 0..2 {
        service(&app, "tickets")
            .post_notice(notice(1, &["al@example.com"]))
            .idempotency_key("one")
            .await
            .unwrap();
    }
    jobs.run_due().await;

    assert!(member(&app, 1, Role::Owner).list_deliveries().await.unwrap()[0].sent_at.is_some());
    assert!(member(&app, 2, Role::Owner).list_deliveries().await.unwrap().is_empty());
    let mails = mails.lock().unwrap();
    assert!(mails.len() == 1 && mails[0].contains("Subject: [#7] Printer"), "{mails:?}");
}

#[tokio::test]
async fn a_webhook_is_signed_retried_and_only_for_its_organisation() {
    let (port, _) = relay().await;
    let (origin, requests) = receiver(&[503, 204]).await;
    let app = app(port, &origin).await;
    let jobs = TestWorker::new(SendingWorker::new(app.clone()), &app.db).await;
    let id = member(&app, 1, Role::Owner)
        .add_webhook(format!("{origin}/hook"), SECRET.into())
        .await
        .unwrap();
    assert_eq!(
        member(&app, 2, Role::Owner).remove_webhook(id).await.unwrap_err().status().unwrap(),
        404
    );
    assert_eq!(
        member(&app, 1, Role::Agent).remove_webhook(id).await.unwrap_err().status().unwrap(),
        403
    );
    let unlisted = member(&app, 1, Role::Owner)
        .add_webhook(format!("http://127.0.0.1:{port}/"), SECRET.into())
        .await;
    assert_eq!(unlisted.unwrap_err().status().unwrap(), 422);

    service(&app, "tickets").post_notice(notice(2, &[])).await.unwrap();
    service(&app, "tickets").post_notice(notice(1, &[])).await.unwrap();
    assert_eq!(jobs.advance(Duration::from_secs(60)).await.len(), 2);
    let requests = requests.lock().unwrap();
    let (head, body) = requests[1].split_once("\r\n\r\n").unwrap();
    assert!(
        requests[0].ends_with(body) && head.contains(&signature(SECRET, body).unwrap()),
        "{requests:?}"
    );
}
