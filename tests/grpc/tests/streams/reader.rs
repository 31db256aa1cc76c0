//! Reads a stream over any protocol as the same steps.

use doudou_test_support::program::WAIT_TIMEOUT;
use http::HeaderMap;
use http_body_util::BodyExt as _;
use prost::Message;
use reqwest::Client;
use serde_json::Value;
use tonic::Code;

use crate::sink::frame;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Sse,
    Grpc,
    GrpcWeb,
    Connect,
    ConnectJson,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// A value with its id.
    Event(String, String),
    /// A position, which is empty in a comment of SSE.
    Heartbeat(String),
    End(Code),
    /// The response ended without a status.
    Cut,
}

#[derive(Message)]
struct Response {
    #[prost(string, tag = "1")]
    result: String,
    #[prost(string, tag = "2")]
    event_id: String,
    #[prost(bool, tag = "3")]
    heartbeat: bool,
}

impl From<Response> for Step {
    fn from(Response { result, event_id, heartbeat }: Response) -> Self {
        if heartbeat { Self::Heartbeat(event_id) } else { Self::Event(result, event_id) }
    }
}

pub struct Reader {
    protocol: Protocol,
    pub headers: HeaderMap,
    status: u16,
    body: reqwest::Body,
    received: Vec<u8>,
}

/// Returns the code of an HTTP status, or of a name in Connect.
fn code(name: &str) -> Code {
    match name {
        "400" | "invalid_argument" => Code::InvalidArgument,
        "403" | "permission_denied" => Code::PermissionDenied,
        "410" | "failed_precondition" => Code::FailedPrecondition,
        "503" | "unavailable" => Code::Unavailable,
        other => panic!("{other}"),
    }
}

fn status(metadata: &HeaderMap) -> Option<Step> {
    Some(Step::End(Code::from_bytes(metadata.get("grpc-status")?.as_bytes())))
}

impl Reader {
    pub async fn open(
        address: &str,
        protocol: Protocol,
        name: &str,
        headers: &[(&str, &str)],
    ) -> Self {
        let client = Client::builder().no_proxy().timeout(WAIT_TIMEOUT);
        let client =
            if protocol == Protocol::Grpc { client.http2_prior_knowledge() } else { client };
        let client = client.build().unwrap();
        let call = |media_type: &str, message: &[u8]| {
            let request = client.post(format!("http://{address}/feed.v1.FeedService/{name}"));
            request.header("content-type", media_type).body(frame(0, message))
        };
        let mut request = match protocol {
            Protocol::Sse => client.get(format!("http://{address}/{name}")),
            Protocol::Grpc => call("application/grpc", b"").header("te", "trailers"),
            Protocol::GrpcWeb => call("application/grpc-web+proto", b""),
            Protocol::Connect => call("application/connect+proto", b""),
            Protocol::ConnectJson => call("application/connect+json", b"{}"),
        };
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let response = request.bearer_auth("any").send().await.unwrap();
        let headers = response.headers().clone();
        let status = response.status().as_u16();
        Self { protocol, headers, status, body: response.into(), received: Vec::new() }
    }

    pub async fn step(&mut self) -> Step {
        if self.status != 200 {
            return Step::End(code(&self.status.to_string()));
        }
        loop {
            let step = if self.protocol == Protocol::Sse { self.event() } else { self.envelope() };
            if let Some(step) = step {
                return step;
            }
            let Some(Ok(frame)) = self.body.frame().await else {
                return status(&self.headers).unwrap_or(Step::Cut);
            };
            match frame.into_data() {
                Ok(data) => self.received.extend(data),
                Err(trailers) => return status(trailers.trailers_ref().unwrap()).unwrap(),
            }
        }
    }

    /// Returns the next step that is no heartbeat.
    pub async fn news(&mut self) -> Step {
        loop {
            match self.step().await {
                Step::Heartbeat(_) => {}
                step => return step,
            }
        }
    }

    fn event(&mut self) -> Option<Step> {
        let end = self.received.windows(2).position(|pair| pair == b"\n\n")?;
        let text = String::from_utf8(self.received.drain(..end + 2).collect()).unwrap();
        let field = |name| text.lines().find_map(|line| line.strip_prefix(name));
        let id = field("id: ").unwrap_or_default().to_owned();
        Some(match field("data: ").map(|data| data.parse().unwrap()) {
            Some(Value::String(value)) => Step::Event(value, id),
            Some(problem) => Step::End(code(&problem["status"].to_string())),
            None => Step::Heartbeat(id),
        })
    }

    fn envelope(&mut self) -> Option<Step> {
        let [flags, length @ ..] = *self.received.first_chunk::<5>()?;
        let end = 5 + u32::from_be_bytes(length) as usize;
        let message = self.received.get(5..end)?.to_vec();
        self.received.drain(..end);
        let json = || serde_json::from_slice::<Value>(&message).unwrap();
        Some(match flags {
            0 if self.protocol == Protocol::ConnectJson => {
                let text = |key: &str| json()[key].as_str().unwrap_or_default().to_owned();
                let heartbeat = json()["heartbeat"] == true;
                Response { result: text("result"), event_id: text("eventId"), heartbeat }.into()
            }
            0 => Response::decode(&*message).unwrap().into(),
            2 => Step::End(json()["error"]["code"].as_str().map_or(Code::Ok, code)),
            _ => {
                let mut lines = str::from_utf8(&message).unwrap().lines();
                let number = lines.find_map(|line| line.strip_prefix("grpc-status:")).unwrap();
                Step::End(Code::from_bytes(number.trim().as_bytes()))
            }
        })
    }
}
