//! Reads what a user typed into a search field.

use doudou_schema::declared::{Index, Table};
use sea_query::Expr;

use super::scope::Scope;
use crate::error::Result;

/// The number of characters that are read. It keeps a search within the limits of all databases.
const MAX_LENGTH: usize = 256;

/// A search of a full-text index. Each phrase has a letter or a digit, and neither a quote nor a
/// control character. The database splits it into words, as it does the rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Search {
    /// The position among the indexes of the table.
    index: usize,
    pub(crate) wanted: Vec<String>,
    pub(crate) excluded: Vec<String>,
}

/// A full-text index within a statement.
pub(crate) struct Lookup<'a> {
    /// The table's name in the database.
    pub(crate) name: String,
    pub(crate) table: &'a Table,
    pub(crate) index: &'a Index,
    pub(crate) columns: Vec<Expr>,
    pub(crate) primary_key: Vec<Expr>,
}

/// The SQL of a search. Neither part is ever `NULL` for an index of texts.
pub(crate) struct Found {
    pub(crate) condition: Expr,
    pub(crate) relevance: Expr,
}

impl Search {
    pub(crate) fn new(index: usize, text: &str) -> Self {
        let letters = text.trim_start().chars().take(MAX_LENGTH + 1);
        let mut text = String::from_iter(letters.map(|letter| match letter {
            '“' | '”' | '„' => '"',
            _ if letter.is_control() || letter.is_whitespace() => ' ',
            _ => letter,
        }));
        if text.chars().count() > MAX_LENGTH {
            // Half a word would match nothing.
            text.truncate(text.rfind(' ').unwrap_or(text.len()));
        }
        let mut search = Self { index, wanted: Vec::new(), excluded: Vec::new() };
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            let list =
                if rest.starts_with('-') { &mut search.excluded } else { &mut search.wanted };
            rest = rest.trim_start_matches('-');
            let (phrase, after) = match rest.strip_prefix('"') {
                Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
                None => rest.split_at(rest.find([' ', '"']).unwrap_or(rest.len())),
            };
            if phrase.contains(char::is_alphanumeric) && !list.iter().any(|other| other == phrase) {
                list.push(phrase.to_owned());
            }
            rest = after.trim_start();
        }
        search
    }

    /// Returns the wanted and the excluded phrases in quotes, each after its operator.
    pub(crate) fn quoted(&self, and: &str, not: &str) -> [String; 2] {
        [(&self.wanted, and), (&self.excluded, not)].map(|(phrases, operator)| {
            phrases.iter().map(|phrase| format!(" {operator}\"{phrase}\"")).collect()
        })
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
        self.dialect.search(search, Lookup { name, table, index, columns, primary_key })
    }
}
