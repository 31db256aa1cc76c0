//! Draws tables as an entity-relationship diagram in Mermaid's syntax.

use std::collections::HashSet;
use std::fmt::Write as _;

use doudou_schema::declared::{Column, ForeignKey, Index, IndexKind, Table};

/// The most characters that Mermaid draws by default.
pub(crate) const LARGEST: usize = 50_000;

/// The most tables that stay legible side by side on a page.
const WIDEST: usize = 8;

/// Returns the diagram. A foreign key has a line only if its parent is among the tables.
pub(crate) fn diagram(tables: &[Table], type_of: impl Fn(&Table, &Column) -> String) -> String {
    let mut text = "erDiagram\n".to_owned();
    let drawn: HashSet<_> = tables.iter().map(Table::full_name).collect();
    // Mermaid puts the tables of one generation into one row. With this direction, a wide row
    // becomes a column, which can be scrolled.
    if widest_generation(tables) > WIDEST {
        text += "  direction LR\n";
    }

    for table in tables {
        let _ = writeln!(text, "  {} {{", quoted(&table.full_name().to_string()));
        for column in &table.columns {
            let _ = writeln!(text, "    {}", attribute(table, column, &type_of(table, column)));
        }
        text += "  }\n";
    }
    for table in tables {
        for key in table.foreign_keys.iter().filter(|key| drawn.contains(&key.parent)) {
            let parent = quoted(&key.parent.to_string());
            let child = quoted(&table.full_name().to_string());
            let label = quoted(&key.columns.join(", "));
            let _ = writeln!(text, "  {parent} {} {child} : {label}", cardinality(table, key));
        }
    }
    text
}

/// Returns the size of the largest generation. The first has the tables without a parent, and each
/// further one those whose parents are in earlier ones. The tables of cycles come last.
fn widest_generation(tables: &[Table]) -> usize {
    let mut rest: Vec<_> = tables.iter().collect();
    let mut widest = 0;
    loop {
        let names: HashSet<_> = rest.iter().map(|table| table.full_name()).collect();
        rest.retain(|table| {
            let mut parents = table.foreign_keys.iter().map(|key| &key.parent);
            parents.any(|parent| names.contains(parent) && *parent != table.full_name())
        });
        if rest.len() == names.len() {
            return widest.max(rest.len());
        }
        widest = widest.max(names.len() - rest.len());
    }
}

/// Formats a column as `type name PK, FK`. A name that Mermaid can't spell follows as a comment.
fn attribute(table: &Table, column: &Column, sql_type: &str) -> String {
    let name = &column.name;
    let spelled = word(name);
    let comment = if spelled == *name { String::new() } else { quoted(name) };
    let parts = [type_word(sql_type), spelled, key_marks(table, column), comment];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Formats a type without its arguments, because Mermaid takes no comma or quote in a type.
fn type_word(sql_type: &str) -> String {
    let (head, rest) = sql_type.split_once('(').unwrap_or((sql_type, ""));
    let bare = format!("{head}{}", rest.rsplit_once(')').map_or("", |(_, tail)| tail));
    let list = if bare.ends_with("[]") { "[]" } else { "" };
    word(&bare) + list
}

/// Lists the keys that a column belongs to, as in `PK, FK`. `UK` means that it is unique by itself.
fn key_marks(table: &Table, column: &Column) -> String {
    let name = &column.name;
    let is_alone = |index: &Index| index.parts.len() == 1 && index.columns().eq([name]);

    let mut marks = Vec::new();
    if table.key_columns().any(|key| key == name) {
        marks.push("PK");
    }
    if table.foreign_keys.iter().any(|key| key.columns.contains(name)) {
        marks.push("FK");
    }
    if table.indexes.iter().any(|index| is_unique(index) && is_alone(index)) {
        marks.push("UK");
    }
    marks.join(", ")
}

fn is_unique(index: &Index) -> bool {
    matches!(index.kind, IndexKind::Primary | IndexKind::Unique) && index.condition.is_none()
}

/// Returns the ends of a foreign key's line: whether a row needs a parent, and how many share one.
fn cardinality(table: &Table, key: &ForeignKey) -> String {
    let is_optional =
        key.columns.iter().filter_map(|name| table.column(name)).any(|column| column.nullable);
    // A parent has at most one child if the foreign key includes all parts of a unique index.
    let has_one_child = table.keys().filter(|index| is_unique(index)).any(|index| {
        let shared = index.columns().filter(|name| key.columns.iter().any(|column| column == name));
        shared.count() == index.parts.len()
    });
    let parent_end = if is_optional { "|o" } else { "||" };
    let child_end = if has_one_child { "o|" } else { "o{" };
    format!("{parent_end}--{child_end}")
}

/// Whether Mermaid accepts a character in the words of an attribute, and shows it as it is.
fn is_letter(letter: char) -> bool {
    letter.is_alphanumeric() && matches!(letter, '0'..='z' | '\u{c0}'..='\u{faff}')
}

/// Joins the letters of a text with underscores, as a word that is no keyword and no Markdown.
fn word(text: &str) -> String {
    let parts = text.split(|letter| !is_letter(letter)).filter(|part| !part.is_empty());
    let word = parts.collect::<Vec<_>>().join("_");
    let start = word.split(|letter: char| !letter.is_ascii()).next().unwrap_or_default();
    let is_keyword = ["PK", "FK", "UK"].iter().any(|mark| start.eq_ignore_ascii_case(mark));
    let starts_with_digit = word.starts_with(|letter: char| letter.is_ascii_digit());
    if is_keyword || starts_with_digit || word.is_empty() { format!("_{word}") } else { word }
}

/// Quotes a text. Each character that Mermaid, Markdown or HTML could read becomes an entity code.
fn quoted(text: &str) -> String {
    let letters: Vec<_> = text.chars().collect();
    let is_letter_at = |at: usize| letters.get(at).is_some_and(|letter| is_letter(*letter));
    // Mermaid takes any line with `direction LR` for a command.
    let has_command = text.to_lowercase().contains("direction ");

    let mut escaped = String::new();
    for (at, &letter) in letters.iter().enumerate() {
        let is_inner = at > 0 && is_letter_at(at - 1) && is_letter_at(at + 1);
        let is_plain = match letter {
            '_' | '-' | '.' => is_inner,
            ' ' => at > 0 && !has_command,
            _ => letter == ',' || is_letter(letter),
        };
        if is_plain {
            escaped.push(letter);
        } else {
            let _ = write!(escaped, "#{};", u32::from(letter));
        }
    }
    format!("\"{escaped}\"")
}
