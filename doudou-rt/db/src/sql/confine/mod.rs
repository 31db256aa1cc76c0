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
pub(super) mod views;

use std::collections::BTreeMap;

use doudou_model::declared::{ForeignKey, IndexKind};

use self::intent::{Intent, Tenants};
use self::landmarks::{ClauseSpan, Landmarks, Role};
use self::names::{Column, Names, TableUse};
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

/// One use of a table with tenants.
struct TenantUse<'a> {
    source: &'a TableUse,
    shape: &'static Shape,
    /// Its tenant column.
    column: Column,
    /// The tenants that the statement's own conditions limit it to.
    tenants: Tenants,
}

impl TenantUse<'_> {
    /// Whether the statement's own conditions may let it reach tenants that they don't name.
    fn is_unlimited(&self) -> bool {
        self.tenants > Tenants::Named
    }

    /// Returns the problem that the statement names other tenants, but not for this table.
    fn unnamed_tenants(&self) -> String {
        let table = self.shape.name();
        let column = &self.column.name;
        format!(
            "it names other tenants, but not those of `{table}`; give that table a condition on \
             `{column}`"
        )
    }
}

/// Returns the statement with a condition for each tenant table. The error describes a problem and
/// how to fix it.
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
    let uses = tenant_uses(&names, &intent);

    let mut warnings = Vec::new();
    let mut edits = Edits { builder, sql, marks, insertions: Vec::new(), clauses: BTreeMap::new() };
    for used in &uses {
        let table = used.shape.name();
        let column = &used.column.name;
        if used.is_unlimited() && intent.would_override(&used.column) {
            return Err(format!(
                "its condition on `{column}` of `{table}` may ask for the rows of any tenant; name \
                 the tenants, as in `{column} = {PLACEHOLDER}` or `{column} IN ({PLACEHOLDER}, 0)`"
            ));
        }
        if used.is_unlimited() && used.source.role != Role::Inserted {
            if uses.iter().any(|other| other.tenants == Tenants::Named) {
                return Err(used.unnamed_tenants());
            }
            warnings.push(format!(
                "doesn't limit `{table}` to its tenant, so `{column} = {PLACEHOLDER}` was added; \
                 write that condition, or use `db.all_tenants()` for the rows of all tenants"
            ));
        }

        let gives_away = intent.gives_away(&used.column);
        if gives_away {
            warnings.push(format!(
                "may give a row of `{table}` to another tenant; set `{column}` to `{PLACEHOLDER}`, \
                 or use `db.all_tenants()`"
            ));
        }

        // A join by a key is no proof, so the table gets its partner's tenants as a condition.
        let others = if used.tenants == Tenants::Named && intent.relies_on_keys(&used.column) {
            intent.others(&used.column, sql).ok_or_else(|| used.unnamed_tenants())?
        } else {
            Vec::new()
        };
        edits.limit(used, &others, gives_away)?;
    }
    refuse_crossing(marks, &uses)?;

    if let Some(known) = &builder.tenant_tables {
        for problem in &warnings {
            known.reports.warn(sql, problem);
        }
    }
    Ok(edits.apply())
}

/// Returns each use of a table with tenants, except for the table of the typed query.
fn tenant_uses<'a>(names: &'a Names<'_>, intent: &Intent<'_>) -> Vec<TenantUse<'a>> {
    let mut uses = Vec::new();
    for (at, source) in names.sources.iter().enumerate() {
        if source.role != Role::Outer
            && let Some(shape) = source.shape
            && let Some(column) = names.tenant(at)
        {
            let tenants = intent.tenants(&column);
            uses.push(TenantUse { source, shape, column, tenants });
        }
    }
    uses
}

impl Context<'_> {
    /// Resolves the sources of a statement, and adds the table of the typed query around it.
    fn names(self, marks: Landmarks<'_>) -> Names<'_> {
        let is_lax = self.builder.dialect.syntax().has_hash_comments;
        let mut names = Names::new(marks, is_lax, &|first| self.shape(marks, first));
        if let Some(shape) = self.outer {
            names.sources.push(TableUse {
                first: 0,
                role: Role::Outer,
                shape: if shape.tenant().is_some() { Some(shape) } else { None },
                query: 0..usize::MAX,
                alias: Some(self.builder.table(shape).to_ascii_lowercase()),
                body: None,
                columns: None,
            });
        }
        names
    }

    /// Adds an alias where an upsert reads the table that it writes. The table's name would be
    /// ambiguous after `ON DUPLICATE KEY UPDATE`. Returns `None` if nothing changes.
    fn unshadowed(self, sql: &str, names: &Names<'_>) -> Option<String> {
        let marks = names.marks;
        let shape = names.sources.iter().find(|source| source.role == Role::Inserted)?.shape?;
        let update = (0..marks.0.len()).find(|at| marks.is_duplicate_update(*at))?;
        let (head, rest) = sql.split_at(marks.0[update].start);
        let selects = marks.0.iter().filter(|token| token.is("SELECT")).map(|token| token.start);
        let renamed =
            self.builder.scope(shape, None).unshadowed(head, &selects.collect::<Vec<_>>()).ok()?;
        if renamed == head { None } else { Some(renamed + rest) }
    }

    /// Returns the tenant table whose name starts at a token.
    fn shape(self, marks: Landmarks<'_>, first: usize) -> Option<&'static Shape> {
        let Self { builder, tables, .. } = self;
        let tokens = marks.0;
        let last = marks.end_of_name(first);
        let name = tokens[last].name();
        let stated_namespace = if last > first { tokens[last - 2].name() } else { None };

        let namespace =
            |shape: &Shape| shape.table().namespace.as_deref().map(str::to_ascii_lowercase);
        let has_name = |shape: &Shape| name == Some(builder.table(shape).to_ascii_lowercase());
        let is_exact = |shape: &Shape| has_name(shape) && namespace(shape) == stated_namespace;
        // The connection's own namespace is unknown, so it may be any that no struct states.
        let may_be = |shape: &Shape| {
            has_name(shape)
                && (stated_namespace.is_none() || namespace(shape).is_none())
                && !shape.domain.shapes.iter().any(|other| is_exact(other))
        };
        let exact = tables.iter().find(|shape| is_exact(shape));
        exact.or_else(|| tables.iter().find(|shape| may_be(shape))).copied()
    }
}

/// Refuses a statement that seems to read other tenants on purpose. It would silently find no rows.
fn refuse_crossing(marks: Landmarks<'_>, uses: &[TenantUse<'_>]) -> Result<(), String> {
    let changes_shared_table = marks.writes().any(|keyword| {
        let target = marks.tables().into_iter().map(|(at, _)| at).find(|at| *at > keyword);
        uses.iter().all(|used| Some(used.source.first) != target)
    });

    for used in uses {
        let tenant = tenant_name(used.shape);
        let advice =
            || format!("give each tenant table a condition such as `{tenant} = {PLACEHOLDER}`");
        if changes_shared_table
            && used.is_unlimited()
            && !marks.states_tenant(used.source.first, tenant)
        {
            return Err(format!(
                "it changes a shared table, and may depend on all rows of `{}`; {}",
                used.shape.name(),
                advice()
            ));
        }

        for key in &used.shape.table().foreign_keys {
            let Some(column) = key.columns.last() else { continue };
            if may_cross_tenants(used.shape, key)
                && (selects_by_reference(marks, used, column)
                    || joins_unlimited(marks, uses, used, key, column))
            {
                return Err(format!("`{column}` leads to other tenants; {}", advice()));
            }
        }
    }
    Ok(())
}

/// Returns the name of a table's tenant column as it is declared.
fn tenant_name(shape: &Shape) -> &str {
    shape.table().tenant().map_or("", |column| &column.name)
}

/// Whether a foreign key of `child` may refer to a row of another tenant.
fn may_cross_tenants(child: &Shape, key: &ForeignKey) -> bool {
    let mut shapes = child.domain.shapes.iter();
    let parent = shapes.find(|parent| parent.is_parent_of(key) && parent.tenant().is_some());
    parent.is_some_and(|parent| !key.is_virtual && !child.stays_within_tenant(key, parent))
}

/// Whether a statement seems to ask for the rows of any tenant whose `column` refers to the
/// handle's tenant, as `seller_id = {tenant}` does.
fn selects_by_reference(marks: Landmarks<'_>, child: &TenantUse<'_>, column: &str) -> bool {
    if !child.is_unlimited() || marks.comparisons(column).is_empty() {
        return false;
    }
    // In an alternative, a condition on the table's own tenant may not apply to these rows.
    !marks.states_tenant(child.source.first, tenant_name(child.shape))
        || marks.0.iter().any(|token| token.is("OR UNION"))
}

/// Whether a statement joins `child` to its parent by the `column` of `key`, while it leaves one of
/// the two unlimited and has fewer `{tenant}` than tables with tenants.
fn joins_unlimited(
    marks: Landmarks<'_>,
    uses: &[TenantUse<'_>],
    child: &TenantUse<'_>,
    key: &ForeignKey,
    column: &str,
) -> bool {
    let mut parents = uses.iter().filter(|used| used.shape.is_parent_of(key));
    parents.any(|parent| child.is_unlimited() || parent.is_unlimited())
        && marks.joins_on(column)
        && marks.placeholders().count() < uses.len()
}

/// The texts to add to a statement.
struct Edits<'a> {
    builder: &'a Builder,
    sql: &'a str,
    marks: Landmarks<'a>,
    /// Texts with their byte offsets.
    insertions: Vec<(usize, String)>,
    /// The conditions to add to each clause.
    clauses: BTreeMap<ClauseSpan, Vec<String>>,
}

/// A table as a statement writes it. All positions count tokens.
struct Reference<'a> {
    /// The first token of its name.
    first: usize,
    /// The last token of its name.
    last: usize,
    /// Its alias, or else the last token of its name.
    end: usize,
    /// Its name, with any qualifiers and quotes.
    name: &'a str,
    /// The quoted name of its tenant column.
    column: String,
    /// The tenant column, qualified by the alias or else by the name.
    qualified_column: String,
    /// Whether a list after the alias gives its columns other names.
    renames_columns: bool,
}

impl<'a> Edits<'a> {
    /// Limits one use of a table to the tenant and `others`. `gives_away` says whether the
    /// statement may write another tenant's id to it.
    fn limit(
        &mut self,
        used: &TenantUse<'_>,
        others: &[String],
        gives_away: bool,
    ) -> Result<(), String> {
        let Self { builder, marks, .. } = *self;
        let TenantUse { source, shape, tenants, .. } = *used;
        let table = shape.name();
        builder.tenant(shape).map_err(|error| error.to_string())?;
        let reference = self.reference(shape, source.first);

        if marks.replaces(source.first) {
            let written = marks.column_list(reference.end + 1, source.role);
            let trusts_parents = !gives_away;
            if may_meet_others(shape, written.as_deref(), trusts_parents) {
                return Err(format!(
                    "`REPLACE` could delete another tenant's row of `{table}`; update the \
                     duplicate with `ON DUPLICATE KEY UPDATE` or `ON CONFLICT`"
                ));
            }
        }
        if source.role == Role::Other {
            return Err(format!("name `{table}` after `FROM` or `JOIN`"));
        }
        if tenants == Tenants::Named && others.is_empty() {
            return Ok(());
        }

        let column = &reference.qualified_column;
        let condition = match others {
            [] => format!("{column} = {PLACEHOLDER}"),
            _ => format!("{column} IN ({PLACEHOLDER}, {})", others.join(", ")),
        };
        if source.role == Role::Inserted {
            self.guard_duplicate_update(shape, &reference, &condition);
            self.limit_conflict_updates(shape, &reference, condition, gives_away);
            return Ok(());
        }
        if let Some(clause) = self.limiting_clause(source.role, &reference)? {
            self.clauses.entry(clause).or_default().push(condition);
            return Ok(());
        }
        if tenants == Tenants::Stated && !builder.is_spread(shape) {
            return Ok(());
        }
        self.limit_in_place(shape, &reference, &condition)
    }

    /// Reads the table whose name starts at the token `first`.
    fn reference(&self, shape: &Shape, first: usize) -> Reference<'a> {
        let Self { builder, sql, marks, .. } = *self;
        let tokens = marks.0;
        let last = marks.end_of_name(first);
        let name = &sql[tokens[first].start..tokens[last].range().end];
        let alias = marks.alias(last);
        let end = alias.unwrap_or(last);
        let column = builder.dialect.quote(tenant_name(shape));
        let qualified_column = format!("{}.{column}", alias.map_or(name, |at| tokens[at].text));
        let renames_columns = alias.is_some() && marks.is(end + 1, "(");
        Reference { first, last, end, name, column, qualified_column, renames_columns }
    }

    /// Makes an insert's `ON DUPLICATE KEY UPDATE` fail for a row that doesn't meet `condition`.
    fn guard_duplicate_update(
        &mut self,
        shape: &Shape,
        reference: &Reference<'_>,
        condition: &str,
    ) {
        let marks = self.marks;
        let Some(update) = marks.siblings(reference.end).find(|at| marks.is_duplicate_update(*at))
        else {
            return;
        };
        let written = marks.column_list(reference.end + 1, Role::Inserted);
        let trusts_parents = false;
        if !may_meet_others(shape, written.as_deref(), trusts_parents) {
            return;
        }

        // The sum overflows for another tenant's row, which is an error even with `IGNORE`.
        // An `IF` around each value would change its type, and lose the write silently.
        let column = &reference.qualified_column;
        let sum = format!("~0 + length(IF({condition}, '', '{OTHER_TENANT}'))");
        let guard = format!(" {column} = IF({sum}, {column}, NULL), ");
        self.insertions.push((marks.0[update].range().end, guard));
    }

    /// Adds a condition to each `ON CONFLICT … DO UPDATE` of an insert.
    fn limit_conflict_updates(
        &mut self,
        shape: &Shape,
        reference: &Reference<'_>,
        condition: String,
        gives_away: bool,
    ) {
        // In this clause of an `INSERT … SELECT`, shards accept no argument.
        let condition = if self.builder.is_spread(shape) && !gives_away {
            format!("{} = excluded.{}", reference.qualified_column, reference.column)
        } else {
            condition
        };
        let marks = self.marks;
        for update in marks.conflict_updates(reference.end) {
            self.clauses.entry(marks.where_clause(update)).or_default().push(condition.clone());
        }
    }

    /// Returns the `ON` or `WHERE` that can limit a table, if there is one.
    fn limiting_clause(
        &self,
        role: Role,
        reference: &Reference<'_>,
    ) -> Result<Option<ClauseSpan>, String> {
        let marks = self.marks;
        let end = reference.end;
        Ok(match role {
            Role::Merged => Some(marks.merge_condition(end).ok_or("remove `BY SOURCE`")?),
            _ if reference.renames_columns => None,
            Role::Joined { .. } if let Some(clause) = marks.on_clause(end) => Some(clause),
            Role::Joined { .. } if marks.is_nested(end, true) => None,
            Role::Preserved { has_condition } if marks.is_nested(end, has_condition) => None,
            Role::Listed | Role::Joined { is_optional: false } | Role::Preserved { .. }
                if !marks.precedes_right_join(end) =>
            {
                Some(marks.where_clause(end))
            }
            _ => None,
        })
    }

    /// Limits a table that no clause can limit, by wrapping it in a join or in a subquery.
    fn limit_in_place(
        &mut self,
        shape: &Shape,
        reference: &Reference<'_>,
        condition: &str,
    ) -> Result<(), String> {
        let Reference { first, last, end, name, ref column, renames_columns, .. } = *reference;
        let marks = self.marks;
        let start = if marks.is(first - 1, "ONLY") { first - 1 } else { first };

        match self.builder.dialect.empty_row() {
            // Unlike a subquery, a join with a row without columns keeps the table itself visible.
            Some(row) if !renames_columns => {
                let join = format!(" JOIN {row} AS doudou_{first} ON {condition})");
                self.wrap("(", start, end, join);
            }
            None if marks.locks() => {
                let table = shape.name();
                return Err(format!(
                    "its lock would miss `{table}`; join that with `JOIN … ON` or `LEFT JOIN … ON`"
                ));
            }
            // The alias and its list stay outside, so that the tenant column still has its name.
            _ if renames_columns => {
                let filter = format!(" WHERE {name}.{column} = {PLACEHOLDER}) ");
                self.wrap("(SELECT * FROM ", start, last, filter);
            }
            // The alias and the index hints move into the subquery, which gets the same alias.
            _ => {
                let mut end_of_hints = end;
                while let Some(hint_end) = marks.hint_end(end_of_hints + 1) {
                    end_of_hints = hint_end;
                }
                let filter = format!(" WHERE {condition}) {} ", marks.0[end].text);
                self.wrap("(SELECT * FROM ", start, end_of_hints, filter);
            }
        }
        Ok(())
    }

    /// Inserts `prefix` before the token `first`, and `suffix` after the token `last`.
    fn wrap(&mut self, prefix: &str, first: usize, last: usize, suffix: String) {
        let tokens = self.marks.0;
        self.insertions.push((tokens[first].start, prefix.to_owned()));
        self.insertions.push((tokens[last].range().end, suffix));
    }

    /// Returns the statement with all additions.
    fn apply(mut self) -> String {
        let after = |at: usize| self.marks.0[at].range().end;
        for (ClauseSpan { keyword, end }, conditions) in self.clauses {
            let conditions = conditions.join(" AND ");
            let has_clause = keyword < end;
            if has_clause {
                self.insertions.push((after(keyword), " (".to_owned()));
                self.insertions.push((after(end - 1), format!(") AND {conditions} ")));
            } else {
                self.insertions.push((after(end - 1), format!(" WHERE {conditions} ")));
            }
        }

        // The sort is stable, so texts at one offset stay in the order in which they were added.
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

/// Whether a new row can meet another tenant's row in a unique key. `written` has the columns that
/// it sets, if they are known.
///
/// `trusts_parents` says that the foreign keys check the new row even after such a conflict, so
/// that it can't have the parent of another tenant's row.
fn may_meet_others(shape: &Shape, written: Option<&[String]>, trusts_parents: bool) -> bool {
    let is_hidden_key = |name: &String| {
        ["rowid", "oid", "_rowid_", "_rowid"].contains(&&**name) && shape.position(name).is_none()
    };
    if written.unwrap_or_default().iter().any(is_hidden_key) {
        return true;
    }

    let keeps_tenants_apart = |name: &str| {
        let Some(column) = shape.table().column(name) else { return false };
        let is_omitted = written.is_some_and(|names| !names.contains(&name.to_ascii_lowercase()));
        column.is_tenant
            || trusts_parents && refers_within_tenant(shape, name)
            || is_omitted && column.generated.is_none() && column.literal_default().is_none()
    };
    shape
        .indexes()
        .any(|index| index.kind <= IndexKind::Unique && !index.columns().any(keeps_tenants_apart))
}

/// Whether a column is a whole foreign key, which the database checks, to a row of the same tenant.
fn refers_within_tenant(shape: &Shape, column: &str) -> bool {
    let keys = shape.table().foreign_keys.iter();
    keys.filter(|key| !key.is_virtual && key.columns == [column]).any(|key| {
        let mut shapes = shape.domain.shapes.iter();
        shapes.any(|parent| parent.is_parent_of(key) && shape.stays_within_tenant(key, parent))
    })
}
