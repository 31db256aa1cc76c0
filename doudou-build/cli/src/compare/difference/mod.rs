//! Finds the differences between two answers that a caller would notice.

mod cors;
mod headers;
mod json;

use std::collections::HashMap;

use doudou_rt::BoxError;
use doudou_text::secret::NAMES;
use serde_json::Value;

use super::request::Request;
use super::server::{Answer, Body};

/// The text for a field or a header that an answer lacks.
const ABSENT: &str = "(absent)";

/// One field with different values.
pub(super) struct Difference {
    /// `status`, `header location` or `body.items[].price`.
    pub(super) field: String,
    /// Like `field`, with the positions in lists and the keys of maps.
    place: String,
    /// The values as the report shows them.
    pub(super) old: String,
    pub(super) new: String,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    /// Another value of the same type, as a clock or a random id would have.
    Value,
    /// Another text, or a list of another length. Its parts can't be compared.
    Whole,
    /// Another status or type, or a missing field.
    Shape,
}

impl Difference {
    fn new(field: impl Into<String>, kind: Kind, [old, new]: [String; 2]) -> Self {
        let field = field.into();
        Self { place: field.clone(), field, old, new, kind }
    }

    /// Whether other differences may hide behind this one.
    pub(super) fn may_hide_others(&self) -> bool {
        self.kind == Kind::Whole
    }

    /// Describes a request that at least one service hasn't answered.
    pub(super) fn of_failure(
        old: &Result<Answer, BoxError>,
        new: &Result<Answer, BoxError>,
    ) -> Self {
        let outcomes = [old, new].map(|outcome| match outcome {
            Ok(answer) => answer.status.to_string(),
            Err(error) => format!("no answer: {error}"),
        });
        Self::new("status", Kind::Shape, outcomes)
    }
}

/// The differences between two answers of the old service, by their places.
pub(super) struct Noise(HashMap<String, Difference>);

impl Noise {
    pub(super) fn new(differences: Vec<Difference>) -> Self {
        Self(differences.into_iter().map(|noise| (noise.place.clone(), noise)).collect())
    }

    /// Whether it explains a difference between the two services.
    ///
    /// Any change of a value does. A change of shape must be the same, so that a field which the new
    /// service lacks is no noise, even if it is a time.
    pub(super) fn explains(&self, difference: &Difference) -> bool {
        let Some(noise) = self.0.get(&difference.place) else { return false };
        difference.kind != Kind::Shape || noise.new == difference.new
    }
}

/// The fields of `--ignore`, each as a list of keys.
pub(super) struct Ignored(Vec<Vec<String>>);

impl Ignored {
    /// Reads names such as `time` and `data.list.time`, or as the report writes them.
    pub(super) fn new(fields: &[String]) -> Self {
        let mut all = Vec::new();
        for field in fields {
            let field = field.trim().replace("[]", "").replace("[*]", "");
            let field = ["body.", "header ", "$."]
                .iter()
                .find_map(|prefix| field.strip_prefix(prefix))
                .unwrap_or(&field);
            all.push(field.split('.').map(str::to_owned).collect());
        }
        Self(all)
    }

    /// Whether the field at these keys is ignored: they end with the keys of an ignored field, in
    /// which `*` matches any key. The keys skip the positions in lists.
    fn has_field(&self, keys: &[&str]) -> bool {
        self.0.iter().any(|ignored| {
            let Some(start) = keys.len().checked_sub(ignored.len()) else { return false };
            ignored.iter().zip(&keys[start..]).all(|(wanted, key)| wanted == key || wanted == "*")
        })
    }

    fn has_header(&self, name: &str) -> bool {
        self.0
            .iter()
            .any(|ignored| matches!(&ignored[..], [only] if only.eq_ignore_ascii_case(name)))
    }
}

/// Compares the old and the new answer to a request.
pub(super) fn find(request: &Request, answers: [&Answer; 2], ignored: &Ignored) -> Vec<Difference> {
    if request.is_preflight() {
        return cors::of_preflight(request, answers, ignored);
    }
    let [old, new] = answers;
    if old.status != new.status {
        // Everything else would differ too, and only hide the cause.
        let statuses = answers.map(|answer| answer.status.to_string());
        return vec![Difference::new("status", Kind::Shape, statuses)];
    }
    let mut differences = headers::find(answers, ignored);
    differences.extend(cors::of_response(request, answers, ignored));
    differences.extend(of_bodies([&old.body, &new.body], ignored));
    differences
}

fn of_bodies(bodies: [&Body; 2], ignored: &Ignored) -> Vec<Difference> {
    if bodies[0] == bodies[1] {
        return Vec::new();
    }
    let [Body::Whole(old), Body::Whole(new)] = bodies else {
        return vec![Difference::new("body", Kind::Whole, bodies.map(describe))];
    };
    let kind = match [old, new].map(|bytes| parse(bytes)) {
        [Some(old), Some(new)] => return json::find([old, new], ignored),
        [None, None] if old.is_empty() == new.is_empty() => Kind::Whole,
        _ => Kind::Shape,
    };
    let shared = old.iter().zip(new).take_while(|(old, new)| old == new).count();
    vec![Difference::new("body", kind, [old, new].map(|bytes| excerpt(bytes, shared)))]
}

fn parse(bytes: &[u8]) -> Option<Value> {
    serde_json::from_slice(bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes)).ok()
}

fn describe(body: &Body) -> String {
    match body {
        Body::Whole(bytes) => format!("{} bytes", bytes.len()),
        Body::Large { length, hash } => format!("{length} bytes with the hash {hash:016x}"),
        Body::Unread => "an event stream".to_owned(),
    }
}

/// Describes a body that differs from another one at the offset `at`. It quotes only a text that
/// names no secret, because nothing tells where such a value ends.
fn excerpt(bytes: &[u8], at: usize) -> String {
    /// Least number of bytes that are quoted before the difference.
    const BEFORE: usize = 20;

    let size = format!("{} bytes", bytes.len());
    let names_secret = |text: &str| {
        let text = text.to_lowercase();
        NAMES.iter().any(|name| text.contains(name))
    };
    match str::from_utf8(bytes) {
        Ok("") => "(empty)".to_owned(),
        Ok(text) if !names_secret(text) => {
            // A token must stay whole, so that the report recognises and hides it.
            let before = &text[..text.floor_char_boundary(at.saturating_sub(BEFORE))];
            let start = before.rfind([' ', '\n', '"', '<', '>']).unwrap_or(0);
            let mark = if start > 0 { "…" } else { "" };
            format!("{size}: {mark}{}", &text[start..])
        }
        _ => format!("{size}, which differ from byte {at} on"),
    }
}
