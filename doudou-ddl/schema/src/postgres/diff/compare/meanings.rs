//! Lets the server decide whether two expressions are the same.
//!
//! `EXPLAIN` prints an expression after parsing it and folding its constants, so all spellings print
//! alike. Unlike a temporary table, it needs no rights and works on a standby.

use std::collections::{BTreeSet, HashMap};

use super::{Compared, Pair};
use crate::plan::Refusal;
use crate::postgres::expression;
use crate::postgres::model::{PartKey, Shape, Sql, Table};
use crate::postgres::names::identifier;
use crate::postgres::session::{Fault, Row, Session};

pub(super) fn explain(expression: &str, from: &str) -> String {
    format!("EXPLAIN (VERBOSE, COSTS OFF) SELECT {expression}{from}")
}

/// Returns the expression in the result of [`explain`].
pub(super) fn output(plan: &[Row]) -> String {
    let lines = plan.iter().map(Row::value).skip(1);
    let lines: Vec<_> = lines.filter(|line| !line.starts_with("Query Identifier: ")).collect();
    lines.join("\n").trim_start().trim_start_matches("Output: ").to_owned()
}

/// Returns the expressions of a table. One that is stored in a column has the column's name.
fn expressions<'a>(
    table: &'a mut Table,
    key: Option<&Shape>,
) -> Vec<(&'a mut Sql, Option<String>)> {
    let mut all = Vec::new();
    for column in &mut table.columns {
        let generated = column.generated.as_mut().map(|generated| &mut generated.expression);
        all.extend(
            column.default.as_mut().or(generated).map(|sql| (sql, Some(column.name.clone()))),
        );
    }
    let shapes =
        table.indexes.iter_mut().map(|index| &mut index.shape).chain(&mut table.partition_key);
    all.extend(shapes.flat_map(Shape::expressions_mut).map(|sql| (sql, None)));
    all.extend(table.checks.iter_mut().map(|check| (&mut check.condition, None)));
    if let Some((bound, key)) = table.bound.as_mut().zip(key.filter(|key| key.method != "hash")) {
        let columns = key.parts.iter().cycle().map(|part| match &part.key {
            PartKey::Column(name) => Some(name.clone()),
            PartKey::Expression(_) => None,
        });
        let values = bound.values.iter_mut().zip(columns);
        all.extend(values.filter(|(sql, _)| !matches!(&*sql.text, "minvalue" | "maxvalue")));
    }
    all
}

/// Returns the expressions of both tables, each with the query for its meaning. Returns none if the
/// texts alone show that nothing differs.
fn questions<'a>(pair: &'a mut Pair, key: Option<&Shape>) -> Vec<(&'a mut Sql, String)> {
    let Some(old) = &mut pair.old else { return Vec::new() };
    // After a change of its type, the server would keep casts that a new expression lacks.
    let types = pair.new.columns.iter().map(|column| {
        let stays = old.column(&column.name).is_none_or(|old| old.ty.plain == column.ty.plain);
        (column.name.clone(), stays.then(|| column.ty.sql.clone()))
    });
    let types: HashMap<String, Option<String>> = types.collect();
    let mut all = expressions(&mut pair.new, key);
    let existing = expressions(old, key);
    if all.iter().all(|new| existing.contains(new)) {
        return Vec::new();
    }
    all.extend(existing);
    let query = |sql: &Sql, column: Option<String>| {
        let mut used = Vec::new();
        for name in expression::columns(&sql.text).into_iter().collect::<BTreeSet<_>>() {
            if let Some(ty) = types.get(&name) {
                used.push(format!("{} {}", identifier(&name), ty.as_ref()?));
            }
        }
        let from = format!(" FROM jsonb_to_record(NULL) AS t ({})", used.join(", "));
        let cast = match column {
            Some(name) => format!("::{}", types.get(&name)?.as_ref()?),
            None => String::new(),
        };
        Some(explain(&format!("({sql}){cast}"), if used.is_empty() { "" } else { &from }))
    };
    all.into_iter()
        .filter_map(|(sql, column)| query(sql, column).map(|query| (sql, query)))
        .collect()
}

impl Compared {
    pub(super) async fn resolve_meanings(&mut self, session: &mut Session) -> Result<(), Fault> {
        let keys = self.pairs.iter().map(|pair| &pair.new).chain(&self.catalog.tables);
        let keys =
            keys.filter_map(|table| Some((table.name.clone(), table.partition_key.clone()?)));
        let keys: HashMap<_, _> = keys.collect();
        let mut asked = Vec::new();
        for pair in &mut self.pairs {
            let key = pair.new.parents.first().and_then(|parent| keys.get(parent));
            let table = pair.new.name.label(&self.home);
            let fresh = fresh_expressions(pair);
            for (sql, query) in questions(pair, key) {
                let fresh_in = fresh.contains(&sql.text).then(|| table.clone());
                asked.push((sql, query, fresh_in));
            }
        }
        let queries: BTreeSet<&String> = asked.iter().map(|question| &question.1).collect();
        let queries: Vec<String> = queries.into_iter().cloned().collect();
        let results = session.try_all(&queries).await?;
        let results = results.into_iter().map(|result| result.map(|plan| output(&plan)));
        let meanings: HashMap<_, _> = queries.iter().zip(results).collect();
        let has_all_types = self.enums.keys().all(|name| self.catalog.enums.contains_key(name));
        for (sql, query, fresh_in) in asked {
            match (&meanings[&query], fresh_in) {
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
}

/// Returns the expressions of wanted indexes that no existing index has.
fn fresh_expressions(pair: &Pair) -> Vec<String> {
    let of = |table: &Table| -> Vec<String> {
        let all = table.indexes.iter().flat_map(|index| index.shape.expressions());
        all.map(|sql| sql.text.clone()).collect()
    };
    let mut fresh = of(&pair.new);
    let existing = pair.old.as_ref().map(of).unwrap_or_default();
    fresh.retain(|text| !existing.contains(text));
    fresh
}
