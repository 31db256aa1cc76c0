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
    let mut whole = cursor;
    if cursor.group().is_none() {
        cursor.path();
        cursor.group();
    }
    let key = whole.take(whole.rest.len() - cursor.rest.len()).without_brackets();
    let mut part = Part::new(match key.rest {
        [only] if only.token.is_word("true") || only.token.is_word("false") => {
            PartKey::Expression(Sql::new(key.text()))
        }
        [only] if let Some(name) = only.token.name() => PartKey::Column(clip(&name).to_owned()),
        _ => PartKey::Expression(Sql::new(key.text())),
    });
    if cursor.eat(&["collate"]) {
        part.collation = collation_at(cursor.path());
    }
    let ops =
        cursor.until(|token| ["asc", "desc", "nulls", "with"].iter().any(|end| token.is_word(end)));
    part.ops = (!ops.rest.is_empty()).then(|| operator_class(ops.text()));
    part.descending = !cursor.eat(&["asc"]) && cursor.eat(&["desc"]);
    part.nulls_first =
        cursor.eat(&["nulls", "first"]) || !cursor.eat(&["nulls", "last"]) && part.descending;
    part.operator = cursor.eat(&["with"]).then(|| cursor.text().replace("!=", "<>"));
    part
}

/// Reads an operator class. Its meaning is its name and its parameters, without the namespace.
pub(crate) fn operator_class(sql: &str) -> Sql {
    let meaning = read(sql, |mut cursor| {
        let name = cursor.path().names().pop().unwrap_or_default();
        let all = cursor.group().map(|group| parameters(group.text())).unwrap_or_default();
        all.iter().fold(name, |text, (name, value)| format!("{text} {name}={value}"))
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
    let parameter = |mut item: Cursor<'_>| {
        let name = item.until(|token| *token == Token::Symbol('=')).names().join(".");
        item.take(1);
        let value = match item.rest {
            [] => "true".to_owned(),
            [Spanned { token: Token::Text(text) | Token::Name(text), .. }] => text.clone(),
            _ => item.text().to_ascii_lowercase(),
        };
        (name, value)
    };
    read(sql, |cursor| cursor.items().map(parameter).collect())
}

/// Reads the values of a partition: `FROM (1) TO (9)`, `IN ('a')`, `WITH (…)` or `DEFAULT`.
pub(crate) fn bound(sql: &str) -> PartitionBound {
    read(sql, |mut cursor| {
        cursor.eat(&["for", "values"]);
        let text = cursor.text().to_owned();
        let mut values = Vec::new();
        while !cursor.rest.is_empty() {
            cursor.take(1);
            for value in cursor.group().into_iter().flat_map(Cursor::items) {
                let words = value.names();
                let is_keywords = words.len() == value.rest.len();
                values.push(Sql::new(if is_keywords {
                    words.join(" ")
                } else {
                    value.text().into()
                }));
            }
        }
        PartitionBound { text, values }
    })
}

/// Splits `value::type` at its cast, if the value is one token or one pair of brackets.
pub(crate) fn cast(sql: &str) -> Option<(String, String)> {
    read(sql, |mut cursor| {
        let mut start = cursor;
        if cursor.group().is_none() {
            cursor.take(1);
        }
        let value = start.take(start.rest.len() - cursor.rest.len());
        (cursor.take(2).text() == "::").then(|| (value.text().into(), cursor.text().into()))
    })
}
