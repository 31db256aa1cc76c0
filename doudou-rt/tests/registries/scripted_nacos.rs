//! An imitation of Nacos, for what a real one can't be made to do, and for machines without one.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use doudou_cluster::discover::outages;
use doudou_registries::Nacos;
use doudou_rt::Server;
use doudou_rt::client::Client;
use doudou_rt::registry::discover::first_of;
use doudou_rt::registry::{Discover, Endpoint, EndpointState, StaticList};
use doudou_test_support::ran_with_variables;
use serde_json::{Value, json};
use tracing::Level;

use super::{alone, listed};
use crate::log::Log;
use crate::registry::node::{Node, Ping, WAIT_TIMEOUT};
use crate::registry::rollouts::system::*;

#[derive(Clone, Copy, Default, PartialEq)]
enum Version {
    #[default]
    Two,
    /// It has v1 but for the description of an instance. A write of v3 isn't replicated.
    ThreeZero,
    /// It has no v1.
    ThreeTwo,
}

#[derive(Default)]
struct Script {
    version: Version,
    /// Each has its service in `serviceName`.
    instances: Vec<Value>,
    /// The token that requests need, if any.
    token: Option<&'static str>,
    /// Answers every request but a login with a page that repeats it.
    is_broken: bool,
    refuses_login: bool,
    login_time: Duration,
    logins: usize,
    writes_of_v3: usize,
    /// The servers behind the address, which take turns. Each has the sessions that it has opened.
    sessions: Vec<Vec<String>>,
    requests: usize,
}

struct Imitation {
    address: String,
    script: Arc<Mutex<Script>>,
    _server: Node,
}

impl Imitation {
    async fn start(script: Script) -> Self {
        let script = Arc::new(Mutex::new(script));
        let router = axum::Router::new().fallback(respond_in_session).with_state(script.clone());
        let server = Node::run(Server::new(Ping).fallback(router), alone("nacos")).await;
        Self { address: server.address.to_string(), script, _server: server }
    }

    fn script(&self) -> MutexGuard<'_, Script> {
        self.script.lock().unwrap()
    }

    fn provider(&self) -> Nacos {
        provider(&self.address)
    }
}

fn provider(addresses: &str) -> Nacos {
    let login = [("GDD_NACOS_USERNAME", "app"), ("GDD_NACOS_PASSWORD", "hunter2")];
    Nacos::from_values([("GDD_NACOS_SERVER_ADDR", addresses)].into_iter().chain(login)).unwrap()
}

/// Opens a session unless the request names one of the server whose turn it is, as Tomcat does.
async fn respond_in_session(
    State(script): State<Arc<Mutex<Script>>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, HeaderMap, String) {
    let cookies = headers.get("cookie").map_or("", |value| value.to_str().unwrap()).to_owned();
    let (status, body) = respond(State(script.clone()), method, uri, headers, body).await;
    let mut script = script.lock().unwrap();
    script.requests += 1;
    let number = script.requests;
    let turn = number.checked_rem(script.sessions.len());
    let mut headers = HeaderMap::new();
    if let Some(own) = turn.map(|turn| &mut script.sessions[turn])
        && !cookies.split("; ").any(|cookie| own.iter().any(|known| known == cookie))
    {
        let cookie = format!("JSESSIONID=5E55105{number}");
        headers.insert("set-cookie", format!("{cookie}; Path=/nacos; HttpOnly").parse().unwrap());
        own.push(cookie);
    }
    (status, headers, body)
}

async fn respond(
    State(script): State<Arc<Mutex<Script>>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, String) {
    if uri.path().ends_with("/login") {
        let time = script.lock().unwrap().login_time;
        tokio::time::sleep(time).await;
    }
    let mut script = script.lock().unwrap();
    let (api, path) = uri.path().strip_prefix("/nacos/").unwrap().split_at(2);
    let is_v1 = api == "v1";
    let is_description = method == Method::GET && path.ends_with("/instance");
    let has_route = match script.version {
        Version::Two => is_v1,
        Version::ThreeZero => !(is_v1 && is_description),
        Version::ThreeTwo => !is_v1,
    };
    if !has_route {
        return (StatusCode::NOT_FOUND, String::new());
    }
    if !is_v1 && method != Method::GET {
        script.writes_of_v3 += 1;
    }
    let bearer = headers.get("authorization").map(|value| value.to_str().unwrap());
    let echo = format!("{bearer:?} {:?} {body}", headers.get("cookie"));
    if path.ends_with("/login") {
        script.logins += 1;
        if script.refuses_login {
            return match script.version {
                Version::ThreeZero => (StatusCode::INTERNAL_SERVER_ERROR, echo),
                Version::Two | Version::ThreeTwo => (StatusCode::FORBIDDEN, echo),
            };
        }
        return (StatusCode::OK, json!({ "accessToken": script.token }).to_string());
    }
    if script.token.is_some_and(|token| bearer != Some(&format!("Bearer {token}"))) {
        return (StatusCode::FORBIDDEN, String::new());
    }
    if script.is_broken {
        return (StatusCode::BAD_GATEWAY, echo);
    }
    let query = form_urlencoded::parse(uri.query().unwrap().as_bytes()).into_owned().collect();
    script.apply(is_v1, &method, path, &query)
}

impl Script {
    fn apply(
        &mut self,
        is_v1: bool,
        method: &Method,
        path: &str,
        query: &HashMap<String, String>,
    ) -> (StatusCode, String) {
        let service = &query["serviceName"];
        if path.ends_with("/list") {
            let is_listed = |instance: &&Value| {
                instance["serviceName"] == *service && instance["enabled"] == true
            };
            let hosts: Vec<_> = self.instances.iter().filter(is_listed).collect();
            let body =
                if is_v1 { json!({ "hosts": hosts }) } else { json!({ "code": 0, "data": hosts }) };
            return (StatusCode::OK, body.to_string());
        }
        let port: u16 = query["port"].parse().unwrap();
        let is_meant =
            |instance: &Value| instance["serviceName"] == *service && instance["port"] == port;
        let exists = self.instances.iter().any(is_meant);
        if method == Method::GET {
            return (if exists { StatusCode::OK } else { StatusCode::NOT_FOUND }, String::new());
        }
        if query.contains_key("heartBeat") {
            let (known, unknown) = if is_v1 { (10200, 20404) } else { (0, 21003) };
            return (
                StatusCode::OK,
                json!({ "code": if exists { known } else { unknown } }).to_string(),
            );
        }
        self.instances.retain(|instance| !is_meant(instance));
        if method == Method::POST {
            let mut own = instance(service, port);
            own["ip"] = query["ip"].clone().into();
            own["healthy"] = (query["healthy"] == "true").into();
            own["metadata"] = serde_json::from_str(&query["metadata"]).unwrap();
            self.instances.push(own);
        }
        (StatusCode::OK, if is_v1 { "ok" } else { r#"{"code":0,"data":"ok"}"# }.to_owned())
    }
}

fn instance(service: &str, port: u16) -> Value {
    json!({
        "serviceName": service, "ip": "127.0.0.1", "port": port, "weight": 1.0, "healthy": true,
        "enabled": true, "clusterName": "DEFAULT", "metadata": {},
    })
}

#[tokio::test]
async fn a_server_stays_listed_through_an_upgrade_of_nacos_and_a_new_token() {
    let nacos = Imitation::start(Script { token: Some("first"), ..Script::default() }).await;
    let provider = nacos.provider();
    let server = Server::new(Stock::<false>("stock")).announce(provider.clone());
    let stock = Node::run(server, alone("stock")).await;
    let mut endpoints = provider.watch("Stock");
    listed(&mut endpoints, |all| all.len() == 1).await;
    let mut traffic = Traffic::start(Client::discover("Stock", provider).unwrap(), "/price");
    traffic.assert_flows().await;
    assert_eq!(nacos.script().logins, 1);

    *nacos.script() =
        Script { version: Version::ThreeTwo, token: Some("second"), ..Script::default() };
    until("the server is back", async || nacos.script().instances.len() == 1).await;
    listed(&mut endpoints, |all| all[0].state == EndpointState::Alive).await;
    traffic.assert_flows().await;

    drop(traffic);
    stock.stop().await;
    assert_eq!(nacos.script().instances, [(); 0].map(Value::from));
}

#[tokio::test]
async fn foreign_instances_keep_their_weights_and_a_broken_one_is_skipped() {
    let with = |port, field: &str, value: Value| {
        let mut changed = instance("orderService_rest", port);
        changed[field] = value;
        changed
    };
    let instances = vec![
        with(1, "weight", 0.25.into()),
        with(
            2,
            "metadata",
            json!({ "secure": "true", "rootPath": "/api/", "zone": "z", "a": null }),
        ),
        with(3, "healthy", false.into()),
        with(4, "ip", "a/b".into()),
        with(5, "port", (-1).into()),
        with(6, "healthy", "maybe".into()),
    ];
    let nacos = Imitation::start(Script { instances, ..Script::default() }).await;
    let fallback = StaticList::new(["http://unused"]).unwrap();
    let mut endpoints = first_of(nacos.provider(), fallback).watch("orderService");
    let found = listed(&mut endpoints, |all| all.len() > 1).await;
    let found: Vec<_> = found
        .iter()
        .map(|endpoint| (&*endpoint.base_url, endpoint.weight, &*endpoint.zone, endpoint.state))
        .collect();
    assert_eq!(
        found,
        [
            ("http://127.0.0.1:1", 25, "DEFAULT", EndpointState::Alive),
            ("https://127.0.0.1:2/api", 100, "z", EndpointState::Alive),
        ]
    );
}

#[tokio::test]
async fn the_last_instance_goes_at_once_if_it_is_disabled_but_not_if_it_is_lost() {
    let instances = vec![instance("disabled_rest", 1), instance("lost_rest", 2)];
    let nacos = Imitation::start(Script { instances, ..Script::default() }).await;
    let [mut disabled, mut lost] = ["disabled", "lost"].map(|name| nacos.provider().watch(name));
    listed(&mut disabled, |all| all.len() == 1).await;
    listed(&mut lost, |all| all.len() == 1).await;
    nacos.script().instances[0]["enabled"] = false.into();
    nacos.script().instances.pop();
    let has_changed =
        |all: &[Endpoint]| all.iter().all(|endpoint| endpoint.state != EndpointState::Alive);
    assert_eq!(listed(&mut disabled, has_changed).await, []);
    assert_eq!(listed(&mut lost, has_changed).await[0].state, EndpointState::Suspect);
}

#[tokio::test]
async fn nacos_three_gets_its_writes_through_v1_while_it_has_that() {
    let instances = vec![instance("disabled_rest", 1)];
    let nacos =
        Imitation::start(Script { version: Version::ThreeZero, instances, ..Script::default() })
            .await;
    let provider = nacos.provider();
    let mut disabled = provider.watch("disabled");
    listed(&mut disabled, |all| all.len() == 1).await;
    // Only v3 can tell that it is disabled.
    nacos.script().instances[0]["enabled"] = false.into();
    assert_eq!(
        listed(&mut disabled, |all| all
            .iter()
            .all(|endpoint| endpoint.state != EndpointState::Alive))
        .await,
        []
    );

    let _ping = Node::run(Server::new(Ping).announce(provider), alone("ping")).await;
    until("the server is listed", async || nacos.script().instances.len() == 2).await;
    assert_eq!(nacos.script().writes_of_v3, 0);
}

#[tokio::test]
async fn a_login_may_take_longer_than_other_requests() {
    let script =
        Script { token: Some("t"), login_time: Duration::from_secs(4), ..Script::default() };
    let nacos = Imitation::start(script).await;
    listed(&mut nacos.provider().watch("stock"), <[_]>::is_empty).await;
}

#[tokio::test]
async fn a_refused_login_is_not_repeated_for_each_request() {
    let nacos =
        Imitation::start(Script { token: Some("t"), refuses_login: true, ..Script::default() })
            .await;
    let provider = nacos.provider();
    let services: Vec<_> = (0..20).map(|number| format!("refused-{number}")).collect();
    let _endpoints: Vec<_> = services.iter().map(|service| provider.watch(service)).collect();
    let has_failed =
        |service: &String| outages().iter().any(|outage| outage.service.as_ref() == Some(service));
    until("each query has failed", async || services.iter().all(has_failed)).await;
    assert!(nacos.script().logins < services.len() / 2);
}

#[tokio::test]
async fn a_node_that_the_next_server_does_not_know_yet_gets_a_grace_period() {
    let with_ports = |ports: &[u16]| Script {
        instances: ports.iter().map(|port| instance("stock_rest", *port)).collect(),
        ..Script::default()
    };
    let first = Imitation::start(with_ports(&[1, 2, 4])).await;
    let second = Imitation::start(Script { is_broken: true, ..with_ports(&[1, 3, 4]) }).await;
    let mut endpoints = provider(&format!("{},{}", first.address, second.address)).watch("stock");
    listed(&mut endpoints, |all| all.len() == 3).await;
    // The next server knows this one, so it gets no grace period.
    second.script().instances[2]["healthy"] = false.into();
    second.script().is_broken = false;
    first.script().is_broken = true;
    let found =
        listed(&mut endpoints, |all| all.iter().any(|endpoint| endpoint.base_url.ends_with(":3")))
            .await;
    let states: Vec<_> = found.iter().map(|endpoint| endpoint.state).collect();
    assert_eq!(states, [EndpointState::Alive, EndpointState::Suspect, EndpointState::Alive]);
}

#[tokio::test]
async fn no_password_or_token_reaches_a_log_a_page_or_an_error() {
    if ran_with_variables(&[
        ("GDD_NACOS_SERVER_ADDR", "unused.invalid"),
        ("GDD_NACOS_USERNAME", "app"),
        ("GDD_NACOS_PASSWORD", "hunter2"),
    ]) {
        return;
    }
    // This puts the variables on the page of the settings.
    Nacos::from_env().unwrap();
    let log = Log::collect(Level::TRACE);
    let script = Script {
        token: Some("t0ken-t0ken"),
        refuses_login: true,
        is_broken: true,
        sessions: vec![Vec::new()],
        ..Script::default()
    };
    let nacos = Imitation::start(script).await;
    let stock = Client::builder("Stock").discover(nacos.provider());
    let stock = stock.timeout(Duration::from_millis(200)).build().unwrap();
    let orders =
        Node::run(Server::new(Orders(stock)).announce(nacos.provider()), alone("orders")).await;
    assert!(!is_ready(&orders).await, "the probe waits for the registration by default");
    let mut shown = String::new();
    for cause in ["the login of `app` failed", "502"] {
        until(cause, async || page(&orders, "status.json").await.contains(cause)).await;
        let error = async || call_node(&orders, "/price").await.unwrap_err().to_string();
        until(cause, async || error().await.contains(cause)).await;
        shown += &error().await;
        for name in ["", "status.json", "config", "prometheus"] {
            shown += &page(&orders, name).await;
        }
        nacos.script().refuses_login = false;
    }
    assert_eq!(findings(&orders).await[0]["subject"], "Service discovery through nacos");
    shown += &log.text();
    assert!(shown.contains("GDD_NACOS_SERVER_ADDR") && shown.contains("the registration failed"));
    assert!(!shown.contains("hunter2") && !shown.contains("t0ken"), "{shown}");
    assert!(!shown.contains("5E55105"), "{shown}");
}

#[tokio::test]
async fn each_server_behind_an_address_opens_one_session() {
    let nacos =
        Imitation::start(Script { sessions: vec![Vec::new(); 3], ..Script::default() }).await;
    let _endpoints = nacos.provider().watch("stock");
    until("each server has had two turns", async || nacos.script().requests >= 6).await;
    assert_eq!(nacos.script().sessions.concat().len(), 3);
}

#[tokio::test]
async fn processes_begin_with_different_servers() {
    let first = Imitation::start(Script::default()).await;
    let second = Imitation::start(Script::default()).await;
    // All would choose the same server once in 500 billion runs.
    for _ in 0..40 {
        let provider = provider(&format!("{},{}", first.address, second.address));
        listed(&mut provider.watch("stock"), <[_]>::is_empty).await;
    }
    assert!(first.script().requests > 0 && second.script().requests > 0);
}

#[tokio::test]
async fn a_longer_polling_interval_saves_requests() {
    let slow = Imitation::start(Script::default()).await;
    let usual = Imitation::start(Script::default()).await;
    let values = [("GDD_NACOS_SERVER_ADDR", &*slow.address), ("GDD_NACOS_POLL_INTERVAL", "1m")];
    let mut slow_endpoints = Nacos::from_values(values).unwrap().watch("stock");
    listed(&mut slow_endpoints, <[_]>::is_empty).await;
    let _usual_endpoints = usual.provider().watch("stock");
    // That takes longer than the longest retry delay.
    until("the default has polled often", async || usual.script().requests >= 8).await;
    assert_eq!(slow.script().requests, 1);
}

#[tokio::test]
async fn a_call_does_not_wait_after_a_refused_login() {
    for version in [Version::Two, Version::ThreeZero] {
        let script = Script { version, token: Some("t"), refuses_login: true, ..Script::default() };
        let nacos = Imitation::start(script).await;
        let client = Client::builder("denied").discover(nacos.provider()).timeout(Duration::MAX);
        let client = client.build().unwrap();
        let result = tokio::time::timeout(WAIT_TIMEOUT, call(&client, "/price")).await.unwrap();
        let error = result.unwrap_err().to_string();
        assert!(error.contains("the login of `app` failed"), "{error}");
    }
}

#[tokio::test]
async fn one_rule_says_which_entries_get_calls() {
    use EndpointState::{Alive, Unready};

    let entry = |port, weight: f64, healthy: bool, metadata: &Value| {
        let mut entry = instance("stock_rest", port);
        entry["weight"] = weight.into();
        entry["healthy"] = healthy.into();
        entry["metadata"] = metadata.clone();
        entry
    };
    let foreign = json!({ "version": "v1" });
    let foreign_fallback = json!({ "version": "v1", "weight": "0" });
    let other = json!({ "version": "v2" });
    let own = json!({ "version": "v1", "doudouStartedAt": "1", "weight": "1" });
    let own_fallback = json!({ "version": "v1", "doudouStartedAt": "1", "weight": "0" });
    let cases = [
        // An address counts once, by its healthiest entry.
        (vec![entry(1, 9.0, false, &own), entry(1, 2.0, true, &own)], vec![(1, 2, Alive)]),
        (vec![entry(1, 2.0, true, &foreign), entry(1, 3.0, true, &foreign)], vec![(1, 3, Alive)]),
        (vec![entry(1, 1.0, false, &foreign), entry(1, 1.0, true, &other)], vec![]),
        (vec![entry(1, 1.0, false, &own), entry(1, 0.0, true, &own)], vec![]),
        // An unhealthy foreign entry is a fallback only while none is healthy.
        (vec![entry(1, 1.0, true, &own), entry(2, 1.0, false, &foreign)], vec![(1, 1, Alive)]),
        (vec![entry(1, 1.0, false, &foreign)], vec![(1, 1, Unready)]),
        (vec![entry(1, 1.0, false, &foreign), entry(2, 1.0, true, &other)], vec![(1, 1, Unready)]),
        (
            vec![entry(1, 1.0, true, &foreign), entry(2, 1.0, false, &own)],
            vec![(1, 1, Alive), (2, 1, Unready)],
        ),
        // A weight of 0 is a fallback only if it comes from `GDD_WEIGHT`.
        (vec![entry(1, 0.0, true, &foreign), entry(2, 0.0, true, &foreign_fallback)], vec![]),
        (vec![entry(1, 0.0, true, &own), entry(2, 0.0, true, &own_fallback)], vec![(2, 0, Alive)]),
    ];
    let nacos = Imitation::start(Script::default()).await;
    for (mut entries, expected) in cases {
        for _ in 0..2 {
            entries.reverse();
            nacos.script().instances.clone_from(&entries);
            let mut endpoints = nacos.provider().having("version", "v1").watch("stock");
            let mut found = listed(&mut endpoints, |_| true).await;
            found.sort_by_key(|one| one.base_url.clone());
            let port = |url: &str| url.rsplit(':').next().unwrap().parse::<u16>().unwrap();
            let found = found.iter().map(|one| (port(&one.base_url), one.weight, one.state));
            assert_eq!(found.collect::<Vec<_>>(), expected, "{entries:#?}");
        }
    }
}

#[tokio::test]
async fn a_process_that_begins_with_a_wrong_address_moves_on() {
    let instances = vec![instance("stock_rest", 1)];
    let nacos = Imitation::start(Script { instances, ..Script::default() }).await;
    for status in [StatusCode::OK, StatusCode::BAD_REQUEST, StatusCode::FORBIDDEN] {
        let page = axum::Router::new().fallback(async move || (status, "<html>"));
        let proxy = Node::run(Server::new(Ping).fallback(page), alone("proxy")).await;
        let addresses = format!("{},{}", nacos.address, proxy.address);
        let processes: Vec<_> = (0..20).map(|_| provider(&addresses).watch("stock")).collect();
        for mut endpoints in processes {
            listed(&mut endpoints, |all| all.len() == 1).await;
        }
    }
}
