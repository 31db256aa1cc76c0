//! Reports what an import approximated or left out.

use std::collections::BTreeSet;

use super::model::{Api, Base, Field, Kind, Notes, Place, Type};
use super::usage::Usage;
use crate::output;

/// The name of the full report.
pub(crate) const REPORT: &str = "IMPORT.md";

/// Its heading.
pub(super) const TITLE: &str = "Import report";

/// Maximum number of notes on the terminal.
const MAX_SHOWN: usize = 12;

const UNDOCUMENTED: &str = "
The old server may differ from its document, so run its tests against this service too. Documents
often lack fields, result types, error codes, and the authentication that middleware does.
`#[lenient]` in src/svc.rs accepts `\"1\"` for a number, `null` for an omitted field, and names in
another letter case. `doudou_rt::set_status` in a method sends another success status.
";

/// The types that don't keep a value's text, by a part of their names.
const REWRITTEN: &[(&str, &str)] = &[
    (
        "DateTime<",
        "A `date-time` keeps its instant and its offset. Its fraction gets 0, 3, 6 or 9 digits, and `+00:00` becomes `Z`.",
    ),
    ("Decimal", "A decimal keeps up to 28 digits, and loses the final zeros of a JSON number."),
    ("Naive", "A date or time without an offset gets its usual spelling."),
    ("Uuid", "A `uuid` is written in lower case, with hyphens."),
    ("::net::", "An IP address is written in its shortest form."),
    ("f32", "A number with `format: float` keeps about 7 digits."),
    ("f64", "A `number` keeps about 15 digits, and `1` becomes `1.0`."),
];

const UNKNOWN_PROPERTIES: &str = "A property that the document doesn't name is dropped, unless its \
    struct has the field `extra`.";
const NULL_AS_ABSENT: &str = "An optional property that may be `null` treats `null` as absent, \
    unless its type is a `Maybe`.";

/// Returns the section that lists how values of this API change between reading and writing.
fn rewritten_values(api: &Api) -> String {
    let types: Vec<_> = Usage::of(api).used.into_iter().map(|id| &api.types[id]).collect();
    let fields = || types.iter().flat_map(|ty| ty.fields());
    let parameters = api.methods.iter().flat_map(|method| &method.parameters);
    let outputs = api.methods.iter().filter_map(|method| method.output.as_ref());
    let all_types = fields().chain(parameters).map(|field| &field.ty).chain(outputs);
    let plain_names: BTreeSet<_> = all_types.filter_map(plain_name).collect();

    let mut lines = Vec::new();
    for &(part, line) in REWRITTEN {
        if plain_names.iter().any(|name| name.contains(part)) {
            lines.push(line);
        }
    }
    if types.iter().any(|ty| matches!(ty.kind, Kind::Struct { .. } | Kind::Tagged(_))) {
        lines.push(UNKNOWN_PROPERTIES);
    }
    let is_optional_null =
        |field: &Field| field.place == Place::Json && !field.required && field.ty.nullable;
    if fields().any(is_optional_null) {
        lines.push(NULL_AS_ABSENT);
    }
    if lines.is_empty() {
        return String::new();
    }

    let list: String = lines.into_iter().flat_map(|line| ["- ", line, "\n"]).collect();
    format!("\n## Values that are read and written again\n\n{list}")
}

/// Returns the name of the type inside all containers, unless the import declares it.
fn plain_name(ty: &Type) -> Option<&'static str> {
    match &ty.base {
        Base::Plain(name) => Some(*name),
        Base::List(item) | Base::Map(item) | Base::Events(item) => plain_name(item),
        Base::Named(_) => None,
    }
}

/// Removes line breaks and terminal control codes from text of the document.
pub(super) fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// Prints a summary and returns the full report. `differences` are the breaking changes between the
/// original and the generated document, if they were compared.
pub(super) fn report(api: &Api, differences: Option<&[String]>) -> String {
    let summary = format!(
        "Imported {}, with {} approximated, corrected or left out",
        output::count(api.methods.len(), "operation"),
        output::count(api.notes.count(), "place")
    );
    output::line(&summary);

    let mut text = format!("# {TITLE}\n\n{summary}.\n");
    text += &report_notes(&api.notes);
    text += &rewritten_values(api);
    if let Some(differences) = differences {
        text += &report_differences(differences, api.corrections);
    }

    if !api.notes.0.is_empty() || differences.is_some_and(|differences| !differences.is_empty()) {
        output::line(format_args!("{REPORT} has the full list"));
    }
    text
}

/// Prints the first notes, and returns the section with all of them.
fn report_notes(notes: &Notes) -> String {
    // The operations that were left out come first.
    let mut notes: Vec<_> = notes.0.iter().collect();
    notes.sort_by_key(|(note, _)| !note.starts_with("operation"));

    for (note, origins) in notes.iter().take(MAX_SHOWN) {
        let Some(first) = origins.first() else { continue };
        let more = if origins.len() > 1 {
            format!(" and {} more", origins.len() - 1)
        } else {
            String::new()
        };
        output::note(one_line(&format!("{note} ({first}{more})")));
    }

    let mut text = "\n## Approximated, corrected or left out\n\n".to_owned();
    for (note, origins) in &notes {
        text += &format!("- {}\n", one_line(note));
        text.extend(origins.iter().map(|origin| format!("  - `{}`\n", one_line(origin))));
    }
    if notes.is_empty() {
        text += "Nothing.\n";
    }
    text
}

/// Prints the number of breaking changes, and returns the section that lists them. The comparison
/// can't see the `corrections` of the document, so both mention their number.
fn report_differences(differences: &[String], corrections: usize) -> String {
    let corrected = match corrections {
        0 => String::new(),
        count => format!(", after {} of it", output::count(count, "correction")),
    };
    let count = output::count(differences.len(), "breaking change");
    output::line(format_args!("{count} against the document{corrected}"));

    let mut text = format!("\n## Breaking changes against the document{corrected}\n\n");
    text.extend(differences.iter().map(|difference| format!("- {}\n", one_line(difference))));
    if differences.is_empty() {
        text += "None.\n";
    }
    text + UNDOCUMENTED
}
