//! Finds the fills whose times depend on another zone than the declared one.

use super::difference::Verdict;
use super::transition::Action;
use super::{Release, Survey};
use crate::Connection;
use crate::declared::Type;
use crate::lexer::{self, Syntax};

/// The functions whose results follow the zone of the session.
const ZONED: &str = "NOW SYSDATE CURDATE CURTIME CURRENT_TIMESTAMP CURRENT_DATE CURRENT_TIME \
                     LOCALTIME LOCALTIMESTAMP FROM_UNIXTIME TO_TIMESTAMP";

/// Adds a caution for each such `fill` and `down`. With the edition, it refuses one that would be
/// wrong for all rows.
pub(super) fn review(release: &Release, connection: &Connection, survey: &mut Survey) {
    let Survey { bridge, facts, notes, .. } = survey;
    let mut refusals = Vec::new();
    for task in &bridge.tasks {
        let Action::Fill(filling) = &task.action else { continue };
        let own = facts
            .wanted
            .iter()
            .find(|own| facts.table_of(own).is_some_and(|actual| actual.full_name() == task.table));
        for formula in filling.down.iter().chain([&filling.value]) {
            let change = format!("fill `{}`", formula.column);
            let field = own.and_then(|own| own.column(&formula.column));
            let is_instant = field.is_some_and(|field| field.ty == Type::Instant);
            if let Some(problem) = connection.wrong_conversion(&formula.sql) {
                match own.filter(|_| release.has_edition) {
                    Some(own) => refusals.push((own, change, problem)),
                    None => notes.push(format!("{}: {change}: {problem}", task.table)),
                }
            } else if task.transition.has_trigger
                && connection.follows_writers_zone(is_instant)
                && lexer::code(&formula.sql, Syntax::BACKTICKS).any(|token| token.is(ZONED))
            {
                notes.push(format!(
                    "{}: {change}: its trigger computes local times in the zone of each writer's \
                     session, so all running versions must declare the same time zone",
                    task.table
                ));
            }
        }
    }
    for (own, change, problem) in refusals {
        bridge.note(own, change, Verdict::refused(problem));
    }
}
