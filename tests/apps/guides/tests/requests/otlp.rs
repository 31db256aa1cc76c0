//! The export of spans to a collector on the loopback interface.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use doudou_test_support::program;
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTracePartialSuccess, ExportTraceServiceRequest, ExportTraceServiceResponse,
};
use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::trace::v1::Span;
use prost::Message;

use crate::requests::{eventually, start};

/// Each span with the attributes of its service.
type Spans = Arc<Mutex<Vec<(Vec<KeyValue>, Span)>>>;

/// Starts an OTLP/HTTP receiver, and returns its URL.
fn collector(spans: &Spans) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let spans = spans.clone();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || listener.incoming().for_each(|stream| receive(&stream.unwrap(), &spans)));
    url
}

fn receive(mut stream: &TcpStream, spans: &Spans) {
    let mut reader = BufReader::new(stream);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    assert!(head[0].starts_with("POST /v1/traces "), "{head:?}");
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
    let mut body = vec![0; length.parse().unwrap()];
    reader.read_exact(&mut body).unwrap();
    for resource_spans in ExportTraceServiceRequest::decode(&*body).unwrap().resource_spans {
        let service = resource_spans.resource.unwrap().attributes;
        let received = resource_spans.scope_spans.into_iter().flat_map(|scope| scope.spans);
        spans.lock().unwrap().extend(received.map(|span| (service.clone(), span)));
    }
    let rejection =
        ExportTracePartialSuccess { rejected_spans: 1, error_message: "over quota".into() };
    let partial_success = head.contains(&"x-plan: free".to_owned()).then_some(rejection);
    let body = ExportTraceServiceResponse { partial_success }.encode_to_vec();
    let head =
        format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\nconnection: close\r\n\r\n", body.len());
    stream.write_all(&[head.into_bytes(), body].concat()).unwrap();
}

fn value(attributes: &[KeyValue], key: &str) -> String {
    format!("{:?}", attributes.iter().find(|attribute| attribute.key == key).unwrap().value)
}

#[test]
fn a_collector_gets_the_spans_with_their_parents() {
    let spans = Spans::default();
    let url = collector(&spans);
    let variables = |name| {
        [
            ("OTEL_EXPORTER_OTLP_ENDPOINT", &*url),
            ("OTEL_BSP_SCHEDULE_DELAY", "50"),
            ("GDD_SERVICE_NAME", name),
            ("GDD_ENV", "prod"),
            ("GDD_MANAGE_PASS", "sesame"),
        ]
    };
    let shelf = start(&program::new_ip(), None, &variables("shelf"));
    let home = start(&program::new_ip(), Some(&shelf), &variables("home"));
    let unsampled = "traceparent: 00-22222222222222222222222222222222-3333333333333333-00";
    home.get("/catalog", &[unsampled]);
    let sampled = "traceparent: 00-11111111111111111111111111111111-3333333333333333-01";
    assert_eq!(home.get("/home?reader=ada", &[sampled]), "[]");
    let count =
        |name: &str| spans.lock().unwrap().iter().filter(|(_, span)| span.name == name).count();
    eventually(|| ["GET /home", "GET", "WITH", "SELECT"].map(count) == [1, 2, 1, 5]);

    let spans = spans.lock().unwrap();
    assert!(spans.iter().all(|(_, span)| span.trace_id == [0x11; 16]), "{spans:?}");
    let named = |name: &str| spans.iter().find(|(_, span)| span.name == name).unwrap();
    let ancestors = |name| {
        let parent = |span: &&Span| {
            spans
                .iter()
                .map(|(_, candidate)| candidate)
                .find(|candidate| candidate.span_id == span.parent_span_id)
        };
        std::iter::successors(Some(&named(name).1), parent)
            .map(|span| &*span.name)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        ancestors("WITH"),
        ["WITH", "GET /ranking", "GET", "GET /shelf", "GET", "GET /home"]
    );
    assert_eq!(ancestors("SELECT"), ["SELECT", "load titles", "GET /shelf", "GET", "GET /home"]);
    let (service, request) = named("GET /home");
    let (_, statement) = named("WITH");
    assert_eq!(request.parent_span_id, [0x33; 8]);
    assert!(value(service, "service.name").contains("\"home\""));
    assert!(value(&request.attributes, "http.route").contains("\"/home\""));
    assert!(value(&request.attributes, "http.response.status_code").contains("200"));
    assert!(value(&statement.attributes, "db.query.text").contains("WHERE n<?)"));
    assert!(value(&statement.attributes, "db.system.name").contains("\"sqlite\""));
    assert!(value(&statement.attributes, "db.query.text").contains("LIMIT ?"));
    assert!(value(&named("GET").1.attributes, "url.full").contains(&shelf.url));
    // Exporting doesn't turn the page on.
    assert_eq!(home.requests("")["status"], 404);
}

#[test]
fn a_silent_collector_holds_up_neither_requests_nor_the_end() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", silent.local_addr().unwrap());
    let variables = [
        ("OTEL_EXPORTER_OTLP_ENDPOINT", &*url),
        ("OTEL_EXPORTER_OTLP_TIMEOUT", "3600000"),
        ("OTEL_BSP_SCHEDULE_DELAY", "1"),
        ("OTEL_BSP_MAX_QUEUE_SIZE", "2"),
    ];
    let mut node = start(&program::new_ip(), None, &variables);
    node.get("/catalog", &[]);
    let _unanswered = silent.accept().unwrap();
    for _ in 0..10 {
        assert!(node.get("/catalog", &[]).contains("items"));
    }
    node.program.wait_for_log("queue full");
    node.program.signal("TERM");
    assert_eq!(node.program.exit_code(), Some(0));
}

#[test]
fn timed_a_stopping_server_sends_its_last_spans() {
    let spans = Spans::default();
    let url = collector(&spans);
    let variables =
        [("OTEL_EXPORTER_OTLP_ENDPOINT", &*url), ("OTEL_BSP_SCHEDULE_DELAY", "3600000")];
    let mut node = start(&program::new_ip(), None, &variables);
    node.get("/catalog", &[]);
    node.program.signal("TERM");
    node.program.wait();
    assert!(spans.lock().unwrap().iter().any(|(_, span)| span.name == "GET /catalog"));
}

#[test]
fn an_absent_collector_is_reported_once_with_advice() {
    let url = format!("http://{}:1", program::new_ip());
    let variables = [("OTEL_EXPORTER_OTLP_ENDPOINT", &*url), ("OTEL_BSP_SCHEDULE_DELAY", "1")];
    let mut node = start(&program::new_ip(), None, &variables);
    node.get("/catalog", &[]);
    node.program.wait_for_log("usually 4318");
    node.get("/catalog", &[]);
    node.program.signal("TERM");
    node.program.wait();
    let log = node.program.log();
    assert!(
        log.matches("usually 4318").count() == 1 && !log.contains("opentelemetry-otlp"),
        "{log}"
    );
}

#[test]
fn rejected_spans_and_ineffective_settings_are_reported() {
    let url = collector(&Spans::default());
    let variables = [
        ("OTEL_EXPORTER_OTLP_ENDPOINT", &*url),
        ("OTEL_BSP_SCHEDULE_DELAY", "1"),
        ("OTEL_EXPORTER_OTLP_HEADERS", "x-plan=free"),
        ("OTEL_TRACES_SAMPLER", "allways_off"),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "grcp"),
        ("OTEL_EXPORTER_OTLP_CERTIFICATE", "ca.pem"),
    ];
    let mut node = start(&program::new_ip(), None, &variables);
    node.get("/catalog", &[]);
    for text in ["allways_off", "grcp", "CERTIFICATE has no effect", "over quota"] {
        node.program.wait_for_log(text);
    }
    node.finding("export", "over quota");
}
