//! Part of a chat API with the wire format of Discord.

use doudou_rt::{Maybe, Problem, Result, Schema, Upload};
use serde::{Deserialize, Serialize};
use serde_repr::{Deserialize_repr, Serialize_repr};

#[doudou_rt::service]
#[security(bearer(prefix = "Bot"))]
#[errors(Failure)]
pub trait Chat {
    #[patch("/channels/{channel_id}")]
    async fn modify_channel(
        &self,
        #[path("channel_id")] id: Snowflake,
        #[header] x_audit_log_reason: Option<String>,
        change: ChannelChange,
    ) -> Result<Channel, ChatError>;

    #[post("/channels/{channel_id}/messages")]
    async fn create_message(
        &self,
        #[path("channel_id")] id: Snowflake,
        #[form("payload_json")] message: Message,
        #[form("files[0]")] file: Option<Upload>,
    ) -> Result<Message, ChatError>;

    #[get("/channels/{channel_id}/messages/{message_id}/reactions/{emoji}")]
    async fn reactions(
        &self,
        #[path("channel_id")] channel: Snowflake,
        #[path("message_id")] message: Snowflake,
        emoji: String,
        r#type: Option<ReactionType>,
    ) -> Result<Vec<User>, ChatError>;
}

/// A 64-bit id, sent as a string.
#[derive(Debug, PartialEq, Schema)]
#[schema(type = "string", pattern = "^(0|[1-9][0-9]*)$")]
pub struct Snowflake(pub u64);

impl Serialize for Snowflake {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Snowflake {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map(Self).map_err(serde::de::Error::custom)
    }
}

#[derive(Debug, Serialize, Deserialize, Schema)]
pub struct Channel {
    pub id: Snowflake,
    pub r#type: ChannelType,
    #[schema(required)]
    pub topic: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, Schema)]
pub struct ChannelChange {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub r#type: Option<ChannelType>,
    /// `null` removes the topic.
    #[serde(default, skip_serializing_if = "Maybe::is_absent")]
    pub topic: Maybe<String>,
}

#[derive(Debug, Serialize_repr, Deserialize_repr)]
#[repr(u8)]
pub enum ChannelType {
    Text = 0,
    Voice = 2,
    /// A channel that other servers can follow.
    Announcement = 5,
}

#[derive(Debug, Serialize_repr, Deserialize_repr)]
#[repr(u8)]
pub enum ReactionType {
    Normal,
    Burst,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct User {
    pub id: Snowflake,
    pub username: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Message {
    pub flags: u32,
    pub components: Vec<Component>,
}

/// A part of a message, selected by the number in `type`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Component {
    Separator { r#type: SeparatorType },
    Text { r#type: TextType, content: String },
}

#[derive(Debug, Serialize_repr, Deserialize_repr)]
#[repr(u8)]
pub enum SeparatorType {
    Separator = 14,
}

#[derive(Debug, Serialize_repr, Deserialize_repr)]
#[repr(u8)]
pub enum TextType {
    TextDisplay = 10,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum ChatError {
    #[error("the rate limit is exceeded")]
    #[status(429)]
    Limited {
        #[header]
        retry_after: u32,
        #[body]
        limit: RateLimit,
    },
    #[error("the request failed")]
    #[status("4XX")]
    Failed {
        #[status]
        status: u16,
        #[body]
        failure: Failure,
    },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct RateLimit {
    pub message: String,
    /// The time to wait, in seconds.
    pub retry_after: f64,
    pub global: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Failure {
    pub message: String,
    pub code: u32,
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        match problem.status.as_u16() {
            400 => Self { message: "Invalid Form Body".to_owned(), code: 50035 },
            status => Self { message: format!("{status}: {}", problem.title), code: 0 },
        }
    }
}
