//! Reports the declarations that can't hold with `distribute-tenants = true`.
//!
//! The rules apply on every database, so that development shows what production would refuse.

use doudou_model::declared::{Action, Auto, Column, ForeignKey, Table, Type};
use doudou_model::lexer::{self, Syntax};

use super::draft::Draft;
use super::problem::Problem;
use super::spans::Spans;
use super::tenants::crosses;

/// A declaration that Citus doesn't support.
struct Obstacle {
    /// The end of the error message.
    reason: &'static str,
    help: &'static str,
}

impl Obstacle {
    /// Returns the error for the declaration at `spans`.
    fn at(&self, spans: &Spans) -> Problem {
        let message = format!("with `distribute-tenants`, {}", self.reason);
        Problem::error(spans.whole, message).help(self.help)
    }
}

/// The usual functions whose result differs between calls.
const VOLATILE: &str =
    "clock_timestamp gen_random_uuid nextval random timeofday uuid_generate_v4 uuidv4 uuidv7";
/// The functions whose result differs between transactions.
const CLOCKS: &str = "current_date current_time current_timestamp localtime localtimestamp now \
    statement_timestamp transaction_timestamp";

/// Reports the obstacles in all distributed tables.
pub(super) fn check(drafts: &[Draft], problems: &mut Vec<Problem>) {
    for draft in drafts {
        let Draft { table, spans, .. } = draft;
        if !table.distributes_tenants || table.is_view {
            continue;
        }

        if let Some(obstacle) = of_table(table) {
            problems.push(obstacle.at(&spans.table));
        }
        for (column, spans) in table.columns.iter().zip(&spans.columns) {
            if let Some(obstacle) = of_column(table, column) {
                problems.push(obstacle.at(spans));
            }
        }
        check_keys(draft, problems);

        for (key, spans) in table.foreign_keys.iter().zip(&spans.foreign_keys) {
            // The parser adds a copy with the tenant to some keys. It would repeat their errors.
            let is_copy =
                table.foreign_keys.iter().any(|plain| table.is_key_with_tenant(key, plain));
            if key.is_virtual || is_copy {
                continue;
            }
            if let Some(obstacle) = of_reference(drafts, table, key, spans) {
                problems.push(obstacle.at(spans));
            }
        }
    }
}

/// Reports each key with `across_tenants` in a table that has a tenant.
fn check_keys(draft: &Draft, problems: &mut Vec<Problem>) {
    if draft.table.tenant().is_none() {
        return;
    }
    let obstacle = Obstacle {
        reason: "a key can't be unique across tenants",
        help: "add the tenant to its columns; to keep the values unique, also list them in a \
               shared table, as the manual's \"Sharding with Citus\" shows",
    };

    // A primary key of one UUID is exempt, because no two tenants get the same one by chance. The
    // primary key is the first of the keys.
    let exempt_keys = usize::from(draft.table.has_uuid_key());
    for (spans, _) in draft.spans.keys.iter().skip(exempt_keys) {
        if crosses(spans) {
            problems.push(obstacle.at(spans));
        }
    }
}

fn of_table(table: &Table) -> Option<Obstacle> {
    let is_partitioned = table.partition_by.as_ref().is_some_and(|sql| !sql.is_empty());
    if is_partitioned || table.partition_of.is_some() || !table.inherits.is_empty() {
        return Some(Obstacle {
            reason: "a table can't be partitioned or inherit",
            help: "make it an ordinary table",
        });
    }
    None
}

fn of_column(table: &Table, column: &Column) -> Option<Obstacle> {
    let is_shared = table.tenant().is_none();
    let is_identity = column.auto.is_some_and(|auto| auto != Auto::Serial);
    // An unsigned number gets the next wider column.
    let is_narrow =
        matches!(column.ty, Type::Int { bits, unsigned } if bits < 32 || bits == 32 && !unsigned);
    if !is_shared && is_identity && is_narrow && column.sql_type.is_none() {
        return Some(Obstacle {
            reason: "`auto` needs a column of 64 bits",
            help: "use `i64`, or `auto = \"serial\"`",
        });
    }

    let words = words_of_fill_and_down(column);
    // The trigger of a shared table runs on each of its copies, so even a clock differs there.
    if has_any(&words, VOLATILE) || (is_shared && has_any(&words, CLOCKS)) {
        return Some(Obstacle {
            reason: "this `fill` or `down` would give other values on each node",
            help: "use a literal, or set the values in a step of the release",
        });
    }
    // A trigger on a shard can't read other tables.
    if has_any(&words, "select") {
        return Some(Obstacle {
            reason: "a `fill` or a `down` can't have a subquery",
            help: "remove it if its backfill is finished, or set the values in a step of the release",
        });
    }
    None
}

/// Returns the names and keywords in the SQL of a column's `fill` and `down`, in lower case.
fn words_of_fill_and_down(column: &Column) -> Vec<String> {
    let expressions = column.fill.iter().chain(column.down.iter().map(|(_, sql)| sql));
    let tokens = expressions.flat_map(|sql| lexer::code(sql, Syntax::COMMON));
    tokens.filter_map(|token| token.name()).collect()
}

/// Whether one of `words` is in `list`, whose entries are separated by spaces.
fn has_any(words: &[String], list: &str) -> bool {
    list.split(' ').any(|listed| words.iter().any(|word| word == listed))
}

fn of_reference(
    drafts: &[Draft],
    table: &Table,
    key: &ForeignKey,
    spans: &Spans,
) -> Option<Obstacle> {
    let parent = drafts.iter().find(|draft| draft.table.full_name() == key.parent);
    let leads_to_tenant = parent.is_some_and(|parent| parent.table.tenant().is_some());
    if leads_to_tenant && (table.tenant().is_none() || crosses(spans)) {
        return Some(Obstacle {
            reason: "only rows of the same tenant can refer to a tenant's row",
            help: "keep the column without `references`, or give both rows one tenant",
        });
    }

    // A key between two tables with tenants gets the tenant column, even if it doesn't name it.
    let includes_tenant =
        leads_to_tenant || table.tenant().is_some_and(|tenant| key.columns.contains(&tenant.name));
    let assigns_value = matches!(key.on_delete, Some(Action::SetNull | Action::SetDefault))
        || matches!(key.on_update, Some(Action::SetNull | Action::SetDefault | Action::Cascade));
    if includes_tenant && assigns_value {
        return Some(Obstacle {
            reason: "the action of this reference can't assign a value",
            help: "use `on_delete = \"cascade\"`, or remove the action and update the rows in your code",
        });
    }
    None
}
