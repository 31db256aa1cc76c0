//! The `content-disposition` header of responses (RFC 6266) and form parts (RFC 7578). The parser
//! also reads `content-type`, which has the same syntax.

use super::file_name;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::collections::BTreeMap;

/// Characters that RFC 8187 encodes: all except `attr-char`.
const NOT_ATTR_CHAR: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'!')
    .remove(b'#')
    .remove(b'$')
    .remove(b'&')
    .remove(b'+')
    .remove(b'-')
    .remove(b'.')
    .remove(b'^')
    .remove(b'_')
    .remove(b'`')
    .remove(b'|')
    .remove(b'~');

/// A parsed header value.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Disposition {
    /// `attachment`, `inline` or `form-data`, in lower case.
    pub(crate) kind: String,
    /// The name of the field, in a form.
    pub(crate) name: Option<String>,
    /// The name of the file, as it was sent.
    pub(crate) file_name: Option<String>,
    /// The `boundary` parameter of a multipart content type.
    pub(crate) boundary: Option<String>,
    /// The charset of a text, when the header is its content type.
    pub(crate) charset: Option<String>,
}

impl Disposition {
    /// Parses leniently. The first of repeated parameters wins, and `filename*` overrides
    /// `filename`. A long name may be split into `filename*0`, `filename*1`, … (RFC 2231).
    pub(crate) fn parse(header: &str) -> Self {
        let (kind, mut rest) = header.split_once(';').unwrap_or((header, ""));
        let mut parsed = Self { kind: kind.trim().to_ascii_lowercase(), ..Self::default() };
        let mut extended = None;
        let mut sections: BTreeMap<Section, String> = BTreeMap::new();
        while let Some((name, tail)) = rest.split_once('=') {
            let (value, tail) = split_value(tail.trim_start());
            rest = tail;
            let field = match &*name.trim().to_ascii_lowercase() {
                "name" => &mut parsed.name,
                "filename" => &mut parsed.file_name,
                "filename*" => &mut extended,
                "boundary" => &mut parsed.boundary,
                "charset" => &mut parsed.charset,
                other => {
                    if let Some(section) = Section::parse(other) {
                        sections.entry(section).or_insert(value);
                    }
                    continue;
                }
            };
            if field.is_none() {
                *field = Some(value);
            }
        }

        if let Some(extended) = extended.or_else(|| join_sections(&sections))
            && let Some(file_name) = decode_extended(&extended)
        {
            parsed.file_name = Some(file_name);
        }
        parsed
    }

    /// Returns the [sanitized](file_name::sanitize) file name.
    pub(crate) fn safe_file_name(&self) -> Option<String> {
        file_name::sanitize(self.file_name.as_deref()?)
    }
}

/// The name of a parameter that holds one section of a long file name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Section {
    number: u16,
    /// Whether the section is percent-encoded, which a final `*` marks.
    is_encoded: bool,
}

impl Section {
    /// Parses a name such as `filename*1` or `filename*1*`.
    fn parse(name: &str) -> Option<Self> {
        let suffix = name.strip_prefix("filename*")?;
        let number = suffix.trim_end_matches('*').parse().ok()?;
        Some(Self { number, is_encoded: suffix.ends_with('*') })
    }
}

/// Joins the sections of a file name to a value of `filename*`. Returns `None` if there are none.
fn join_sections(sections: &BTreeMap<Section, String>) -> Option<String> {
    // The first section begins with a charset only if it is encoded.
    let (first, _) = sections.first_key_value()?;
    let mut name = String::from(if first.is_encoded { "" } else { "utf-8''" });
    for (section, text) in sections {
        if section.is_encoded {
            name.push_str(text);
        } else {
            // The whole value will be percent-decoded.
            name.push_str(&text.replace('%', "%25"));
        }
    }
    Some(name)
}

/// Splits off a parameter value. Also returns the text after its semicolon.
fn split_value(text: &str) -> (String, &str) {
    let Some(quoted) = text.strip_prefix('"') else {
        let (token, rest) = text.split_once(';').unwrap_or((text, ""));
        return (token.trim_end().to_owned(), rest);
    };
    let mut value = String::new();
    let mut letters = quoted.char_indices().peekable();
    let mut end = quoted.len();
    while let Some((at, letter)) = letters.next() {
        match letter {
            '"' => {
                end = at + 1;
                break;
            }
            // Some clients send Windows paths without escaping the backslashes.
            '\\' => {
                let escaped = letters.next_if(|(_, next)| matches!(next, '"' | '\\'));
                value.push(escaped.map_or(letter, |(_, next)| next));
            }
            letter => value.push(letter),
        }
    }
    let rest = quoted[end..].split_once(';').map_or("", |(_, rest)| rest);
    (value, rest)
}

/// Decodes an RFC 8187 parameter value. Senders must use UTF-8; mail libraries also name ASCII.
fn decode_extended(value: &str) -> Option<String> {
    let (charset, rest) = value.split_once('\'')?;
    let (_, encoded) = rest.split_once('\'')?;
    if !["utf-8", "us-ascii"].iter().any(|known| charset.eq_ignore_ascii_case(known)) {
        return None;
    }
    percent_decode_str(encoded).decode_utf8().ok().map(Into::into)
}

/// Formats the response header. A name with special characters is sent as `filename*`, with an
/// ASCII fallback in `filename`.
pub(crate) fn of_answer(kind: &str, file_name: Option<&str>) -> String {
    let Some(file_name) = file_name else { return kind.to_owned() };
    let is_plain =
        |letter: char| matches!(letter, ' '..='~') && !matches!(letter, '"' | '\\' | '%' | '/');
    let plain: String =
        file_name.chars().map(|letter| if is_plain(letter) { letter } else { '_' }).collect();
    if plain == file_name {
        return format!("{kind}; filename=\"{plain}\"");
    }
    let encoded = utf8_percent_encode(file_name, NOT_ATTR_CHAR);
    format!("{kind}; filename=\"{plain}\"; filename*=UTF-8''{encoded}")
}

/// Formats the header of a form part. Returns `None` if a name contains control characters.
#[cfg(any(feature = "client", test))]
pub(crate) fn of_part(name: &str, file_name: Option<&str>) -> Option<String> {
    let mut header = String::from("form-data");
    for (key, value) in [("name", Some(name)), ("filename", file_name)] {
        let Some(value) = value else { continue };
        if value.contains(char::is_control) {
            return None;
        }
        let value = value.replace('\\', r"\\").replace('"', "\\\"");
        header.extend(["; ", key, "=\"", &value, "\""]);
    }
    Some(header)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file_name(header: &str) -> Option<String> {
        Disposition::parse(header).file_name
    }

    #[test]
    fn a_part_has_a_name_and_maybe_a_file_name() {
        let found = Disposition::parse(r#"Form-Data; name="a; filename=b" ; FileName=c.txt"#);
        assert_eq!(found.kind, "form-data");
        assert_eq!(found.name.as_deref(), Some("a; filename=b"));
        assert_eq!(found.file_name.as_deref(), Some("c.txt"));
        let found = Disposition::parse("form-data; name=x");
        assert_eq!((found.name.as_deref(), found.file_name), (Some("x"), None));
    }

    #[test]
    fn broken_headers_are_read_as_far_as_they_make_sense() {
        assert_eq!(Disposition::parse(""), Disposition::default());
        assert_eq!(Disposition::parse("form-data; name=\"open").name.as_deref(), Some("open"));
        assert_eq!(Disposition::parse("form-data; name").name, None);
        assert_eq!(Disposition::parse("form-data; =x; ;;name=y").name, None);
        assert_eq!(file_name(r#"form-data; filename="\"#).as_deref(), Some("\\"));
    }

    #[test]
    fn a_file_name_is_reduced_to_its_last_component() {
        for (sent, kept) in [
            ("me.png", Some("me.png")),
            (r"C:\Users\me\me.png", Some("me.png")),
            ("../../etc/passwd", Some("passwd")),
            ("/", None),
            ("a/..", None),
            (".", None),
            ("", None),
            ("a\0b\n", Some("ab")),
        ] {
            let found = Disposition { file_name: Some(sent.to_owned()), ..Disposition::default() };
            assert_eq!(found.safe_file_name().as_deref(), kept, "{sent:?}");
        }
    }

    #[test]
    fn any_name_survives_a_part_and_an_answer() {
        for name in
            ["a.txt", "a b;c=d", "\"q\"", "\\", "a\\\"b\\\\", "jürgen 😀.pdf", "100%25", "'"]
        {
            let part = of_part(name, Some(name)).unwrap();
            let found = Disposition::parse(&part);
            assert_eq!(
                (found.name.as_deref(), found.file_name.as_deref()),
                (Some(name), Some(name))
            );
            let answer = of_answer("attachment", Some(name));
            assert!(answer.is_ascii());
            let found = Disposition::parse(&answer);
            assert_eq!((&*found.kind, found.file_name.as_deref()), ("attachment", Some(name)));
        }
        assert_eq!(of_part("a\r\nb", None), None);
        assert_eq!(of_answer("inline", None), "inline");
        assert_eq!(
            of_answer("attachment", Some("naïve\r\n.txt")),
            "attachment; filename=\"na_ve__.txt\"; filename*=UTF-8''na%C3%AFve%0D%0A.txt"
        );
    }

    #[test]
    fn an_extended_name_that_is_not_utf8_counts_for_nothing() {
        for header in [
            "attachment; filename=a; filename*=iso-8859-1''%e4",
            "attachment; filename*=UTF-8''%ff; filename=a",
            "attachment; filename=a; filename*=b",
        ] {
            assert_eq!(file_name(header).as_deref(), Some("a"));
        }
        assert_eq!(file_name("attachment; filename=a; filename*=utf-8'en'%c3%a4").unwrap(), "ä");
    }
}
