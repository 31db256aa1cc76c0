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
    let slot_of = |name: &str| {
        let found = index.columns().zip(&columns).find(|(column, _)| *column == name);
        found.map_or_default(|(_, slot)| slot.clone())
    };
    let Keys { document, is_long } = keys(table, index, slot_of).ok_or_else(|| {
        Error::Unsupported(format!(
            "the index `{}` needs text columns, or one `tsvector`",
            index.name
        ))
    })?;
    let searcher = Searcher { search, lookup, sql, columns, document, language: language(index) };
    let Some(is_long) = is_long else { return Ok(searcher.in_stored_vector()) };

    let mut must_scan = lookup.is_ngram() && search.is_unspaced();
    if let Some(warning) = search.unsplit(lookup) {
        warn_once(warning);
        // A `language` may come with a parser that splits Chinese.
        must_scan |= index.language.is_none();
    }
    if splits_words(index) || must_scan {
        Ok(searcher.in_texts(&is_long))
    } else {
        Ok(searcher.in_parsed_words(&is_long))
    }
}

/// Builds the SQL of one search. Its texts may contain slots of `sql`.
struct Searcher<'a> {
    search: &'a Search,
    lookup: &'a Lookup<'a>,
    sql: Template,
    /// The indexed columns.
    columns: Vec<String>,
    /// The `tsvector` of a row.
    document: String,
    /// The text search configuration, as a literal.
    language: String,
}

impl Searcher<'_> {
    /// Searches a `tsvector` column, which has the server's own words and no text to test.
    fn in_stored_vector(mut self) -> Found {
        let search = self.search;
        let wanted = search.wanted.iter().map(tsquery).collect::<Vec<_>>().join(" & ");
        let excluded: String =
            search.excluded.iter().map(|phrase| format!(" & !({})", tsquery(phrase))).collect();
        let whole_query = self.query(wanted.clone() + &excluded);
        let wanted_query = self.query(wanted);
        let condition = self.sql.fill(&format!("{} @@ {whole_query}", self.document));
        Found { condition, relevance: self.rank(&wanted_query) }
    }

    /// Tests the texts with regular expressions. The index narrows the rows down only if it has
    /// doudou's own keys. `is_long` tests whether a row is too long for the index.
    fn in_texts(mut self, is_long: &str) -> Found {
        let search = self.search;
        let text = self.joined_text();
        let mut condition = search.test(|phrase| {
            let test = self.regex_test(&text, phrase);
            self.sql.fill(&test)
        });

        if splits_words(self.lookup.index) {
            let keys = search.wanted.iter().flat_map(Phrase::keys);
            let keys: Vec<_> = keys.map(|(key, is_prefix)| lexeme(&key, is_prefix)).collect();
            let query = format!("lower({})::tsquery", self.sql.slot(keys.join(" & ")));
            let candidates = format!("({} @@ {query} OR {})", self.document, marked(is_long));
            condition = self.sql.fill(&candidates).and(condition);
        }
        Found { condition, relevance: search.coverage(self.sql.fill(&text), "length") }
    }

    /// Searches an index of the words that the server's parser finds, and then tests each phrase.
    /// `is_long` tests whether a row is too long for the index.
    fn in_parsed_words(mut self, is_long: &str) -> Found {
        let search = self.search;
        let has_language = self.lookup.index.language.is_some();
        let text = self.joined_text();
        let query = all_words(search, &self.language, &mut self.sql);
        let long_rows = long_rows(self.lookup, is_long, &mut self.sql);
        let mut condition =
            self.sql.fill(&format!("({} @@ {query} OR {long_rows})", self.document));

        for phrase in &search.wanted {
            let mut test = if has_language {
                // A stop word such as "the" gives an empty `tsquery`, which matches no row. Treat a
                // wanted stop word as found, so that the other words decide.
                let phrase_query = self.query(tsquery(&spaced(phrase)));
                format!("numnode({phrase_query}) = 0 OR {}", self.query_test(&phrase_query))
            } else {
                self.regex_test(&text, phrase)
            };
            // The index has decided on a single word already, except in a long row.
            if phrase.words().len() == 1 {
                test = format!("NOT {is_long} OR {test}");
            }
            condition = condition.and(self.sql.fill(&format!("({test})")));
        }

        for phrase in &search.excluded {
            let test = if has_language {
                let phrase_query = self.query(tsquery(&spaced(phrase)));
                self.query_test(&phrase_query)
            } else {
                self.regex_test(&text, phrase)
            };
            condition = condition.and(self.sql.fill(&format!("({test})")).not());
        }

        if has_language {
            // A search for stop words alone finds nothing, not even the long rows.
            condition = condition.and(self.sql.fill(&format!("numnode({query}) > 0")));
        }
        Found { condition, relevance: self.rank(&query) }
    }

    /// Returns the call of `to_tsquery` for a text.
    fn query(&mut self, text: String) -> String {
        let text = self.sql.slot(text);
        format!("to_tsquery({}, {text})", self.language)
    }

    fn rank(&self, query: &str) -> Expr {
        self.sql.fill(&format!("coalesce(ts_rank({}, {query}), 0)", self.document))
    }

    /// Returns the texts of all columns, with a boundary between them and at each end.
    fn joined_text(&self) -> String {
        if !self.lookup.is_spread {
            return format!("concat_ws(chr(1), '', {}, '')", self.columns.join(", "));
        }
        // In a write, Citus accepts only immutable functions of a column.
        let columns = self.columns.iter();
        let parts =
            columns.map(|column| format!(" || coalesce(CAST({column} AS text) || chr(1), '')"));
        format!("(chr(1){})", parts.collect::<String>())
    }

    /// Tests the [`joined_text`](Self::joined_text) for a phrase.
    fn regex_test(&mut self, text: &str, phrase: &Phrase) -> String {
        let folding = if self.lookup.is_ngram() { Folding::Pairs } else { Folding::Collation };
        format!("{text} COLLATE \"C\" ~ {}", self.sql.slot(phrase.pattern(folding, escape)))
    }

    /// Tests the whole texts of the columns against a `tsquery`, without the index.
    fn query_test(&self, query: &str) -> String {
        in_windows(&self.columns.join(", "), &parsed(self.lookup.index, "part"), query)
    }
}

fn lexeme(text: &str, is_prefix: bool) -> String {
    let text = text.replace('\\', r"\\").replace('\'', "''");
    format!("'{text}'{}", if is_prefix { ":*" } else { "" })
}

/// Returns the whole words of a phrase, and the prefix that follows them.
fn split_prefix(phrase: &Phrase) -> (&str, Option<&str>) {
    if !phrase.is_prefix {
        return (&phrase.text, None);
    }
    match phrase.text.rsplit_once(is_separator) {
        Some((words, prefix)) => (words, Some(prefix)),
        None => ("", Some(&phrase.text)),
    }
}

/// Returns the argument of `to_tsquery` for a phrase.
fn tsquery(phrase: &Phrase) -> String {
    let (words, prefix) = split_prefix(phrase);
    let mut lexemes = Vec::new();
    if !words.is_empty() {
        lexemes.push(lexeme(words, false));
    }
    if let Some(prefix) = prefix {
        lexemes.push(lexeme(prefix, true));
    }
    lexemes.join(" <-> ")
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
    let mut calls = Vec::new();
    for (function, text) in parts {
        if !text.trim().is_empty() {
            calls.push(format!("{function}({language}, {})", sql.slot(text)));
        }
    }
    format!("({})", calls.join(" && "))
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
    if lookup.is_spread {
        return marked(is_long);
    }
    let inner_is_long = keys(table, index, identifier).and_then(|keys| keys.is_long);
    let (Some(key), Some(inner_is_long)) = (&table.primary_key, inner_is_long) else {
        return marked(is_long);
    };

    let name: Vec<_> = table.namespace.iter().chain([name]).map(|part| identifier(part)).collect();
    let rows = format!("FROM {} WHERE {}", name.join("."), marked(&inner_is_long));
    // The caller joins this test to the index match with `OR`. There, `IN (SELECT …)` would scan
    // the whole table, while an array is computed first and then looked up in the key's index.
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
