//! Searches an FTS5 table.

use std::cmp::Ordering;
use std::iter::once;

use doudou_model::sqlite::search::{TRIGRAMS, name};
use sea_query::{Expr, ExprTrait as _};

use super::catalogue::Catalogue;
use crate::driver::errors::warn_once;
use crate::error::{Error, Result};
use crate::sql::phrase::{Phrase, Step, is_letter, is_separator};
use crate::sql::{Found, Lookup, Search, Template};

pub(super) fn search(
    search: &Search,
    lookup: &Lookup<'_>,
    catalogue: Option<&Catalogue>,
) -> Result<Found> {
    if lookup.primary_key.is_empty() {
        return Err(Error::Unsupported(format!(
            "SQLite can search `{}` only if it has a primary key",
            lookup.name
        )));
    }
    if search.unsplit(lookup).map(warn_once).is_some() {
        return Ok(scan(search, lookup));
    }
    let mut sql = Template::default();
    let texts = name(&lookup.name, lookup.index.columns());
    let names =
        (0..lookup.primary_key.len()).map(|at| format!("k{at}")).collect::<Vec<_>>().join(", ");
    let key = sql.list(&lookup.primary_key);
    if lookup.is_ngram() {
        let texts = texts + TRIGRAMS;
        let mut found = scan(search, lookup);
        if catalogue.is_none_or(|known| known.has_table(&texts.to_ascii_lowercase()))
            && let Some(ids) = candidates(search, &texts, &mut sql)
        {
            let keys = sql.slot(Expr::col(texts + "_keys"));
            let test = format!("({key}) IN (SELECT {names} FROM {keys} WHERE id IN ({ids}))");
            found.condition = sql.fill(&test).and(found.condition);
        }
        return Ok(found);
    }
    let [wanted, excluded] =
        [(&search.wanted, ""), (&search.excluded, "NOT")].map(|(all, sign)| {
            let star = |phrase: &Phrase| if phrase.is_prefix { "*" } else { "" };
            all.iter()
                .map(|phrase| format!(" {sign} \"{}\"{}", phrase.text, star(phrase)))
                .collect::<String>()
        });
    let found = format!(
        "{}({}) AS found CROSS JOIN {} ON id = found.rowid",
        sql.slot(Expr::col(texts.clone())),
        sql.slot(format!("({wanted}){excluded}")),
        sql.slot(Expr::col(texts + "_keys"))
    );
    // A search for each row would read all matches each time, so they are ranked once. SQLite
    // indexes them only if it expects many lookups, which it does for the one row of `json_each`.
    let relevance = format!(
        "coalesce((WITH doudou_ranked AS MATERIALIZED (SELECT {names}, -rank AS score FROM {found}) \
         SELECT score FROM json_each('0') CROSS JOIN doudou_ranked WHERE ({names}) = ({key})), 0.0)"
    );
    Ok(Found {
        condition: sql.fill(&format!("({key}) IN (SELECT {names} FROM {found})")),
        relevance: sql.fill(&relevance),
    })
}

/// Returns a query for the rowids that have the trigrams of a search.
fn candidates(search: &Search, texts: &str, sql: &mut Template) -> Option<String> {
    let runs = search.wanted.iter().flat_map(Phrase::runs);
    let (long, short): (Vec<_>, Vec<_>) = runs.partition(|run| run.chars().count() >= 3);
    if !long.is_empty() {
        let query = sql.slot(long.iter().map(|run| format!("\"{run}\" ")).collect::<String>());
        return Some(format!(
            "SELECT rowid FROM {}({query})",
            sql.slot(Expr::col(texts.to_owned()))
        ));
    }
    // FTS5 may fold other letters differently.
    let is_certain = |run: &&str| {
        run.chars().all(|character| {
            character.is_ascii() || !character.is_lowercase() && !character.is_uppercase()
        })
    };
    let terms = sql.slot(Expr::col(format!("{texts}_terms")));
    let queries: Vec<_> = short
        .into_iter()
        .filter(is_certain)
        .take(4)
        .map(|run| {
            let start = sql.slot(run.to_lowercase());
            format!(
                "SELECT doc FROM {terms} WHERE term >= {start} AND term <= {start} || char(1114111)"
            )
        })
        .collect();
    (!queries.is_empty()).then(|| queries.join(" INTERSECT "))
}

/// Searches the texts themselves.
fn scan(search: &Search, lookup: &Lookup<'_>) -> Found {
    let mut sql = Template::default();
    let text = format!("concat_ws(char(1), {})", sql.list(&lookup.columns));
    let condition = search.test(|Phrase { text: phrase, is_prefix }| {
        let phrase = sql.slot([&**phrase, if *is_prefix { "*" } else { "" }].concat());
        // The planner could swap the operands of `=`.
        sql.fill(&format!("(nullif({text} COLLATE doudou_phrase, {phrase}) IS NULL)"))
    });
    Found { condition, relevance: search.coverage(sql.fill(&text), "length") }
}

/// A collation under which a text equals each phrase that it has. Defining a function instead would
/// need unsafe code.
pub(super) fn has_phrase(text: &str, phrase: &str) -> Ordering {
    let steps = Phrase::new(phrase).steps();
    let starts_match = |letters: &mut dyn Iterator<Item = char>| {
        let mut letters = letters.chain(once('\u{1}')).peekable();
        steps.iter().all(|step| match step {
            Step::Either(cases) => letters.next().is_some_and(|letter| cases.contains(&letter)),
            Step::Boundary => letters.next().is_some_and(|letter| !is_letter(letter)),
            Step::Gap { is_required } => {
                let gap = std::iter::from_fn(|| letters.next_if(|letter| is_separator(*letter)));
                gap.count() > 0 || !is_required
            }
        })
    };
    let is_found = starts_match(&mut once('\u{1}').chain(text.chars()))
        || text.char_indices().any(|(at, _)| starts_match(&mut text[at..].chars()));
    if is_found { Ordering::Equal } else { Ordering::Less }
}
