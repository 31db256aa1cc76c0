//! Queries without their Rust types. The public builders wrap these.

use doudou_model::declared::Nulls;
use sea_query::BinOper;

use super::formula::Formula;
use crate::table::Shape;
use crate::value::Bound;

/// A column, by position, with a function applied to it. Formulas follow the table's columns.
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
    Week,
    Month,
    Year,
    /// `count(*)`; ignores the column.
    Count,
    CountDistinct,
    Min,
    Max,
    Sum,
    Average,
    /// The formula is itself an aggregate.
    Raw,
}

impl Term {
    pub(crate) const fn column(column: usize) -> Self {
        Self { column, function: None }
    }

    pub(crate) fn is_aggregate(self) -> bool {
        use Function::*;
        matches!(self.function, Some(Count | CountDistinct | Min | Max | Sum | Average | Raw))
    }
}

/// The right side of a comparison.
#[derive(Debug, Clone)]
pub enum Right {
    Value(Bound),
    Term(Term),
    Formula(Formula),
    Now,
    /// MySQL's `0000-00-00`, which sorts between `NULL` and all dates.
    ZeroDate,
    /// The first value of a query.
    Query(Box<Select>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pattern {
    Like,
    Contains,
    StartsWith,
    EndsWith,
}

/// A foreign key, followed in either direction from `columns`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Relation {
    pub(crate) columns: &'static [usize],
    pub(crate) target: &'static Shape,
    pub(crate) target_columns: &'static [usize],
}

/// A [`Relation`] in a form that a constant can hold.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Step {
    pub(crate) resolve: fn(usize) -> Relation,
    /// The position of the referring column in its table.
    pub(crate) column: usize,
}

impl Step {
    pub(crate) fn relation(self) -> Relation {
        (self.resolve)(self.column)
    }
}

/// The way from a query's table to the table of a sort key.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Path {
    /// From the last step to the first.
    steps: [Option<Step>; Self::MAX_STEPS],
    length: usize,
    /// Whether a step leads to children, so that the path can reach several rows.
    pub(crate) branches: bool,
}

impl Path {
    pub(crate) const MAX_STEPS: usize = 3;
    pub(crate) const EMPTY: Self = Self { steps: [None; _], length: 0, branches: false };

    /// Adds a step at the start.
    pub(crate) const fn after(mut self, step: Step, branches: bool) -> Self {
        if self.length < Self::MAX_STEPS {
            self.steps[self.length] = Some(step);
        }
        Self { length: self.length + 1, branches: self.branches || branches, ..self }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.length == 0
    }

    /// Returns the relations in order, or `None` if there are too many.
    pub(crate) fn relations(&self) -> Option<Vec<Relation>> {
        if self.length > Self::MAX_STEPS {
            return None;
        }
        Some(self.steps.iter().rev().flatten().map(|step| step.relation()).collect())
    }
}

/// A condition.
#[derive(Debug, Clone)]
pub(crate) enum Node {
    /// An optional condition without a value. It appears only at the root.
    Absent,
    Constant(bool),
    Compare(Term, BinOper, Right),
    In(Term, Vec<Right>),
    InQuery(Term, Box<Select>),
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
    Search(Box<super::Search>),
    /// The condition of a partial index.
    Declared(&'static str),
    /// An expression of an index has the value that it would have in a new row.
    Indexed(Box<Indexed>),
    /// A condition on a formula, which is the first column after those of the table.
    With(Formula, Box<Self>),
    Has(Relation, Box<Rows>),
    Not(Box<Self>),
    /// `AND` or `OR` of at least two conditions.
    List(BinOper, Vec<Self>),
}

impl Node {
    /// Joins two conditions with `AND` or `OR`. An omitted one leaves only the other.
    pub(crate) fn combine(self, operator: BinOper, other: Self) -> Self {
        match (self, other) {
            (Self::Absent, node) | (node, Self::Absent) => node,
            (Self::Constant(true), node) if operator == BinOper::And => node,
            (Self::Constant(false), node) if operator == BinOper::Or => node,
            (Self::List(list_operator, mut nodes), node) if list_operator == operator => {
                nodes.push(node);
                Self::List(operator, nodes)
            }
            (left, right) => Self::List(operator, vec![left, right]),
        }
    }

    /// Returns whether raw SQL in it may call a function, which may take a lock.
    pub(crate) fn may_call(&self) -> bool {
        match self {
            Self::Raw(sql, _) => sql.contains('('),
            Self::With(..) | Self::Compare(_, _, Right::Formula(_)) => true,
            Self::InQuery(_, select) | Self::Compare(_, _, Right::Query(select)) => {
                select.may_call()
            }
            Self::Has(_, rows) => rows.node.may_call(),
            Self::Not(node) => node.may_call(),
            Self::List(_, nodes) => nodes.iter().any(Self::may_call),
            _ => false,
        }
    }

    fn has_subquery(&self) -> bool {
        let is_query = |right: &Right| matches!(right, Right::Query(_));
        match self {
            Self::InQuery(..) | Self::Has(..) => true,
            Self::Raw(sql, _) => {
                let mut words =
                    sql.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
                words.any(|word| word.eq_ignore_ascii_case("select"))
            }
            Self::Compare(_, _, right) => is_query(right),
            Self::In(_, values) => values.iter().any(is_query),
            Self::Not(node) | Self::With(_, node) => node.has_subquery(),
            Self::List(_, nodes) => nodes.iter().any(Self::has_subquery),
            _ => false,
        }
    }

    /// Returns whether a subquery reads a table with the name of this one.
    fn reads(&self, shape: &Shape) -> bool {
        let of_right =
            |right: &Right| matches!(right, Right::Query(query) if query.rows.reads(shape));
        match self {
            Self::Compare(_, _, right) => of_right(right),
            Self::In(_, values) => values.iter().any(of_right),
            Self::InQuery(_, select) => select.rows.reads(shape),
            Self::Has(_, rows) => rows.reads(shape),
            Self::Not(node) | Self::With(_, node) => node.reads(shape),
            Self::List(_, nodes) => nodes.iter().any(|node| node.reads(shape)),
            _ => false,
        }
    }

    /// Returns whether a condition is false for every row, as `is_in` is without values. Raw
    /// SQL next to it makes that uncertain, because only the database finds its mistakes.
    pub(crate) fn matches_nothing(&self) -> bool {
        match self {
            Self::Constant(value) => !value,
            Self::In(_, values) => values.is_empty(),
            Self::Has(_, rows) => rows.node.matches_nothing(),
            Self::List(BinOper::And, nodes) => {
                nodes.iter().any(Self::matches_nothing) && !nodes.iter().any(Self::is_raw)
            }
            Self::List(_, nodes) => nodes.iter().all(Self::matches_nothing),
            _ => false,
        }
    }

    /// Returns whether a condition may contain raw SQL.
    fn is_raw(&self) -> bool {
        let is_query = |right: &Right| matches!(right, Right::Query(_) | Right::Formula(_));
        match self {
            Self::Raw(..) | Self::With(..) | Self::InQuery(..) => true,
            Self::Compare(_, _, right) => is_query(right),
            Self::In(_, values) => values.iter().any(is_query),
            Self::Has(_, rows) => rows.node.is_raw(),
            Self::Not(node) => node.is_raw(),
            Self::List(_, nodes) => nodes.iter().any(Self::is_raw),
            _ => false,
        }
    }

    /// Returns whether a term is certain to be `NULL` in all matching rows.
    pub(crate) fn requires_null(&self, term: Term) -> bool {
        match self {
            Self::IsNull(tested, true)
            | Self::Compare(tested, BinOper::Custom("<=>"), Right::Value(Bound::Null)) => {
                *tested == term
            }
            Self::List(BinOper::And, nodes) => nodes.iter().any(|node| node.requires_null(term)),
            _ => false,
        }
    }

    /// Returns whether a term is certain to be `NULL` in all matching rows, or in none.
    pub(crate) fn settles_null(&self, term: Term) -> bool {
        match self {
            Self::Compare(tested, ..) | Self::In(tested, _) | Self::IsNull(tested, _) => {
                *tested == term
            }
            Self::List(BinOper::And, nodes) => nodes.iter().any(|node| node.settles_null(term)),
            _ => false,
        }
    }
}

/// A part of an index whose value the database computes.
#[derive(Debug, Clone)]
pub(crate) struct Indexed {
    pub(crate) sql: &'static str,
    /// The generated column that holds the value, if the index has that instead of the expression.
    pub(crate) column: Option<usize>,
    /// The new row's values in the columns that the expression uses.
    pub(crate) values: Vec<(usize, Bound)>,
    /// Whether the index takes two `NULL` for equal.
    pub(crate) matches_null: bool,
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
    /// Whether it was combined with an omitted condition.
    pub(crate) has_omitted: bool,
}

impl Rows {
    pub(crate) fn new(shape: &'static Shape, node: Node) -> Self {
        Self { shape, node, with_deleted: false, has_omitted: false }
    }

    /// Returns whether it has optional conditions, and nothing else that restricts the rows.
    pub(crate) fn is_omitted(&self) -> bool {
        match self.node {
            Node::Absent => true,
            Node::Constant(true) => self.has_omitted,
            _ => false,
        }
    }

    /// Matches the rows that have `values` in `columns`. Without columns, it matches none.
    pub(crate) fn by(shape: &'static Shape, columns: &[usize], values: Vec<Bound>) -> Self {
        let equal = |(column, value): (&usize, _)| {
            Node::Compare(Term::column(*column), BinOper::Equal, Right::Value(value))
        };
        let node = columns.iter().zip(values).map(equal).reduce(|a, b| a.combine(BinOper::And, b));
        Self::new(shape, node.unwrap_or(Node::Constant(false)))
    }

    /// Matches the rows that have any of the keys in `columns`. `keys` has one key after the other.
    pub(crate) fn among(shape: &'static Shape, columns: &[usize], keys: &[Bound]) -> Self {
        let node = match *columns {
            [column] => {
                Node::In(Term::column(column), keys.iter().cloned().map(Right::Value).collect())
            }
            _ => keys
                .chunks(columns.len())
                .map(|key| Self::by(shape, columns, key.to_vec()).node)
                .fold(Node::Constant(false), |any, key| any.combine(BinOper::Or, key)),
        };
        Self::new(shape, node)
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

    /// Returns whether these rows or their condition are from a table with the name of this one.
    pub(crate) fn reads(&self, shape: &Shape) -> bool {
        self.shape.name() == shape.name() || self.node.reads(shape)
    }

    /// Returns the condition that a related row is among these. An omitted one stays omitted.
    pub(crate) fn related_through(self, relation: Relation) -> Node {
        match self.node {
            Node::Absent => Node::Absent,
            _ => Node::Has(relation, Box::new(self)),
        }
    }

    /// Joins two conditions. Soft-deleted rows are included if either includes them.
    pub(crate) fn combine(self, operator: BinOper, other: Self) -> Self {
        let with_deleted = self.with_deleted || other.with_deleted;
        let has_omitted = self.is_omitted() || other.is_omitted();
        Self { node: self.node.combine(operator, other.node), with_deleted, has_omitted, ..self }
    }

    pub(crate) fn with_deleted(self) -> Self {
        Self { with_deleted: true, ..self }
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Sort {
    /// A term of the table at the end of `path`.
    pub(crate) term: Term,
    pub(crate) path: Path,
    pub(crate) descending: bool,
    /// The stated place of `NULL`. Without one, it is the least value.
    pub(crate) nulls: Option<Nulls>,
    /// Whether the ORM added it to make the order unique.
    pub(crate) breaks_ties: bool,
}

impl Sort {
    pub(crate) const fn new(term: Term, descending: bool) -> Self {
        Self { term, path: Path::EMPTY, descending, nulls: None, breaks_ties: false }
    }

    pub(crate) fn has_null_first(&self) -> bool {
        self.nulls.map_or(!self.descending, |place| place == Nulls::First)
    }

    pub(crate) fn has_null_least(&self) -> bool {
        self.has_null_first() != self.descending
    }
}

/// The columns that a query returns.
#[derive(Debug, Clone)]
pub(crate) enum Projection {
    Row,
    /// The row and the value of each formula.
    Extended,
    /// The row and some that it refers to.
    Joined(Vec<Join>),
    /// The row and the position of the first condition that it meets.
    Numbered(Vec<Node>),
    Terms(Vec<Term>),
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Join {
    /// Whether it starts at the table of the previous join instead of the query's.
    pub(crate) continues: bool,
    pub(crate) relation: Relation,
    /// Whether rows that refer to none are kept.
    pub(crate) outer: bool,
}

/// A relation whose value a list reads in its own statement.
#[derive(Debug, Clone)]
pub(crate) enum Fold {
    /// Some columns of the row that a primary key leads to.
    Parent { relation: Relation, columns: Vec<usize>, with_deleted: bool },
    /// The number of matching children.
    Count(Relation, Rows),
    /// A column of the row itself, at which a relation with its own statement starts.
    Key(usize),
}

impl Fold {
    /// Returns the number of its columns.
    pub(crate) fn width(&self) -> usize {
        match self {
            Self::Parent { columns, .. } => columns.len(),
            Self::Count(..) | Self::Key(_) => 1,
        }
    }
}

/// The rows whose related rows a query selects. Each result ends with the key of its owner.
#[derive(Debug, Clone)]
pub(crate) struct Owners {
    pub(crate) shape: &'static Shape,
    /// The way to the query's table: one relation, or two through a join table.
    pub(crate) path: Vec<Relation>,
    /// The values in the columns at which the path starts, owner after owner.
    pub(crate) keys: Vec<Bound>,
    /// Whether the keys are read from the owners' table. Under a collation, a related row may spell
    /// a key differently.
    pub(crate) is_joined: bool,
}

/// A `SELECT`.
#[derive(Debug, Clone)]
pub struct Select {
    pub(crate) rows: Rows,
    pub(crate) projection: Projection,
    /// The formulas that the projection and the sort keys use.
    pub(crate) formulas: Vec<Formula>,
    pub(crate) owners: Option<Box<Owners>>,
    /// The condition on the groups, if the query has them even without a selected aggregate.
    pub(crate) having: Option<Box<Node>>,
    pub(crate) sorts: Vec<Sort>,
    pub(crate) limit: Option<u64>,
    pub(crate) offset: u64,
    pub(crate) for_update: bool,
    /// Whether `for_update` omits the rows that other transactions have locked.
    pub(crate) skips_locked: bool,
    /// Whether `for_update` lets other transactions add references to the rows, as an update does.
    pub(crate) keeps_keys: bool,
    /// Whether it takes MySQL's shared lock, which needs only the privilege `SELECT`.
    pub(crate) for_share: bool,
}

impl Select {
    pub(crate) fn new(rows: Rows) -> Self {
        Self {
            rows,
            projection: Projection::Row,
            formulas: Vec::new(),
            owners: None,
            having: None,
            sorts: Vec::new(),
            limit: None,
            offset: 0,
            for_update: false,
            skips_locked: false,
            keeps_keys: false,
            for_share: false,
        }
    }

    /// Returns the term of a formula with the position that the formula has in this query.
    pub(crate) fn adopt(&mut self, term: Term, formula: Formula) -> Term {
        let known = self.formulas.iter().position(|own| *own == formula);
        let at = known.unwrap_or_else(|| {
            self.formulas.push(formula);
            self.formulas.len() - 1
        });
        Term { column: term.column + at, ..term }
    }

    /// Returns the formula at the position of a column, unless that is one of the table's.
    pub(crate) fn formula(&self, column: usize) -> Option<&Formula> {
        self.formulas.get(column.checked_sub(self.rows.shape.columns().len())?)
    }

    pub(crate) fn is_nullable(&self, column: usize) -> bool {
        match self.formula(column) {
            Some(formula) => formula.is_nullable,
            None => self.rows.shape.columns()[column].nullable,
        }
    }

    /// Adds a term to the result, which then no longer has whole rows.
    pub(crate) fn show(&mut self, term: Term) {
        match &mut self.projection {
            Projection::Terms(terms) => terms.push(term),
            other => *other = Projection::Terms(vec![term]),
        }
    }

    /// Returns the columns of the result, unless it has computed values.
    pub(crate) fn plain_columns(&self) -> Option<Vec<usize>> {
        let width = self.rows.shape.columns().len();
        let Projection::Terms(terms) = &self.projection else { return Some((0..width).collect()) };
        let plain = |term: &Term| match term.function {
            None if term.column < width => Some(term.column),
            _ => None,
        };
        terms.iter().map(plain).collect()
    }

    /// See [`Node::may_call`].
    pub(crate) fn may_call(&self) -> bool {
        !self.formulas.is_empty() || self.rows.node.may_call()
    }

    /// Whether its condition or a sort key has a subquery.
    pub(crate) fn has_subquery(&self) -> bool {
        self.rows.node.has_subquery() || self.sorts.iter().any(|sort| !sort.path.is_empty())
    }

    /// Locks the rows as an update of their other columns would.
    pub(crate) fn locked(self) -> Self {
        Self { for_update: true, keeps_keys: true, ..self }
    }

    /// Whether the query has a limit or an offset.
    pub(crate) fn is_limited(&self) -> bool {
        self.limit.is_some() || self.offset > 0
    }

    /// Returns the terms to group by, or `None` if the query has no groups.
    pub(crate) fn groups(&self) -> Option<Vec<Term>> {
        let Projection::Terms(terms) = &self.projection else { return None };
        let groups: Vec<Term> = terms.iter().copied().filter(|term| !term.is_aggregate()).collect();
        let has_aggregate = groups.len() < terms.len();
        if has_aggregate || self.having.is_some() { Some(groups) } else { None }
    }

    /// Returns the sort order, made unique by appending the key or the groups.
    ///
    /// They follow the direction of the last sort, so that one index can serve the whole order.
    pub(crate) fn total_order(&self) -> Vec<Sort> {
        let groups = self.groups();
        let key = if groups.is_some() { &[] } else { self.rows.shape.key() };
        let unique_terms =
            groups.into_iter().flatten().chain(key.iter().copied().map(Term::column));
        let descending = self.sorts.last().is_some_and(|sort| sort.descending);
        let tie_breakers =
            unique_terms.map(|term| Sort { breaks_ties: true, ..Sort::new(term, descending) });

        let mut sorts: Vec<Sort> = Vec::new();
        for sort in self.sorts.iter().copied().chain(tie_breakers) {
            // With a path, a term belongs to another table, so an equal term is no repetition.
            let is_same = |earlier: &Sort| earlier.term == sort.term && earlier.path.is_empty();
            let is_repeated = sort.path.is_empty() && sorts.iter().any(is_same);
            if !is_repeated {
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
    /// The value that a term of the row had before the update.
    From(Term),
    Computed(Formula),
    /// The value for the one condition that the row meets. Not all values are `NULL`.
    Cases(Cases),
}

/// Pairs of a condition and a value.
#[derive(Debug, Clone)]
pub struct Cases(pub(crate) Vec<(Node, Bound)>);

impl Change {
    /// Whether the new value is computed from the row.
    pub(crate) fn reads_row(&self) -> bool {
        matches!(self, Self::By(_) | Self::From(_) | Self::Computed(_) | Self::Cases(_))
    }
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

    #[inline]
    pub(crate) fn get(&self, column: usize) -> Option<&Change> {
        self.0.iter().find(|(own, _)| *own == column).map(|(_, change)| change)
    }

    /// Returns the positions of the columns that are set, in ascending order.
    pub(crate) fn columns(&self) -> impl Iterator<Item = usize> {
        self.0.iter().map(|(column, _)| *column)
    }

    /// Returns the value that a column is set to, unless the database computes it.
    pub(crate) fn value(&self, column: usize) -> Option<&Bound> {
        match self.get(column)? {
            Change::To(value) => Some(value),
            _ => None,
        }
    }
}
