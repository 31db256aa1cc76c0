//! Searches a GIN index.
//!
//! The index only finds the rows that have all words. A `tsvector` keeps 256 positions of a word and
//! none above 16,383, so phrases are tested on the texts, as are the rows too long for the index.

use doudou_model::declared::words;
use doudou_model::postgres::names::identifier;
use doudou_model::postgres::search::{
    Keys, SEPARATORS, escape, keys, language, parsed, splits_words,
};
use sea_query::{Expr, ExprTrait as _};

use crate::driver::errors::warn_once;
use crate::error::{Error, Result};
use crate::sql::phrase::{Folding, Phrase, is_separator};
use crate::sql::{Found, Lookup, Search, Template};

pub(super) fn search(search: &Search, lookup: &Lookup<'_>) -> Result<Found> {
    let Lookup { table, index, .. } = *lookup;
    let mut sql = Template::default();
    let columns: Vec<_> = lookup.columns.iter().map(|column| sql.slot(column.clone())).collect();
    let column = |name: &str| {
        let mut all = index.columns().zip(&columns);
        all.find(|(own, _)| *own == name).map(|(_, slot)| slot.clone()).unwrap_or_default()
    };
    let Keys { document, is_long } = keys(table, index, column).ok_or_else(|| {
        Error::Unsupported(format!(
            "the index `{}` needs text columns, or one `tsvector`",
            index.name
        ))
    })?;
    let language = language(index);
    let rank = |query: &str| format!("coalesce(ts_rank({document}, {query}), 0)");
    // A stored `tsvector` has the server's own words.
    let Some(is_long) = is_long else {
        let wanted = search.wanted.iter().map(tsquery).collect::<Vec<_>>().join(" & ");
        let excluded: String =
            search.excluded.iter().map(|phrase| format!(" & !({})", tsquery(phrase))).collect();
        let [all, wanted] = [wanted.clone() + &excluded, wanted]
            .map(|query| format!("to_tsquery({language}, {})", sql.slot(query)));
        let condition = sql.fill(&format!("{document} @@ {all}"));
        return Ok(Found { condition, relevance: sql.fill(&rank(&wanted)) });
    };
    let text = if lookup.is_spread {
        // In a write, Citus accepts only immutable functions of a column.
        let parts = columns
            .iter()
            .map(|column| format!(" || coalesce(CAST({column} AS text) || chr(1), '')"));
        format!("(chr(1){})", parts.collect::<String>())
    } else {
        format!("concat_ws(chr(1), '', {}, '')", columns.join(", "))
    };
    let folding = if lookup.is_ngram() { Folding::Pairs } else { Folding::Collation };
    let has = |sql: &mut Template, phrase: &Phrase| {
        format!("{text} COLLATE \"C\" ~ {}", sql.slot(phrase.pattern(folding, escape)))
    };
    // A `language` may come with a parser that splits Chinese.
    let must_scan = search.unsplit(lookup).map(warn_once).is_some() && index.language.is_none()
        || lookup.is_ngram() && search.is_unspaced();
    if splits_words(index) || must_scan {
        let mut condition = search.test(|phrase| {
            let test = has(&mut sql, phrase);
            sql.fill(&test)
        });
        if splits_words(index) {
            let keys = search.wanted.iter().flat_map(Phrase::keys);
            let keys: Vec<_> = keys.map(|(key, is_prefix)| lexeme(&key, is_prefix)).collect();
            let query = format!("lower({})::tsquery", sql.slot(keys.join(" & ")));
            let candidates = format!("({document} @@ {query} OR {})", marked(&is_long));
            condition = sql.fill(&candidates).and(condition);
        }
        return Ok(Found { condition, relevance: search.coverage(sql.fill(&text), "length") });
    }
    let query = all_words(search, &language, &mut sql);
    let long_rows = long_rows(lookup, &is_long, &mut sql);
    let candidates = sql.fill(&format!("({document} @@ {query} OR {long_rows})"));
    let mut test = |phrase: &Phrase, is_wanted: bool| -> Expr {
        let mut test = if index.language.is_some() {
            let query = format!("to_tsquery({language}, {})", sql.slot(tsquery(&spaced(phrase))));
            let found = in_windows(&columns.join(", "), &parsed(index, "part"), &query);
            // A stop word such as "the" gives an empty `tsquery`, which matches no row. Treat a
            // wanted stop word as found, so that the other words decide.
            if is_wanted { format!("numnode({query}) = 0 OR {found}") } else { found }
        } else {
            has(&mut sql, phrase)
        };
        if is_wanted && phrase.words().len() == 1 {
            test = format!("NOT {is_long} OR {test}");
        }
        sql.fill(&format!("({test})"))
    };
    let wanted: Vec<_> = search.wanted.iter().map(|phrase| test(phrase, true)).collect();
    let excluded = search.excluded.iter().map(|phrase| test(phrase, false).not());
    let mut condition = wanted.into_iter().chain(excluded).fold(candidates, Expr::and);
    if index.language.is_some() {
        condition = condition.and(sql.fill(&format!("numnode({query}) > 0")));
    }
    Ok(Found { condition, relevance: sql.fill(&rank(&query)) })
}

fn lexeme(text: &str, is_prefix: bool) -> String {
    let text = text.replace('\\', r"\\").replace('\'', "''");
    format!("'{text}'{}", if is_prefix { ":*" } else { "" })
}

/// Returns the whole words of a phrase, and the prefix that follows them.
fn split_prefix(phrase: &Phrase) -> (&str, Option<&str>) {
    match phrase.text.rsplit_once(is_separator) {
        _ if !phrase.is_prefix => (&phrase.text, None),
        Some((words, prefix)) => (words, Some(prefix)),
        None => ("", Some(&phrase.text)),
    }
}

/// Returns the argument of `to_tsquery` for a phrase.
fn tsquery(phrase: &Phrase) -> String {
    let (words, prefix) = split_prefix(phrase);
    let words = (!words.is_empty()).then(|| lexeme(words, false));
    words
        .into_iter()
        .chain(prefix.map(|prefix| lexeme(prefix, true)))
        .collect::<Vec<_>>()
        .join(" <-> ")
}

/// Returns a phrase with spaces where the index has them.
fn spaced(phrase: &Phrase) -> Phrase {
    Phrase { text: phrase.text.replace(|letter| SEPARATORS.contains(letter), " "), ..*phrase }
}

/// Returns the `tsquery` for the wanted words in any order.
fn all_words(search: &Search, language: &str, sql: &mut Template) -> String {
    let wanted: Vec<_> = search.wanted.iter().map(spaced).collect();
    let (words, prefixes): (Vec<_>, Vec<_>) = wanted.iter().map(split_prefix).unzip();
    let prefixes: Vec<_> =
        prefixes.into_iter().flatten().map(|prefix| lexeme(prefix, true)).collect();
    let parts = [("plainto_tsquery", words.join(" ")), ("to_tsquery", prefixes.join(" & "))];
    let parts = parts.into_iter().filter(|(_, text)| !text.trim().is_empty());
    let calls = parts.map(|(function, text)| format!("{function}({language}, {})", sql.slot(text)));
    format!("({})", calls.collect::<Vec<_>>().join(" && "))
}

/// Returns a test of the index's second column.
fn marked(is_long: &str) -> String {
    format!("ARRAY[{is_long}] @> ARRAY[true]")
}

/// Matches the long rows through their primary key. So the rest of the search also uses an index of
/// an earlier release, which has no second column.
fn long_rows(lookup: &Lookup<'_>, is_long: &str, sql: &mut Template) -> String {
    let Lookup { name, table, index, primary_key, .. } = lookup;
    // The subquery would reach all shards.
    let inner =
        keys(table, index, identifier).and_then(|keys| keys.is_long).filter(|_| !lookup.is_spread);
    let (Some(key), Some(inner)) = (&table.primary_key, inner) else { return marked(is_long) };
    let name: Vec<_> = table.namespace.iter().chain([name]).map(|part| identifier(part)).collect();
    let rows = format!("FROM {} WHERE {}", name.join("."), marked(&inner));
    let tests = key.columns().zip(primary_key).map(|(name, outer)| {
        format!(
            "{} = ANY (ARRAY(SELECT {} {rows})) AND ",
            sql.slot(outer.clone()),
            identifier(name)
        )
    });
    tests.collect::<String>() + is_long
}

/// Tests each 256 words of the columns, starting at every 128th, so that no position is lost.
/// `document` is the `tsvector` of `part`.
fn in_windows(columns: &str, document: &str, query: &str) -> String {
    let gap = words::class(words::SEPARATORS, escape);
    let half = doudou_model::postgres::names::string(&format!("(?:[^{gap}]+[{gap}]+){{1,128}}"));
    format!(
        "EXISTS (SELECT FROM (SELECT concat(half[1], lead(half[1]) OVER (ORDER BY n)) AS part \
         FROM regexp_matches(concat_ws(' ', {columns}, '') COLLATE \"C\", {half}, 'g') \
         WITH ORDINALITY AS doudou_halves (half, n)) AS doudou_parts WHERE {document} @@ {query})"
    )
}
