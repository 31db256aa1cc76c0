//! Values that the database computes from a row.
//!
//! A scope appends each formula to its table as a further column, with a type and a form. So the
//! code that compares, sorts, groups and aggregates columns serves formulas too.

use std::sync::Arc;

use doudou_text::notation::{list, optional};
use sea_query::{BinOper, Expr};

use super::dialect::{Form, fill};
use super::scope::Scope;
use super::tokens::{self, Kind};
use super::tree::{Function, Term};
use crate::error::{Error, Result};
use crate::table::{Column, Type};
use crate::value::{Bound, Field, FieldType};

/// A computed value without its Rust type.
#[derive(Debug, Clone)]
pub struct Formula {
    pub(crate) source: Arc<Computation>,
    pub(crate) field: &'static FieldType,
    pub(crate) is_nullable: bool,
}

/// The way in which the value of a [`Formula`] is computed.
#[derive(Debug, PartialEq)]
pub(crate) enum Computation {
    Term(Term),
    Value(Bound),
    /// An integer as another type of number.
    Converted(Formula),
    Arithmetic(Formula, BinOper, Formula),
    /// Raw SQL, with a `?` for each input.
    Sql(Box<str>, Vec<Input>),
    Relevance(super::Search),
}

/// The meaning of a `?` in a raw SQL expression.
#[derive(Debug, PartialEq)]
pub enum Input {
    Value(Bound),
    Column(usize),
}

impl Input {
    fn column(&self) -> Option<usize> {
        if let Self::Column(column) = self { Some(*column) } else { None }
    }

    fn value(&self) -> Option<&Bound> {
        if let Self::Value(value) = self { Some(value) } else { None }
    }
}

/// Whether the inputs of a formula include the columns that its raw SQL may name in its text.
#[derive(Clone, Copy)]
pub(super) enum NamedColumns {
    Ignored,
    Included,
}

/// Returns the name of a function in [an outline](Formula::outline).
fn function_name(function: Function) -> &'static str {
    match function {
        Function::Lower => "Lower",
        Function::Upper => "Upper",
        Function::Length => "Length",
        Function::Date => "Date",
        Function::Week => "Week",
        Function::Month => "Month",
        Function::Year => "Year",
        Function::Count => "Count",
        Function::CountDistinct => "CountDistinct",
        Function::Min => "Min",
        Function::Max => "Max",
        Function::Sum => "Sum",
        Function::Average => "Average",
        Function::Raw => "Raw",
    }
}

impl PartialEq for Formula {
    fn eq(&self, other: &Self) -> bool {
        self.source == other.source && self.field.kind == other.field.kind
    }
}

impl Formula {
    pub(crate) fn new<V: Field>(source: Computation) -> Self {
        Self {
            source: Arc::new(source),
            field: &const { FieldType::of::<V>() },
            is_nullable: V::NULLABLE,
        }
    }

    /// Describes the formula without its values. Cursors have a hash of this text, so it must never
    /// change.
    pub(crate) fn outline(&self) -> String {
        match &*self.source {
            Computation::Term(Term { column, function }) => {
                let function = optional(function.map(function_name));
                format!("Term {{ column: {column}, function: {function} }}")
            }
            Computation::Value(_) => "?".to_owned(),
            Computation::Converted(inner) => inner.outline(),
            Computation::Arithmetic(left, operator, right) => {
                let operator = match operator {
                    BinOper::Add => "Add",
                    BinOper::Sub => "Sub",
                    BinOper::Mul => "Mul",
                    BinOper::Div => "Div",
                    _ => unreachable!("a formula has no other operator"),
                };
                format!("({} {operator} {})", left.outline(), right.outline())
            }
            Computation::Sql(sql, inputs) => {
                format!("{sql} {}", list(inputs.iter().map(|input| optional(input.column()))))
            }
            Computation::Relevance(_) => "relevance".to_owned(),
        }
    }

    /// Returns the values that the program gave it.
    pub(crate) fn values(&self) -> Vec<&Bound> {
        match &*self.source {
            Computation::Term(_) | Computation::Relevance(_) => Vec::new(),
            Computation::Value(value) => vec![value],
            Computation::Converted(inner) => inner.values(),
            Computation::Arithmetic(left, _, right) => [left.values(), right.values()].concat(),
            Computation::Sql(_, inputs) => inputs.iter().filter_map(Input::value).collect(),
        }
    }
}

/// Returns the name under which a subquery returns the formula at a position.
pub(super) fn formula_name(at: usize) -> String {
    format!("doudou_computed{at}")
}

impl Scope<'_> {
    /// Returns this table with the formulas as its further columns, in place of any others.
    pub(super) fn computing(&self, formulas: &[Formula]) -> Result<Self> {
        let mut scope = self.builder.scope(self.shape, self.qualifier.clone());
        for formula in formulas {
            (scope, _) = scope.appending(formula)?;
        }
        Ok(scope)
    }

    /// Returns this scope with one more column, and the term for that.
    pub(super) fn appending(&self, formula: &Formula) -> Result<(Self, Term)> {
        let (value, column, form) = self.compute(formula)?;
        let mut scope = self.clone();
        let layout = Arc::make_mut(&mut scope.layout);
        layout.columns.push(column);
        layout.forms.push(form);
        scope.computed.push(fill("(?)", value));
        Ok((scope, Term::column(self.layout.columns.len())))
    }

    /// Returns the SQL of a formula, and describes it as a column.
    fn compute(&self, formula: &Formula) -> Result<(Expr, Column, Form)> {
        let mut value = match &*formula.source {
            Computation::Sql(sql, inputs) => self.raw_value(sql, inputs)?,
            Computation::Term(term) => self.term(*term)?,
            Computation::Relevance(search) => self.search(search)?.relevance,
            Computation::Value(_) | Computation::Converted(_) | Computation::Arithmetic(..) => {
                return self.arithmetic(formula);
            }
        };
        let column = Column {
            is_raw_sql: matches!(*formula.source, Computation::Sql(..)),
            ..Column::computed(*formula.field, Type::of(formula.field.kind))
        };
        // A cursor has the float that was read, and must find the same value again.
        if column.ty == Type::DOUBLE {
            value = self.dialect.widen(value, &column.ty);
        }
        let form = self.dialect.form("", &column);
        Ok((value, column, form))
    }

    /// Returns a formula as the new value of a column.
    pub(super) fn assigned(&self, formula: &Formula, column: usize) -> Result<Expr> {
        match &*formula.source {
            Computation::Sql(sql, inputs) => Ok(self
                .dialect
                .fit(self.raw_value(sql, inputs)?, &self.layout.forms[column].stored)),
            _ => self.arithmetic_for(formula, column),
        }
    }

    /// Returns the placeholders of raw SQL.
    fn marks<'s>(&self, sql: &'s str) -> Vec<tokens::Token<'s>> {
        let all = tokens::with_comments(sql, self.dialect.syntax());
        all.filter(|token| token.kind == Kind::Mark).collect()
    }

    /// Returns raw SQL as an expression. Columns are written as names, and values are bound.
    fn raw_value(&self, sql: &str, inputs: &[Input]) -> Result<Expr> {
        let marks = self.marks(sql);
        if marks.len() != inputs.len() {
            return Err(tokens::wrong_count(sql, marks.len(), inputs.len()));
        }

        let mut column_offsets = Vec::new();
        for (mark, input) in marks.iter().zip(inputs) {
            if matches!(input, Input::Column(_)) {
                column_offsets.push(mark.start);
            }
        }
        let sql = &self.unshadowed(sql, &column_offsets)?;
        // An added alias may have moved the placeholders.
        let marks = self.marks(sql);

        let table = self.dialect.quote(&self.builder.table(self.shape));
        let mut text = String::new();
        let mut values = Vec::new();
        let mut copied = 0;
        for (mark, input) in marks.iter().zip(inputs) {
            if mark.text != "?" {
                let message = format!("`{sql:.200}` needs a plain `?` for each of its inputs");
                return Err(Error::Unsupported(message));
            }
            match input {
                Input::Value(value) => values.push(value.clone()),
                Input::Column(at) => {
                    let column = self.dialect.quote(&self.layout.columns[*at].name);
                    text.extend([&sql[copied..mark.start], &table, ".", &column]);
                    copied = mark.range().end;
                }
            }
        }
        text += &sql[copied..];

        let value = self.raw_sql(&text, &values)?;
        // As a sort key, a bare integer would be the position of a column.
        let is_integer = text.trim_matches(['(', ')', ' ']).parse::<i64>().is_ok();
        Ok(if is_integer { fill("(? + 0)", value) } else { value })
    }

    /// Returns the columns that a formula has as inputs.
    pub(super) fn inputs(&self, formula: &Formula, named: NamedColumns) -> Vec<usize> {
        match &*formula.source {
            Computation::Term(term) => vec![term.column],
            Computation::Value(_) => Vec::new(),
            Computation::Relevance(search) => self.searched(search),
            Computation::Converted(inner) => self.inputs(inner, named),
            Computation::Arithmetic(left, _, right) => {
                [left, right].map(|side| self.inputs(side, named)).concat()
            }
            Computation::Sql(sql, inputs) => {
                let typed = inputs.iter().filter_map(Input::column);
                match named {
                    NamedColumns::Ignored => typed.collect(),
                    NamedColumns::Included => typed.chain(self.named_in(sql)).collect(),
                }
            }
        }
    }

    /// Returns the columns whose names are in an expression, other than as a function or a type.
    pub(super) fn named_in(&self, sql: &str) -> Vec<usize> {
        let tokens = tokens::split(sql, self.dialect.syntax());
        let may_be_column = |at: &usize| {
            !tokens[*at].text.ends_with('\'')
                && !tokens::is_at(&tokens, at + 1, "( .")
                && !tokens::is_at(&tokens, at.wrapping_sub(1), ": AS COLLATE")
        };
        let names = (0..tokens.len()).filter(may_be_column).filter_map(|at| tokens[at].name());
        let names: Vec<_> = names.map(|name| name.to_lowercase()).collect();
        let columns = self.shape.columns();
        (0..columns.len()).filter(|at| names.contains(&columns[*at].name.to_lowercase())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_outlines_in_cursors_stay_the_same() {
        use Function::*;
        let formula = Formula::new::<i32>;
        let term = |function| formula(Computation::Term(Term { column: 3, function }));
        assert_eq!(term(None).outline(), "Term { column: 3, function: None }");
        assert_eq!(term(Some(Lower)).outline(), "Term { column: 3, function: Some(Lower) }");
        let functions = [
            Upper,
            Length,
            Date,
            Week,
            Month,
            Year,
            Count,
            CountDistinct,
            Min,
            Max,
            Sum,
            Average,
            Raw,
        ];
        let names = "Upper Length Date Week Month Year Count CountDistinct Min Max Sum Average Raw";
        assert_eq!(functions.map(function_name).join(" "), names);

        let mut sum = formula(Computation::Value(Bound::Null));
        for operator in [BinOper::Add, BinOper::Sub, BinOper::Mul, BinOper::Div] {
            let value = formula(Computation::Value(Bound::Integer(1)));
            sum = formula(Computation::Arithmetic(sum, operator, value));
        }
        assert_eq!(sum.outline(), "((((? Add ?) Sub ?) Mul ?) Div ?)");

        let inputs = vec![Input::Column(2), Input::Value(Bound::Null)];
        let raw = formula(Computation::Sql("greatest(?, ?)".into(), inputs));
        assert_eq!(raw.outline(), "greatest(?, ?) [Some(2), None]");
    }
}
