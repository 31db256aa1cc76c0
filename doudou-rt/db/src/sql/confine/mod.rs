//! Adds the tenant's condition to each tenant table in raw SQL.
//!
//! The statement's own conditions are put in parentheses, and the tenant's follows with `AND`, so a
//! missing condition can't reach other tenants. `intent` first finds out what they ask of each table:
//!
//! | its conditions | example | result |
//! |---|---|---|
//! | limit it to the tenant | `org = {tenant}` | the added condition changes nothing |
//! | name its tenants | `org IN ({tenant}, 0)` | it is left as written |
//! | join it by a key to such a table | `c.ticket_id = t.id` | it is limited to the same tenants |
//! | test its tenant in another way | `org <> {tenant}` | the statement is refused |
//! | don't limit its tenant | | it gets the condition, with a warning |
//!
//! Replacing every table with a subquery would be shorter. But a subquery has no primary key for
//! `GROUP BY`, no full-text index and no `rowid`, and on some databases `FOR UPDATE` skips it.

mod conditions;
mod intent;
pub(super) mod landmarks;
mod lists;
mod names;
pub(super) mod reports;

use std::collections::BTreeMap;

use doudou_model::declared::IndexKind;

use self::intent::{Intent, Tenants};
use self::landmarks::{Landmarks, Role};
use self::names::{Names, TableUse};
use super::builder::Builder;
use super::tenant::PLACEHOLDER;
use super::tokens::{self, Kind, Token};
use crate::table::Shape;
use crate::value::Bound;

/// Marks the overflow that stops a raw upsert. An expression can't raise an error of its own, but
/// the server quotes the expression that has overflowed.
pub(crate) const OTHER_TENANT: &str = "doudou_other_tenant";

/// The surroundings of a statement.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub(super) builder: &'a Builder,
    pub(super) id: &'a Bound,
    pub(super) arguments: &'a [Bound],
    /// The tables with tenants.
    pub(super) tables: &'a [&'static Shape],
    /// The table of the typed query that the SQL is a part of.
    pub(super) outer: Option<&'static Shape>,
}

/// Returns the statement with a condition for each tenant table, or a problem and its cure.
pub(super) fn confine(
    context: Context<'_>,
    sql: &str,
    tokens: &[Token<'_>],
) -> Result<String, String> {
    let builder = context.builder;
    if tokens.iter().any(|token| token.kind == Kind::Gate) {
        return Err("remove the `/*!` comment".to_owned());
    }
    let marks = Landmarks(tokens);
    if let Some(text) = marks.disguised() {
        return Err(format!("write `{text}` without escapes, and with spaces around keywords"));
    }
    let names = context.names(marks);
    if let Some(sql) = context.unshadowed(sql, &names) {
        return confine(context, &sql, &tokens::split(&sql, builder.dialect.syntax()));
    }
    let intent = Intent::new(&names, context.id, context.arguments);
    let used: Vec<_> = names
        .sources
        .iter()
        .enumerate()
        .filter_map(|(at, source)| {
            let tenant = names.tenant(at).filter(|_| source.role != Role::Outer)?;
            Some((source, source.shape?, intent.tenants(&tenant), tenant))
        })
        .collect();
    let mut warnings = Vec::new();
    let mut edits = Edits { builder, sql, marks, insertions: Vec::new(), clauses: BTreeMap::new() };
    for &(source, shape, tenants, ref tenant) in &used {
        let table = shape.name();
        let column = &tenant.name;
        let unnamed = || {
            format!(
                "it names other tenants, but not those of `{table}`; give that table a condition on `{column}`"
            )
        };
        if tenants > Tenants::Named && intent.would_override(tenant) {
            return Err(format!(
                "its condition on `{column}` of `{table}` may ask for the rows of any tenant; name \
                 the tenants, as in `{column} = {PLACEHOLDER}` or `{column} IN ({PLACEHOLDER}, 0)`"
            ));
        }
        if tenants > Tenants::Named && source.role != Role::Inserted {
            if used.iter().any(|(_, _, tenants, _)| *tenants == Tenants::Named) {
                return Err(unnamed());
            }
            warnings.push(format!(
                "doesn't limit `{table}` to its tenant, so `{column} = {PLACEHOLDER}` was added; \
                 write that condition, or use `db.all_tenants()` for the rows of all tenants"
            ));
        }
        let gives_away = intent.gives_away(tenant);
        if gives_away {
            warnings.push(format!(
                "may give a row of `{table}` to another tenant; set `{column}` to `{PLACEHOLDER}`, \
                 or use `db.all_tenants()`"
            ));
        }
        let others = match tenants {
            Tenants::Named if intent.relies_on_keys(tenant) => {
                intent.others(tenant, sql).ok_or_else(unnamed)?
            }
            _ => Vec::new(),
        };
        edits.limit(shape, source, tenants, &others, gives_away)?;
    }
    let used = used.iter().map(|(source, shape, tenants, _)| (source.first, *shape, *tenants));
    refuse_crossing(marks, &used.collect::<Vec<_>>())?;
    if let Some(known) = &builder.tenant_tables {
        warnings.iter().for_each(|problem| known.reports.warn(sql, problem));
    }
    Ok(edits.apply())
}

impl Context<'_> {
    fn names(self, marks: Landmarks<'_>) -> Names<'_> {
        let is_lax = self.builder.dialect.syntax().has_hash_comments;
        let mut names = Names::new(marks, is_lax, &|first| self.shape(marks, first));
        names.sources.extend(self.outer.map(|shape| TableUse {
            first: 0,
            role: Role::Outer,
            shape: shape.tenant().map(|_| shape),
            query: 0..usize::MAX,
            alias: Some(self.builder.table(shape).to_ascii_lowercase()),
            body: None,
            columns: None,
        }));
        names
    }

    /// Gives the table an alias that an upsert both reads and writes. Its name would be ambiguous
    /// after `ON DUPLICATE KEY UPDATE`.
    fn unshadowed(self, sql: &str, names: &Names<'_>) -> Option<String> {
        let marks = names.marks;
        let shape = names.sources.iter().find(|source| source.role == Role::Inserted)?.shape?;
        let update = (0..marks.0.len()).find(|at| marks.is_duplicate_update(*at))?;
        let (head, rest) = sql.split_at(marks.0[update].start);
        let selects = marks.0.iter().filter(|token| token.is("SELECT")).map(|token| token.start);
        let renamed =
            self.builder.scope(shape, None).unshadowed(head, &selects.collect::<Vec<_>>()).ok()?;
        (renamed != head).then(|| renamed + rest)
    }

    /// Returns the tenant table whose name starts at a token.
    fn shape(self, marks: Landmarks<'_>, first: usize) -> Option<&'static Shape> {
        let Self { builder, tables, .. } = self;
        let tokens = marks.0;
        let last = marks.end_of_name(first);
        let name = tokens[last].name();
        let stated = (last > first).then(|| tokens[last - 2].name()).flatten();
        let namespace =
            |shape: &Shape| shape.table().namespace.as_deref().map(str::to_ascii_lowercase);
        let has_name = |shape: &Shape| name == Some(builder.table(shape).to_ascii_lowercase());
        let is_exact = |shape: &Shape| has_name(shape) && namespace(shape) == stated;
        // The connection's own namespace is unknown, so it may be any that no struct states.
        let may_be = |shape: &Shape| {
            has_name(shape)
                && (stated.is_none() || namespace(shape).is_none())
                && !shape.domain.shapes.iter().any(|other| is_exact(other))
        };
        let exact = tables.iter().find(|shape| is_exact(shape));
        exact.or_else(|| tables.iter().find(|shape| may_be(shape))).copied()
    }
}

/// Refuses a statement that seems to read other tenants on purpose. It would silently find no rows.
fn refuse_crossing(marks: Landmarks<'_>, used: &[(usize, &Shape, Tenants)]) -> Result<(), String> {
    let changes_shared = marks.writes().any(|keyword| {
        let target = marks.tables().into_iter().map(|(at, _)| at).find(|at| *at > keyword);
        used.iter().all(|(at, ..)| Some(*at) != target)
    });
    for &(at, child, tenants) in used {
        let is_open = tenants > Tenants::Named;
        let tenant = child.table().tenant().map_or("", |column| &column.name);
        let cure =
            || format!("give each tenant table a condition such as `{tenant} = {PLACEHOLDER}`");
        if changes_shared && is_open && !marks.states_tenant(at, tenant) {
            return Err(format!(
                "it changes a shared table, and may depend on all rows of `{}`; {}",
                child.name(),
                cure()
            ));
        }
        for key in &child.table().foreign_keys {
            let parent = child
                .domain
                .shapes
                .iter()
                .find(|parent| parent.is_parent_of(key) && parent.tenant().is_some());
            let (Some(parent), Some(column)) = (parent, key.columns.last()) else { continue };
            if key.is_virtual || child.stays_within_tenant(key, parent) {
                continue;
            }
            let is_partner = is_open
                && !marks.comparisons(column).is_empty()
                && (!marks.states_tenant(at, tenant)
                    || marks.0.iter().any(|token| token.is("OR UNION")));
            let follows_key = used.iter().any(|(_, shape, tenants)| {
                shape.is_parent_of(key) && (is_open || *tenants > Tenants::Named)
            }) && marks.joins_on(column);
            if is_partner || follows_key && marks.placeholders().count() < used.len() {
                return Err(format!("`{column}` leads to other tenants; {}", cure()));
            }
        }
    }
    Ok(())
}

struct Edits<'a> {
    builder: &'a Builder,
    sql: &'a str,
    marks: Landmarks<'a>,
    /// Texts with their byte offsets.
    insertions: Vec<(usize, String)>,
    /// The conditions to add, by the first token of a clause and the token after its end. The two
    /// are equal for a `WHERE` that the statement lacks.
    clauses: BTreeMap<[usize; 2], Vec<String>>,
}

impl Edits<'_> {
    /// Limits one use of a table to the tenant and `others`. The statement's own conditions limit it
    /// to `tenants`.
    fn limit(
        &mut self,
        shape: &Shape,
        source: &TableUse,
        tenants: Tenants,
        others: &[String],
        gives_away: bool,
    ) -> Result<(), String> {
        let Self { builder, sql, marks, .. } = *self;
        let TableUse { first, role, .. } = *source;
        let last = marks.end_of_name(first);
        let tokens = marks.0;
        let table = shape.name();
        builder.tenant(shape).map_err(|error| error.to_string())?;
        let column =
            builder.dialect.quote(shape.table().tenant().map_or("", |column| &column.name));
        let name = &sql[tokens[first].start..tokens[last].range().end];
        let alias = marks.alias(last);
        let end = alias.unwrap_or(last);
        let stored = format!("{}.{column}", alias.map_or(name, |at| tokens[at].text));
        let condition = match others {
            [] => format!("{stored} = {PLACEHOLDER}"),
            _ => format!("{stored} IN ({PLACEHOLDER}, {})", others.join(", ")),
        };
        let may_meet = |is_checked| {
            may_meet_others(shape, marks.column_list(end + 1, role).as_deref(), is_checked)
        };
        if marks.replaces(first) && may_meet(!gives_away) {
            return Err(format!(
                "`REPLACE` could delete another tenant's row of `{table}`; update the duplicate with \
                 `ON DUPLICATE KEY UPDATE` or `ON CONFLICT`"
            ));
        }
        let renames_columns = alias.is_some() && marks.is(end + 1, "(");
        let clause = match role {
            Role::Other => return Err(format!("name `{table}` after `FROM` or `JOIN`")),
            _ if tenants == Tenants::Named && others.is_empty() => return Ok(()),
            Role::Inserted => {
                let update = marks.siblings(end).find(|at| marks.is_duplicate_update(*at));
                if let Some(update) = update.filter(|_| may_meet(false)) {
                    // The sum overflows for another tenant's row, which is an error even with `IGNORE`.
                    // An `IF` around each value would change its type, and lose the write silently.
                    let sum = format!("~0 + length(IF({condition}, '', '{OTHER_TENANT}'))");
                    let guard = format!(" {stored} = IF({sum}, {stored}, NULL), ");
                    self.insertions.push((tokens[update].range().end, guard));
                }
                // In this clause of an `INSERT … SELECT`, shards accept no argument.
                let condition = if builder.is_spread(shape) && !gives_away {
                    format!("{stored} = excluded.{column}")
                } else {
                    condition
                };
                let clauses = marks.conflict_updates(end).map(|at| marks.where_clause(at));
                clauses.for_each(|clause| {
                    self.clauses.entry(clause).or_default().push(condition.clone());
                });
                return Ok(());
            }
            Role::Merged => Some(marks.merge_condition(end).ok_or("remove `BY SOURCE`")?),
            _ if renames_columns => None,
            Role::Joined { .. } if let Some(clause) = marks.on_clause(end) => Some(clause),
            Role::Joined { .. } if marks.is_nested(end, true) => None,
            Role::Preserved { has_condition } if marks.is_nested(end, has_condition) => None,
            Role::Listed | Role::Joined { is_optional: false } | Role::Preserved { .. }
                if !marks.precedes_right_join(end) =>
            {
                Some(marks.where_clause(end))
            }
            _ => None,
        };
        if let Some(clause) = clause {
            self.clauses.entry(clause).or_default().push(condition);
            return Ok(());
        }
        if tenants == Tenants::Stated && !builder.is_spread(shape) {
            return Ok(());
        }
        let start = tokens[first - usize::from(marks.is(first - 1, "ONLY"))].start;
        let (before, until, after) = match builder.dialect.empty_row() {
            Some(row) if !renames_columns => {
                ("(", end, format!(" JOIN {row} AS doudou_{first} ON {condition})"))
            }
            None if marks.locks() => {
                return Err(format!(
                    "its lock would miss `{table}`; join that with `JOIN … ON` or `LEFT JOIN … ON`"
                ));
            }
            _ if renames_columns => {
                ("(SELECT * FROM ", last, format!(" WHERE {name}.{column} = {PLACEHOLDER}) "))
            }
            _ => {
                let hints = std::iter::successors(Some(end), |at| marks.hint_end(at + 1));
                (
                    "(SELECT * FROM ",
                    hints.last().unwrap_or(end),
                    format!(" WHERE {condition}) {} ", tokens[end].text),
                )
            }
        };
        self.insertions.extend([(start, before.to_owned()), (tokens[until].range().end, after)]);
        Ok(())
    }

    fn apply(mut self) -> String {
        let after = |at: usize| self.marks.0[at].range().end;
        for ([start, end], conditions) in self.clauses {
            self.insertions.extend((start < end).then(|| (after(start), " (".to_owned())));
            let joint = if start < end { ") AND" } else { " WHERE" };
            self.insertions
                .push((after(end - 1), format!("{joint} {} ", conditions.join(" AND "))));
        }
        self.insertions.sort_by_key(|(offset, _)| *offset);
        let mut text = String::new();
        let mut copied = 0;
        for (offset, insertion) in &self.insertions {
            text.extend([&self.sql[copied..*offset], insertion]);
            copied = *offset;
        }
        text + &self.sql[copied..]
    }
}

/// Whether a write of these columns, or else of any, can meet another tenant's row in a unique key.
/// If the new row `is_checked` by its foreign keys even then, it can't have such a row's parent.
fn may_meet_others(shape: &Shape, written: Option<&[String]>, is_checked: bool) -> bool {
    let is_hidden_key = |name: &String| {
        ["rowid", "oid", "_rowid_", "_rowid"].contains(&&**name) && shape.position(name).is_none()
    };
    if written.unwrap_or_default().iter().any(is_hidden_key) {
        return true;
    }
    let has_own_parent =
        |name: &str| {
            let mut keys = shape
                .table()
                .foreign_keys
                .iter()
                .filter(|key| !key.is_virtual && key.columns == [name]);
            keys.any(|key| {
                shape.domain.shapes.iter().any(|parent| {
                    parent.is_parent_of(key) && shape.stays_within_tenant(key, parent)
                })
            })
        };
    let keeps_apart = |name: &str| {
        shape.table().column(name).is_some_and(|column| {
            let is_omitted =
                written.is_some_and(|names| !names.contains(&name.to_ascii_lowercase()));
            column.is_tenant
                || is_checked && has_own_parent(name)
                || is_omitted && column.generated.is_none() && column.literal_default().is_none()
        })
    };
    shape
        .indexes()
        .any(|index| index.kind <= IndexKind::Unique && !index.columns().any(keeps_apart))
}
