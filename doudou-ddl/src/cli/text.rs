//! Formats plans for the terminal.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anstyle::Style;
use doudou_schema::naming::Naming;
use doudou_schema::plan::{
    Allow, Cause, Change, Cost, Edit, Effect, Estimate, Kept, Object, Plan, RefusedChange, Risk,
    Sign, Statement, count_drops,
};

use super::output::{BOLD, DIM, GREEN, RED, YELLOW, tame};
use super::wrap::wrap;

/// Returns the cost of a statement, if the database reports it.
type Costs<'a> = &'a dyn Fn(&Statement) -> Option<Cost>;

/// Formats a plan in execution order, grouped by table. Changes not covered by `allowed` are marked
/// as refused. `None` leaves the refusals to another list.
pub(crate) fn plan(plan: &Plan, allowed: Option<&[Allow]>, cost: Costs<'_>) -> String {
    let mut text = String::new();
    for group in plan.statements.chunk_by(|one, next| one.table == next.table) {
        push_group(&mut text, group, allowed, cost);
        text.push('\n');
    }
    text += &kept(&plan.kept);
    text
}

/// Formats the differences that are left unchanged. Empty if there are none.
pub(crate) fn kept(kept: &[Kept]) -> String {
    let mut text = String::new();
    if kept.is_empty() {
        return text;
    }
    text.push_str("kept as it is:\n");
    for Kept { table, reason } in kept {
        let _ = writeln!(text, "  {BOLD}{}{BOLD:#}: {}", tame(table), tame(reason));
    }
    text.push('\n');
    text
}

/// Appends consecutive statements of one table, under a heading with its name and size.
fn push_group(text: &mut String, group: &[Statement], allowed: Option<&[Allow]>, cost: Costs<'_>) {
    let Some(first) = group.first() else { return };
    let (sign, style) = sign(table_sign(group));
    let table = tame(&first.table);
    let size = match group.iter().find_map(|statement| statement.estimate) {
        Some(estimate) => format!(" {DIM}({}){DIM:#}", size(estimate)),
        None => String::new(),
    };
    let _ = writeln!(text, "{style}{sign}{style:#} {BOLD}{table}{BOLD:#}{size}");
    for statement in group {
        push_changes(text, &statement.changes, allowed);
        if let Some(cost) = cost(statement) {
            let _ = writeln!(text, "      {DIM}-- {cost}{DIM:#}");
        }
        for line in tame(&wrap(&statement.sql)).lines() {
            let _ = writeln!(text, "      {DIM}{line}{DIM:#}");
        }
    }
}

/// Appends the changes with their risks. Consecutive changes with the same title share its line.
fn push_changes(text: &mut String, changes: &[Change], allowed: Option<&[Allow]>) {
    for group in
        changes.chunk_by(|one, next| one.sign() == next.sign() && one.title() == next.title())
    {
        let (sign, style) = sign(group[0].sign());
        let _ = writeln!(text, "    {style}{sign}{style:#} {}", tame(&group[0].title()));
        for change in group {
            push_risk(text, change, allowed);
        }
    }
}

fn push_risk(text: &mut String, change: &Change, allowed: Option<&[Allow]>) {
    let Some(risk) = risk(change) else { return };
    let (style, refusal) = if allowed.is_some_and(|allowed| change.is_refused(allowed)) {
        (RED, format!("; refused {}", remedy(change)))
    } else if change.risk == Risk::Rebuild && change.lost_constraints.is_empty() {
        (DIM, String::new())
    } else {
        (YELLOW, String::new())
    };
    let _ = writeln!(text, "        {style}{}{refusal}{style:#}", tame(&risk));
}

/// Describes the risk of a change and the affected rows. `None` for a safe change.
pub(crate) fn risk(change: &Change) -> Option<String> {
    let lost = lost_constraints(change).map(|lost| format!("risk: {lost}"));
    let words = match change.risk {
        Risk::Safe => return lost,
        Risk::Rebuild => "may lock or rebuild the table",
        Risk::MayFail => "may fail on existing rows",
        Risk::LosesData if change.is_permitted && change.allow == Some(Allow::DataLoss) => {
            "loses no value"
        }
        Risk::LosesData if holds_no_data(change) => "drops an unmanaged object",
        Risk::LosesData => "loses data",
    };
    let mut text = format!("{words}{}", rows(change));
    if change.allow.is_none()
        && let Some(lost) = lost
    {
        text += &format!("; {lost}");
    }
    Some(text)
}

fn holds_no_data(change: &Change) -> bool {
    use Object::{Attached, Check, Exclusion, ForeignKey, Index, PrimaryKey};
    matches!(
        change.object,
        PrimaryKey | Index(_) | ForeignKey(_) | Check(_) | Exclusion(_) | Attached(_)
    )
}

pub(crate) fn lost_constraints(change: &Change) -> Option<String> {
    let names = change.lost_constraints.join(" and the ");
    if names.is_empty() {
        return None;
    }
    Some(format!("drops a constraint, so the {names} will reject no more rows"))
}

/// Returns one line per change that drops a constraint.
pub(crate) fn constraint_risks(plan: &Plan) -> Vec<String> {
    let mut lines = Vec::new();
    for (table, change) in plan.changes_by_table() {
        if let Some(lost) = lost_constraints(change) {
            lines.push(format!("{table}: {lost}"));
        }
    }
    lines
}

/// Formats the rows at stake, after a semicolon. Empty if the change has none.
pub(crate) fn rows(change: &Change) -> String {
    let Some(stake) = &change.at_stake else { return String::new() };
    let number = stake.rows.map_or_else(|| "not counted".to_owned(), grouped);
    let example = stake.example.as_ref().map_or_default(|example| format!(", such as {example}"));
    format!("; {}{}: {number}{example}", stake.cause, stake.remark)
}

/// Describes a refusal and how to resolve it.
fn remedy(change: &Change) -> String {
    match change.at_stake.as_ref().map(|stake| &stake.cause) {
        Some(Cause::Mentions(_)) => format!("as it is: {}", change.advice()),
        _ => flag_or_advice(change.allow, change.advice()),
    }
}

fn flag_or_advice(allow: Option<Allow>, advice: &str) -> String {
    match allow {
        Some(Allow::Drop) => "without --allow-drop".to_owned(),
        Some(Allow::DataLoss) => "without --allow-data-loss".to_owned(),
        None => format!("regardless of flags: {advice}"),
    }
}

/// Returns one line per refused change.
pub(crate) fn refusals(plan: &Plan, allowed: &[Allow]) -> Vec<String> {
    let mut lines = Vec::new();
    for (table, change) in plan.changes_by_table() {
        if change.is_refused(allowed) {
            let refused = RefusedChange { table: table.to_owned(), change: change.clone() };
            let finder = tame(&change.how_to_find_rows());
            lines.push(format!("{}; refused {}{finder}", with_rows(&refused), remedy(change)));
        }
    }
    lines
}

/// Formats a refused change.
pub(crate) fn refusal(refused: &RefusedChange) -> String {
    format!(
        "{}; refused {}{}",
        with_rows(refused),
        flag_or_advice(refused.change.allow, refused.change.advice()),
        tame(&refused.change.how_to_find_rows())
    )
}

/// Formats a change with its table and its rows.
pub(crate) fn with_rows(RefusedChange { table, change }: &RefusedChange) -> String {
    let reason = change.reason();
    let colon = if reason.is_empty() { "" } else { ": " };
    tame(&format!("{table}: {}{colon}{reason}{}", change.object(), rows(change)))
}

/// Counts the tables to create and to change, and all objects to drop. `later` are the changes
/// after the plan's statements, and `filled` the tables with other work.
pub(crate) fn summary(
    naming: &Naming,
    plan: &Plan,
    more_to_create: usize,
    later: &[(String, Change)],
    filled: &[&str],
) -> String {
    let changes =
        plan.changes_by_table().chain(later.iter().map(|(table, change)| (&**table, change)));

    // Each table gets one sign. Its creation or drop outweighs its other changes.
    let mut signs: BTreeMap<_, _> =
        filled.iter().map(|table| (naming.parse(table), Sign::Change)).collect();
    for (table, change) in changes.clone() {
        let known = signs.entry(naming.parse(table)).or_insert(Sign::Change);
        if *known == Sign::Change && change.object == Object::Table {
            *known = change.sign();
        }
    }
    for (_, change) in changes.clone() {
        // A table that is changed before its rename counts once.
        if let (Object::Table, Edit::Rename { from }) = (&change.object, &change.edit)
            && signs.get(&naming.parse(from)) == Some(&Sign::Change)
        {
            signs.remove(&naming.parse(from));
        }
    }

    let count = |sign: Sign| signs.values().filter(|table_sign| **table_sign == sign).count();
    let drops = count_drops(changes);
    let mut text = format!(
        "{} to create, {} to change, {} to drop",
        count(Sign::Add) + more_to_create,
        count(Sign::Change),
        drops.values().sum::<usize>()
    );
    if drops.keys().any(|kind| *kind != "table") {
        let kinds: Vec<_> = drops.iter().map(|(kind, count)| counted(*count, kind)).collect();
        text += &format!(" ({})", kinds.join(", "));
    }
    text
}

/// Formats a number of objects, as in `1 table` or `2 indexes`.
fn counted(count: usize, noun: &str) -> String {
    if count == 1 {
        format!("1 {noun}")
    } else if noun.ends_with('x') {
        format!("{count} {noun}es")
    } else {
        format!("{count} {noun}s")
    }
}

/// Returns the verb for a change.
pub(crate) fn verb(change: &Change) -> &'static str {
    match change.sign() {
        Sign::Add => "add",
        Sign::Change => "change",
        Sign::Remove => "drop",
    }
}

/// Summarises a statement: ``~ users: column `name`, index `i` and 3 more``.
pub(crate) fn statement(statement: &Statement) -> String {
    let (sign, style) = sign(table_sign(std::slice::from_ref(statement)));
    let words = tame(&format!("{}: {}", statement.table, objects(statement)));
    format!("{style}{sign}{style:#} {words}")
}

/// Names the first objects that a statement changes.
pub(crate) fn objects(statement: &Statement) -> String {
    const SHOWN: usize = 3;
    let mut objects: Vec<_> =
        statement.changes.iter().map(|change| change.object().to_string()).collect();
    objects.dedup();
    let more = objects.len().saturating_sub(SHOWN);
    objects.truncate(SHOWN);
    let more = if more == 0 { String::new() } else { format!(" and {more} more") };
    objects.join(", ") + &more
}

/// Returns whether the statements create, change or drop their table.
fn table_sign(statements: &[Statement]) -> Sign {
    let whole = statements.iter().find_map(|statement| match statement.effect() {
        Effect::Create => Some(Sign::Add),
        Effect::Drop => Some(Sign::Remove),
        Effect::Rename | Effect::Alter | Effect::Rebuild => None,
    });
    whole.unwrap_or(Sign::Change)
}

fn sign(sign: Sign) -> (char, Style) {
    match sign {
        Sign::Add => ('+', GREEN),
        Sign::Change => ('~', YELLOW),
        Sign::Remove => ('-', RED),
    }
}

pub(crate) fn size(estimate: Estimate) -> String {
    let mib = estimate.bytes as f64 / f64::from(1 << 20);
    let noun = if estimate.rows == 1 { "row" } else { "rows" };
    format!("about {} {noun}, {mib:.1} MiB", grouped(estimate.rows))
}

/// Formats a number with thousands separators.
fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
pub(crate) mod tests {
    use doudou_connect::Target;
    use doudou_schema::Connection;
    use doudou_schema::connection::Waits;
    use doudou_schema::plan::AtStake;

    use super::*;

    fn change(object: Object<&str>, edit: Edit, risk: Risk) -> Change {
        Change { risk, ..Change::new(object, edit) }
    }

    fn statement_of(table: &str, sql: &str, changes: Vec<Change>) -> Statement {
        Statement {
            table: table.to_owned(),
            sql: sql.to_owned(),
            changes,
            alter: sql.starts_with("ALTER"),
            ..Statement::default()
        }
    }

    fn stake(what: &str, rows: u64) -> Option<AtStake> {
        let query = "SELECT COUNT(*) FROM `biz_user`".to_owned();
        Some(AtStake { rows: Some(rows), ..AtStake::new(query, what) })
    }

    /// Returns a plan that covers every risk.
    pub(crate) fn example() -> Plan {
        let create = "CREATE TABLE `biz_dept` (\n  `id` int NOT NULL,\n  PRIMARY KEY (`id`)\n)";
        let alter = "ALTER TABLE `biz_user` DROP COLUMN `age`, MODIFY COLUMN `name` varchar(40) \
                     NOT NULL DEFAULT 'a,b', ADD UNIQUE KEY `no_idx` (`no`, `name`)";
        let age = Change {
            allow: Some(Allow::Drop),
            at_stake: stake("rows that hold a value", 12),
            ..change(Object::Column("age"), Edit::Drop("int(11)".into()), Risk::LosesData)
        };
        let name = Change {
            allow: Some(Allow::DataLoss),
            at_stake: stake("rows longer than 40 characters", 1_234_567),
            ..change(
                Object::Column("name"),
                Edit::Type {
                    from: "varchar(80)".into(),
                    to: "varchar(40)".into(),
                    charsets: None,
                    changes_collation: false,
                },
                Risk::LosesData,
            )
        };
        let no = Change {
            at_stake: stake("rows with a duplicate value", 2),
            ..change(Object::Index("no_idx"), Edit::Add("(`no`, `name`)".into()), Risk::MayFail)
        };
        let moved =
            change(Object::Column("name"), Edit::Move { after: Some("id".into()) }, Risk::Rebuild);
        let estimate = Some(Estimate { rows: 1_300_000, bytes: 36_700_160 });
        Plan {
            statements: vec![
                statement_of(
                    "biz_dept",
                    create,
                    vec![change(
                        Object::Table,
                        Edit::Add("1 column, 0 indexes".into()),
                        Risk::Safe,
                    )],
                ),
                Statement {
                    estimate,
                    ..statement_of("biz_user", alter, vec![age, name, moved, no])
                },
            ],
            kept: vec![Kept {
                table: "biz_old".to_owned(),
                reason: "no struct declares it; `--prune` would drop it".to_owned(),
            }],
        }
    }

    fn plain(text: &str) -> String {
        anstream::adapter::strip_str(text).to_string()
    }

    #[test]
    fn a_plan_is_grouped_by_table_with_risks_and_sql() {
        let expected = "\
+ biz_dept
    + table: 1 column, 0 indexes
      CREATE TABLE `biz_dept` (
        `id` int NOT NULL,
        PRIMARY KEY (`id`)
      )

~ biz_user (about 1,300,000 rows, 35.0 MiB)
    - column `age`: int(11)
        loses data; rows that hold a value: 12
    ~ column `name`: varchar(80) → varchar(40)
        loses data; rows longer than 40 characters: 1,234,567; refused without --allow-data-loss
    ~ column `name`: moved after `id`
        may lock or rebuild the table
    + index `no_idx`: (`no`, `name`)
        may fail on existing rows; rows with a duplicate value: 2; refused regardless of flags: fix the rows first
      ALTER TABLE `biz_user`
        DROP COLUMN `age`,
        MODIFY COLUMN `name` varchar(40) NOT NULL DEFAULT 'a,b',
        ADD UNIQUE KEY `no_idx` (`no`, `name`)

kept as it is:
  biz_old: no struct declares it; `--prune` would drop it

";
        let text = plan(&example(), Some(&[Allow::Drop]), &|_| None);
        assert_eq!(plain(&text), expected);
        assert!(text.contains("\u{1b}[32m+"), "no colours: {text}");
    }

    #[tokio::test]
    async fn the_summary_counts_tables_and_all_drops() {
        let (target, _) = Target::parse("sqlite::memory:").unwrap();
        let naming = Connection::open(&target, Waits::default()).await.unwrap().naming();
        let summary = |plan: &Plan| summary(&naming, plan, 0, &[], &[]);
        let mut plan = example();
        assert_eq!(summary(&plan), "1 to create, 1 to change, 1 to drop (1 column)");
        plan.statements[1].changes.remove(0);
        let key = change(Object::ForeignKey("k"), Edit::Add("".into()), Risk::Safe);
        let alter = "ALTER TABLE `biz_dept` ADD CONSTRAINT `k` …";
        plan.statements.push(statement_of("biz_dept", alter, vec![key]));
        let drop = |object| change(object, Edit::Drop("".into()), Risk::LosesData);
        let gone = vec![drop(Object::ForeignKey("x")), drop(Object::Table)];
        plan.statements.push(statement_of("biz_x", "DROP TABLE `biz_x`", gone));
        assert_eq!(summary(&plan), "1 to create, 1 to change, 1 to drop");
        assert_eq!(summary(&Plan::default()), "0 to create, 0 to change, 0 to drop");
        // The plan adds `no_idx` again.
        let later = ["no_idx", "a_idx", "b_idx"]
            .map(|name| ("biz_user".to_owned(), drop(Object::Index(name))));
        assert_eq!(
            super::summary(&naming, &plan, 0, &later, &["biz_dept", "biz_y", "biz_y"]),
            "1 to create, 2 to change, 3 to drop (2 indexes, 1 table)"
        );
    }

    #[test]
    fn a_refusal_includes_the_row_count_and_the_fix() {
        assert_eq!(
            refusals(&example(), &[Allow::DataLoss]),
            [
                "biz_user: column `age`: int(11); rows that hold a value: 12; refused without \
                 --allow-drop",
                "biz_user: index `no_idx`: (`no`, `name`); rows with a duplicate value: 2; \
                 refused regardless of flags: fix the rows first",
            ]
        );
    }

    #[test]
    fn a_statement_is_summarised() {
        let mut one = example().statements.remove(1);
        one.changes.push(change(Object::Column("x"), Edit::Add("".into()), Risk::Safe));
        assert_eq!(
            plain(&statement(&one)),
            "~ biz_user: column `age`, column `name`, index `no_idx` and 1 more"
        );
    }
}
