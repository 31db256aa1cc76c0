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
    let transitions = survey.facts.transitions_of(planned, actual).into_iter();
    let renames: Vec<_> = transitions
        .filter_map(|transition| Some((transition.twin()?, &*transition.target)))
        .filter(|(old, _)| survey.bridge.is_stale(&key, old))
        .collect();
    let has_successor =
        |old: Rule<'_>| Rule::all(planned).any(|new| succeeds(survey, &renames, old, new));
    !renames.is_empty()
        && Rule::all(actual).all(|old| is_implied(actual, old) || has_successor(old))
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
    let naming = survey.naming();
    let column = |name: &str| {
        let rename = renames.iter().find(|(old, _)| *old == name);
        rename.map_or(name, |(_, new)| new).to_owned()
    };
    let parent = |name: &str| {
        let key = naming.parse(name);
        let mut structs = survey.facts.wanted.iter();
        let renamed = structs.find(|own| naming.former(own).next().as_ref() == Some(&key));
        renamed.map_or(key, |own| naming.of(own)).as_str().to_owned()
    };

    let mut old_text = old.text_with(&column, &parent).bare();
    if old.has_expressions() {
        for (old_name, new_name) in renames.iter().filter(|(name, _)| old.uses(name)) {
            old_text = old_text.replace(&old_name.to_lowercase(), &new_name.to_lowercase());
        }
    }
    old_text == new.text_with(&str::to_owned, &parent).bare() && of_rule(old) == of_rule(new)
}
