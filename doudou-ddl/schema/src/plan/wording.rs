//! Writes and reads the texts of a change that code depends on.
//!
//! [`Change`] and [`AtStake`] are released as exhaustive structs of strings, so they can't carry
//! these types. No other file may match on their wording.

use std::fmt;

use super::{AtStake, Change, Sign, Statement};

/// The object of a change. Its text is [`Change::object`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Object<'a> {
    /// The whole table. A [`Sign::Change`] renames it.
    Table,
    /// A column.
    Column(&'a str),
    /// An index other than the primary key.
    Index(&'a str),
    /// A foreign key.
    ForeignKey(&'a str),
    /// The storage engine.
    Engine,
    /// The row format.
    RowFormat,
    /// Another option of the table.
    Option,
    /// The partitioning.
    Partitions,
    /// All rows, which are copied because the database can't alter the table.
    Rows,
    /// An object that no code looks for, with its text.
    Other(&'a str),
}

impl<'a> Object<'a> {
    /// Returns the object of a change.
    #[must_use]
    pub fn of(change: &'a Change) -> Self {
        let text = &*change.object;
        let named = text.strip_suffix('`').and_then(|text| text.split_once(" `"));
        let found = match named {
            Some((kind, name)) => [Self::Column(name), Self::Index(name), Self::ForeignKey(name)]
                .into_iter()
                .find(|object| object.kind() == kind),
            None => [
                Self::Table,
                Self::Engine,
                Self::RowFormat,
                Self::Option,
                Self::Partitions,
                Self::Rows,
            ]
            .into_iter()
            .find(|object| object.kind() == text),
        };
        found.unwrap_or(Self::Other(text))
    }

    fn kind(self) -> &'a str {
        match self {
            Self::Table => "table",
            Self::Column(_) => "column",
            Self::Index(_) => "index",
            Self::ForeignKey(_) => "foreign key",
            Self::Engine => "engine",
            Self::RowFormat => "row format",
            Self::Option => "option",
            Self::Partitions => "partitions",
            Self::Rows => "rows",
            Self::Other(text) => text,
        }
    }
}

impl fmt::Display for Object<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Column(name) | Self::Index(name) | Self::ForeignKey(name) => {
                write!(f, "{} `{name}`", self.kind())
            }
            _ => f.write_str(self.kind()),
        }
    }
}

impl From<Object<'_>> for String {
    fn from(object: Object<'_>) -> Self {
        object.to_string()
    }
}

/// The effect of a statement on its table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The table is created.
    Create,
    /// The table is renamed.
    Rename,
    /// Parts of the table are changed.
    Alter,
    /// The table is replaced by a changed copy.
    Rebuild,
    /// The table is dropped.
    Drop,
}

impl Effect {
    /// Returns the effect of a statement.
    #[must_use]
    pub fn of(statement: &Statement) -> Self {
        let find = |object| statement.changes.iter().find(|change| Object::of(change) == object);
        match find(Object::Table).map(|change| change.sign) {
            Some(Sign::Add) => Self::Create,
            Some(Sign::Change) => Self::Rename,
            Some(Sign::Remove) => Self::Drop,
            None if find(Object::Rows).is_some() => Self::Rebuild,
            None => Self::Alter,
        }
    }
}

/// Starts [`AtStake::what`] when the database computes the column's values.
pub(crate) const COMPUTED: &str = "rows whose computed value doesn't fit";

/// Starts [`AtStake::what`] for the rows that a conversion changes in no more specific way.
pub(crate) const CHANGED: &str = "rows whose value changes";

/// Like [`CHANGED`], if only one of the two types follows the time zone of its reader.
pub(crate) const CHANGED_IN_ZONE: &str =
    "rows whose value changes in UTC or in the server's time zone";

/// Starts [`AtStake::what`] for the rows that block a conversion.
pub(crate) const INCONVERTIBLE: &str = "rows that can't be converted";

/// [`AtStake::what`] for the rows that would get a zero that their field can't read.
pub(crate) const NO_VALUE: &str = "rows that would get a value that the field may not read";

/// Separates a value before and after its change, in the second column of [`AtStake::query`].
pub(crate) const ARROW: &str = "\u{1f}";

const SUCH_AS: &str = ", such as ";

impl AtStake {
    /// Splits [`what`](Self::what) before its example, if it has one.
    #[doc(hidden)]
    #[must_use]
    pub fn split_example(&self) -> (&str, &str) {
        self.what.split_at(self.what.find(SUCH_AS).unwrap_or(self.what.len()))
    }
}

/// Returns the end of [`AtStake::what`] for the second column of its query. Of a long value, it
/// shows the start and the end.
#[cfg(feature = "connect")]
pub(crate) fn example(values: &str) -> String {
    const PART: usize = 20;
    let show = |value: &str| {
        let letters = Vec::from_iter(value.chars());
        if letters.len() <= 3 * PART {
            return format!("{value:?}");
        }
        let ends = [&letters[..PART], &letters[letters.len() - PART..]].map(String::from_iter);
        format!("{:?} ({} characters)", ends.join("…"), letters.len())
    };
    format!("{SUCH_AS}{}", Vec::from_iter(values.splitn(2, ARROW).map(show)).join(" → "))
}

/// Returns the name that a change takes from a table, a column or an index by renaming it.
#[cfg(feature = "connect")]
pub(crate) fn former_name(change: &Change) -> Option<&str> {
    change.reason.strip_prefix("renamed from `")?.strip_suffix('`')
}

/// Whether a change gives a column another position.
#[cfg(feature = "connect")]
pub(crate) fn is_move(change: &Change) -> bool {
    change.reason.starts_with("moved ")
}

/// Returns the name of the index or the constraint that a change concerns.
#[cfg(feature = "connect")]
pub(crate) fn rule_name(change: &Change) -> Option<&str> {
    let (kind, name) = change.object.strip_suffix('`')?.split_once(" `")?;
    ["index", "foreign key", "check", "exclusion"].contains(&kind).then_some(name)
}

/// Returns [`Change::reason`] for a renamed label of an enum.
pub(crate) fn relabelled(old: &str, new: &str) -> String {
    format!("the variant `{old}` becomes `{new}`")
}

const AFTER_ADDING: &str = " after adding column ";

/// Returns [`AtStake::what`] for `rows` that are at stake because of a column that doesn't exist yet.
pub(crate) fn after_adding(rows: &str, column: &str) -> String {
    format!("{rows}{AFTER_ADDING}`{column}`")
}

/// [`AtStake::what`] for a change that the database has no statement for.
pub(crate) const UNALTERABLE: &str = "definitions that the database can't alter";

const DEPENDENTS: &str = "objects that depend on it";

/// Returns [`AtStake::what`] for a change that views, triggers or other objects forbid.
#[cfg(feature = "postgres")]
pub(crate) fn dependents(names: &[&str]) -> String {
    format!("{DEPENDENTS} ({})", names.join(", "))
}

const MENTIONS: &str = "objects that it would break or fire";

/// Returns [`AtStake::what`] for a change that the code of unmanaged objects forbids.
#[cfg(feature = "connect")]
pub(crate) fn mentions(titles: &[String]) -> String {
    format!("{MENTIONS} ({})", titles.join(", "))
}

/// The reason why rows are at stake.
#[derive(Clone, Copy)]
pub(crate) struct Cause {
    /// Whether the database computes the values.
    pub(crate) is_computed: bool,
    /// Whether the values come from a column that doesn't exist yet.
    pub(crate) is_new_column: bool,
    /// Whether other objects forbid the change.
    pub(crate) is_needed: bool,
    /// Whether only the words in their code show that.
    pub(crate) is_mentioned: bool,
    /// Whether the database has no statement for the change.
    pub(crate) is_unalterable: bool,
    /// Whether the values have no counterpart in the new type.
    pub(crate) is_inconvertible: bool,
    /// Whether the field can't read the zero of its column.
    pub(crate) lacks_value: bool,
}

impl Cause {
    pub(crate) fn of(stake: &AtStake) -> Self {
        Self {
            is_computed: stake.what.starts_with(COMPUTED),
            is_new_column: stake.what.contains(AFTER_ADDING),
            is_needed: stake.what.starts_with(DEPENDENTS),
            is_mentioned: stake.what.starts_with(MENTIONS),
            is_unalterable: stake.what == UNALTERABLE,
            is_inconvertible: stake.what.starts_with(INCONVERTIBLE),
            lacks_value: stake.what == NO_VALUE,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Risk;

    #[test]
    fn an_object_is_read_as_it_was_written() {
        use Object::*;
        let named = ["a", "table", "a `b`", "`"].map(|it| [Column(it), Index(it), ForeignKey(it)]);
        let others = [Table, Engine, RowFormat, Option, Partitions, Rows, Other("check `a`")];
        for object in named.into_iter().flatten().chain(others) {
            let (sign, reason, risk) = (Sign::Add, String::new(), Risk::Safe);
            let change =
                Change { sign, object: object.into(), reason, risk, allow: None, at_stake: None };
            assert_eq!(Object::of(&change), object);
        }
    }
}
