//! Searches a GIN index.

use doudou_schema::postgres::search::{SEPARATORS, document, language};
use sea_query::Expr;

use crate::error::{Error, Result};
use crate::sql::{Found, Lookup, Search};

pub(super) fn search(
    search: &Search,
    Lookup { table, index, columns, .. }: Lookup<'_>,
) -> Result<Found> {
    let document = document(table, index, |_| "?".to_owned()).ok_or_else(|| {
        Error::Unsupported(format!(
            "the index `{}` needs text columns, or one `tsvector`",
            index.name
        ))
    })?;
    let query = format!("websearch_to_tsquery({}, ?)", language(index));
    let with = |sql: String, text: String| {
        Expr::cust_with_exprs(sql, columns.iter().cloned().chain([text.into()]))
    };
    let mut search = search.clone();
    // A stored `tsvector` has the server's own words.
    if document.contains(SEPARATORS) {
        for phrase in search.wanted.iter_mut().chain(&mut search.excluded) {
            *phrase = phrase.replace(|letter| SEPARATORS.contains(letter), " ");
        }
    }
    let [wanted, excluded] = search.quoted("", "-");
    Ok(Found {
        condition: with(format!("{document} @@ {query}"), format!("{wanted}{excluded}")),
        relevance: with(format!("coalesce(ts_rank({document}, {query}), 0)"), wanted),
    })
}
