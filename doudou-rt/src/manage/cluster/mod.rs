//! The cluster registry page: diagram, member table and events. `live.js` polls for updates.
//!
//! An event stream would occupy one of the browser's few connections.

mod condition;
mod events;
mod json;
mod picture;
mod table;

use std::fmt::Display;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use condition::Condition;
use doudou_cluster::{JoinState, JoinStatus, RejectedJoin};
use http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG, HeaderValue, IF_NONE_MATCH,
};
use http::{HeaderMap, StatusCode};

use super::frame::Frame;
use super::html::Html;
use super::times::{Span, Utc};
use super::{filter, with_headers, with_type};
use crate::registry::{Event, Member, Members, Registry};
use crate::service::version::DOUDOU;
use crate::{Problem, Response};

/// Content security policy: only our style sheet and the update script.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
                      img-src 'self' data:; connect-src 'self'; base-uri 'none'; \
                      form-action 'none'; frame-ancestors 'none'";

const HEAD: &str = concat!(
    "<link rel=\"stylesheet\" href=\"registry/style.css?",
    env!("CARGO_PKG_VERSION"),
    "\">\n<script src=\"registry/live.js?",
    env!("CARGO_PKG_VERSION"),
    "\" defer></script>\n"
);

const INTRO: &str = "The nodes of the cluster, as this one knows them. Also as \
                    <a href=\"registry.json\">JSON</a>.";

/// Static parts of the page: state icons, connection status and node filter.
const AROUND: &str = concat!(
    include_str!("marks.svg"),
    "<noscript><p class=\"lead\">Without JavaScript this page shows the moment at which it was \
     loaded.</p></noscript>\n\
     <p id=\"live\" role=\"status\" hidden></p>\n"
);

const SCRIPT: &str = concat!(include_str!("../filter.js"), include_str!("live.js"));
const STYLE: &str = include_str!("style.css");

/// Renders the pages about this node's cluster.
pub(super) struct Cluster {
    registry: Registry,
    /// The name of the cluster, from `GDD_MEM_CLUSTER`.
    label: String,
    /// Distinguishes this process's versions from those of an earlier run.
    run: u64,
    seen: Mutex<Seen>,
}

/// The most recently rendered state.
#[derive(Default)]
struct Seen {
    members: Arc<Members>,
    last: Option<Event>,
    join: JoinStatus,
    /// Incremented whenever the content changes.
    version: u64,
}

/// A snapshot of the members and events.
struct View {
    members: Arc<Members>,
    /// Membership events, oldest first.
    events: Vec<Event>,
    join: JoinStatus,
    now: SystemTime,
    version: String,
}

impl Cluster {
    pub(super) fn new(registry: Registry, label: String) -> Self {
        let run = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        // Microseconds fit for 584,000 years.
        let run = run.as_micros() as u64;
        Self { registry, label, run, seen: Mutex::default() }
    }

    fn view(&self) -> View {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let members = self.registry.members();
        let events = self.registry.recent_events();
        let join = self.registry.0.join_status();
        let is_same = Arc::ptr_eq(&seen.members, &members)
            && seen.last.as_ref() == events.last()
            && seen.join == join;
        if !is_same {
            *seen = Seen {
                members: members.clone(),
                last: events.last().cloned(),
                join: join.clone(),
                version: seen.version + 1,
            };
        }
        let version = format!("{:x}-{}", self.run, seen.version);
        View { members, events, join, now: SystemTime::now(), version }
    }

    /// Renders the member counts for the overview.
    pub(super) fn summary(&self) -> Html {
        let view = self.view();
        let content = match view.this() {
            None => Html::text(NOT_STARTED),
            Some(_) => Html::text(view.counts_text()),
        };
        let mut html = Html::link("registry", &content);
        if !self.label.is_empty() {
            html = Html::words([html, Html::faint(format_args!("in {}", self.label))]);
        }
        html
    }

    /// Renders the registry as HTML.
    pub(super) fn page(&self, frame: &Frame) -> Response {
        let mut content = Html::title("Registry");
        content.push(&Html::paragraph(&Html::fixed(INTRO)));
        content.push(&Html::fixed(AROUND));
        content.push(&self.html(&self.view()));
        with_headers(
            [(CONTENT_TYPE, "text/html; charset=utf-8"), (CONTENT_SECURITY_POLICY, POLICY)],
            frame.html("registry", HEAD, &content, ""),
        )
    }

    /// Renders the registry as JSON.
    pub(super) fn json(&self) -> Response {
        match json::text(&self.view(), &self.label) {
            Ok(text) => with_type("application/json", text),
            Err(error) => Problem::internal(&error).into_response(),
        }
    }

    /// Serves a resource that the page loads.
    pub(super) fn part(&self, name: &str, headers: &HeaderMap) -> Option<Response> {
        let file = |content_type, text| {
            let headers = [(CONTENT_TYPE, content_type), (CACHE_CONTROL, "private, max-age=3600")];
            with_headers(headers, text)
        };
        Some(match name {
            "fragment" => self.fragment(headers),
            "live.js" => file("text/javascript; charset=utf-8", SCRIPT),
            "style.css" => file("text/css; charset=utf-8", STYLE),
            _ => return None,
        })
    }

    /// Serves the dynamic fragment, or 304 if the client's copy is current.
    fn fragment(&self, headers: &HeaderMap) -> Response {
        let view = self.view();
        let tag = format!("\"{}\"", view.version);
        let mut response = if client_has_tag(headers, &tag) {
            let mut response = Response::default();
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            response
        } else {
            with_type("text/html; charset=utf-8", self.html(&view).to_string())
        };
        if let Ok(tag) = HeaderValue::try_from(tag) {
            response.headers_mut().insert(ETAG, tag);
        }
        response
    }

    /// Renders the dynamic fragment.
    fn html(&self, view: &View) -> Html {
        let mut content = Html::default();
        for problem in view.join_problems() {
            let attributes: [(_, &dyn Display); 2] =
                [("class", &"hint bad"), ("data-key", &problem)];
            content.push(&Html::element("p", attributes, &Html::text(&problem)));
        }
        match view.this() {
            None => content.push(&Html::paragraph(&Html::fixed(NOT_STARTED))),
            Some(this) => {
                content.push(&self.head(view, this));
                content.push(&Html::element(
                    "div",
                    [("class", &"view")],
                    &Html::words([picture::html(view), events::html(view)]),
                ));
                if view.members.all.len() > MAX_UNFILTERED_NODES {
                    content.push(&Html::fixed(filter::FIELD));
                }
                content.push(&table::html(view));
            }
        }
        let now = view.now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
        Html::element(
            "div",
            [
                ("id", &"registry"),
                ("data-version", &view.version),
                ("data-doudou", &DOUDOU),
                ("data-now", &now),
            ],
            &content,
        )
    }

    /// Renders the member count per state, with icons, and the name of the observing node.
    fn head(&self, view: &View, this: &Member) -> Html {
        let mut items = Html::default();
        for (condition, count) in view.counts() {
            let text = Html::text(format_args!("{count} {}", condition.name()));
            let item = Html::words([condition.mark(), text]);
            items.push(&Html::element("li", [("class", &condition.name())], &item));
        }

        let mut viewpoint = Html::text("as ");
        viewpoint.push(&Html::code(&this.name));
        viewpoint.push(&Html::text(" sees it"));
        if !self.label.is_empty() {
            viewpoint = Html::words([Html::text("cluster"), Html::code(&self.label), viewpoint]);
        }

        let mut html = Html::element("ul", [("class", &"states")], &items);
        html.push(&Html::element("p", [("class", &"faint")], &viewpoint));
        Html::element("div", [("class", &"head")], &html)
    }
}

/// Largest number of nodes shown without a filter field.
const MAX_UNFILTERED_NODES: usize = 20;

const NOT_STARTED: &str = "This node hasn’t joined its cluster yet.";

impl View {
    /// This node; `None` as long as it hasn't started.
    fn this(&self) -> Option<&Member> {
        self.members.get(&self.members.this)
    }

    fn is_this(&self, member: &Member) -> bool {
        member.name == self.members.this
    }

    /// Describes why this node can't join, and which nodes it rejects.
    fn join_problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        if let JoinState::Failed(failure) = &self.join.state {
            problems.push(format!("This node can't join its cluster: {failure}"));
        }
        for RejectedJoin { from, cause, advice, .. } in &self.join.rejected {
            problems.push(format!("This node rejects a node at {from}: {cause}; {advice}"));
        }
        problems
    }

    /// Counts members per state. Empty states are omitted, except `alive`.
    fn counts(&self) -> impl Iterator<Item = (Condition, usize)> {
        let counts = Condition::ALL.into_iter().map(|condition| {
            let members = self.members.all.iter();
            (condition, members.filter(|member| Condition::of(member) == condition).count())
        });
        counts.filter(|&(condition, count)| count > 0 || condition == Condition::Alive)
    }

    /// Formats the member counts per state: `3 alive, 1 dead`.
    fn counts_text(&self) -> String {
        let counts: Vec<String> = self
            .counts()
            .map(|(condition, count)| format!("{count} {}", condition.name()))
            .collect();
        counts.join(", ")
    }

    /// Returns the URL of a member's documentation; `None` if it has none or is inactive.
    fn documentation(&self, member: &Member) -> Option<String> {
        if self.is_this(member) {
            // A relative link also works through a proxy.
            return Some("doc".to_owned());
        }
        if !member.state.is_active() {
            return None;
        }

        let record = member.record.as_ref()?;
        let url = format!("{}/go-doudou/doc", record.manage_url(member.address)?);
        let is_web_url = url.parse::<http::Uri>().is_ok_and(|url| {
            matches!(url.scheme_str(), Some("http" | "https")) && url.host().is_some()
        });
        if is_web_url { Some(url) } else { None }
    }

    /// Renders the time since an instant, which the script keeps updating.
    fn age(&self, since: SystemTime) -> Html {
        let age = self.now.duration_since(since).unwrap_or_default();
        Html::element(
            "time",
            [("datetime", &format_args!("{:#}", Utc(since))), ("data-age", &"")],
            &Html::text(Span(age)),
        )
    }
}

/// Whether `If-None-Match` lists the entity tag, as a strong or a weak one.
fn client_has_tag(headers: &HeaderMap, tag: &str) -> bool {
    let values = headers.get_all(IF_NONE_MATCH).iter().filter_map(|value| value.to_str().ok());
    let mut tags = values.flat_map(|value| value.split(','));
    tags.any(|listed| listed.trim().trim_start_matches("W/") == tag)
}

/// Converts a member's start time, measured by its own clock.
fn started(registered_at: u64) -> SystemTime {
    UNIX_EPOCH.checked_add(Duration::from_millis(registered_at)).unwrap_or(UNIX_EPOCH)
}

#[cfg(test)]
mod tests;
