//! A node's report of its problems. Nodes of different versions exchange these types as JSON,
//! so every field has a default.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use doudou_context::recording::Tally;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::context::blame::Dependency;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Report {
    pub(super) service: String,
    pub(super) node: String,
    pub(super) version: String,
    pub(super) findings: Vec<Finding>,
    /// Counts that are too small for a finding. They are added to those of other nodes.
    pub(super) minor: Vec<Finding>,
    pub(super) routes: BTreeMap<String, Traffic>,
    pub(super) edges: BTreeSet<(String, String)>,
}

/// A line of the status.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default, remote = "Self")]
pub(super) struct Finding {
    /// Empty for a job that the node sees in its database, but doesn't run.
    pub(super) service: String,
    /// The name of the rule.
    pub(super) kind: String,
    /// The route, job, callee or member.
    pub(super) subject: String,
    /// The rest of the sentence that begins with the subject.
    pub(super) text: String,
    /// The advice for this very finding. In JSON it follows the text, after a semicolon.
    #[serde(skip)]
    pub(super) cure: Option<String>,
    /// Whether it is only worth knowing. A note doesn't count as a problem.
    pub(super) note: bool,
    /// The error, or the statement or call that took the time.
    pub(super) cause: Option<String>,
    /// The id of a request that shows it.
    pub(super) request: Option<String>,
    /// The URL of the page with more evidence. It may be relative to the overview.
    pub(super) page: String,
    /// The nodes that report it, unless it concerns the whole service.
    pub(super) nodes: Vec<String>,
    /// The time for which it is known to have lasted.
    pub(super) seconds: u64,
    /// The known start of an incident, in RFC 3339. Only its root cause has it.
    pub(super) since: Option<String>,
    /// The next step. Only a root cause has it.
    pub(super) advice: Option<String>,
    /// The service, the kind and the subject of the root cause, if this is a symptom.
    pub(super) caused_by: Option<[String; 3]>,
    #[serde(skip_serializing_if = "Clues::is_empty")]
    pub(super) clues: Clues,
}

/// Joins the text and the cure in the released JSON.
const BEFORE_CURE: &str = "; ";

// Because of `remote = "Self"`, the derives generate the inherent functions `Self::serialize` and
// `Self::deserialize`, which these two implementations wrap.
impl Serialize for Finding {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut released = self.clone();
        for text in [&mut released.text, &mut released.clues.pattern] {
            if let Some(cure) = self.cure.as_deref()
                && !text.is_empty()
            {
                text.extend([BEFORE_CURE, cure]);
            }
        }
        Self::serialize(&released, serializer)
    }
}

impl<'de> Deserialize<'de> for Finding {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut finding = Self::deserialize(deserializer)?;
        for text in [&mut finding.text, &mut finding.clues.pattern] {
            if let Some(end) = text.find(BEFORE_CURE) {
                finding.cure = Some(text[end + BEFORE_CURE.len()..].to_owned());
                text.truncate(end);
            }
        }
        Ok(finding)
    }
}

/// The facts by which findings are merged and grouped. Only nodes see them.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Clues {
    /// The dependencies that failed, or that took most of the time.
    pub(super) blames: BTreeSet<Dependency>,
    /// A subdivision of the kind: one of the constants below, or the resource of an overload.
    pub(super) variant: String,
    /// The text with `{}` for each of the counts.
    pub(super) pattern: String,
    pub(super) counts: [u64; 2],
}

/// The variant of `stuck` work that hangs in a statement.
pub(super) const LOCKED: &str = "locked";
/// The variant of a `late` job or a `lag` that a node without its worker reports.
pub(super) const UNATTENDED: &str = "unattended";
/// The variant of a route that is `failing` in only one version, or `slower` on only some nodes.
pub(super) const PARTLY: &str = "partly";

impl Clues {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Finding {
    pub(super) fn new(kind: &str, subject: &str, text: impl Into<String>, page: &str) -> Self {
        Self {
            kind: kind.into(),
            subject: subject.into(),
            text: text.into(),
            page: page.into(),
            ..Self::default()
        }
    }

    /// Adds the request, the cause and the blamed dependencies of an example, if there is one.
    pub(super) fn with(self, example: Option<Example>) -> Self {
        let Some(Example { request, cause, blames }) = example else { return self };
        Self { request: Some(request), cause, ..self }.blaming(blames)
    }

    pub(super) fn blaming(mut self, dependencies: impl IntoIterator<Item = Dependency>) -> Self {
        self.clues.blames.extend(dependencies);
        self
    }

    pub(super) fn variant(mut self, variant: Option<&str>) -> Self {
        self.clues.variant = variant.unwrap_or_default().into();
        self
    }

    pub(super) fn advising(self, advice: &str) -> Self {
        Self { cure: Some(advice.to_owned()), ..self }
    }

    pub(super) fn lasting(self, time: Duration) -> Self {
        Self { seconds: time.as_secs(), ..self }
    }

    /// Fills the two `{}` of the text with counts, to which those of other nodes can be added.
    pub(super) fn counting(mut self, counts: [u64; 2]) -> Self {
        self.clues.pattern.clone_from(&self.text);
        self.add_counts(counts);
        self
    }

    fn add_counts(&mut self, more: [u64; 2]) {
        self.text.clone_from(&self.clues.pattern);
        for (count, more) in self.clues.counts.iter_mut().zip(more) {
            *count = count.saturating_add(more);
            self.text = self.text.replacen("{}", &count.to_string(), 1);
        }
    }

    pub(super) fn key(&self) -> [&str; 3] {
        [&self.service, &self.kind, &self.subject]
    }

    /// Whether both say the same. The counts of an older release can't be added, so they stay apart.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        self.key() == other.key()
            && self.clues.variant == other.clues.variant
            && self.clues.pattern == other.clues.pattern
    }

    /// Adds a finding that [`is_like`](Self::is_like) this one.
    pub(super) fn absorb(&mut self, mut other: Self) {
        // A problem takes precedence over a note.
        if self.note && !other.note {
            std::mem::swap(self, &mut other);
        }
        if !self.clues.pattern.is_empty() {
            self.add_counts(other.clues.counts);
        } else if self.note != other.note {
            // Without counts, a note adds nothing to a problem.
            return;
        }
        self.seconds = self.seconds.max(other.seconds);
        self.clues.blames.extend(other.clues.blames);
        self.nodes.extend(other.nodes);
        self.nodes.sort();
        self.nodes.dedup();
    }
}

impl Report {
    /// Adds a finding with counts, as a minor one unless they are large enough.
    pub(super) fn count(&mut self, finding: Finding, is_enough: bool) {
        if is_enough {
            self.findings.push(finding);
        } else {
            self.minor.push(finding);
        }
    }
}

/// The requests of one route on one node.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Traffic {
    /// The last ten minutes.
    #[serde(with = "TallyJson")]
    pub(super) all: Tally,
    /// The requests whose failures count.
    #[serde(with = "TallyJson")]
    pub(super) recent: Tally,
    /// The requests whose speed counts.
    #[serde(with = "TallyJson")]
    pub(super) latest: Tally,
    /// The requests from startup up to the moment at which they were fastest.
    #[serde(with = "TallyJson")]
    pub(super) usual: Tally,
    /// The requests, the failures and the median in milliseconds of each interval, from the newest.
    pub(super) intervals: Vec<[f32; 3]>,
    pub(super) failed: Option<Example>,
    pub(super) slow: Option<Example>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Tally")]
struct TallyJson {
    buckets: BTreeMap<u16, u64>,
    failures: u64,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Example {
    pub(super) request: String,
    pub(super) blames: BTreeSet<Dependency>,
    pub(super) cause: Option<String>,
}
