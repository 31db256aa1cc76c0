//! Paths with parameters: `/users/{id}/posts`.

use std::collections::BTreeSet;
use std::fmt;
use std::mem;
use std::ops::Range;

const BRACES: [char; 2] = ['{', '}'];

/// A path made of literal segments and parameters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathTemplate {
    /// The segments between the slashes; `/` has none.
    pub segments: Vec<Segment>,
}

/// One segment of a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Segment {
    /// Percent-encoded text: `users`. It is empty after a trailing slash.
    Literal(String),
    /// The name of a parameter that fills the segment: `{id}`.
    Param(String),
    /// The name of a parameter that may span several segments: `{*path}`.
    Rest(String),
    /// Parameters with text between or around them: `{name}.json`.
    Mixed(Vec<SegmentPart>),
}

/// A part of a [`Segment::Mixed`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SegmentPart {
    /// Percent-encoded text, never empty.
    Text(String),
    /// The name of a parameter.
    Param(String),
}

/// A part of a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Piece<'a> {
    /// Percent-encoded text, including slashes.
    Text(String),
    /// The name of a parameter within one segment.
    Param(&'a str),
    /// The name of a rest parameter.
    Rest(&'a str),
}

/// A syntax error in a path, with the byte range that caused it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct PathError {
    pub(crate) message: String,
    pub(crate) range: Range<usize>,
    pub(crate) help: Option<String>,
}

impl PathError {
    fn new(message: impl Into<String>, range: Range<usize>) -> Self {
        Self { message: message.into(), range, help: None }
    }

    fn with_help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }
}

impl PathTemplate {
    /// Builds a path from literal segments, percent-encoding them.
    pub(crate) fn literal<S: Into<String>>(segments: impl IntoIterator<Item = S>) -> Self {
        let encoded = |text: String| Segment::Literal(canonical(&text).unwrap_or(text));
        let segments = segments.into_iter().map(|text| encoded(text.into())).collect();
        Self { segments }
    }

    /// Parses a path and percent-encodes its text.
    pub(crate) fn parse(text: &str) -> Result<Self, PathError> {
        if !text.starts_with('/') {
            return Err(PathError::new("a path must start with `/`", 0..text.len()));
        }
        let mut template = Self { segments: Vec::new() };
        if text == "/" {
            return Ok(template);
        }

        let mut start = 1;
        let mut names = BTreeSet::new();
        for written in text[1..].split('/') {
            let range = start..start + written.len();
            start = range.end + 1;
            // Only the segment after a trailing slash may be empty.
            if written.is_empty() && range.end < text.len() {
                let slash = range.start - 1..range.end;
                return Err(PathError::new("a segment of the path is empty", slash));
            }

            let segment = match Segment::parse(written, range.start) {
                Ok(segment) => segment,
                Err(_) if let Some((message, help)) = foreign_syntax(text, written) => {
                    return Err(PathError::new(message, range).with_help(help));
                }
                Err(error) => return Err(error),
            };
            for name in segment.params() {
                if !names.insert(name.to_owned()) {
                    let message = format!("`{{{name}}}` appears in the path twice");
                    return Err(PathError::new(message, range));
                }
            }
            if segment.rest().is_some() && template.rest().is_some() {
                let error = PathError::new("a path can have only one rest parameter", range);
                return Err(error.with_help("remove a `*`; clients then encode slashes as `%2F`"));
            }
            template.segments.push(segment);
        }
        Ok(template)
    }

    /// Finds a segment of a valid path that is text, but a parameter in other frameworks.
    pub(crate) fn foreign_literal(text: &str) -> Option<PathError> {
        text.match_indices('/').find_map(|(at, _)| {
            let segment = text[at + 1..].split('/').next()?;
            let (message, help) = foreign_syntax(text, segment)?;
            let literal = if segment.ends_with("}*") { "*" } else { segment };
            let message = format!("`{literal}` matches only this very text: {message}");
            Some(PathError::new(message, at + 1..at + 1 + segment.len()).with_help(help))
        })
    }

    /// The names of the parameters, in order.
    pub fn params(&self) -> impl Iterator<Item = &str> {
        self.segments.iter().flat_map(Segment::params)
    }

    /// Returns the name of the rest parameter.
    pub(crate) fn rest(&self) -> Option<&str> {
        self.segments.iter().find_map(Segment::rest)
    }

    /// Returns the texts and parameters of the path. They alternate, starting with a text.
    pub(crate) fn pieces(&self) -> Vec<Piece<'_>> {
        let mut pieces = Vec::new();
        let mut text = String::new();
        for segment in &self.segments {
            text.push('/');
            for piece in segment.pieces() {
                match piece {
                    Piece::Text(more) => text += &more,
                    param => pieces.extend([Piece::Text(mem::take(&mut text)), param]),
                }
            }
        }
        if self.segments.is_empty() {
            text.push('/');
        }
        if !text.is_empty() {
            pieces.push(Piece::Text(text));
        }
        pieces
    }

    /// Renames the parameters for which `rename` returns a name.
    pub(crate) fn renamed(&self, rename: impl Fn(&str) -> Option<String>) -> Self {
        let rename = |name: &str| rename(name).unwrap_or_else(|| name.to_owned());
        Self { segments: self.segments.iter().map(|segment| segment.renamed(&rename)).collect() }
    }

    /// Returns the path without parameter names, such as `/users/{}/files/{*}`.
    pub(crate) fn unnamed(&self) -> String {
        self.renamed(|_| Some(String::new())).to_string()
    }

    /// Returns the path for OpenAPI, which has no syntax for a rest parameter.
    pub(crate) fn to_openapi(&self) -> String {
        self.to_string().replace("{*", "{")
    }
}

impl Segment {
    /// Parses a segment that begins at byte `start` of its path.
    fn parse(text: &str, start: usize) -> Result<Self, PathError> {
        let error = |message: &str| PathError::new(message, start..start + text.len());
        let braces: String = text.matches(BRACES).collect();
        if braces != "{}".repeat(braces.len() / 2) {
            return Err(error("the braces of this segment don't match").with_help("write `{name}`"));
        }
        if text.contains("}{") {
            let error = error("two parameters need text between them");
            return Err(error.with_help("add a separator: `{first}-{second}`"));
        }

        let mut parts = Vec::new();
        let mut at = start;
        // Texts and parameter names alternate, starting with a text that may be empty.
        for (index, part) in text.split(BRACES).enumerate() {
            if index % 2 == 0 {
                let encoded =
                    canonical(part).map_err(|(offset, bad)| forbidden(bad, at + offset))?;
                if !encoded.is_empty() {
                    parts.push(SegmentPart::Text(encoded));
                }
            } else {
                let rest = part.strip_prefix('*');
                if !is_name(rest.unwrap_or(part)) {
                    return Err(invalid_name(part, start..start + text.len()));
                }
                if let Some(name) = rest {
                    let fills_segment = part.len() + BRACES.len() == text.len();
                    if fills_segment {
                        return Ok(Self::Rest(name.to_owned()));
                    }
                    let help = "remove the `*`, or split the value in the handler";
                    return Err(error("a rest parameter must be a whole segment").with_help(help));
                }
                parts.push(SegmentPart::Param(part.to_owned()));
            }
            at += part.len() + 1;
        }
        match &parts[..] {
            [] => Ok(Self::Literal(String::new())),
            // Clients remove dot segments before sending (RFC 3986 §5.2.4).
            [SegmentPart::Text(text)] if text == "." || text == ".." => Err(forbidden('.', start)),
            [SegmentPart::Text(text)] => Ok(Self::Literal(text.clone())),
            [SegmentPart::Param(name)] => Ok(Self::Param(name.clone())),
            _ => Ok(Self::Mixed(parts)),
        }
    }

    /// Replaces the name of each parameter.
    fn renamed(&self, rename: &dyn Fn(&str) -> String) -> Self {
        let renamed_part = |part: &SegmentPart| match part {
            SegmentPart::Text(_) => part.clone(),
            SegmentPart::Param(name) => SegmentPart::Param(rename(name)),
        };
        match self {
            Self::Literal(_) => self.clone(),
            Self::Param(name) => Self::Param(rename(name)),
            Self::Rest(name) => Self::Rest(rename(name)),
            Self::Mixed(parts) => Self::Mixed(parts.iter().map(renamed_part).collect()),
        }
    }

    /// Lists the texts and parameters, without the slash before them.
    fn pieces(&self) -> Vec<Piece<'_>> {
        match self {
            Self::Literal(text) => vec![Piece::Text(text.clone())],
            Self::Param(name) => vec![Piece::Param(name)],
            Self::Rest(name) => vec![Piece::Rest(name)],
            Self::Mixed(parts) => parts.iter().map(SegmentPart::piece).collect(),
        }
    }

    fn params(&self) -> impl Iterator<Item = &str> {
        self.pieces().into_iter().filter_map(|piece| match piece {
            Piece::Text(_) => None,
            Piece::Param(name) | Piece::Rest(name) => Some(name),
        })
    }

    fn rest(&self) -> Option<&str> {
        if let Self::Rest(name) = self { Some(name) } else { None }
    }
}

impl SegmentPart {
    fn piece(&self) -> Piece<'_> {
        match self {
            Self::Text(text) => Piece::Text(text.clone()),
            Self::Param(name) => Piece::Param(name),
        }
    }
}

fn invalid_name(name: &str, range: Range<usize>) -> PathError {
    let help = if name.ends_with('?') {
        "a segment can't be optional: write a second method without it"
    } else {
        "write the name of a parameter of the method, as in `{id}`"
    };
    PathError::new(format!("`{name}` isn't a valid parameter name"), range).with_help(help)
}

fn forbidden(character: char, at: usize) -> PathError {
    let range = at..at + character.len_utf8();
    let error = PathError::new(format!("`{character}` isn't allowed in a path"), range);
    match character {
        '?' => error.with_help("remove the query string; put `#[query]` on its parameters"),
        _ => error,
    }
}

impl fmt::Display for PathTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.pieces().iter().try_for_each(|piece| match piece {
            Piece::Text(text) => f.write_str(text),
            Piece::Param(name) => write!(f, "{{{name}}}"),
            Piece::Rest(name) => write!(f, "{{*{name}}}"),
        })
    }
}

/// Returns a message and help for a segment of `path` in the syntax of another framework.
fn foreign_syntax(path: &str, segment: &str) -> Option<(&'static str, String)> {
    if is_foreign_rest(segment) {
        let help = "write `{*name}` with the name of the parameter";
        return Some(("this isn't the syntax for the rest of a path", help.to_owned()));
    }
    if segment.starts_with('{') && segment.split('}').next()?.contains('=') {
        let help = "write each segment, as in `/shelves/{shelf}`, or `{*name}` for several";
        return Some(("a parameter can't have a pattern", help.to_owned()));
    }
    if foreign_param(segment).is_some() {
        let help = format!("write `{}`", with_braces(path));
        return Some(("a parameter is written in braces, with only its name", help));
    }
    None
}

/// Whether a segment is another framework's rest parameter, such as `*path` or `<path..>`.
fn is_foreign_rest(segment: &str) -> bool {
    const STARTS: [&str; 5] = ["*", "{**", "{*}", "{+", "<path:"];
    const ENDS: [&str; 6] = ["..>", "..}", ":path}", "*}", "+}", "}*"];

    if STARTS.iter().any(|start| segment.starts_with(start)) {
        return true;
    }
    // A parameter with a pattern, such as `{id:[0-9]+}`, may have the same end.
    let has_pattern = segment.contains(['[', '\\']);
    !has_pattern && ENDS.iter().any(|end| segment.ends_with(end))
}

/// Rewrites the parameters of other frameworks in a path as `{name}`.
fn with_braces(path: &str) -> String {
    let segments = path.split('/').map(|segment| match foreign_param(segment) {
        Some(name) => format!("{{{name}}}"),
        None => segment.to_owned(),
    });
    segments.collect::<Vec<_>>().join("/")
}

/// Returns the name in `:id`, `<id>`, `<int:id>`, `[id]` or `{id:[0-9]+}`.
fn foreign_param(segment: &str) -> Option<&str> {
    let name = match segment.split_at_checked(1)? {
        (":", rest) => rest.split(['(', '?', '.']).next(),
        ("<", rest) => rest.strip_suffix('>')?.rsplit(':').next(),
        ("[", rest) => rest.strip_suffix(']'),
        ("{", rest) => rest.split_once(':').map(|(name, _)| name),
        _ => None,
    };
    name.filter(|name| is_name(name))
}

fn is_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '-')
}

/// Returns the canonical percent-encoding of a segment (RFC 3986 §6.2.2), or the first invalid
/// character and its offset.
fn canonical(segment: &str) -> Result<String, (usize, char)> {
    let mut text = String::with_capacity(segment.len());
    let mut chars = segment.char_indices();
    while let Some((at, c)) = chars.next() {
        if is_path_char(c) {
            text.push(c);
        } else if c == '%' {
            let digits = segment.get(at + 1..at + 3).ok_or((at, c))?;
            // `from_str_radix` would accept a sign.
            if digits.starts_with('+') {
                return Err((at, c));
            }
            let byte = u8::from_str_radix(digits, 16).map_err(|_| (at, c))?;
            push_byte(byte, &mut text);
            // Skip the two digits.
            chars.nth(1);
        } else if c.is_control() || "?#\\".contains(c) {
            return Err((at, c));
        } else {
            c.encode_utf8(&mut [0; 4]).bytes().for_each(|byte| push_byte(byte, &mut text));
        }
    }
    Ok(text)
}

fn push_byte(byte: u8, text: &mut String) {
    if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
        text.push(char::from(byte));
    } else {
        text.push_str(&format!("%{byte:02X}"));
    }
}

/// Whether a segment may contain the character unencoded (RFC 3986, `pchar`).
fn is_path_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-._~!$&'()*+,;=:@".contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_reads_back_as_it_was_written() {
        for text in ["/", "/users", "/users/{id}/posts", "/a-b/c.d/{x_y}", "/{*a}/{b}.{c}:d/"] {
            assert_eq!(PathTemplate::parse(text).map(|path| path.to_string()), Ok(text.to_owned()));
        }
    }

    #[test]
    fn literals_are_percent_encoded() {
        for (text, path) in [
            ("/größe", "/gr%C3%B6%C3%9Fe"),
            ("/a b", "/a%20b"),
            ("/%7ea%2f", "/~a%2F"),
            ("/@", "/@"),
        ] {
            assert_eq!(PathTemplate::parse(text).map(|path| path.to_string()), Ok(path.to_owned()));
        }
    }

    #[test]
    fn errors_have_byte_ranges() {
        for (text, range) in [
            ("users", 0..5),
            ("", 0..0),
            ("//a", 0..1),
            ("/a//", 2..3),
            ("/a?b", 2..3),
            ("/a%2", 2..3),
            ("/a%+2", 2..3),
            ("/a/..", 3..4),
            ("/x{*id}", 1..7),
            ("/{a}{b}", 1..7),
            ("/{a}?", 4..5),
            ("/{a}.{a}", 1..8),
            ("/{*a}/{*b}", 6..10),
            ("/{{a}}", 1..6),
            ("/}a{", 1..4),
            ("/{a", 1..3),
            ("/{id}/{id}", 6..10),
            ("/{}", 1..3),
        ] {
            assert_eq!(
                PathTemplate::parse(text).map_err(|problem| problem.range),
                Err(range),
                "{text}"
            );
        }
    }

    #[test]
    fn parameters_of_every_kind_are_listed_and_renamed() {
        let path = PathTemplate::parse("/{a}/{*b}/ä{c}..{d}/").unwrap();
        assert_eq!(path.params().collect::<Vec<_>>(), ["a", "b", "c", "d"]);
        assert_eq!(path.unnamed(), "/{}/{*}/%C3%A4{}..{}/");
    }

    #[test]
    fn texts_and_parameters_alternate() {
        let text = |text: &str| Piece::Text(text.to_owned());
        assert_eq!(PathTemplate::parse("/").unwrap().pieces(), [text("/")]);
        let path = PathTemplate::parse("/a/b/{c}.json/{*d}").unwrap();
        let expected = [text("/a/b/"), Piece::Param("c"), text(".json/"), Piece::Rest("d")];
        assert_eq!(path.pieces(), expected);
    }
}
