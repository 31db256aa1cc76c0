//! The rules by which full-text search splits a text, on every database.
//!
//! A run of [`LETTERS`] is a word, and [`SEPARATORS`] stand between words. Every other character,
//! such as a Chinese or Japanese one, is a word by itself. The ranges are explicit, because servers
//! differ in their locales and Unicode versions. Stored indexes depend on [`LETTERS`] and [`PIECE`].

use std::ops::RangeInclusive;

/// The letters, marks and digits of the scripts that put spaces between words, except Hangul.
pub const LETTERS: &[RangeInclusive<char>] = &[
    '0'..='9',
    'A'..='Z',
    'a'..='z',
    '\u{c0}'..='\u{d6}',
    '\u{d8}'..='\u{f6}',
    '\u{f8}'..='\u{60b}',
    '\u{60d}'..='\u{61a}',
    '\u{620}'..='\u{6d3}',
    '\u{6d5}'..='\u{963}',
    '\u{966}'..='\u{dff}',
    '\u{f00}'..='\u{fff}',
    '\u{10c0}'..='\u{177f}',
    '\u{1800}'..='\u{1fff}',
];

/// Spaces, punctuation and symbols. U+0001 is left out: it keeps a phrase within one column.
pub const SEPARATORS: &[RangeInclusive<char>] = &[
    '\u{2}'..='/',
    ':'..='@',
    '['..='`',
    '{'..='\u{bf}',
    '×'..='×',
    '÷'..='÷',
    '\u{60c}'..='\u{60c}',
    '\u{61b}'..='\u{61f}',
    '\u{6d4}'..='\u{6d4}',
    '\u{964}'..='\u{965}',
    '\u{2000}'..='\u{2bff}',
    '\u{3000}'..='\u{3004}',
    '\u{3008}'..='\u{3020}',
    '\u{30fb}'..='\u{30fb}',
    '\u{fe00}'..='\u{fe6f}',
    '\u{ff00}'..='\u{ff0f}',
    '\u{ff1a}'..='\u{ff20}',
    '\u{ff3b}'..='\u{ff40}',
    '\u{ff5b}'..='\u{ff65}',
    '\u{1f000}'..='\u{1faff}',
];

/// The most letters in a key of an index. A longer word has a key for each piece.
pub const PIECE: usize = 12;

/// The `parser` of an index that follows these rules.
pub const NGRAM: &str = "ngram";

/// Whether the `parser` of an index is [`NGRAM`].
#[must_use]
pub fn is_ngram(parser: Option<&str>) -> bool {
    parser.is_some_and(|name| name.eq_ignore_ascii_case(NGRAM))
}

/// Returns the inside of a regular expression's `[…]`. `escape` writes a code point.
pub fn class(ranges: &[RangeInclusive<char>], escape: fn(u32) -> String) -> String {
    let write = |letter: char| {
        if letter.is_ascii_alphanumeric() { letter.to_string() } else { escape(letter.into()) }
    };
    ranges
        .iter()
        .map(|range| format!("{}-{}", write(*range.start()), write(*range.end())))
        .collect()
}
