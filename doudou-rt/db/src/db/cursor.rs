//! Writes the cursor of a page, and turns it into the conditions for the following rows.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use doudou_model::declared::names;
use sea_query::BinOper::{And, Custom, Equal, GreaterThan, SmallerThan};

use crate::sql::tree::{Node, Right, Select, Sort, Term};
use crate::value::Bound;

/// The value of one sort key in a row.
#[derive(Clone)]
pub(super) enum SortValue {
    Read(Bound),
    /// A field reads it as `None`, but the server sorts it apart from `NULL`.
    ZeroDate,
}

impl SortValue {
    /// No text of [`Bound::to_tagged`] equals it.
    const ZERO_DATE: &str = "0";

    fn to_tagged(&self) -> String {
        match self {
            Self::Read(value) => value.to_tagged(),
            Self::ZeroDate => Self::ZERO_DATE.to_owned(),
        }
    }

    fn from_tagged(tagged: &str) -> Option<Self> {
        if tagged == Self::ZERO_DATE {
            Some(Self::ZeroDate)
        } else {
            Bound::from_tagged(tagged).map(Self::Read)
        }
    }

    fn to_right(&self) -> Right {
        match self {
            Self::Read(value) => Right::Value(value.clone()),
            Self::ZeroDate => Right::ZeroDate,
        }
    }

    /// Returns the condition that a term has this value.
    fn equality(&self, term: Term) -> Node {
        match self {
            Self::Read(Bound::Null) => Node::IsNull(term, true),
            _ => Node::Compare(term, Equal, self.to_right()),
        }
    }
}

/// Identifies a sort key within a cursor.
fn label(select: &Select, sort: Sort) -> String {
    let name = match select.formula(sort.term.column) {
        // A cursor must not reveal SQL.
        Some(formula) => &names::hashed("", [].iter(), &formula.outline()),
        None => &select.rows.shape.columns()[sort.term.column].name,
    };
    let nulls = if sort.has_null_least() { "" } else { "^" };
    format!("{name}{nulls}{}", if sort.descending { '<' } else { '>' })
}

/// Returns the cursor after a row with these sort values.
pub(super) fn write_cursor(select: &Select, values: &[SortValue]) -> String {
    let parts = select
        .sorts
        .iter()
        .zip(values)
        .map(|(sort, value)| label(select, *sort) + &value.to_tagged());
    URL_SAFE_NO_PAD.encode(parts.collect::<serde_json::Value>().to_string())
}

/// Returns the conditions for the rows after a cursor, in the order of those rows. Each is one
/// range of an index. The cursor must have the first `required` sort keys.
pub(super) fn read_cursor(
    select: &Select,
    required: usize,
    cursor: &str,
    has_zero_dates: bool,
) -> Option<Vec<Node>> {
    let json = URL_SAFE_NO_PAD.decode(cursor).ok()?;
    let parts: Vec<String> = serde_json::from_slice(&json).ok()?;
    if !(required..=select.sorts.len()).contains(&parts.len()) {
        return None;
    }

    // The condition that a row equals the cursor in all earlier sort keys.
    let mut tied = Node::Absent;
    let mut ranges = Vec::new();
    for (&sort, part) in select.sorts.iter().zip(&parts) {
        let tagged = part.strip_prefix(&label(select, sort))?;
        let value = SortValue::from_tagged(tagged)?;
        for range in ranges_beyond(select, sort, &value, has_zero_dates) {
            ranges.push(tied.clone().combine(And, range));
        }
        tied = tied.combine(And, value.equality(sort.term));
    }

    // The more sort keys a row shares with the cursor, the sooner it follows.
    ranges.reverse();
    Some(ranges)
}

/// Returns the conditions for the values that follow `value` in one sort key, the farthest first.
fn ranges_beyond(
    select: &Select,
    sort: Sort,
    value: &SortValue,
    has_zero_dates: bool,
) -> Vec<Node> {
    if matches!(value, SortValue::Read(Bound::Null)) {
        let not_null = Node::IsNull(sort.term, false);
        return if sort.has_null_first() { vec![not_null] } else { Vec::new() };
    }

    let operator = if sort.descending { SmallerThan } else { GreaterThan };
    let beyond = Node::Compare(sort.term, operator, value.to_right());
    let nulls_follow = !sort.has_null_first() && select.is_nullable(sort.term.column);
    if !nulls_follow {
        return vec![beyond];
    }

    let is_past_zero_dates =
        has_zero_dates && (!sort.descending || matches!(value, SortValue::ZeroDate));
    let null = if is_past_zero_dates {
        // In a column that is really `NOT NULL`, `IS NULL` would match the zero dates again.
        Node::Compare(sort.term, Custom("<=>"), Right::Value(Bound::Null))
    } else {
        Node::IsNull(sort.term, true)
    };
    vec![null, beyond]
}

/// Returns the ranges of the rows after the one with this key.
pub(super) fn ranges_after(select: &Select, values: &[Bound]) -> Option<Vec<Node>> {
    let values: Vec<_> = values.iter().cloned().map(SortValue::Read).collect();
    read_cursor(select, select.sorts.len(), &write_cursor(select, &values), false)
}
