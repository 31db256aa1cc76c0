//! Reviews what `doudou ddl sync` would drop.
//!
//! Dropping an index, constraint or partition that no struct is known to have created requires
//! `--allow-drop`. If a dropped column looks like a renamed one, the plan suggests `rename_from`.

use std::collections::HashMap;

use super::meaning::of_rule;
use super::rule::{Rule, may_be};
use super::store::Records;
use super::unmanaged::{TableStatements, describe};
use super::{Pass, history};
use crate::declared::Table;
use crate::declared::names::{foreign_key_name, hashed, qualified, same_name};
use crate::plan::{Allow, Change, Error, Object, Risk, Sign};
use crate::{Connection, Kind};

pub(super) async fn review(
    connection: &mut Connection,
    pass: &mut Pass,
    subjects: &[TableStatements],
) -> Result<(), Error> {
    let Pass { survey, plan, allow } = pass;
    let kind = connection.kind();
    let mut dropping = Vec::new();
    for subject in subjects {
        let changes = Vec::from_iter(
            subject.statements.iter().flat_map(|at| plan.statements[*at].changes.clone()),
        );
        let drops = changes
            .iter()
            .any(|change| change.sign() == Sign::Remove || change.object() == Object::Partitions);
        dropping.extend(
            subject.planned.as_ref().filter(|_| drops).map(|planned| (subject, planned, changes)),
        );
    }
    let mut described = Vec::new();
    if survey.facts.is_shallow && !dropping.is_empty() {
        let tables =
            Vec::from_iter(dropping.iter().map(|(subject, planned, _)| (*subject, *planned)));
        described = describe(connection, &tables).await?;
    }
    let existing = HashMap::<_, _>::from_iter(
        described.iter().chain(&survey.facts.actual).map(|table| (table.full_name(), table)),
    );
    let (records, unknown) = (&survey.facts.records, Table::default());
    for (subject, planned, all) in dropping {
        let actual = existing.get(&subject.stored).copied().unwrap_or(&unknown);
        let is_stale = |rule: Rule<'_>| {
            survey
                .bridge
                .stale
                .iter()
                .any(|(table, column)| same_name(table, &planned.name) && rule.uses(column))
        };
        for &at in &subject.statements {
            for change in &mut plan.statements[at].changes {
                let mut handmade = None;
                match (change.object(), change.sign(), rule_name(change)) {
                    (Object::Column(old), Sign::Remove, _) => {
                        let Some(new) = lookalike(kind, [actual, planned], old, &all) else {
                            continue;
                        };
                        let advice = format!(
                            "if it is now `{new}`, write `#[dd(rename_from = \"{old}\")]` to keep the values"
                        );
                        if change.is_refused(allow) {
                            change.hint = format!(" ({advice})");
                        } else if survey.facts.is_shallow {
                            survey.notes.push(format!(
                                "{}: drop the column `{old}`; {advice}",
                                planned.name
                            ));
                        }
                    }
                    (Object::Partitions, Sign::Change, _) => {
                        handmade = records
                            .handmade_partitions(planned, actual)
                            .map(|names| format!("the partitions {names}"));
                    }
                    (_, Sign::Remove, None)
                        if change.object() == Object::PrimaryKey
                            && planned.primary_key.is_none()
                            && !kind.checks_unmanaged() =>
                    {
                        handmade = Some("it".to_owned());
                    }
                    (_, Sign::Remove, Some(name)) if !kind.checks_unmanaged() => {
                        let rule = Rule::all(actual)
                            .find(|rule| rule.name().is_some_and(|own| same_name(own, name)));
                        let returns = all.iter().any(|other| {
                            other.sign() == Sign::Add && other.object == change.object
                        });
                        // An unnamed index or check that was created with raw SQL gets the same
                        // default name as one from a struct. Only the recorded versions can tell
                        // the two apart.
                        let is_doubtful = records.declarations(planned).next().is_some()
                            && Rule::all(actual).any(|other| {
                                let is_alike = match other {
                                    Rule::Check(_) => matches!(change.object, Object::Check(_)),
                                    Rule::Index(_) => name.ends_with("_key"),
                                    _ => false,
                                };
                                is_alike
                                    && other.name().is_none_or(|own| same_name(own, name))
                                    && !is_stale(other)
                                    && !is_known(other, planned, records)
                            });
                        let is_ours = returns
                            || !is_doubtful && is_generated(name, rule, actual)
                            || rule.is_some_and(|rule| {
                                is_stale(rule) || is_known(rule, planned, records)
                            })
                            || history::has_created(connection, &subject.stored.name, name).await?;
                        handmade = (!is_ours).then(|| "it".to_owned());
                    }
                    _ => {}
                }
                // Don't let `--allow-drop` permit a change that is already refused because of
                // existing rows or dependent objects.
                if let Some(what) = handmade.filter(|_| !change.is_refused(&[])) {
                    (change.risk, change.allow) = (Risk::LosesData, Some(Allow::Drop));
                    if change.is_refused(allow) {
                        change.hint = format!(
                            "; no struct is known to have made {what}: to keep that, declare it as `inspect --format rust` shows"
                        );
                    }
                }
            }
        }
    }
    Ok(())
}

/// Returns an added column that has the same type as the dropped column `old`, and so may be that
/// column under a new name.
fn lookalike<'a>(
    kind: Kind,
    [actual, planned]: [&Table; 2],
    old: &str,
    changes: &'a [Change],
) -> Option<&'a str> {
    let holds = kind.capacity(actual, actual.column(old)?);
    changes.iter().filter(|change| change.sign() == Sign::Add).find_map(|change| {
        let Object::Column(name) = change.object() else { return None };
        let new = planned.column(name).filter(|new| new.generated.is_none())?;
        (kind.capacity(planned, new) == holds).then_some(name)
    })
}

/// Whether `name` is a default name that an unnamed index or constraint of a struct would get.
///
/// `rule` is the existing index or constraint with that name; it may be `None`, because a table's
/// description can omit default names.
fn is_generated(name: &str, rule: Option<Rule<'_>>, actual: &Table) -> bool {
    let table = &*actual.name;

    // pt-online-schema-change puts underscores before the names of constraints.
    let name = name.trim_start_matches('_');
    let stem = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
    // A generated name that would be too long contains only the start of the table's name, so
    // compare only the first 20 characters.
    let is_conventional = name.starts_with(&format!("{table:.20}"))
        && ["_idx", "_key", "_fkey", "_check", "_range"].iter().any(|end| stem.ends_with(end));
    let is_of_key = actual.foreign_keys.iter().any(|key| {
        let columns = Vec::from_iter(key.columns.iter().map(String::as_str));
        let long =
            qualified(&foreign_key_name(&key.columns, &key.parent.name, &key.references), table);
        let parts = key.columns.iter().chain(&key.parent.namespace).chain(&key.references);
        is_key_name(name, &columns, table, &format!("_{}", key.references.join("_")))
            || name == hashed(&long, parts, &format!("{table} {}", key.parent.name))
    });
    let is_of_check = stem == "CONSTRAINT_"
        || stem.ends_with("_chk_")
        || stem == format!("{table}_check")
        || actual.columns.iter().any(|column| stem == format!("{table}_{}_check", column.name));
    name.starts_with("doudou_")
        || is_of_key
        || match rule {
            Some(Rule::Index(index)) => {
                index.default_names().iter().any(|own| same_name(own, name))
                    || is_key_name(name, &Vec::from_iter(index.columns()), table, "")
            }
            Some(Rule::Foreign(_) | Rule::Exclusion(_)) => false,
            Some(Rule::Check(_)) => is_of_check || is_conventional && stem.ends_with("_range"),
            None => is_of_check || is_conventional,
        }
}

/// Whether `name` is the name that doudou generates for a foreign key on `columns`. The key's index
/// has the same name.
fn is_key_name(name: &str, columns: &[&str], table: &str, end: &str) -> bool {
    let Some(rest) = name.strip_prefix("fk_") else { return false };
    let columns = columns.join("_");
    [format!("{columns}_"), format!("{table}_{columns}_")].iter().any(|start| {
        rest.strip_prefix(start).is_some_and(|parent| parent.contains('_') && parent.ends_with(end))
    })
}

/// Whether an existing index or constraint is known to come from a struct: a recorded version
/// declared it, or the current struct declares an equal one, possibly under another name.
fn is_known(rule: Rule<'_>, planned: &Table, records: &Records) -> bool {
    let renamed = |name: &str| {
        let field =
            planned.columns.iter().find(|field| field.renamed_from.as_deref() == Some(name));
        field.map_or(name, |field| &field.name).to_owned()
    };
    // Compare without quotes, parentheses and spaces, because the server adds its own to
    // expressions.
    let bare = |text: &str| text.to_lowercase().replace(['`', '"', '(', ')', ' '], "");
    let text = rule.text();
    let future = bare(&rule.text_with(&renamed, &str::to_owned));
    Rule::all(planned).any(|own| bare(&own.text()) == future && of_rule(own) == of_rule(rule))
        || records.declarations(planned).flat_map(|used| &used.rules).any(|known| {
            // A plain index also counts as declared if it is the temporary substitute for a
            // postponed unique index.
            may_be(&text, known) || bare(known) == bare(&text) || *known == format!("unique {text}")
        })
}

/// Returns the name of the index or the constraint that a change concerns.
fn rule_name(change: &Change) -> Option<&str> {
    match change.object() {
        Object::Index(name) | Object::ForeignKey(name) | Object::Exclusion(name) => Some(name),
        Object::Check(name) => name,
        _ => None,
    }
}
