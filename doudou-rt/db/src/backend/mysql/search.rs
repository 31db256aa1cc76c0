//! Searches a `FULLTEXT` index.
//!
//! The index lacks short words and stop words, and finds no row if one of them is required. So it
//! gets only the other words, and regular expressions test the rest. With the `ngram` parser, the
//! index only narrows the rows down.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use doudou_model::declared::words::PIECE;
use doudou_model::mysql::sql::identifier;
use doudou_model::mysql::sql::search::{TOO_LONG, folded, words_name};
use sea_query::{Expr, ExprTrait as _};
use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};

use crate::driver::errors::warn_once;
use crate::sql::phrase::{Folding, Phrase};
use crate::sql::{Found, Lookup, Search, Template};

/// The most terms that narrow the rows down. The server reads all rows of each from the index.
const MAX_TERMS: usize = 16;

/// The default stop words. Reading them from the server needs the `PROCESS` privilege.
const STOP_WORDS: &str = "a about an are as at be by com de en for from how i in is it la of on or \
                          that the this to und was what when where who will with www";

/// The server's rules for the words of an index.
pub(super) struct Tokenizer {
    lengths: RangeInclusive<usize>,
    stop_words: Vec<String>,
    /// The number of characters in a term of the `ngram` parser.
    gram: usize,
}

impl Default for Tokenizer {
    fn default() -> Self {
        Self {
            lengths: 3..=84,
            stop_words: STOP_WORDS.split(' ').map(str::to_owned).collect(),
            gram: 2,
        }
    }
}

fn is_letter(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// Whether the server may take a word in lower case for `stop`, or a prefix for its start.
fn may_be_stop_word(word: &str, is_prefix: bool, stop: &str) -> bool {
    let length = word.chars().count();
    let stop_length = stop.chars().count();
    let has_fitting_length = if is_prefix { length <= stop_length } else { length == stop_length };
    // The collation may take a letter with an accent for any plain one: `thé` is `the`.
    let may_equal = |plain: char, letter: char| plain == letter || ('À'..='ɏ').contains(&letter);
    has_fitting_length
        && stop.chars().zip(word.chars()).all(|(plain, letter)| may_equal(plain, letter))
}

impl Tokenizer {
    /// Reads the server's settings.
    pub(super) async fn learn(&mut self, physical: &mut MySqlConnection) -> sqlx::Result<()> {
        let sql = "SELECT @@innodb_ft_min_token_size, @@innodb_ft_max_token_size, @@innodb_ft_server_stopword_table";
        let row = physical.fetch_one(sql).await?;
        let length = |at| row.try_get_unchecked::<u8, _>(at).map(usize::from);
        self.lengths = length(0)?..=length(1)?;

        if let Some(row) = physical.fetch_optional("SHOW VARIABLES LIKE 'ngram_token_size'").await?
        {
            self.gram = row.try_get_unchecked::<&str, _>(1)?.parse().unwrap_or(self.gram);
        }

        let table: Option<&str> = row.try_get_unchecked(2)?;
        if let Some((database, table)) = table.and_then(|name| name.split_once('/')) {
            let sql =
                format!("SELECT lower(value) FROM {}.{}", identifier(database), identifier(table));
            let rows = physical.fetch_all(AssertSqlSafe(sql)).await?;
            self.stop_words.extend(rows.iter().filter_map(|row| row.try_get_unchecked(0).ok()));
        }
        Ok(())
    }

    /// Whether a word is certain to be indexed, or each word with this prefix.
    fn indexes(&self, word: &str, is_prefix: bool) -> bool {
        let lower = word.to_lowercase();
        self.lengths.contains(&word.chars().count())
            && word.chars().all(|letter| is_letter(letter) && letter.len_utf8() < 4)
            && !self.stop_words.iter().any(|stop| may_be_stop_word(&lower, is_prefix, stop))
    }

    /// Whether MySQL's `ngram` parser is certain to index these characters. It omits those that
    /// contain a stop word, and the collation may take another letter for one of a stop word.
    fn indexes_gram(&self, gram: &str) -> bool {
        // The server's table of letters is old. It drops a term with a newer one from a query.
        let is_certain = |letter: char| {
            matches!(letter,
                '0'..='9' | 'A'..='Z' | 'a'..='z'
                | 'Α'..='Ρ' | 'Σ'..='Ω' | 'α'..='ω' | 'А'..='я'
                | '\u{5d0}'..='\u{5ea}' | '\u{621}'..='\u{63a}' | '\u{641}'..='\u{64a}'
                | '\u{905}'..='\u{939}' | '\u{e01}'..='\u{e2e}'
                | 'ぁ'..='ゔ' | 'ァ'..='ヺ' | '\u{3400}'..='\u{4db5}' | '\u{4e00}'..='\u{9fa5}'
                | '\u{ac00}'..='\u{d7a3}'
            )
        };
        let lower = gram.to_lowercase();
        gram.chars().all(is_certain) && !self.stop_words.iter().any(|stop| lower.contains(stop))
    }

    pub(super) fn search(&self, search: &Search, lookup: &Lookup<'_>, is_mysql: bool) -> Found {
        let mut matcher = Matcher::new(lookup, is_mysql);
        if lookup.is_ngram() {
            let candidates = if is_mysql {
                self.grams(search, lookup).map(|terms| matcher.against(terms))
            } else {
                self.words(search, lookup)
            };
            let mut found = matcher.scan(search);
            if let Some(candidates) = candidates {
                found.condition = candidates.and(found.condition);
            }
            return found;
        }

        if let Some(warning) = search.unsplit(lookup) {
            warn_once(warning);
            return matcher.scan(search);
        }

        // The words of any other parser are unknown, so the index alone decides.
        if lookup.index.parser.is_some() {
            let wanted = search.wanted.iter().map(|phrase| boolean_term('+', phrase));
            let excluded = search.excluded.iter().map(|phrase| boolean_term('-', phrase));
            let relevance = matcher.against(wanted.chain(excluded).collect());
            return Found { condition: relevance.clone(), relevance };
        }
        self.search_without_parser(search, matcher)
    }

    /// Searches the index for the words that it is certain to have, and tests the other phrases
    /// with regular expressions.
    fn search_without_parser(&self, search: &Search, mut matcher: Matcher) -> Found {
        let is_indexed = |phrase: &Phrase| !phrase.is_prefix && self.indexes(&phrase.text, false);
        let mut terms = String::new();
        let mut tests = Vec::new();
        for phrase in &search.wanted {
            let words = phrase.text.rsplit(|letter: char| letter.is_ascii() && !is_letter(letter));
            for (from_end, word) in words.enumerate() {
                let is_prefix = phrase.is_prefix && from_end == 0;
                if self.indexes(word, is_prefix) {
                    terms += &format!("+{word}{} ", if is_prefix { "*" } else { "" });
                }
            }
            if !is_indexed(phrase) {
                tests.push(matcher.has(phrase));
            }
        }
        for phrase in &search.excluded {
            if !terms.is_empty() && is_indexed(phrase) {
                terms += &format!("-{} ", phrase.text);
            } else {
                tests.push(matcher.has(phrase).not());
            }
        }

        let candidates = if terms.is_empty() {
            Expr::Constant(true.into())
        } else {
            matcher.against(terms.clone())
        };
        // With outdated statistics of the table, InnoDB's rank is infinite.
        let relevance = Expr::cust_with_expr("least(?, 1e30)", matcher.against(terms));
        Found { condition: tests.into_iter().fold(candidates, Expr::and), relevance }
    }

    /// Returns the terms that every match has in an `ngram` index of MySQL, if there are any.
    fn grams(&self, search: &Search, Lookup { table, index, .. }: &Lookup<'_>) -> Option<String> {
        let of_column = index.columns().find_map(|name| table.column(name)?.collation.as_ref());
        let collation = of_column.or(table.collation.as_ref());
        let ignores_case = collation.is_none_or(|collation| collation.ends_with("_ci"));

        let mut grams = BTreeSet::new();
        for run in search.wanted.iter().flat_map(Phrase::runs) {
            grams.extend(run.chars().collect::<Vec<_>>().windows(self.gram).map(String::from_iter));
        }
        grams.retain(|gram| {
            self.indexes_gram(gram) && (ignores_case || gram.to_lowercase() == gram.to_uppercase())
        });
        if grams.is_empty() {
            return None;
        }

        let grams: String = grams.iter().take(MAX_TERMS).map(|gram| format!("+{gram} ")).collect();
        // During a release, the server may search an older index without the parser instead.
        let mut words = search.wanted.iter().flat_map(Phrase::runs);
        let word = words.find(|word| word.is_ascii() && self.indexes(word, false));
        Some(format!("({grams}) {}", word.unwrap_or_default()))
    }

    /// Searches the column that stands in for an `ngram` index on MariaDB. It has each word in
    /// hexadecimal, followed by `20`, the code of a space.
    fn words(&self, search: &Search, lookup: &Lookup<'_>) -> Option<Expr> {
        let is_indexed = |bytes: usize| self.lengths.contains(&(2 * bytes + 2));
        let mut keys: BTreeSet<_> = search.wanted.iter().flat_map(Phrase::keys).collect();
        keys.retain(|(key, is_prefix)| {
            // A prefix may go on to `PIECE` letters, each of up to three bytes.
            let longest = if *is_prefix { 3 * PIECE } else { key.len() };
            is_indexed(key.len()) && is_indexed(longest)
        });
        if keys.is_empty() {
            return None;
        }

        let mut sql = Template::default();
        let mut terms = Vec::new();
        for (key, is_prefix) in keys.into_iter().take(MAX_TERMS) {
            let end = if is_prefix { "*" } else { "20" };
            terms.push(format!("' +(', hex({}), '{end} {TOO_LONG})'", folded(&sql.slot(key))));
        }
        let column = sql.slot(Expr::col((lookup.name.clone(), words_name(lookup.index.columns()))));
        let test =
            format!("MATCH ({column}) AGAINST (concat({}) IN BOOLEAN MODE)", terms.join(", "));
        Some(sql.fill(&test))
    }
}

/// Writes a phrase for `BOOLEAN MODE`. `sign` is `+` if it is wanted, and `-` if it is excluded.
fn boolean_term(sign: char, phrase: &Phrase) -> String {
    match phrase.words()[..] {
        [word] if phrase.is_prefix => format!("{sign}{word}* "),
        _ => format!("{sign}\"{}\" ", phrase.text),
    }
}

/// Builds tests on the columns of an index.
struct Matcher {
    sql: Template,
    /// The list of the columns, as slots of `sql`.
    columns: String,
    /// The texts of all columns, with a boundary between them and at each end.
    text: Expr,
    folding: Folding,
    is_mysql: bool,
}

impl Matcher {
    fn new(lookup: &Lookup<'_>, is_mysql: bool) -> Self {
        let mut sql = Template::default();
        let columns = sql.list(&lookup.columns);
        let text = sql.fill(&format!(
            "CONVERT(concat_ws(char(1 USING ascii), '', {columns}, '') USING utf8mb4) COLLATE utf8mb4_bin"
        ));
        let folding = if lookup.is_ngram() { Folding::Pairs } else { Folding::Collation };
        Self { sql, columns, text, folding, is_mysql }
    }

    /// Searches the index for terms in the syntax of `BOOLEAN MODE`.
    fn against(&mut self, terms: String) -> Expr {
        let terms = self.sql.slot(terms);
        self.sql.fill(&format!("MATCH ({}) AGAINST ({terms} IN BOOLEAN MODE)", self.columns))
    }

    /// Tests the texts for a phrase, without the index.
    fn has(&self, phrase: &Phrase) -> Expr {
        has_phrase(self.text.clone(), phrase, self.folding, self.is_mysql)
    }

    /// Searches the texts, without the index.
    fn scan(self, search: &Search) -> Found {
        let condition = search.test(|phrase| self.has(phrase));
        Found { condition, relevance: search.coverage(self.text, "char_length") }
    }
}

/// Tests a text for a phrase.
///
/// MySQL fails at its `regexp_time_limit`, so it gets a long text in parts that overlap.
fn has_phrase(text: Expr, phrase: &Phrase, folding: Folding, is_mysql: bool) -> Expr {
    let mut sql = Template::default();
    let text = sql.slot(text);
    let pattern = sql.slot(phrase.pattern(folding, |code| format!(r"\x{{{code:x}}}")));
    if !is_mysql {
        return sql.fill(&format!("({text} REGEXP {pattern})"));
    }
    sql.fill(&format!(
        "IF(length({text}) <= 32000, {text} REGEXP {pattern}, \
         (SELECT max(substr({text}, n * 30000 - 29999, 32000) REGEXP {pattern}) FROM JSON_TABLE(\
         concat('[0', repeat(',0', char_length({text}) DIV 30000), ']'), '$[*]' \
         COLUMNS (n FOR ORDINALITY)) AS doudou_parts))"
    ))
}
