//! Reads the clauses that the catalogue prints, and that attributes state, as SQL.

use super::{Parameters, Part, PartKey, PartitionBound, Shape, Sql};
use crate::declared::Deferral;
pub(crate) use crate::postgres::cursor::without_brackets;
use crate::postgres::cursor::{Cursor, read};
use crate::postgres::lex::{Spanned, Token};
use crate::postgres::names::{clip, identifier};

/// Reads `method (parts)` and the clauses after it. Returns `None` for anything else.
pub(crate) fn shape(sql: &str) -> Option<Shape> {
    read(sql, |mut cursor| {
        cursor.eat(&["using"]);
        shape_at(cursor)
    })
}

/// Reads the output of `pg_get_indexdef`, or of `pg_get_constraintdef` for an exclusion.
pub(crate) fn definition(sql: &str) -> Option<Shape> {
    read(sql, |mut cursor| {
        cursor.until(|token| *token == Token::Word("USING"));
        cursor.take(1);
        shape_at(cursor)
    })
}

/// Reads an index or a partition key from its method on. The method may be left out for `btree`.
fn shape_at(mut cursor: Cursor<'_>) -> Option<Shape> {
    let method = if cursor.is_at(&Token::Symbol('(')) {
        "btree".to_owned()
    } else {
        cursor.take(1).names().pop()?
    };
    let parts = cursor.group()?.items().map(part).collect();
    let mut shape = Shape { method, parts, ..Shape::default() };
    while !cursor.rest.is_empty() {
        if cursor.eat(&["include"]) {
            shape.include = cursor.group()?.names();
        } else if cursor.eat(&["nulls", "not", "distinct"]) {
            shape.nulls_not_distinct = true;
        } else if cursor.eat(&["with"]) {
            shape.parameters = parameters(cursor.group()?.text());
        } else if cursor.eat(&["where"]) {
            let condition =
                cursor.until(|token| token.is_word("deferrable") || token.is_word("initially"));
            shape.condition = Some(Sql::new(condition.without_brackets().text()));
        } else if cursor.eat(&["initially", "deferred"]) {
            shape.deferral = Deferral::Deferred;
        } else if cursor.eat(&["deferrable"]) {
            shape.deferral = Deferral::Deferrable;
        } else if !cursor.eat(&["initially", "immediate"]) {
            return None;
        }
    }
    Some(shape)
}

/// Reads one part of an index: a column or an expression, and its options.
pub(crate) fn index_part(sql: &str) -> Part {
    read(sql, part)
}

fn part(mut cursor: Cursor<'_>) -> Part {
    let mut part = Part::new(part_key(&mut cursor));
    if cursor.eat(&["collate"]) {
        part.collation = collation_at(cursor.path());
    }

    // No keyword introduces the operator class, so it is whatever precedes the next option.
    let ops =
        cursor.until(|token| ["asc", "desc", "nulls", "with"].iter().any(|end| token.is_word(end)));
    if !ops.rest.is_empty() {
        part.ops = Some(operator_class(ops.text()));
    }

    part.descending = !cursor.eat(&["asc"]) && cursor.eat(&["desc"]);
    part.nulls_first = if cursor.eat(&["nulls", "first"]) {
        true
    } else if cursor.eat(&["nulls", "last"]) {
        false
    } else {
        part.descending
    };

    if cursor.eat(&["with"]) {
        // The server prints `!=` as `<>`.
        part.operator = Some(cursor.text().replace("!=", "<>"));
    }
    part
}

/// Takes the key of a part: an expression in brackets, a call of a function, or a column.
fn part_key(cursor: &mut Cursor<'_>) -> PartKey {
    let mut start = *cursor;
    if cursor.group().is_none() {
        cursor.path();
        cursor.group();
    }
    let length = start.rest.len() - cursor.rest.len();
    let key = start.take(length).without_brackets();

    if let [only] = key.rest
        && !only.token.is_word("true")
        && !only.token.is_word("false")
        && let Some(name) = only.token.name()
    {
        return PartKey::Column(clip(&name).to_owned());
    }
    PartKey::Expression(Sql::new(key.text()))
}

/// Reads an operator class. Its meaning is its name and its parameters, without the namespace.
pub(crate) fn operator_class(sql: &str) -> Sql {
    let meaning = read(sql, |mut cursor| {
        let mut meaning = cursor.path().names().pop().unwrap_or_default();
        if let Some(group) = cursor.group() {
            for (name, value) in parameters(group.text()) {
                meaning += &format!(" {name}={value}");
            }
        }
        meaning
    });
    Sql { text: sql.to_owned(), meaning: Some(meaning) }
}

/// Reads a collation as SQL, into the form of [`Column::collation`](super::Column::collation).
pub(crate) fn collation(sql: &str) -> Option<String> {
    read(sql, collation_at)
}

fn collation_at(cursor: Cursor<'_>) -> Option<String> {
    match &*cursor.names() {
        [namespace, name] if namespace != "pg_catalog" => {
            Some(format!("{}.{}", identifier(namespace), identifier(name)))
        }
        names => names.last().cloned(),
    }
}

/// Reads `name = value, …`. A name alone is set to `true`.
pub(crate) fn parameters(sql: &str) -> Parameters {
    read(sql, |cursor| cursor.items().map(parameter).collect())
}

/// Reads the name and the value of one parameter. Only a quoted value keeps its case.
fn parameter(mut item: Cursor<'_>) -> (String, String) {
    let name = item.until(|token| *token == Token::Symbol('=')).names().join(".");
    item.take(1);
    let value = match item.rest {
        [] => "true".to_owned(),
        [Spanned { token: Token::Text(text) | Token::Name(text), .. }] => text.clone(),
        _ => item.text().to_ascii_lowercase(),
    };
    (name, value)
}

/// Reads the values of a partition: `FROM (1) TO (9)`, `IN ('a')`, `WITH (…)` or `DEFAULT`.
pub(crate) fn bound(sql: &str) -> PartitionBound {
    read(sql, |mut cursor| {
        cursor.eat(&["for", "values"]);
        let text = cursor.text().to_owned();
        let mut values = Vec::new();
        while !cursor.rest.is_empty() {
            // Skip the keyword before the brackets.
            cursor.take(1);
            if let Some(group) = cursor.group() {
                values.extend(group.items().map(bound_value));
            }
        }
        PartitionBound { text, values }
    })
}

/// Reads one value of a partition. Plain words, such as `MINVALUE` or `MODULUS 4`, get one spelling.
fn bound_value(value: Cursor<'_>) -> Sql {
    let words = value.names();
    let has_only_words = words.len() == value.rest.len();
    if has_only_words { Sql::new(words.join(" ")) } else { Sql::new(value.text()) }
}

/// Splits `value::type` at its cast, if the value is one token or one pair of brackets.
pub(crate) fn cast(sql: &str) -> Option<(String, String)> {
    read(sql, |mut cursor| {
        let mut start = cursor;
        if cursor.group().is_none() {
            cursor.take(1);
        }
        let value = start.take(start.rest.len() - cursor.rest.len());
        if cursor.take(2).text() != "::" {
            return None;
        }
        Some((value.text().to_owned(), cursor.text().to_owned()))
    })
}
