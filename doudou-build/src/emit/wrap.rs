//! Breaks long lines of generated code.
//!
//! A formatter such as prettyplease would have to parse the whole output in an unoptimized build
//! script. This module looks only at lines that are too long, and only at their brackets.

/// Maximum line width in characters.
const WIDTH: usize = 100;

/// Brackets with at most this many bytes between them are never broken.
const SHORT: usize = 8;

const INDENT: &str = "    ";

/// Appends `line` to `out` at the indentation level `depth`, in several lines if necessary.
pub(super) fn push(out: &mut String, depth: usize, line: &str) {
    // Attributes come from the user, and errors are later removed line by line.
    let is_verbatim = || line.starts_with('#') || line.starts_with("::core::compile_error!");
    if !fits(depth, line) && !is_verbatim() {
        let lines = if line.starts_with("//") {
            split_comment(depth, line)
        } else {
            split_code(depth, line)
        };
        if let Some(lines) = lines {
            return lines.iter().for_each(|(depth, line)| push(out, *depth, line));
        }
    }
    if !line.is_empty() {
        out.extend(std::iter::repeat_n(INDENT, depth));
        out.push_str(line);
    }
    out.push('\n');
}

fn fits(depth: usize, line: &str) -> bool {
    let room = WIDTH.saturating_sub(depth * INDENT.len());
    // The length in bytes is faster to get, and never less than the number of characters.
    line.len() <= room || line.chars().count() <= room
}

/// Lines with their indentation levels.
type Lines = Vec<(usize, String)>;

/// Breaks a comment at the last space that fits. The second line repeats the marker, such as `///`.
fn split_comment(depth: usize, line: &str) -> Option<Lines> {
    let (marker, _) = line.split_once(' ')?;
    let spaces = line.match_indices(' ').skip(1).map(|(at, _)| at);
    let at = spaces.take_while(|at| fits(depth, &line[..*at])).last()?;
    Some(vec![(depth, line[..at].to_owned()), (depth, format!("{marker}{}", &line[at..]))])
}

/// Breaks a line of code once, in the first way that applies: after an assignment whose value then
/// fits, before the `for` of an `impl`, between chained calls, inside brackets, or after any
/// assignment.
fn split_code(depth: usize, line: &str) -> Option<Lines> {
    let Outline { groups, calls, assignment, .. } = Outline::of(line);
    if let Some(at) = assignment
        && fits(depth + 1, line[at..].trim_start())
    {
        return Some(split_at_offsets(depth, line, &[at]));
    }
    if line.starts_with("impl")
        && let Some(at) = line.rfind(" for ")
    {
        let Some(head) = line.strip_suffix(" {") else {
            return Some(split_at_offsets(depth, line, &[at]));
        };
        let mut lines = split_at_offsets(depth, head, &[at]);
        lines.push((depth, "{".to_owned()));
        return Some(lines);
    }
    if !calls.is_empty() {
        return Some(split_at_offsets(depth, line, &calls));
    }
    if let Some(group) = group_to_split(line, &groups, assignment)
        && (assignment.is_none() || fits(depth, &line[..=group.open]))
    {
        return Some(split_group(depth, line, group));
    }
    assignment.map(|at| split_at_offsets(depth, line, &[at]))
}

/// Cuts a line at byte offsets, and indents each piece after the first by one more level.
fn split_at_offsets(depth: usize, line: &str, cuts: &[usize]) -> Lines {
    let depths = std::iter::once(depth).chain(std::iter::repeat(depth + 1));
    depths.zip(pieces(line, cuts).map(str::to_owned)).collect()
}

/// Chooses the brackets to break. In a signature, they are those of the parameters. Elsewhere they
/// are the longest ones, preferably after the `assignment`.
fn group_to_split(line: &str, groups: &[Group], assignment: Option<usize>) -> Option<Group> {
    let mut groups = groups.iter().copied();
    let is_signature = ["fn ", "pub fn ", "async fn "].iter().any(|start| line.starts_with(start));
    if is_signature {
        return groups
            .find(|group| line[group.open..].starts_with('(') && group.inner_length() > 0);
    }
    groups.filter(|group| group.inner_length() > SHORT).max_by_key(|group| {
        let follows_assignment = assignment.is_none_or(|at| at < group.open);
        (follows_assignment, group.inner_length())
    })
}

/// Puts each item between two brackets on its own line.
fn split_group(depth: usize, line: &str, Group { open, close }: Group) -> Lines {
    let inside = &line[open + 1..close];
    let commas = Outline::of(inside).commas;
    // A trailing comma would change the meaning of `(a)`, `{ a }` and `<A as B>`.
    let is_call = line[..open].ends_with(|c: char| c.is_alphanumeric() || c == '_' || c == '>');
    let is_slice = line[..=open].ends_with("&[") && !inside.contains(';');
    let is_field = inside.split_whitespace().next().is_some_and(|word| word.ends_with(':'));
    let is_list =
        !commas.is_empty() || is_slice || is_field || (is_call && !line[open..].starts_with('['));

    let mut lines = vec![(depth, line[..=open].to_owned())];
    for item in pieces(inside, &commas) {
        let comma = if is_list && !item.ends_with([',', '.']) { "," } else { "" };
        lines.push((depth + 1, format!("{item}{comma}")));
    }
    lines.push((depth, line[close..].to_owned()));
    lines
}

/// Splits a string at byte offsets and returns the trimmed, non-empty pieces.
fn pieces<'a>(text: &'a str, cuts: &'a [usize]) -> impl Iterator<Item = &'a str> {
    let starts = std::iter::once(0).chain(cuts.iter().copied());
    let ends = cuts.iter().copied().chain([text.len()]);
    starts.zip(ends).map(|(start, end)| text[start..end].trim()).filter(|piece| !piece.is_empty())
}

/// The byte offsets of an opening bracket and its closing bracket.
#[derive(Clone, Copy)]
struct Group {
    open: usize,
    close: usize,
}

impl Group {
    /// Returns the number of bytes between the brackets.
    fn inner_length(self) -> usize {
        self.close - self.open - 1
    }
}

/// The possible break points of a line outside brackets and strings, as byte offsets.
#[derive(Default)]
struct Outline {
    /// The outermost pairs of brackets.
    groups: Vec<Group>,
    /// The end of each comma.
    commas: Vec<usize>,
    /// The dots between chained calls.
    calls: Vec<usize>,
    /// The end of the first `=` or `=>`.
    assignment: Option<usize>,
}

impl Outline {
    fn of(line: &str) -> Self {
        let bytes = line.as_bytes();
        let mut outline = Self::default();
        let mut at = 0;
        let mut depth = 0;
        let mut open = 0;
        while at < bytes.len() {
            let follows = |text: &str| bytes[..at].ends_with(text.as_bytes());
            match bytes[at] {
                b'"' => at = closing_quote(line, at),
                b'(' | b'[' | b'{' | b'<' => {
                    if depth == 0 {
                        open = at;
                    }
                    depth += 1;
                }
                // The end of an arrow is not a bracket.
                b'>' if follows("-") || follows("=") => {}
                b')' | b']' | b'}' | b'>' if depth > 0 => {
                    depth -= 1;
                    if depth == 0 {
                        outline.groups.push(Group { open, close: at });
                    }
                }
                _ if depth > 0 => {}
                b',' => outline.commas.push(at + 1),
                b'.' if follows(")") && !line[at..].starts_with(".await") => outline.calls.push(at),
                b' ' if follows(" =") || follows(" =>") => {
                    outline.assignment.get_or_insert(at);
                }
                _ => {}
            }
            at += 1;
        }
        outline
    }
}

/// Returns the offset of the quote that ends the string literal whose first quote is at `start`.
fn closing_quote(line: &str, start: usize) -> usize {
    let prefix = line[..start].trim_end_matches('#');
    if prefix.ends_with('r') {
        // A raw string ends with a quote and as many `#` as it starts with.
        let end = format!("\"{}", &line[prefix.len()..start]);
        return line[start + 1..].find(&end).map_or(line.len(), |at| start + 1 + at);
    }
    let mut at = start + 1;
    while let Some(byte) = line.as_bytes().get(at)
        && *byte != b'"'
    {
        at += if *byte == b'\\' { 2 } else { 1 };
    }
    at
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_break_outside_strings() {
        let long = "x".repeat(60);
        for (line, expected) in [
            ("f(X);", "f(X);"),
            ("f(X, g(X, 1))?;", "f(\n    X,\n    g(X, 1),\n)?;"),
            ("let X = X;", "let X =\n    X;"),
            ("a(X).b(X).await", "a(X)\n    .b(X).await"),
            ("fn f(X) -> R<X> {", "fn f(\n    X,\n) -> R<X> {"),
            ("S { X, X, .. }", "S {\n    X,\n    X,\n    ..\n}"),
            (r##"f("\", (X", r#"", X\"#)"##, "f(\n    \"\\\", (X\",\n    r#\"\", X\\\"#,\n)"),
            ("/// X (X", "/// X\n/// (X"),
            ("XX", "XX"),
        ] {
            let mut out = String::new();
            push(&mut out, 0, &line.replace('X', &long));
            assert_eq!(out.replace(&long, "X").trim_end(), expected);
        }
    }
}
