//! Searches an FTS5 table.

use doudou_schema::sqlite::search::name;
use sea_query::Expr;

use crate::error::{Error, Result};
use crate::sql::{Found, Lookup, Search};

pub(super) fn search(search: &Search, lookup: Lookup<'_>) -> Result<Found> {
    if lookup.primary_key.is_empty() {
        return Err(Error::Unsupported(format!(
            "SQLite can search `{}` only if it has a primary key",
            lookup.name
        )));
    }
    let texts = name(&lookup.name, lookup.index.columns());
    let [wanted, excluded] = search.quoted("", "NOT ");
    let found = Expr::cust_with_exprs(
        "?(?) AS found CROSS JOIN ? ON id = found.rowid",
        [
            Expr::col(texts.clone()),
            format!("({wanted}){excluded}").into(),
            Expr::col(texts + "_keys"),
        ],
    );
    let names = Vec::from_iter((0..lookup.primary_key.len()).map(|at| format!("k{at}"))).join(", ");
    let key = Expr::tuple(lookup.primary_key);
    // A search for each row would read all matches each time, so they are ranked once. SQLite
    // indexes them only if it expects many lookups, which it does for the one row of `json_each`.
    let relevance = format!(
        "coalesce((WITH doudou_ranked AS MATERIALIZED (SELECT {names}, -rank AS score FROM ?) \
         SELECT score FROM json_each('0') CROSS JOIN doudou_ranked WHERE ({names}) = ?), 0.0)"
    );
    Ok(Found {
        condition: Expr::cust_with_exprs(
            format!("? IN (SELECT {names} FROM ?)"),
            [key.clone(), found.clone()],
        ),
        relevance: Expr::cust_with_exprs(relevance, [found, key]),
    })
}
