//! An HTML builder that escapes all dynamic text.
//!
//! The few pages need no template engine.

use std::fmt::{self, Display, Write as _};

use doudou_text::escape::needs_escape;

/// A safe HTML fragment. Dynamic text can be added only in escaped form.
#[derive(Debug, Clone, Default)]
pub(super) struct Html(String);

impl Html {
    /// Trusted markup from a string literal.
    pub(super) fn fixed(html: &'static str) -> Self {
        Self(html.to_owned())
    }

    /// Escaped text.
    pub(super) fn text(text: impl Display) -> Self {
        Self(Escaped(text).to_string())
    }

    /// A `<code>` element, or nothing for an empty text.
    pub(super) fn code(text: impl Display) -> Self {
        let text = Self::text(text);
        if text.0.is_empty() { text } else { Self(format!("<code>{text}</code>")) }
    }

    /// A badge, coloured by its CSS class.
    pub(super) fn badge(class: &'static str, text: impl Display) -> Self {
        Self(format!("<span class=\"badge {class}\">{}</span>", Escaped(text)))
    }

    /// De-emphasized text.
    pub(super) fn faint(text: impl Display) -> Self {
        Self(format!("<span class=\"faint\">{}</span>", Escaped(text)))
    }

    pub(super) fn paragraph(content: &Self) -> Self {
        Self(format!("<p class=\"lead\">{content}</p>\n"))
    }

    /// A paragraph for each sentence.
    pub(super) fn notes(notes: &[String]) -> Self {
        Self::words(notes.iter().map(|note| Self::paragraph(&Self::text(note))))
    }

    /// Content that a click on `summary` reveals.
    pub(super) fn folded(summary: &Self, content: &Self) -> Self {
        Self(format!("<details><summary>{summary}</summary>{content}</details>"))
    }

    /// The heading of a page.
    pub(super) fn title(text: impl Display) -> Self {
        Self(format!("<h1>{}</h1>\n", Escaped(text)))
    }

    pub(super) fn heading(text: impl Display) -> Self {
        Self(format!("<h2>{}</h2>\n", Escaped(text)))
    }

    /// A link to a relative URL.
    pub(super) fn link(target: &str, content: &Self) -> Self {
        Self(format!("<a href=\"{}\">{content}</a>", Escaped(target)))
    }

    /// Joins fragments with spaces.
    pub(super) fn words(pieces: impl IntoIterator<Item = Self>) -> Self {
        let pieces: Vec<String> = pieces.into_iter().map(|piece| piece.0).collect();
        Self(pieces.join(" "))
    }

    /// A table that a narrow screen shows as a list of its rows.
    pub(super) fn table<const N: usize>(
        columns: [&'static str; N],
        rows: impl IntoIterator<Item = [Self; N]>,
    ) -> Self {
        let mut html = String::from("<table class=\"rows\">\n<thead><tr>");
        for column in columns {
            let _ = write!(html, "<th scope=\"col\">{}</th>", Escaped(column));
        }
        html.push_str("</tr></thead>\n<tbody>\n");
        for row in rows {
            html.push_str("<tr>");
            for (column, cell) in columns.iter().zip(row) {
                // On narrow screens, the style sheet shows `data-column` as a label.
                let _ = write!(html, "<td data-column=\"{}\">{cell}</td>", Escaped(column));
            }
            html.push_str("</tr>\n");
        }
        html.push_str("</tbody>\n</table>\n");
        Self(html)
    }

    /// A definition list.
    pub(super) fn facts(facts: impl IntoIterator<Item = (&'static str, Self)>) -> Self {
        let mut html = String::from("<dl class=\"facts\">\n");
        for (name, value) in facts {
            let _ = writeln!(html, "<div><dt>{}</dt><dd>{value}</dd></div>", Escaped(name));
        }
        html.push_str("</dl>\n");
        Self(html)
    }

    /// A text field of a form.
    pub(super) fn input(name: &'static str, value: &str, example: &'static str) -> Self {
        Self(format!(
            "<input name=\"{name}\" value=\"{}\" placeholder=\"{example}\">",
            Escaped(value)
        ))
    }

    /// An arbitrary element. Attribute values are escaped.
    pub(super) fn element<const N: usize>(
        tag: &'static str,
        attributes: [(&'static str, &dyn Display); N],
        content: &Self,
    ) -> Self {
        let mut html = format!("<{tag}");
        for (name, value) in attributes {
            let _ = write!(html, " {name}=\"{}\"", Escaped(value));
        }
        let _ = write!(html, ">{content}</{tag}>");
        Self(html)
    }

    pub(super) fn push(&mut self, piece: &Self) {
        self.0.push_str(&piece.0);
    }
}

impl Display for Html {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Escapes text for element content and quoted attributes.
struct Escaped<T>(T);

impl<T: Display> Display for Escaped<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(Escape(f), "{}", self.0)
    }
}

struct Escape<'a, 'f>(&'a mut fmt::Formatter<'f>);

impl fmt::Write for Escape<'_, '_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.chars().try_for_each(|c| match c {
            '&' => self.0.write_str("&amp;"),
            '<' => self.0.write_str("&lt;"),
            '>' => self.0.write_str("&gt;"),
            '"' => self.0.write_str("&quot;"),
            '\'' => self.0.write_str("&#39;"),
            // CSS isolation is not enough: U+2069 and U+2029 end it, and tooltips have none.
            _ if needs_escape(c) && !c.is_ascii_whitespace() => {
                write!(self.0, "{}", c.escape_default())
            }
            _ => self.0.write_char(c),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MARKUP: &str = "<b a=\"x\">'é' & c</b>";
    const ESCAPED: &str = "&lt;b a=&quot;x&quot;&gt;&#39;é&#39; &amp; c&lt;/b&gt;";

    #[test]
    fn text_is_escaped_in_every_element() {
        assert_eq!(Html::text(MARKUP).to_string(), ESCAPED);
        let pieces = [
            Html::text(MARKUP),
            Html::code(MARKUP),
            Html::badge("get", MARKUP),
            Html::faint(MARKUP),
            Html::heading(MARKUP),
            Html::link(MARKUP, &Html::text(MARKUP)),
            Html::paragraph(&Html::text(MARKUP)),
            Html::facts([("a", Html::text(MARKUP))]),
            Html::table(["a"], [[Html::text(MARKUP)]]),
            Html::element("p", [], &Html::text(MARKUP)),
            Html::element("p", [("title", &MARKUP)], &Html::default()),
        ];
        for piece in pieces {
            let piece = piece.to_string();
            assert!(piece.contains(ESCAPED) && !piece.contains("<b "), "{piece}");
        }
    }

    #[test]
    fn a_name_cannot_reorder_the_text_after_it() {
        for c in ('\u{2028}'..='\u{202e}').chain('\u{2066}'..='\u{2069}') {
            let event = Html::words([Html::code(format_args!("two{c}")), Html::text("joined")]);
            assert_eq!(event.to_string(), format!("<code>two{}</code> joined", c.escape_unicode()));
        }
        assert_eq!(Html::text("שלום\n").to_string(), "שלום\n");
    }
}
