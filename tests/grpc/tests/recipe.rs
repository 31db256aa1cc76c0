//! The guide's recipe in `src/chat.rs`: tonic on the same port, and as a client.

use futures_util::stream;
use tokio::sync::mpsc;

use crate::sink::{Call as _, Sink};
use chat::{Line, chat_client::ChatClient};

#[allow(unused_qualifications, clippy::pedantic, clippy::nursery, reason = "tonic's code")]
mod chat {
    tonic::include_proto!("chat");
}

#[tokio::test]
async fn a_two_way_stream_shares_the_port() {
    let sink = Sink::start(&[("CHAT", "on")]);
    let mut client = ChatClient::connect(format!("http://{}", sink.address)).await.unwrap();
    let (sender, mut lines) = mpsc::channel(1);
    let lines = stream::poll_fn(move |context| lines.poll_recv(context));
    let mut answers = client.talk(lines).await.unwrap().into_inner();
    for text in ["one", "two"] {
        sender.send(Line { text: text.into() }).await.unwrap();
        assert_eq!(answers.message().await.unwrap().unwrap().text, text.to_uppercase());
        assert_eq!(sink.rpc("Text", r#"{"text":"ours"}"#).call().await.result(), "ours");
    }
    drop(sender);
    assert_eq!(answers.message().await.unwrap(), None);
    sink.at("/chat.Chat/Talk", &[]).call().await.is(tonic::Code::Ok);
}

#[tokio::test]
async fn a_pause_of_the_caller_counts_against_the_read_timeout() {
    let sink = Sink::start(&[("CHAT", "on"), ("GDD_READ_TIMEOUT", "3s")]);
    let mut client = ChatClient::connect(format!("http://{}", sink.address)).await.unwrap();
    let mut answers = client.talk(stream::pending()).await.unwrap().into_inner();
    tokio::time::timeout(doudou_test_support::program::WAIT_TIMEOUT, answers.message())
        .await
        .unwrap()
        .unwrap_err();
}

#[tokio::test]
async fn a_method_calls_another_service() {
    let other = Sink::start(&[("CHAT", "on")]);
    let sink = Sink::start(&[]);
    let (_, port) = other.address.split_once(':').unwrap();
    let request = sink.rpc("Ask", &format!(r#"{{"port":{port},"text":"hello"}}"#));
    assert_eq!(request.call().await.result(), "HELLO");
}

#[test]
fn the_guide_shows_these_files() {
    let read = |path| std::fs::read_to_string(path).unwrap();
    for file in ["chat.proto", "src/chat.rs"] {
        assert!(read("../../docs/guides/grpc.md").contains(&read(file)), "{file}");
    }
}
