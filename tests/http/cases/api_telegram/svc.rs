//! Part of a chat API with the wire format of Telegram's Bot API.

use doudou_rt::{Problem, Result, Upload};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[errors(Failure)]
pub trait Bot {
    #[get("/bot{token}/getChatMemberCount")]
    async fn count_members(
        &self,
        token: String,
        #[query("chat_id")] chat: ChatId,
    ) -> Result<Success<u32>>;

    #[post("/bot{token}/sendMessage")]
    async fn send_message(
        &self,
        token: String,
        message: NewMessage,
    ) -> Result<Success<Message>, BotError>;

    #[post("/bot{token}/setChatPhoto")]
    async fn set_photo(
        &self,
        token: String,
        #[form("chat_id")] chat: String,
        photo: Upload,
    ) -> Result<Success<bool>>;

    #[get("/file/bot{token}/{*path}")]
    async fn download(&self, token: String, path: String) -> Result<doudou_rt::Download>;
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ChatId {
    Id(i64),
    Username(String),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct NewMessage {
    pub chat_id: ChatId,
    pub text: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct Message {
    pub message_id: i64,
    pub text: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Success<T> {
    pub ok: bool,
    pub result: T,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum BotError {
    #[error("retry after {seconds}")]
    #[status(429)]
    Flood { seconds: u32 },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct Failure {
    pub ok: bool,
    pub error_code: u16,
    pub description: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parameters: Option<ResponseParameters>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct ResponseParameters {
    pub retry_after: u32,
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        let detail = problem.detail.as_ref().map(|detail| format!(": {detail}"));
        Self {
            ok: false,
            error_code: problem.status.as_u16(),
            description: format!("{}{}", problem.title, detail.unwrap_or_default()),
            parameters: problem
                .get("seconds")
                .map(|retry_after| ResponseParameters { retry_after }),
        }
    }
}
