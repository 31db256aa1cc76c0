//! Builds conditions.

use sea_query::BinOper::{
    self, Equal, GreaterThan, GreaterThanOrEqual, NotEqual, SmallerThanOrEqual,
};
use sea_query::{CaseStatement, Expr, ExprTrait as _};

use super::coerce::{Purpose, coerce};
use super::dialect::Equality;
use super::scope::{Scope, invalid};
use super::tree::{Elements, Node, Pattern, Right, Rows, Term};
use crate::error::{Error, Result};
use crate::table::{Live, Type};
use crate::value::Bound;

/// Joins expressions in a balanced tree: databases limit the depth, and so does the stack.
pub(super) fn balanced(operator: BinOper, mut parts: Vec<Expr>) -> Expr {
    if parts.len() > 8 {
        let right = parts.split_off(parts.len() / 2);
        return balanced(operator, parts).binary(operator, balanced(operator, right));
    }
    let joined = parts.into_iter().reduce(|left, right| left.binary(operator, right));
    joined.unwrap_or(Expr::Constant(false.into()))
}

/// Joins two optional conditions with `AND`.
pub(super) fn both(left: Option<Expr>, right: Option<Expr>) -> Option<Expr> {
    match (left, right) {
        (Some(left), Some(right)) => Some(left.and(right)),
        (left, right) => left.or(right),
    }
}

impl Scope<'_> {
    fn right(&self, left: Term, right: &Right) -> Result<Expr> {
        match right {
            Right::Value(value) => self.argument(left, value.clone()),
            Right::Term(term) => self.term(*term),
            // As a text, it would be an error under `NO_ZERO_DATE`.
            Right::ZeroDate if self.builder.can.has_zero_dates => Ok(Expr::Constant(0.into())),
            Right::ZeroDate => Err(invalid(None, "this database has no zero dates")),
            Right::Query(_) | Right::Formula(_) => unreachable!("`compare` handles these"),
            Right::Now => (self.dialect.now(self.compared(left), Purpose::Compare))
                .map_err(|reason| invalid(None, &reason)),
        }
    }

    /// Whether a value equals no integer of 64 bits, and would mislead the index of an integer column.
    fn is_no_integer(&self, left: Term, right: &Right) -> bool {
        let ty = self.compared(left);
        let (Right::Value(value), Some(Type::Integer { .. })) = (right, ty) else { return false };
        if ty == Some(&Type::YEAR) || !self.builder.can.rounds_in_lookups {
            return false;
        }
        match coerce(value.clone(), ty, Purpose::Compare) {
            Ok(Bound::Integer(number)) => !(i64::MIN.into()..=u64::MAX.into()).contains(&number),
            Ok(Bound::Decimal(_)) => true,
            _ => false,
        }
    }

    /// Returns the right side of `=` or `<>`.
    ///
    /// Where an index would find the nearest integer for a fraction, a number beyond all integers
    /// takes the fraction's place.
    fn right_of_equality(&self, left: Term, right: &Right) -> Result<Expr> {
        if self.is_no_integer(left, right) {
            return self.argument(left, Bound::Integer(i128::MAX));
        }
        self.right(left, right)
    }

    pub(super) fn equality(&self, term: Term) -> Equality {
        match term.function {
            None => self.layout.forms[term.column].equality,
            Some(_) => Equality::Operator,
        }
    }

    /// Returns the members of the enum, if a term is a plain column that holds one.
    pub(super) fn members(&self, term: Term) -> Option<Vec<&str>> {
        match term.function {
            None => self.layout.columns[term.column].members(),
            Some(_) => None,
        }
    }

    pub(super) fn compare(&self, left: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        if let Right::Query(select) = right {
            return self.compare_query(left, operator, select);
        }
        if let Right::Formula(formula) = right {
            let (scope, term) = self.appending(formula)?;
            return scope.compare(left, operator, &Right::Term(term));
        }
        match operator {
            Equal | NotEqual => self.compare_equality(left, operator, right),
            _ => self.compare_order(left, operator, right),
        }
    }

    /// Implements [`Self::compare`] for `=` and `<>`.
    fn compare_equality(&self, left: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        let equal = match (self.equality(left), right) {
            // An index serves a raw test only if that stands alone.
            (_, Right::Value(Bound::Integer(flag))) if self.is_computed_test(left) => {
                let test = self.column(left.column);
                if *flag == 0 { test.not() } else { test }
            }
            (Equality::Flag, Right::Value(Bound::Integer(flag))) => {
                let matches_false = if operator == Equal { *flag == 0 } else { *flag != 0 };
                let operator = if matches_false { Equal } else { NotEqual };
                return Ok(self.column(left.column).binary(operator, Expr::Constant(0.into())));
            }
            (Equality::AnyOf(spellings), Right::Value(value)) => {
                self.column(left.column).is_in(spellings(value))
            }
            (Equality::Template(template), _) => {
                Expr::cust_with_exprs(template, [self.term(left)?, self.right(left, right)?])
            }
            (_, Right::Term(right)) if self.members(left).is_none() => {
                return Ok(self.comparable(left)?.binary(operator, self.comparable(*right)?));
            }
            _ => {
                return Ok(self.term(left)?.binary(operator, self.right_of_equality(left, right)?));
            }
        };
        Ok(if operator == Equal { equal } else { equal.not() })
    }

    /// Whether a term is a formula whose result is a `bool`.
    fn is_computed_test(&self, term: Term) -> bool {
        term.column >= self.shape.columns().len()
            && self.layout.columns[term.column].ty == Type::Bool
    }

    /// Implements [`Self::compare`] for `<`, `<=`, `>` and `>=`.
    fn compare_order(&self, left: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        self.check_order(left)?;
        Ok(match (right, self.members(left)) {
            (Right::Term(right), members) if members == self.members(*right) => {
                self.comparable(left)?.binary(operator, self.comparable(*right)?)
            }
            (Right::Value(Bound::Text(text)), Some(members)) => {
                self.compare_with_member(left, operator, text, &members)?
            }
            (_, Some(_)) => self.term(left)?.binary(operator, self.right(left, right)?),
            (_, None) => self.ordered(left)?.binary(operator, self.right(left, right)?),
        })
    }

    /// Compares an enum with the member `text`, by the order of its `members`.
    ///
    /// The test is a list of members, which can use an index. Their positions cannot.
    fn compare_with_member(
        &self,
        left: Term,
        operator: BinOper,
        text: &str,
        members: &[&str],
    ) -> Result<Expr> {
        // The comparison divides the members into a lower and an upper part.
        let lower_count = match members.iter().position(|member| *member == text) {
            Some(at) if matches!(operator, GreaterThan | SmallerThanOrEqual) => at + 1,
            Some(at) => at,
            None => 0,
        };
        let lower =
            members[..lower_count].iter().map(|member| self.argument(left, (*member).into()));
        let lower = lower.collect::<Result<Vec<_>>>()?;

        let view = self.term(left)?;
        let matches_upper = matches!(operator, GreaterThan | GreaterThanOrEqual);
        if lower.is_empty() {
            // Unlike a constant, these are `NULL` for `NULL`.
            return Ok(if matches_upper { view.clone().eq(view) } else { view.clone().ne(view) });
        }
        Ok(if matches_upper { view.is_not_in(lower) } else { view.is_in(lower) })
    }

    /// Returns a term in a form that can be compared with one of another column.
    pub(super) fn comparable(&self, term: Term) -> Result<Expr> {
        let value = self.ordered(term)?;
        Ok(match self.compared(term) {
            Some(ty) => self.dialect.comparable(value, ty),
            None => value,
        })
    }

    fn is_in(&self, term: Term, values: &[Right]) -> Result<Expr> {
        let has_columns = values.iter().any(|value| !matches!(value, Right::Value(_) | Right::Now));
        if values.is_empty() || has_columns || matches!(self.equality(term), Equality::Template(_))
        {
            let equal = values.iter().map(|value| self.compare(term, Equal, value));
            return Ok(balanced(BinOper::Or, equal.collect::<Result<_>>()?));
        }

        // One odd number in the list could make the server scan the table.
        let possible = values.iter().filter(|value| !self.is_no_integer(term, value));
        let possible = possible.map(|value| self.right(term, value)).collect::<Result<Vec<_>>>()?;
        if possible.is_empty() {
            return self.compare(term, Equal, &values[0]);
        }
        Ok(self.term(term)?.is_in(possible))
    }

    /// Returns the value for the first condition that a row meets, or else `other`.
    pub(super) fn cases<'n>(
        &self,
        cases: impl Iterator<Item = (&'n Node, Result<Expr>)>,
        other: Option<Expr>,
    ) -> Result<Expr> {
        let mut statement = CaseStatement::new();
        for (node, value) in cases {
            statement = statement.case(self.node(node)?, value?);
        }
        if let Some(other) = other {
            statement = statement.finally(other);
        }
        Ok(statement.into())
    }

    /// Returns the view of a column whose field is a JSON document or a list.
    fn document(&self, at: usize) -> Result<Expr> {
        let column = &self.layout.columns[at];
        if !column.is_json() {
            let name = &column.name;
            return Err(Error::Unsupported(format!("`{name}` holds neither JSON nor a list")));
        }
        Ok(self.view(at))
    }

    /// Returns the text of a value that was serialized as JSON.
    fn json<'v>(&self, column: usize, value: &'v Bound) -> Result<&'v str> {
        let failed = |reason| Err(invalid(Some(&self.layout.columns[column]), reason));
        match value {
            Bound::Text(text) => Ok(text),
            Bound::Invalid(reason) => failed(reason),
            _ => failed("it is not JSON"),
        }
    }

    fn includes(&self, column: usize, needs_all: bool, elements: &[Bound]) -> Result<Expr> {
        let list = self.document(column)?;
        let texts = elements.iter().map(|element| self.json(column, element).map(str::to_owned));
        let texts = texts.collect::<Result<Vec<_>>>()?;
        // Some databases would also find the parts of these.
        if texts.iter().any(|text| text.starts_with(['[', '{']) || text == "null") {
            let message = "a list cannot be searched for an array, an object or `null`";
            return Err(Error::Unsupported(message.into()));
        }
        if texts.is_empty() {
            return Ok(Expr::Constant(needs_all.into()));
        }
        Ok(self.dialect.includes(list, &self.layout.forms[column], &Elements { texts, needs_all }))
    }

    /// Returns a term without the view of its column, for tests that need no conversion.
    fn bare(&self, term: Term) -> Result<Expr> {
        if term.function.is_none() { Ok(self.column(term.column)) } else { self.term(term) }
    }

    pub(super) fn node(&self, node: &Node) -> Result<Expr> {
        Ok(match node {
            Node::Absent => Expr::Constant(true.into()),
            Node::Constant(value) => Expr::Constant((*value).into()),
            Node::Compare(left, operator, right) => self.compare(*left, *operator, right)?,
            Node::In(term, values) => self.is_in(*term, values)?,
            Node::InQuery(term, select) => self.in_query(*term, select)?,
            Node::IsNull(term, true) => self.bare(*term)?.is_null(),
            Node::IsNull(term, false) => self.bare(*term)?.is_not_null(),
            Node::Matches(term, pattern, text) => {
                self.dialect.matches(self.bare(*term)?, *pattern, text)
            }
            Node::Includes { column, needs_all, elements } => {
                self.includes(*column, *needs_all, elements)?
            }
            Node::Member(column, path, value) => {
                let value = value.as_ref().map(|value| self.json(*column, value)).transpose()?;
                self.dialect.member(self.document(*column)?, path, value)
            }
            Node::Search(search) => self.search(search)?.condition,
            Node::Declared(sql) => self.declared(sql),
            Node::Indexed(part) => self.indexed(part)?,
            Node::Raw(sql, values) => self.raw_sql(sql, values)?,
            Node::With(formula, node) => {
                self.computing(std::slice::from_ref(formula))?.node(node)?
            }
            Node::Has(relation, rows) => self.has(*relation, rows)?,
            Node::Not(node) => match &**node {
                Node::Has(relation, rows) => self.lacks(*relation, rows)?,
                node => self.node(node)?.not(),
            },
            Node::List(operator, nodes) => balanced(
                *operator,
                nodes.iter().map(|node| self.node(node)).collect::<Result<_>>()?,
            ),
        })
    }

    /// Returns the condition that excludes soft-deleted rows, if the table can have any.
    pub(super) fn not_deleted(&self) -> Option<Expr> {
        let (column, live) = self.shape.live()?;
        let form = &self.layout.forms[column];
        let equals = |number: u32| {
            let value = match self.shape.marker_number(column, number) {
                Bound::Text(text) => text.into(),
                _ if form.stored == Type::Bool => (number == 1).into(),
                _ => number.into(),
            };
            let marker = if form.is_foreign { self.view(column) } else { self.column(column) };
            marker.eq(Expr::Constant(value))
        };
        Some(match live {
            Live::Null => self.column(column).is_null(),
            Live::NullOrZero => self.column(column).is_null().or(equals(0)),
            Live::Number(number) => equals(number),
        })
    }

    /// Returns the `WHERE` condition; `None` matches all rows.
    pub(super) fn filter(&self, rows: &Rows) -> Result<Option<Expr>> {
        let condition = match &rows.node {
            Node::Absent | Node::Constant(true) => None,
            node => Some(self.node(node)?),
        };
        Ok(both(condition, self.visible(rows.with_deleted)?))
    }
}

impl Elements {
    /// Returns a JSON array of all elements.
    pub(crate) fn as_array(&self) -> String {
        format!("[{}]", self.texts.join(","))
    }

    /// Returns the condition, given a test for whether the list has all elements of a JSON array.
    pub(crate) fn by_containment(&self, contains: impl Fn(String) -> Expr) -> Expr {
        if self.needs_all {
            return contains(self.as_array());
        }
        balanced(BinOper::Or, self.texts.iter().map(|text| contains(format!("[{text}]"))).collect())
    }
}

/// Returns the SQL/JSON path to a member: `$."a"."b"`.
pub(crate) fn json_path(keys: &[String]) -> String {
    keys.iter().fold("$".to_owned(), |path, key| format!("{path}.{}", serde_json::json!(key)))
}

/// Returns the pattern for [`like`] that finds a text.
pub(crate) fn wildcards(pattern: Pattern, text: &str) -> String {
    let escaped = || text.replace('\\', "\\\\").replace('%', "\\%").replace('_', "\\_");
    match pattern {
        Pattern::Like => text.to_owned(),
        Pattern::Contains => format!("%{}%", escaped()),
        Pattern::StartsWith => format!("{}%", escaped()),
        Pattern::EndsWith => format!("%{}", escaped()),
    }
}

/// Fills a test such as `? LIKE ?` with a value, and with a pattern in which a backslash escapes.
pub(crate) fn like(test: &str, value: Expr, pattern: &str) -> Expr {
    // `!` escapes instead, since the meaning of a backslash can depend on the server's settings.
    let mut rewritten = String::with_capacity(pattern.len());
    let mut letters = pattern.chars();
    while let Some(first) = letters.next() {
        let is_escaped = first == '\\';
        // A backslash at the end stands for itself.
        let letter = if is_escaped { letters.next().unwrap_or(first) } else { first };
        if letter == '!' || is_escaped && matches!(letter, '%' | '_') {
            rewritten.push('!');
        }
        rewritten.push(letter);
    }
    Expr::cust_with_exprs(format!("{test} ESCAPE '!'"), [value, rewritten.into()])
}
