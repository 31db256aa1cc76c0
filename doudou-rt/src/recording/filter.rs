//! Selects recorded requests by the parameters of a query.

use std::ops::RangeInclusive;
use std::time::Duration;

use doudou_context::recording::{Entry, Outcome};

use super::part::caller_name;

/// The number of requests in a list without `limit`.
const DEFAULT_LIMIT: usize = 100;
const MAX_LIMIT: usize = 1000;

/// Maximum bytes of the parameters as JSON. They must fit into a question to a member.
const LONGEST: usize = 800;

/// The conditions that a listed request meets.
#[derive(Default)]
pub(crate) struct Filter {
    /// A part of the route, in lower case.
    route: String,
    status: Option<Status>,
    slow: Duration,
    /// The start of the request id.
    id: String,
    tenant: Option<String>,
    caller: Option<String>,
    /// The name of a service or of a node.
    service: Option<String>,
    pub(super) limit: usize,
}

enum Status {
    Codes(RangeInclusive<u16>),
    Failed,
}

impl Filter {
    /// Parses the parameters. Empty ones are ignored. The error names the accepted values.
    pub(crate) fn parse(parameters: &[(String, String)]) -> Result<Self, String> {
        if serde_json::json!(parameters).to_string().len() > LONGEST {
            return Err(format!("the filters must be shorter than {LONGEST} bytes together"));
        }
        let mut filter = Self { limit: DEFAULT_LIMIT, ..Self::default() };
        for (name, value) in parameters {
            let value = value.trim();
            let wrong = |accepted: &str| format!("`{name}` must be {accepted}, not `{value}`");
            match &**name {
                _ if value.is_empty() => {}
                "route" => filter.route = value.to_lowercase(),
                "id" => value.clone_into(&mut filter.id),
                "tenant" => filter.tenant = Some(value.to_owned()),
                "caller" => filter.caller = Some(value.to_owned()),
                "service" => filter.service = Some(value.to_owned()),
                "status" => {
                    let accepted = "a status like `404`, a class like `5xx`, or `failed`";
                    filter.status = Some(status(value).ok_or_else(|| wrong(accepted))?);
                }
                "slow" => {
                    let accepted = "a duration like `100ms` or `2s`";
                    filter.slow = duration_with_unit(value).ok_or_else(|| wrong(accepted))?;
                }
                "limit" => {
                    let limit = value.parse().ok().filter(|limit| (1..=MAX_LIMIT).contains(limit));
                    filter.limit = limit.ok_or_else(|| wrong("a number from 1 to 1000"))?;
                }
                _ => {
                    return Err(format!(
                        "there is no filter `{name}`; use `route`, `status`, `slow`, `service`, \
                         `tenant`, `caller`, `id` or `limit`"
                    ));
                }
            }
        }
        Ok(filter)
    }

    /// Whether the requests of a node are wanted.
    pub(super) fn covers(&self, service: &str, node: &str) -> bool {
        self.service.as_ref().is_none_or(|name| name.eq_ignore_ascii_case(service) || name == node)
    }

    /// Whether an entry meets the conditions. `title` returns its route.
    pub(super) fn matches(&self, entry: &Entry, title: impl FnOnce() -> String) -> bool {
        let has_status = match (&self.status, entry.outcome) {
            (None, _) => true,
            (Some(Status::Failed), _) => entry.has_failed(),
            (Some(Status::Codes(codes)), Outcome::Status(status)) => codes.contains(&status),
            (Some(Status::Codes(_)), _) => false,
        };
        if !has_status || entry.took() < self.slow {
            return false;
        }
        if let Some(wanted) = &self.tenant
            && entry.tenant.is_none_or(|tenant| entry.text(tenant) != *wanted)
        {
            return false;
        }
        if let Some(wanted) = &self.caller
            && !wanted.eq_ignore_ascii_case(&caller_name(entry))
        {
            return false;
        }
        entry.text(entry.id).starts_with(&self.id)
            && (self.route.is_empty() || title().to_lowercase().contains(&self.route))
    }
}

/// Parses a duration. A bare number is rejected: it would mean seconds, which few readers expect.
fn duration_with_unit(text: &str) -> Option<Duration> {
    if text.parse::<f64>().is_ok() {
        return None;
    }
    doudou_text::parse_duration(text)
}

/// Parses `failed`, a class such as `5xx`, or a status such as `404`.
fn status(text: &str) -> Option<Status> {
    if text.eq_ignore_ascii_case("failed") {
        return Some(Status::Failed);
    }
    if let [class @ b'1'..=b'5', b'x' | b'X', b'x' | b'X'] = *text.as_bytes() {
        let first = u16::from(class - b'0') * 100;
        return Some(Status::Codes(first..=first + 99));
    }
    let code = text.parse().ok().filter(|code| (100..1000).contains(code))?;
    Some(Status::Codes(code..=code))
}
