//! Calls one service in this process over every protocol.

mod memory;
pub mod svc;
mod values;

use std::io::Write as _;
use std::sync::LazyLock;

use doudou_rt::server::Stack;
use doudou_rt::{Authenticate, Caller, Config, Credentials, Error, Result, Server};
use flate2::{Compression, write::GzEncoder};
use http_body_util::BodyExt as _;
use prost::Message as _;
use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor, ServiceDescriptor};
use reqwest::{Client, RequestBuilder};
use serde_json::Value;

use crate::sink::frame;

doudou_rt::include_service!(mod api, "mirror");

static SERVICE: LazyLock<ServiceDescriptor> = LazyLock::new(|| {
    let mut compiler = protox::Compiler::new(["tests/mirror/proto"]).unwrap();
    compiler
        .open_file("mirror/v1/mirror.proto")
        .unwrap()
        .descriptor_pool()
        .services()
        .next()
        .unwrap()
});

fn method(name: &str) -> MethodDescriptor {
    SERVICE.methods().find(|method| method.name().eq_ignore_ascii_case(name)).unwrap()
}

/// Reads protobuf's JSON form with prost-reflect.
fn parse(message: MessageDescriptor, json: &[u8]) -> DynamicMessage {
    let read =
        DynamicMessage::deserialize(message, &mut serde_json::Deserializer::from_slice(json));
    read.unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(json)))
}

/// Accepts any token as the name of a role.
struct Roles;

impl Authenticate for Roles {
    type Principal = String;

    async fn authenticate(&self, credentials: Credentials<'_>, _: &Caller<'_>) -> Result<String> {
        match credentials {
            Credentials::Bearer(role) => Ok(role.to_owned()),
            _ => Err(Error::unauthorized("send a token")),
        }
    }

    fn has_role(&self, own: &String, role: &str) -> bool {
        own == role
    }
}

fn mirror() -> api::MirrorServer<svc::App, Roles> {
    api::MirrorServer::new(svc::App, Roles)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Grpc,
    GrpcWeb,
    Connect,
    ConnectJson,
}

const PROTOCOLS: [Protocol; 4] =
    [Protocol::Grpc, Protocol::GrpcWeb, Protocol::Connect, Protocol::ConnectJson];

/// A request message in the format of a protocol.
struct Call {
    name: &'static str,
    protocol: Protocol,
    message: Vec<u8>,
    is_compressed: bool,
}

impl Call {
    /// Encodes a request from protobuf's JSON form.
    fn new(name: &'static str, protocol: Protocol, json: &str) -> Self {
        let message = match protocol {
            Protocol::ConnectJson => json.into(),
            _ => parse(method(name).input(), json.as_bytes()).encode_to_vec(),
        };
        Self::raw(name, protocol, message)
    }

    fn raw(name: &'static str, protocol: Protocol, message: Vec<u8>) -> Self {
        Self { name, protocol, message, is_compressed: false }
    }

    fn compressed(self) -> Self {
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(&self.message).unwrap();
        Self { message: gzip.finish().unwrap(), is_compressed: true, ..self }
    }

    /// Returns the response in protobuf's JSON form, or the status in Connect's spelling and its message.
    async fn send(&self, site: &Site, header: (&str, &str)) -> Result<Value, String> {
        let framed = || frame(self.is_compressed.into(), &self.message);
        let (media_type, encoding, body) = match self.protocol {
            Protocol::Grpc => ("grpc", "grpc-encoding", framed()),
            Protocol::GrpcWeb => ("grpc-web+proto", "grpc-encoding", framed()),
            Protocol::Connect => ("proto", "content-encoding", self.message.clone()),
            Protocol::ConnectJson => ("json", "content-encoding", self.message.clone()),
        };
        let method = method(self.name);
        let request = site.http("POST", &format!("/mirror.v1.MirrorService/{}", method.name()));
        let request = request.header("content-type", format!("application/{media_type}"));
        let request =
            request.header(encoding, if self.is_compressed { "gzip" } else { "identity" });
        let response = request.header(header.0, header.1).body(body).send().await.unwrap();
        if let Some(status) = tonic::Status::from_header_map(response.headers()) {
            let code = connect_code(status.code());
            return Err(format!("{code}: {}", status.message()));
        }
        let is_success = response.status() == 200;
        let body = reqwest::Body::from(response).collect().await.unwrap().to_bytes();
        if !is_success {
            let error: Value = serde_json::from_slice(&body).unwrap();
            return Err(format!("{}: {}", error["code"].as_str().unwrap(), error["message"]));
        }
        if self.protocol == Protocol::GrpcWeb && body[0] == 0x80 {
            let lines = str::from_utf8(&body[5..]).unwrap().lines();
            let trailers = lines.filter_map(|line| line.split_once(": "));
            let trailers =
                trailers.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
            let status = tonic::Status::from_header_map(&trailers.collect()).unwrap();
            return Err(format!("{}: {}", connect_code(status.code()), status.message()));
        }
        let message = match self.protocol {
            Protocol::ConnectJson => parse(method.output(), &body),
            Protocol::Connect => DynamicMessage::decode(method.output(), body).unwrap(),
            _ => {
                let length = u32::from_be_bytes(body[1..5].try_into().unwrap()) as usize;
                assert_eq!(body[0], 0, "{body:?}");
                DynamicMessage::decode(method.output(), &body[5..][..length]).unwrap()
            }
        };
        Ok(serde_json::to_value(message).unwrap())
    }
}

fn connect_code(code: tonic::Code) -> String {
    let spell = |letter: char| {
        if letter.is_uppercase() { format!("_{}", letter.to_lowercase()) } else { letter.into() }
    };
    format!("{code:?}").chars().map(spell).collect::<String>().split_off(1)
}

/// A server that runs on the runtime that started it, and ends with it.
#[derive(Clone)]
struct Site {
    url: String,
    client: Client,
}

impl Site {
    async fn start(server: Server<impl Stack>, settings: &[(&str, &str)]) -> Self {
        let usual = [("GDD_HOST", "127.0.0.1"), ("GDD_PORT", "0")];
        let find = |name: &str| settings.iter().chain(&usual).find(|pair| pair.0 == name);
        let config = Config::from_lookup(|name| Some(find(name)?.1.to_owned())).unwrap();
        let bound = server.config(config).bind().await.unwrap();
        let url = format!("http://{}", bound.local_addr());
        tokio::spawn(bound.serve(std::future::pending()));
        Self { url, client: Client::builder().no_proxy().http2_prior_knowledge().build().unwrap() }
    }

    fn http(&self, verb: &str, path: &str) -> RequestBuilder {
        self.client.request(verb.parse().unwrap(), format!("{}{path}", self.url))
    }

    fn tool(&self, name: &str, arguments: &str) -> RequestBuilder {
        let params = format!(r#"{{"name":"{name}","arguments":{arguments}}}"#);
        let message =
            format!(r#"{{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{params}}}"#);
        self.http("POST", "/mcp").header("content-type", "application/json").body(message)
    }
}

async fn json_of(request: RequestBuilder) -> Value {
    request.send().await.unwrap().json().await.unwrap()
}
