//! Reuses the text of statements that differ only in their values.

use std::collections::BTreeMap;
use std::sync::PoisonError;

use sea_query::{BinOper, Expr, Value};
use sqlx::SqlStr;

use super::builder::{Builder, Statement};
use super::dialect::Equality;
use super::scope::Scope;
use super::select::window;
use super::tree::{Fold, Node, Owners, Projection, Relation, Right, Rows, Select, Term};
use super::write::InsertMode;
use crate::error::Result;
use crate::table::Shape;
use crate::value::Bound;

/// A full cache is emptied, since requests can choose filters and sort orders without limit.
const MAX_BYTES: usize = 2 << 20;
const MAX_KEY_LENGTH: usize = 256;
/// Each length of a list has its own text, so longer lists would displace all other statements.
const MAX_LIST_LENGTH: usize = 256;

/// Statement texts by [`Outline::key`].
#[derive(Default)]
pub(super) struct Texts {
    texts: BTreeMap<Vec<usize>, SqlStr>,
    bytes: usize,
}

impl Builder {
    /// Returns the result of `build`, without calling it if the text is known.
    pub(super) fn cached(
        &self,
        outline: Option<Outline>,
        build: impl Fn() -> Result<Statement>,
    ) -> Result<Statement> {
        let Some(Outline { shape, key, values }) = outline else { return build() };
        let text = self.cached_text(key, || Ok(build()?.text))?;
        debug_assert!(
            build()
                .is_ok_and(|built| built.text.as_str() == text.as_str() && built.values == values)
        );
        Ok(Statement::new(shape, text, values))
    }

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
        let mut cache = self.texts.write().unwrap_or_else(PoisonError::into_inner);
        if cache.bytes > MAX_BYTES {
            *cache = Texts::default();
        }
        cache.bytes += text.as_str().len() + size_of_val(&key[..]);
        cache.texts.insert(key, text.clone());
        Ok(text)
    }
}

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

/// A statement, split into its structure and its arguments.
///
/// Only statements that compare columns with valid values have one.
pub(super) struct Outline {
    shape: &'static Shape,
    /// Everything that decides the text. Lists start with their length, and nodes with a tag.
    key: Vec<usize>,
    values: Vec<Value>,
}

impl Outline {
    fn new(shape: &'static Shape, kind: Kind) -> Self {
        let mut key = Vec::with_capacity(48);
        key.extend([std::ptr::from_ref(shape).addr(), kind as usize]);
        Self { shape, key, values: Vec::with_capacity(8) }
    }

    pub(super) fn select(builder: &Builder, select: &Select, with_total: bool) -> Option<Self> {
        let mut outline = Self::new(select.rows.shape, Kind::Select);
        outline.query(&builder.scope(select.rows.shape, None), select, with_total)?;
        Some(outline)
    }

    pub(super) fn count(builder: &Builder, select: &Select) -> Option<Self> {
        let mut outline = Self::new(select.rows.shape, Kind::Count);
        outline.query(&builder.scope(select.rows.shape, None), select, false)?;
        Some(outline)
    }

    pub(super) fn union(builder: &Builder, parts: &[Select]) -> Option<Self> {
        let first = parts.first()?;
        let mut outline = Self::new(first.rows.shape, Kind::Union);
        let scope = builder.scope(first.rows.shape, None);
        parts.iter().try_for_each(|part| outline.query(&scope, part, false))?;
        outline.window(&scope, first)?;
        Some(outline)
    }

    pub(super) fn folded(builder: &Builder, select: &Select, folds: &[Fold]) -> Option<Self> {
        let mut outline = Self::new(select.rows.shape, Kind::Folded);
        outline.key.push(folds.len());
        for fold in folds {
            match fold {
                Fold::Parent { relation, columns, with_deleted } => {
                    outline.key.extend([0, usize::from(*with_deleted), columns.len()]);
                    outline.key.extend(columns);
                    outline.relation(*relation);
                }
                Fold::Key(column) => outline.key.extend([2, *column]),
                Fold::Count(relation, rows) => {
                    outline.key.push(1);
                    outline.relation(*relation);
                    outline.rows(&builder.scope(rows.shape, None), rows)?;
                }
            }
        }
        outline.query(&builder.scope(select.rows.shape, None), select, false)?;
        Some(outline)
    }

    /// `row` has an argument or the database's clock for each column.
    pub(super) fn insert_key(
        shape: &'static Shape,
        row: &[(usize, Expr)],
        count: usize,
        mode: InsertMode,
    ) -> Vec<usize> {
        let mut outline = Self::new(shape, Kind::Insert);
        let flags = [mode.returning, mode.only_key, mode.lock.is_some()];
        outline.key.extend([count].into_iter().chain(flags.map(usize::from)));
        outline.columns(row);
        outline.key
    }

    /// `values` has an argument or the database's clock for each column.
    pub(super) fn update(
        scope: &Scope<'_>,
        rows: &Rows,
        values: &[(usize, Expr)],
        returning: bool,
    ) -> Option<Self> {
        let mut outline = Self::new(rows.shape, Kind::Update);
        outline.key.push(returning.into());
        outline.columns(values);
        for (_, value) in values {
            if let Expr::Value(value) = value {
                outline.values.push(value.clone());
            }
        }
        outline.rows(scope, rows).map(|()| outline)
    }

    pub(super) fn delete(scope: &Scope<'_>, rows: &Rows) -> Option<Self> {
        let mut outline = Self::new(rows.shape, Kind::Delete);
        outline.rows(scope, rows).map(|()| outline)
    }

    fn columns(&mut self, values: &[(usize, Expr)]) {
        self.key.push(values.len());
        let is_argument = |value| usize::from(matches!(value, &Expr::Value(_)));
        self.key.extend(values.iter().map(|(column, value)| column << 1 | is_argument(value)));
    }

    fn query(&mut self, scope: &Scope<'_>, select: &Select, with_total: bool) -> Option<()> {
        let Select {
            rows,
            projection,
            formulas,
            owners,
            having: None,
            sorts,
            limit,
            offset,
            for_update,
            skips_locked,
            keeps_keys,
            for_share,
        } = select
        else {
            return None;
        };
        formulas.is_empty().then_some(())?;
        let flags = [
            with_total,
            limit.is_some(),
            *offset > 0,
            *for_update,
            *skips_locked,
            *keeps_keys,
            *for_share,
        ];
        let flags = flags.into_iter().fold(0, |bits, flag| bits << 1 | usize::from(flag));
        self.key.extend([flags, sorts.len()]);
        for sort in sorts {
            sort.path.is_empty().then_some(())?;
            self.column(scope, sort.term, true)?;
            self.key.push(usize::from(sort.descending) << 1 | usize::from(sort.has_null_first()));
        }
        self.projection(scope.builder, projection)?;
        match owners {
            Some(owners) => self.owned_rows(scope, rows, owners)?,
            None => {
                self.key.push(0);
                self.rows(scope, rows)?;
            }
        }
        if with_total {
            self.values.extend_from_within(..);
        }
        self.window(scope, select)
    }

    fn projection(&mut self, builder: &Builder, projection: &Projection) -> Option<()> {
        match projection {
            Projection::Row => self.key.push(0),
            Projection::Terms(terms) => {
                self.key.extend([1, terms.len()]);
                for Term { column, function } in terms {
                    self.key
                        .extend([*column, function.map_or(0, |function| function as usize + 1)]);
                }
            }
            Projection::Joined(joins) => {
                self.key.extend([2, joins.len()]);
                for join in joins {
                    self.key.extend([join.continues, join.outer].map(usize::from));
                    self.relation(join.relation);
                    self.tenant(builder, join.relation.target)?;
                }
            }
            Projection::Numbered(_) | Projection::Extended => return None,
        }
        Some(())
    }

    /// The address of the columns identifies the foreign key and the direction.
    fn relation(&mut self, relation: Relation) {
        self.key
            .extend([relation.columns.as_ptr().addr(), std::ptr::from_ref(relation.target).addr()]);
    }

    /// Follows [`Scope::restrict_to`]: a join with the keys comes before the filter, and a condition
    /// with them after it.
    fn owned_rows(&mut self, scope: &Scope<'_>, rows: &Rows, owners: &Owners) -> Option<()> {
        let Owners { shape, path, keys, is_joined } = owners;
        self.key.extend([path.len(), std::ptr::from_ref(*shape).addr(), usize::from(*is_joined)]);
        path.iter().for_each(|relation| self.relation(*relation));
        let first = path[0];
        let keys = keys.iter().map(Some);
        let (&[column], &[target_column]) = (first.columns, first.target_columns) else {
            return None;
        };
        if !is_joined && path.len() == 1 {
            self.rows(scope, rows)?;
            return self.list(scope, Term::column(target_column), keys);
        }
        let (shape, column) =
            if *is_joined { (*shape, column) } else { (first.target, target_column) };
        self.list(&scope.builder.scope(shape, None), Term::column(column), keys)?;
        self.tenant(scope.builder, shape)?;
        if *is_joined && path.len() > 1 {
            self.tenant(scope.builder, first.target)?;
        }
        self.rows(scope, rows)
    }

    /// Adds the test for whether a column has one of the values. `None` is another operand.
    fn list<'v>(
        &mut self,
        scope: &Scope<'_>,
        term: Term,
        mut values: impl ExactSizeIterator<Item = Option<&'v Bound>>,
    ) -> Option<()> {
        if values.len() > MAX_LIST_LENGTH || matches!(scope.equality(term), Equality::Template(_)) {
            return None;
        }
        self.key.push(values.len());
        self.column(scope, term, false)?;
        self.values.reserve(values.len());
        values.try_for_each(|value| self.argument(scope, term, value?))
    }

    /// Adds a value that is compared with a term, unless it needs more than a placeholder.
    fn argument(&mut self, scope: &Scope<'_>, term: Term, value: &Bound) -> Option<()> {
        match scope.argument(term, value.clone()) {
            Ok(Expr::Value(argument)) if *value != Bound::Null => self.values.push(argument),
            _ => return None,
        }
        Some(())
    }

    fn window(&mut self, scope: &Scope<'_>, select: &Select) -> Option<()> {
        let [mut limit, offset] = window(select);
        if let Some(written) = limit.take_if(|_| !scope.dialect.capabilities().binds_limit) {
            self.key.push(written.try_into().ok()?);
        }
        self.values.extend([limit, offset].into_iter().flatten().map(Value::from));
        Some(())
    }

    fn rows(&mut self, scope: &Scope<'_>, rows: &Rows) -> Option<()> {
        self.key.push(rows.with_deleted.into());
        self.node(scope, &rows.node)?;
        self.own_tenant(scope)
    }

    /// Adds the tenant's part of [`Scope::visible`].
    fn tenant(&mut self, builder: &Builder, shape: &'static Shape) -> Option<()> {
        if shape.tenant().is_none() {
            return Some(());
        }
        self.own_tenant(&builder.scope(shape, None))
    }

    fn own_tenant(&mut self, scope: &Scope<'_>) -> Option<()> {
        if scope.shape.tenant().is_none() {
            return Some(());
        }
        let tenant = scope.builder.tenant(scope.shape).ok()?;
        self.key.push(tenant.is_some().into());
        let Some((column, id)) = tenant else { return Some(()) };
        let term = Term::column(column);
        matches!(scope.equality(term), Equality::Operator).then_some(())?;
        self.argument(scope, term, id)
    }

    fn column(&mut self, scope: &Scope<'_>, term: Term, is_ordered: bool) -> Option<()> {
        self.key.push(term.column);
        let column = &scope.layout.columns[term.column];
        // An enum's order needs more arguments, and JSON has none.
        let is_special = is_ordered && (column.members().is_some() || column.is_json());
        (term.function.is_none() && !is_special).then_some(())
    }

    fn operator(&mut self, operator: BinOper) -> Option<()> {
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

    fn node(&mut self, scope: &Scope<'_>, node: &Node) -> Option<()> {
        match node {
            Node::Absent | Node::Constant(true) => self.key.push(0),
            Node::Compare(term, operator, Right::Value(value)) => {
                self.key.push(1);
                self.operator(*operator)?;
                let is_ordered = !matches!(operator, BinOper::Equal | BinOper::NotEqual);
                self.column(scope, *term, is_ordered)?;
                match (scope.equality(*term), value) {
                    (Equality::Flag, Bound::Integer(flag)) if !is_ordered => {
                        self.key.push(usize::from(*flag != 0));
                    }
                    (Equality::Operator, _) => self.argument(scope, *term, value)?,
                    _ => return None,
                }
            }
            Node::IsNull(term, is_null) => {
                self.key.extend([2, usize::from(*is_null)]);
                self.column(scope, *term, false)?;
            }
            Node::List(operator, nodes) => {
                self.key.extend([3, nodes.len()]);
                self.operator(*operator)?;
                nodes.iter().try_for_each(|node| self.node(scope, node))?;
            }
            Node::In(term, values) => {
                self.key.push(4);
                let values = values.iter().map(|right| match right {
                    Right::Value(value) => Some(value),
                    _ => None,
                });
                self.list(scope, *term, values)?;
            }
            Node::Has(relation, rows) => {
                self.key.extend([5, std::ptr::from_ref(rows.shape).addr()]);
                self.relation(*relation);
                self.rows(&scope.builder.scope(rows.shape, None), rows)?;
            }
            Node::Not(node) => {
                self.key.push(6);
                self.node(scope, node)?;
            }
            Node::Constant(false) => self.key.push(7),
            _ => return None,
        }
        (self.key.len() <= MAX_KEY_LENGTH).then_some(())
    }
}
