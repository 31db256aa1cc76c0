//! A call passes the guards of its route.

use serde_json::Value;
use tonic::Code;

use crate::sink::{Call as _, Sink, encode, frame};

const EMPTY: &str = r#"{"value":{}}"#;

#[tokio::test]
async fn a_caller_needs_a_token_and_a_role() {
    let sink = Sink::start(&[]);
    let admin = || sink.rpc("Admin", "{}");
    admin().call().await.is(Code::Unauthenticated);
    admin().bearer_auth("wrong").call().await.is(Code::Unauthenticated);
    admin().bearer_auth("ada.1").call().await.is(Code::PermissionDenied);
    assert_eq!(admin().bearer_auth("admin.1").call().await.result(), "admin");
    sink.rpc("WatchTickets", "{}").call().await.is(Code::Unauthenticated);
}

#[tokio::test]
async fn a_malformed_message_is_refused_after_authentication_and_runs_nothing() {
    let sink = Sink::start(&[]);
    for name in ["Admin", "EchoOnce", "OpenTicket", "ShowTicket", "WatchTickets"] {
        sink.raw(name, &[0xff]).call().await.is(Code::Unauthenticated);
        sink.raw(name, &[0xff]).bearer_auth("admin.1").call().await.is(Code::InvalidArgument);
    }
    sink.rpc("ShowTicket", r#"{"id":1}"#).bearer_auth("admin.1").call().await.is(Code::NotFound);
}

#[tokio::test]
async fn a_key_works_once_across_protocols_and_tenants_stay_apart() {
    let sink = Sink::start(&[]);
    let open = |token, json| {
        sink.rpc("OpenTicket", json).bearer_auth(token).header("idempotency-key", "first").call()
    };
    let help = r#"{"subject":"Help"}"#;
    for _ in 0..2 {
        assert_eq!(open("ada.1", help).await.result()["id"], "1");
    }
    let route =
        sink.http("POST", "/tickets").bearer_auth("ada.1").header("idempotency-key", "first");
    let route =
        route.header("content-type", "application/x-www-form-urlencoded").body("subject=Help");
    assert_eq!(route.send().await.unwrap().json::<Value>().await.unwrap()["id"], 1);
    open("ada.1", r#"{"subject":"Other"}"#).await.is(Code::InvalidArgument);
    open("ada.2", help).await.is(Code::InvalidArgument);

    let show = |token, json| sink.rpc("ShowTicket", json).bearer_auth(token).call();
    assert_eq!(show("ada.1", r#"{"id":1}"#).await.result()["subject"], "Help");
    show("ada.1", r#"{"id":2}"#).await.is(Code::NotFound);
    show("ada.2", r#"{"id":1}"#).await.is(Code::NotFound);
}

#[tokio::test]
async fn a_layer_sees_the_path_of_the_route() {
    let sink = Sink::start(&[]);
    assert_eq!(sink.http("GET", "/places/scarce/a").send().await.unwrap().status(), 200);
    let refused = sink.rpc("Places", r#"{"name":"scarce","rest":"a"}"#).call().await;
    assert!(refused.is(Code::ResourceExhausted).metadata.contains_key("retry-after"));
    sink.rpc("Places", r#"{"name":"plenty","rest":"a"}"#).call().await.is(Code::Ok);
    for json in [r#"{"name":"plenty","rest":"../scarce/a"}"#, r#"{"rest":"scarce/a"}"#] {
        sink.rpc("Places", json).call().await.is(Code::InvalidArgument);
    }
}

#[tokio::test]
async fn a_secret_of_the_body_stays_out_of_the_log_and_the_answer() {
    let variables = [("GDD_LOG_BODIES", "1"), ("GDD_LOG_LEVEL", "debug"), ("GDD_ACCESS_LOG", "on")];
    for variables in [&[][..], &variables] {
        let mut sink = Sink::start(variables);
        let request = sink.rpc("Register", r#"{"account":{"password":"correct-horse"}}"#);
        let answer = request.header("x-request-id", "mine").call().await.is(Code::Internal);
        assert!(!format!("{answer:?}").contains("vault"), "{answer:?}");
        // The fields of a form are decoded from the message after the layers.
        sink.rpc("Form", r#"{"title":"correct-horse"}"#).call().await.is(Code::InvalidArgument);
        let recorded = sink.page("/go-doudou/requests.json?show=mine").await;
        sink.program.signal("TERM");
        let log = tokio::task::spawn_blocking(move || {
            sink.program.wait();
            sink.program.log()
        });
        for text in [log.await.unwrap(), recorded] {
            assert!(text.contains("the vault refuses") && !text.contains("horse"), "{text}");
        }
    }
}

#[tokio::test]
async fn the_front_door_reaches_only_exposed_methods() {
    let sink = Sink::start(&[]);
    sink.rpc("Echo", EMPTY).header("x-doudou-public", "1").call().await.is(Code::Ok);
    for request in [
        sink.rpc("Form", "{}"),
        sink.rpc("Count", "{}"),
        sink.raw("Admin", &[0xff]),
        sink.raw("Unknown", &[]),
        crate::operations::list_services(&sink),
    ] {
        // Clients report this as `UNIMPLEMENTED`.
        assert_eq!(request.header("x-doudou-public", "1").send().await.unwrap().status(), 404);
    }
}

#[tokio::test]
async fn a_skipped_method_has_only_its_route() {
    let sink = Sink::start(&[]);
    sink.raw("GetFile", &[]).call().await.is(Code::Unimplemented);
    assert_eq!(sink.page("/file").await, "only over HTTP");
}

#[tokio::test]
async fn a_route_does_not_take_the_inner_media_type() {
    let sink = Sink::start(&[]);
    let request = sink.http("POST", "/echo").header("content-type", "application/x-doudou-message");
    assert_eq!(request.body(encode("Echo", EMPTY)).send().await.unwrap().status(), 415);
}

#[tokio::test]
async fn the_root_path_is_optional() {
    let sink = Sink::start(&[("GDD_ROUTE_ROOT_PATH", "/api")]);
    for root in ["", "/api"] {
        let call = |path, message: &[u8]| sink.at(&format!("{root}/{path}"), message).call();
        call("sink.v1.SinkService/Echo", &encode("Echo", EMPTY)).await.is(Code::Ok);
        call("sink.v1.SinkService/Unknown", &[]).await.is(Code::Unimplemented);
        call("grpc.health.v1.Health/Check", &[]).await.is(Code::Ok);
    }
}

#[tokio::test]
async fn only_a_listed_origin_may_call_and_read_the_status() {
    let listed = "https://app.example.org";
    let sink = Sink::start(&[("GDD_CORS_ORIGINS", listed)]);
    for origin in [listed, "https://other.example.org"] {
        let to = |verb, name| sink.http(verb, &format!("/sink.v1.SinkService/{name}"));
        let web = |name| {
            to("POST", name)
                .header("content-type", "application/grpc-web+proto")
                .body(frame(0, &[]))
        };
        let preflight = to("OPTIONS", "Form")
            .header("access-control-request-method", "POST")
            .header("access-control-request-headers", "content-type,x-grpc-web");
        let connect = to("POST", "Form").header("content-type", "application/json").body("{");
        let cut = web("Form").body(vec![0]);
        for request in
            [preflight, web("Form"), web("Count"), web("Admin"), web("Unknown"), connect, cut]
        {
            let response = request.header("origin", origin).send().await.unwrap();
            let header =
                |name| response.headers().get(name).map_or("", |own| own.to_str().unwrap());
            let is_allowed = header("access-control-allow-origin") == origin;
            assert_eq!(is_allowed, origin == listed, "{response:?}");
            if is_allowed && !header("grpc-status").is_empty() {
                let exposed = header("access-control-expose-headers");
                assert!(exposed == "*" || exposed.contains("grpc-status"), "{response:?}");
            }
        }
    }
}
