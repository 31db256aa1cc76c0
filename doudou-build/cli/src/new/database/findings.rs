//! Collects what the command finds in the tables, and prints it by urgency, without repetitions.

use std::cell::RefCell;
use std::mem::take;
use std::ops::Range;

use crate::output;

/// The file of a new project that has the findings in full, if the terminal shows only a part.
pub(super) const REPORT: &str = "TABLES.md";

/// The most tables or columns that a shortened line names.
const MAX_NAMED: usize = 3;

thread_local! {
    static FINDINGS: RefCell<Vec<Finding>> = const { RefCell::new(Vec::new()) };
}

/// The kinds of findings, in the order in which they are printed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    /// The user must say who may call the methods.
    Access,
    /// A table is left out until the user acts.
    Missing,
    Warning,
    Note,
    /// A convention was recognised.
    Fact,
}

/// A sentence that holds for one or more tables or columns.
struct Finding {
    urgency: Urgency,
    /// The sentence about the first subject.
    text: String,
    /// The same without the name of its table.
    pattern: String,
    /// The tables or columns, each in backticks.
    subjects: Vec<String>,
}

/// Records a sentence. Its first name in backticks is the table or the column that it is about.
pub(super) fn add(urgency: Urgency, text: String) {
    let subject = text[subject_range(&text)].to_owned();
    let pattern = pattern(&text, subject.trim_matches('`'));
    FINDINGS.with_borrow_mut(|findings| {
        match findings.iter_mut().find(|known| known.urgency == urgency && known.pattern == pattern)
        {
            Some(known) if known.subjects.contains(&subject) => {}
            Some(known) => known.subjects.push(subject),
            None => findings.push(Finding { urgency, text, pattern, subjects: vec![subject] }),
        }
    });
}

pub(super) fn warning(text: String) {
    add(Urgency::Warning, text);
}

pub(super) fn note(text: String) {
    add(Urgency::Note, text);
}

pub(super) fn fact(text: String) {
    add(Urgency::Fact, text);
}

/// Prints the findings with all their subjects.
pub(super) fn print_all() {
    print(&sorted(), usize::MAX);
}

/// Prints the findings with their first subjects. Returns the text of [`REPORT`] if it left some out.
pub(super) fn print_short() -> Option<String> {
    let findings = sorted();
    print(&findings, MAX_NAMED);
    if findings.iter().all(|finding| finding.subjects.len() <= MAX_NAMED) {
        return None;
    }
    let mut report = "# Findings in the tables\n\n".to_owned();
    for Finding { text, subjects, .. } in &findings {
        report.extend(["- ", text, "\n"]);
        for subject in &subjects[1..] {
            report.extend(["  - likewise ", subject, "\n"]);
        }
    }
    Some(report)
}

fn sorted() -> Vec<Finding> {
    let mut findings = FINDINGS.with_borrow_mut(take);
    findings.sort_by_key(|finding| finding.urgency);
    findings
}

fn print(findings: &[Finding], max_named: usize) {
    for Finding { urgency, text, subjects, .. } in findings {
        let mut named = output::list(subjects.iter().take(max_named));
        if subjects.len() > max_named {
            named += &format!(" and {} more", subjects.len() - max_named);
        }
        let mut line = text.clone();
        line.replace_range(subject_range(text), &named);
        match urgency {
            Urgency::Missing | Urgency::Fact => output::line(line),
            Urgency::Warning => output::warning(line),
            Urgency::Access | Urgency::Note => output::note(line),
        }
    }
}

/// Returns the place of the first name with its backticks, or an empty range.
fn subject_range(text: &str) -> Range<usize> {
    let mut marks = text.match_indices('`').map(|(offset, _)| offset);
    match (marks.next(), marks.next()) {
        (Some(start), Some(end)) => start..end + 1,
        _ => 0..0,
    }
}

/// Returns a sentence without the parts in backticks that name the subject or a column of its table.
fn pattern(text: &str, subject: &str) -> String {
    let table = subject.rsplit_once('.').map_or(subject, |(table, _)| table);
    let qualifier = format!("{table}.");
    let parts = text.split('`').enumerate().map(|(index, part)| {
        let is_name = index % 2 == 1 && (part == subject || part.contains(&qualifier));
        if is_name { "" } else { part }
    });
    parts.collect::<Vec<_>>().join("`")
}
