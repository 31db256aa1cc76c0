//! The running program, and a gRPC client that can send any bytes.

use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use doudou_test_support::program::{self, Program, WAIT_TIMEOUT};
use http::HeaderMap;
use http_body_util::BodyExt as _;
use prost::Message as _;
use prost_reflect::{DynamicMessage, MethodDescriptor, ServiceDescriptor};
use reqwest::{Client, RequestBuilder};
use serde_json::Value;
use tonic::{Code, Status};

static SERVICE: LazyLock<ServiceDescriptor> = LazyLock::new(|| {
    let mut compiler = protox::Compiler::new(["proto"]).unwrap();
    compiler.open_file("sink/v1/sink.proto").unwrap().descriptor_pool().services().next().unwrap()
});

pub fn method(name: &str) -> MethodDescriptor {
    SERVICE.methods().find(|method| method.name() == name).unwrap()
}

/// Encodes a request from protobuf's JSON form.
pub fn encode(name: &str, json: &str) -> Vec<u8> {
    let mut reader = serde_json::Deserializer::from_str(json);
    DynamicMessage::deserialize(method(name).input(), &mut reader).expect(json).encode_to_vec()
}

pub fn frame(flags: u8, message: &[u8]) -> Vec<u8> {
    [&[flags][..], &(message.len() as u32).to_be_bytes(), message].concat()
}

/// Encodes a field that has a length.
pub fn field(number: u32, content: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    prost::encoding::bytes::encode(number, &content.to_vec(), &mut bytes);
    bytes
}

pub struct Sink {
    pub program: Program,
    pub home: PathBuf,
    pub address: String,
    client: Client,
}

impl Sink {
    pub fn start(variables: &[(&str, &str)]) -> Self {
        let usual = [
            ("GDD_HOST", "127.0.0.1"),
            ("GDD_PORT", "0"),
            ("GDD_MANAGE_ENABLE", "on"),
            ("DATABASE_URL", "sqlite::memory:"),
        ];
        let home = program::home(env!("CARGO_TARGET_TMPDIR"), "rpc-sink");
        let mut command = Command::new(env!("CARGO_BIN_EXE_rpc-sink"));
        let mut program = program::start(&mut command, home.clone(), [&usual, variables].concat());
        let client = Client::builder().no_proxy().http2_prior_knowledge().timeout(WAIT_TIMEOUT);
        Self { address: program.wait_for_address(), program, home, client: client.build().unwrap() }
    }

    pub fn http(&self, verb: &str, path: &str) -> RequestBuilder {
        self.client.request(verb.parse().unwrap(), format!("http://{}{path}", self.address))
    }

    pub async fn page(&self, path: &str) -> String {
        self.http("GET", path).send().await.unwrap().text().await.unwrap()
    }

    pub fn at(&self, path: &str, message: &[u8]) -> RequestBuilder {
        let request = self.http("POST", path).header("content-type", "application/grpc");
        request.header("te", "trailers").body(frame(0, message))
    }

    pub fn raw(&self, name: &str, message: &[u8]) -> RequestBuilder {
        self.at(&format!("/sink.v1.SinkService/{name}"), message)
    }

    pub fn rpc(&self, name: &str, json: &str) -> RequestBuilder {
        self.raw(name, &encode(name, json))
    }
}

#[derive(Debug)]
pub struct Answer {
    name: String,
    pub status: Status,
    /// The headers and the trailers.
    pub metadata: HeaderMap,
    pub frames: Vec<u8>,
}

impl Answer {
    /// Returns the only message of a successful call.
    #[track_caller]
    pub fn message(&self) -> DynamicMessage {
        assert_eq!(self.status.code(), Code::Ok, "{}", self.status);
        assert_eq!(self.frames, frame(0, &self.frames[5..]));
        DynamicMessage::decode(method(&self.name).output(), &self.frames[5..]).unwrap()
    }

    /// Returns the field `result` in protobuf's JSON form.
    #[track_caller]
    pub fn result(&self) -> Value {
        serde_json::to_value(self.message()).unwrap()["result"].take()
    }

    #[track_caller]
    pub fn is(self, code: Code) -> Self {
        assert_eq!(self.status.code(), code, "{}: {}", self.name, self.status);
        self
    }
}

pub trait Call {
    async fn call(self) -> Answer;
}

impl Call for RequestBuilder {
    async fn call(self) -> Answer {
        let response = self.send().await.unwrap();
        let name = response.url().path().rsplit('/').next().unwrap().to_owned();
        assert_eq!(response.status(), 200, "{name}");
        let mut metadata = response.headers().clone();
        let body = reqwest::Body::from(response).collect().await.unwrap();
        metadata.extend(body.trailers().cloned().unwrap_or_default());
        let status = Status::from_header_map(&metadata).unwrap();
        Answer { name, status, metadata, frames: body.to_bytes().into() }
    }
}
