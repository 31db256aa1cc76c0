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
    /// The name and the tenant column of each use of a sharded table.
    uses: Vec<(String, String)>,
    equal: Vec<[String; 2]>,
    has_shared_table: bool,
    construct: Option<&'static str>,
}

/// Describes why a query may fail on shards. `plan` is its verbose plan as JSON, and `tenants` has
/// the tenant column of each sharded table.
pub(crate) fn obstacle(sql: &str, plan: &str, tenants: &BTreeMap<&Name, &str>) -> Option<String> {
    let mut found = Findings::default();
    match serde_json::from_str::<Value>(plan) {
        Ok(plan) => found.visit(&plan[0]["Plan"], tenants),
        Err(error) => return Some(format!("its plan can't be read: {error}")),
    }
    let (first, column) = found.uses.first()?;
    let mut tied = vec![column];
    while let Some(pair) =
        found.equal.iter().find(|[one, other]| tied.contains(&one) != tied.contains(&other))
    {
        tied.extend(pair);
    }
    if let Some((other, _)) = found.uses.iter().find(|(_, column)| !tied.contains(&column)) {
        return Some(format!(
            "it combines `{first}` and `{other}` without equating their tenant columns; add that condition"
        ));
    }
    let has_subquery = lexer::code(sql, SYNTAX).filter(|token| token.is("SELECT")).count() > 1;
    let mixed =
        (found.has_shared_table && has_subquery).then_some("a subquery beside a shared table");
    Some(format!(
        "Citus restricts {}; try the view on a copy of the database",
        found.construct.or(mixed)?
    ))
}

impl Findings {
    fn visit(&mut self, node: &Value, tenants: &BTreeMap<&Name, &str>) {
        let text = |member: &str| node[member].as_str().unwrap_or_default();
        let column = |name: &str| format!("{}.{name}", text("Alias")).to_ascii_lowercase();
        let table = Name::new(text("Schema"), text("Relation Name"));
        match tenants.get(&table).copied() {
            Some(tenant) => self.uses.push((table.name.clone(), column(tenant))),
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
            below.extend(self.uses.get(before).map(|(_, column)| column.clone()));
        }
        match text("Node Type") {
            // The parts of a union aren't joined.
            "Append" | "Merge Append" => {
                self.equal.extend(below.iter().map(|other| [below[0].clone(), other.clone()]));
            }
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
    let spell = |side: &[Token<'_>]| -> String {
        let is_kept = |at: &usize| !side[*at].is("( ) :") && !is_at(side, at.wrapping_sub(1), ":");
        (0..side.len())
            .filter(is_kept)
            .map(|at| side[at].name().unwrap_or_else(|| side[at].text.to_owned()))
            .collect()
    };
    let mut depth = 0;
    let parts = tokens.split(|token| {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        depth == 1 && token.is("AND")
    });
    parts
        .filter_map(|part| {
            part.split(|token| token.is("=")).map(spell).collect::<Vec<_>>().try_into().ok()
        })
        .collect()
}
