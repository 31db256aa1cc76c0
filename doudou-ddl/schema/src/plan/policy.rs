//! Decides whether a plan may run, by the same rules on every database.

use std::collections::{BTreeMap, HashSet};

use super::{
    Allow, ApplyOptions, AtStake, Cause, Change, Edit, Error, Object, Options, Plan, RefusedChange,
    Risk, Sign, refusal, rendered,
};

impl Plan {
    /// Whether the plan drops or renames an object, or loses values or a constraint. Replacing a
    /// definition doesn't count, also if an index or a constraint is dropped and added again for that.
    #[must_use]
    pub fn drops_or_renames(&self) -> bool {
        let additions = Additions::of(self.changes_by_table());
        self.changes_by_table().any(|(table, change)| {
            change.allow.is_some()
                || !change.lost_constraints.is_empty()
                || !additions.dropped_by(table, change).is_empty()
                || match (&change.edit, &change.object) {
                    // PostgreSQL's old index makes way for its successor.
                    (Edit::Rename { from }, Object::Index(_)) => {
                        !additions.has(table, Object::Index(from))
                    }
                    (Edit::Rename { .. } | Edit::Relabel { .. }, _) => true,
                    _ => false,
                }
        })
    }
}

/// Counts the objects that changes drop for good, by the word for their kind. The parts of a dropped
/// table don't count.
pub fn count_drops<'a>(
    changes: impl Iterator<Item = (&'a str, &'a Change)> + Clone,
) -> BTreeMap<&'a str, usize> {
    let additions = Additions::of(changes.clone());
    let is_whole =
        |change: &Change| change.object == Object::Table && change.sign() == Sign::Remove;
    let gone = changes.clone().filter(|(_, change)| is_whole(change)).map(|(table, _)| table);
    let gone: HashSet<_> = gone.collect();
    let mut seen = HashSet::new();
    let mut counts = BTreeMap::new();
    for (table, change) in
        changes.filter(|(table, change)| is_whole(change) || !gone.contains(table))
    {
        for (kind, name) in additions.dropped_by(table, change) {
            if seen.insert((table, kind, name)) {
                *counts.entry(kind).or_default() += 1;
            }
        }
    }
    counts
}

/// The word for the kind of an object, and its name if it has one.
type Named<'a> = (&'a str, Option<&'a str>);

/// The indexes and constraints that a plan creates, with their tables.
struct Additions<'a>(HashSet<(&'a str, Named<'a>)>);

impl<'a> Additions<'a> {
    fn of(changes: impl Iterator<Item = (&'a str, &'a Change)>) -> Self {
        let added = changes.filter(|(_, change)| {
            matches!(change.edit, Edit::Add(_) | Edit::Index { to: Some(_), .. })
                && !matches!(change.object, Object::Table | Object::Column(_))
        });
        Self(added.map(|(table, change)| (table, change.object().kind_and_name())).collect())
    }

    fn has(&self, table: &'a str, object: Object<&'a str>) -> bool {
        let (kind, name) = object.kind_and_name();
        // SQLite stores the name of an index behind that of its table.
        let short = name.and_then(|name| name.strip_prefix(table)?.strip_prefix('.'));
        self.0.contains(&(table, (kind, short.or(name))))
    }

    /// Returns what a change drops, unless the plan creates it again.
    fn dropped_by(&self, table: &'a str, change: &'a Change) -> Vec<Named<'a>> {
        let object = change.object();
        match &change.edit {
            Edit::Drop(_) | Edit::Index { to: None, .. } if !self.has(table, object) => {
                match object {
                    Object::Attached(title) => vec![("other object", Some(title))],
                    _ => vec![object.kind_and_name()],
                }
            }
            Edit::Check { to: None, .. } => vec![("check", object.kind_and_name().1)],
            Edit::Constraints { dropped } => {
                dropped.iter().map(|name| ("constraint", Some(&**name))).collect()
            }
            _ => Vec::new(),
        }
    }
}

impl Change {
    /// Whether the change is refused under the given permissions.
    #[must_use]
    pub fn is_refused(&self, allowed: &[Allow]) -> bool {
        let is_blocked = self.at_stake.as_ref().is_some_and(|stake| stake.rows != Some(0));
        refusal::needs_permission(self.risk, is_blocked)
            && !self.allow.is_some_and(|allow| self.is_permitted || allowed.contains(&allow))
    }

    /// Returns the count beyond which a script must not lose values. A drop is reviewed with all
    /// its rows, unless it had none.
    #[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
    pub(crate) fn limited_loss(&self) -> Option<&AtStake> {
        self.at_stake.as_ref().filter(|stake| match self.allow {
            Some(Allow::Drop) => stake.rows == Some(0),
            allow => allow.is_some(),
        })
    }

    /// Whether the change can take away a value, a name or a rule.
    #[must_use]
    pub fn is_destructive(&self) -> bool {
        self.allow.is_some()
            || match &self.edit {
                Edit::Drop(_) | Edit::Rename { .. } | Edit::Relabel { .. } | Edit::FillNulls(_) => {
                    true
                }
                Edit::Index { from, .. } => from.is_some(),
                Edit::Check { from, .. } | Edit::Expression { from, .. } => from.is_some(),
                Edit::Suspend(replacement) => replacement.is_some(),
                Edit::Constraints { dropped } => !dropped.is_empty(),
                Edit::Set { .. } => matches!(self.object, Object::PrimaryKey | Object::Check(_)),
                Edit::Add(_)
                | Edit::Move { .. }
                | Edit::Type { .. }
                | Edit::Collation { .. }
                | Edit::Default { .. }
                | Edit::Nullability { .. }
                | Edit::NotNull { .. }
                | Edit::Attribute(_)
                | Edit::Restore(_)
                | Edit::Verify(_)
                | Edit::Step(_) => false,
            }
    }

    /// Returns the name by which the drop of this object alone is allowed: `table`, `table.name`,
    /// or `table.index:name` for an object that has the name of a column.
    #[must_use]
    pub fn path(&self, table: &str) -> String {
        let [short, full] = self.paths(table);
        if self.has_namesake { full } else { short }
    }

    /// Returns the [path](Self::path) without and with the kind of the object.
    pub(crate) fn paths(&self, table: &str) -> [String; 2] {
        let (kind, name) = self.object().kind_and_name();
        let words = kind.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let kind = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
        match name {
            _ if self.object == Object::Table => [table.to_owned(), table.to_owned()],
            Some(name) => [format!("{table}.{name}"), format!("{table}.{kind}:{name}")],
            None => [format!("{table}.{kind}"), format!("{table}.{kind}")],
        }
    }

    /// Marks the change as refused whatever the flags, because of `count` rows or objects.
    #[must_use]
    pub fn forbidden(self, cause: Cause, count: usize) -> Self {
        let stake =
            AtStake { rows: Some(count as u64), ..AtStake::new(format!("SELECT {count}"), cause) };
        Self { risk: Risk::MayFail, allow: None, at_stake: Some(stake), ..self }
    }

    /// Returns advice for a refused change that no permission overrides.
    #[must_use]
    pub fn advice(&self) -> &'static str {
        match &self.at_stake {
            Some(stake) => refusal::advice(stake.rows, &stake.cause),
            None => refusal::FIX_ROWS,
        }
    }
}

/// Returns the changes that lack their permission, or that rows block.
#[must_use]
pub fn refused(plan: &Plan, allowed: &[Allow]) -> Vec<RefusedChange> {
    changes(plan, |_, change| change.is_refused(allowed))
}

/// Checks a plan that was made under the lock, before its first statement runs.
///
/// # Errors
/// A change is [`refused`], is riskier than what was confirmed, or is not in the saved plan.
pub fn admit(plan: &Plan, options: &Options, apply: &ApplyOptions) -> Result<(), Error> {
    if let Some(reviewed) = &options.reviewed_sql {
        let others = plan.statements.iter().filter(|one| !reviewed.contains(&one.sql));
        Error::unless_saved(others.map(|statement| format!("+ {}", statement.sql)).collect())?;
    }
    let refused = refused(plan, &apply.allow);
    if !refused.is_empty() {
        return Err(Error::Refused(refused));
    }
    let Some(confirmed) = &apply.confirmed else { return Ok(()) };
    let riskier = changes(plan, |table, change| is_riskier(table, &change.render(), confirmed));
    if riskier.is_empty() { Ok(()) } else { Err(Error::Graver(riskier)) }
}

fn changes(plan: &Plan, is: impl Fn(&str, &Change) -> bool) -> Vec<RefusedChange> {
    plan.changes_by_table()
        .filter(|(table, change)| is(table, change))
        .map(|(table, change)| RefusedChange { table: table.to_owned(), change: change.render() })
        .collect()
}

/// Whether a change carries a risk that the confirmed plan did not have. A drop is
/// confirmed with all its rows, and any other loss only with those that were counted.
fn is_riskier(table: &str, change: &rendered::Change, confirmed: &rendered::Plan) -> bool {
    let rows = |change: &rendered::Change| {
        change.at_stake.as_ref().and_then(|stake| stake.rows).unwrap_or(0)
    };
    let known = |statement: &rendered::Statement| {
        statement.table == table
            && statement.changes.iter().any(|known| {
                known.sign == change.sign
                    && known.object == change.object
                    && known.reason == change.reason
                    && known.risk >= change.risk
                    && (rows(change) <= rows(known)
                        || rows(known) > 0 && change.allow != Some(Allow::DataLoss))
            })
    };
    change.risk > Risk::Rebuild && !confirmed.statements.iter().any(known)
}
