//! Reads what a user typed into a search field.

use doudou_model::declared::{Index, Table, words};
use sea_query::{BinOper, Expr, ExprTrait as _};

use super::condition::balanced;
use super::phrase::{Phrase, is_letter, is_separator};
use super::scope::Scope;
use crate::error::Result;

/// The number of characters that are read. It keeps a search within the limits of all databases.
const MAX_LENGTH: usize = 256;

/// A search of a full-text index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Search {
    /// The position among the indexes of the table.
    index: usize,
    pub(crate) wanted: Vec<Phrase>,
    pub(crate) excluded: Vec<Phrase>,
}

/// A full-text index within a statement.
pub(crate) struct Lookup<'a> {
    /// The table's name in the database.
    pub(crate) name: String,
    pub(crate) table: &'a Table,
    pub(crate) index: &'a Index,
    pub(crate) columns: Vec<Expr>,
    pub(crate) primary_key: Vec<Expr>,
    /// Whether the table has its rows on other servers.
    pub(crate) is_spread: bool,
}

/// The SQL of a search. Neither part is ever `NULL` for an index of texts.
pub(crate) struct Found {
    pub(crate) condition: Expr,
    pub(crate) relevance: Expr,
}

impl Search {
    /// Parses words and `"phrases"`. A `-` before one excludes it, and a `*` after it makes it a
    /// prefix.
    pub(crate) fn new(index: usize, text: &str) -> Self {
        let text = normalized(text);
        let mut search = Self { index, wanted: Vec::new(), excluded: Vec::new() };
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            let list =
                if rest.starts_with('-') { &mut search.excluded } else { &mut search.wanted };
            let (phrase, after) = split_first_phrase(rest.trim_start_matches('-'));
            let has_word =
                phrase.text.chars().any(|letter| letter.is_alphanumeric() && !is_separator(letter));
            if has_word && !list.contains(&phrase) {
                list.push(phrase);
            }
            rest = after.trim_start();
        }
        search
    }

    /// Returns the condition, given a test for one phrase.
    pub(crate) fn test(&self, mut has: impl FnMut(&Phrase) -> Expr) -> Expr {
        let mut tests: Vec<_> = self.wanted.iter().map(&mut has).collect();
        tests.extend(self.excluded.iter().map(|phrase| has(phrase).not()));
        balanced(BinOper::And, tests)
    }

    /// Returns a relevance that needs no index: the share of a text that the wanted words cover.
    /// `length` is the function that counts characters.
    pub(crate) fn coverage(&self, text: Expr, length: &str) -> Expr {
        let mut sql = Template::default();
        let text = sql.slot(text);
        // Each word costs a pass over the text.
        let runs = self.wanted.iter().flat_map(Phrase::runs).take(8);
        let covered: Vec<_> = runs
            .map(|run| {
                let run = sql.slot(run.to_lowercase());
                format!("{length}({text}) - {length}(replace(lower({text}), {run}, ''))")
            })
            .collect();
        sql.fill(&format!("(({}) / ({length}({text}) + 1e2))", covered.join(" + ")))
    }

    /// Whether it has a script without spaces between its words.
    pub(crate) fn is_unspaced(&self) -> bool {
        let is_unspaced = |letter| {
            matches!(letter, '0'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{ff66}'..='\u{ff9f}' | '\u{20000}'..=char::MAX)
                && !is_letter(letter)
                && !is_separator(letter)
        };
        self.wanted.iter().chain(&self.excluded).any(|phrase| phrase.text.contains(is_unspaced))
    }

    /// Returns a warning if the search [`is_unspaced`](Self::is_unspaced) and the index has no parser.
    pub(crate) fn unsplit(&self, Lookup { name, index, .. }: &Lookup<'_>) -> Option<String> {
        if index.parser.is_some() || !self.is_unspaced() {
            return None;
        }
        Some(format!(
            "the full-text index `{}` of `{name}` doesn't split Chinese or Japanese text into \
             words, so it can't serve a search for that; declare `fulltext(parser = \"ngram\")`",
            index.name
        ))
    }
}

/// Returns the start of a search text, with plain quotes and plain spaces.
fn normalized(text: &str) -> String {
    // One more character shows whether the text is too long.
    let letters = text.trim_start().chars().take(MAX_LENGTH + 1);
    let mut text: String = letters
        .map(|letter| match letter {
            '“' | '”' | '„' => '"',
            _ if letter.is_control() || letter.is_whitespace() => ' ',
            _ => letter,
        })
        .collect();
    if text.chars().count() > MAX_LENGTH {
        // Half a word would match nothing.
        text.truncate(text.rfind(' ').unwrap_or(text.len()));
    }
    text
}

/// Returns the word or quoted phrase at the start of a text, and the rest of the text.
fn split_first_phrase(text: &str) -> (Phrase, &str) {
    let (words, rest) = match text.strip_prefix('"') {
        Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
        None => text.split_at(text.find([' ', '"']).unwrap_or(text.len())),
    };
    // A `*` after the closing quote belongs to the phrase.
    let star = if rest.starts_with('*') { "*" } else { "" };
    (Phrase::new(&[words, star].concat()), rest)
}

impl Lookup<'_> {
    pub(crate) fn is_ngram(&self) -> bool {
        words::is_ngram(self.index.parser.as_deref())
    }
}

/// The expressions within a text of SQL. Unlike with `?`, one can stand in several places.
#[derive(Default)]
pub(crate) struct Template(Vec<Expr>);

impl Template {
    /// Returns the text that stands for an expression.
    pub(crate) fn slot(&mut self, value: impl Into<Expr>) -> String {
        self.0.push(value.into());
        format!("\0{}\0", self.0.len() - 1)
    }

    /// Returns the text for a list of expressions.
    pub(crate) fn list(&mut self, values: &[Expr]) -> String {
        values.iter().map(|value| self.slot(value.clone())).collect::<Vec<_>>().join(", ")
    }

    /// Returns SQL as an expression, with each [`slot`](Self::slot) replaced by its value.
    pub(crate) fn fill(&self, sql: &str) -> Expr {
        // A slot is a number between two NUL characters, so every second part is one.
        let part = |(at, text): (usize, &str)| match text.parse::<usize>() {
            Ok(slot) if at % 2 == 1 => self.0[slot].clone(),
            _ => Expr::cust(text.trim_matches(' ').to_owned()),
        };
        let parts: Vec<_> = sql.split('\0').enumerate().map(part).collect();
        Expr::cust_with_exprs(vec!["?"; parts.len()].join(" "), parts)
    }
}

impl Scope<'_> {
    /// Returns the positions of the indexed columns.
    pub(super) fn searched(&self, search: &Search) -> Vec<usize> {
        let names = self.shape.table().indexes[search.index].columns();
        names.filter_map(|name| self.shape.position(name)).collect()
    }

    pub(super) fn search(&self, search: &Search) -> Result<Found> {
        if search.wanted.is_empty() {
            return Ok(Found {
                condition: Expr::Constant(false.into()),
                relevance: Expr::cust("0"),
            });
        }
        let table = self.shape.table();
        let index = &table.indexes[search.index];
        let columns = self.qualified(&self.searched(search));
        let primary_key = self.qualified(self.shape.key());
        let name = self.builder.table(self.shape);
        let is_spread = self.builder.is_spread(self.shape);
        self.dialect.search(search, Lookup { name, table, index, columns, primary_key, is_spread })
    }
}
