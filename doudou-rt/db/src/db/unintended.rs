//! Notices the operations that reach other rows than their caller may expect.

use sea_query::BinOper;

use super::operation::Operation;
use super::session::Session;
use super::upsert::Upsert;
use crate::driver::errors::warn_once;
use crate::error::{Error, Result};
use crate::sql::tree::{Node, Pattern, Rows, Select};
use crate::table::Type;
use crate::value::{Bound, Fetched};

/// The number of rows above which a list should state its limit.
const LONG_LIST: usize = 10_000;

pub(super) fn warn_if_long(select: &Select, found: &Fetched) {
    if select.limit.is_none() && found.len() > LONG_LIST {
        warn_once(format!(
            "`list` read more than {LONG_LIST} rows of `{}` at once; use `page` or `stream`, or \
             give the query a `limit`",
            select.rows.shape.name()
        ));
    }
}

/// Fails if an empty list or text makes the condition of a write match every row.
pub(super) fn refuse_widened(operation: Operation, rows: &Rows) -> Result<()> {
    if forced_result(&rows.node) != Some(true) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "an empty list, text or pattern makes `{operation}` match every row of `{}`; test for it first, and \
         pass `Condition::every_row()` if that is meant",
        rows.shape.name()
    )))
}

/// Returns the result of a condition, if its empty lists and texts alone decide it.
fn forced_result(node: &Node) -> Option<bool> {
    match node {
        Node::In(_, values) if values.is_empty() => Some(false),
        Node::Includes { needs_all, elements, .. } if elements.is_empty() => Some(*needs_all),
        Node::Matches(_, Pattern::Like, text) if text.is_empty() => None,
        // A pattern such as `format!("{prefix}%")` has lost its text.
        Node::Matches(_, Pattern::Like, text) if text.bytes().all(|byte| byte == b'%') => {
            Some(true)
        }
        // Every text contains the empty one, and starts and ends with it.
        Node::Matches(_, _, text) if text.is_empty() => Some(true),
        Node::With(_, node) => forced_result(node),
        Node::Has(_, rows) => forced_result(&rows.node),
        Node::InQuery(_, select) if !select.is_limited() && select.having.is_none() => {
            forced_result(&select.rows.node)
        }
        Node::Not(node) => forced_result(node).map(|result| !result),
        Node::List(operator, nodes) => {
            // One true operand decides an `OR`, and one false operand an `AND`.
            let decisive = *operator == BinOper::Or;
            let mut all_are_forced = true;
            for operand in nodes {
                match forced_result(operand) {
                    Some(result) if result == decisive => return Some(decisive),
                    Some(_) => {}
                    None => all_are_forced = false,
                }
            }
            if all_are_forced { Some(!decisive) } else { None }
        }
        _ => None,
    }
}

impl Session<'_> {
    /// Warns if the existing row that an upsert is about to update spells the key differently.
    pub(super) fn warn_of_match(&self, upsert: &Upsert, found: &Fetched, row: usize) {
        let shape = upsert.shape;
        if !self.builder.can.ignores_case || shape.table().collation.is_some() {
            return;
        }
        for (&at, value) in upsert.columns.iter().zip(&upsert.values) {
            if let Bound::Text(given) = value
                && shape.columns()[at].collation.is_none()
                && let Ok(stored) = found.read::<String>(row, at)
                // No usual collation would tell these apart by their trailing spaces.
                && stored.trim_end_matches(' ') != given.trim_end_matches(' ')
                && matches!(self.builder.layout(shape).columns[at].ty, Type::Text { .. })
            {
                warn_once(format!(
                    "an upsert matched a row whose `{}.{}` is spelled differently; declare \
                     `collation = \"utf8mb4_bin\"` on the field to keep both, or its present \
                     collation if they are meant to be equal",
                    self.builder.table(shape),
                    shape.columns()[at].name
                ));
            }
        }
    }
}
