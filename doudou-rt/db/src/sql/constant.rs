//! Binds values to the statements that the generator wrote.

use std::borrow::Cow;

use sea_query::Expr;

use super::dialect::{Dialect, Statement};
use super::encode::Purpose;
use super::tree::{Change, Changes};
use crate::error::Result;
use crate::table::{Constant, Kind, Shape};
use crate::value::Bound;

impl Dialect {
    pub(super) fn constants(
        &self,
        shape: &Shape,
        kind: Kind,
    ) -> impl Iterator<Item = &'static Constant> {
        shape.statements.constants.iter().filter(move |constant| {
            constant.kind == kind && constant.backend.is_none_or(|only| only == self.backend)
        })
    }

    /// Returns the statement for the row with this key, if the table has a constant one.
    pub(crate) fn by_key(
        &self,
        shape: &'static Shape,
        kind: Kind,
        changes: Option<&Changes>,
        key: &[Bound],
    ) -> Option<Result<Statement>> {
        Some(self.bind(shape, self.constants(shape, kind).next()?, changes, key))
    }

    /// Binds the new values and the key to a generated statement. Columns missing from `changes`
    /// are `on_update` columns and get the current time.
    pub(super) fn bind(
        &self,
        shape: &'static Shape,
        constant: &Constant,
        changes: Option<&Changes>,
        key: &[Bound],
    ) -> Result<Statement> {
        let mut values = Vec::with_capacity(constant.columns.len() + key.len());
        for &column in constant.columns {
            let change = changes.and_then(|changes| changes.get(column)).unwrap_or(&Change::Now);
            if let Expr::Value(value) = self.scope(shape, None).change(column, change)? {
                values.push(value);
            }
        }
        for (value, column) in key.iter().zip(shape.key()) {
            values.push(self.encode(value, Some(&shape.columns()[*column]), Purpose::Compare)?);
        }
        Ok(Statement::new(shape, self.prefixed(shape, constant), values))
    }

    fn prefixed(&self, shape: &Shape, &Constant { kind, sql, .. }: &Constant) -> Cow<'static, str> {
        if self.prefix.is_empty() || !shape.takes_prefix() {
            return sql.into();
        }
        let quote = match kind {
            Kind::Get => "SELECT ".len() + shape.statements.columns.len() + " FROM ".len(),
            _ => sql.find('`').unwrap_or_default(),
        };
        let (before, after) = sql.split_at(quote + 1);
        [before, &self.prefix.replace('`', "``"), after].concat().into()
    }
}
