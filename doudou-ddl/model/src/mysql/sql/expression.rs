//! The canonical form of SQL expressions.

use super::lex::{Spanned, Token, brackets_around, tokens};
use super::{identifier, string};

/// Returns the canonical spelling of an expression. The result has the same meaning, and the
/// function is idempotent.
///
/// It normalises white space, the case of keywords and functions, backticks, charset introducers,
/// escapes, and parentheses around a single value or the whole. `!=` becomes `<>`, `&&` becomes
/// `and`, `||` becomes `or`. In a `PARTITION BY` clause, the engines of partitions are dropped.
/// Invalid SQL is returned trimmed.
#[must_use]
pub fn canonical_expression(text: &str) -> String {
    let Ok(mut tokens) = tokens(text) else { return text.trim().to_owned() };
    let around = brackets_around(&tokens);
    tokens.truncate(tokens.len() - around);
    tokens.drain(..around);
    let tokens = without_needless_brackets(without_introducers(tokens));

    let is_partitioning = is_word(tokens.first(), "partition") && is_word(tokens.get(1), "by");
    let scope = if is_partitioning { Scope::Partitions } else { Scope::Operands };
    let mut printer = Printer { text, scopes: vec![scope], ..Printer::default() };
    let mut at = 0;
    while at < tokens.len() {
        at += printer.print(&tokens, at);
    }
    printer.sql
}

/// Drops charset introducers, except `_binary`, which changes how strings compare.
fn without_introducers(tokens: Vec<Spanned<'_>>) -> Vec<Spanned<'_>> {
    let mut kept: Vec<Spanned<'_>> = Vec::with_capacity(tokens.len());
    for spanned in tokens {
        while matches!(spanned.token, Token::Text(_)) && kept.last().is_some_and(is_introducer) {
            kept.pop();
        }
        kept.push(spanned);
    }
    kept
}

fn is_introducer(spanned: &Spanned<'_>) -> bool {
    match spanned.token {
        Token::Word(word) => word.starts_with('_') && !word.eq_ignore_ascii_case("_binary"),
        _ => false,
    }
}

/// Drops doubled parentheses and those around a single value.
fn without_needless_brackets(mut tokens: Vec<Spanned<'_>>) -> Vec<Spanned<'_>> {
    // Dropping one pair can make another needless, as in `((a)) + 1`.
    loop {
        let needless = needless_brackets(&tokens);
        if !needless.contains(&true) {
            return tokens;
        }
        // `retain` visits the tokens in order, so each gets its own flag.
        let mut is_needless = needless.iter();
        tokens.retain(|_| is_needless.next() != Some(&true));
    }
}

/// Marks the tokens that are redundant parentheses.
fn needless_brackets(tokens: &[Spanned<'_>]) -> Vec<bool> {
    let mut needless = vec![false; tokens.len()];
    // The open parentheses, each with whether it directly contains a comma.
    let mut open: Vec<(usize, bool)> = Vec::new();
    for (at, spanned) in tokens.iter().enumerate() {
        match spanned.token {
            Token::Symbol("(") => open.push((at, false)),
            Token::Symbol(",") => {
                if let Some((_, has_comma)) = open.last_mut() {
                    *has_comma = true;
                }
            }
            Token::Symbol(")") => {
                let Some((opening, has_comma)) = open.pop() else { continue };
                let before = opening.checked_sub(1).and_then(|previous| tokens.get(previous));
                let after = tokens.get(at + 1);
                // With a comma, the inner pair is a row, as in `a in ((1,2))`.
                let is_doubled = is_symbol(before, "(") && is_symbol(after, ")") && !has_comma;
                // Calls, lists and partition bounds need their parentheses.
                let is_around_one_value = at == opening + 2
                    && is_operator(before)
                    && !is_word(tokens.get(opening + 1), "maxvalue");
                if is_doubled || is_around_one_value {
                    needless[opening] = true;
                    needless[at] = true;
                }
            }
            _ => {}
        }
    }
    needless
}

/// Whether the token is a name, string or parenthesis, which can't merge with a preceding operator.
fn is_operand(next: Option<&Spanned<'_>>) -> bool {
    match next.map(|spanned| &spanned.token) {
        Some(Token::Name(_) | Token::Text(_) | Token::Symbol("(" | "-")) => true,
        Some(Token::Word(word)) => !word.starts_with(|c: char| c.is_ascii_digit()),
        _ => false,
    }
}

fn is_number_or_word(next: Option<&Spanned<'_>>) -> bool {
    matches!(
        next.map(|spanned| &spanned.token),
        Some(Token::Number(_) | Token::Hex(_) | Token::Bits(_) | Token::Word(_))
    )
}

/// Whether a value may follow this token without parentheses.
fn is_operator(before: Option<&Spanned<'_>>) -> bool {
    match before.map(|spanned| &spanned.token) {
        None => true,
        Some(Token::Symbol(symbol)) => !matches!(*symbol, ")" | "."),
        Some(Token::Word(word)) => {
            ["and", "or", "xor", "not"].iter().any(|keyword| keyword.eq_ignore_ascii_case(word))
        }
        Some(_) => false,
    }
}

fn is_word(spanned: Option<&Spanned<'_>>, word: &str) -> bool {
    matches!(spanned, Some(Spanned { token: Token::Word(found), .. }) if found.eq_ignore_ascii_case(word))
}

fn is_symbol(spanned: Option<&Spanned<'_>>, symbol: &str) -> bool {
    matches!(spanned, Some(Spanned { token: Token::Symbol(found), .. }) if *found == symbol)
}

/// The meaning of unquoted words within a pair of parentheses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// Column names where an operand is expected, otherwise keywords.
    Operands,
    /// The first argument is a unit of time.
    Unit,
    /// The second argument is a type.
    Conversion,
    /// All words are keywords, as in a type or a charset name.
    Words,
    /// Keywords and names of partitions.
    Partitions,
}

/// The kind of token that is expected after a keyword.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    /// An operand, as after `and`.
    Operand,
    /// An operator, because the keyword ends an operand, as `null` does.
    Operator,
}

/// Prints tokens in canonical form.
#[derive(Default)]
struct Printer<'a> {
    text: &'a str,
    sql: String,
    /// The scope of each open parenthesis, innermost last.
    scopes: Vec<Scope>,
    /// Whether the previous token ended an operand.
    after_value: bool,
    /// Whether the next token is printed without a leading space.
    tight: bool,
    /// Whether the next word is a keyword.
    keyword_next: bool,
    /// The scope that the next parenthesis opens.
    next_scope: Option<Scope>,
}

/// Returns the kind of token that follows a reserved word, or `None` for any other word.
fn after_reserved(word: &str) -> Option<Next> {
    Some(match word {
        "and" | "as" | "between" | "binary" | "both" | "by" | "case" | "collate" | "distinct"
        | "div" | "else" | "escape" | "exists" | "for" | "from" | "in" | "interval" | "is"
        | "leading" | "like" | "not" | "or" | "regexp" | "rlike" | "then" | "trailing"
        | "using" | "when" | "xor" => Next::Operand,
        "current_date" | "current_time" | "current_timestamp" | "current_user" | "end"
        | "false" | "localtime" | "localtimestamp" | "maxvalue" | "null" | "true" | "unsigned"
        | "utc_date" | "utc_time" | "utc_timestamp" => Next::Operator,
        _ => return None,
    })
}

/// Whether a word is a unit of time.
fn is_unit(word: &str) -> bool {
    ["microsecond", "second", "minute", "hour", "day", "week", "month", "quarter", "year"]
        .iter()
        .any(|unit| word == *unit || word.ends_with(&format!("_{unit}")))
}

impl Printer<'_> {
    /// Prints the token at `at` and returns the number of tokens consumed.
    fn print(&mut self, tokens: &[Spanned<'_>], at: usize) -> usize {
        let Some(spanned) = tokens.get(at) else { return 1 };
        let next = tokens.get(at + 1);
        let called = is_symbol(next, "(");
        match &spanned.token {
            Token::Text(_) => {
                let (text, count) = texts(tokens, at);
                self.value(&string(&text));
                return count;
            }
            Token::Word(word) => return self.word(word, tokens, at),
            // A function or a keyword may be in backticks too, as in `` `concat`(a) ``.
            Token::Name(name) if called && is_plain(name) && self.scope() != Scope::Partitions => {
                self.call(&name.to_ascii_lowercase());
            }
            Token::Name(name) if self.keyword_next && is_plain(name) => {
                self.keyword(&name.to_ascii_lowercase(), Next::Operator);
            }
            Token::Name(name) => self.value(&identifier(name)),
            Token::Number(_) | Token::Hex(_) | Token::Bits(_) => {
                let number = self.text.get(spanned.start..spanned.end).unwrap_or_default();
                self.value(&number.to_ascii_lowercase());
            }
            Token::Symbol(symbol) => self.symbol(symbol, next),
        }
        1
    }

    fn scope(&self) -> Scope {
        self.scopes.last().copied().unwrap_or(Scope::Operands)
    }

    /// Prints an unquoted word as a keyword, a function or a column, depending on its position.
    /// Returns the number of tokens consumed.
    fn word(&mut self, word: &str, tokens: &[Spanned<'_>], at: usize) -> usize {
        let next = tokens.get(at + 1);
        let lower = word.to_ascii_lowercase();
        let scope = self.scope();
        if scope == Scope::Partitions {
            return self.partition_word(&lower, word, tokens, at);
        }

        let called = is_symbol(next, "(");
        // After a dot, even a reserved word is a name.
        let is_qualified = self.sql.ends_with('.');
        if !is_qualified && let Some(expected) = after_reserved(&lower) {
            self.reserved(&lower, expected, called);
        } else if called && (!self.after_value || scope == Scope::Words) {
            self.call(&lower);
        } else if scope == Scope::Words || scope == Scope::Unit || self.keyword_next {
            self.keyword(&lower, Next::Operator);
        } else if self.after_value {
            // A word after an operand is no column. It is the unit of `interval 1 day`, or an
            // operator such as `mod`.
            self.keyword(&lower, if is_unit(&lower) { Next::Operator } else { Next::Operand });
            self.keyword_next = lower == "returning" || lower == "on";
        } else if is_prefix(&lower, next) {
            self.keyword(&lower, Next::Operand);
        } else {
            self.value(&identifier(word));
        }
        1
    }

    /// Prints a reserved word. `called` is whether a parenthesis follows it.
    fn reserved(&mut self, word: &str, expected: Next, called: bool) {
        // `current_timestamp(6)` is a call, but `in (1,2)` isn't.
        if called && expected == Next::Operator {
            self.call(word);
            return;
        }

        // In `is not unknown`, the keyword that `is` announces comes after the `not`.
        let is_before_keyword = self.keyword_next && word == "not";
        self.keyword(word, expected);
        self.keyword_next = is_before_keyword || word == "is" || word == "collate";
        // A type or a charset follows, as in `cast(a as char)` and `convert(a using utf8mb4)`.
        if matches!(word, "as" | "using") {
            self.set_scope(Scope::Words);
        }
    }

    /// Changes the scope for the rest of the innermost parentheses.
    fn set_scope(&mut self, scope: Scope) {
        if let Some(innermost) = self.scopes.last_mut() {
            *innermost = scope;
        }
    }

    /// Prints a word of a `PARTITION BY` clause outside its expressions. Returns the number of
    /// tokens consumed.
    fn partition_word(
        &mut self,
        lower: &str,
        word: &str,
        tokens: &[Spanned<'_>],
        at: usize,
    ) -> usize {
        let before = at.checked_sub(1).and_then(|previous| tokens.get(previous));
        let next = tokens.get(at + 1);
        let is_partition_name = is_partition_keyword(before) && lower != "by";
        if is_partition_name {
            self.value(&identifier(word));
            return 1;
        }

        match lower {
            // Drop `[STORAGE] ENGINE [=] name`.
            "storage" if is_word(next, "engine") => {}
            "engine" => return if is_symbol(next, "=") { 3 } else { 2 },
            // `MAXVALUE` may be written with or without parentheses.
            "maxvalue" => self.value("(maxvalue)"),
            _ => self.keyword(lower, Next::Operand),
        }
        1
    }

    fn symbol(&mut self, symbol: &str, next: Option<&Spanned<'_>>) {
        let is_before_value = is_operand(next) || is_number_or_word(next);
        match symbol {
            "(" => self.open_bracket(next),
            ")" => self.close_bracket(),
            "," => self.comma(),
            "." if is_operand(next) && self.sql.ends_with('`') => self.join(symbol),
            "->" | "->>" if is_before_value => self.join(symbol),
            // A unary operator has no space before its operand.
            "-" | "+" | "~" | "!" if !self.after_value && is_before_value => {
                // `--` could begin a comment.
                if self.sql.ends_with(symbol) {
                    self.tight = false;
                }
                self.push(symbol);
                self.tight = true;
            }
            // As in `count(*)`.
            "*" if !self.after_value => self.value("*"),
            "!=" => self.keyword("<>", Next::Operand),
            "&&" => self.keyword("and", Next::Operand),
            "||" => self.keyword("or", Next::Operand),
            _ => {
                // Adjacent operators could merge into another operator or a comment.
                if !self.sql.ends_with(['(', ',']) {
                    self.tight = false;
                }
                self.keyword(symbol, Next::Operand);
            }
        }
    }

    fn open_bracket(&mut self, next: Option<&Spanned<'_>>) {
        let scope = match (self.next_scope.take(), self.scope()) {
            (Some(scope), _) => scope,
            // A list of partitions. Other parentheses of that clause hold expressions.
            (None, Scope::Partitions) if is_partition_keyword(next) => Scope::Partitions,
            (None, Scope::Words) => Scope::Words,
            (None, _) => Scope::Operands,
        };
        self.push("(");
        self.scopes.push(scope);
        self.after_value = false;
        self.tight = true;
    }

    fn close_bracket(&mut self) {
        self.tight = true;
        self.push(")");
        // The outermost scope has no parentheses, so an unmatched one must not end it.
        if self.scopes.len() > 1 {
            self.scopes.pop();
        }
        self.after_value = true;
    }

    fn comma(&mut self) {
        self.join(",");
        // The first argument has ended, and the later ones have another meaning.
        match self.scope() {
            Scope::Conversion => self.set_scope(Scope::Words),
            Scope::Unit => self.set_scope(Scope::Operands),
            _ => {}
        }
    }

    /// Prints an operator without surrounding spaces.
    fn join(&mut self, symbol: &str) {
        self.tight = true;
        self.push(symbol);
        self.tight = true;
        self.after_value = false;
    }

    fn value(&mut self, sql: &str) {
        self.push(sql);
        self.after_value = true;
    }

    fn keyword(&mut self, sql: &str, expected: Next) {
        // In `extract(year from d)`, `from` ends the unit.
        if sql == "from" && self.scope() == Scope::Unit {
            self.set_scope(Scope::Operands);
        }
        self.push(sql);
        self.after_value = expected == Next::Operator;
    }

    /// Prints the name of a called function.
    fn call(&mut self, function: &str) {
        self.push(function);
        self.tight = true;
        self.next_scope = match function {
            "extract" | "timestampadd" | "timestampdiff" | "get_format" => Some(Scope::Unit),
            "convert" => Some(Scope::Conversion),
            _ => None,
        };
    }

    fn push(&mut self, sql: &str) {
        if !self.tight && !self.sql.is_empty() {
            self.sql.push(' ');
        }
        self.sql.push_str(sql);
        self.tight = false;
        self.keyword_next = false;
    }
}

/// Whether a word is the prefix of a literal: `date '2024-01-31'`, `_binary 'a'`.
fn is_prefix(word: &str, next: Option<&Spanned<'_>>) -> bool {
    match next.map(|spanned| &spanned.token) {
        Some(Token::Text(_)) => matches!(word, "date" | "time" | "timestamp" | "_binary"),
        Some(Token::Hex(_) | Token::Bits(_)) => word.starts_with('_'),
        _ => false,
    }
}

fn is_partition_keyword(spanned: Option<&Spanned<'_>>) -> bool {
    is_word(spanned, "partition") || is_word(spanned, "subpartition")
}

/// Whether a name is still one word without its backticks.
fn is_plain(name: &str) -> bool {
    !name.starts_with(|c: char| c.is_ascii_digit())
        && !name.is_empty()
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

/// Concatenates adjacent string literals and returns the result with their count.
fn texts(tokens: &[Spanned<'_>], at: usize) -> (String, usize) {
    let texts =
        tokens.get(at..).unwrap_or_default().iter().map_while(|spanned| match &spanned.token {
            Token::Text(text) => Some(&**text),
            _ => None,
        });
    let texts: Vec<_> = texts.collect();
    (texts.concat(), texts.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn same(spellings: &[&str], canonical: &str) {
        for text in spellings.iter().chain([&canonical]) {
            assert_eq!(canonical_expression(text), canonical, "{text}");
        }
    }

    #[test]
    fn equivalent_expressions_have_one_canonical_form() {
        same(&["A>0", "(`A` > 0)", " (( A\n> (0) )) "], "`A` > 0");
        same(&["a != 'it\\'s'", "(`a` <> _utf8mb4'it''s')", "`a`<>\"it's\""], "`a` <> 'it''s'");
        same(&["a LIKE 'x\\_%' AND b IS NOT NULL"], "`a` like 'x\\\\_%' and `b` is not null");
        same(
            &["Concat(a, 'x','y' 'z')", "`concat`( a ,'x' , _latin1'yz')"],
            "concat(`a`,'x','yz')",
        );
        same(&["a in(1,2)", "A IN ( 1 , 2 )".replace('A', "a").as_str()], "`a` in (1,2)");
        same(&["NOW() + INTERVAL 1 DAY"], "now() + interval 1 day");
        same(&["cast(a as UNSIGNED array)"], "cast(`a` as unsigned array)");
        same(
            &["CAST(a AS CHAR(5) CHARSET latin1) = 'x'"],
            "cast(`a` as char(5) charset latin1) = 'x'",
        );
        same(&["convert(a, SIGNED)", "CONVERT(`a`,signed)"], "convert(`a`,signed)");
        same(&["convert('x' USING utf8mb4)"], "convert('x' using utf8mb4)");
        same(&["extract(YEAR FROM d)"], "extract(year from `d`)");
        same(&["timestampadd(MINUTE,5,d)"], "timestampadd(minute,5,`d`)");
        same(&["case when a=1 then b else NULL end"], "case when `a` = 1 then `b` else null end");
        same(&["j->'$.a'", "`j` -> '$.a'"], "`j`->'$.a'");
        same(&["a--1", "a - (-1)".replace("(-1)", "- 1").as_str()], "`a` - -1");
        same(&["- - a"], "- -`a`");
        same(&["a between 1 and 5 && !b || c"], "`a` between 1 and 5 and !`b` or `c`");
        same(&["x collate UTF8MB4_BIN = 'y'"], "`x` collate utf8mb4_bin = 'y'");
        same(&["a is not unknown"], "`a` is not unknown");
        same(&["X'4A' = 0x4A"], "x'4a' = 0x4a");
        same(&["date'2024-01-31' > d"], "date '2024-01-31' > `d`");
        same(&["a mod 2 = mod(a,2)"], "`a` mod 2 = mod(`a`,2)");
        same(&["trim(LEADING 'x' from a)"], "trim(leading 'x' from `a`)");
        same(&["not a", "NOT(a)"], "not `a`");
        same(&["a in ((1,2))"], "`a` in ((1,2))");
        same(&["current_timestamp", "(CURRENT_TIMESTAMP)"], "current_timestamp");
        same(&["_binary 'a' = a"], "_binary 'a' = `a`");
        same(&["NEXTVAL(`db`.`s q`)", "nextval(db.`s q`)"], "nextval(`db`.`s q`)");
    }

    #[test]
    fn partitions_are_one_without_their_engines() {
        same(
            &[
                "PARTITION BY RANGE (year(`d`))\n(PARTITION p0 VALUES LESS THAN (2000) COMMENT = 'x)y' \
                 ENGINE = InnoDB,\n PARTITION p1 VALUES LESS THAN MAXVALUE ENGINE = InnoDB)",
                "partition by range(year(d)) (partition `p0` values less than (2000) comment='x)y', \
                 partition p1 values less than (maxvalue))",
            ],
            "partition by range (year(`d`)) (partition `p0` values less than (2000) comment = 'x)y',\
             partition `p1` values less than (maxvalue))",
        );
        same(
            &["PARTITION BY LINEAR HASH ((`a` + 1))\nPARTITIONS 3"],
            "partition by linear hash (`a` + 1) partitions 3",
        );
        same(&["PARTITION BY KEY ()"], "partition by key ()");
        same(
            &[
                "PARTITION BY LIST  COLUMNS(a,b) (PARTITION p0 VALUES IN ((1,'x'),(2,NULL)) (SUBPARTITION s0 STORAGE ENGINE=InnoDB))",
            ],
            "partition by list columns (`a`,`b`) (partition `p0` values in ((1,'x'),(2,null)) (subpartition `s0`))",
        );
    }

    #[test]
    fn invalid_sql_is_passed_through() {
        assert_eq!(canonical_expression(" a > 'x "), "a > 'x");
        assert_eq!(canonical_expression(""), "");
        assert_eq!(canonical_expression("()"), "");
    }
}
