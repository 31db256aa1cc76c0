//! Finds a plan without the service's prefix that doubles its tables, or changes those of others.

use std::collections::HashSet;

use super::{Findings, Review};
use crate::plan::Effect;
use crate::release::model::finding::Finding;

pub(super) async fn forgotten(Review { release, pass, .. }: Review<'_>) -> Findings {
    let Some(prefix) = &release.settings.unused_prefix else { return Ok(Vec::new()) };
    let naming = pass.survey.naming();
    let kept: HashSet<_> = pass.plan.kept.iter().map(|kept| naming.parse(&kept.table)).collect();

    for statement in &pass.plan.statements {
        let table = &statement.table;
        if statement.effect() != Effect::Create {
            let text = format!(
                "DB_PREFIX is `{prefix}`, so `{table}` may belong to another program; add `--pre` for \
                 the tables with that prefix, or `--pre=` to change this one"
            );
            return Ok(vec![Finding::of_table(table, text)]);
        }
        if kept.contains(&naming.parse(&format!("{prefix}{table}"))) {
            // All such tables have the same cause, so the first one is enough.
            let text = format!(
                "this creates a second set of tables: `{table}` beside `{prefix}{table}`; add `--pre` \
                 to use DB_PREFIX, or `--pre=` if you want both"
            );
            return Ok(vec![Finding::of_table(table, text)]);
        }
    }
    Ok(Vec::new())
}
