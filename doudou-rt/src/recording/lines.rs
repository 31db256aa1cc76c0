//! Makes a waterfall readable, for the page and the terminal alike.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

/// The number of runs from which work is folded, and a statement is pointed out.
pub(crate) const REPEATED: u64 = 5;

/// A sentence about a span, and the span's text.
#[derive(Debug, Serialize)]
pub(crate) struct Hint {
    pub(crate) text: String,
    pub(crate) name: String,
}

/// A line of a waterfall.
#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct Row {
    pub(crate) depth: usize,
    /// `request`, `job`, `call`, `statement`, `transaction`, `wait`, `span`, `log` or `missing`.
    /// A line may also be a `pause`.
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) service: String,
    pub(crate) node: String,
    pub(crate) start_ms: f64,
    pub(crate) duration_ms: f64,
    pub(crate) count: u32,
    pub(crate) status: Option<u16>,
    pub(crate) failed: bool,
    pub(crate) unfinished: bool,
    /// The end of the last run.
    pub(crate) end_ms: f64,
    /// The duration of the longest run, or 0 if it is unknown.
    pub(crate) longest_ms: f64,
    /// The name with a service for an address, or with shorter lists of columns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) short: Option<String>,
    /// The time since the start of a request or a job.
    #[serde(skip)]
    pub(super) age_ms: f64,
}

impl Row {
    pub(crate) fn label(&self) -> &str {
        self.short.as_ref().unwrap_or(&self.name)
    }

    /// Returns the time that the row took. Concurrent runs take less time than their sum.
    fn elapsed_ms(&self) -> f64 {
        self.duration_ms.min(self.end_ms - self.start_ms)
    }

    /// Adds the runs of a row that did the same.
    fn absorb(&mut self, repeat: &Self) {
        self.count = self.count.saturating_add(repeat.count);
        self.duration_ms += repeat.duration_ms;
        self.end_ms = self.end_ms.max(repeat.end_ms);
        self.longest_ms = self.longest_ms.max(repeat.longest_ms);
        if self.node != repeat.node {
            self.node = "several nodes".into();
        }
    }
}

/// The properties in which rows must agree to be folded.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FoldKey {
    depth: usize,
    name: String,
    status: Option<u16>,
    failed: bool,
    unfinished: bool,
}

impl FoldKey {
    fn of(row: &Row) -> Self {
        // A call's label names the service, so calls to different nodes of it are folded too.
        let name = if row.kind == "call" { row.label() } else { &row.name };
        Self {
            depth: row.depth,
            name: name.to_owned(),
            status: row.status,
            failed: row.failed,
            unfinished: row.unfinished,
        }
    }
}

/// Splits rows into the first with its descendants, and each of its siblings with theirs.
fn trees(rows: &[Row]) -> impl Iterator<Item = &[Row]> {
    rows.chunk_by(|_, next| next.depth > rows[0].depth)
}

/// Folds the rows, and puts them on one time axis. A long pause, such as that before a retry, is
/// left out of the axis, because it would shrink all bars to dots.
pub(super) fn of(rows: &[Row]) -> Vec<Row> {
    let mut trees: Vec<&[Row]> = trees(rows).collect();
    // Answers take different times to arrive, so a job may seem older than its request.
    trees[1..].sort_by(|one, other| other[0].age_ms.total_cmp(&one[0].age_ms));
    let busy_ms: f64 = trees.iter().map(|tree| tree[0].duration_ms).sum();

    // The age of the axis's zero, and the position on the axis at which the lines so far end.
    let mut zero_age_ms = rows[0].age_ms;
    let mut end = 0.0_f64;
    let mut lines = Vec::new();
    for tree in trees {
        let pause = zero_age_ms - tree[0].age_ms - end;
        if pause > busy_ms {
            zero_age_ms -= pause;
            let name = format!("{} later; the axis leaves this pause out", Millis(pause));
            lines.push(Row {
                kind: "pause".into(),
                name,
                start_ms: end,
                end_ms: end,
                ..Row::default()
            });
        }
        let offset = (zero_age_ms - tree[0].age_ms).max(0.0);
        for row in folded(tree) {
            end = end.max(row.end_ms + offset);
            lines.push(Row { start_ms: row.start_ms + offset, end_ms: row.end_ms + offset, ..row });
        }
    }
    lines
}

/// Adds siblings that did the same to the first of them, also if others ran in between.
fn folded(tree: &[Row]) -> Vec<Row> {
    let mut children: Vec<Vec<Row>> = trees(&tree[1..]).map(folded).collect();

    // Children did the same if they and all their descendants have the same keys.
    let mut groups = BTreeMap::<Vec<FoldKey>, Vec<usize>>::new();
    for (index, child) in children.iter().enumerate() {
        let keys = child.iter().map(FoldKey::of).collect();
        groups.entry(keys).or_default().push(index);
    }

    for group in groups.values().filter(|group| group.len() as u64 >= REPEATED) {
        let first = group[0];
        for &index in &group[1..] {
            let repeat = std::mem::take(&mut children[index]);
            for (sum, row) in children[first].iter_mut().zip(&repeat) {
                sum.absorb(row);
            }
        }
    }

    let mut rows = vec![tree[0].clone()];
    rows.extend(children.into_iter().flatten());
    rows
}

/// Extends each failed call up to its retry, because the pause isn't time in the caller's code.
fn with_backoffs(tree: &[Row]) -> Vec<Row> {
    let mut rows = tree.to_vec();
    for (index, row) in rows.iter_mut().enumerate() {
        let may_be_retried = row.kind == "call" && (row.failed || row.status == Some(429));
        if !may_be_retried {
            continue;
        }
        // The retry is the next sibling other than a log line, if that is the same call.
        let next =
            tree[index + 1..].iter().find(|next| next.depth <= row.depth && next.kind != "log");
        if let Some(next) = next
            && next.depth == row.depth
            && next.label() == row.label()
        {
            row.end_ms = row.end_ms.max(next.start_ms);
            row.duration_ms = row.end_ms - row.start_ms;
        }
    }
    rows
}

/// Names the line of the first tree with the most time that its children don't explain.
pub(super) fn longest(rows: &[Row]) -> Option<Hint> {
    let lines = folded(&with_backoffs(trees(rows).next()?));
    let self_times = lines.iter().enumerate().map(|(index, row)| (row, self_time(&lines, index)));
    let (row, self_ms) = self_times.max_by(|(_, one), (_, other)| one.total_cmp(other))?;

    let what = match (&*row.kind, row.count) {
        ("request" | "job" | "span", _) => "the code".to_owned(),
        (kind, 2..) => format!("{} {kind}s", row.count),
        (kind, _) if row.unfinished => format!("an unfinished {kind}"),
        (kind, _) => format!("a {kind}"),
    };
    let of = if row.kind == "call" { "from" } else { "of" };
    let share = (self_ms / lines[0].duration_ms * 100.0).min(100.0);
    let text = format!(
        "{share:.0}\u{a0}% of the time ({}) is in {what} {of} {}",
        Millis(self_ms),
        row.service
    );
    Some(Hint { text, name: row.label().to_owned() })
}

/// Returns the milliseconds that the line at `index` took outside of its children.
fn self_time(lines: &[Row], index: usize) -> f64 {
    let row = &lines[index];
    let descendants = lines[index + 1..].iter().take_while(|next| next.depth > row.depth);
    let children = descendants.filter(|next| next.depth == row.depth + 1);
    row.elapsed_ms() - children.map(Row::elapsed_ms).sum::<f64>()
}

/// Names the innermost logged error of the first tree that failed, or else its failed span.
pub(super) fn error(rows: &[Row]) -> Option<Hint> {
    let tree = trees(rows).find(|tree| tree[0].failed)?;
    let failed = tree[1..].iter().filter(|row| row.failed);
    let row = failed.max_by_key(|row| (row.kind == "log", row.depth))?;
    Some(Hint {
        text: format!("{} failed in {}", tree[0].name, row.service),
        name: row.label().to_owned(),
    })
}

/// Replaces the middle of each long list of columns or placeholders by its length.
pub(crate) fn short_sql(sql: &str) -> String {
    // The first and the last item of a list include the SQL around it, so they aren't plain.
    let is_plain = |item: &str| !item.contains([' ', '\n', '(', ')', '\'', '…']);
    let items: Vec<&str> = sql.split(", ").collect();
    let mut pieces = Vec::new();
    for run in items.chunk_by(|one, next| is_plain(one) && is_plain(next)) {
        if run.len() < 3 {
            pieces.push(run.join(", "));
        } else {
            pieces.push(format!("…{} more", run.len()));
        }
    }
    pieces.join(", ")
}

/// Displays milliseconds with about three digits.
pub(crate) struct Millis(pub(crate) f64);

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            ms if ms < 10.0 => write!(f, "{ms:.2}\u{a0}ms"),
            ms if ms < 100.0 => write!(f, "{ms:.1}\u{a0}ms"),
            ms if ms < 1000.0 => write!(f, "{ms:.0}\u{a0}ms"),
            ms => write!(f, "{:.2}\u{a0}s", ms / 1000.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(depth: usize, kind: &str, name: &str, start_ms: f64, duration_ms: f64) -> Row {
        let row = Row { kind: kind.into(), name: name.into(), count: 1, ..Row::default() };
        Row { depth, start_ms, duration_ms, end_ms: start_ms + duration_ms, ..row }
    }

    #[test]
    fn a_slow_call_is_named_before_alternating_statements() {
        let mut rows = vec![row(0, "request", "GET /", 0.0, 1000.0)];
        rows.extend((0..42).map(|at| row(1, "statement", ["a", "b"][at % 2], at as f64, 1.0)));
        rows.push(Row { failed: true, ..row(1, "statement", "a", 42.0, 1.0) });
        rows.push(row(1, "call", "GET mail", 50.0, 920.0));
        assert_eq!(of(&rows).iter().map(|line| line.count).collect::<Vec<_>>(), [1, 21, 21, 1, 1]);
        let Hint { text, name } = longest(&rows).unwrap();
        assert!(text.starts_with("92\u{a0}%") && name == "GET mail", "{text}");
    }

    #[test]
    fn the_pause_before_a_retry_belongs_to_the_call() {
        for (failed, expected) in [(true, "GET mail"), (false, "GET /")] {
            let first = Row { failed, ..row(1, "call", "GET mail", 0.0, 5.0) };
            let rows = [
                row(0, "request", "GET /", 0.0, 1000.0),
                first,
                row(1, "call", "GET mail", 990.0, 5.0),
            ];
            assert_eq!(longest(&rows).unwrap().name, expected);
        }
    }

    #[test]
    fn jobs_follow_their_request_on_one_axis() {
        let rows = [("request", 9000.0), ("retry", 1000.0), ("job", 8985.0)];
        let lines = of(&rows.map(|(kind, age_ms)| Row { age_ms, ..row(0, kind, "", 0.0, 10.0) }));
        let starts: Vec<_> = lines.iter().map(|line| (&*line.kind, line.start_ms)).collect();
        assert_eq!(starts, [("request", 0.0), ("job", 15.0), ("pause", 25.0), ("retry", 25.0)]);
    }

    #[test]
    fn only_long_lists_are_shortened() {
        let short = short_sql("SELECT a, b, c, d, e FROM t WHERE a IN (?, ?, ?)");
        assert_eq!(short, "SELECT a, …3 more, e FROM t WHERE a IN (?, ?, ?)");
    }
}
