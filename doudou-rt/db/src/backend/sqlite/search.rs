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
    if let Some(warning) = search.unsplit(lookup) {
        warn_once(warning);
        return Ok(scan(search, lookup));
    }
    if lookup.is_ngram() {
        Ok(search_trigrams(search, lookup, catalogue))
    } else {
        Ok(search_words(search, lookup))
    }
}

/// Returns the list of the columns in which the index's table of keys has the primary key.
fn key_names(lookup: &Lookup<'_>) -> String {
    (0..lookup.primary_key.len()).map(|at| format!("k{at}")).collect::<Vec<_>>().join(", ")
}

/// Searches the texts themselves, in the rows that the index of trigrams leaves as candidates.
fn search_trigrams(search: &Search, lookup: &Lookup<'_>, catalogue: Option<&Catalogue>) -> Found {
    let texts = name(&lookup.name, lookup.index.columns()) + TRIGRAMS;
    let mut found = scan(search, lookup);

    let mut sql = Template::default();
    let has_index = catalogue.is_none_or(|known| known.has_table(&texts.to_ascii_lowercase()));
    if has_index && let Some(ids) = candidates(search, &texts, &mut sql) {
        let key = sql.list(&lookup.primary_key);
        let names = key_names(lookup);
        let keys = sql.slot(Expr::col(texts + "_keys"));
        let test = format!("({key}) IN (SELECT {names} FROM {keys} WHERE id IN ({ids}))");
        found.condition = sql.fill(&test).and(found.condition);
    }
    found
}

/// Searches an index of words, which decides alone.
fn search_words(search: &Search, lookup: &Lookup<'_>) -> Found {
    let mut sql = Template::default();
    let texts = name(&lookup.name, lookup.index.columns());
    let names = key_names(lookup);
    let key = sql.list(&lookup.primary_key);
    let wanted = query_terms(&search.wanted, "");
    let excluded = query_terms(&search.excluded, "NOT");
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
    Found {
        condition: sql.fill(&format!("({key}) IN (SELECT {names} FROM {found})")),
        relevance: sql.fill(&relevance),
    }
}

/// Writes phrases in the query syntax of FTS5, each after `operator`.
fn query_terms(phrases: &[Phrase], operator: &str) -> String {
    let star = |phrase: &Phrase| if phrase.is_prefix { "*" } else { "" };
    phrases
        .iter()
        .map(|phrase| format!(" {operator} \"{}\"{}", phrase.text, star(phrase)))
        .collect()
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

    // A shorter run is the start of a trigram. FTS5 may fold non-ASCII letters differently, so a
    // run is left out if it has one in upper or lower case.
    let is_certain = |run: &&str| {
        run.chars().all(|character| {
            character.is_ascii() || !character.is_lowercase() && !character.is_uppercase()
        })
    };
    let terms = sql.slot(Expr::col(format!("{texts}_terms")));
    let mut queries = Vec::new();
    for run in short.into_iter().filter(is_certain).take(4) {
        let start = sql.slot(run.to_lowercase());
        // 1114111 is the highest code point.
        queries.push(format!(
            "SELECT doc FROM {terms} WHERE term >= {start} AND term <= {start} || char(1114111)"
        ));
    }
    if queries.is_empty() { None } else { Some(queries.join(" INTERSECT ")) }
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
    let is_found = starts_with_steps(&mut once(BOUNDARY).chain(text.chars()), &steps)
        || text.char_indices().any(|(at, _)| starts_with_steps(&mut text[at..].chars(), &steps));
    if is_found { Ordering::Equal } else { Ordering::Less }
}

/// The character that stands for the start and the end of a text.
const BOUNDARY: char = '\u{1}';

/// Whether the rest of a text begins with a match of a phrase.
fn starts_with_steps(letters: &mut dyn Iterator<Item = char>, steps: &[Step]) -> bool {
    let mut letters = letters.chain(once(BOUNDARY)).peekable();
    steps.iter().all(|step| match step {
        Step::Either(cases) => letters.next().is_some_and(|letter| cases.contains(&letter)),
        Step::Boundary => letters.next().is_some_and(|letter| !is_letter(letter)),
        Step::Gap { is_required } => {
            let gap = std::iter::from_fn(|| letters.next_if(|letter| is_separator(*letter)));
            gap.count() > 0 || !is_required
        }
    })
}
