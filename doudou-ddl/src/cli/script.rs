//! The comments and statements of a plan's script.

use std::fmt::Write as _;

use doudou_schema::Program;
use doudou_schema::plan::{Cost, Plan, Statement};
use doudou_schema::release::Pass;

use super::{pending, text};

/// Returns a warning for each change that `sync` makes only with a flag.
pub(crate) fn losses(plan: &Plan) -> impl Iterator<Item = String> {
    let losses = plan
        .changes_by_table()
        .filter(|(_, change)| change.allow.is_some() && change.is_refused(&[]));
    losses.map(|(table, change)| {
        format!("the script loses data, for which `sync` needs a flag: {table}: {change}")
    })
}

/// Formats the summary and the kept differences as comments.
pub(crate) fn head(summary: &str, plan: &Plan) -> String {
    let mut script = format!("-- {summary}\n");
    for kept in &plan.kept {
        comment(&mut script, &format!("kept: {}: {}", kept.table, kept.reason));
    }
    script
}

/// Puts the overview of a script, and the work and the changes that it lacks, before its statements.
pub(crate) fn body(
    Pass { plan, survey, .. }: &Pass,
    overview: &str,
    forecast: &[String],
    statements: &str,
) -> String {
    let mut script = String::new();
    let preface = overview.to_owned() + &pending::text(survey, forecast);
    for line in preface.lines().filter(|line| !line.is_empty()) {
        comment(&mut script, line);
    }
    if survey.has_only_statements() {
        for loss in losses(plan) {
            comment(&mut script, &format!("warning: {loss}"));
        }
        return script + statements;
    }

    // The statements become comments. If they ran without the work on triggers and backfills, a
    // renamed column would stay empty and count as done.
    comment(
        &mut script,
        &format!("For review only: the statements need the work above. Run `{Program} sync`."),
    );
    for line in statements.lines() {
        comment(&mut script, line);
    }
    script
}

/// Turns the whole script of a refused plan into comments, under the reasons.
pub(crate) fn refused(refusals: &[String], whole: &str) -> String {
    let mut script = String::new();
    comment(&mut script, &format!("For review only: `{Program} sync` refuses this plan."));
    refusals.iter().for_each(|refusal| comment(&mut script, refusal));
    whole.lines().for_each(|line| comment(&mut script, line.trim_start_matches("-- ")));
    script
}

/// Formats a statement, with its changes, risks and cost as comments.
pub(crate) fn statement(statement: &Statement, sql: &str, cost: Option<Cost>) -> String {
    let mut script = "\n".to_owned();
    for change in &statement.changes {
        let risk = text::risk(change).map_or_default(|risk| format!(" ({risk})"));
        comment(&mut script, &format!("{}: {}{risk}", statement.table, change.title()));
    }
    if let Some(cost) = cost {
        comment(&mut script, &cost.to_string());
    }
    let _ = writeln!(script, "{};", super::wrap::wrap(sql));
    script
}

fn comment(script: &mut String, text: &str) {
    let line = super::output::tame(text).replace('\n', " ");
    let _ = writeln!(script, "-- {line}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_is_a_script() {
        let expected = "\
-- summary
-- kept: biz_old: no struct declares it; `--prune` would drop it

-- biz_dept: table: 1 column, 0 indexes
CREATE TABLE `biz_dept` (
  `id` int NOT NULL,
  PRIMARY KEY (`id`)
);

-- biz_user: column `age`: int(11) (loses data; rows that hold a value: 12)
-- biz_user: column `name`: varchar(80) → varchar(40) (loses data; rows longer than 40 characters: 1,234,567)
-- biz_user: column `name`: moved after `id` (may lock or rebuild the table)
-- biz_user: index `no_idx`: (`no`, `name`) (may fail on existing rows; rows with a duplicate value: 2)
ALTER TABLE `biz_user`
  DROP COLUMN `age`,
  MODIFY COLUMN `name` varchar(40) NOT NULL DEFAULT 'a,b',
  ADD UNIQUE KEY `no_idx` (`no`, `name`);
";
        let plan = text::tests::example();
        assert_eq!(
            head("summary", &plan)
                + &plan
                    .statements
                    .iter()
                    .map(|planned| statement(planned, &planned.sql, None))
                    .collect::<String>(),
            expected
        );
    }

    #[test]
    fn a_newline_in_a_reason_cannot_escape_its_sql_comment() {
        let mut example = text::tests::example();
        example.kept[0].reason = "a\nDROP TABLE b;".to_owned();
        assert!(head("", &example).contains("-- kept: biz_old: a DROP TABLE b;\n"));
    }
}
