//! Recognises the indexes and constraints that end only because a column's rename is finished.
//!
//! They go with the old column, and the new column has had the same ones since its backfill.

use crate::declared::Table;
use crate::release::Survey;
use crate::release::model::meaning::of_rule;
use crate::release::model::rule::Rule;

/// Whether a pass drops the old column of a rename from the table `actual`, while each of its
/// indexes and constraints has a successor in `planned`.
pub(super) fn only_ends_renames(survey: &Survey, actual: &Table, planned: &Table) -> bool {
    let key = survey.naming().of(planned);
    // The old and the new column of each finished rename.
    let mut renames: Vec<(&str, &str)> = Vec::new();
    for transition in survey.facts.transitions_of(planned, actual) {
        if let Some(old) = transition.twin()
            && survey.bridge.is_stale(&key, old)
        {
            renames.push((old, &*transition.target));
        }
    }
    if renames.is_empty() {
        return false;
    }

    Rule::all(actual).all(|old| {
        is_implied(actual, old)
            || Rule::all(planned).any(|new| succeeds(survey, &renames, old, new))
    })
}

/// Whether a rule is the index that a server has made for a foreign key of `table`.
fn is_implied(table: &Table, rule: Rule<'_>) -> bool {
    let Rule::Index(index) = rule else { return false };
    let mut keys = table.foreign_keys.iter();
    !rule.restricts()
        && index.name.starts_with("fk_")
        && keys.any(|key| index.columns().eq(&key.columns))
}

/// Whether `new` is the rule `old` after the `renames` of columns, and after a rename of its parent.
fn succeeds(survey: &Survey, renames: &[(&str, &str)], old: Rule<'_>, new: Rule<'_>) -> bool {
    let final_column = |name: &str| {
        let rename = renames.iter().find(|(old, _)| *old == name);
        rename.map_or(name, |(_, new)| new).to_owned()
    };
    let final_parent = |name: &str| final_table_name(survey, name);

    let mut old_text = old.text_with(&final_column, &final_parent).bare();
    // `text_with` doesn't replace the names within SQL expressions.
    if old.has_expressions() {
        for (old_name, new_name) in renames.iter().filter(|(name, _)| old.uses(name)) {
            old_text = old_text.replace(&old_name.to_lowercase(), &new_name.to_lowercase());
        }
    }
    let new_text = new.text_with(&str::to_owned, &final_parent).bare();
    old_text == new_text && of_rule(old) == of_rule(new)
}

/// Returns the text of a table's key, after its rename if a struct has `name` as its former name.
fn final_table_name(survey: &Survey, name: &str) -> String {
    let naming = survey.naming();
    let key = naming.parse(name);
    let mut structs = survey.facts.wanted.iter();
    let renamed = structs.find(|own| naming.former(own).next().as_ref() == Some(&key));
    renamed.map_or(key, |own| naming.of(own)).as_str().to_owned()
}
