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

/// Warns of each `fill` that counts bytes with `length`, or has a [`ShadowedName`].
pub(super) fn check(drafts: &[Draft], kind: Kind, problems: &mut Vec<Problem>) {
    for Draft { table, spans, .. } in drafts {
        for (column, spans) in table.columns.iter().zip(&spans.columns) {
            let Some(sql) = &column.fill else { continue };
            let place = spans.of("fill");

            if kind.length_counts_bytes()
                && let Some(token) = find_length(sql, table)
            {
                let message = "on MySQL and MariaDB, `length` counts bytes, which gives 9 for three \
                               Chinese characters";
                let help = "write `char_length`, or `octet_length` if you mean bytes";
                problems.push(Problem::warning(place.part(token.range()), message).help(help));
            }

            if let Some(ShadowedName { token, name, inner }) = find_shadowed(sql, table, drafts) {
                let message = format!(
                    "`{name}` in this `fill` is a column of the subquery's table `{}`; write \
                     `{}.{name}` for the backfilled row, or qualify it with that table or its alias",
                    inner.name, table.name
                );
                problems.push(Problem::warning(place.part(token.range()), message));
            }
        }
    }
}

/// Returns the first call of `length` whose argument isn't a field of bytes.
fn find_length<'a>(sql: &'a str, own: &Table) -> Option<Token<'a>> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::COMMON).collect();
    for window in tokens.windows(3) {
        let [function, bracket, argument] = window else { continue };
        if !function.is("length") || !bracket.is("(") {
            continue;
        }
        if !argument.name().is_some_and(|name| is_bytes_column(own, &name)) {
            return Some(*function);
        }
    }
    None
}

fn is_bytes_column(table: &Table, name: &str) -> bool {
    table.columns.iter().any(|column| column.ty == Type::Bytes && same_name(&column.name, name))
}

/// A bare name in a subquery that is a column of both the backfilled table and a table of that
/// subquery.
struct ShadowedName<'a> {
    token: Token<'a>,
    /// The column's name in the backfilled table.
    name: &'a str,
    /// The subquery's table, in which SQL resolves the name.
    inner: &'a Table,
}

/// Returns the first shadowed name in a `fill` of the table `own`.
fn find_shadowed<'a>(
    sql: &'a str,
    own: &'a Table,
    drafts: &'a [Draft],
) -> Option<ShadowedName<'a>> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::COMMON).collect();
    for (start, first) in tokens.iter().enumerate() {
        if !first.is("select") {
            continue;
        }
        let subquery = read_subquery(&tokens[start..]);
        let tables: Vec<&Table> =
            subquery.tables.iter().filter_map(|name| find_table(name, drafts)).collect();

        for token in subquery.bare_names {
            let Some(name) = token.name().and_then(|name| find_column(own, &name)) else {
                continue;
            };
            if let Some(&inner) = tables.iter().find(|table| find_column(table, name).is_some()) {
                return Some(ShadowedName { token, name, inner });
            }
        }
    }
    None
}

/// The names in a `SELECT`.
struct Subquery<'a> {
    /// The tokens that may be bare names of columns, also in nested subqueries.
    bare_names: Vec<Token<'a>>,
    /// The names of the tables in its own `FROM`.
    tables: Vec<String>,
}

/// Reads the `SELECT` that `tokens` begins with.
fn read_subquery<'a>(tokens: &[Token<'a>]) -> Subquery<'a> {
    let mut subquery = Subquery { bare_names: Vec::new(), tables: Vec::new() };
    let mut depth = 0;
    let mut is_in_from = false;
    let mut is_in_using = false;
    for (at, token) in tokens.iter().enumerate().skip(1) {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        // The subquery ends at its closing bracket, or at the next `SELECT` of a `UNION`.
        if depth < 0 || (depth == 0 && token.is("select")) {
            break;
        }
        if depth == 0 && token.is("from where group order") {
            is_in_from = token.is("from");
        }
        // The names in `USING (…)` can only be columns of the joined tables.
        if token.is("using") {
            is_in_using = true;
        } else if token.is(")") {
            is_in_using = false;
        }

        let is_qualifier = is_at(tokens, at + 1, ".");
        if depth == 0 && is_in_from && is_at(tokens, at - 1, "from join ,") {
            // In `schema.table`, the table follows the dot.
            let table = if is_qualifier { tokens.get(at + 2) } else { Some(token) };
            subquery.tables.extend(table.and_then(Token::name));
            continue;
        }

        let is_function_or_clause = is_at(tokens, at + 1, "( by");
        let is_qualified_or_alias_or_type = is_at(tokens, at - 1, ". : as");
        if !(is_in_using || is_qualifier || is_function_or_clause || is_qualified_or_alias_or_type)
        {
            subquery.bare_names.push(*token);
        }
    }
    subquery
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
