//! Renders the page of the jobs.

use doudou_jobs::{Count, Listed, State};
use http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::{LISTED, STATES, View, Views, duration, has_due_time, utc};
use crate::Response;
use crate::manage::frame::Frame;
use crate::manage::html::Html;
use crate::manage::requests::url;
use crate::manage::times::Span;
use crate::manage::with_headers;

const INTRO: &str = "The stored jobs and the schedules. A job that is done leaves this page, unless \
                     its method keeps it. Also as <a href=\"jobs.json\">JSON</a>.";

/// Like that of the other pages, but with forms and without scripts.
const POLICY: &str = "default-src 'none'; style-src 'self'; img-src data:; base-uri 'none'; \
                      form-action 'self'; frame-ancestors 'none'";

/// Without it, a browser would send a form with `Origin: null`.
const HEAD: &str = "<meta name=\"referrer\" content=\"same-origin\">\n";

pub(in crate::manage) fn page(frame: &Frame, views: &Views<'_>) -> Response {
    let mut main = Html::title("Jobs");
    main.push(&Html::paragraph(&Html::fixed(INTRO)));
    for view in views {
        main.push(
            &view.as_ref().map_or_else(|error| Html::paragraph(&Html::text(error)), View::html),
        );
    }
    let headers = [(CONTENT_TYPE, "text/html; charset=utf-8"), (CONTENT_SECURITY_POLICY, POLICY)];
    with_headers(headers, frame.html("jobs", HEAD, &main, ""))
}

pub(super) fn encoded(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

pub(super) fn button(action: &str, label: &str) -> Html {
    let button = Html::element("button", [], &Html::text(label));
    Html::element("form", [("method", &"post"), ("action", &action)], &button)
}

fn request_link(id: &str) -> Html {
    Html::link(&url("requests", "show", id), &Html::text("Request"))
}

/// Renders the buttons for `jobs/{target}/…`. Cancelling takes a second click.
fn actions(target: &str, query: &str, [retry, cancel]: [&str; 2]) -> Html {
    let action = |name| format!("jobs/{target}/{name}{query}");
    let mut html = if retry.is_empty() { Html::default() } else { button(&action("retry"), retry) };
    html.push(&Html::folded(&Html::text(cancel), &button(&action("cancel"), "Delete for good")));
    Html::element("div", [("class", &"actions")], &html)
}

impl View<'_> {
    fn html(&self) -> Html {
        let columns = ["Job", "Due", "Oldest due", "Delayed", "Running", "Failed", "Actions"];
        let mut html = Html::table(columns, self.counts.iter().map(|count| self.kind(count)));
        if !self.causes.is_empty() {
            let rows = self.causes.iter().map(|(kind, state, cause)| {
                let job = Html::link(
                    &url(&url("jobs", "kind", kind), "from", &cause.id),
                    &Html::text("Job"),
                );
                let class = if *state == "failed" { "bad" } else { "warn" };
                [
                    Html::code(kind),
                    Html::badge(class, format_args!("{} {state}", cause.jobs)),
                    Html::code(&cause.note.error),
                    self.time(cause.note.at),
                    Html::words(
                        [job].into_iter().chain(cause.request_id.as_deref().map(request_link)),
                    ),
                ]
            });
            html.push(&Html::heading("Errors"));
            html.push(&Html::table(["Job", "Jobs", "Newest error", "Time", "Example"], rows));
            html.push(&Html::notes(&self.notes));
        }
        let schedules = self.queue.worker.schedules(self.now).map(|([kind, cron, zone], next)| {
            let next = next.map_or_else(|| Html::faint("none"), |next| self.time(next));
            [Html::code(kind), Html::code(cron), Html::text(zone), next]
        });
        let schedules: Vec<_> = schedules.collect();
        if !schedules.is_empty() {
            html.push(&Html::heading("Schedules"));
            html.push(&Html::table(["Job", "Schedule", "Time zone", "Next tick"], schedules));
        }
        #[cfg(feature = "topics")]
        html.push(&self.subscriptions.html());
        for ((state, name), jobs) in STATES.iter().zip(&self.lists) {
            if jobs.is_empty() {
                continue;
            }
            html.push(&Html::heading(name[..1].to_uppercase() + &name[1..]));
            let time = if has_due_time(*state) { "Due" } else { "Stored" };
            let columns = ["Job", "Arguments", time, "Attempts", "Errors", "Actions"];
            let table = Html::table(columns, jobs.iter().map(|job| self.job(job, *state)));
            html.push(&match jobs.len() {
                count if count <= 5 || self.has_start => table,
                count => Html::folded(&Html::text(format_args!("Show {count} jobs")), &table),
            });
            if jobs.len() == LISTED as usize {
                html.push(&Html::paragraph(&Html::text(format_args!("Only {LISTED} are listed."))));
                if matches!(state, State::Failed | State::Done) {
                    html.push(&Html::link(
                        &url(&self.url, "from", &jobs[jobs.len() - 1].id),
                        &Html::text("Older jobs"),
                    ));
                }
            }
        }
        html
    }

    fn time(&self, time: i64) -> Html {
        let text = match time - self.now {
            ahead @ 1.. => format!("in {}", Span(duration(ahead))),
            behind => format!("{} ago", Span(duration(-behind))),
        };
        let exact = format!("{:#}", utc(time));
        let title = format!("{} UTC", utc(time));
        Html::element("time", [("datetime", &exact), ("title", &title)], &Html::text(text))
    }

    fn kind(&self, count: &Count) -> [Html; 7] {
        let query = format!("?kind={}", encoded(&count.kind));
        let name = Html::link(&format!("jobs{query}"), &Html::code(&count.kind));
        let elsewhere = (!self.queue.runs(&count.kind)).then(|| Html::faint("doesn’t run here"));
        let paused = count.is_paused.then(|| Html::badge("bad", "paused"));
        let (failed, mut buttons) = match count.failed {
            0 => (Html::text(0), Html::default()),
            failed => (
                Html::badge("bad", failed),
                actions("failed", &query, ["Retry the failed", "Cancel the failed"]),
            ),
        };
        if count.due + count.delayed > 0 {
            // Running all waiting jobs now would also run those that were delayed on purpose.
            if count.oldest_retried > 0 {
                buttons.push(&button(
                    &format!("jobs/waiting/retry{query}&error="),
                    "Run the retries now",
                ));
            }
            buttons.push(&actions("waiting", &query, ["", "Cancel the waiting"]));
        }
        let label = if count.is_paused { "Resume" } else { "Pause" };
        buttons.push(&button(&format!("jobs/all/{}{query}", label.to_lowercase()), label));
        [
            Html::words([name].into_iter().chain(elsewhere).chain(paused)),
            Html::text(count.due),
            if count.due > 0 { Html::text(Span(duration(count.oldest))) } else { Html::default() },
            Html::text(count.delayed),
            Html::text(count.running),
            failed,
            Html::element("div", [("class", &"actions")], &buttons),
        ]
    }

    fn job(&self, job: &Listed, state: State) -> [Html; 6] {
        let line = |content| Html::element("div", [], &content);
        let ids = job.request_id.iter().map(|id| line(Html::faint(format_args!("request {id}"))));
        let ids = Html::words([Html::faint(&job.id)].into_iter().chain(ids));
        let request = job.request_id.as_deref().map(request_link);
        let name = [Html::folded(&Html::code(&job.kind), &ids)].into_iter().chain(request);
        let key = job.key.iter().map(|key| Html::faint(format_args!("key {key}")));
        let rule = job
            .schedule
            .iter()
            .map(|[name, cron, zone]| Html::text(format_args!("{name}: {cron}, {zone}")));
        let name = name.chain(key).chain(rule);
        let errors = job.notes.last().map(|last| {
            let all = job.notes.iter().map(|note| {
                let label =
                    Html::faint(format_args!("attempt {}, {} UTC:", note.attempt, utc(note.at)));
                line(Html::words([label, Html::text(&note.error)]))
            });
            Html::folded(&Html::text(&last.error), &Html::words(all))
        });
        let retry = match state {
            State::Failed => "Retry",
            State::Waiting if job.due_at > Some(self.now) => "Run now",
            _ => "",
        };
        [
            Html::words(name.map(line)),
            self.arguments(job).map_or_else(|| Html::faint("not shown"), Html::code),
            self.time(job.due_at.filter(|_| has_due_time(state)).unwrap_or(job.created_at)),
            Html::text(job.attempts),
            errors.unwrap_or_default(),
            match state {
                State::Done => Html::default(),
                _ => actions(&encoded(&job.id), "", [retry, "Cancel"]),
            },
        ]
    }
}
