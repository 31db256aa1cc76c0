//! The service on doudou, and its parts on axum and on tonic.

use std::convert::Infallible;
use std::net::SocketAddr;

use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use axum::serve::ListenerExt as _;
use axum::{Json, Router};
use doudou_rt::{Config, EventStream, Jwt, Server};
use futures_util::stream;
use jsonwebtoken::{DecodingKey, Validation};
use serde::{Deserialize, Serialize};
use tonic::{Request, Response, Status};

use crate::proto::ledgers_service_server::{LedgersService, LedgersServiceServer};
use crate::svc::{Entry, Ledger, Ledgers};
use crate::{Result, api, proto};

/// The issuer and the audience of the tokens.
pub const NAME: &str = "ledgers";
pub const SECRET: &str = "5f1c0e9a7b3d48e2a6c4f08d19b27e35c8a0d6f4b2e1937a5c7d0e8f6a4b3c21";

#[derive(Clone, Serialize, Deserialize)]
pub struct Claims {
    pub sub: String,
    pub iss: String,
    pub aud: String,
    pub exp: u64,
    pub roles: Vec<String>,
}

struct App;

fn reversed(mut ledger: Ledger) -> Ledger {
    ledger.entries.reverse();
    ledger
}

impl Ledgers for App {
    async fn reverse(&self, ledger: Ledger) -> doudou_rt::Result<Ledger> {
        Ok(reversed(ledger))
    }

    async fn entries(&self, count: u32) -> doudou_rt::Result<EventStream<Entry>> {
        Ok(EventStream::new(stream::iter((0..count).map(|number| Ok(Entry::numbered(number))))))
    }

    async fn balance(&self) -> doudou_rt::Result<u32> {
        Ok(7)
    }
}

type Answer<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl LedgersService for App {
    type EntriesStream = stream::Empty<Result<proto::EntriesResponse, Status>>;

    async fn reverse(
        &self,
        request: Request<proto::ReverseRequest>,
    ) -> Answer<proto::ReverseResponse> {
        let mut ledger = request.into_inner().ledger.unwrap_or_default();
        ledger.entries.reverse();
        Ok(Response::new(proto::ReverseResponse { result: Some(ledger) }))
    }

    async fn entries(&self, _: Request<proto::EntriesRequest>) -> Answer<Self::EntriesStream> {
        Err(Status::unimplemented("only doudou serves it"))
    }

    async fn balance(&self, _: Request<proto::BalanceRequest>) -> Answer<proto::BalanceResponse> {
        Err(Status::unimplemented("axum serves it"))
    }
}

#[derive(Deserialize)]
struct Message {
    id: u64,
    params: Call,
}

#[derive(Deserialize)]
struct Call {
    arguments: Arguments,
}

#[derive(Deserialize)]
struct Arguments {
    ledger: Ledger,
}

/// Answers a call of a tool as MCP asks: with the result as a text, and as a structure.
async fn call_tool(Json(message): Json<Message>) -> String {
    let result =
        serde_json::to_string(&reversed(message.params.arguments.ledger)).unwrap_or_default();
    let (id, text) = (message.id, serde_json::to_string(&result).unwrap_or_default());
    format!(
        r#"{{"jsonrpc":"2.0","id":{id},"result":{{"content":[{{"type":"text","text":{text}}}],"structuredContent":{result}}}}}"#
    )
}

fn router() -> Result<Router> {
    let mut rules = Validation::default();
    rules.set_issuer(&[NAME]);
    rules.set_audience(&[NAME]);
    let checks = (DecodingKey::from_secret(SECRET.as_bytes())?, rules);
    let (key, rules) = &*Box::leak(Box::new(checks));
    let balance = async move |headers: HeaderMap| {
        let header = headers.get("authorization").and_then(|value| value.to_str().ok());
        let token = header.and_then(|value| value.strip_prefix("Bearer ")).unwrap_or_default();
        match jsonwebtoken::decode::<Claims>(token, key, rules) {
            Ok(token) if token.claims.roles.iter().any(|role| role == "CLERK") => Ok(Json(7)),
            _ => Err(StatusCode::UNAUTHORIZED),
        }
    };
    Ok(Router::new()
        .route("/reverse", post(async |Json(ledger)| Ok::<_, Infallible>(Json(reversed(ledger)))))
        .route("/balance", get(balance))
        .route("/mcp", post(call_tool)))
}

pub async fn serve(name: &str, address: SocketAddr) -> Result<()> {
    match name {
        "tonic" => {
            let service = LedgersServiceServer::new(App);
            Ok(tonic::transport::Server::builder().add_service(service).serve(address).await?)
        }
        "axum" => {
            let listener = tokio::net::TcpListener::bind(address).await?;
            Ok(axum::serve(listener.tap_io(|stream| drop(stream.set_nodelay(true))), router()?)
                .await?)
        }
        _ => {
            let tokens = Jwt::<Claims>::from_values([
                ("JWT_SECRET", SECRET),
                ("JWT_ISSUER", NAME),
                ("JWT_AUDIENCE", NAME),
            ])?;
            let config = Config { banner: false, log_level: "error".parse()?, ..Config::default() };
            let server = Server::new(api::LedgersServer::new(App, tokens)).config(config);
            Ok(server.listen(address.to_string()).run().await?)
        }
    }
}
