//! Reuses the text of statements that differ only in their values.
//!
//! An [`Outline`] yields a statement's cache key and its arguments without writing any SQL. It must
//! collect the arguments in the order of their placeholders, which debug builds check.

use std::collections::BTreeMap;
use std::sync::PoisonError;

use sea_query::{BinOper, Expr, Value};
use sqlx::SqlStr;

use super::builder::{Builder, Statement};
use super::dialect::Equality;
use super::scope::Scope;
use super::select::{Window, window};
use super::tree::{Fold, Node, Owners, Projection, Relation, Right, Rows, Select, Term};
use super::write::InsertMode;
use crate::error::Result;
use crate::table::Shape;
use crate::value::Bound;

/// A full cache is emptied, since requests can choose filters and sort orders without limit.
const MAX_BYTES: usize = 2 << 20;
/// A statement isn't cached if its condition makes the key longer than this.
const MAX_KEY_LENGTH: usize = 256;
/// Each length of a list has its own text, so longer lists would displace all other statements.
const MAX_LIST_LENGTH: usize = 256;

/// Statement texts by [`Outline::key`].
#[derive(Default)]
pub(super) struct Texts {
    texts: BTreeMap<Vec<usize>, SqlStr>,
    /// The size of the texts and their keys.
    bytes: usize,
}

impl Builder {
    /// Returns the result of `build`, without calling it if the text is known. A statement without
    /// an outline is built each time.
    pub(super) fn cached(
        &self,
        outline: Option<Outline>,
        build: impl Fn() -> Result<Statement>,
    ) -> Result<Statement> {
        let outline = outline.filter(|_| !self.locks_subqueries);
        let Some(Outline { shape, key, values }) = outline else { return build() };
        let text = self.cached_text(key, || Ok(build()?.text))?;
        debug_assert!(
            build()
                .is_ok_and(|built| built.text.as_str() == text.as_str() && built.values == values)
        );
        Ok(Statement::new(shape, text, values))
    }

    /// Returns the text with this key. If it is unknown, it is built and stored.
    pub(super) fn cached_text(
        &self,
        key: Vec<usize>,
        build: impl FnOnce() -> Result<SqlStr>,
    ) -> Result<SqlStr> {
        if let Some(text) =
            self.texts.read().unwrap_or_else(PoisonError::into_inner).texts.get(&key)
        {
            return Ok(text.clone());
        }

        let text = build()?;
        // Only building a text notes its tables, so a cached one would skip their check.
        if self.unchecked_table().is_some() {
            return Ok(text);
        }

        let mut cache = self.texts.write().unwrap_or_else(PoisonError::into_inner);
        if cache.bytes > MAX_BYTES {
            *cache = Texts::default();
        }
        cache.bytes += text.as_str().len() + size_of_val(&key[..]);
        cache.texts.insert(key, text.clone());
        Ok(text)
    }
}

/// The kind of a statement, as a tag in a key.
#[derive(Clone, Copy)]
enum Kind {
    Select,
    Count,
    Union,
    Folded,
    Insert,
    Update,
    Delete,
}

/// The variant of a [`Fold`], as a tag in a key.
enum FoldTag {
    Parent,
    Count,
    Key,
}

/// The variant of a [`Projection`], as a tag in a key.
enum ProjectionTag {
    Row,
    Terms,
    Joined,
}

/// The variant of a [`Node`], as a tag in a key.
enum NodeTag {
    True,
    Compare,
    IsNull,
    List,
    In,
    Has,
    Not,
    False,
}

/// Whether a query also selects the number of its rows on all pages.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Total {
    Omitted,
    Selected,
}

/// A statement, split into its structure and its arguments.
///
/// Only statements that compare columns with valid values have one. For any other, the methods
/// return `None`. Building the statement then reports an invalid value.
pub(super) struct Outline {
    shape: &'static Shape,
    /// Everything that decides the text. Lists start with their length, and nodes with a tag.
    key: Vec<usize>,
    /// The arguments, in the order of their placeholders.
    values: Vec<Value>,
}

impl Outline {
    fn new(shape: &'static Shape, kind: Kind) -> Self {
        let mut key = Vec::with_capacity(48);
        key.extend([table_id(shape), kind as usize]);
        Self { shape, key, values: Vec::with_capacity(8) }
    }

    /// Outlines a query.
    pub(super) fn select(builder: &Builder, select: &Select) -> Option<Self> {
        let mut outline = Self::new(select.rows.shape, Kind::Select);
        outline.add_query(&builder.scope(select.rows.shape, None), select, Total::Omitted)?;
        Some(outline)
    }

    /// Outlines a query that also selects the number of its rows on all pages.
    pub(super) fn page(builder: &Builder, select: &Select) -> Option<Self> {
        let mut outline = Self::new(select.rows.shape, Kind::Select);
        outline.add_query(&builder.scope(select.rows.shape, None), select, Total::Selected)?;
        Some(outline)
    }

    /// Outlines the count of a query's rows.
    pub(super) fn count(builder: &Builder, select: &Select) -> Option<Self> {
        let mut outline = Self::new(select.rows.shape, Kind::Count);
        outline.add_query(&builder.scope(select.rows.shape, None), select, Total::Omitted)?;
        Some(outline)
    }

    /// Outlines a union of queries on one table. The whole has the limit and offset of the first.
    pub(super) fn union(builder: &Builder, parts: &[Select]) -> Option<Self> {
        let first = parts.first()?;
        let mut outline = Self::new(first.rows.shape, Kind::Union);
        let scope = builder.scope(first.rows.shape, None);
        for part in parts {
            outline.add_query(&scope, part, Total::Omitted)?;
        }
        outline.add_window(&scope, first)?;
        Some(outline)
    }

    /// Outlines a query that also reads the values of some relations, the `folds`.
    pub(super) fn folded(builder: &Builder, select: &Select, folds: &[Fold]) -> Option<Self> {
        let mut outline = Self::new(select.rows.shape, Kind::Folded);
        outline.key.push(folds.len());
        for fold in folds {
            match fold {
                Fold::Parent { relation, columns, with_deleted } => {
                    let tag = FoldTag::Parent as usize;
                    outline.key.extend([tag, usize::from(*with_deleted), columns.len()]);
                    outline.key.extend(columns);
                    outline.add_relation(*relation);
                }
                Fold::Count(relation, rows) => {
                    outline.key.push(FoldTag::Count as usize);
                    outline.add_relation(*relation);
                    outline.add_rows(&builder.scope(rows.shape, None), rows)?;
                }
                Fold::Key(column) => outline.key.extend([FoldTag::Key as usize, *column]),
            }
        }

        outline.add_query(&builder.scope(select.rows.shape, None), select, Total::Omitted)?;
        Some(outline)
    }

    /// Returns only the key of an insert of `count` rows, whose caller collects the arguments.
    ///
    /// `row` has an argument or the database's clock for each column.
    pub(super) fn insert_key(
        shape: &'static Shape,
        row: &[(usize, Expr)],
        count: usize,
        mode: InsertMode,
    ) -> Vec<usize> {
        let mut outline = Self::new(shape, Kind::Insert);
        outline.key.push(count);
        let InsertMode { returning, only_key, lock, never_waits } = mode;
        outline.key.extend([returning, only_key, lock.is_some(), never_waits].map(usize::from));
        outline.add_assigned_columns(row);
        outline.key
    }

    /// Outlines an update. `assignments` has an argument or the database's clock for each column.
    pub(super) fn update(
        scope: &Scope<'_>,
        rows: &Rows,
        assignments: &[(usize, Expr)],
        returning: bool,
    ) -> Option<Self> {
        let mut outline = Self::new(rows.shape, Kind::Update);
        outline.key.push(returning.into());
        outline.add_assigned_columns(assignments);
        for (_, value) in assignments {
            if let Expr::Value(argument) = value {
                outline.values.push(argument.clone());
            }
        }

        outline.add_rows(scope, rows)?;
        Some(outline)
    }

    /// Outlines a delete.
    pub(super) fn delete(scope: &Scope<'_>, rows: &Rows) -> Option<Self> {
        let mut outline = Self::new(rows.shape, Kind::Delete);
        outline.add_rows(scope, rows)?;
        Some(outline)
    }

    /// Adds the columns that a write sets, each with a bit for whether it gets an argument. Otherwise
    /// it gets the database's clock.
    fn add_assigned_columns(&mut self, assignments: &[(usize, Expr)]) {
        self.key.push(assignments.len());
        self.key.extend(assignments.iter().map(|(column, value)| {
            let is_argument = matches!(value, Expr::Value(_));
            column << 1 | usize::from(is_argument)
        }));
    }

    /// Adds all clauses of a query.
    fn add_query(&mut self, scope: &Scope<'_>, select: &Select, total: Total) -> Option<()> {
        // All fields are named, so that a new one can't be missing from the key.
        let Select {
            rows,
            projection,
            formulas,
            owners,
            having,
            sorts,
            limit,
            offset,
            for_update,
            skips_locked,
            keeps_keys,
            for_share,
        } = select;
        if having.is_some() || !formulas.is_empty() {
            return None;
        }

        self.key.push(pack_bits([
            total == Total::Selected,
            limit.is_some(),
            *offset > 0,
            *for_update,
            *skips_locked,
            *keeps_keys,
            *for_share,
        ]));

        self.key.push(sorts.len());
        for sort in sorts {
            let is_in_other_table = !sort.path.is_empty();
            if is_in_other_table {
                return None;
            }
            self.add_ordered_column(scope, sort.term)?;
            self.key.push(pack_bits([sort.descending, sort.has_null_first()]));
        }

        self.add_projection(scope.builder, projection)?;
        match owners {
            Some(owners) => self.add_owned_rows(scope, rows, owners)?,
            None => {
                // This stands for the length of the path from the owners, which is otherwise positive.
                self.key.push(0);
                self.add_rows(scope, rows)?;
            }
        }

        // The subquery for the total repeats the query without its limit, and so its arguments.
        if total == Total::Selected {
            self.values.extend_from_within(..);
        }
        self.add_window(scope, select)
    }

    /// Adds the columns that a query returns, and the joins that they need.
    fn add_projection(&mut self, builder: &Builder, projection: &Projection) -> Option<()> {
        match projection {
            Projection::Row => self.key.push(ProjectionTag::Row as usize),
            Projection::Terms(terms) => {
                self.key.extend([ProjectionTag::Terms as usize, terms.len()]);
                for term in terms {
                    // 0 stands for a column without a function.
                    let function = term.function.map_or(0, |function| function as usize + 1);
                    self.key.extend([term.column, function]);
                }
            }
            Projection::Joined(joins) => {
                self.key.extend([ProjectionTag::Joined as usize, joins.len()]);
                for join in joins {
                    self.key.extend([join.continues, join.outer].map(usize::from));
                    self.add_relation(join.relation);
                    self.add_tenant_of(builder, join.relation.target)?;
                }
            }
            Projection::Numbered(_) | Projection::Extended => return None,
        }
        Some(())
    }

    /// Adds a relation. The address of its columns identifies the foreign key and the direction.
    fn add_relation(&mut self, relation: Relation) {
        self.key.extend([relation.columns.as_ptr().addr(), table_id(relation.target)]);
    }

    /// Adds the condition of a query for the related rows of some owners, with the owners' keys.
    ///
    /// The arguments follow [`Scope::restrict_to`]: a join with the keys comes before the filter,
    /// and a condition with them after it.
    fn add_owned_rows(&mut self, scope: &Scope<'_>, rows: &Rows, owners: &Owners) -> Option<()> {
        let Owners { shape, ref path, ref keys, is_joined } = *owners;
        self.key.extend([path.len(), table_id(shape), usize::from(is_joined)]);
        for relation in path {
            self.add_relation(*relation);
        }

        // Only a key of one column has an outline.
        let first = path[0];
        let &[owner_column] = first.columns else { return None };
        let &[target_column] = first.target_columns else { return None };
        let keys = keys.iter().map(Some);
        let builder = scope.builder;
        let has_join_table = path.len() > 1;

        if is_joined {
            // The keys are compared in the owners' table.
            self.add_list(&builder.scope(shape, None), Term::column(owner_column), keys)?;
            self.add_tenant_of(builder, shape)?;
            if has_join_table {
                self.add_tenant_of(builder, first.target)?;
            }
            self.add_rows(scope, rows)
        } else if has_join_table {
            // The keys are compared in the join table.
            self.add_list(&builder.scope(first.target, None), Term::column(target_column), keys)?;
            self.add_tenant_of(builder, first.target)?;
            self.add_rows(scope, rows)
        } else {
            // The keys are compared in the query's own table, without a join.
            self.add_rows(scope, rows)?;
            self.add_list(scope, Term::column(target_column), keys)
        }
    }

    /// Adds the test for whether a column has one of the values. `None` among them stands for an
    /// operand that isn't a value, which has no outline.
    fn add_list<'v>(
        &mut self,
        scope: &Scope<'_>,
        term: Term,
        values: impl ExactSizeIterator<Item = Option<&'v Bound>>,
    ) -> Option<()> {
        // A column with a template can't be compared by `IN`.
        if values.len() > MAX_LIST_LENGTH || matches!(scope.equality(term), Equality::Template(_)) {
            return None;
        }

        self.key.push(values.len());
        self.add_column(term)?;
        self.values.reserve(values.len());
        for value in values {
            self.add_argument(scope, term, value?)?;
        }
        Some(())
    }

    /// Adds a value that is compared with a term, unless it needs more than a placeholder.
    fn add_argument(&mut self, scope: &Scope<'_>, term: Term, value: &Bound) -> Option<()> {
        match scope.argument(term, value.clone()) {
            Ok(Expr::Value(argument)) if *value != Bound::Null => self.values.push(argument),
            _ => return None,
        }
        Some(())
    }

    /// Adds the values of `LIMIT` and `OFFSET`. A limit that is written in the text goes in the key.
    fn add_window(&mut self, scope: &Scope<'_>, select: &Select) -> Option<()> {
        let Window { limit, offset } = window(select);
        if let Some(limit) = limit {
            if scope.dialect.capabilities().binds_limit {
                self.values.push(Value::from(limit));
            } else {
                self.key.push(usize::try_from(limit).ok()?);
            }
        }
        if let Some(offset) = offset {
            self.values.push(Value::from(offset));
        }
        Some(())
    }

    /// Adds the whole filter of some rows: their condition, soft deletes and the tenant.
    fn add_rows(&mut self, scope: &Scope<'_>, rows: &Rows) -> Option<()> {
        self.key.push(rows.with_deleted.into());
        self.add_condition(scope, &rows.node)?;
        self.add_tenant(scope)
    }

    /// Like [`Self::add_tenant`], for a joined table. It creates a scope only if that has tenants.
    fn add_tenant_of(&mut self, builder: &Builder, shape: &'static Shape) -> Option<()> {
        if shape.tenant().is_none() {
            return Some(());
        }
        self.add_tenant(&builder.scope(shape, None))
    }

    /// Adds the tenant's part of [`Scope::visible`].
    fn add_tenant(&mut self, scope: &Scope<'_>) -> Option<()> {
        if scope.shape.tenant().is_none() {
            return Some(());
        }

        // A handle for all tenants has no such condition.
        let tenant = scope.builder.tenant(scope.shape).ok()?;
        self.key.push(tenant.is_some().into());
        let Some((column, id)) = tenant else { return Some(()) };

        let term = Term::column(column);
        match scope.equality(term) {
            Equality::Operator => self.add_argument(scope, term, id),
            _ => None,
        }
    }

    /// Adds a column that is tested. A function of a column has no outline.
    fn add_column(&mut self, term: Term) -> Option<()> {
        if term.function.is_some() {
            return None;
        }
        self.key.push(term.column);
        Some(())
    }

    /// Like [`Self::add_column`], for a column that is sorted or compared with `<` or `>`.
    fn add_ordered_column(&mut self, scope: &Scope<'_>, term: Term) -> Option<()> {
        let column = &scope.layout.columns[term.column];
        // An enum's order needs more arguments, and JSON has no order.
        if column.members().is_some() || column.is_json() {
            return None;
        }
        self.add_column(term)
    }

    /// Adds `AND`, `OR` or the operator of a comparison.
    fn add_operator(&mut self, operator: BinOper) -> Option<()> {
        self.key.push(match operator {
            BinOper::And => 0,
            BinOper::Or => 1,
            BinOper::Equal => 2,
            BinOper::NotEqual => 3,
            BinOper::SmallerThan => 4,
            BinOper::SmallerThanOrEqual => 5,
            BinOper::GreaterThan => 6,
            BinOper::GreaterThanOrEqual => 7,
            _ => return None,
        });
        Some(())
    }

    /// Adds the comparison of a column with a value.
    fn add_comparison(
        &mut self,
        scope: &Scope<'_>,
        term: Term,
        operator: BinOper,
        value: &Bound,
    ) -> Option<()> {
        self.add_operator(operator)?;
        let is_equality = matches!(operator, BinOper::Equal | BinOper::NotEqual);
        if is_equality {
            self.add_column(term)?;
        } else {
            self.add_ordered_column(scope, term)?;
        }

        match (scope.equality(term), value) {
            // A flag is compared with 0, so its value decides the text and is no argument.
            (Equality::Flag, Bound::Integer(flag)) if is_equality => {
                self.key.push(usize::from(*flag != 0));
                Some(())
            }
            (Equality::Operator, _) => self.add_argument(scope, term, value),
            _ => None,
        }
    }

    /// Adds a condition with all its parts.
    fn add_condition(&mut self, scope: &Scope<'_>, node: &Node) -> Option<()> {
        match node {
            Node::Absent | Node::Constant(true) => self.key.push(NodeTag::True as usize),
            Node::Constant(false) => self.key.push(NodeTag::False as usize),
            Node::Compare(term, operator, Right::Value(value)) => {
                self.key.push(NodeTag::Compare as usize);
                self.add_comparison(scope, *term, *operator, value)?;
            }
            Node::IsNull(term, is_null) => {
                self.key.extend([NodeTag::IsNull as usize, usize::from(*is_null)]);
                self.add_column(*term)?;
            }
            Node::List(operator, parts) => {
                self.key.extend([NodeTag::List as usize, parts.len()]);
                self.add_operator(*operator)?;
                for part in parts {
                    self.add_condition(scope, part)?;
                }
            }
            Node::In(term, operands) => {
                self.key.push(NodeTag::In as usize);
                let values = operands.iter().map(|operand| match operand {
                    Right::Value(value) => Some(value),
                    _ => None,
                });
                self.add_list(scope, *term, values)?;
            }
            Node::Has(relation, rows) => {
                self.key.extend([NodeTag::Has as usize, table_id(rows.shape)]);
                self.add_relation(*relation);
                self.add_rows(&scope.builder.scope(rows.shape, None), rows)?;
            }
            Node::Not(negated) => {
                self.key.push(NodeTag::Not as usize);
                self.add_condition(scope, negated)?;
            }
            _ => return None,
        }

        if self.key.len() > MAX_KEY_LENGTH {
            return None;
        }
        Some(())
    }
}

/// Identifies a table in a key, by the address of its shape.
fn table_id(shape: &'static Shape) -> usize {
    std::ptr::from_ref(shape).addr()
}

/// Packs flags into one number of a key, with a bit for each.
fn pack_bits<const N: usize>(flags: [bool; N]) -> usize {
    flags.into_iter().fold(0, |bits, flag| bits << 1 | usize::from(flag))
}
