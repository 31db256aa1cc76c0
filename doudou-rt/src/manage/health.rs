//! Readiness state and checks.

use std::convert::Infallible;
use std::fmt;
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::AtomicU8;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use http::StatusCode;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::task::{Id, JoinSet};
use tokio::time::{Instant, sleep, timeout};

use super::html::Html;
use super::json_response;
use crate::error::Chain;
use crate::registry::Registry;
use crate::service::BoxFuture;
use crate::{BoxError, Problem, Response};

/// Cache time of check results. The endpoint is public and must not be able to overload a database.
const CACHE_TIME: Duration = Duration::from_secs(1);

// Lifecycle states, independent of the checks.
const STARTING: u8 = 0;
const READY: u8 = 1;
const STOPPING: u8 = 2;

/// The readiness state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum State {
    /// Not serving yet.
    Starting,
    /// Serving, and all checks pass.
    Ready,
    /// Serving, but a check fails.
    Failing,
    /// Shutting down.
    Stopping,
}

impl State {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Ready => "ready",
            Self::Failing => "failing",
            Self::Stopping => "stopping",
        }
    }
}

/// Tracks readiness. A server is ready between startup and shutdown while all checks pass.
#[derive(Debug)]
pub(crate) struct Health {
    state: AtomicU8,
    checks: Vec<Check>,
    limit: Duration,
    last: Mutex<Option<Round>>,
}

/// A named readiness check.
pub(crate) struct Check {
    name: String,
    /// Whether only probes learn its result, and neither the log nor other nodes.
    pub(crate) is_for_probes: bool,
    run: Arc<dyn Fn() -> BoxFuture<Result<(), BoxError>> + Send + Sync>,
}

impl Check {
    pub(crate) fn new<F, R, E>(name: String, check: F) -> Self
    where
        F: Fn() -> R + Send + Sync + 'static,
        R: Future<Output = Result<(), E>> + Send + 'static,
        E: Into<BoxError>,
    {
        let run = move || -> BoxFuture<Result<(), BoxError>> {
            let check = check();
            Box::pin(async move { check.await.map_err(Into::into) })
        };
        Self { name, is_for_probes: false, run: Arc::new(run) }
    }
}

impl fmt::Debug for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Check").field(&self.name).finish()
    }
}

/// The readiness state, with the results of the checks if they ran.
pub(super) struct Readiness {
    pub(super) state: State,
    outcomes: Arc<[Outcome]>,
}

/// The outcome of all checks, in their order.
#[derive(Debug, Clone)]
struct Round {
    end: Instant,
    outcomes: Arc<[Outcome]>,
}

#[derive(Debug, Default)]
struct Outcome {
    error: Option<CheckError>,
    took: Duration,
}

#[derive(Debug, Clone)]
pub(super) struct CheckError {
    pub(super) message: String,
    /// Whether an outage of a database would explain the error.
    pub(super) may_be_database: bool,
}

impl Health {
    /// Creates the tracker. `limit` is the timeout of each check.
    pub(crate) fn new(checks: Vec<Check>, limit: Duration) -> Self {
        let state = AtomicU8::new(STARTING);
        Self { state, checks, limit, last: Mutex::new(None) }
    }

    /// Marks the start of serving (`true`) or of shutdown (`false`).
    pub(crate) fn set_ready(&self, ready: bool) {
        self.state.store(if ready { READY } else { STOPPING }, Relaxed);
    }

    /// Returns the state, running the checks if the server is serving.
    pub(super) async fn verdict(&self) -> Readiness {
        let state = match self.state.load(Relaxed) {
            STARTING => State::Starting,
            READY => State::Ready,
            _ => State::Stopping,
        };
        if state != State::Ready {
            return Readiness { state, outcomes: Arc::default() };
        }
        let outcomes = self.outcomes().await;
        let has_failed = outcomes.iter().any(|outcome| outcome.error.is_some());
        Readiness { state: if has_failed { State::Failing } else { state }, outcomes }
    }

    #[cfg(feature = "grpc")]
    pub(crate) async fn is_ready(&self) -> bool {
        self.verdict().await.state == State::Ready
    }

    /// Whether service discovery has to follow any check.
    pub(crate) fn has_announced_checks(&self) -> bool {
        self.checks.iter().any(|check| !check.is_for_probes)
    }

    /// Runs the checks, and gives their result to gossip and the registries.
    pub(crate) async fn announce(&self, registry: &Registry) {
        let outcomes = self.outcomes().await;
        let mut pairs = self.checks.iter().zip(&*outcomes);
        registry.0.set_ready(
            pairs.all(|(check, outcome)| check.is_for_probes || outcome.error.is_none()),
        );
    }

    /// Calls [`announce`](Self::announce) every second, until the future is dropped.
    pub(crate) async fn keep_announcing(&self, registry: Option<&Registry>) -> Infallible {
        let registry = match registry {
            Some(registry) if self.has_announced_checks() => registry,
            _ => pending().await,
        };
        loop {
            self.announce(registry).await;
            sleep(CACHE_TIME).await;
        }
    }

    /// Returns the name and the error of each failing check. Omits the checks that only readiness
    /// probes use.
    pub(super) async fn failures(&self) -> Vec<(&str, CheckError)> {
        let outcomes = self.verdict().await.outcomes;
        let mut failures = Vec::new();
        for (check, outcome) in self.checks.iter().zip(&*outcomes) {
            if let Some(error) = &outcome.error
                && !check.is_for_probes
            {
                failures.push((check.name.as_str(), error.clone()));
            }
        }
        failures
    }

    /// Answers a readiness probe. Errors and durations are included only with `details`.
    pub(super) async fn response(&self, details: bool) -> Response {
        let Readiness { state, outcomes } = self.verdict().await;
        let pairs = || self.checks.iter().zip(&*outcomes);
        let checks: Value = pairs().map(|(check, outcome)| check.json(outcome, details)).collect();
        let problem = match state {
            State::Ready => {
                return json_response(&json!({ "state": state.name(), "checks": checks }));
            }
            State::Failing => {
                let failed = pairs().filter(|(_, outcome)| outcome.error.is_some());
                let failed: Vec<&str> = failed.map(|(check, _)| &*check.name).collect();
                let detail = format_args!("failing checks: {}", failed.join(", "));
                Problem::new(503).with_detail(detail).with("checks", checks)
            }
            State::Starting | State::Stopping => {
                Problem::new(503).with_detail(format_args!("the server is {}", state.name()))
            }
        };
        problem.with("state", state.name()).into_response()
    }

    /// Answers a readiness probe as Spring Boot's Actuator does.
    pub(super) async fn actuator_response(&self) -> Response {
        let (code, status) = match self.verdict().await.state {
            State::Ready => (StatusCode::OK, "UP"),
            State::Failing => (StatusCode::SERVICE_UNAVAILABLE, "DOWN"),
            State::Starting | State::Stopping => {
                (StatusCode::SERVICE_UNAVAILABLE, "OUT_OF_SERVICE")
            }
        };
        let mut response = json_response(&json!({ "status": status }));
        *response.status_mut() = code;
        response
    }

    /// Renders the results as a table; empty if there are none.
    pub(super) fn html(&self, verdict: &Readiness) -> Html {
        if verdict.outcomes.is_empty() {
            return Html::default();
        }
        let rows = self.checks.iter().zip(&*verdict.outcomes).map(|(check, outcome)| {
            let (state, message) = match &outcome.error {
                None => (Html::badge("good", "up"), ""),
                Some(error) => (Html::badge("bad", "down"), error.message.as_str()),
            };
            [
                Html::text(&check.name),
                state,
                Html::text(format_args!("{:.1} ms", outcome.took.as_secs_f64() * 1_000.0)),
                Html::text(message),
            ]
        });
        Html::table(["Check", "State", "Took", "Error"], rows)
    }

    /// Returns the cached results, or runs the checks if the cache has expired.
    async fn outcomes(&self) -> Arc<[Outcome]> {
        if self.checks.is_empty() {
            return Arc::default();
        }
        // Concurrent probes wait here and share one run.
        let mut last = self.last.lock().await;
        if let Some(round) = &*last
            && round.end.elapsed() < CACHE_TIME
        {
            return round.outcomes.clone();
        }
        let outcomes = self.run().await;
        self.log_changes(last.as_ref(), &outcomes);
        *last = Some(Round { end: Instant::now(), outcomes: outcomes.clone() });
        outcomes
    }

    /// Runs the checks concurrently, each in a task to isolate panics. Dropping the future aborts
    /// them.
    async fn run(&self) -> Arc<[Outcome]> {
        let start = Instant::now();
        let mut tasks = JoinSet::new();
        let ids: Vec<Id> = self
            .checks
            .iter()
            .map(|check| {
                let run = check.run.clone();
                let limit = self.limit;
                tasks.spawn(async move { run_check(limit, run).await }).id()
            })
            .collect();

        // The tasks end in any order, but the outcomes must be in the order of the checks.
        let mut outcomes: Vec<Outcome> = Vec::new();
        outcomes.resize_with(ids.len(), Outcome::default);
        while let Some(joined) = tasks.join_next_with_id().await {
            let (id, result) = match joined {
                Ok(id_and_result) => id_and_result,
                Err(error) => {
                    tracing::error!(error = error.to_string(), "a readiness check panicked");
                    let message = "the check panicked".to_owned();
                    (error.id(), Err(CheckError { message, may_be_database: false }))
                }
            };
            if let Some(index) = ids.iter().position(|other| *other == id) {
                outcomes[index] = Outcome { error: result.err(), took: start.elapsed() };
            }
        }
        outcomes.into()
    }

    /// Logs the checks that have begun to fail or to succeed.
    fn log_changes(&self, last: Option<&Round>, outcomes: &[Outcome]) {
        for (index, (check, outcome)) in self.checks.iter().zip(outcomes).enumerate() {
            if check.is_for_probes {
                continue;
            }
            let had_failed = last
                .and_then(|round| round.outcomes.get(index))
                .is_some_and(|outcome| outcome.error.is_some());
            match &outcome.error {
                Some(CheckError { message: error, .. }) if !had_failed => {
                    tracing::warn!(check = check.name, error, "the service isn't ready");
                }
                None if had_failed => {
                    tracing::info!(check = check.name, "the readiness check passes again");
                }
                _ => {}
            }
        }
    }
}

/// Runs a check with a timeout. Secrets in its error are hidden.
async fn run_check(
    limit: Duration,
    run: Arc<dyn Fn() -> BoxFuture<Result<(), BoxError>> + Send + Sync>,
) -> Result<(), CheckError> {
    let error = match timeout(limit, run()).await {
        Ok(Ok(())) => return Ok(()),
        Ok(Err(error)) => error,
        Err(_) => {
            let message = format!("no answer within {limit:?}");
            return Err(CheckError { message, may_be_database: true });
        }
    };
    #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
    let may_be_database = error.is::<doudou_db::Error>();
    #[cfg(not(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite")))]
    let may_be_database = false;
    let message = doudou_text::secret::hide(&Chain(&*error).to_string());
    Err(CheckError { message, may_be_database })
}

impl Check {
    fn json(&self, outcome: &Outcome, details: bool) -> Value {
        let is_up = outcome.error.is_none();
        let mut json = json!({ "name": self.name, "state": if is_up { "up" } else { "down" } });
        if details && let Some(members) = json.as_object_mut() {
            members.insert("ms".to_owned(), json!(outcome.took.as_secs_f64() * 1_000.0));
            if let Some(error) = &outcome.error {
                members.insert("error".to_owned(), json!(error.message));
            }
        }
        json
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};
    use std::sync::atomic::AtomicUsize;

    use http_body_util::BodyExt;
    use tokio::time::{advance, sleep};

    use super::*;

    const CHECK_TIMEOUT: Duration = Duration::from_millis(900);

    fn health(checks: Vec<Check>) -> Health {
        let health = Health::new(checks, CHECK_TIMEOUT);
        health.set_ready(true);
        health
    }

    async fn ask(health: &Health, details: bool) -> (u16, Value) {
        let response = health.response(details).await;
        let status = response.status().as_u16();
        let body = response.into_body().collect().await.unwrap().to_bytes();
        (status, serde_json::from_slice(&body).unwrap())
    }

    fn check<R>(name: &str, check: impl Fn() -> R + Send + Sync + 'static) -> Check
    where
        R: Future<Output = Result<(), String>> + Send + 'static,
    {
        Check::new(name.to_owned(), check)
    }

    fn give_up() -> Result<(), String> {
        panic!("the check gave up")
    }

    #[tokio::test(start_paused = true)]
    async fn checks_run_at_once_and_one_that_fails_hangs_or_panics_is_named() {
        let health = health(vec![
            check("slow", || async {
                sleep(Duration::from_millis(500)).await;
                Ok(())
            }),
            check("database", || async { Err("connection refused".to_owned()) }),
            check("queue", pending),
            check("mail", || async { give_up() }),
            check("files", || ready(give_up())),
        ]);
        let start = Instant::now();
        let (status, body) = ask(&health, true).await;
        assert_eq!(start.elapsed(), CHECK_TIMEOUT);
        assert_eq!((status, &body["status"]), (503, &json!(503)), "{body}");
        assert_eq!(body["detail"], "failing checks: database, queue, mail, files");
        assert_eq!(body["state"], "failing");
        let checks = body["checks"].as_array().unwrap();
        let found: Vec<_> = checks
            .iter()
            .map(|check| (check["name"].as_str().unwrap(), check["error"].as_str().unwrap_or("")))
            .collect();
        let expected = [
            ("slow", ""),
            ("database", "connection refused"),
            ("queue", "no answer within 900ms"),
            ("mail", "the check panicked"),
            ("files", "the check panicked"),
        ];
        assert_eq!(found, expected);
        assert_eq!(checks[0]["state"], "up");
        let verdict = health.verdict().await;
        assert_eq!(verdict.state, State::Failing);
        let page = health.html(&verdict).to_string();
        assert!(page.contains("connection refused") && page.contains("500.0 ms"), "{page}");
    }

    #[tokio::test]
    async fn check_errors_are_shown_only_to_authorised_callers() {
        let health = health(vec![check("database", || async { Err("at 10.0.0.7".to_owned()) })]);
        let (status, body) = ask(&health, false).await;
        assert_eq!(status, 503);
        assert_eq!(body["checks"], json!([{ "name": "database", "state": "down" }]));
        assert!(!body.to_string().contains("10.0.0.7"), "{body}");
        let (_, body) = ask(&health, true).await;
        assert_eq!(body["checks"][0]["error"], "at 10.0.0.7");
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_requests_share_one_cached_check_run() {
        let runs = Arc::new(AtomicUsize::new(0));
        let counted = runs.clone();
        let health = Arc::new(health(vec![check("database", move || {
            let run = counted.fetch_add(1, Relaxed);
            async move {
                sleep(Duration::from_millis(100)).await;
                if run == 0 { Err("not yet".to_owned()) } else { Ok(()) }
            }
        })]));
        let mut asking = JoinSet::new();
        for _ in 0..50 {
            let health = health.clone();
            asking.spawn(async move { ask(&health, false).await.0 });
        }
        assert_eq!(asking.join_all().await, [503; 50]);
        assert_eq!((ask(&health, false).await.0, runs.load(Relaxed)), (503, 1));
        advance(CACHE_TIME).await;
        let (status, body) = ask(&health, false).await;
        assert_eq!((status, runs.load(Relaxed)), (200, 2));
        let checks = json!([{ "name": "database", "state": "up" }]);
        assert_eq!(body, json!({ "state": "ready", "checks": checks }));
    }

    #[tokio::test]
    async fn nothing_is_checked_before_the_start_and_after_the_first_signal() {
        let health = Health::new(vec![check("database", || async { give_up() })], CHECK_TIMEOUT);
        let (status, body) = ask(&health, true).await;
        assert_eq!((status, &body["state"]), (503, &json!("starting")));
        health.set_ready(false);
        let (status, body) = ask(&health, true).await;
        assert_eq!((status, &body["detail"]), (503, &json!("the server is stopping")));
        assert_eq!(body["checks"], Value::Null);
    }

    #[tokio::test]
    async fn a_service_without_checks_is_ready_while_it_serves() {
        let (status, body) = ask(&health(Vec::new()), false).await;
        assert_eq!((status, body), (200, json!({ "state": "ready", "checks": [] })));
    }
}
