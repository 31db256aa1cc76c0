//! The wire format of Telegram: a token inside a path segment, and `ok` in every response.

use doudou_http_tests::cases::api_telegram::api::{BotClient, BotServer, OPENAPI};
use doudou_http_tests::cases::api_telegram::svc::{
    Bot, BotError, ChatId, Message, NewMessage, Success,
};
use doudou_rt::{Download, Result, Upload};

use super::{Raw, declared, with_json};
use crate::agreement::Running;

const TOKEN: &str = "12:s3cret";

struct Chats;

fn success<T>(token: &str, result: T) -> Success<T> {
    assert_eq!(token, TOKEN);
    Success { ok: true, result }
}

impl Bot for Chats {
    async fn count_members(&self, token: String, chat: ChatId) -> Result<Success<u32>> {
        Ok(success(&token, if matches!(chat, ChatId::Id(-7)) { 2 } else { 9 }))
    }

    async fn send_message(
        &self,
        token: String,
        new: NewMessage,
    ) -> Result<Success<Message>, BotError> {
        match new.chat_id {
            ChatId::Id(_) => Ok(success(&token, Message { message_id: 1, text: new.text })),
            ChatId::Username(_) => Err(BotError::Flood { seconds: 5 }),
        }
    }

    async fn set_photo(&self, token: String, chat: String, _: Upload) -> Result<Success<bool>> {
        Ok(success(&token, chat == "@news"))
    }

    async fn download(&self, token: String, path: String) -> Result<Download> {
        Ok(Download::new(format!("{token} {path}")))
    }
}

#[tokio::test]
async fn the_wire_and_the_client() {
    let server = Running::start(BotServer::new(Chats)).await;
    let sent = r#"{"ok":true,"result":{"message_id":1,"text":"a"}}"#;
    let flood = r#"{"ok":false,"error_code":429,"description":"Too Many Requests: retry after 5","parameters":{"retry_after":5}}"#;
    for (method, target, body, status, expected) in [
        ("GET", "getChatMemberCount?chat_id=-7", "", 200, r#"{"ok":true,"result":2}"#),
        ("GET", "getChatMemberCount?chat_id=@news", "", 200, r#"{"ok":true,"result":9}"#),
        ("POST", "sendMessage", r#"{"chat_id":1,"text":"a"}"#, 200, sent),
        ("POST", "sendMessage", r#"{"chat_id":"@news","text":"a"}"#, 429, flood),
    ] {
        let raw = Raw::of(with_json(server.raw(method, &format!("/bot{TOKEN}/{target}")), body));
        let name = target.split('?').next().unwrap();
        let operation = format!("{} /bot{{token}}/{name}", method.to_lowercase());
        let line = raw.await.documented(OPENAPI, &operation).line();
        assert_eq!(line, format!("{status} application/json {expected}"));
    }

    let client = BotClient::new(&server.url()).unwrap();
    assert_eq!(client.count_members(TOKEN.into(), ChatId::Id(-7)).await.unwrap().result, 2);
    let message = NewMessage { chat_id: ChatId::Username("@news".into()), text: "a".into() };
    let error = declared(client.send_message(TOKEN.into(), message).await.unwrap_err());
    assert_eq!(error.body.parameters.unwrap().retry_after, 5);
    let photo = Upload::new("a.png", "image/png", "a");
    assert!(client.set_photo(TOKEN.into(), "@news".into(), photo).await.unwrap().result);
    let file = client.download(TOKEN.into(), "photos/1.jpg".into()).await.unwrap();
    assert_eq!(file.bytes().await.unwrap(), format!("{TOKEN} photos/1.jpg"));
}

#[tokio::test]
async fn a_connection_error_hides_the_token() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = BotClient::new(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
    tokio::spawn(async move { while listener.accept().await.is_ok() {} });
    let error = client.count_members(TOKEN.into(), ChatId::Id(1)).await.unwrap_err();
    let text = format!("{error} {error:?}");
    assert!(text.contains("/***") && !text.contains("s3cret"), "{text}");
}
