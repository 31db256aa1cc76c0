//! The columns of one table within a statement, and their values.

use std::sync::Arc;

use sea_query::{BinOper, DynIden, Expr, Func, Value};

use super::builder::{Builder, Layout};
use super::coerce::{Purpose, coerce, coerce_stored};
use super::dialect::{Conversion, Dialect, fill};
use super::tree::{Cases, Change, Function, Term};
use crate::error::{Error, Result};
use crate::table::{Column, Shape, Type};
use crate::value::{Bound, Cell, Content, Fetched, FieldKind};

/// A table within a statement.
#[derive(Clone)]
pub(super) struct Scope<'a> {
    pub(super) builder: &'a Builder,
    pub(super) dialect: &'a dyn Dialect,
    pub(super) shape: &'static Shape,
    pub(super) layout: Arc<Layout>,
    /// Qualifies the columns if the statement has several tables.
    pub(super) qualifier: Option<DynIden>,
    /// The values of the columns that `layout` has after those of the table.
    pub(super) computed: Vec<Expr>,
    /// Whether the statement updates or deletes rows of this table on other servers.
    pub(super) writes_shards: bool,
}

impl Builder {
    pub(super) fn scope(&self, shape: &'static Shape, qualifier: Option<DynIden>) -> Scope<'_> {
        Scope {
            builder: self,
            dialect: &*self.dialect,
            shape,
            layout: self.layout(shape),
            qualifier,
            computed: Vec::new(),
            writes_shards: false,
        }
    }

    /// Returns a value as a column stores it, to find the row that was just written with it.
    pub(crate) fn stored(&self, shape: &'static Shape, column: usize, value: &Bound) -> Bound {
        let layout = self.layout(shape);
        if matches!(value, Bound::Uuid(_)) {
            return value.clone();
        }
        let ty = &layout.forms[column].stored;
        let local = value.clone().in_zone(self.dialect.zone(Some(ty)));
        coerce_stored(local, &layout.columns[column], ty).unwrap_or_else(|_| value.clone())
    }

    /// Fails if the field of a column could not read this value.
    pub(crate) fn check(&self, shape: &'static Shape, column: usize, value: Bound) -> Result<()> {
        self.scope(shape, None).store(column, value).map(drop)
    }
}

/// Returns the error for an invalid value, which names its column if there is one.
pub(super) fn invalid(column: Option<&Column>, reason: &str) -> Error {
    let Some(column) = column else { return Error::invalid(format!("invalid value: {reason}")) };
    let message = format!("invalid value for the column `{}`: {reason}", column.name);
    Error::misfit(message, column.field_name, reason)
}

impl Column {
    /// Fails if the field could not read a value that is about to be stored.
    fn check(&self, cell: Cell<'_>) -> Result<()> {
        (self.field.check)(cell)
            .map_err(|error| invalid(Some(self), &format!("it could not be read back: {error}")))
    }

    /// Applies [`Self::check`] to the first value of each row.
    pub(crate) fn check_all(&self, rows: &Fetched) -> Result<()> {
        let mut filled = (0..rows.len()).filter(|row| !rows.0.is_null(*row, 0));
        filled.try_for_each(|row| self.check(rows.0.cell(row, 0).map_err(Error::Other)?))
    }
}

impl Scope<'_> {
    /// Returns a column as it is stored. A position after those of the table is a formula.
    pub(super) fn column(&self, column: usize) -> Expr {
        let columns = self.shape.columns();
        let Some(name) = columns.get(column).map(|declared| declared.name.as_str()) else {
            return self.computed[column - columns.len()].clone();
        };
        match &self.qualifier {
            Some(table) => Expr::col((table.clone(), name)),
            None => Expr::col(name),
        }
    }

    pub(super) fn columns(&self, columns: &[usize]) -> Vec<Expr> {
        columns.iter().map(|column| self.column(*column)).collect()
    }

    /// Returns columns as a subquery must name them.
    pub(super) fn qualified(&self, columns: &[usize]) -> Vec<Expr> {
        let table = self.qualifier.clone().unwrap_or_else(|| self.builder.table(self.shape).into());
        Self { qualifier: Some(table), ..self.clone() }.columns(columns)
    }

    /// Returns a value of a column in the form that a result needs.
    fn readable(&self, column: usize, value: Expr) -> Expr {
        match self.layout.forms[column].read {
            Some(template) => fill(template, value),
            None => value,
        }
    }

    pub(super) fn read(&self, column: usize) -> Expr {
        self.readable(column, self.column(column))
    }

    /// Returns a value of a column as an item of a final result. It may have an alias.
    fn output_of(&self, column: usize, value: Expr) -> Expr {
        let value = self.readable(column, value);
        let of_table = &self.layout.columns[..self.shape.columns().len()];
        match of_table.get(column).and_then(|column| self.dialect.conversion(column)) {
            Some(Conversion { template, alias }) => {
                Expr::cust_with_exprs("? AS ?", [fill(template, value), Expr::col(alias)])
            }
            None => value,
        }
    }

    pub(super) fn output(&self, column: usize) -> Expr {
        self.output_of(column, self.column(column))
    }

    /// Like [`Self::output`], for the value of a group or its extreme.
    pub(super) fn grouped_output(&self, term: Term) -> Result<Expr> {
        let value = self.term(term)?;
        // A view has another type than the column, for which the conversion is made.
        if self.layout.forms[term.column].view.is_some() {
            return Ok(self.readable(term.column, value));
        }
        Ok(self.output_of(term.column, value))
    }

    pub(super) fn row(&self) -> impl Iterator<Item = Expr> {
        (0..self.shape.columns().len()).map(|column| self.output(column))
    }

    /// Returns a column as its field reads it.
    pub(super) fn view(&self, column: usize) -> Expr {
        match &self.layout.forms[column].view {
            Some(view) => fill(view, self.column(column)),
            None => self.column(column),
        }
    }

    /// Returns a view whose order is that of the field's values, except for enums.
    fn by_value(&self, column: usize) -> Expr {
        match self.layout.forms[column].order {
            Some(template) => fill(template, self.view(column)),
            None => self.view(column),
        }
    }

    /// Fails if the field of a column can't write or compare it.
    pub(super) fn check_fit(&self, column: usize) -> Result<()> {
        match self.layout.forms[column].refusal {
            Some(reason) => Err(invalid(Some(&self.layout.columns[column]), reason)),
            None => Ok(()),
        }
    }

    /// Fails if the values of a term have no order.
    pub(super) fn check_order(&self, term: Term) -> Result<()> {
        let column = &self.layout.columns[term.column];
        let is_value = matches!(term.function, None | Some(Function::Min | Function::Max));
        if is_value && column.is_json() && !self.shape.key().contains(&term.column) {
            return Err(Error::Unsupported(format!(
                "`{}` holds JSON, which has no order; keep the value in a column of its own",
                column.name
            )));
        }
        Ok(())
    }

    /// Returns a term for equality and for grouping.
    pub(super) fn term(&self, term: Term) -> Result<Expr> {
        let Term { column, function: Some(function) } = term else {
            return Ok(self.view(term.column));
        };
        let call = |function: &'static str, argument| Func::cust(function).arg(argument).into();
        let definition = &self.layout.columns[column];
        let form = &self.layout.forms[column];
        let extreme = |name| self.dialect.extreme(name, self.by_value(column), definition, form);
        let date = || self.stable(call("date", self.view(column)));
        let [week, month, year] = self.builder.can.period_starts;
        self.check_order(term)?;
        if function != Function::Count {
            self.check_fit(column)?;
        }
        Ok(match function {
            Function::Lower => call("lower", self.read(column)),
            Function::Upper => call("upper", self.read(column)),
            Function::Length => self.dialect.length(self.read(column)),
            Function::Date => date(),
            Function::Week => fill(week, date()),
            Function::Month => fill(month, date()),
            Function::Year => fill(year, date()),
            Function::Raw => self.column(column),
            Function::Count => Expr::cust("count(*)"),
            Function::CountDistinct => Func::count_distinct(self.view(column)).into(),
            Function::Min => extreme("min"),
            Function::Max => extreme("max"),
            // The average of exact numbers would be rounded to a few more digits.
            Function::Average => fill("avg(? + 0e0)", self.view(column)),
            Function::Sum => self.dialect.sum(self.view(column), definition, form)?,
        })
    }

    /// Makes the value of a term compare as a number if it is an aggregate of decimals.
    pub(super) fn by_number(&self, term: Term, value: Expr) -> Expr {
        let column = &self.layout.columns[term.column];
        let is_decimal = matches!(column.field.kind, FieldKind::Decimal(_))
            || matches!(column.ty, Type::Decimal { .. });
        match term.function {
            Some(Function::Min | Function::Max | Function::Sum) if is_decimal => {
                self.dialect.decimal(value)
            }
            _ => value,
        }
    }

    /// Returns a term for `<` and `>`. An enum becomes its position, counted from 1.
    pub(super) fn ordered(&self, term: Term) -> Result<Expr> {
        if term.function.is_some() {
            return Ok(self.by_number(term, self.term(term)?));
        }
        let Some(members) = self.layout.columns[term.column].members() else {
            return Ok(self.by_value(term.column));
        };
        let arms: String = (1..=members.len()).map(|n| format!(" WHEN ? THEN {n}")).collect();
        let mut values = vec![self.view(term.column)];
        for member in members {
            values.push(self.argument(term, member.into())?);
        }
        Ok(Expr::cust_with_exprs(format!("CASE ?{arms} END"), values))
    }

    /// Returns a term for `ORDER BY`.
    pub(super) fn sorted(&self, term: Term, is_grouped: bool) -> Result<Expr> {
        let form = &self.layout.forms[term.column];
        let is_member =
            term.function.is_none() && self.layout.columns[term.column].members().is_some();
        match form.compared {
            Type::Enum(_) if self.builder.can.sorts_enums => self.term(term),
            // A server may not see that the position follows from the view of the groups.
            _ if is_grouped && is_member && form.view.is_some() => {
                Ok(fill("min(?)", self.ordered(term)?))
            }
            _ => self.ordered(term),
        }
    }

    /// Returns the type in which a term is compared, unless it is the result of a function.
    pub(super) fn compared(&self, term: Term) -> Option<&Type> {
        match term.function {
            None => Some(&self.layout.forms[term.column].compared),
            Some(_) => None,
        }
    }

    /// Returns a value to compare a term with.
    pub(super) fn argument(&self, term: Term, value: Bound) -> Result<Expr> {
        self.check_fit(term.column)?;
        let ty = self.compared(term);
        let column = &self.layout.columns[term.column];
        // Most keys need no conversion.
        if let (&Bound::Integer(number), Some(Type::Integer { min, max })) = (&value, ty)
            && (*min..=*max).contains(&number)
            && let Ok(number) = i64::try_from(number)
        {
            return Ok(Expr::Value(number.into()));
        }
        let value = match coerce(value.in_zone(self.dialect.zone(ty)), ty, Purpose::Compare) {
            Ok(Bound::Float(number)) if column.field.kind == FieldKind::Single => {
                Ok(Bound::Float((number as f32).into()))
            }
            other => other,
        };
        let value = value.and_then(|value| self.dialect.encode(value, ty, Purpose::Compare));
        let value = value.map_err(|reason| invalid(Some(column), &reason))?;
        Ok(match ty {
            Some(ty) => self.dialect.operand(value, ty),
            None => Expr::Value(value),
        })
    }

    /// Encodes a new value of a column. Fails unless the field could read it back.
    pub(super) fn store(&self, column: usize, mut value: Bound) -> Result<Value> {
        if let Some(plain) = self.layout.shortcuts[column].take(&mut value) {
            return Ok(plain);
        }
        self.check_fit(column)?;
        self.convert(&self.layout.columns[column], &self.layout.forms[column].stored, value)
    }

    /// Implements [`Self::store`] for a value without a shortcut. `ty` is the stored type.
    fn convert(&self, column: &Column, ty: &Type, value: Bound) -> Result<Value> {
        let failed = |reason: String| invalid(Some(column), &reason);
        if column.field.kind == FieldKind::Json && !ty.is_string() && *ty != Type::Native {
            return Err(failed("JSON needs a column of the type `json`, `text` or `blob`".into()));
        }
        if matches!(value, Bound::Integer(_)) && ty.is_string() {
            // The column is compared as a number, so the database's range applies.
            self.dialect.encode(value.clone(), None, Purpose::Store).map_err(failed)?;
        }

        let value = value.in_zone(self.dialect.zone(Some(ty)));
        let value = coerce_stored(value, column, ty).map_err(failed)?;
        let native = native_content(&value, ty).map_err(failed)?;
        let value = self.dialect.encode(value, Some(ty), Purpose::Store).map_err(failed)?;

        // JSON was read back when it was serialized.
        let is_checked = column.field.kind == FieldKind::Json
            && !column.field.is_converted
            && matches!(ty, Type::Json | Type::Text { .. });
        if column.is_always_readable || is_checked {
            return Ok(value);
        }
        if let Some(content) = native.or(encoded_content(&value, ty)) {
            column.check(Cell::new(content))?;
        }
        Ok(value)
    }

    /// Returns a term as the new value of a column. No database may have to convert it, because each
    /// would round and spell by its own rules.
    fn copy(&self, source: Term, column: usize) -> Result<Expr> {
        let from = &self.layout.forms[source.column];
        let to = &self.layout.forms[column];
        let ty = match source.function {
            None => &from.stored,
            Some(Function::Length) => &Type::INTEGER,
            Some(Function::Date | Function::Week | Function::Month | Function::Year) => &Type::Date,
            Some(_) => &Type::TEXT,
        };
        let is_alike = match (ty, &to.stored) {
            (Type::Integer { .. }, Type::Integer { .. })
            | (Type::Text { .. }, Type::Text { .. }) => true,
            _ if from.is_foreign != to.is_foreign => false,
            (Type::Decimal { scale, .. }, Type::Decimal { scale: target, .. }) => scale == target,
            (ty, target) => ty == target,
        };
        if !is_alike {
            let [to, from] = [column, source.column].map(|at| &self.layout.columns[at].name);
            return Err(Error::Unsupported(format!(
                "`{to}` cannot be set from `{from}`, whose type or precision differs; declare the \
                 same type for both, or read the value and `set` it"
            )));
        }
        self.check_fit(column)?;
        if source.function.is_none() { Ok(self.column(source.column)) } else { self.term(source) }
    }

    /// Returns the new value of a column.
    pub(super) fn change(&self, column: usize, change: Change) -> Result<Expr> {
        match change {
            Change::To(value) => self.store(column, value).map(Expr::Value),
            Change::Now => {
                let now = self.dialect.now(Some(&self.layout.forms[column].stored), Purpose::Store);
                now.map_err(|reason| invalid(Some(&self.layout.columns[column]), &reason))
            }
            Change::From(source) => self.copy(source, column),
            Change::Computed(formula) => self.assigned(&formula, column),
            Change::Cases(cases) => self.change_by_cases(column, &cases),
            Change::By(step) => {
                let (operator, amount) = *step;
                self.change_by_amount(column, operator, amount)
            }
        }
    }

    /// Returns a `CASE` that chooses the new value of a column for each row.
    fn change_by_cases(&self, column: usize, cases: &Cases) -> Result<Expr> {
        // The column in `ELSE` gives the arguments their type.
        let has_else = self.builder.can.infers_arguments;
        let otherwise = if has_else { Some(self.column(column)) } else { None };
        // Without `ELSE`, `NULL` needs no case. MySQL would make the other values binary for it,
        // and store their bytes without converting them to the column's charset.
        let needed = cases.0.iter().filter(|(_, value)| has_else || *value != Bound::Null);
        let encode = |value: &Bound| match value {
            // A server may give an argument that is `NULL` a type, and convert the others to it.
            Bound::Null => Ok(Expr::cust("NULL")),
            value => self.store(column, value.clone()).map(Expr::Value),
        };
        self.cases(needed.map(|(node, value)| (node, encode(value))), otherwise)
    }

    /// Returns the current value of a column plus or minus an amount.
    fn change_by_amount(&self, column: usize, operator: BinOper, amount: Bound) -> Result<Expr> {
        self.check_fit(column)?;
        let definition = &self.layout.columns[column];
        let form = &self.layout.forms[column];
        let failed = |reason: String| invalid(Some(definition), &reason);

        // The server would convert the sum in a way that cannot be checked beforehand.
        let is_converted = match form.stored {
            Type::Enum(_) => true,
            Type::Set(_) | Type::Binary { is_fixed: true, .. } => self.builder.can.rewrites_strings,
            Type::YEAR => (definition.field.check)(Cell::new(Content::Signed(2155))).is_err(),
            _ => false,
        };
        if is_converted {
            return Err(failed("a column of this type cannot be increased; use `set`".into()));
        }

        let (ty, purpose, amount) = if form.stored.is_string() {
            (
                &form.compared,
                Purpose::Compare,
                coerce(amount, Some(&form.compared), Purpose::Compare),
            )
        } else {
            (&form.stored, Purpose::Store, coerce_stored(amount, definition, &form.stored))
        };
        let amount = amount.and_then(|amount| self.dialect.encode(amount, Some(ty), purpose));
        let amount = self.dialect.operand(amount.map_err(failed)?, ty);

        let is_native = form.stored == definition.ty && !form.stored.is_string();
        let old =
            if is_native && !form.is_foreign { self.column(column) } else { self.view(column) };
        self.dialect.step(old, (operator, amount), definition, form)
    }
}

/// Returns the content that a field would read back for a time, a date or a single-precision float.
/// `value` was coerced to `ty`, and isn't encoded yet. The error is a reason.
fn native_content(value: &Bound, ty: &Type) -> Result<Option<Content<'static>>, String> {
    Ok(match (value, ty) {
        (Bound::Time(micros), _) => Some(Content::Signed(*micros)),
        (Bound::DateTime(time), Type::Date | Type::DateTime { .. }) => {
            Some(Content::DateTime(*time))
        }
        (Bound::Float(number), Type::Float { is_single: true }) => {
            let single = *number as f32;
            if !single.is_finite() {
                return Err("it is too large for a `float`".into());
            }
            Some(Content::Float(single.into()))
        }
        _ => None,
    })
}

/// Returns the content that a field would read back for an encoded value, if that is known.
fn encoded_content<'v>(value: &'v Value, ty: &Type) -> Option<Content<'v>> {
    // The server parses these texts, so the stored value is unknown.
    if matches!(ty, Type::Date | Type::DateTime { .. } | Type::Time(_) | Type::Native) {
        return None;
    }
    match value {
        Value::Bool(flag) => flag.map(|flag| Content::Signed(flag.into())),
        Value::BigInt(number) => number.map(Content::Signed),
        Value::BigUnsigned(number) => number.map(Content::Unsigned),
        Value::Double(number) => number.map(Content::Float),
        Value::String(text) => text.as_ref().map(|text| Content::Bytes(text.as_bytes())),
        Value::Bytes(bytes) => bytes.as_deref().map(Content::Bytes),
        _ => None,
    }
}
