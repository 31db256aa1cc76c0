//! Finds the SQL in a `fill` that is valid, but stores other values than it seems to.
//!
//! SQL resolves a bare name in a subquery's own tables first. So `WHERE book_id = id` compares
//! two columns of one review, and no database reports it.

use doudou_model::Kind;
use doudou_model::declared::names::same_name;
use doudou_model::declared::{Table, Type};
use doudou_model::lexer::{self, Syntax, Token, is_at};

use super::draft::Draft;
use super::problem::Problem;

/// Warns of each `fill` that has such a name, or that counts bytes with `length`.
pub(super) fn check(drafts: &[Draft], kind: Kind, problems: &mut Vec<Problem>) {
    for Draft { table, spans, .. } in drafts {
        for (column, spans) in table.columns.iter().zip(&spans.columns) {
            let Some(sql) = &column.fill else { continue };
            if let Some(token) = find_length(sql, table).filter(|_| kind.length_counts_bytes()) {
                let message = "on MySQL and MariaDB, `length` counts bytes, which gives 9 for three \
                               Chinese characters";
                problems.push(
                    Problem::warning(spans.of("fill").part(token.range()), message)
                        .help("write `char_length`, or `octet_length` if you mean bytes"),
                );
            }
            let Some((token, name, inner)) = find_shadowed(sql, table, drafts) else { continue };
            let message = format!(
                "`{name}` in this `fill` is a column of the subquery's table `{}`; write \
                 `{}.{name}` for the backfilled row, or qualify it with that table or its alias",
                inner.name, table.name
            );
            problems.push(Problem::warning(spans.of("fill").part(token.range()), message));
        }
    }
}

/// Returns the first call of `length` whose argument isn't a field of bytes.
fn find_length<'a>(sql: &'a str, own: &Table) -> Option<Token<'a>> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::COMMON).collect();
    let is_bytes = |name: String| {
        own.columns.iter().any(|field| field.ty == Type::Bytes && same_name(&field.name, &name))
    };
    let mut calls = tokens.windows(3).filter(|call| call[0].is("length") && call[1].is("("));
    calls.find(|call| !call[2].name().is_some_and(is_bytes)).map(|call| call[0])
}

/// Returns the first bare name in a subquery that both `own` and a table of that subquery have: its
/// token, its column's name, and that table.
fn find_shadowed<'a>(
    sql: &'a str,
    own: &'a Table,
    drafts: &'a [Draft],
) -> Option<(Token<'a>, &'a str, &'a Table)> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::COMMON).collect();
    (0..tokens.len()).filter(|at| is_at(&tokens, *at, "select")).find_map(|start| {
        let (names, sources) = read_subquery(&tokens[start..]);
        let tables: Vec<_> = sources.iter().filter_map(|name| find_table(name, drafts)).collect();
        names.into_iter().find_map(|token| {
            let name = find_column(own, &token.name()?)?;
            let inner = tables.iter().find(|table| find_column(table, name).is_some())?;
            Some((token, name, *inner))
        })
    })
}

/// Reads the `SELECT` that `tokens` begins with. Returns the tokens that may be bare names of
/// columns, also in nested subqueries, and the names of its own tables.
fn read_subquery<'a>(tokens: &[Token<'a>]) -> (Vec<Token<'a>>, Vec<String>) {
    let mut names = Vec::new();
    let mut sources = Vec::new();
    let mut depth = 0;
    let mut is_in_from = false;
    let mut is_in_using = false;
    for (at, token) in tokens.iter().enumerate().skip(1) {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        if depth < 0 || depth == 0 && token.is("select") {
            break;
        }
        if depth == 0 && token.is("from where group order") {
            is_in_from = token.is("from");
        }
        is_in_using = token.is("using") || is_in_using && !token.is(")");
        let is_qualifier = is_at(tokens, at + 1, ".");
        if depth == 0 && is_in_from && is_at(tokens, at - 1, "from join ,") {
            let table = if is_qualifier { tokens.get(at + 2) } else { Some(token) };
            sources.extend(table.and_then(Token::name));
        } else if !(is_in_using
            || is_qualifier
            || is_at(tokens, at + 1, "( by")
            || is_at(tokens, at - 1, ". : as"))
        {
            names.push(*token);
        }
    }
    (names, sources)
}

/// Finds a table by its name in SQL. That name may have a prefix which the build doesn't know.
fn find_table<'a>(name: &str, drafts: &'a [Draft]) -> Option<&'a Table> {
    let matches = |table: &&Table| {
        let prefix = name.strip_suffix(&table.name.to_ascii_lowercase());
        prefix.is_some_and(|prefix| prefix.is_empty() || prefix.ends_with('_'))
    };
    drafts.iter().map(|draft| &draft.table).filter(matches).max_by_key(|table| table.name.len())
}

fn find_column<'a>(table: &'a Table, name: &str) -> Option<&'a str> {
    table.columns.iter().map(|column| &*column.name).find(|column| same_name(column, name))
}
