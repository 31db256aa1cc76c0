//! Finds the tables and columns that a `fill` may read, from the tokens of its SQL. In doubt, it
//! reads them.

use std::collections::BTreeSet;

use super::expression::{mentions, path_length};
use crate::declared::Table;
use crate::declared::names::same_name;
use crate::lexer::{self, Syntax, Token, is_at};

/// The reads of one expression.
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
    /// `code` has the names of the database's views and stored routines, in lower case.
    pub(crate) fn new(sql: &str, owner: [&str; 2], code: &BTreeSet<String>) -> Self {
        let mut names = Vec::new();
        let mut has_star = false;
        // The databases disagree on where a string with a backslash ends, so each reading counts.
        for syntax in [Syntax::COMMON, Syntax::BACKTICKS] {
            let tokens: Vec<_> = lexer::code(sql, syntax).collect();
            has_star |= (0..tokens.len()).any(|at| takes_all_columns(&tokens, at));
            names.extend(read_names(&tokens));
        }
        let has_subquery = mentions(sql, "select") || mentions(sql, "table");
        let is_code = |name: &Name| {
            (name.is_call || name.may_be_table && has_subquery) && code.contains(&name.name)
        };
        let is_unknown = names.iter().any(is_code);
        Self { owner: owner.map(str::to_owned), names, has_subquery, has_star, is_unknown }
    }

    /// Whether it may read columns that it doesn't name.
    pub(crate) fn has_unnamed(&self) -> bool {
        self.is_unknown || self.has_star
    }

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
            None => is_source && name.is_inner || is_owner,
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
        let parents =
            actual.inherits.iter().chain(actual.partition_of.iter().map(|(name, _)| name));
        let mut names = parents.map(|parent| &parent.name).chain([&actual.name]);
        self.is_unknown || names.any(|name| self.sources(name).next().is_some())
    }

    /// Whether it may read a column of the existing table `actual`, whose struct has the name `own`.
    pub(crate) fn may_read_column(&self, actual: &Table, own: &str, column: &str) -> bool {
        let table = [&*actual.name, own];
        let computes = |name: &String| {
            let generated = actual.column(name).and_then(|column| column.generated.as_ref());
            name != column
                && generated.is_some_and(|generated| mentions(&generated.expression, column))
                && self.may_read_column(actual, own, name)
        };
        self.is_unknown
            || self.names_column(table, column)
            || table.iter().any(|name| self.takes_whole_rows(actual, name))
            || actual.columns.iter().any(|other| computes(&other.name))
    }

    fn takes_whole_rows(&self, actual: &Table, table: &str) -> bool {
        let is_source = self.sources(table).next().is_some();
        let is_its_row = |name: &Name| {
            let mut aliases = self.sources(table).filter_map(|source| source.alias.as_ref());
            name.may_be_row
                && actual.column(&name.name).is_none()
                && (same_name(&name.name, table) || aliases.any(|alias| *alias == name.name))
        };
        is_source && self.has_star
            || (is_source || self.is_owner(table)) && self.names.iter().any(is_its_row)
    }
}

fn takes_all_columns(tokens: &[Token<'_>], at: usize) -> bool {
    let follows = |distance, list| at >= distance && is_at(tokens, at - distance, list);
    // The columns that `EXISTS` selects aren't read.
    tokens[at].is("NATURAL TABLE")
        || tokens[at].is("*") && follows(1, "SELECT DISTINCT ALL , .") && !follows(3, "EXISTS")
}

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
        } else if let Some(level) = levels.last_mut().filter(|_| token.is("SELECT TABLE")) {
            *level = true;
        }
        let end = start + path_length(&tokens[start..]);
        let follows = |list| start > 0 && is_at(tokens, start - 1, list);
        let qualifier = (end - start > 1).then(|| tokens[end - 3].name()).flatten();
        let alias = tokens.get(if is_at(tokens, end, "AS") { end + 1 } else { end });
        names.extend(tokens[end - 1].name().map(|name| Name {
            name,
            alias: alias.and_then(Token::name),
            is_inner: levels.contains(&true),
            is_table: follows("FROM JOIN"),
            may_be_table: follows("FROM JOIN STRAIGHT_JOIN TABLE ONLY , ("),
            may_be_row: qualifier.is_none()
                && (follows("( ,") && is_at(tokens, end, ") ,") || is_at(tokens, end, ":")),
            is_call: is_at(tokens, end, "("),
            qualifier,
        }));
        start = end;
    }
    names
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
