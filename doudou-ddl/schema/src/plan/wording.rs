//! The texts of a change.

use std::fmt;

use super::{AtStake, Attribute, Cause, Change, Edit, Object, Sign};

impl<'a> Object<&'a str> {
    /// Returns the word for the kind of object, and its name if it has one.
    #[must_use]
    pub fn kind_and_name(self) -> (&'a str, Option<&'a str>) {
        match self {
            Self::Table => ("table", None),
            Self::Column(name) => ("column", Some(name)),
            Self::PrimaryKey => ("primary key", None),
            Self::Index(name) => ("index", Some(name)),
            Self::FullText => ("index", None),
            Self::ForeignKey(name) => ("foreign key", Some(name)),
            Self::Check(name) => ("check", name),
            Self::Exclusion(name) => ("exclusion", Some(name)),
            Self::Engine => ("engine", None),
            Self::RowFormat => ("row format", None),
            Self::Charset => ("default charset", None),
            Self::Option => ("option", None),
            Self::Comment(name) => (name.map_or("comment", |_| "comment of"), name),
            Self::Partitions => ("partitions", None),
            Self::Parent => ("parent", None),
            Self::Placement => ("placement", None),
            Self::Schema(name) => ("schema", Some(name)),
            Self::Type(name) => ("type", Some(name)),
            Self::Sequence(name) => ("sequence", Some(name)),
            Self::Rows => ("rows", None),
            Self::Columns => ("columns", None),
            Self::Constraints => ("constraints", None),
            Self::Attached(title) => (title, None),
        }
    }
}

impl fmt::Display for Object<&str> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind_and_name() {
            (kind, Some(name)) => write!(f, "{kind} `{name}`"),
            (kind, None) => f.write_str(kind),
        }
    }
}

impl Change {
    /// Formats the change as `object: edit`, with its invented value and its hint.
    #[must_use]
    pub fn title(&self) -> String {
        // The text of this edit has the value already.
        let edit_names_value = matches!(self.edit, Edit::NotNull { .. });
        match self.invention() {
            Some(invention) if !edit_names_value => format!("{self}; {invention}{}", self.hint),
            _ => format!("{self}{}", self.hint),
        }
    }

    /// Describes the edit without its object: `varchar(80) → varchar(40)`. The value that existing
    /// rows get in a new column and the hint follow it. It is empty if the sign says everything.
    #[must_use]
    pub fn reason(&self) -> String {
        match self.invention() {
            Some(invention) if self.sign() == Sign::Add => {
                format!("{}; {invention}{}", self.edit, self.hint)
            }
            _ => format!("{}{}", self.edit, self.hint),
        }
    }

    /// Names the value that the change invents for existing rows, if it does.
    #[must_use]
    pub fn invention(&self) -> Option<String> {
        let has_no_null = self.at_stake.as_ref().is_some_and(|stake| stake.rows == Some(0));
        match (&self.edit, &self.invented) {
            (Edit::Add(_), Some(value)) => Some(format!("existing rows get {value}")),
            (Edit::NotNull { fill: Some(value), .. }, _) | (_, Some(value)) if !has_no_null => {
                Some(format!("NULL becomes {value}"))
            }
            _ => None,
        }
    }
}

impl fmt::Display for Change {
    /// Writes `object: edit`, without the hint.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let edit = self.edit.to_string();
        write!(f, "{}{}{edit}", self.object(), if edit.is_empty() { "" } else { ": " })
    }
}

impl fmt::Display for Edit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let both = |states: [&Option<String>; 2]| {
            states.map(|state| state.as_deref().unwrap_or("none")).join(" → ")
        };
        match self {
            Self::Add(text)
            | Self::Drop(text)
            | Self::Restore(Some(text))
            | Self::Set { from: None, to: text }
            | Self::Verify(text)
            | Self::Step(text) => f.write_str(text),
            Self::Index { from, to } => {
                let states = from.iter().chain(to).map(|state| &*state.summary);
                f.write_str(&states.collect::<Vec<_>>().join(" → "))
            }
            Self::Rename { from } => write!(f, "renamed from `{from}`"),
            Self::Move { after: Some(column) } => write!(f, "moved after `{column}`"),
            Self::Move { after: None } => f.write_str("moved to the front"),
            Self::Type { from, to, charsets: None, .. } | Self::Set { from: Some(from), to } => {
                write!(f, "{from} → {to}")
            }
            Self::Type { from, to, charsets: Some([old, new]), .. } => {
                if from != to {
                    write!(f, "{from} → {to}, ")?;
                }
                write!(f, "charset {old} → {new}")
            }
            Self::Collation { from, to } => write!(f, "collation {}", both([from, to])),
            Self::Default { from, to } => write!(f, "default {}", both([from, to])),
            Self::Nullability { is_required: true } => f.write_str("NULL → NOT NULL"),
            Self::Nullability { is_required: false } => f.write_str("NOT NULL → NULL"),
            Self::NotNull { is_required: false, .. } => f.write_str("nullable"),
            Self::NotNull { fill: None, .. } => f.write_str("NOT NULL"),
            Self::NotNull { fill: Some(fill), .. } => write!(f, "NOT NULL; NULL becomes {fill}"),
            Self::FillNulls(fill) => write!(f, "NULL → {fill}"),
            Self::Expression { to: None, .. } => {
                f.write_str("no longer generated; values are kept")
            }
            Self::Expression { from: None, to: Some(to) } => write!(f, "now generated: ({to})"),
            Self::Expression { from: Some(from), to: Some(to) } => write!(f, "({from}) → ({to})"),
            Self::Check { to: Some(to), .. } => write!(f, "CHECK ({to})"),
            Self::Check { to: None, .. } => f.write_str("no CHECK"),
            Self::Attribute(attribute) => attribute.fmt(f),
            Self::Relabel { from, to } => write!(f, "the variant `{from}` becomes `{to}`"),
            Self::Suspend(Some([from, to])) => write!(f, "{from}, to be replaced by {to}"),
            Self::Suspend(None) => f.write_str("dropped temporarily while its columns change"),
            Self::Restore(None) => f.write_str("added again"),
            Self::Constraints { .. } => f.write_str("keys or checks differ"),
        }
    }
}

impl fmt::Display for Attribute {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let no = |is_on: &bool| if *is_on { "" } else { "no " };
        match self {
            Self::OnUpdate(is_on) => write!(f, "{}ON UPDATE CURRENT_TIMESTAMP", no(is_on)),
            Self::Auto(is_on) => write!(f, "{}AUTO_INCREMENT", no(is_on)),
            Self::Invisible(is_on) => write!(f, "{}INVISIBLE", no(is_on)),
            Self::Stored(true) => f.write_str("VIRTUAL → STORED"),
            Self::Stored(false) => f.write_str("STORED → VIRTUAL"),
            Self::Srid(Some(srid)) => write!(f, "SRID {srid}"),
            Self::Srid(None) => f.write_str("no SRID"),
            Self::Comment(text) => write!(f, "comment {text}"),
        }
    }
}

impl fmt::Display for AtStake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.cause, self.remark)?;
        match &self.example {
            Some(example) => write!(f, ", such as {example}"),
            None => Ok(()),
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Values(description) => f.write_str(description),
            Self::Computed => f.write_str("rows whose computed value doesn't fit"),
            Self::Inconvertible => f.write_str("rows that can't be converted"),
            Self::NoValue => f.write_str("rows that would get a value that the field may not read"),
            Self::NewColumn(cause, column) => write!(f, "{cause} after adding column `{column}`"),
            Self::Unalterable => f.write_str("definitions that the database can't alter"),
            Self::Dependents(names) => {
                write!(f, "objects that depend on it ({})", names.join(", "))
            }
            Self::Mentions(names) => {
                write!(f, "objects that it would break or fire ({})", names.join(", "))
            }
        }
    }
}

/// Describes the rows that a conversion changes in no more specific way.
pub(crate) const CHANGED: &str = "rows whose value changes";

/// Like [`CHANGED`], if only one of the two types follows the time zone of its reader.
pub(crate) const CHANGED_IN_ZONE: &str =
    "rows whose value changes in UTC or in the server's time zone";

/// Separates a value before and after its change, in the second column of [`AtStake::query`].
pub(crate) const ARROW: &str = "\u{1f}";

/// Returns [`AtStake::example`] for the second column of its query. Of a long value, it
/// shows the start and the end.
pub(crate) fn example(values: &str) -> String {
    let shown: Vec<_> = values.splitn(2, ARROW).map(abbreviated).collect();
    shown.join(" → ")
}

/// Returns a value in quotes. A long one loses its middle, and is followed by its length.
fn abbreviated(value: &str) -> String {
    const END_LENGTH: usize = 20;
    let letters: Vec<_> = value.chars().collect();
    if letters.len() <= 3 * END_LENGTH {
        return format!("{value:?}");
    }
    let start: String = letters[..END_LENGTH].iter().collect();
    let end: String = letters[letters.len() - END_LENGTH..].iter().collect();
    let shortened = format!("{start}…{end}");
    format!("{shortened:?} ({} characters)", letters.len())
}
