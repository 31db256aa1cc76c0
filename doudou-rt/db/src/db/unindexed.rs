//! The warning about filters that no index serves.

use std::collections::BTreeSet;

use sea_query::BinOper;

use crate::options::Options;
use crate::sql::tree::{Node, Pattern, Rows, Term};
use crate::table::Shape;

/// Warns, once for each set of columns, of a filter that an index could serve but none does.
pub(super) fn warn_if_unindexed(options: &Options, rows: &Rows) {
    let mut columns = BTreeSet::new();
    if !options.warn_unindexed
        || rows.shape.table().is_view
        || is_indexed(rows.shape, &rows.node, &mut columns)
        || columns.is_empty()
    {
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

fn is_indexed(shape: &'static Shape, node: &Node, lacking: &mut BTreeSet<&'static str>) -> bool {
    let term = match node {
        Node::List(BinOper::And, nodes) => {
            return nodes.iter().any(|node| is_indexed(shape, node, lacking));
        }
        Node::List(_, nodes) => return nodes.iter().all(|node| is_indexed(shape, node, lacking)),
        Node::Compare(term, ..)
        | Node::In(term, _)
        | Node::InQuery(term, _)
        | Node::IsNull(term, _)
        | Node::Matches(term, Pattern::StartsWith, _) => term,
        other => {
            return matches!(
                other,
                Node::Has(..) | Node::Search(_) | Node::Raw(..) | Node::With(..)
            );
        }
    };
    let Term { column, function: None } = term else { return false };
    let name = &shape.columns()[*column].name;
    let indexed = shape.indexes().any(|index| shape.leads(index, name))
        || shape.table().foreign_keys.iter().any(|key| key.columns.first() == Some(name));
    lacking.extend((!indexed).then_some(&**name));
    indexed
}
