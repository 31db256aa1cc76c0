//! Reports the declarations that can't hold with `distribute-tenants = true`.
//!
//! The rules apply on every database, so that development shows what production would refuse.

use doudou_model::declared::{Action, Auto, Column, ForeignKey, Table, Type};
use doudou_model::lexer::{self, Syntax};

use super::draft::Draft;
use super::problem::Problem;
use super::spans::Spans;
use super::tenants::crosses;

/// A thing that Citus can't do, and the way out.
type Obstacle = Option<(&'static str, &'static str)>;

/// The usual functions whose result differs between calls.
const VOLATILE: &str =
    "clock_timestamp gen_random_uuid nextval random timeofday uuid_generate_v4 uuidv4 uuidv7";
/// The functions whose result differs between transactions.
const CLOCKS: &str = "current_date current_time current_timestamp localtime localtimestamp now \
    statement_timestamp transaction_timestamp";

pub(super) fn check(drafts: &[Draft], problems: &mut Vec<Problem>) {
    let mut report = |spans: &Spans, obstacle: Obstacle| {
        problems.extend(obstacle.map(|(what, help)| {
            Problem::error(spans.whole, format!("with `distribute-tenants`, {what}")).help(help)
        }));
    };
    for Draft { table, spans, .. } in drafts {
        if !table.distributes_tenants || table.is_view {
            continue;
        }
        let has_family = table.partition_by.as_ref().is_some_and(|sql| !sql.is_empty())
            || table.partition_of.is_some()
            || !table.inherits.is_empty();
        report(
            &spans.table,
            has_family.then_some((
                "a table can't be partitioned or inherit",
                "make it an ordinary table",
            )),
        );
        for (column, spans) in table.columns.iter().zip(&spans.columns) {
            report(spans, of_column(table, column));
        }
        // The primary key comes first.
        let keys = spans.keys.iter().skip(table.has_uuid_key().into());
        for (spans, _) in keys.filter(|_| table.tenant().is_some()) {
            let help = "add the tenant to its columns; to keep the values unique, also list them in a \
                        shared table, as the manual's \"Sharding with Citus\" shows";
            report(spans, crosses(spans).then_some(("a key can't be unique across tenants", help)));
        }
        for (key, spans) in table.foreign_keys.iter().zip(&spans.foreign_keys) {
            // The parser's own copy of a key would repeat its error.
            let is_copy =
                table.foreign_keys.iter().any(|plain| table.is_key_with_tenant(key, plain));
            if !key.is_virtual && !is_copy {
                report(spans, of_reference(drafts, table, key, spans));
            }
        }
    }
}

fn of_column(table: &Table, column: &Column) -> Obstacle {
    let is_identity = column.auto.is_some_and(|auto| auto != Auto::Serial);
    // An unsigned number gets the next wider column.
    let is_narrow =
        matches!(column.ty, Type::Int { bits, unsigned } if bits < 32 || bits == 32 && !unsigned);
    if table.tenant().is_some() && is_identity && is_narrow && column.sql_type.is_none() {
        return Some(("`auto` needs a column of 64 bits", "use `i64`, or `auto = \"serial\"`"));
    }
    let code = column
        .fill
        .iter()
        .chain(column.down.iter().map(|(_, sql)| sql))
        .flat_map(|sql| lexer::code(sql, Syntax::COMMON));
    let words: Vec<_> = code.filter_map(|token| token.name()).collect();
    let has = |list: &str| list.split(' ').any(|listed| words.iter().any(|word| word == listed));
    // The trigger of a shared table runs on each of its copies.
    if has(VOLATILE) || table.tenant().is_none() && has(CLOCKS) {
        return Some((
            "this `fill` or `down` would give other values on each node",
            "use a literal, or set the values in a step of the release",
        ));
    }
    // A trigger on a shard can't read other tables.
    has("select").then_some((
        "a `fill` or a `down` can't have a subquery",
        "remove it if its backfill is finished, or set the values in a step of the release",
    ))
}

fn of_reference(drafts: &[Draft], table: &Table, key: &ForeignKey, spans: &Spans) -> Obstacle {
    let parent = drafts.iter().find(|draft| draft.table.full_name() == key.parent);
    let leads_to_tenant = parent.is_some_and(|parent| parent.table.tenant().is_some());
    if leads_to_tenant && (table.tenant().is_none() || crosses(spans)) {
        return Some((
            "only rows of the same tenant can refer to a tenant's row",
            "keep the column without `references`, or give both rows one tenant",
        ));
    }
    let has_tenant =
        leads_to_tenant || table.tenant().is_some_and(|tenant| key.columns.contains(&tenant.name));
    let sets = |action| matches!(action, Some(Action::SetNull | Action::SetDefault));
    let assigns =
        sets(key.on_delete) || sets(key.on_update) || key.on_update == Some(Action::Cascade);
    (has_tenant && assigns).then_some((
        "the action of this reference can't assign a value",
        "use `on_delete = \"cascade\"`, or remove the action and update the rows in your code",
    ))
}
