//! Renders the page of the jobs.

use doudou_jobs::{Count, Listed, Note, State};
use http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::{
    ErrorGroup, MAX_LISTED_JOBS, STATES, View, Views, due_time, duration, has_due_time, rfc3339,
    utc,
};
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

/// The most jobs of a list that is shown without a click.
const MAX_UNFOLDED_JOBS: usize = 5;

pub(in crate::manage) fn page(frame: &Frame, views: &Views<'_>) -> Response {
    let mut main = Html::title("Jobs");
    main.push(&Html::paragraph(&Html::fixed(INTRO)));
    for view in views {
        match view {
            Ok(view) => main.push(&view.html()),
            Err(error) => main.push(&Html::paragraph(&Html::text(error))),
        }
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
fn actions(target: &str, query: &str, retry_label: Option<&str>, cancel_label: &str) -> Html {
    let mut html = Html::default();
    if let Some(label) = retry_label {
        html.push(&button(&format!("jobs/{target}/retry{query}"), label));
    }
    let delete = button(&format!("jobs/{target}/cancel{query}"), "Delete for good");
    html.push(&Html::folded(&Html::text(cancel_label), &delete));
    Html::element("div", [("class", &"actions")], &html)
}

impl View<'_> {
    fn html(&self) -> Html {
        let columns = ["Job", "Due", "Oldest due", "Delayed", "Running", "Failed", "Actions"];
        let mut html = Html::table(columns, self.counts.iter().map(|count| self.kind_row(count)));
        html.push(&self.errors_section());
        html.push(&self.schedules_section());
        #[cfg(feature = "topics")]
        html.push(&self.subscriptions.html());
        for ((state, name), jobs) in STATES.iter().zip(&self.lists) {
            html.push(&self.jobs_section(*state, name, jobs));
        }
        html
    }

    fn errors_section(&self) -> Html {
        if self.errors.groups.is_empty() {
            return Html::default();
        }
        let rows = self.errors.groups.iter().map(|group| self.error_row(group));
        let mut html = Html::heading("Errors");
        html.push(&Html::table(["Job", "Jobs", "Newest error", "Time", "Example"], rows));
        html.push(&Html::notes(&self.errors.notes));
        html
    }

    fn error_row(&self, group: &ErrorGroup) -> [Html; 5] {
        let ErrorGroup { kind, state, cause } = group;
        let job_url = url(&url("jobs", "kind", kind), "from", &cause.id);
        let mut links = vec![Html::link(&job_url, &Html::text("Job"))];
        if let Some(id) = &cause.request_id {
            links.push(request_link(id));
        }
        let class = if *state == "failed" { "bad" } else { "warn" };
        [
            Html::code(kind),
            Html::badge(class, format_args!("{} {state}", cause.jobs)),
            Html::code(&cause.note.error),
            self.time(cause.note.at),
            Html::words(links),
        ]
    }

    fn schedules_section(&self) -> Html {
        let mut rows = Vec::new();
        for ([kind, cron, zone], next_tick) in self.queue.worker.schedules(self.now) {
            let next_tick = match next_tick {
                Some(time) => self.time(time),
                None => Html::faint("none"),
            };
            rows.push([Html::code(kind), Html::code(cron), Html::text(zone), next_tick]);
        }
        if rows.is_empty() {
            return Html::default();
        }
        let mut html = Html::heading("Schedules");
        html.push(&Html::table(["Job", "Schedule", "Time zone", "Next tick"], rows));
        html
    }

    /// Renders the list of the jobs in one state, or nothing if there are none.
    fn jobs_section(&self, state: State, state_name: &str, jobs: &[Listed]) -> Html {
        let Some(last_job) = jobs.last() else { return Html::default() };
        let mut html = Html::heading(state_name[..1].to_uppercase() + &state_name[1..]);

        let time = if has_due_time(state) { "Due" } else { "Stored" };
        let columns = ["Job", "Arguments", time, "Attempts", "Errors", "Actions"];
        let table = Html::table(columns, jobs.iter().map(|job| self.job_row(job, state)));
        if jobs.len() <= MAX_UNFOLDED_JOBS || self.has_start {
            html.push(&table);
        } else {
            let summary = Html::text(format_args!("Show {} jobs", jobs.len()));
            html.push(&Html::folded(&summary, &table));
        }

        if jobs.len() == MAX_LISTED_JOBS as usize {
            let note = Html::text(format_args!("Only {MAX_LISTED_JOBS} are listed."));
            html.push(&Html::paragraph(&note));
            if matches!(state, State::Failed | State::Done) {
                let next_page = url(&self.url, "from", &last_job.id);
                html.push(&Html::link(&next_page, &Html::text("Older jobs")));
            }
        }
        html
    }

    /// Renders a time relative to the database's clock, with the exact time as a tooltip.
    fn time(&self, time: i64) -> Html {
        let text = match time - self.now {
            ahead @ 1.. => format!("in {}", Span(duration(ahead))),
            behind => format!("{} ago", Span(duration(-behind))),
        };
        let exact = rfc3339(time);
        let title = format!("{} UTC", utc(time));
        Html::element("time", [("datetime", &exact), ("title", &title)], &Html::text(text))
    }

    fn kind_row(&self, count: &Count) -> [Html; 7] {
        let query = format!("?kind={}", encoded(&count.kind));
        let mut name = vec![Html::link(&format!("jobs{query}"), &Html::code(&count.kind))];
        if !self.queue.runs(&count.kind) {
            name.push(Html::faint("doesn’t run here"));
        }
        if count.is_paused {
            name.push(Html::badge("bad", "paused"));
        }
        [
            Html::words(name),
            Html::text(count.due),
            if count.due > 0 { Html::text(Span(duration(count.oldest))) } else { Html::default() },
            Html::text(count.delayed),
            Html::text(count.running),
            if count.failed > 0 { Html::badge("bad", count.failed) } else { Html::text(0) },
            kind_actions(count, &query),
        ]
    }

    fn job_row(&self, job: &Listed, state: State) -> [Html; 6] {
        let arguments = match self.arguments(job) {
            Some(text) => Html::code(text),
            None => Html::faint("not shown"),
        };
        [
            job_name(job),
            arguments,
            self.time(due_time(job, state).unwrap_or(job.created_at)),
            Html::text(job.attempts),
            job_errors(&job.notes),
            self.job_actions(job, state),
        ]
    }

    fn job_actions(&self, job: &Listed, state: State) -> Html {
        let is_delayed = job.due_at.is_some_and(|due_at| due_at > self.now);
        let retry_label = match state {
            State::Done => return Html::default(),
            State::Failed => Some("Retry"),
            State::Waiting if is_delayed => Some("Run now"),
            _ => None,
        };
        actions(&encoded(&job.id), "", retry_label, "Cancel")
    }
}

/// Renders the buttons that act on many jobs of the kind that `query` selects.
fn kind_actions(count: &Count, query: &str) -> Html {
    let mut buttons = Html::default();
    if count.failed > 0 {
        buttons.push(&actions("failed", query, Some("Retry the failed"), "Cancel the failed"));
    }
    if count.due + count.delayed > 0 {
        // Running all waiting jobs now would also run those that were delayed on purpose.
        if count.oldest_retried > 0 {
            let action = format!("jobs/waiting/retry{query}&error=");
            buttons.push(&button(&action, "Run the retries now"));
        }
        buttons.push(&actions("waiting", query, None, "Cancel the waiting"));
    }
    if count.is_paused {
        buttons.push(&button(&format!("jobs/all/resume{query}"), "Resume"));
    } else {
        buttons.push(&button(&format!("jobs/all/pause{query}"), "Pause"));
    }
    Html::element("div", [("class", &"actions")], &buttons)
}

/// Renders a job's kind, which unfolds to its ids, and then its request, key and schedule.
fn job_name(job: &Listed) -> Html {
    let mut ids = vec![Html::faint(&job.id)];
    if let Some(id) = &job.request_id {
        ids.push(line(&Html::faint(format_args!("request {id}"))));
    }

    let mut lines = vec![Html::folded(&Html::code(&job.kind), &Html::words(ids))];
    if let Some(id) = &job.request_id {
        lines.push(request_link(id));
    }
    if let Some(key) = &job.key {
        lines.push(Html::faint(format_args!("key {key}")));
    }
    if let Some([name, cron, zone]) = &job.schedule {
        lines.push(Html::text(format_args!("{name}: {cron}, {zone}")));
    }
    Html::words(lines.iter().map(line))
}

/// Renders a job's last error, which unfolds to all its stored errors.
fn job_errors(notes: &[Note]) -> Html {
    let Some(last) = notes.last() else { return Html::default() };
    let lines = notes.iter().map(|note| {
        let label = Html::faint(format_args!("attempt {}, {} UTC:", note.attempt, utc(note.at)));
        line(&Html::words([label, Html::text(&note.error)]))
    });
    Html::folded(&Html::text(&last.error), &Html::words(lines))
}

fn line(content: &Html) -> Html {
    Html::element("div", [], content)
}
