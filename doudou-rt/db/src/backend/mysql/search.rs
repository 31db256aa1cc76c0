//! Searches a `FULLTEXT` index.
//!
//! The index lacks short words and stop words, and finds no row if one of them is required. So it
//! gets only the other words, and regular expressions test the rest.

use std::ops::RangeInclusive;

use doudou_schema::mysql::sql::identifier;
use sea_query::{Expr, ExprTrait as _};
use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};

use crate::sql::{Found, Lookup, Search};

/// The default stop words. Reading them from the server needs the `PROCESS` privilege.
const STOP_WORDS: &str = "a about an are as at be by com de en for from how i in is it la of on or \
                          that the this to und was what when where who will with www";

/// The server's rules for the words of an index.
pub(super) struct Tokenizer {
    lengths: RangeInclusive<usize>,
    stop_words: Vec<String>,
}

impl Default for Tokenizer {
    fn default() -> Self {
        Self { lengths: 3..=84, stop_words: STOP_WORDS.split(' ').map(str::to_owned).collect() }
    }
}

fn is_letter(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

impl Tokenizer {
    /// Reads the server's settings.
    pub(super) async fn learn(&mut self, link: &mut MySqlConnection) -> sqlx::Result<()> {
        let sql = "SELECT @@innodb_ft_min_token_size, @@innodb_ft_max_token_size, @@innodb_ft_server_stopword_table";
        let row = link.fetch_one(sql).await?;
        let length = |at| row.try_get_unchecked::<u8, _>(at).map(usize::from);
        self.lengths = length(0)?..=length(1)?;
        let table: Option<&str> = row.try_get_unchecked(2)?;
        if let Some((database, table)) = table.and_then(|name| name.split_once('/')) {
            let sql =
                format!("SELECT lower(value) FROM {}.{}", identifier(database), identifier(table));
            let rows = link.fetch_all(AssertSqlSafe(sql)).await?;
            self.stop_words.extend(rows.iter().filter_map(|row| row.try_get_unchecked(0).ok()));
        }
        Ok(())
    }

    /// Whether a word is certain to be indexed.
    fn indexes(&self, word: &str) -> bool {
        let lower = word.to_lowercase();
        // The collation may take a letter with an accent for any plain one: `thé` is `the`.
        let may_be = |stop: &String| {
            stop.chars().count() == lower.chars().count()
                && stop
                    .chars()
                    .zip(lower.chars())
                    .all(|(plain, own)| plain == own || ('À'..='ɏ').contains(&own))
        };
        self.lengths.contains(&word.chars().count())
            && word.chars().all(|letter| is_letter(letter) && letter.len_utf8() < 4)
            && !self.stop_words.iter().any(may_be)
    }

    pub(super) fn search(
        &self,
        search: &Search,
        Lookup { index, columns, .. }: Lookup<'_>,
    ) -> Found {
        let list = vec!["?"; columns.len()].join(", ");
        let with = |sql: String, text: String| {
            Expr::cust_with_exprs(sql, columns.iter().cloned().chain([text.into()]))
        };
        let against = |text| with(format!("MATCH ({list}) AGAINST (? IN BOOLEAN MODE)"), text);
        if index.parser.is_some() {
            let relevance = against(search.quoted("+", "-").concat());
            return Found { condition: relevance.clone(), relevance };
        }
        let has = |phrase: &str| {
            let words = phrase.split(|letter| !is_letter(letter)).filter(|word| !word.is_empty());
            let words = Vec::from_iter(words).join(r"[^\p{L}\p{N}]+");
            // In a longer text, MySQL could reach its `regexp_time_limit`.
            let sql =
                format!("CONVERT(left(concat_ws(' ', {list}), 100000) USING utf8mb4) REGEXP ?");
            with(sql, format!(r"(?i)\b{words}(?!\w)"))
        };
        let mut indexed = String::new();
        let mut tests = Vec::new();
        for phrase in &search.wanted {
            let words = phrase.split(|letter: char| letter.is_ascii() && !is_letter(letter));
            indexed.extend(words.filter(|word| self.indexes(word)).map(|word| format!("+{word} ")));
            tests.extend((!self.indexes(phrase)).then(|| has(phrase)));
        }
        for phrase in &search.excluded {
            if !indexed.is_empty() && self.indexes(phrase) {
                indexed += &format!("-{phrase} ");
            } else {
                tests.push(has(phrase).not());
            }
        }
        let first =
            if indexed.is_empty() { Expr::Constant(true.into()) } else { against(indexed.clone()) };
        Found { condition: tests.into_iter().fold(first, Expr::and), relevance: against(indexed) }
    }
}
