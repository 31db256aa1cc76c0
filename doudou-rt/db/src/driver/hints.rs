//! Judges raw SQL by its words, on any database. A word in a string or a comment counts too, which
//! only makes a connection more careful.

pub(super) struct Hints {
    /// Whether it is a query that could write only through a function.
    pub(super) is_query: bool,
    /// Whether it is a query that calls no function either.
    pub(super) is_pure: bool,
    /// Whether it can commit a part of its work.
    pub(super) commits: bool,
    /// Whether it may leave a lock, a setting or other state in its session.
    pub(super) has_state: bool,
}

impl Hints {
    pub(super) fn of(sql: &str) -> Self {
        let is = |word: &[u8], list: &[&str]| {
            list.iter().any(|own| word.eq_ignore_ascii_case(own.as_bytes()))
        };
        let is_gap = |byte: &u8| !byte.is_ascii_alphanumeric() && *byte != b'_';
        // After a leading comment, the first word is empty.
        let mut words = sql.trim_ascii_start().as_bytes().split(is_gap);
        let first = words.next().unwrap_or_default();
        let is_query = is(first, &["SELECT", "WITH"]);
        let is_plain = is_query || is(first, &["INSERT", "UPDATE", "DELETE"]);
        let mut hints = Self {
            is_query,
            is_pure: false,
            commits: is(first, &["CALL", "COMMIT"]),
            has_state: !is_plain || sql.contains(":="),
        };
        let may_count = |word: &&[u8]| {
            word.len() >= 8 || word.len() >= 4 && b"cdinu".contains(&(word[0] | 0x20))
        };
        for word in words.filter(may_count) {
            hints.is_query &= !is(word, &["INTO", "UPDATE", "DELETE", "NEXT"]);
            hints.commits |= is(word, &["CALL", "COMMIT", "CONCURRENTLY"]);
            hints.has_state |= word.len() >= 8
                && word
                    .split(|byte| *byte == b'_')
                    .any(|part| is(part, &["LOCK", "UNLOCK", "CONFIG"]));
        }
        Self { is_pure: hints.is_query && !sql.contains('(') && !sql.contains(';'), ..hints }
    }
}

/// Returns whether each parenthesis of a single query follows an operator, a keyword or a standard
/// function, so that it calls no stored function.
pub(super) fn calls_nothing(sql: &str) -> bool {
    const HARMLESS: &str = "SELECT FROM JOIN ON USING WHERE HAVING AND OR NOT IN EXISTS ALL AS UNION \
                            OVER COUNT SUM MIN MAX AVG COALESCE CAST LOWER UPPER";
    let is_gap = |it: char| it.is_ascii_whitespace() || "(),=<>+-*/".contains(it);
    let is_harmless = |(at, _): (usize, &str)| {
        let before = sql[..at].trim_ascii_end();
        let rest = before.trim_end_matches(|it| !is_gap(it));
        let word = &before[rest.len()..];
        !rest.trim_ascii_end().ends_with('.')
            && (word.is_empty() || HARMLESS.split(' ').any(|it| it.eq_ignore_ascii_case(word)))
    };
    // A comment could stand between a name and its parenthesis.
    ![";", "--", "/*", "#"].iter().any(|it| sql.contains(it))
        && sql.match_indices('(').all(is_harmless)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_words_before_a_parenthesis_call_nothing() {
        assert!(calls_nothing("SELECT count(*) FROM t WHERE ((id IN (1)) OR a = (SELECT 1))"));
        for call in
            ["f", "f\n", "s.count", "s . count", "`a in`", "éin", "f$in", "f/**/", "f -- in\n"]
        {
            assert!(!calls_nothing(&format!("SELECT max({call}(1))")), "{call}");
        }
    }

    #[test]
    fn only_a_plain_query_is_pure() {
        assert!(Hints::of("\n select a FROM t WHERE b = ?").is_pure);
        for sql in
            ["-- select\nCALL p", "/* with */ TRUNCATE t", "SELECT NEXT VALUE FOR s", "SELECT f()"]
        {
            assert!(!Hints::of(sql).is_pure, "{sql}");
        }
    }
}
