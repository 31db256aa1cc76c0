//! Reports what an import approximated or left out.

use super::model::{Api, Notes};
use crate::output;

/// The name of the full report.
pub(crate) const REPORT: &str = "IMPORT.md";

/// Maximum number of notes on the terminal.
const MAX_SHOWN: usize = 12;

/// Removes line breaks and terminal control codes from text of the document.
pub(super) fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// Prints a summary and returns the full report. `differences` are the breaking changes between the
/// original and the generated document, if they were compared.
pub(super) fn report(api: &Api, differences: Option<&[String]>) -> String {
    let Notes(notes) = &api.notes;
    let summary = format!("Imported {}", output::count(api.methods.len(), "operation"));
    output::line(&summary);
    let mut text = format!("# Import report\n\n{summary}.\n\n## Approximated or left out\n\n");
    let mut notes = Vec::from_iter(notes);
    notes.sort_by_key(|(note, _)| !note.starts_with("operation"));
    for (index, (note, origins)) in notes.iter().enumerate() {
        text += &format!("- {}\n", one_line(note));
        text.extend(origins.iter().map(|it| format!("  - `{}`\n", one_line(it))));
        let more = if origins.len() > 1 {
            format!(" and {} more", origins.len() - 1)
        } else {
            String::new()
        };
        if let Some(first) = origins.first().filter(|_| index < MAX_SHOWN) {
            output::note(one_line(&format!("{note} ({first}{more})")));
        }
    }
    text.extend(notes.is_empty().then_some("Nothing.\n"));
    if let Some(differences) = differences {
        output::line(format_args!(
            "{} against the document",
            output::count(differences.len(), "breaking change")
        ));
        text += "\n## Breaking changes against the document\n\n";
        text.extend(differences.iter().map(|it| format!("- {}\n", one_line(it))));
        text.extend(differences.is_empty().then_some("None.\n"));
    }
    if !notes.is_empty() || differences.is_some_and(|it| !it.is_empty()) {
        output::line(format_args!("{REPORT} has the full list"));
    }
    text
}
