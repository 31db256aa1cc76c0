//! Judges raw SQL by its words, on any database. A word in a string or a comment counts too, which
//! only makes a connection more careful.

#[derive(Default)]
pub(super) struct Hints {
    /// Whether it is a query that could write only through a function.
    pub(super) is_query: bool,
    /// Whether it is a query that calls no function either.
    pub(super) is_pure: bool,
    /// Whether it can commit a part of its work.
    pub(super) commits: bool,
    /// Whether it may take or release a lock that lasts as long as its session.
    pub(super) locks: bool,
}

impl Hints {
    pub(super) fn of(sql: &str) -> Self {
        let is = |word: &[u8], list: &[&str]| {
            list.iter().any(|own| word.eq_ignore_ascii_case(own.as_bytes()))
        };
        let is_gap = |byte: &u8| !byte.is_ascii_alphanumeric() && *byte != b'_';
        let mut words = sql.as_bytes().split(is_gap).filter(|word| word.len() > 1).peekable();
        let is_query = words.peek().is_some_and(|word| is(word, &["SELECT", "WITH"]));
        let mut hints = Self { is_query, ..Self::default() };
        for word in words.filter(|word| word.len() >= 4) {
            hints.is_query &= !is(word, &["INTO", "UPDATE", "DELETE"]);
            hints.commits |= is(word, &["CALL", "COMMIT", "CONCURRENTLY"]);
            hints.locks |= word.len() >= 8
                && word.split(|byte| *byte == b'_').any(|part| is(part, &["LOCK", "UNLOCK"]));
        }
        Self { is_pure: hints.is_query && !sql.contains('(') && !sql.contains(';'), ..hints }
    }
}
