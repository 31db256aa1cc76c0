//! The envelope of a service stays off its calls by gRPC and MCP.

pub mod svc;

use doudou_rt::{Config, Server};
use serde_json::{Value, json};

doudou_rt::include_service!(mod api, "wrapped");

async fn send(request: reqwest::RequestBuilder) -> (u16, Value) {
    let response = request.send().await.unwrap();
    (response.status().as_u16(), response.text().await.unwrap().parse().unwrap())
}

#[tokio::test]
async fn only_rest_has_the_envelope() {
    let config = Config { host: "127.0.0.1".into(), port: 0, ..Config::default() };
    let bound = Server::new(api::WrappedServer::new(svc::App)).config(config).bind().await.unwrap();
    let url = format!("http://{}", bound.local_addr());
    tokio::spawn(bound.serve(std::future::pending()));

    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let post = |path: &str, body: Value| {
        let request = client.post(format!("{url}{path}")).body(body.to_string());
        send(request.header("content-type", "application/json"))
    };
    let rest = |number: u32| send(client.get(format!("{url}/half?number={number}")));
    let rpc = |number: u32| post("/wrapped.v1.WrappedService/GetHalf", json!({"number": number}));
    let tool = async |number: u32| {
        let params = json!({"name": "get_half", "arguments": {"number": number}});
        let call = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
        post("/mcp", call).await.1["result"].take()
    };

    assert_eq!(rest(4).await, (200, json!({"errno": 0, "data": 2})));
    assert_eq!(rpc(4).await, (200, json!({"result": 2})));
    assert_eq!(tool(4).await["structuredContent"], json!({"result": 2}));
    let sale = json!({"ids": ["9007199254740993"], "price": 19.9, "paid": "2026-01-31 10:00:00"});
    let sold = post("/wrapped.v1.WrappedService/PostSale", json!({"sale": sale})).await;
    assert_eq!(sold, (200, json!({"result": sale})));
    for (number, errno, code) in
        [(3, 1001, "not_found"), (102, 400, "invalid_argument"), (0, 500, "internal")]
    {
        assert_eq!(rest(number).await, (200, json!({"errno": errno, "data": null})));
        assert_eq!(rpc(number).await.1["code"], code);
        let result = tool(number).await;
        assert_eq!(result["isError"], true, "{result}");
        assert!(!result.to_string().contains("errno"), "{result}");
    }
}
