//! Finds the placeholders and the statements of raw SQL.

pub(crate) use doudou_model::lexer::{Kind, Marks, Syntax, Token, is_at, with_comments};
use sea_query::Expr;

use crate::error::{Error, Result};

/// Fails for a text that drivers would cut short or never finish reading.
pub(crate) fn refuse_nul(sql: &str) -> Result<()> {
    if sql.contains('\0') {
        Err(Error::Unsupported("the SQL has a NUL character; bind it as an argument".into()))
    } else {
        Ok(())
    }
}

/// Returns the tokens without the comments.
pub(crate) fn split(sql: &str, syntax: Syntax) -> Vec<Token<'_>> {
    with_comments(sql, syntax).filter(|token| token.kind != Kind::Comment).collect()
}

/// Returns whether a statement selects all columns of a table.
pub(crate) fn has_star(tokens: &[Token<'_>]) -> bool {
    let is_all_columns = |at: usize| {
        // An operand follows the `*` of a product, and a parenthesis precedes that of `count(*)`.
        tokens[at].text == "*"
            && (at + 1 == tokens.len() || is_at(tokens, at + 1, "FROM , ; )"))
            && !is_at(tokens, at.wrapping_sub(1), "(")
    };
    is_at(tokens, 0, "TABLE") || (0..tokens.len()).any(is_all_columns)
}

/// Returns whether a statement changes rows, by itself or in a `WITH`, or calls a procedure.
pub(crate) fn writes(tokens: &[Token<'_>]) -> bool {
    (0..tokens.len()).any(|at| {
        let is_start = at == 0 || tokens[at - 1].is("( ) ;");
        // Some of the words are also functions or names.
        is_start
            && (tokens[at].is("INSERT REPLACE MERGE") && is_at(tokens, at + 1, "INTO OR IGNORE")
                || tokens[at].is("UPDATE DELETE")
                || at == 0 && tokens[at].is("CALL"))
    })
}

/// Implements `Builder::require_query`.
pub(super) fn require_query(sql: &str, syntax: Syntax) -> Result<()> {
    let mut tokens = split(sql, syntax);
    while tokens.pop_if(|last| last.is(";")).is_some() {}
    let is_query = is_at(&tokens, 0, "SELECT WITH VALUES TABLE (");
    if is_query && !writes(&tokens) && !(0..tokens.len()).any(|at| has_effect(&tokens, at)) {
        return Ok(());
    }
    Err(Error::Unsupported(format!(
        "`{sql:.200}` may write or take locks, and `replica()` only reads; run it on the `Db` itself"
    )))
}

/// Whether a token begins a part of a query that does more than read: a further statement, `INTO`,
/// a locking clause, or a call that changes a lock or a sequence.
fn has_effect(tokens: &[Token<'_>], at: usize) -> bool {
    let is = |at, words| is_at(tokens, at, words);
    let locks_rows =
        is(at, "FOR") && is(at + 1, "UPDATE SHARE NO KEY") || is(at, "SHARE") && is(at + 1, "MODE");
    if locks_rows || is(at, "; INTO") {
        return true;
    }
    let is_advisory = || tokens[at].name().is_some_and(|name| name.contains("_advisory_"));
    is(at + 1, "(") && (is(at, "GET_LOCK RELEASE_LOCK NEXTVAL SETVAL") || is_advisory())
}

/// Returns the error for a statement whose placeholders do not match its arguments.
pub(crate) fn wrong_count(sql: &str, expected: usize, given: usize) -> Error {
    Error::Unsupported(format!(
        "`{sql:.200}` has {expected} `?`, but the number of arguments is {given}"
    ))
}

/// Returns the error for a statement that would end the transaction that it runs in.
pub(crate) fn would_end_transaction(sql: &str) -> Error {
    Error::Unsupported(format!(
        "`{sql:.200}` would end the open transaction; run it outside `Db::transaction` and \
         `once` steps"
    ))
}

/// Returns the error for a statement that began a transaction and did not end it.
pub(crate) fn left_transaction_open(sql: &str) -> Error {
    Error::Unsupported(format!(
        "`{sql:.200}` left a transaction open, which was rolled back; use `Db::transaction`"
    ))
}

/// Returns whether a statement sets, releases or rolls back to a savepoint of the user.
pub(crate) fn is_own_savepoint(statement: &[Token<'_>]) -> bool {
    let is_rollback =
        is_at(statement, 0, "ROLLBACK") && (1..3).any(|at| is_at(statement, at, "TO"));
    let mut names = statement.iter().take_while(|token| token.text != ";").filter_map(Token::name);
    (is_rollback || is_at(statement, 0, "SAVEPOINT RELEASE"))
        && !names.any(|name| name.starts_with("doudou_"))
}

/// Returns a raw SQL condition in parentheses. `values` has one value for each placeholder.
pub(crate) fn condition(
    sql: &str,
    syntax: Syntax,
    mut values: impl Iterator<Item = Expr>,
) -> Result<Expr> {
    // The line break ends a comment. The added parenthesis is a token only if no quote or comment
    // is left open.
    let line_break = if sql.contains(['-', '#']) { "\n" } else { "" };
    let closed = format!("{sql}{line_break})");

    // The parts are the values, and the pieces of SQL between them.
    let mut parts = Vec::new();
    let mut text = String::new();
    let mut depth = 1;
    let mut start = 0;
    for token in split(&closed, syntax) {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        let is_end = depth == 0 && token.range().end == closed.len();
        if token.kind == Kind::Escaped {
            // `??` stands for one `?`.
            text += &closed[start..=token.start];
            start = token.range().end;
        } else if is_end || token.kind == Kind::Mark {
            text += &closed[start..token.start];
            let piece = text.trim_matches(' ');
            if !piece.is_empty() {
                parts.push(Expr::cust(piece.to_owned()));
            }
            parts.extend(values.next());
            text = String::new();
            start = token.range().end;
        }
        if is_end {
            let template = format!("({})", vec!["?"; parts.len()].join(" "));
            return Ok(Expr::cust_with_exprs(template, parts));
        }
        if depth == 0 || token.is(";") {
            break;
        }
    }
    Err(Error::Unsupported(format!(
        "`{sql:.200}` is not one condition: it has a `;`, or an unmatched parenthesis or quote"
    )))
}
