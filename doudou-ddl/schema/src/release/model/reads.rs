//! Finds the tables and columns that a `fill` may read, from the tokens of its SQL. If the tokens
//! leave that open, a table or column counts as read.

use std::collections::BTreeSet;

use super::expression::{mentions, path_length};
use crate::declared::Table;
use crate::declared::names::same_name;
use crate::lexer::{self, Syntax, Token, is_at};

/// The tables and columns that one expression may read.
#[derive(Debug, Clone)]
pub(crate) struct Reads {
    /// The names of the backfilled table, before and after a rename.
    owner: [String; 2],
    names: Vec<Name>,
    has_subquery: bool,
    /// Whether a subquery takes columns without naming them, by `*` or a natural join.
    has_star: bool,
    /// Whether it uses a view or a stored routine, and so may read anything.
    is_unknown: bool,
}

/// A name in the expression, in lower case.
#[derive(Debug, Clone)]
struct Name {
    qualifier: Option<String>,
    name: String,
    /// The name that follows, which is the alias if this is a table.
    alias: Option<String>,
    /// Whether it is within a subquery.
    is_inner: bool,
    /// Whether it follows `FROM` or `JOIN`.
    is_table: bool,
    /// Whether it stands where a subquery can have a table.
    may_be_table: bool,
    /// Whether it stands where PostgreSQL takes a whole row, as in `to_json(book)`.
    may_be_row: bool,
    is_call: bool,
}

impl Reads {
    /// Analyses `sql`. `owner` has the names of the backfilled table, before and after a rename.
    /// `code` has the names of the database's views and stored routines, in lower case.
    pub(crate) fn new(sql: &str, owner: [&str; 2], code: &BTreeSet<String>) -> Self {
        let mut names: Vec<Name> = Vec::new();
        let mut has_star = false;
        // The databases disagree on where a string with a backslash ends, so each reading counts.
        for syntax in [Syntax::COMMON, Syntax::BACKTICKS] {
            let tokens: Vec<_> = lexer::code(sql, syntax).collect();
            has_star |= (0..tokens.len()).any(|at| takes_all_columns(&tokens, at));
            names.extend(read_names(&tokens));
        }

        let has_subquery = mentions(sql, "select") || mentions(sql, "table");
        let is_unknown = names.iter().any(|name| {
            let may_be_view = name.may_be_table && has_subquery;
            (name.is_call || may_be_view) && code.contains(&name.name)
        });
        Self { owner: owner.map(str::to_owned), names, has_subquery, has_star, is_unknown }
    }

    /// Whether it may read columns that it doesn't name.
    pub(crate) fn has_unnamed(&self) -> bool {
        self.is_unknown || self.has_star
    }

    /// Whether `table` is a name of the backfilled table.
    pub(crate) fn is_owner(&self, table: &str) -> bool {
        self.owner.iter().any(|owner| same_name(owner, table))
    }

    /// Returns the places where a subquery selects from a table.
    fn sources(&self, table: &str) -> impl Iterator<Item = &Name> {
        let tables = self.names.iter().filter(|name| self.has_subquery && name.may_be_table);
        tables.filter(move |name| same_name(&name.name, table))
    }

    /// Whether it would fail if no table had this name.
    pub(crate) fn names_table(&self, table: &str) -> bool {
        let mut qualifiers = self.names.iter().filter_map(|name| name.qualifier.as_ref());
        self.sources(table).next().is_some()
            || self.is_owner(table) && qualifiers.any(|qualifier| same_name(qualifier, table))
    }

    /// Whether it names a column of a table that has one of the names `table`.
    pub(crate) fn names_column(&self, table: [&str; 2], column: &str) -> bool {
        let is_source = table.iter().any(|table| self.sources(table).next().is_some());
        let is_owner = table.iter().any(|table| self.is_owner(table));
        let mut found = self.names.iter().filter(|name| same_name(&name.name, column));
        found.any(|name| match &name.qualifier {
            Some(qualifier) if self.is_owner(qualifier) => is_owner,
            Some(qualifier) => is_source && !self.means_other_table(qualifier, table),
            // An unqualified name may belong to the backfilled row, even within a subquery.
            None => is_owner || is_source && name.is_inner,
        })
    }

    /// Whether a qualifier is the name or the alias of a source, but never of `table`.
    fn means_other_table(&self, qualifier: &String, table: [&str; 2]) -> bool {
        let is_meant =
            |source: &Name| source.name == *qualifier || source.alias.as_ref() == Some(qualifier);
        self.names.iter().any(|source| source.is_table && is_meant(source))
            && !table.iter().any(|table| self.sources(table).any(is_meant))
    }

    /// Whether it may read rows of the existing table `actual`.
    pub(crate) fn may_read_table(&self, actual: &Table) -> bool {
        // A query on a parent table reads the rows of its partitions and its child tables too.
        let parents =
            actual.inherits.iter().chain(actual.partition_of.iter().map(|(name, _)| name));
        let mut names = parents.map(|parent| &parent.name).chain([&actual.name]);
        self.is_unknown || names.any(|name| self.sources(name).next().is_some())
    }

    /// Whether it may read a column of the existing table `actual`, whose struct has the name `own`.
    pub(crate) fn may_read_column(&self, actual: &Table, own: &str, column: &str) -> bool {
        let table = [&*actual.name, own];
        if self.is_unknown
            || self.names_column(table, column)
            || table.iter().any(|name| self.takes_whole_rows(actual, name))
        {
            return true;
        }

        // It also reads the inputs of each generated column that it reads.
        actual.columns.iter().any(|other| {
            let Some(generated) = &other.generated else { return false };
            other.name != column
                && mentions(&generated.expression, column)
                && self.may_read_column(actual, own, &other.name)
        })
    }

    /// Whether it may read all columns of `actual` under the name `table`: by `*`, or by using a
    /// row as a value.
    fn takes_whole_rows(&self, actual: &Table, table: &str) -> bool {
        let is_source = self.sources(table).next().is_some();
        if is_source && self.has_star {
            return true;
        }
        if !is_source && !self.is_owner(table) {
            return false;
        }

        // A name means the row if it is the table's name or alias, and no column has it.
        self.names.iter().any(|name| {
            let mut aliases = self.sources(table).filter_map(|source| source.alias.as_ref());
            name.may_be_row
                && actual.column(&name.name).is_none()
                && (same_name(&name.name, table) || aliases.any(|alias| *alias == name.name))
        })
    }
}

/// Whether the token at `at` makes a subquery read columns without naming them.
fn takes_all_columns(tokens: &[Token<'_>], at: usize) -> bool {
    if tokens[at].is("NATURAL TABLE") {
        return true;
    }

    // Elsewhere, `*` is a multiplication or part of `count(*)`.
    let is_selected_star =
        tokens[at].is("*") && is_before(tokens, at, 1, "SELECT DISTINCT ALL , .");
    // The columns of `EXISTS (SELECT *` aren't read.
    is_selected_star && !is_before(tokens, at, 3, "EXISTS")
}

/// Whether the token that stands `distance` places before `at` is one of those in `list`.
fn is_before(tokens: &[Token<'_>], at: usize, distance: usize, list: &str) -> bool {
    at >= distance && is_at(tokens, at - distance, list)
}

/// Returns all names among the tokens. A qualified name, such as `a.b`, counts as one.
fn read_names(tokens: &[Token<'_>]) -> Vec<Name> {
    let mut names = Vec::new();
    let mut start = 0;
    // For the expression and each open parenthesis, whether a subquery has begun there.
    let mut levels = vec![false];
    while start < tokens.len() {
        let token = tokens[start];
        if token.is("(") {
            levels.push(false);
        } else if token.is(")") && levels.len() > 1 {
            levels.pop();
        } else if token.is("SELECT TABLE")
            && let Some(level) = levels.last_mut()
        {
            *level = true;
        }

        let end = start + path_length(&tokens[start..]);
        if let Some(name) = read_name(tokens, start, end, &levels) {
            names.push(name);
        }
        start = end;
    }
    names
}

/// Describes the possibly qualified name in `tokens[start..end]`, or returns `None` if it is no name.
/// `levels` tells for each enclosing level of parentheses whether it is a subquery.
fn read_name(tokens: &[Token<'_>], start: usize, end: usize, levels: &[bool]) -> Option<Name> {
    let name = tokens[end - 1].name()?;
    // A qualified name ends with the three tokens `qualifier`, `.` and `name`.
    let qualifier = if end - start > 1 { tokens[end - 3].name() } else { None };
    let alias_position = if is_at(tokens, end, "AS") { end + 1 } else { end };

    // A row can be a whole argument, as in `to_json(book)`, or be cast, as in `book::text`.
    let is_argument = is_before(tokens, start, 1, "( ,") && is_at(tokens, end, ") ,");
    let is_cast = is_at(tokens, end, ":");

    Some(Name {
        name,
        alias: tokens.get(alias_position).and_then(Token::name),
        is_inner: levels.contains(&true),
        is_table: is_before(tokens, start, 1, "FROM JOIN"),
        may_be_table: is_before(tokens, start, 1, "FROM JOIN STRAIGHT_JOIN TABLE ONLY , ("),
        may_be_row: qualifier.is_none() && (is_argument || is_cast),
        is_call: is_at(tokens, end, "("),
        qualifier,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::declared::{Column, Generated};

    /// Returns the columns that a fill of `book` may read.
    fn read(sql: &str) -> String {
        let code = BTreeSet::from(["report", "price_of"].map(String::from));
        let reads = Reads::new(sql, ["book", "book"], &code);
        let mut found = Vec::new();
        for name in ["book", "author"] {
            let mut columns = ["name", "note", "loud"]
                .map(|name| Column { name: name.into(), ..Column::default() });
            columns[2].generated =
                Some(Generated { expression: "upper(note)".into(), stored: true });
            let table = Table { name: name.into(), columns: columns.into(), ..Table::default() };
            let columns = ["name", "note"].into_iter();
            let columns = columns.filter(|column| reads.may_read_column(&table, name, column));
            found.extend(columns.map(|column| format!("{name}.{column}")));
        }
        found.join(" ")
    }

    #[test]
    fn a_fill_reads_what_it_names_or_may_reach() {
        const ALL: &str = "book.name book.note author.name author.note";
        for (sql, expected) in [
            ("concat(Name, 'note', author)", "book.name"),
            ("loud", "book.note"),
            ("to_json(book)", "book.name book.note"),
            (r"concat('it\'s', note)", "book.note"),
            ("(SELECT author.name FROM author WHERE id = book.note)", "book.note author.name"),
            ("(SELECT a.`name` FROM shop.author AS a)", "author.name"),
            ("(SELECT name FROM author)", "book.name author.name"),
            ("concat(note, (SELECT author.name FROM author))", "book.note author.name"),
            ("(SELECT s.note FROM author a JOIN shelf s ON s.x = a.name)", "author.name"),
            ("(SELECT b.name FROM book b)", "book.name"),
            ("(SELECT count(*) * 2 FROM author)", ""),
            ("EXISTS (SELECT * FROM author)", ""),
            ("(SELECT max(x) FROM (SELECT * FROM author) t)", "author.name author.note"),
            ("(SELECT x FROM shelf NATURAL JOIN author)", "author.name author.note"),
            ("(SELECT to_json(a) FROM author a)", "author.name author.note"),
            ("(SELECT x FROM report)", ALL),
            ("shop.Price_Of(id)", ALL),
            ("report + price_of", ""),
        ] {
            assert_eq!(read(sql), expected, "{sql}");
        }
    }
}
