//! Queries without their Rust types. The public builders wrap these.

use sea_query::BinOper;

use crate::table::Shape;
use crate::value::Bound;

/// A column, by position, with a function applied to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Term {
    pub(crate) column: usize,
    pub(crate) function: Option<Function>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Function {
    Lower,
    Upper,
    Length,
    Date,
    /// `count(*)`; ignores the column.
    Count,
    CountDistinct,
    Min,
    Max,
    Sum,
    Average,
}

impl Term {
    pub(crate) const fn column(column: usize) -> Self {
        Self { column, function: None }
    }

    pub(crate) fn is_aggregate(self) -> bool {
        use Function::*;
        matches!(self.function, Some(Count | CountDistinct | Min | Max | Sum | Average))
    }
}

/// The right side of a comparison.
#[derive(Debug, Clone)]
pub enum Right {
    Value(Bound),
    Term(Term),
    Now,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pattern {
    Like,
    Contains,
    StartsWith,
    EndsWith,
}

/// A single-column foreign key.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Relation {
    pub(crate) column: usize,
    pub(crate) target: &'static Shape,
    pub(crate) target_column: usize,
}

/// A condition.
#[derive(Debug, Clone)]
pub(crate) enum Node {
    /// An optional condition without a value. It appears only at the root.
    Absent,
    Constant(bool),
    Compare(Term, BinOper, Right),
    In(Term, Vec<Right>),
    IsNull(Term, bool),
    Matches(Term, Pattern, String),
    /// The list in a column has all or any of the elements, which are JSON texts.
    Includes {
        column: usize,
        needs_all: bool,
        elements: Vec<Bound>,
    },
    /// The document in a column has a member at a path, with this JSON text if there is one.
    Member(usize, Vec<String>, Option<Box<Bound>>),
    Raw(Box<str>, Vec<Bound>),
    /// The condition of a partial index.
    Declared(&'static str),
    Has(Relation, Box<Rows>),
    Not(Box<Self>),
    /// `AND` or `OR` of at least two conditions.
    List(BinOper, Vec<Self>),
}

impl Node {
    pub(crate) fn combine(self, operator: BinOper, other: Self) -> Self {
        match (self, other) {
            (Self::Absent, node) | (node, Self::Absent) => node,
            (Self::Constant(true), node) if operator == BinOper::And => node,
            (Self::Constant(false), node) if operator == BinOper::Or => node,
            (Self::List(own, mut nodes), node) if own == operator => {
                nodes.push(node);
                Self::List(own, nodes)
            }
            (left, right) => Self::List(operator, vec![left, right]),
        }
    }

    /// Returns whether a term is certain to be `NULL` in all matching rows, or in none.
    pub(crate) fn settles_null(&self, term: Term) -> bool {
        match self {
            Self::Compare(own, ..) | Self::In(own, _) | Self::IsNull(own, _) => *own == term,
            Self::List(BinOper::And, nodes) => nodes.iter().any(|node| node.settles_null(term)),
            _ => false,
        }
    }
}

/// The elements that a list is searched for, as JSON texts. There is at least one.
pub(crate) struct Elements {
    pub(crate) texts: Vec<String>,
    /// Whether the list must have all of them. Otherwise one is enough.
    pub(crate) needs_all: bool,
}

/// The rows of a table that match a condition.
#[derive(Debug, Clone)]
pub(crate) struct Rows {
    pub(crate) shape: &'static Shape,
    pub(crate) node: Node,
    pub(crate) with_deleted: bool,
}

impl Rows {
    pub(crate) fn new(shape: &'static Shape, node: Node) -> Self {
        Self { shape, node, with_deleted: false }
    }

    /// Matches the rows that have `values` in `columns`. Without columns, it matches none.
    pub(crate) fn by(shape: &'static Shape, columns: &[usize], values: Vec<Bound>) -> Self {
        let equal = |(column, value): (&usize, _)| {
            Node::Compare(Term::column(*column), BinOper::Equal, Right::Value(value))
        };
        let node = columns.iter().zip(values).map(equal).reduce(|a, b| a.combine(BinOper::And, b));
        Self::new(shape, node.unwrap_or(Node::Constant(false)))
    }

    /// Returns those of the rows that have `values` in `columns`.
    pub(crate) fn having(&self, columns: &[usize], values: Vec<Bound>) -> Self {
        let node = match columns {
            [] if !matches!(self.node, Node::Absent) => self.node.clone(),
            _ => {
                Self::by(self.shape, columns, values).node.combine(BinOper::And, self.node.clone())
            }
        };
        Self { node, ..*self }
    }

    pub(crate) fn with_deleted(self) -> Self {
        Self { with_deleted: true, ..self }
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Sort {
    pub(crate) term: Term,
    pub(crate) descending: bool,
    /// Whether the data layer added it to make the order unique.
    pub(crate) breaks_ties: bool,
}

/// The columns that a query returns.
#[derive(Debug, Clone)]
pub(crate) enum Projection {
    Row,
    /// The row and the one it refers to. `outer` keeps rows that refer to none.
    Joined {
        relation: Relation,
        outer: bool,
    },
    /// The row and the referenced value, as the referenced row spells it.
    Child(Relation),
    Terms(Vec<Term>),
}

/// A `SELECT`.
#[derive(Debug, Clone)]
pub(crate) struct Select {
    pub(crate) rows: Rows,
    pub(crate) projection: Projection,
    pub(crate) sorts: Vec<Sort>,
    pub(crate) limit: Option<u64>,
    pub(crate) offset: u64,
    pub(crate) for_update: bool,
    /// Whether `for_update` omits the rows that other transactions have locked.
    pub(crate) skips_locked: bool,
}

impl Select {
    pub(crate) fn new(rows: Rows) -> Self {
        Self {
            rows,
            projection: Projection::Row,
            sorts: Vec::new(),
            limit: None,
            offset: 0,
            for_update: false,
            skips_locked: false,
        }
    }

    /// Whether the query has a limit or an offset.
    pub(crate) fn is_limited(&self) -> bool {
        self.limit.is_some() || self.offset > 0
    }

    /// Returns the terms to group by, or `None` if no aggregate is selected.
    pub(crate) fn groups(&self) -> Option<Vec<Term>> {
        let Projection::Terms(terms) = &self.projection else { return None };
        let groups: Vec<Term> = terms.iter().copied().filter(|term| !term.is_aggregate()).collect();
        (groups.len() < terms.len()).then_some(groups)
    }

    /// Returns the sort order, made unique by appending the key or the groups.
    ///
    /// They follow the direction of the last sort, so that one index can serve the whole order.
    pub(crate) fn total_order(&self) -> Vec<Sort> {
        let groups = self.groups();
        let key = if groups.is_some() { &[] } else { self.rows.shape.key() };
        let descending = self.sorts.last().is_some_and(|sort| sort.descending);
        let rest = groups
            .into_iter()
            .flatten()
            .chain(key.iter().copied().map(Term::column))
            .map(|term| Sort { term, descending, breaks_ties: true });
        let mut sorts: Vec<Sort> = Vec::new();
        for sort in self.sorts.iter().copied().chain(rest) {
            if sorts.iter().all(|earlier| earlier.term != sort.term) {
                sorts.push(sort);
            }
        }
        sorts
    }
}

/// The new content of a column.
#[derive(Debug, Clone)]
pub enum Change {
    To(Bound),
    Now,
    /// Adds to or subtracts from the current value. The box halves the size of every change.
    By(Box<(BinOper, Bound)>),
}

/// Changes of distinct columns, ordered by position.
#[derive(Debug, Clone, Default)]
pub(crate) struct Changes(pub(crate) Vec<(usize, Change)>);

impl Changes {
    /// Sets a column, replacing an earlier change of it.
    #[inline]
    pub(crate) fn set(&mut self, column: usize, change: Change) {
        if self.0.last().is_none_or(|(last, _)| *last < column) {
            self.0.push((column, change));
        } else {
            self.set_earlier(column, change);
        }
    }

    fn set_earlier(&mut self, column: usize, change: Change) {
        match self.0.binary_search_by_key(&column, |(column, _)| *column) {
            Ok(at) => self.0[at].1 = change,
            Err(at) => self.0.insert(at, (column, change)),
        }
    }

    pub(crate) fn get(&self, column: usize) -> Option<&Change> {
        self.0.iter().find(|(own, _)| *own == column).map(|(_, change)| change)
    }

    /// Returns the value that a column is set to, unless the database computes it.
    pub(crate) fn value(&self, column: usize) -> Option<&Bound> {
        match self.get(column)? {
            Change::To(value) => Some(value),
            _ => None,
        }
    }
}
