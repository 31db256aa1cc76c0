//! Lets the server decide whether two expressions are the same.
//!
//! `EXPLAIN` prints an expression after parsing it and folding its constants, so all spellings print
//! alike. Unlike a temporary table, it needs no rights and works on a standby.

use std::collections::{BTreeSet, HashMap};

use super::{Compared, Pair};
use crate::plan::Refusal;
use crate::postgres::expression;
use crate::postgres::model::{Name, PartKey, PartitionBound, Shape, Sql, Table};
use crate::postgres::names::identifier;
use crate::postgres::session::{Fault, Row, Session};

/// Returns the query that prints an expression. `from` is empty, or a space and a `FROM` clause.
pub(super) fn explain(expression: &str, from: &str) -> String {
    format!("EXPLAIN (VERBOSE, COSTS OFF) SELECT {expression}{from}")
}

/// Returns the expression in the result of [`explain`].
pub(super) fn output(plan: &[Row]) -> String {
    // The first line names the plan's node.
    let lines = plan.iter().map(Row::value).skip(1);
    let lines: Vec<_> = lines.filter(|line| !line.starts_with("Query Identifier: ")).collect();
    lines.join("\n").trim_start().trim_start_matches("Output: ").to_owned()
}

/// An expression of a table.
#[derive(PartialEq)]
struct Expression<'a> {
    sql: &'a mut Sql,
    /// The column to whose type its value is converted, if there is one.
    column: Option<String>,
}

/// An expression whose meaning the server must tell.
struct Question<'a> {
    sql: &'a mut Sql,
    query: String,
    /// The table's label, if the expression is in a wanted index and in no existing one.
    new_index_on: Option<String>,
}

/// The type of each wanted column as SQL, by its name. It is `None` if the plan changes the type.
type ColumnTypes = HashMap<String, Option<String>>;

/// Returns the expressions of a table. `parent_key` is the partition key of its parent.
fn expressions<'a>(table: &'a mut Table, parent_key: Option<&Shape>) -> Vec<Expression<'a>> {
    let mut found = Vec::new();
    for column in &mut table.columns {
        let generated = column.generated.as_mut().map(|generated| &mut generated.expression);
        if let Some(sql) = column.default.as_mut().or(generated) {
            found.push(Expression { sql, column: Some(column.name.clone()) });
        }
    }

    let shapes =
        table.indexes.iter_mut().map(|index| &mut index.shape).chain(&mut table.partition_key);
    for sql in shapes.flat_map(Shape::expressions_mut) {
        found.push(Expression { sql, column: None });
    }
    for check in &mut table.checks {
        found.push(Expression { sql: &mut check.condition, column: None });
    }

    // The bound of a hash partition is a modulus and a remainder, not values of the key.
    if let Some(bound) = &mut table.bound
        && let Some(key) = parent_key
        && key.method != "hash"
    {
        found.extend(bound_values(bound, key));
    }
    found
}

/// Returns the values in the bound of a partition, each with its column of the partition key.
fn bound_values<'a>(bound: &'a mut PartitionBound, key: &Shape) -> Vec<Expression<'a>> {
    let mut found = Vec::new();
    // A range has two values for each part of the key, and a list has any number for its one part.
    for (sql, part) in bound.values.iter_mut().zip(key.parts.iter().cycle()) {
        if matches!(&*sql.text, "minvalue" | "maxvalue") {
            continue;
        }
        let column = match &part.key {
            PartKey::Column(name) => Some(name.clone()),
            PartKey::Expression(_) => None,
        };
        found.push(Expression { sql, column });
    }
    found
}

fn column_types(new: &Table, old: &Table) -> ColumnTypes {
    let mut types = ColumnTypes::new();
    for column in &new.columns {
        let keeps_type = old.column(&column.name).is_none_or(|old| old.ty.plain == column.ty.plain);
        let ty = if keeps_type { Some(column.ty.sql.clone()) } else { None };
        types.insert(column.name.clone(), ty);
    }
    types
}

/// Returns the query for the meaning of an expression, whose value is stored in `column`.
///
/// Returns `None` if it involves a column that gets another type. After that change, the server
/// would keep casts that a new expression lacks.
fn meaning_query(sql: &Sql, column: Option<&str>, types: &ColumnTypes) -> Option<String> {
    // A record stands in for the table, which may lack the columns as yet.
    let names: BTreeSet<_> = expression::columns(&sql.text).into_iter().collect();
    let mut inputs = Vec::new();
    for name in names {
        if let Some(ty) = types.get(&name) {
            inputs.push(format!("{} {}", identifier(&name), ty.as_ref()?));
        }
    }
    let from = if inputs.is_empty() {
        String::new()
    } else {
        format!(" FROM jsonb_to_record(NULL) AS t ({})", inputs.join(", "))
    };

    let cast = match column {
        Some(name) => format!("::{}", types.get(name)?.as_ref()?),
        None => String::new(),
    };
    Some(explain(&format!("({sql}){cast}"), &from))
}

/// Returns a question for each expression of both tables. Returns none if the texts alone show that
/// nothing differs.
fn questions<'a>(pair: &'a mut Pair, parent_key: Option<&Shape>, home: &str) -> Vec<Question<'a>> {
    let label = pair.new.name.label(home);
    let in_new_indexes = new_index_expressions(pair);
    let Some(old) = &mut pair.old else { return Vec::new() };
    let types = column_types(&pair.new, old);

    let wanted = expressions(&mut pair.new, parent_key);
    let existing = expressions(old, parent_key);
    if wanted.iter().all(|expression| existing.contains(expression)) {
        return Vec::new();
    }

    let mut found = Vec::new();
    for Expression { sql, column } in wanted.into_iter().chain(existing) {
        let Some(query) = meaning_query(sql, column.as_deref(), &types) else { continue };
        let new_index_on =
            if in_new_indexes.contains(&sql.text) { Some(label.clone()) } else { None };
        found.push(Question { sql, query, new_index_on });
    }
    found
}

impl Compared {
    /// Sets the [meaning](Sql::meaning) of the expressions in each table whose texts differ. An
    /// expression that the server can't read gets none, and so equals only the same text.
    pub(super) async fn resolve_meanings(&mut self, session: &mut Session) -> Result<(), Fault> {
        let partition_keys = self.partition_keys();
        let mut asked = Vec::new();
        for pair in &mut self.pairs {
            let parent_key = pair.new.parents.first().and_then(|parent| partition_keys.get(parent));
            asked.extend(questions(pair, parent_key, &self.home));
        }

        // Equal queries are sent once.
        let queries: BTreeSet<&String> = asked.iter().map(|question| &question.query).collect();
        let queries: Vec<String> = queries.into_iter().cloned().collect();
        let results = session.try_all(&queries).await?;
        let results = results.into_iter().map(|result| result.map(|plan| output(&plan)));
        let meanings: HashMap<_, _> = queries.iter().zip(results).collect();

        // An error proves nothing while an expression may name an enum that the plan creates.
        let has_all_types = self.enums.keys().all(|name| self.catalog.enums.contains_key(name));
        for Question { sql, query, new_index_on } in asked {
            match (&meanings[&query], new_index_on) {
                (Ok(meaning), _) => sql.meaning = Some(meaning.clone()),
                // A concurrent build would fail only after the rest of the plan is committed.
                (Err(fault), Some(table)) if fault.is_about_sql() && has_all_types => {
                    let message = format!("`{sql}`: {}", fault.message);
                    self.refusals.push(Refusal { table, message });
                }
                (Err(_), _) => {}
            }
        }
        Ok(())
    }

    /// Returns the key of each partitioned table that is wanted or stays.
    fn partition_keys(&self) -> HashMap<Name, Shape> {
        let mut keys = HashMap::new();
        for table in self.pairs.iter().map(|pair| &pair.new).chain(&self.catalog.tables) {
            if let Some(key) = &table.partition_key {
                keys.insert(table.name.clone(), key.clone());
            }
        }
        keys
    }
}

/// Returns the expressions of wanted indexes that no existing index has.
fn new_index_expressions(pair: &Pair) -> Vec<String> {
    let existing = pair.old.as_ref().map_or_default(index_expressions);
    let mut texts = index_expressions(&pair.new);
    texts.retain(|text| !existing.contains(text));
    texts
}

fn index_expressions(table: &Table) -> Vec<String> {
    let expressions = table.indexes.iter().flat_map(|index| index.shape.expressions());
    expressions.map(|sql| sql.text.clone()).collect()
}
