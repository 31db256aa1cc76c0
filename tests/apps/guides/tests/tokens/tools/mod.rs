//! Methods as MCP tools. `calls.json` has a tool, its arguments and its structured result per line.

mod access;
mod arguments;
mod calls;
mod clients;
pub mod shelf;
pub mod svc;
pub mod vault;

use doudou_rt::server::Stack;
use doudou_rt::{Config, Server};
use reqwest::{Client, RequestBuilder};
use serde_json::{Value, json};

doudou_rt::include_service!(mod probe_api, "tools_svc");
doudou_rt::include_service!(mod shelf_api, "tools_shelf");
doudou_rt::include_service!(mod vault_api, "tools_vault");

const CALLS: &str = include_str!("calls.json");

fn probe() -> probe_api::ProbeServer<svc::App> {
    probe_api::ProbeServer::new(svc::App)
}

/// Returns the settings of a server on loopback, with these further variables.
fn config(more: &[(&str, &str)]) -> Config {
    let usual = [("GDD_HOST", "127.0.0.1"), ("GDD_PORT", "0"), ("GDD_MANAGE_ENABLE", "on")];
    let find = |name: &str| more.iter().chain(&usual).find(|pair| pair.0 == name);
    Config::from_lookup(|name| Some(find(name)?.1.to_owned())).unwrap()
}

/// A server that ends with its test.
struct Site {
    url: String,
    client: Client,
}

impl Site {
    async fn start(server: Server<impl Stack>, settings: &[(&str, &str)]) -> Self {
        let config = config(settings);
        let root = config.route_root_path.clone();
        let bound = server.config(config).bind().await.unwrap();
        let url = format!("http://{}{root}", bound.local_addr());
        tokio::spawn(bound.serve(std::future::pending()));
        Self { url, client: Client::builder().no_proxy().build().unwrap() }
    }

    /// Begins a request such as `GET /users`.
    fn http(&self, line: &str) -> RequestBuilder {
        let (method, path) = line.split_once(' ').unwrap();
        self.client.request(method.parse().unwrap(), format!("{}{path}", self.url))
    }

    fn json(&self, line: &str, body: impl ToString) -> RequestBuilder {
        self.http(line).header("content-type", "application/json").body(body.to_string())
    }

    fn list(&self) -> RequestBuilder {
        self.json("POST /mcp", json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/list" }))
    }

    fn call(&self, tool: &str, arguments: impl std::fmt::Display) -> RequestBuilder {
        self.json("POST /mcp", message(tool, arguments))
    }
}

fn message(tool: &str, arguments: impl std::fmt::Display) -> String {
    let params = format!(r#"{{"name":"{tool}","arguments":{arguments}}}"#);
    format!(r#"{{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{params}}}"#)
}

/// Returns the status and the body of the response.
async fn send(request: RequestBuilder) -> (u16, String) {
    let response = request.send().await.unwrap();
    (response.status().as_u16(), response.text().await.unwrap())
}

async fn result(request: RequestBuilder) -> Value {
    let (status, body) = send(request).await;
    assert_eq!(status, 200, "{body}");
    body.parse::<Value>().unwrap()["result"].take()
}

/// Returns the text that the model gets for a failed call.
async fn refusal(request: RequestBuilder) -> String {
    let result = result(request).await;
    assert_eq!(result["isError"], true, "{result}");
    result["content"][0]["text"].as_str().unwrap().to_owned()
}
