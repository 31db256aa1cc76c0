//! The change that planners produce and rules match on. `wording` has its texts.

use super::{Allow, Risk, Sign};

/// One change to a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// The object, under the name that it has afterwards.
    pub object: Object,
    /// The difference between its old and its new state.
    pub edit: Edit,
    /// The worst possible consequence.
    pub risk: Risk,
    /// The permission that overrides a refusal. `None` if the rows must be fixed first.
    pub allow: Option<Allow>,
    /// The rows that block the change or lose data through it.
    pub at_stake: Option<AtStake>,
    /// A remark for people, which follows the description of the edit.
    pub hint: String,
    /// The value that existing rows get although no struct states it, as SQL: in a new column, or
    /// in place of `NULL`.
    pub invented: Option<String>,
    /// Whether the object isn't a column, but has the name of a column that the struct lacks.
    #[doc(hidden)]
    pub has_namesake: bool,
    /// Whether this one change has its permission, although others of its kind may not.
    pub is_permitted: bool,
    /// The constraints that end with this change, as the review of the whole plan has found.
    pub lost_constraints: Vec<String>,
    /// Whether an index, a constraint or a sequence is renamed, dropped or added only because a name
    /// changes. What it has enforced goes on holding.
    #[doc(hidden)]
    pub follows_rename: bool,
}

impl Change {
    /// Creates a change without a risk.
    #[must_use]
    pub fn new(object: Object<&str>, edit: Edit) -> Self {
        let object = object.map(|name| (*name).to_owned());
        Self {
            object,
            edit,
            risk: Risk::Safe,
            allow: None,
            at_stake: None,
            hint: String::new(),
            invented: None,
            has_namesake: false,
            is_permitted: false,
            lost_constraints: Vec::new(),
            follows_rename: false,
        }
    }

    /// Returns the object with a borrowed name.
    #[must_use]
    pub fn object(&self) -> Object<&str> {
        self.object.map(String::as_str)
    }

    /// Returns whether the object is added, changed or removed.
    #[must_use]
    pub fn sign(&self) -> Sign {
        match self.edit {
            Edit::Add(_) | Edit::Index { from: None, .. } => Sign::Add,
            Edit::Drop(_) | Edit::Index { to: None, .. } => Sign::Remove,
            Edit::Index { .. }
            | Edit::Rename { .. }
            | Edit::Move { .. }
            | Edit::Type { .. }
            | Edit::Collation { .. }
            | Edit::Default { .. }
            | Edit::Nullability { .. }
            | Edit::NotNull { .. }
            | Edit::FillNulls(_)
            | Edit::Expression { .. }
            | Edit::Check { .. }
            | Edit::Attribute(_)
            | Edit::Relabel { .. }
            | Edit::Suspend(_)
            | Edit::Restore(_)
            | Edit::Constraints { .. }
            | Edit::Set { .. }
            | Edit::Verify(_)
            | Edit::Step(_) => Sign::Change,
        }
    }
}

/// The object of a change. `N` is the type of its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Object<N = String> {
    /// The whole table.
    Table,
    /// A column.
    Column(N),
    /// The primary key.
    PrimaryKey,
    /// Any other index.
    Index(N),
    /// A full-text index that gets a statement of its own, after the one that announces it.
    FullText,
    /// A foreign key.
    ForeignKey(N),
    /// A check, which may have no name yet.
    Check(Option<N>),
    /// An exclusion constraint.
    Exclusion(N),
    /// The storage engine.
    Engine,
    /// The row format.
    RowFormat,
    /// The default charset and collation.
    Charset,
    /// Another option of the table.
    Option,
    /// The comment of the table, or of the named column or index.
    Comment(Option<N>),
    /// The partitioning.
    Partitions,
    /// The table that this one inherits from, or is a partition of.
    Parent,
    /// The distribution over the nodes of a cluster.
    Placement,
    /// A namespace.
    Schema(N),
    /// An enum type.
    Type(N),
    /// A sequence.
    Sequence(N),
    /// All rows, which are copied because the database can't alter the table.
    Rows,
    /// The order of the columns in such a copy.
    Columns,
    /// The declared keys and checks of such a copy.
    Constraints,
    /// A single clause, view or trigger that such a copy affects, by its kind and name.
    Attached(N),
}

impl<N> Object<N> {
    fn map<'a, M>(&'a self, convert: impl Fn(&'a N) -> M) -> Object<M> {
        match self {
            Self::Table => Object::Table,
            Self::Column(name) => Object::Column(convert(name)),
            Self::PrimaryKey => Object::PrimaryKey,
            Self::Index(name) => Object::Index(convert(name)),
            Self::FullText => Object::FullText,
            Self::ForeignKey(name) => Object::ForeignKey(convert(name)),
            Self::Check(name) => Object::Check(name.as_ref().map(convert)),
            Self::Exclusion(name) => Object::Exclusion(convert(name)),
            Self::Engine => Object::Engine,
            Self::RowFormat => Object::RowFormat,
            Self::Charset => Object::Charset,
            Self::Option => Object::Option,
            Self::Comment(name) => Object::Comment(name.as_ref().map(convert)),
            Self::Partitions => Object::Partitions,
            Self::Parent => Object::Parent,
            Self::Placement => Object::Placement,
            Self::Schema(name) => Object::Schema(convert(name)),
            Self::Type(name) => Object::Type(convert(name)),
            Self::Sequence(name) => Object::Sequence(convert(name)),
            Self::Rows => Object::Rows,
            Self::Columns => Object::Columns,
            Self::Constraints => Object::Constraints,
            Self::Attached(name) => Object::Attached(convert(name)),
        }
    }
}

/// The difference between two states of an object. `from` is the old state, and `to` the new one.
///
/// Types, values and definitions are spelled as their database does. The enum is exhaustive, so
/// that a new variant doesn't compile until each safety rule has classified it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields are described with their variants")]
pub enum Edit {
    /// Creates the object, with this summary.
    Add(String),
    /// Drops the object, with this summary.
    Drop(String),
    /// Creates, replaces or drops an index.
    Index { from: Option<IndexState>, to: Option<IndexState> },
    /// Renames a table, a column or an index.
    Rename { from: String },
    /// Moves a column behind another one, or to the front.
    Move { after: Option<String> },
    /// Converts a column. `charsets` are the old and the new charset, if they differ.
    Type { from: String, to: String, charsets: Option<[String; 2]>, changes_collation: bool },
    /// Gives a column another collation of its charset.
    Collation { from: Option<String>, to: Option<String> },
    /// Changes the default of a column.
    Default { from: Option<String>, to: Option<String> },
    /// Changes the nullability of a column by defining the column again.
    Nullability { is_required: bool },
    /// Sets or drops `NOT NULL` alone. `fill` replaces each `NULL`.
    NotNull { is_required: bool, fill: Option<String> },
    /// Updates the rows with `NULL` to this value.
    FillNulls(String),
    /// Changes the expression of a generated column. An ordinary column has none.
    Expression { from: Option<String>, to: Option<String> },
    /// Changes the check that is part of a column.
    Check { from: Option<String>, to: Option<String> },
    /// Gives a column this attribute, in place of another value of it.
    Attribute(Attribute),
    /// Renames a label of an enum.
    Relabel { from: String, to: String },
    /// Drops a foreign key until its [`Restore`](Self::Restore). It has the old and the new
    /// definition if they differ.
    Suspend(Option<[String; 2]>),
    /// Adds a suspended foreign key again, with its new definition if it has one.
    Restore(Option<String>),
    /// Replaces the constraints of a copied table. `dropped` have no successor.
    Constraints { dropped: Vec<String> },
    /// Replaces a value or a definition as a whole. `from` is set if plans show it.
    Set { from: Option<String>, to: String },
    /// Checks or computes the existing rows again because of another change, as described.
    Verify(String),
    /// Prepares or completes another change, as described.
    Step(String),
}

impl Edit {
    pub(crate) fn set(to: impl Into<String>) -> Self {
        Self::Set { from: None, to: to.into() }
    }

    pub(crate) fn replace(from: impl Into<String>, to: impl Into<String>) -> Self {
        Self::Set { from: Some(from.into()), to: to.into() }
    }
}

/// An index before or after its change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexState {
    /// Whether it rejects rows.
    pub is_constraint: bool,
    /// The text that a plan shows.
    pub summary: String,
}

/// An attribute of a column, with its new value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Attribute {
    /// `ON UPDATE CURRENT_TIMESTAMP`.
    OnUpdate(bool),
    /// `AUTO_INCREMENT`.
    Auto(bool),
    /// `INVISIBLE`.
    Invisible(bool),
    /// Whether a generated column is stored.
    Stored(bool),
    /// The spatial reference system.
    Srid(Option<u32>),
    /// The comment, as a literal.
    Comment(String),
}

/// The rows that block a change or lose data through it. It is displayed as their description.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AtStake {
    /// A query that counts the rows. It runs before the first statement of the plan. With
    /// [`Options::shows_values`](super::Options::shows_values), a second column may have one of
    /// their values.
    pub query: String,
    /// The reason why they are at stake.
    pub cause: Cause,
    /// The number of rows. `None` if the query has not run or has failed.
    pub rows: Option<u64>,
    /// The error or the warning of the query, which follows the description. Empty if there is none.
    pub remark: String,
    /// One of the values, quoted and shortened: `"007" → "7"`. Only a plan with
    /// [`Options::shows_values`](super::Options::shows_values) has one.
    pub example: Option<String>,
    /// A query that shows the rows or their values, if they violate a unique index, a check or a
    /// foreign key.
    pub finder: Option<String>,
}

impl AtStake {
    /// Describes rows that are yet to be counted.
    pub fn new(query: String, cause: impl Into<Cause>) -> Self {
        let cause = cause.into();
        Self { query, cause, rows: None, remark: String::new(), example: None, finder: None }
    }

    /// Marks the rows as violations of a constraint, which the query `finder` shows.
    pub(crate) fn found_by(self, finder: String) -> Self {
        Self { finder: Some(finder), ..self }
    }
}

/// The reason why rows are at stake.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// Their stored values, as described.
    Values(String),
    /// The database computes a value that doesn't fit.
    Computed,
    /// Their values have no counterpart in the new type.
    Inconvertible,
    /// They would get a zero that the field can't read.
    NoValue,
    /// The inner cause applies to the values of this column, which doesn't exist yet.
    NewColumn(Box<Self>, String),
    /// The database has no statement for the change.
    Unalterable,
    /// These objects depend on the changed one.
    Dependents(Vec<String>),
    /// The code of these unmanaged objects would break or run.
    Mentions(Vec<String>),
}

impl Cause {
    pub(crate) fn after_adding(cause: impl Into<Self>, column: &str) -> Self {
        Self::NewColumn(Box::new(cause.into()), column.to_owned())
    }
}

impl<T: Into<String>> From<T> for Cause {
    fn from(description: T) -> Self {
        Self::Values(description.into())
    }
}
