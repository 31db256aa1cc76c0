//! The webhooks of the guide, as a customer receives them.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::time::Duration;

use base64::prelude::*;
use bookshop::webhooks::{Customers, WebhooksWorker, publish};
use doudou_rt::{client::Client, db::Db, jobs::TestWorker};
use hmac::{Hmac, KeyInit as _, Mac as _};

/// Checks and answers one request. Returns its id and its event, which is one digit.
fn receive(listener: &TcpListener, status: u16) -> (String, char) {
    let mut stream = BufReader::new(listener.accept().unwrap().0);
    let lines = stream.by_ref().lines().map(Result::unwrap);
    let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
    let event = char::from(stream.fill_buf().unwrap()[0]);
    write!(stream.get_mut(), "HTTP/1.1 {status} -\r\nconnection: close\r\n\r\n").unwrap();
    assert_eq!(head[0], "POST /hook HTTP/1.1");
    let [id, time, signature] = ["webhook-id: ", "webhook-timestamp: ", "webhook-signature: v1,"]
        .map(|start| head.iter().find_map(|line| line.strip_prefix(start)).unwrap());
    let mac = Hmac::<sha2::Sha256>::new_from_slice(b"secret").unwrap();
    let mac = mac.chain_update(format!("{id}.{time}.{event}"));
    mac.verify_slice(&BASE64_STANDARD.decode(signature).unwrap()).unwrap();
    (id.to_owned(), event)
}

#[tokio::test]
async fn events_arrive_signed_and_in_order_after_a_failure() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = Client::new(&format!("http://{}/hook", listener.local_addr().unwrap())).unwrap();
    let customer =
        std::thread::spawn(move || [500, 200, 200].map(|status| receive(&listener, status)));
    let db = Db::test(bookshop::dao::TABLES).await;
    let customers = Customers([(7, (endpoint, b"secret".to_vec()))].into());
    let jobs = TestWorker::new(WebhooksWorker::new(customers), &db).await;
    publish(&db, 7, &1).await.and(publish(&db, 7, &2).await).unwrap();
    assert_eq!(jobs.advance(Duration::from_mins(1)).await.len(), 3);
    let [first, again, second] = customer.join().unwrap();
    assert!(first == again && (first.1, second.1) == ('1', '2'));
}
