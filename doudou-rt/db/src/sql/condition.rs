//! Builds expressions and conditions.

use std::time::SystemTime;

use chrono::{DateTime, Utc};
use doudou_ddl::model::{Column, ColumnType};
use sea_query::{BinOper, DynIden, Expr, ExprTrait as _, Func, Query, Token, Tokenizer, Value};

use super::decimal;
use super::dialect::Dialect;
use super::encode::Purpose;
use super::tree::{Change, Function, Node, Pattern, Right, Rows, Term};
use crate::error::{Error, Result};
use crate::table::Shape;
use crate::value::Bound;

/// A table within a statement.
pub(super) struct Scope<'a> {
    pub(super) dialect: &'a Dialect,
    pub(super) shape: &'static Shape,
    /// Qualifies the columns if the statement has several tables.
    pub(super) qualifier: Option<DynIden>,
}

impl Dialect {
    pub(super) fn scope(&self, shape: &'static Shape, qualifier: Option<DynIden>) -> Scope<'_> {
        Scope { dialect: self, shape, qualifier }
    }

    /// Encodes the arguments of handwritten SQL. SQLite would take missing ones for `NULL`.
    pub(super) fn arguments(&self, sql: &str, arguments: &[Bound]) -> Result<Vec<Value>> {
        let tokens = Tokenizer::new(sql).iter();
        let expected = tokens.filter(|token| matches!(token, Token::Punctuation("?"))).count();
        if expected != arguments.len() {
            let given = arguments.len();
            return Err(Error::Unsupported(format!(
                "`{sql}` has {expected} `?`, but the number of arguments is {given}"
            )));
        }
        arguments.iter().map(|value| self.encode(value, None, Purpose::Store)).collect()
    }
}

fn call(function: &'static str, argument: Expr) -> Expr {
    Func::cust(function).arg(argument).into()
}

/// Joins expressions in a balanced tree: SQLite limits the depth, and so does the stack.
fn balanced(operator: BinOper, mut parts: Vec<Expr>) -> Expr {
    if parts.len() > 8 {
        let right = parts.split_off(parts.len() / 2);
        return balanced(operator, parts).binary(operator, balanced(operator, right));
    }
    let joined = parts.into_iter().reduce(|left, right| left.binary(operator, right));
    joined.unwrap_or(Expr::Constant(false.into()))
}

impl Scope<'_> {
    fn definition(&self, column: usize) -> &'static Column {
        &self.shape.columns()[column]
    }

    /// Returns the column whose type a term has, if any.
    fn typed(&self, term: Term) -> Option<&'static Column> {
        term.function.is_none().then(|| self.definition(term.column))
    }

    pub(super) fn column(&self, column: usize) -> Expr {
        let name = self.definition(column).name.as_str();
        match &self.qualifier {
            Some(table) => Expr::col((table.clone(), name)),
            None => Expr::col(name),
        }
    }

    pub(super) fn columns(&self) -> impl Iterator<Item = Expr> {
        (0..self.shape.columns().len()).map(|column| self.column(column))
    }

    /// Returns the scale of a decimal column that is stored as text.
    fn text_decimal(&self, column: usize) -> Option<u8> {
        match self.definition(column).ty {
            ColumnType::Decimal { scale, .. } if self.dialect.is_sqlite() => Some(scale),
            _ => None,
        }
    }

    /// Converts decimal text to an integer count of its smallest unit, for exact arithmetic.
    fn units(text: Expr) -> Expr {
        Self::exact(Expr::cust_with_expr("(replace(?, '.', '') + 0)", text))
    }

    /// Makes the statement fail if integer arithmetic has overflowed into a float.
    fn exact(number: Expr) -> Expr {
        // `abs` of the smallest integer raises "integer overflow".
        let sql = "iif(typeof(?) = 'real', abs(-9223372036854775807 - 1), ?)";
        Expr::cust_with_exprs(sql, [number.clone(), number])
    }

    /// Reverses [`Self::units`].
    fn decimal_text(units: Expr, scale: u8) -> Expr {
        let digits = format!("printf('%0{}d', abs(?))", scale + 1);
        let sql = match scale {
            0 => "CAST(? AS TEXT)".to_owned(),
            _ => format!(
                "(substr('-', 1, ? < 0) || substr({digits}, -{scale}, -99) || '.' || substr({digits}, -{scale}))"
            ),
        };
        Expr::cust_with_exprs(sql, [units.clone(), units.clone(), units])
    }

    /// Makes decimal text compare by value.
    fn collated(&self, column: usize, expr: Expr) -> Expr {
        match self.text_decimal(column) {
            Some(_) => Expr::cust_with_expr("? COLLATE decimal", expr),
            None => expr,
        }
    }

    pub(super) fn term(&self, term: Term) -> Expr {
        let column = self.column(term.column);
        let Some(function) = term.function else { return column };
        match function {
            Function::Lower => call("lower", column),
            Function::Upper => call("upper", column),
            Function::Length if self.dialect.is_sqlite() => call("length", column),
            Function::Length => call("char_length", column),
            Function::Date => call("date", column),
            Function::Count => Expr::cust("count(*)"),
            Function::CountDistinct => Func::count_distinct(column).into(),
            Function::Min => call("min", self.collated(term.column, column)),
            Function::Max => call("max", self.collated(term.column, column)),
            // MySQL would round the average of exact numbers to four more digits.
            Function::Average => Expr::cust_with_expr("avg(? + 0e0)", column),
            Function::Sum => {
                let sum = |values| Expr::cust_with_expr("coalesce(sum(?), 0)", values);
                match self.text_decimal(term.column) {
                    Some(scale) => Self::decimal_text(sum(Self::units(column)), scale),
                    None => sum(column),
                }
            }
        }
    }

    /// Returns a term for sorting and for `<` and `>`. Enums are in declaration order.
    pub(super) fn ordered(&self, term: Term) -> Expr {
        match self.typed(term).map(|column| &column.ty) {
            Some(ColumnType::Enum(members)) if self.dialect.is_sqlite() => {
                let arms: String =
                    (1..=members.len()).map(|n| format!(" WHEN ? THEN {n}")).collect();
                let values = [self.term(term)].into_iter().chain(members.iter().map(Expr::val));
                Expr::cust_with_exprs(format!("CASE ?{arms} END"), values)
            }
            _ => self.collated(term.column, self.term(term)),
        }
    }

    fn value(&self, value: &Bound, column: Option<&Column>, purpose: Purpose) -> Result<Expr> {
        Ok(match (self.dialect.encode(value, column, purpose)?, column.map(|column| &column.ty)) {
            // With a text operand, MySQL would compute in floating point.
            (Value::String(Some(text)), Some(ColumnType::Decimal { .. }))
                if !self.dialect.is_sqlite() =>
            {
                let scale = Ord::min(decimal::scale(&text), 30);
                Expr::cust_with_values(format!("CAST(? AS DECIMAL(65, {scale}))"), [text])
            }
            (value, _) => Expr::Value(value),
        })
    }

    /// Returns the database's current time. SQLite shares the clock of this process.
    fn now(&self, column: Option<&Column>, purpose: Purpose) -> Result<Expr> {
        if self.dialect.is_sqlite() {
            return self.value(&DateTime::<Utc>::from(SystemTime::now()).into(), column, purpose);
        }
        let digits = match (purpose, column.map(|column| &column.ty)) {
            (
                Purpose::Store,
                Some(ColumnType::DateTime(digits) | ColumnType::Timestamp(digits)),
            ) => *digits,
            _ => 6,
        };
        Ok(call("now", Expr::Constant(digits.into())))
    }

    fn right(&self, left: Term, right: &Right) -> Result<Expr> {
        match right {
            Right::Value(value) => self.value(value, self.typed(left), Purpose::Compare),
            Right::Term(term) => Ok(self.term(*term)),
            Right::Now => self.now(self.typed(left), Purpose::Compare),
        }
    }

    /// Returns a term in a form that can be compared with one of another column.
    fn comparable(&self, term: Term) -> Expr {
        match (self.typed(term).map(|column| &column.ty), self.dialect.is_sqlite()) {
            (Some(ColumnType::DateTime(digits) | ColumnType::Timestamp(digits)), true) => {
                let padding = if *digits == 0 { ".000000" } else { "00000" };
                let sql = format!("substr(rtrim(?, 'Z') || '{padding}', 1, 26)");
                Expr::cust_with_expr(sql, self.term(term))
            }
            (Some(ColumnType::Enum(_)), false) => Expr::cust_with_expr("? + 0", self.term(term)),
            _ => self.ordered(term),
        }
    }

    fn compare(&self, left: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        let is_equality = matches!(operator, BinOper::Equal | BinOper::NotEqual);
        let members = |term| match &self.typed(term)?.ty {
            ColumnType::Enum(members) => Some(members),
            _ => None,
        };
        let (left, right) = match (right, members(left)) {
            (Right::Term(right), own) if own == members(*right) => {
                (self.comparable(left), self.comparable(*right))
            }
            (Right::Value(Bound::Text(text)), Some(members)) if !is_equality => {
                let position = (1_i64..).zip(members).find(|(_, member)| *member == text);
                (self.comparable(left), Expr::val(position.map_or(0, |(position, _)| position)))
            }
            (_, None) if !is_equality => (self.ordered(left), self.right(left, right)?),
            _ => (self.term(left), self.right(left, right)?),
        };
        Ok(left.binary(operator, right))
    }

    fn matches(&self, term: Term, pattern: Pattern, text: &str) -> Expr {
        // `!` escapes, since the meaning of a backslash depends on MySQL's `sql_mode`.
        let escaped = || text.replace('!', "!!").replace('%', "!%").replace('_', "!_");
        let (like, like_any_case) = ("? LIKE ? ESCAPE '!'", "lower(?) LIKE lower(?) ESCAPE '!'");
        // SQLite's `LIKE` ends both texts at their first NUL.
        let (sql, text) = match (pattern, self.dialect.is_sqlite()) {
            (Pattern::Like, _) => (like, like_pattern(text)),
            _ if text.is_empty() => (like, "%".to_owned()),
            (Pattern::Contains, false) => (like_any_case, format!("%{}%", escaped())),
            (Pattern::EndsWith, false) => (like_any_case, format!("%{}", escaped())),
            (Pattern::StartsWith, false) => (like, escaped() + "%"),
            (Pattern::Contains, true) => ("instr(lower(?), lower(?)) > 0", text.to_owned()),
            (Pattern::StartsWith, true) => ("instr(lower(?), lower(?)) = 1", text.to_owned()),
            (Pattern::EndsWith, true) => {
                let sql =
                    "substr(CAST('-' || lower(?) AS BLOB), max(2, octet_length(?) + 2 - ?)) = ?";
                let suffix = text.to_ascii_lowercase().into_bytes();
                let length = Expr::val(suffix.len() as u64);
                return Expr::cust_with_exprs(
                    sql,
                    [self.term(term), self.term(term), length, suffix.into()],
                );
            }
        };
        Expr::cust_with_exprs(sql, [self.term(term), text.into()])
    }

    fn node(&self, node: &Node) -> Result<Expr> {
        Ok(match node {
            Node::Absent => Expr::Constant(true.into()),
            Node::Constant(value) => Expr::Constant((*value).into()),
            Node::Compare(left, operator, right) => self.compare(*left, *operator, right)?,
            Node::In(_, values) if values.is_empty() => Expr::Constant(false.into()),
            Node::In(term, values) => {
                let values = values.iter().map(|value| self.right(*term, value));
                self.term(*term).is_in(values.collect::<Result<Vec<_>>>()?)
            }
            Node::IsNull(term, true) => self.term(*term).is_null(),
            Node::IsNull(term, false) => self.term(*term).is_not_null(),
            Node::Matches(term, pattern, text) => self.matches(*term, *pattern, text),
            Node::Raw(sql, values) => {
                Expr::cust_with_values(format!("({sql})"), self.dialect.arguments(sql, values)?)
            }
            Node::Has(relation, rows) => {
                let table = self.dialect.table(rows.shape);
                let target = self.dialect.scope(rows.shape, Some(table.clone()));
                let key = target.column(relation.target_column);
                let mut keys = Query::select();
                keys.expr_as(key.clone(), "k").from(table).and_where(key.is_not_null());
                keys.and_where_option(target.filter(rows)?);
                if std::ptr::eq(rows.shape, self.shape) {
                    // MySQL cannot change a table that a subquery reads, unless it is materialized.
                    keys = Query::select()
                        .column("k")
                        .from_subquery(keys.distinct().take(), "t")
                        .take();
                }
                // The null tests make `not()` match the rows without a reference.
                let column = self.column(relation.column);
                column.clone().is_not_null().and(column.in_subquery(keys))
            }
            Node::Not(node) => self.node(node)?.not(),
            Node::List(operator, nodes) => balanced(
                *operator,
                nodes.iter().map(|node| self.node(node)).collect::<Result<_>>()?,
            ),
        })
    }

    /// Returns the condition that excludes soft-deleted rows, if the table can have any.
    pub(super) fn not_deleted(&self) -> Option<Expr> {
        let column = self.shape.deleted?;
        Some(match self.definition(column).nullable {
            true => self.column(column).is_null(),
            false => self.column(column).eq(Expr::Constant(0.into())),
        })
    }

    /// Returns the `WHERE` condition; `None` matches all rows.
    pub(super) fn filter(&self, rows: &Rows) -> Result<Option<Expr>> {
        let own = match &rows.node {
            Node::Absent | Node::Constant(true) => None,
            node => Some(self.node(node)?),
        };
        Ok(own
            .into_iter()
            .chain(self.not_deleted().filter(|_| !rows.with_deleted))
            .reduce(Expr::and))
    }

    /// Returns the new value of a column.
    pub(super) fn change(&self, column: usize, change: &Change) -> Result<Expr> {
        let definition = Some(self.definition(column));
        match change {
            Change::To(value) => {
                self.dialect.encode(value, definition, Purpose::Store).map(Expr::Value)
            }
            Change::Now => self.now(definition, Purpose::Store),
            Change::By(step) => {
                let (operator, value) = &**step;
                let (old, amount) =
                    (self.column(column), self.value(value, definition, Purpose::Store)?);
                let is_single =
                    matches!(self.definition(column).ty, ColumnType::Float { double: false, .. });
                Ok(match self.text_decimal(column) {
                    Some(scale) => {
                        let units = Self::units(old).binary(*operator, Self::units(amount));
                        Self::decimal_text(Self::exact(units), scale)
                    }
                    // SQLite has only doubles. Veltkamp's splitting rounds one to an `f32`.
                    None if is_single && self.dialect.is_sqlite() => Expr::cust_with_exprs(
                        "(?) * 536870913.0 - ((?) * 536870913.0 - (?))",
                        vec![old.binary(*operator, amount); 3],
                    ),
                    None => old.binary(*operator, amount),
                })
            }
        }
    }
}

/// Rewrites a pattern that escapes with a backslash to one that escapes with `!`.
fn like_pattern(pattern: &str) -> String {
    let mut rewritten = String::with_capacity(pattern.len());
    let mut letters = pattern.chars();
    while let Some(first) = letters.next() {
        let letter = if first == '\\' { letters.next().unwrap_or(first) } else { first };
        if letter == '!' || first == '\\' && matches!(letter, '%' | '_') {
            rewritten.push('!');
        }
        rewritten.push(letter);
    }
    rewritten
}
