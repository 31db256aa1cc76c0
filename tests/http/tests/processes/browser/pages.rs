//! The management pages of a standalone service.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use doudou_http_tests::cases::kitchen_sink::api::ShopServer;
use doudou_http_tests::shop::{Door, Memory};
use doudou_rt::db::{Options, SyncMode};
use doudou_rt::{Config, Server, Service};
use example_svc::database;
use example_svc::users::Users;
use example_svc::usersvc::{OPENAPI, UsersvcServer};
use serde_json::{Value, json};

use crate::browser::open::{open, screenshot};
use crate::browser::proxy::{self, PREFIX};
use crate::example::process::{self, Example};

/// Asserts that the documentation page rendered correctly.
fn check(seen: &Value, screenshot: &Path) {
    let document: Value = serde_json::from_str(OPENAPI).unwrap();
    assert_eq!(seen["status"], 200, "{seen}");
    assert_eq!(seen["title"], document["info"]["title"], "{seen}");
    assert_eq!(seen["text_found"], true, "{seen}");
    assert_eq!(seen["console_errors"], json!([]), "{seen}");
    assert_eq!(seen["foreign_requests"], json!([]), "{seen}");
    let image = std::fs::read(screenshot).unwrap();
    assert!(image.starts_with(b"\x89PNG\r\n") && image.len() > 10_000, "{} bytes", image.len());
}

/// The summary of an operation: the first line of its documentation.
fn summary() -> String {
    let document: Value = serde_json::from_str(OPENAPI).unwrap();
    let summary = &document["paths"]["/users/{id}/dept"]["put"]["summary"];
    summary.as_str().unwrap().to_owned()
}

#[test]
fn the_documentation_shows_the_operations_without_any_other_host() {
    let example = Example::start();
    let image = screenshot("doc.png");
    let options = ["--expect", &summary(), "--screenshot", image.to_str().unwrap()];
    check(&open(&example.url("/go-doudou/doc"), &options), &image);
}

#[test]
fn the_documentation_asks_for_the_user_and_the_password() {
    let variables = [("GDD_MANAGE_USER", "admin"), ("GDD_MANAGE_PASS", "secret")];
    let example = Example::start_with(&variables);
    let url = example.url("/go-doudou/doc");

    let seen = open(&url, &[]);
    assert_eq!(seen["status"], 401, "{seen}");
    let seen = open(&url, &["--user", "admin:wrong"]);
    assert_eq!(seen["status"], 401, "{seen}");

    let image = screenshot("doc-with-password.png");
    let user = ["--user", "admin:secret"];
    let options = ["--expect", &summary(), "--screenshot", image.to_str().unwrap()];
    check(&open(&url, &[user.as_slice(), &options].concat()), &image);
}

/// An in-process server behind a proxy with a path prefix. It stops when dropped.
struct Served {
    _runtime: tokio::runtime::Runtime,
    address: String,
}

impl Served {
    /// Starts a server whose management pages use the same password as the shop's staff.
    fn start<S: Service>(service: impl Future<Output = S>, config: Config) -> Self {
        let config = Config {
            host: "127.0.0.1".to_owned(),
            port: 0,
            manage_enable: true,
            manage_user: "ada".to_owned(),
            manage_pass: "secret".into(),
            ..config
        };
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let bound = runtime.block_on(async {
            let server =
                Server::new(service.await).ready_check("stock", || async { Ok::<_, String>(()) });
            server.config(config).bind().await.unwrap()
        });
        let address = runtime.block_on(proxy::start(bound.local_addr().to_string()));
        runtime.spawn(bound.serve(std::future::pending()));
        Self { _runtime: runtime, address }
    }

    fn open(&self, path: &str, options: &[&str]) -> Value {
        let user = ["--user", "ada:secret"];
        open(
            &format!("http://{}{PREFIX}{path}", self.address),
            &[user.as_slice(), options].concat(),
        )
    }
}

async fn users() -> impl Service {
    let url = format!("sqlite:{}?mode=rwc", process::home().join("users.db").display());
    let mut options = Options::new(&url).unwrap();
    options.sync = SyncMode::Apply;
    UsersvcServer::new(Users::new(database::connect(options).await.unwrap()))
}

async fn shop() -> impl Service {
    ShopServer::new(Memory::new(), Door)
}

/// Reads the properties that all pages must share: width, typeface and link colour.
const LOOK: &str = "[
    document.body.clientWidth,
    getComputedStyle(document.querySelector('main :is(h1, .info .title)')).fontFamily,
    getComputedStyle(document.querySelector('main a')).color,
]";

/// Reads the first cell of each visible row.
const ROWS: &str = "[...document.querySelectorAll('tbody tr')].filter(r => r.offsetHeight).map(r => r.cells[0].innerText)";

#[test]
fn every_page_opens_from_the_first_one_with_one_login() {
    let server = Served::start(
        shop(),
        Config { route_root_path: "/api".parse().unwrap(), ..Config::default() },
    );
    for (look, options) in
        [("light", &[][..]), ("dark", &["--dark"]), ("phone", &["--size", "390x844"])]
    {
        let images: Vec<PathBuf> = ["overview", "routes", "config", "registry", "documentation"]
            .map(|page| screenshot(&format!("{page}-{look}.png")))
            .into();
        let [overview, routes, config, registry, documentation] =
            [0, 1, 2, 3, 4].map(|index| images[index].to_str().unwrap());
        let steps = [
            &["--wait", "Up for", "--wait", "stock", "--wait", "http://127.0.0.1"][..],
            &["--screenshot", overview, "--evaluate", ROWS],
            &["--click", "nav a[href=routes]", "--wait", "/api/goods/{id}/price"],
            &["--wait", "audit=full", "--screenshot", routes],
            &["--click", "nav a[href=config]", "--wait", "GDD_MANAGE_PASS"],
            &["--wait", "not shown", "--screenshot", config, "--evaluate", LOOK],
            &["--type", "#filter", "no-such-word", "--wait", "No row matches."],
            &["--type", "#filter", " ADA  gdd_manage_user", "--evaluate", ROWS],
            &["--click", "nav a[href=registry]", "--wait", "there is no cluster"],
            &["--screenshot", registry, "--evaluate", LOOK],
            &["--click", "nav a[href=doc]", "--wait", "Pages through the goods"],
            &["--screenshot", documentation, "--evaluate", LOOK],
            &["--click", "header .name", "--wait", "Up for"],
        ];
        let seen = server.open("/api/go-doudou", &[options, &steps.concat()].concat());
        let place = |place: &str| json!([format!("{PREFIX}/api/go-doudou/{place}"), 200]);
        let expected = ["", "routes", "config", "registry", "doc", ""].map(place);
        assert_eq!(seen["documents"], Value::from(expected.to_vec()), "{look}: {seen}");
        assert_eq!(seen["title"], "Overview - Shop", "{look}: {seen}");
        assert_eq!(seen["console_errors"], json!([]), "{look}: {seen}");
        assert_eq!(seen["foreign_requests"], json!([]), "{look}: {seen}");
        let read: [Vec<Value>; 5] = serde_json::from_value(seen["read"].clone()).unwrap();
        let [pages, long_page, filtered, short_page, swagger] = read;
        assert_eq!(pages.iter().collect::<HashSet<_>>().len(), pages.len(), "{pages:?}");
        assert_eq!(filtered, ["GDD_MANAGE_USER"]);
        assert_eq!([&short_page, &swagger], [&long_page; 2], "{look}");
        for image in images {
            let bytes = std::fs::read(&image).unwrap();
            assert!(bytes.len() > 10_000, "{}: {} bytes", image.display(), bytes.len());
        }
    }
}

#[test]
fn every_place_on_the_first_page_can_be_opened() {
    let server = Served::start(shop(), Config::default());
    for (place, expected) in [
        ("openapi.json", "Pages through the goods"),
        ("openapi.yaml", "operationId: get_goods"),
        ("status.json", "findings"),
        ("prometheus", "go_doudou_app_info"),
        ("health/live", "alive"),
        ("health/ready", "stock"),
    ] {
        let link = format!("main a[href=\"{place}\"]");
        // The browser would download YAML instead of showing it, so check only the link.
        if place.ends_with(".yaml") {
            let seen = server.open("/go-doudou/", &["--read", &link]);
            assert_eq!(seen["read"], json!([place]), "{seen}");
            continue;
        }
        let seen = server.open("/go-doudou/", &["--click", &link, "--wait", expected]);
        let path = format!("{PREFIX}/go-doudou/{place}");
        assert_eq!(seen["documents"], json!([["/shop/go-doudou/", 200], [path, 200]]), "{seen}");
        assert_eq!(seen["console_errors"], json!([]), "{seen}");
        assert_eq!(seen["foreign_requests"], json!([]), "{seen}");
    }
}

/// Returns the browser steps that expand an operation and send its sample unchanged.
fn try_out(name: &str) -> Vec<String> {
    let operation = format!("[id$=-{name}]");
    let mut steps = vec![
        "--click".to_owned(),
        format!("{operation} .opblock-summary-control"),
        "--click".to_owned(),
        format!("{operation} .try-out__btn"),
    ];
    steps.extend(["--click".to_owned(), format!("{operation} .execute")]);
    let answer = format!("{operation} .live-responses-table .response");
    for part in ["response-col_status", "response-col_description"] {
        steps.extend(["--read".to_owned(), format!("{answer} .{part}")]);
    }
    steps
}

fn texts(steps: &[String]) -> Vec<&str> {
    steps.iter().map(String::as_str).collect()
}

/// Returns the status and body of each response read from the page.
fn answers(seen: &Value) -> Vec<(&str, &str)> {
    let read: Vec<&str> =
        seen["read"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
    read.chunks(2).map(|pair| (pair[0].split_whitespace().next().unwrap_or(""), pair[1])).collect()
}

/// Reads whether the page shows the limit of an integer type, and the keys of a sample body.
const SAMPLES: &str = "[
    /4294967295|1844674407/.test(document.body.innerText),
    Object.keys(JSON.parse(document.querySelector('[id$=-post_user] textarea').value)),
]";

#[test]
fn the_samples_of_the_example_succeed_unchanged() {
    let server = Served::start(users(), Config::default());
    let steps = ["get_users", "post_user", "move_user", "page_users"].map(try_out).concat();
    let image = screenshot("tried-out-dark.png");
    let options = [
        &["--dark", "--expect", "GET"][..],
        &texts(&steps),
        &["--evaluate", SAMPLES],
        &["--screenshot", image.to_str().unwrap()],
    ]
    .concat();
    let seen = server.open("/go-doudou/doc", &options);
    let answers = answers(&seen);
    let statuses: Vec<_> = answers.iter().map(|(status, _)| *status).collect();
    assert_eq!(statuses, ["200", "201", "200", "200"], "{seen}");
    assert_eq!(seen["read"][8], json!([false, ["name", "email", "dept"]]), "{seen}");
    assert!(answers[3].1.contains("\"id\": 1"), "{seen}");
    assert!(image.exists());
    assert_eq!(seen["console_errors"], json!([]), "{seen}");
    assert_eq!(seen["foreign_requests"], json!([]), "{seen}");
}

#[test]
fn path_patterns_lists_and_bodies_can_be_tried_out() {
    use doudou_http_tests::cases::requests::{api::RequestsServer, svc::Requests};
    struct Echo;
    impl Requests for Echo {}
    let server = Served::start(async { RequestsServer::new(Echo) }, Config::default());
    let steps = ["version", "post_lists", "delete_note", "merge"].map(try_out).concat();
    let seen = server.open("/go-doudou/doc", &[&["--expect", "GET"][..], &texts(&steps)].concat());
    let answers = answers(&seen);
    assert_eq!(answers.iter().map(|answer| answer.0).collect::<Vec<_>>(), ["200"; 4], "{seen}");
    assert!(answers[0].1.contains("version a/b "), "{seen}");
}

/// Reads the example of the first operation's 400.
const BAD_REQUEST: &str =
    "JSON.parse(document.querySelector('[data-code=\"400\"] pre').innerText).status";

#[test]
fn the_page_sends_and_shows_what_is_there() {
    use doudou_http_tests::cases::one_way::{api::OneWayServer, svc::OneWay};
    struct Echo;
    impl OneWay for Echo {}
    let server = Served::start(async { OneWayServer::new(Echo) }, Config::default());
    let steps = ["post_photo", "post_tags", "put_post"].map(try_out).concat();
    let options = [&["--expect", "GET"][..], &texts(&steps), &["--evaluate", BAD_REQUEST]].concat();
    let seen = server.open("/go-doudou/doc", &options);
    let answers = answers(&seen);
    let [(_, photo), (_, tags), (_, post)] = answers[..] else { panic!("{seen}") };
    for body in [photo, tags] {
        assert!(body.contains("\"sea\",") && body.contains("\"sky\""), "{seen}");
    }
    assert!(photo.contains("1253261109769874438"), "{seen}");
    assert!(post.contains("1253261109769874438 1253261109769874439 1253261109769874441"), "{seen}");
    assert_eq!(seen["read"][6], 400, "{seen}");
    assert_eq!(seen["console_errors"], json!([]), "{seen}");
}

/// The shop's staff and the management pages share credentials. If the browser sent them to the
/// service, the first attempt would succeed.
#[test]
fn the_password_of_the_management_is_not_sent_to_the_service() {
    let server = Served::start(shop(), Config::default());
    let staff = try_out("get_staff");
    let me = try_out("get_me");
    let bearer = [
        &["--click", ".auth-wrapper .authorize", "--type", "#auth-bearer-value", "secret"][..],
        &["--click", ".auth-container:has(#auth-bearer-value) .authorize"],
        &["--click", ".modal-ux .close-modal"],
    ]
    .concat();
    let options = [&["--expect", "Lists the staff"][..], &texts(&staff), &bearer, &texts(&me)];
    let seen = server.open("/go-doudou/doc", &options.concat());
    let answers = answers(&seen);
    assert_eq!(answers.len(), 2, "{seen}");
    assert_eq!(answers[0].0, "401", "{seen}");
    assert_eq!(answers[1].0, "200", "{seen}");
    assert!(answers[1].1.contains("ada"), "{seen}");
    // The only console error is the browser's own report of the 401.
    let errors = seen["console_errors"].as_array().unwrap();
    assert_eq!(errors.len(), 1, "{seen}");
    assert!(errors[0].as_str().unwrap().contains("401"), "{seen}");
    assert_eq!(seen["foreign_requests"], json!([]), "{seen}");
}

#[test]
fn one_of_several_documents_is_chosen_on_the_page() {
    let services = async { (shop().await, users().await) };
    let server = Served::start(
        services,
        Config { route_root_path: "/api".parse().unwrap(), ..Config::default() },
    );
    let image = screenshot("doc-of-several.png");
    let tried = try_out("get_user");
    let steps = [
        &["--dark", "--expect", "Pages through the goods", "--select", ".topbar select", "Usersvc"]
            [..],
        &["--wait", &summary(), "--screenshot", image.to_str().unwrap()],
        &texts(&tried),
    ];
    let seen = server.open("/api/go-doudou/doc", &steps.concat());
    assert_eq!(answers(&seen)[0].0, "200", "{seen}");
    assert_eq!(seen["title"], "Usersvc", "{seen}");
    assert_eq!(seen["console_errors"], json!([]), "{seen}");
    assert_eq!(seen["foreign_requests"], json!([]), "{seen}");
}
