//! The warning about filters that no index serves.

use std::collections::BTreeSet;

use sea_query::BinOper;

use crate::options::Options;
use crate::sql::tree::{Node, Pattern, Rows, Term};
use crate::table::Shape;

/// Warns, once for each set of columns, of a filter that an index could serve but none does.
pub(super) fn warn_if_unindexed(options: &Options, rows: &Rows) {
    if !options.warn_unindexed || rows.shape.table().is_view {
        return;
    }
    let mut columns = BTreeSet::new();
    if is_indexed(rows.shape, &rows.node, &mut columns) || columns.is_empty() {
        return;
    }

    let table = rows.shape.name();
    if doudou_text::is_first(module_path!(), &format!("{table} {columns:?}"), 1000) {
        doudou_text::log!(
            WARN,
            table,
            ?columns,
            "no index serves this filter; consider `#[dd(index)]`"
        );
    }
}

/// Whether an index may serve a condition. Adds the columns that lack one to `lacking`.
fn is_indexed(shape: &'static Shape, node: &Node, lacking: &mut BTreeSet<&'static str>) -> bool {
    let term = match node {
        // An `AND` needs an index for one of its operands, and an `OR` for each.
        Node::List(BinOper::And, nodes) => {
            return nodes.iter().any(|node| is_indexed(shape, node, lacking));
        }
        Node::List(_, nodes) => return nodes.iter().all(|node| is_indexed(shape, node, lacking)),
        Node::Compare(term, ..)
        | Node::In(term, _)
        | Node::InQuery(term, _)
        | Node::IsNull(term, _)
        | Node::Matches(term, Pattern::StartsWith, _) => term,
        // These aren't examined, and count as indexed.
        Node::Has(..) | Node::Search(_) | Node::Raw(..) | Node::With(..) => return true,
        _ => return false,
    };
    let Term { column, function: None } = term else { return false };

    let name = &shape.columns()[*column].name;
    let indexed = shape.indexes().any(|index| shape.leads(index, name))
        || shape.table().foreign_keys.iter().any(|key| key.columns.first() == Some(name));
    if !indexed {
        lacking.insert(name.as_str());
    }
    indexed
}
