//! Compares the constraints of two alternatives.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::document::Node;
use super::graph::Graph;
use super::normal::{Alternative, IN_BOTH_VERSIONS, Limit, Types, is_standard_format};
use super::pair::{Context, Medium, Outcome, Pair, Usage};
use super::schema::type_change;
use super::{ChangeKind, Effect};

pub(super) fn compare<'a>(
    graph: &mut Graph<'a>,
    old: &Alternative<'a>,
    new: &Alternative<'a>,
    context: &Context,
) -> Outcome {
    graph.old.spend((old.size() + new.size()) / 16);
    let mut alternatives = Alternatives { graph, context, old, new, outcome: Outcome::default() };
    alternatives.compare();
    alternatives.outcome
}

/// Two alternatives that are compared.
pub(super) struct Alternatives<'s, 'a> {
    pub(super) graph: &'s mut Graph<'a>,
    pub(super) context: &'s Context,
    pub(super) old: &'s Alternative<'a>,
    pub(super) new: &'s Alternative<'a>,
    pub(super) outcome: Outcome,
}

impl<'a> Alternatives<'_, 'a> {
    fn compare(&mut self) {
        let old = self.old;
        let new = self.new;
        // A keyword matters only for the types that it applies to.
        let types = old.types.and(new.types);
        let [sender, receiver] = self.context.direction.order([old, new]);
        if old.types != new.types && !self.is_any_text() {
            self.outcome.findings.push(type_change(old.types, new.types, self.context));
            if types == Types::NONE || old.is_any() || new.is_any() {
                return;
            }
        }

        self.values();
        // If the receiver lists its values, that list alone decides what it accepts.
        if receiver.values.is_some() {
            return;
        }

        // The bounds don't matter if the sender lists its values, and the receiver allows them all.
        let sent_values_fit = sender
            .values
            .as_ref()
            .is_some_and(|listed| listed.values().all(|value| receiver.limits.allow(value)));
        if !sent_values_fit {
            for change in old.limits.differences(&new.limits, types) {
                let text = limit_words(change.name, [change.old, change.new]);
                self.report(ChangeKind::Bound, effect_of(change.strictness), &text);
            }
        }
        if types.has(Types::NUMBER) {
            self.numbers(types);
        }
        if types.has(Types::STRING) {
            self.strings();
        }
        if types.has(Types::ARRAY) {
            self.arrays();
        }
        if types.has(Types::OBJECT) {
            self.objects();
        }
        self.keywords();
        self.unions();
    }

    /// Whether one side has no type and the other is a string, in a place where all values are text.
    fn is_any_text(&self) -> bool {
        let types = [self.old.types, self.new.types];
        self.context.medium == Medium::Text
            && types.contains(&Types::ALL)
            && types.contains(&Types::STRING)
    }

    pub(super) fn report(&mut self, kind: ChangeKind, effect: Effect, text: &str) {
        self.outcome.findings.push(self.context.finding(kind, effect, text));
    }

    /// Requires the schemas of a field or item to be compatible.
    pub(super) fn nested(&mut self, usages: [Usage<'a>; 2], medium: Medium) {
        let context = Context { medium, ..self.context.clone() };
        self.outcome.children.push(self.graph.add(Pair::Usages(usages), context));
    }

    /// Whether both documents have the same OpenAPI version. If not, features of only one version
    /// aren't compared.
    pub(super) fn same_version(&self) -> bool {
        self.graph.old.lists_types == self.graph.new.lists_types
    }

    fn values(&mut self) {
        let list = |names: Vec<&String>| {
            let names: Vec<String> = names.into_iter().map(|name| format!("`{name}`")).collect();
            names.join(", ")
        };
        match (&self.old.values, &self.new.values) {
            (Some(old), Some(new)) => {
                let gone: Vec<_> = old.keys().filter(|value| !new.contains_key(*value)).collect();
                let added: Vec<_> = new.keys().filter(|value| !old.contains_key(*value)).collect();
                if !gone.is_empty() {
                    let text = format!("values removed: {}", list(gone));
                    self.report(ChangeKind::Enum, Effect::NARROWER, &text);
                }
                if !added.is_empty() {
                    let text = format!("values added: {}", list(added));
                    self.report(ChangeKind::Enum, Effect::WIDER, &text);
                }
            }
            (None, Some(new)) => {
                let text = format!("now restricted to {}", list(new.keys().collect()));
                self.report(ChangeKind::Enum, Effect::NARROWER, &text);
            }
            (Some(old), None) => {
                let text = format!("no longer restricted to {}", list(old.keys().collect()));
                self.report(ChangeKind::Enum, Effect::WIDER, &text);
            }
            (None, None) => {}
        }
    }

    fn numbers(&mut self, types: Types) {
        let old = self.old;
        let new = self.new;
        // A number without a format is a double.
        let was = if old.formats.contains("float") { "float" } else { "double" };
        let is = if new.formats.contains("float") { "float" } else { "double" };
        if was != is && types.has(Types::FRACTION) {
            let effect = if is == "float" { Effect::NARROWER } else { Effect::WIDER };
            self.report(
                ChangeKind::Format,
                effect,
                &format!("the format is `{is}` now, it was `{was}`"),
            );
        }
        if old.multiple_of != new.multiple_of {
            let (effect, text) = match (old.multiple_of, new.multiple_of) {
                (_, None) => (Effect::WIDER, "any number now, not only multiples".to_owned()),
                (None, Some(step)) => (Effect::NARROWER, format!("only multiples of {step} now")),
                (Some(old), Some(new)) => {
                    let effect = Effect {
                        narrower: !old.is_multiple_of(new),
                        wider: !new.is_multiple_of(old),
                    };
                    (effect, format!("must now be a multiple of {new} instead of {old}"))
                }
            };
            self.report(ChangeKind::Bound, effect, &text);
        }
    }

    fn arrays(&mut self) {
        let old = self.old;
        let new = self.new;
        if old.unique != new.unique {
            let (effect, text) = if new.unique {
                (Effect::NARROWER, "items must now be unique")
            } else {
                (Effect::WIDER, "duplicate items are now allowed")
            };
            self.report(ChangeKind::Bound, effect, text);
        }

        // OpenAPI 3.0 has no `prefixItems`.
        if old.first_items.is_empty() != new.first_items.is_empty() && !self.same_version() {
            return;
        }
        // The position after the longer `prefixItems` stands for all further items.
        let prefix_length = old.first_items.len().max(new.first_items.len());
        for position in 0..=prefix_length {
            let old_item = item_schemas(old, position);
            let new_item = item_schemas(new, position);
            let has_schema = !old_item.is_empty() || !new_item.is_empty();
            let may_exist =
                old.limits.allow_more_items(position) && new.limits.allow_more_items(position);
            if has_schema && may_exist {
                self.nested([Usage::from(old_item), Usage::from(new_item)], self.context.medium);
            }
        }
    }

    fn strings(&mut self) {
        let removed = patterns_only_in(self.old, self.new);
        let added = patterns_only_in(self.new, self.old);
        self.report_differences(ChangeKind::Pattern, &removed, &added);

        let removed = self.formats_only_in(self.old, self.new);
        let added = self.formats_only_in(self.new, self.old);
        self.report_differences(ChangeKind::Format, &removed, &added);
    }

    /// Lists the formats that `one` has and `other` lacks, except those that make no difference.
    fn formats_only_in(&self, one: &Alternative<'a>, other: &Alternative<'a>) -> Vec<&'a str> {
        let other_has_custom = other.formats.iter().any(|format| !is_standard_format(format));
        let mut formats = Vec::new();
        for &format in one.formats.difference(&other.formats) {
            // A part without a type is a file.
            if format == "binary" && self.is_any_text() {
                continue;
            }
            // A custom format counts only if another custom one replaces it.
            if is_standard_format(format) || other_has_custom {
                formats.push(format);
            }
        }
        formats
    }

    /// Reports the patterns or formats that were removed or added, as one finding.
    fn report_differences(&mut self, kind: ChangeKind, removed: &[&str], added: &[&str]) {
        let effect = Effect { narrower: !added.is_empty(), wider: !removed.is_empty() };
        let text = match (&*removed.join("`, `"), &*added.join("`, `")) {
            ("", "") => return,
            (removed, "") => format!("the {kind} `{removed}` was removed"),
            ("", added) => format!("the {kind} `{added}` is new"),
            (removed, added) => format!("the {kind} is `{added}` now, it was `{removed}`"),
        };
        self.report(kind, effect, &text);
    }

    /// Compares the keywords that have no normal form, for equality.
    fn keywords(&mut self) {
        let old = &self.old.keywords;
        let new = &self.new.keywords;
        for keyword in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
            let was = old.get(keyword);
            let is = new.get(keyword);
            if was != is && (self.same_version() || IN_BOTH_VERSIONS.contains(keyword)) {
                // A new `not` only narrows, and a removed one only widens.
                let effect = if *keyword == "not" {
                    Effect { narrower: is.is_some(), wider: was.is_some() }
                } else {
                    Effect::BOTH
                };
                self.report(ChangeKind::Keyword, effect, &format!("`{keyword}` changed"));
            }
        }
    }

    /// Compares the unions that weren't expanded, in their order.
    fn unions(&mut self) {
        let old = &self.old.unions;
        let new = &self.new.unions;
        for (old, new) in old.chunks(1).zip(new.chunks(1)) {
            self.nested([old.into(), new.into()], self.context.medium);
        }
        if old.len() != new.len() {
            let text = format!("it combines {} unions now instead of {}", new.len(), old.len());
            self.report(ChangeKind::Keyword, effect_of(old.len().cmp(&new.len())), &text);
        }
    }
}

/// Returns the schemas that apply to an array's item at `position`.
fn item_schemas<'s, 'a>(array: &'s Alternative<'a>, position: usize) -> &'s [Node<'a>] {
    match array.first_items.get(position) {
        Some(schema) => std::slice::from_ref(schema),
        None => &array.items,
    }
}

/// Lists the patterns that `one` has and `other` lacks, as they are written.
fn patterns_only_in<'a>(one: &Alternative<'a>, other: &Alternative<'a>) -> Vec<&'a str> {
    let missing = one.patterns.iter().filter(|(key, _)| !other.patterns.contains_key(*key));
    missing.map(|(_, pattern)| *pattern).collect()
}

/// Converts an order in which `Less` means that the new schema allows fewer values.
fn effect_of(order: Ordering) -> Effect {
    match order {
        Ordering::Less => Effect::NARROWER,
        Ordering::Greater => Effect::WIDER,
        Ordering::Equal => Effect::default(),
    }
}

/// Describes the change from an old to a new bound. `called` is the bound's name.
fn limit_words(called: &str, bounds: [Option<&Limit>; 2]) -> String {
    match bounds {
        [Some(old), Some(new)] => format!("{called} is {new} now, it was {old}"),
        [Some(old), None] => format!("{called}, {old}, was removed"),
        [None, Some(new)] => format!("{called} is {new} now, there was none"),
        [None, None] => String::new(),
    }
}
