//! Incidents in a cluster in which `shop` calls `stock`, from the nodes' records to the cards.

use std::sync::Arc;
use std::time::Instant;

use doudou_context::Current;
use doudou_context::recording::{self, Kind, Origin, Outcome};
use serde_json::json;

use super::report::UNATTENDED;
use super::*;
use crate::Route;
use crate::metrics::Reading;
use crate::recording::Records;

const PATHS: [&str; 3] = ["/items", "/cart", "/price"];
const SLOW_REQUEST_TIME: Duration = Duration::from_secs(20);

struct Node {
    name: &'static str,
    version: &'static str,
    records: Arc<Records>,
    metrics: String,
    findings: Vec<Finding>,
}

impl Node {
    fn new(name: &'static str) -> Self {
        let routes = PATHS.map(|path| Route::new("", "GET", path));
        let records = Records::new(
            &crate::Config::default(),
            1 << 20,
            String::new(),
            &routes.each_ref(),
            None,
        );
        Self { name, version: "1", records, metrics: String::new(), findings: Vec::new() }
    }

    /// Records a request that spends a long time in one span. It hangs unless it has a status.
    fn request(&self, path: &str, kind: Kind, text: &str, status: Option<u16>) {
        let route = PATHS.iter().position(|own| *own == path).unwrap();
        let origin = Origin::Request { route, peer: [127, 0, 0, 1].into() };
        let recorder = &self.records.recorder;
        let mut root =
            recorder.request(origin, &mut Current::get(), "GET", path, std::iter::empty());
        root.during(|| recording::add(kind, text, Instant::now(), SLOW_REQUEST_TIME, true));
        let outcome = status.map_or(Outcome::Done, Outcome::Status);
        root.end(outcome);
        let newest = recorder.recordings().remove(0);
        let mut entry = newest.entry();
        entry.start -= SLOW_REQUEST_TIME;
        entry.duration = status.map(|_| SLOW_REQUEST_TIME);
        entry.spans[0] = recording::Span {
            start: entry.start,
            duration: entry.duration,
            outcome,
            ..entry.spans[0]
        };
    }

    fn shed(&mut self, path: &str, resource: &str, count: u64) {
        let labels = format!(r#"method="GET",outcome="shed",path="{path}",resource="{resource}""#);
        self.metrics += &format!("http_requests_overloaded_total{{{labels}}} {count}\n");
    }

    /// Returns the report as another node receives it. All routes have a fast past.
    fn report(self) -> Report {
        let failures = Failures::new(None).unwrap();
        let mut report =
            counters::judge(&Reading::parse(&self.metrics), &[Reading::parse("")], &failures, true);
        recorded::add(&self.records, &failures, &mut report);
        for path in PATHS {
            let traffic = report.routes.entry(format!("GET {path}")).or_default();
            let took = if traffic.slow.is_some() { SLOW_REQUEST_TIME } else { Duration::ZERO };
            for _ in 0..10 {
                traffic.usual.count(Duration::ZERO, false);
                traffic.recent.count(took, false);
                traffic.latest.count(took, false);
            }
        }
        report.service = self.name.split_once('-').unwrap().0.into();
        report.findings.extend(self.findings);
        for finding in report.findings.iter_mut().chain(&mut report.minor) {
            finding.service.clone_from(&report.service);
            finding.nodes.push(self.name.into());
        }
        let report = Report { node: self.name.into(), version: self.version.into(), ..report };
        serde_json::from_value(json!(report)).unwrap()
    }
}

struct Cluster {
    shop: [Node; 2],
    stock: [Node; 2],
    status: Status,
}

type Incident = fn(&mut Cluster);

fn status(incidents: &[Incident]) -> Status {
    let [shop, stock] =
        [["shop-1", "shop-2"], ["stock-1", "stock-2"]].map(|names| names.map(Node::new));
    let mut cluster = Cluster { shop, stock, status: Status::default() };
    for incident in incidents {
        incident(&mut cluster);
    }
    cluster.status.merge(cluster.shop.into_iter().chain(cluster.stock).map(Node::report).collect());
    cluster.status
}

fn cards(status: &Status) -> Vec<String> {
    let problems = status.incidents().filter(|incident| !incident[0].note);
    problems.map(|incident| incident[0].key().join(" ").trim().to_owned()).collect()
}

fn outage() -> Finding {
    Finding::new("outage", "db:3306", "is unavailable", "").advising("check it")
}

fn overload(cluster: &mut Cluster) {
    for (node, shed) in cluster.stock.iter_mut().zip([122, 2]) {
        node.shed("/items", "pool", shed);
        node.metrics += "db_pool_wait_seconds_count 30\n";
        node.request("/items", Kind::Wait, "wait", Some(503));
    }
    cluster.shop[0].shed("/cart", "callee", 9);
    cluster.shop[0].request("/cart", Kind::Call, "GET stock", Some(503));
}

fn lock(cluster: &mut Cluster) {
    overload(cluster);
    cluster.stock[1].request("/items", Kind::Wait, "wait", None);
    cluster.stock[1].request("/items", Kind::Statement, "UPDATE item", None);
}

fn database_down(cluster: &mut Cluster) {
    overload(cluster);
    for node in cluster.shop.iter_mut().chain(&mut cluster.stock) {
        node.shed("/items", "database", 9);
        let check = Finding::new("check", "database", "fails", "").blaming([Dependency::Database]);
        node.findings.extend([check, Finding::new("database", "Jobs", "", ""), outage()]);
    }
}

fn database_frozen(cluster: &mut Cluster) {
    database_down(cluster);
    lock(cluster);
}

fn dependency_gone(cluster: &mut Cluster) {
    let absent = Finding::new("absent", "The service", "", "");
    cluster.status.add(Finding { service: "Post".into(), note: true, ..absent });
    cluster.status.aliases.insert((Dependency::service("Mail"), Dependency::service("Post")));
    for node in [&mut cluster.shop[0], &mut cluster.stock[0]] {
        node.metrics += "gdd_client_requests_total{outcome=\"no_node\",service=\"mail\"} 5\n";
    }
    cluster.stock[0].request("/cart", Kind::Call, "CALL mail", Some(500));
}

fn slow_replica(cluster: &mut Cluster) {
    cluster.stock[1].request("/price", Kind::Span, "compute", Some(200));
    cluster.shop[1].request("/items", Kind::Call, "GET stock", Some(200));
}

fn bad_release(cluster: &mut Cluster) {
    cluster.shop[1].version = "2";
    cluster.shop[1].request("/price", Kind::Log, "invalid digit", Some(500));
}

fn failing_job(cluster: &mut Cluster) {
    cluster.stock[0]
        .findings
        .extend(["failed", "retried"].map(|kind| Finding::new(kind, "Job a", "", "")));
}

fn workers_down(cluster: &mut Cluster) {
    for job in ["Job billing.charge", "Job billing.refund"] {
        let late = Finding::new("late", job, "", "").variant(Some(UNATTENDED));
        cluster.status.add(late.blaming([Dependency::service("billing")]));
    }
    cluster
        .status
        .add(Finding { service: "billing".into(), ..Finding::new("gone", "worker", "", "") });
}

/// Incidents with their cards, in the order of the page. Those of one database exclude each other.
const INCIDENTS: [(Incident, &str, bool); 9] = [
    (database_down, "shop outage db:3306", true),
    (database_frozen, "shop outage db:3306", true),
    (lock, "stock stuck GET /items", true),
    (dependency_gone, "Post absent The service", false),
    (workers_down, "late Job billing.charge", false),
    (overload, "stock overload GET /items", true),
    (bad_release, "shop failing GET /price", false),
    (failing_job, "stock failed Job a", false),
    (slow_replica, "stock slower GET /price", false),
];

#[test]
fn each_incident_is_one_card_that_names_its_cause() {
    assert!(status(&[|cluster| cluster.shop[0].version = "2"]).findings.is_empty());
    for (incident, card, _) in INCIDENTS {
        let status = status(&[incident]);
        assert_eq!(cards(&status), [card]);
        let first = &status.findings[0];
        assert!(
            first.since.is_some() && first.advice.is_some() && status.findings.len() > 1,
            "{card}"
        );
        let shown = format!("{} {}", status.html(), json!(status));
        assert_eq!(shown.contains("DB_POOL_SIZE"), first.kind == "overload", "{shown}");
        assert!(shown.contains("1 problem") && !shown.contains("clues"), "{shown}");
    }
}

#[test]
fn two_independent_incidents_are_two_cards() {
    for (index, &(one, first, is_database)) in INCIDENTS.iter().enumerate() {
        for &(other, second, _) in
            INCIDENTS[index + 1..].iter().filter(|other| !(other.2 && is_database))
        {
            assert_eq!(cards(&status(&[one, other])), [first, second]);
        }
    }
}

#[test]
fn the_counts_of_all_nodes_add_up() {
    let text = json!(status(&[overload])).to_string();
    assert!(text.contains("124 requests shed") && text.contains("60 of 60 operations"), "{text}");
}

#[test]
fn services_that_blame_each_other_keep_a_card() {
    let status = status(&[|cluster| {
        cluster.shop[0].request("/cart", Kind::Call, "GET stock", Some(500));
        cluster.stock[0].request("/cart", Kind::Call, "GET shop", Some(500));
    }]);
    assert_eq!(cards(&status).len(), 1);
}

#[test]
fn an_outage_explains_its_symptoms_until_they_expire() {
    fn recovered(cluster: &mut Cluster) {
        let mut onsets = onsets::Onsets::default();
        let start = Instant::now();
        let mut findings = vec![outage()];
        onsets.update(&mut findings, start);
        onsets.update(&mut findings, start + SLOW_REQUEST_TIME);
        assert_eq!(findings.remove(0).seconds, 20);
        onsets.update(&mut cluster.stock[0].findings, start + 2 * SLOW_REQUEST_TIME);
        onsets.update(&mut findings, start + SLOW_REQUEST_TIME + FAILURE_RETENTION);
        assert!(findings.is_empty());
    }
    assert_eq!(cards(&status(&[recovered, overload])), ["stock earlier db:3306"]);
    assert!(status(&[recovered]).findings.is_empty());
}

#[test]
fn the_findings_of_an_older_release_are_kept() {
    let status = status(&[overload, |cluster| {
        let old = json!([
            { "kind": "overload", "subject": "GET /items", "text": "7 requests shed; a cure" },
            { "kind": "failing", "subject": "Requests", "text": "fail" },
        ]);
        cluster.stock[1].findings = serde_json::from_value(old).unwrap();
    }]);
    assert_eq!(cards(&status), ["stock overload GET /items", "stock failing Requests"]);
    assert!(status.findings.iter().any(|finding| finding.text == "7 requests shed"));
}

#[test]
fn a_finding_keeps_its_released_json() {
    let finding =
        Finding::new("overload", "GET /", "sheds {}", "").advising("wait").counting([7, 0]);
    let json = serde_json::to_value(&finding).unwrap();
    assert_eq!([&json["text"], &json["clues"]["pattern"]], ["sheds 7; wait", "sheds {}; wait"]);
    let read: Finding = serde_json::from_value(json).unwrap();
    assert!(read.is_like(&finding) && read.text == "sheds 7" && read.cure == finding.cure);
}
