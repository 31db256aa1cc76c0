//! Judges raw SQL by its tokens, on any database.

use crate::sql::tokens::{Kind, Syntax, Token, with_comments};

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

/// Whether all strings end where the lexer thinks, and no further statement can run one. A session's
/// mode decides what a backslash means, and its version whether `/*!` begins a comment.
fn has_plain_strings(sql: &str) -> bool {
    !sql.contains(['\\', ';']) && !sql.contains("/*!") && !sql.contains("/*M!")
}

impl Hints {
    pub(super) fn of(sql: &str, syntax: Syntax) -> Self {
        let mut tokens = with_comments(sql, syntax);
        let first = tokens.find(|token| token.kind != Kind::Comment);
        let begins = |words| first.is_some_and(|token| token.is(words));
        let is_plain = begins("SELECT WITH INSERT UPDATE DELETE");
        let mut hints = Self {
            is_query: begins("SELECT WITH"),
            is_pure: true,
            commits: begins("CALL COMMIT"),
            has_state: !is_plain,
        };

        // Strings and comments are skipped only if none of them can run. A function or another
        // statement may run a string. Its words then count, which only makes a connection more
        // careful.
        let has_no_strings = || !sql.contains('\'') && has_plain_strings(sql);
        let skips_text = is_plain && (has_no_strings() || calls_nothing(sql, syntax));
        for token in tokens {
            if skips_text && (token.kind == Kind::Comment || token.text.starts_with('\'')) {
                continue;
            }
            hints.is_pure &= !token.text.contains(['(', ';']);
            hints.has_state |= token.text.contains(":=") || sql[token.start..].starts_with(":=");
            let words = token.text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
            for text in words {
                hints.note_word(Token { text, ..token });
            }
        }
        hints.is_pure &= hints.is_query;
        hints
    }

    /// Notes one word of a token. A string, a comment or a quoted name may have several.
    fn note_word(&mut self, word: Token<'_>) {
        self.is_query &= !word.is("INTO UPDATE DELETE NEXT");
        self.commits |= word.is("CALL COMMIT CONCURRENTLY");
        // These are parts of functions such as `get_lock` and `set_config`.
        let is_stateful = |text| Token { text, ..word }.is("LOCK UNLOCK CONFIG");
        self.has_state |= word.text.contains('_') && word.text.split('_').any(is_stateful);
    }
}

/// Returns whether each parenthesis of a single query follows an operator, a keyword or a standard
/// function, so that it calls no stored function.
pub(super) fn calls_nothing(sql: &str, syntax: Syntax) -> bool {
    const HARMLESS: &str = "SELECT FROM JOIN ON USING WHERE HAVING AND OR NOT IN EXISTS ALL AS UNION \
                            OVER COUNT SUM MIN MAX AVG COALESCE CAST LOWER UPPER";
    let tokens: Vec<_> =
        with_comments(sql, syntax).filter(|token| token.kind != Kind::Comment).collect();
    let is_harmless = |at: usize| match &tokens[..at] {
        // A qualified name such as `s.count` is not the standard function.
        [.., dot, _] if dot.is(".") => false,
        [.., before] => before.kind == Kind::Symbol || before.is(HARMLESS),
        [] => true,
    };
    has_plain_strings(sql) && (0..tokens.len()).filter(|at| tokens[*at].is("(")).all(is_harmless)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hints(sql: &str) -> Hints {
        Hints::of(sql, Syntax::BACKTICKS)
    }

    fn is_harmless(sql: &str) -> bool {
        calls_nothing(sql, Syntax::BACKTICKS)
    }

    #[test]
    fn a_word_in_a_string_counts_only_where_it_may_run() {
        assert!(hints("/* report */ SELECT 'update (all)' FROM t").is_pure);
        assert!(hints("EXECUTE IMMEDIATE 'commit'").commits);
        assert!(!hints(r"SELECT 'a\' INTO @b -- '").is_query);
        for sql in [
            "SELECT `get_lock`('a', 1)",
            "SELECT @a := 1",
            r"SELECT 'C:\', @a := 1",
            "SELECT /*!99999 it's */ get_lock('a', 1)",
            "SELECT query_to_xml('select pg_advisory_lock(1)', true, true, '')",
        ] {
            assert!(hints(sql).has_state, "{sql}");
        }
    }

    #[test]
    fn only_known_words_before_a_parenthesis_call_nothing() {
        assert!(is_harmless("SELECT count(*) FROM t WHERE ((id IN (1)) OR a = (SELECT 1))"));
        for call in
            ["f", "f\n", "s.count", "s . count", "`a in`", "éin", "f$in", "f/**/", "f -- in\n"]
        {
            assert!(!is_harmless(&format!("SELECT max({call}(1))")), "{call}");
        }
    }

    #[test]
    fn only_a_plain_query_is_pure() {
        assert!(hints("\n select a FROM t WHERE b = ?").is_pure);
        for sql in
            ["-- select\nCALL p", "/* with */ TRUNCATE t", "SELECT NEXT VALUE FOR s", "SELECT f()"]
        {
            assert!(!hints(sql).is_pure, "{sql}");
        }
    }
}
