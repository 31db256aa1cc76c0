//! The wire format of Discord: numeric enums and tags, ids as strings, and `null` in a PATCH.

use doudou_http_tests::cases::api_discord::api::{ChatClient, ChatServer, OPENAPI};
use doudou_http_tests::cases::api_discord::svc::{
    Channel, ChannelChange, ChannelType, Chat, ChatError, Component, Failure, Message, RateLimit,
    ReactionType, Snowflake, TextType, User,
};
use doudou_rt::{Authenticate, Caller, Credentials, Maybe, Result, Upload};

use super::{Raw, declared, with_json};
use crate::agreement::Running;

struct Guild;

impl Chat for Guild {
    async fn modify_channel(
        &self,
        id: Snowflake,
        _: Option<String>,
        change: ChannelChange,
    ) -> Result<Channel, ChatError> {
        if id.0 == 0 {
            let failure = Failure { message: "Unknown Channel".into(), code: 10003 };
            return Err(ChatError::Failed { status: 404, failure });
        }
        let mut topic = Some("old".to_owned());
        change.topic.apply_to(&mut topic);
        Ok(Channel { id, r#type: change.r#type.unwrap_or(ChannelType::Text), topic })
    }

    async fn create_message(
        &self,
        _: Snowflake,
        message: Message,
        file: Option<Upload>,
    ) -> Result<Message, ChatError> {
        assert_eq!(file.unwrap().file_name(), Some("a.txt"));
        Ok(message)
    }

    async fn reactions(
        &self,
        _: Snowflake,
        id: Snowflake,
        emoji: String,
        kind: Option<ReactionType>,
    ) -> Result<Vec<User>, ChatError> {
        if let Some(ReactionType::Burst) = kind {
            return Ok(vec![User { id, username: emoji }]);
        }
        let limit = RateLimit { message: "Slow down.".into(), retry_after: 64.5, global: false };
        Err(ChatError::Limited { retry_after: 65, limit })
    }
}

impl Authenticate for Guild {
    type Principal = ();

    async fn authenticate(&self, credentials: Credentials<'_>, _: &Caller<'_>) -> Result<()> {
        assert!(matches!(credentials, Credentials::Bearer("token")));
        Ok(())
    }
}

const INVALID: &str = r#"{"message":"Invalid Form Body","code":50035}"#;
const MESSAGE: &str = r#"{"flags":32768,"components":[{"type":10,"content":"a"},{"type":14}]}"#;

#[tokio::test]
async fn the_wire() {
    let server = Running::start(ChatServer::new(Guild, Guild)).await;
    let patch = |id: u8, json| {
        (
            with_json(server.raw("PATCH", &format!("/channels/{id}")), json),
            "patch /channels/{channel_id}",
        )
    };
    let post = |json: &str| {
        let head = "--b\r\ncontent-disposition: form-data; name=";
        let file = format!("{head}\"files[0]\"; filename=\"a.txt\"\r\n\r\na\r\n");
        let request = server
            .raw("POST", "/channels/1/messages")
            .header("content-type", "multipart/form-data; boundary=b")
            .body(format!("{head}\"payload_json\"\r\n\r\n{json}\r\n{file}--b--\r\n"));
        (request, "post /channels/{channel_id}/messages")
    };
    let get = |kind: &str| {
        let path = format!("/channels/1/messages/2/reactions/%F0%9F%94%A5?type={kind}");
        (
            server.raw("GET", &path),
            "get /channels/{channel_id}/messages/{message_id}/reactions/{emoji}",
        )
    };
    for ((request, operation), status, body) in [
        (patch(1, r#"{"type":5}"#), 200, r#"{"id":"1","type":5,"topic":"old"}"#),
        (patch(1, r#"{"topic":null}"#), 200, r#"{"id":"1","type":0,"topic":null}"#),
        (patch(1, r#"{"topic":"new"}"#), 200, r#"{"id":"1","type":0,"topic":"new"}"#),
        (patch(1, r#"{"type":null}"#), 400, INVALID),
        (patch(1, r#"{"type":1}"#), 400, INVALID),
        (patch(0, "{}"), 404, r#"{"message":"Unknown Channel","code":10003}"#),
        (post(MESSAGE), 200, MESSAGE),
        (post(&MESSAGE.replace("14", "15")), 400, INVALID),
        (get("1"), 200, r#"[{"id":"2","username":"🔥"}]"#),
        (get("Burst"), 400, INVALID),
        (get("0"), 429, r#"{"message":"Slow down.","retry_after":64.5,"global":false}"#),
    ] {
        let response = Raw::of(request.header("authorization", "Bot token")).await;
        assert_eq!(
            response.documented(OPENAPI, operation).line(),
            format!("{status} application/json {body}")
        );
    }
    assert_eq!(Raw::of(get("1").0).await.body, r#"{"message":"401: Unauthorized","code":0}"#);
}

#[tokio::test]
async fn the_client() {
    let server = ChatServer::new(Guild, Guild);
    let client = ChatClient::from(doudou_rt::testing::client(server)).with_bot("token");
    let modify = |id, topic| {
        client.modify_channel(Snowflake(id), None, ChannelChange { r#type: None, topic })
    };
    assert_eq!(modify(u64::MAX, Maybe::Absent).await.unwrap().topic.unwrap(), "old");
    assert_eq!(modify(1, Maybe::Null).await.unwrap().topic, None);
    let error = declared(modify(0, Maybe::Null).await.unwrap_err());
    assert!(matches!(error, ChatError::Failed { status: 404, failure } if failure.code == 10003));

    let components = vec![Component::Text { r#type: TextType::TextDisplay, content: "a".into() }];
    let file = Some(Upload::new("a.txt", "text/plain", "a"));
    let message = client.create_message(Snowflake(1), Message { flags: 0, components }, file).await;
    assert!(matches!(message.unwrap().components[..], [Component::Text { .. }]));

    let reactions = |kind| client.reactions(Snowflake(1), Snowflake(2), "🔥".into(), kind);
    assert_eq!(reactions(Some(ReactionType::Burst)).await.unwrap()[0].id, Snowflake(2));
    let error = declared(reactions(None).await.unwrap_err());
    assert!(matches!(error, ChatError::Limited { retry_after: 65, .. }));
}

#[tokio::test]
async fn a_missing_route_is_no_variant_although_it_has_the_same_body() {
    let server = Running::start(ChatServer::new(Guild, Guild)).await;
    let misplaced = ChatClient::new(&format!("{}/nowhere", server.url())).unwrap();
    let error = misplaced.reactions(Snowflake(1), Snowflake(2), "a".into(), None).await;
    let Err(doudou_rt::client::ClientError::Problem(problem)) = error else { panic!("{error:?}") };
    assert_eq!(problem.status, 404);
}
