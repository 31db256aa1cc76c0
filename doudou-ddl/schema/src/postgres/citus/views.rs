//! Predicts whether a view works on shards, from the plan that PostgreSQL has for it on one server.
//!
//! Citus can't be asked before the tables have moved. The plan has nested views and subqueries
//! resolved, and gives each use of a table its own alias.

use std::collections::BTreeMap;

use doudou_model::postgres::lex::SYNTAX;
use serde_json::Value;

use crate::lexer::{self, Token, is_at};
use crate::postgres::model::Name;

/// The members of a plan node that hold a condition.
const CONDITIONS: [&str; 6] =
    ["Hash Cond", "Merge Cond", "Join Filter", "Index Cond", "Recheck Cond", "Filter"];

/// Returns a query for the views and materialised views that read some tables, also through views.
pub(crate) fn reading(oids: &str) -> String {
    format!(
        "WITH RECURSIVE used (oid, is_read) AS (SELECT oid, true FROM pg_class WHERE oid IN {oids}
           UNION SELECT ev_class, relkind = 'v' FROM used
           JOIN pg_depend ON is_read AND refclassid = 'pg_class'::regclass AND refobjid = used.oid
           JOIN pg_rewrite r ON (r.tableoid, r.oid) = (classid, objid) JOIN pg_class c ON c.oid = ev_class)
         SELECT oid::regclass::text AS name, rtrim(pg_get_viewdef(oid), ';') AS sql,
           pg_relation_is_updatable(oid, true) <> 0 AS is_writable
         FROM used JOIN pg_class USING (oid) WHERE relkind IN ('v', 'm') ORDER BY 1"
    )
}

/// The findings in a plan. Columns are spelled `alias.column`.
#[derive(Default)]
struct Findings {
    uses: Vec<ShardedUse>,
    /// The pairs of columns that have the same value in each row of the result.
    equal: Vec<[String; 2]>,
    /// Whether the plan reads a table that isn't sharded.
    has_shared_table: bool,
    /// A feature of SQL in the plan that Citus restricts.
    construct: Option<&'static str>,
}

/// One use of a sharded table in a plan.
struct ShardedUse {
    table: String,
    tenant_column: String,
}

/// Describes why a query may fail on shards. `plan` is its verbose plan as JSON, and `tenants` has
/// the tenant column of each sharded table.
pub(crate) fn obstacle(sql: &str, plan: &str, tenants: &BTreeMap<&Name, &str>) -> Option<String> {
    let mut found = Findings::default();
    match serde_json::from_str::<Value>(plan) {
        Ok(plan) => found.visit(&plan[0]["Plan"], tenants),
        Err(error) => return Some(format!("its plan can't be read: {error}")),
    }

    // A query stays within one shard if the tenant columns of all its sharded tables are equal.
    let first = found.uses.first()?;
    let tied = found.columns_equal_to(&first.tenant_column);
    if let Some(other) = found.uses.iter().find(|other| !tied.contains(&&other.tenant_column)) {
        return Some(format!(
            "it combines `{}` and `{}` without equating their tenant columns; add that condition",
            first.table, other.table
        ));
    }

    let has_subquery = lexer::code(sql, SYNTAX).filter(|token| token.is("SELECT")).count() > 1;
    let restricted = match found.construct {
        Some(construct) => construct,
        None if found.has_shared_table && has_subquery => "a subquery beside a shared table",
        None => return None,
    };
    Some(format!("Citus restricts {restricted}; try the view on a copy of the database"))
}

impl Findings {
    /// Returns `column` and all columns that equal it, directly or through others.
    fn columns_equal_to<'a>(&'a self, column: &'a String) -> Vec<&'a String> {
        let mut tied = vec![column];
        // An equality with exactly one known side adds its other side.
        while let Some(pair) =
            self.equal.iter().find(|[one, other]| tied.contains(&one) != tied.contains(&other))
        {
            tied.extend(pair);
        }
        tied
    }

    /// Adds the findings in a node of the plan and in all nodes below it.
    fn visit(&mut self, node: &Value, tenants: &BTreeMap<&Name, &str>) {
        let text = |member: &str| node[member].as_str().unwrap_or_default();
        let column = |name: &str| format!("{}.{name}", text("Alias")).to_ascii_lowercase();
        let table = Name::new(text("Schema"), text("Relation Name"));
        match tenants.get(&table).copied() {
            Some(tenant) => {
                self.uses
                    .push(ShardedUse { table: table.name.clone(), tenant_column: column(tenant) });
            }
            None => self.has_shared_table |= !table.name.is_empty(),
        }

        // A bitmap may serve one side of an `OR`. The node above it has the whole condition.
        if text("Node Type") != "Bitmap Index Scan" {
            self.equal.extend(CONDITIONS.iter().flat_map(|member| equalities(text(member))));
        }

        // The first tenant column below each child.
        let mut below = Vec::new();
        for child in node["Plans"].as_array().into_iter().flatten() {
            let before = self.uses.len();
            self.visit(child, tenants);
            if let Some(first) = self.uses.get(before) {
                below.push(first.tenant_column.clone());
            }
        }

        match text("Node Type") {
            // The parts of a union aren't joined.
            "Append" | "Merge Append" => {
                self.equal.extend(below.iter().map(|other| [below[0].clone(), other.clone()]));
            }
            // The tenant column of a subquery is known outside it under the subquery's alias.
            "Subquery Scan" if let Some(inner) = below.first() => {
                self.equal
                    .extend(inner.rsplit('.').next().map(|name| [column(name), inner.clone()]));
            }
            "Recursive Union" => self.construct = Some("recursive queries"),
            "LockRows" => self.construct = Some("row locks"),
            _ if !node["Grouping Sets"].is_null() => self.construct = Some("grouping sets"),
            _ => {}
        }
    }
}

/// Returns the sides of each equality that a condition of a plan requires.
fn equalities(condition: &str) -> Vec<[String; 2]> {
    let tokens: Vec<_> = lexer::with_comments(condition, SYNTAX).collect();

    // A plan puts brackets around the whole condition, so its required terms are at depth 1.
    let mut depth = 0;
    let terms = tokens.split(|token| {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        depth == 1 && token.is("AND")
    });

    let mut equalities = Vec::new();
    for term in terms {
        let sides: Vec<_> = term.split(|token| token.is("=")).collect();
        if let [left, right] = sides[..] {
            equalities.push([spell(left), spell(right)]);
        }
    }
    equalities
}

/// Returns one side of an equality without brackets, casts and quotes, so that a column is spelled
/// `alias.column`.
fn spell(side: &[Token<'_>]) -> String {
    let mut text = String::new();
    for (at, token) in side.iter().enumerate() {
        let is_type_of_cast = at > 0 && is_at(side, at - 1, ":");
        if !token.is("( ) :") && !is_type_of_cast {
            text += &token.name().unwrap_or_else(|| token.text.to_owned());
        }
    }
    text
}
