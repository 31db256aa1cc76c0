//! Formats `#[dd(…)]` attributes as rustfmt does.

use unicode_width::UnicodeWidthStr;

/// Maximum width of an argument list on one line, in columns.
const ITEMS: usize = 70;

/// Maximum line width, in columns.
pub(super) const LINE: usize = 100;

/// One item of an attribute.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Item {
    /// An item without nested items, such as `pk` or `type = "text"`.
    Plain(String),
    /// A name with nested items: `index(name = "a", columns(b))`.
    List(String, Vec<Self>),
}

impl Item {
    /// Creates an item from Rust source text.
    pub(super) fn plain(text: impl Into<String>) -> Self {
        Self::Plain(text.into())
    }

    /// Creates the item `name(items)`.
    pub(super) fn list(name: &str, items: Vec<Self>) -> Self {
        Self::List(name.to_owned(), items)
    }

    /// Creates the item `name = "text"`.
    pub(super) fn text(name: &str, text: &str) -> Self {
        Self::Plain(format!("{name} = {}", literal(text)))
    }

    /// Returns the item's leading word.
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Plain(text) => text.split([' ', '(']).next().unwrap_or_default(),
            Self::List(name, _) => name,
        }
    }

    /// Returns the sort key: the primary key comes first, the comment last.
    pub(super) fn rank(&self) -> usize {
        const FIRST: &[&str] = &[
            "name",
            "schema",
            "pk",
            "auto",
            "sequence",
            "type",
            "engine",
            "charset",
            "collation",
            "default",
            "on_update",
            "generated",
            "stored",
            "invisible",
            "srid",
        ];
        match self.name() {
            "comment" => usize::MAX,
            name => FIRST.iter().position(|first| *first == name).unwrap_or(FIRST.len()),
        }
    }

    /// Formats the item on one line.
    pub(super) fn one_line(&self) -> String {
        match self {
            Self::Plain(text) => text.clone(),
            Self::List(name, items) => format!("{name}({})", arguments(items)),
        }
    }

    /// Formats the item, on several lines if it is wider than `room` columns.
    fn laid_out(&self, indent: usize, room: usize) -> String {
        match self {
            Self::Plain(text) => text.clone(),
            // Two columns stay free for the closing bracket and what follows it.
            Self::List(name, items) => {
                format!("{name}({})", laid_out(items, indent, room.saturating_sub(name.len() + 3)))
            }
        }
    }
}

/// Creates the item `name` if it is set.
pub(super) fn flag(name: &str, is_set: bool) -> Option<Item> {
    is_set.then(|| Item::plain(name))
}

/// Creates the item `name = "text"` if there is a text.
pub(super) fn optional(name: &str, text: Option<&String>) -> Option<Item> {
    text.map(|text| Item::text(name, text))
}

/// Returns the text as a Rust string literal.
pub(super) fn literal(text: &str) -> String {
    format!("{text:?}")
}

/// Formats `#[name(…)]`. Continuation lines are indented by `indent` columns.
pub(super) fn attribute(name: &str, items: &[Item], indent: usize) -> String {
    let room = LINE.saturating_sub(indent + "#[()]".len() + name.len() + 1);

    // rustfmt lets derives fill their line, and splits them up only if no line can hold them.
    if name == "derive" {
        let line = arguments(items);
        // A line of their own also has four more spaces and a trailing comma.
        let fits_own_line = line.width() + indent + 5 <= LINE;
        if fits_own_line && line.width() + 3 <= room {
            return format!("#[derive({line})]");
        }
        if fits_own_line {
            return format!("#[derive(\n{0:indent$}    {line},\n{0:indent$})]", "");
        }
    }
    format!("#[{name}({})]", laid_out(items, indent, room))
}

fn arguments(items: &[Item]) -> String {
    items.iter().map(Item::one_line).collect::<Vec<_>>().join(", ")
}

/// Formats an argument list on one line, or with one item per line.
fn laid_out(items: &[Item], indent: usize, room: usize) -> String {
    // A sole list keeps its brackets next to the outer ones, and wraps its own items.
    if let [sole @ Item::List(..)] = items {
        return sole.laid_out(indent, room);
    }

    let line = arguments(items);
    let widest = if items.len() == 1 { room } else { room.min(ITEMS) };
    if line.width() <= widest {
        return line;
    }

    let inner = indent + 4;
    // One column stays free for the comma.
    let room = LINE.saturating_sub(inner + 1);
    let lines: Vec<_> =
        items.iter().map(|item| format!("{:inner$}{}", "", item.laid_out(inner, room))).collect();
    format!("\n{}\n{:indent$}", lines.join(",\n"), "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_attribute_stands_on_one_line() {
        let items = [Item::plain("pk"), Item::text("type", "varchar(\"20\")")];
        assert_eq!(attribute("dd", &items, 4), r#"#[dd(pk, type = "varchar(\"20\")")]"#);
    }

    #[test]
    fn a_long_attribute_has_one_line_per_item() {
        let items = [
            Item::text("default", "'手手手手手手手手手手手手手手手手手手手手手手手手手手手手手手'"),
            Item::plain("pk"),
        ];
        let expected = "#[dd(
        default = \"'手手手手手手手手手手手手手手手手手手手手手手手手手手手手手手'\",
        pk
    )]";
        assert_eq!(attribute("dd", &items, 4), expected);
    }

    #[test]
    fn the_brackets_of_a_sole_list_stay_together() {
        let name = "a".repeat(46);
        let columns = Item::list("columns", vec![Item::plain("a"), Item::plain("bbbbbbbb")]);
        let index = Item::list("index", vec![Item::text("name", &name), columns]);
        let expected = format!(
            "#[dd(index(
    name = \"{name}\",
    columns(a, bbbbbbbb)
))]"
        );
        assert_eq!(attribute("dd", &[index], 0), expected);
    }
}
