//! Full-text indexes with the `ngram` parser on MariaDB, which lacks that parser.
//!
//! An invisible stored column holds the words of the texts, and the index is on that column. Each
//! word is in hexadecimal, with the code of a space at its end, so none is too short, a stop word,
//! or split by the server. Like the column of a partial index, it exists only in SQL.

use super::identifier;
use super::lex::{Token, tokens};
use crate::declared::names::hash;
use crate::declared::words::{NGRAM, PIECE, is_ngram};
use crate::mysql::model::{Index, IndexKey, IndexKind, IndexPart, Server, Table};

/// One of [`LETTERS`](crate::declared::words::LETTERS), in lower case and as UTF-8. The server
/// would validate a text again after each match, which takes quadratic time; it doesn't for bytes.
const LETTER: &str = concat!(
    r"[0-9a-z]|(?!\xC3[\x97\xB7]|\xD8[\x8C\x9B-\x9F]|\xDB\x94|\xE0\xA5[\xA4\xA5]|",
    r"\xE0[\xB8-\xBB]|\xE1[\x80-\x82\x9E\x9F])[\xC3-\xE1][\x80-\xBF]+"
);

/// The only word of a row whose texts exceed 1 MB. Each search reads such rows.
pub const TOO_LONG: &str = "TOOLONG";

/// The most bytes of a row's texts that are indexed. Their codes must fit `max_allowed_packet`.
const LONGEST: u32 = 1_000_000;

/// Returns the name of the column with the words of these columns.
///
/// It depends on their names, so that each version finds its index while they change.
pub fn words_name<'a>(columns: impl Iterator<Item = &'a str>) -> String {
    format!("doudou_search_{:08x}", hash([&*columns.collect::<Vec<_>>().join(",").to_lowercase()]))
}

/// Returns the SQL that turns a text to lower case as the index does.
#[must_use]
pub fn folded(text: &str) -> String {
    format!("lower(CONVERT({text} USING utf8mb4) COLLATE utf8mb4_general_ci)")
}

/// Returns the name of the column that holds the words of an index, if it needs one.
#[doc(hidden)]
pub fn words_column(index: &Index, server: &Server) -> Option<String> {
    let is_needed = server.mariadb(10, 3, 3)
        && index.kind == IndexKind::Fulltext
        && is_ngram(index.parser.as_deref());
    is_needed.then(|| words_name(index.columns()))
}

/// Returns the definition of the [`words_column`].
#[doc(hidden)]
pub fn words_definition(index: &Index, server: &Server) -> Option<String> {
    let name = identifier(&words_column(index, server)?);

    // The server refuses a bare `char` column, because `sql_mode` decides on its padding.
    let trimmed = |column| format!("rtrim({})", identifier(column));
    let columns = index.columns().map(trimmed).collect::<Vec<_>>().join(", ");
    let text = folded(&format!("concat_ws(' ', {columns})"));

    // The group captures up to `PIECE` letters, or one other non-ASCII character. Any other ASCII
    // character matches outside the group, so it is replaced by just the space.
    let word = format!(r"((?:{LETTER}){{1,{PIECE}}}|[\xC2-\xF4][\x80-\xBF]+)|[\x00-\x7F]");
    let word = super::string(&word);
    let codes = format!("hex(regexp_replace(CAST({text} AS binary), {word}, '\\\\1 '))");
    // A real space after the code of each space separates the words for the server. `replace` would
    // take quadratic time.
    let words = format!("regexp_replace(CAST({codes} AS binary), '20', '20 ')");

    let size = format!("octet_length(concat_ws(' ', {columns}))");
    Some(format!(
        "{name} longtext CHARACTER SET ascii GENERATED ALWAYS AS \
         (if({size} <= {LONGEST}, {words}, '{TOO_LONG}')) STORED INVISIBLE"
    ))
}

/// Replaces the columns of words with the columns that they are made of.
pub(super) fn fold_words(table: &mut Table) {
    for index in table.indexes.iter_mut().filter(|index| index.kind == IndexKind::Fulltext) {
        let [part] = &*index.parts else { continue };
        let is_indexed = |name: &str| part.key == IndexKey::Column(name.to_owned());
        let Some(at) = table.columns.iter().position(|column| is_indexed(&column.name)) else {
            continue;
        };
        let Some(generated) = &table.columns[at].generated else { continue };

        // The expression lists the columns twice: for the size, and for the words.
        let names = quoted_names(&generated.expression);
        let sources = names[..names.len() / 2].iter().map(String::as_str);
        // Only a column that `words_definition` made is named after these columns.
        if table.columns[at].name == words_name(sources.clone()) {
            table.columns.remove(at);
            index.parts = sources.map(IndexPart::column).collect();
            index.parser = Some(NGRAM.to_owned());
        }
    }
}

/// Returns the names in backticks, or none if the SQL is malformed.
fn quoted_names(sql: &str) -> Vec<String> {
    let mut names = Vec::new();
    for spanned in tokens(sql).unwrap_or_default() {
        if let Token::Name(name) = spanned.token {
            names.push(name.into_owned());
        }
    }
    names
}
