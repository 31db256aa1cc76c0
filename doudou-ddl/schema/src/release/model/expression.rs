//! Judges the SQL of fills, constraints and unmanaged objects by its tokens, on any database.

use crate::declared::Table;
use crate::declared::names::same_name;
use crate::lexer::{self, Kind, Syntax, Token, is_at};

/// The keywords and functions whose results change, apart from calls without arguments.
const VOLATILE: &str = "select nextval now sysdate current_timestamp current_date current_time \
                        localtime localtimestamp utc_timestamp utc_date utc_time rand random \
                        randomblob random_bytes gen_random_bytes gen_salt pgp_sym_encrypt \
                        'now' \"now\"";

/// Returns the tokens with the strings, but without the comments.
fn tokens(sql: &str, syntax: Syntax) -> Vec<Token<'_>> {
    lexer::with_comments(sql, syntax).filter(|token| token.kind != Kind::Comment).collect()
}

/// Whether `test` holds for the tokens of SQL. The databases disagree on where a string with a
/// backslash or a dollar quote ends, so each reading counts.
fn in_any_reading(sql: &str, test: impl Fn(&[Token<'_>]) -> bool) -> bool {
    let dollars = Syntax { has_dollar_quotes: true, ..Syntax::COMMON };
    [Syntax::COMMON, Syntax::BACKTICKS, dollars]
        .into_iter()
        .any(|syntax| test(&tokens(sql, syntax)))
}

/// Whether SQL contains `name` as an identifier, quoted or not. String literals are skipped.
pub(crate) fn mentions(sql: &str, name: &str) -> bool {
    // A name with unusual characters is no single token in the text of a rule, which has no quotes.
    if name.contains(|letter: char| !letter.is_alphanumeric() && letter != '_') {
        return sql.contains(name);
    }
    lexer::code(sql, Syntax::COMMON)
        .filter_map(|token| token.name())
        .any(|word| same_name(&word, name))
}

/// Whether SQL has an operator of several characters, such as `::`.
pub(crate) fn has_operator(sql: &str, operator: &str) -> bool {
    in_any_reading(sql, |tokens| {
        tokens
            .iter()
            .any(|token| token.kind == Kind::Symbol && sql[token.start..].starts_with(operator))
    })
}

/// Whether SQL begins with a call of `function`.
pub(crate) fn begins_with_call(sql: &str, function: &str) -> bool {
    matches!(&tokens(sql, Syntax::COMMON)[..], [name, next, ..] if name.is(function) && next.is("("))
}

fn has_call_without_arguments(sql: &str) -> bool {
    in_any_reading(sql, |tokens| tokens.windows(2).any(|pair| pair[0].is("(") && pair[1].is(")")))
}

/// Whether an expression may give another result for the same row.
pub(crate) fn is_volatile(sql: &str) -> bool {
    has_call_without_arguments(sql)
        || in_any_reading(sql, |tokens| tokens.iter().any(|token| token.is(VOLATILE)))
}

/// Whether a `fill` expression is a constant, such as a literal or a cast of one: it has no
/// subquery, no call without arguments and no column of `table`.
pub(crate) fn is_constant(sql: &str, table: &Table) -> bool {
    !mentions(sql, "select")
        && !has_call_without_arguments(sql)
        && !table.columns.iter().any(|column| mentions(sql, &column.name))
}

/// Returns the number of tokens in the name at the start, which may be qualified as in `a.b.c`.
pub(super) fn path_length(tokens: &[Token<'_>]) -> usize {
    let (pairs, _) = tokens[1..].as_chunks();
    1 + 2 * pairs.iter().take_while(|[dot, _]| dot.is(".")).count()
}

/// Removes other tables' columns, such as `t.id`, from SQL that has a subquery. A column belongs to
/// another table if its qualifier isn't one of the names in `own`.
pub(crate) fn without_other_tables(sql: &str, own: [&str; 2]) -> String {
    if !mentions(sql, "select") {
        return sql.to_owned();
    }
    let tokens = tokens(sql, Syntax::COMMON);
    let mut kept = String::new();
    // The text before this byte offset has been either kept or removed.
    let mut done = 0;
    let mut rest = &tokens[..];
    while !rest.is_empty() {
        let (path, after) = rest.split_at(path_length(rest));
        rest = after;

        if let [.., qualifier, _dot, column] = path
            && let Some(table) = qualifier.name()
            && !own.iter().any(|own| same_name(own, &table))
        {
            kept += &sql[done..path[0].start];
            done = column.range().end;
        }
    }
    kept + &sql[done..]
}

/// Whether a statement inserts whole rows of `table` into another table, as `INSERT … SELECT *`
/// does. Strings count too, because they may run as dynamic SQL.
pub(crate) fn copies_rows(code: &str, table: &str) -> bool {
    // Without its quotes, the content of a string is read as code.
    let unquoted = code.replace(['\'', '$'], " ");
    [code, unquoted.as_str()].into_iter().any(|sql| {
        in_any_reading(sql, |tokens| {
            let mut statements = tokens.split(|token| token.is(";"));
            statements.any(|statement| inserts_all_of(statement, table))
        })
    })
}

/// Whether a query after the `INTO` of a statement selects `*` from `table`.
fn inserts_all_of(statement: &[Token<'_>], table: &str) -> bool {
    let Some(into) = statement.iter().position(|token| token.is("INTO")) else { return false };
    (into..statement.len()).any(|at| {
        // The rows that `EXISTS (SELECT …)` tests are not inserted.
        statement[at].is("SELECT")
            && !is_at(statement, at.saturating_sub(2), "EXISTS")
            && selects_all_of(&statement[at..], table)
    })
}

/// Whether the query at the start selects `*` from `table`.
fn selects_all_of(query: &[Token<'_>], table: &str) -> bool {
    let outer = outer_tokens(query);
    let Some(from) = outer.iter().position(|token| token.is("FROM")) else { return false };
    let source = &outer[from + 1..];
    if source.is_empty() {
        return false;
    }

    // A `*` that doesn't end an item of the list is a multiplication.
    let has_star = (0..from).any(|at| outer[at].is("*") && is_at(&outer, at + 1, ", FROM"));
    let source_name = source[path_length(source) - 1].name();
    has_star && source_name.is_some_and(|name| same_name(&name, table))
}

/// Returns the tokens of the query at the start, without those in parentheses. Of each pair of
/// parentheses, the closing one stays. An unmatched one ends the query.
fn outer_tokens<'a>(query: &[Token<'a>]) -> Vec<Token<'a>> {
    let mut outer = Vec::new();
    let mut depth = 0;
    for token in query {
        if token.is("(") {
            depth += 1;
        } else if token.is(")") {
            if depth == 0 {
                break;
            }
            depth -= 1;
        }
        if depth == 0 {
            outer.push(*token);
        }
    }
    outer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_found_outside_literals() {
        for sql in ["length(Body)", "t.\"body\" || 'it''s'", "`body`+1"] {
            assert!(mentions(sql, "body"), "{sql}");
        }
        for sql in ["'body'", "somebody", "body_text", "'a''body'"] {
            assert!(!mentions(sql, "body"), "{sql}");
        }
        assert!(mentions("\"full name\" || ''", "full name"));
    }

    #[test]
    fn strings_and_comments_are_no_code() {
        for sql in
            ["uuid( )", "now(6)", "datetime('NOW')", r"concat('it\'s', uuid())", "$$it's$$ || f()"]
        {
            assert!(is_volatile(sql), "{sql}");
        }
        for sql in ["':-()'", "lower('a') /* now() */"] {
            assert!(!is_volatile(sql) && is_constant(sql, &Table::default()), "{sql}");
        }
        assert!(has_operator("a::int", "::") && !has_operator("a || '::1'", "::"));
        assert!(!begins_with_call("coalesced + 1", "coalesce"));
        let sql = "(SELECT `a b`.x FROM `a b` WHERE s.t.y = own.z AND w = 't.v')";
        let expected = "(SELECT  FROM `a b` WHERE  = own.z AND w = 't.v')";
        assert_eq!(without_other_tables(sql, ["own", "own"]), expected);
    }

    #[test]
    fn a_copy_of_whole_rows_is_found_whatever_the_names() {
        for sql in [
            "BEGIN INSERT INTO copy SELECT * FROM `db`.`item`; END",
            "insert into selection select i.*, valid_from from item i",
            "INSERT INTO copy SELECT extract(year FROM at), item.* FROM item",
            "INSERT INTO copy WITH one AS (SELECT 1) SELECT * FROM item",
            "INSERT INTO copy WITH old AS (SELECT * FROM item) SELECT * FROM old",
            "EXECUTE $q$INSERT INTO copy SELECT * FROM item$q$",
            "EXECUTE 'INSERT INTO copy (SELECT * FROM item)'",
        ] {
            assert!(copies_rows(sql, "item"), "{sql}");
        }
        for sql in [
            "INSERT INTO copy SELECT count(*) FROM item",
            "INSERT INTO copy SELECT * FROM items",
            "INSERT INTO copy VALUES (EXISTS (SELECT * FROM item))",
            "SELECT pinto, selected, item.* FROM item",
        ] {
            assert!(!copies_rows(sql, "item"), "{sql}");
        }
    }
}
