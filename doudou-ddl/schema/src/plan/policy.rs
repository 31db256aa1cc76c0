//! Decides whether a plan may run, by the same rules on every database.

use std::collections::{BTreeMap, HashSet};

use super::{
    Allow, ApplyOptions, AtStake, Cause, Change, Edit, Error, Object, Options, Plan, RefusedChange,
    Risk, Sign,
};

/// Counts the objects that changes drop for good, by the word for their kind. The parts of a dropped
/// table don't count.
pub fn count_drops<'a>(
    changes: impl Iterator<Item = (&'a str, &'a Change)> + Clone,
) -> BTreeMap<&'a str, usize> {
    let additions = Additions::of(changes.clone());
    let dropped_tables: HashSet<&str> =
        changes.clone().filter(|(_, change)| drops_table(change)).map(|(table, _)| table).collect();

    let mut seen = HashSet::new();
    let mut counts = BTreeMap::new();
    for (table, change) in changes {
        if change.follows_rename || dropped_tables.contains(table) && !drops_table(change) {
            continue;
        }
        for object in additions.dropped_by(table, change) {
            if seen.insert(object) {
                *counts.entry(object.kind).or_default() += 1;
            }
        }
    }
    counts
}

fn drops_table(change: &Change) -> bool {
    change.object == Object::Table && change.sign() == Sign::Remove
}

/// The identity of an object within a plan.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct ObjectKey<'a> {
    table: &'a str,
    /// The word for its kind, such as `index`.
    kind: &'a str,
    /// `None` for an object without a name, such as the primary key.
    name: Option<&'a str>,
}

impl<'a> ObjectKey<'a> {
    fn new(table: &'a str, object: Object<&'a str>) -> Self {
        let (kind, name) = object.kind_and_name();
        Self { table, kind, name }
    }
}

/// The indexes and constraints that a plan creates. They tell a replacement from a drop.
struct Additions<'a>(HashSet<ObjectKey<'a>>);

impl<'a> Additions<'a> {
    /// Collects the additions among changes, each of which comes with its table.
    fn of(changes: impl Iterator<Item = (&'a str, &'a Change)>) -> Self {
        let mut added = HashSet::new();
        for (table, change) in changes {
            let creates = matches!(change.edit, Edit::Add(_) | Edit::Index { to: Some(_), .. });
            let holds_values = matches!(change.object, Object::Table | Object::Column(_));
            if creates && !holds_values {
                added.insert(ObjectKey::new(table, change.object()));
            }
        }
        Self(added)
    }

    /// Whether the plan creates an object of this kind and name on the table.
    fn contains(&self, table: &'a str, object: Object<&'a str>) -> bool {
        let mut key = ObjectKey::new(table, object);
        // SQLite stores the name of an index behind that of its table.
        if let Some(name) = key.name
            && let Some(rest) = name.strip_prefix(table)
            && let Some(unqualified) = rest.strip_prefix('.')
        {
            key.name = Some(unqualified);
        }
        self.0.contains(&key)
    }

    /// Returns the objects that a change drops, unless the plan creates them again.
    fn dropped_by(&self, table: &'a str, change: &'a Change) -> Vec<ObjectKey<'a>> {
        let object = change.object();
        let key = ObjectKey::new(table, object);
        match &change.edit {
            Edit::Drop(_) | Edit::Index { to: None, .. } if !self.contains(table, object) => {
                match object {
                    Object::Attached(title) => {
                        vec![ObjectKey { table, kind: "other object", name: Some(title) }]
                    }
                    _ => vec![key],
                }
            }
            // This check is part of a column, so it goes by the column's name.
            Edit::Check { to: None, .. } => vec![ObjectKey { kind: "check", ..key }],
            Edit::Constraints { dropped } => dropped
                .iter()
                .map(|name| ObjectKey { table, kind: "constraint", name: Some(name.as_str()) })
                .collect(),
            _ => Vec::new(),
        }
    }
}

impl Change {
    /// Whether the change is refused under the given permissions.
    ///
    /// A lossy change always needs its permission. A change that may fail is refused if rows block
    /// it, or if those rows have not been counted.
    #[must_use]
    pub fn is_refused(&self, allowed: &[Allow]) -> bool {
        let is_blocked = self.at_stake.as_ref().is_some_and(|stake| stake.rows != Some(0));
        let has_permission =
            self.allow.is_some_and(|allow| self.is_permitted || allowed.contains(&allow));
        let needs_permission = match self.risk {
            Risk::Safe | Risk::Rebuild => false,
            Risk::MayFail => is_blocked,
            Risk::LosesData => true,
        };
        needs_permission && !has_permission
    }

    /// Returns the count beyond which a script must not lose values. A drop is reviewed with all
    /// its rows, unless it had none.
    pub(crate) fn limited_loss(&self) -> Option<&AtStake> {
        let stake = self.at_stake.as_ref()?;
        let is_limited = match self.allow? {
            Allow::Drop => stake.rows == Some(0),
            Allow::DataLoss => true,
        };
        if is_limited { Some(stake) } else { None }
    }

    /// Whether the change can take away a value, a name or a rule.
    #[must_use]
    pub fn is_destructive(&self) -> bool {
        if self.allow.is_some() {
            return true;
        }
        match &self.edit {
            Edit::Drop(_) | Edit::Rename { .. } | Edit::Relabel { .. } | Edit::FillNulls(_) => true,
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
        self.parts().map(|part| format!("{table}{part}"))
    }

    /// Returns what follows the table in each of the [paths](Self::paths): `.name` and `.index:name`.
    pub(crate) fn parts(&self) -> [String; 2] {
        if self.object == Object::Table {
            return [String::new(), String::new()];
        }
        // A path is typed on the command line, so `foreign key` becomes `foreign-key`.
        let (kind_text, name) = self.object().kind_and_name();
        let words = kind_text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let kind = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
        match name {
            Some(name) => [format!(".{name}"), format!(".{kind}:{name}")],
            None => [format!(".{kind}"), format!(".{kind}")],
        }
    }

    /// Marks the change as refused whatever the flags, because of `count` rows or objects.
    #[doc(hidden)]
    #[must_use]
    pub fn forbidden(self, cause: Cause, count: usize) -> Self {
        let stake =
            AtStake { rows: Some(count as u64), ..AtStake::new(format!("SELECT {count}"), cause) };
        Self { risk: Risk::MayFail, allow: None, at_stake: Some(stake), ..self }
    }

    /// Returns the query that shows the stored rows which violate the constraint of this change, or
    /// `None` if no row is known to.
    #[must_use]
    pub fn violations_query(&self) -> Option<&str> {
        let stake = self.at_stake.as_ref().filter(|stake| stake.rows > Some(0))?;
        stake.finder.as_deref()
    }

    /// Returns the end of a message that offers the [`violations_query`](Self::violations_query).
    /// It is empty if there is none.
    #[doc(hidden)]
    #[must_use]
    pub fn how_to_find_rows(&self) -> String {
        self.violations_query().map_or_default(|query| format!("; find them with: {query}"))
    }

    /// Returns advice for a refused change that no permission overrides.
    #[must_use]
    pub fn advice(&self) -> &'static str {
        match &self.at_stake {
            Some(AtStake { rows: None, .. }) => {
                "the rows must be counted first; fix the cause and run again"
            }
            Some(stake) => advice(&stake.cause),
            None => FIX_ROWS,
        }
    }
}

/// The advice for a refused change if no cause suggests a better one.
const FIX_ROWS: &str = "fix the rows first";

/// Returns the advice for the counted rows that block a change.
fn advice(cause: &Cause) -> &'static str {
    match cause {
        Cause::Computed => "change the column's type or expression, or fix the rows",
        Cause::NewColumn(inner, _) if **inner == Cause::Computed => advice(inner),
        Cause::NewColumn(..) => {
            "add the column as an `Option` without a default first, fill it, then add the rest"
        }
        Cause::Mentions(_) => {
            "drop these objects, run again, and create them anew; if they don't need it, pass \
             `--ignore-mentions`"
        }
        Cause::Dependents(_) => "drop these objects, run again, and create them anew",
        Cause::Unalterable => {
            "declare it under a new name, copy the values, then remove the old one"
        }
        Cause::Inconvertible => {
            "fix the rows first, or add a field with another name and a `fill` that converts them"
        }
        Cause::NoValue => {
            "say what they get with `#[dd(fill = \"…\")]`, or make the field an `Option`"
        }
        Cause::Values(_) => FIX_ROWS,
    }
}

/// Returns the changes that lack their permission, or that rows block.
#[must_use]
pub fn refused(plan: &Plan, allowed: &[Allow]) -> Vec<RefusedChange> {
    select_changes(plan, |_, change| change.is_refused(allowed))
}

/// Checks a plan that was made under the lock, before its first statement runs.
///
/// # Errors
/// A change is [`refused`], is riskier than what was confirmed, or is not in the saved plan.
pub fn admit(plan: &Plan, options: &Options, apply: &ApplyOptions) -> Result<(), Error> {
    if let Some(reviewed) = &options.reviewed_sql {
        let unreviewed =
            plan.statements.iter().filter(|statement| !reviewed.contains(&statement.sql));
        Error::unless_saved(unreviewed.map(|statement| format!("+ {}", statement.sql)).collect())?;
    }

    let refused = refused(plan, &apply.allow);
    if !refused.is_empty() {
        return Err(Error::Refused(refused));
    }

    let Some(confirmed) = &apply.confirmed else { return Ok(()) };
    let riskier = select_changes(plan, |table, change| is_riskier(table, change, confirmed));
    if riskier.is_empty() { Ok(()) } else { Err(Error::Graver(riskier)) }
}

/// Returns the changes that `is_selected` accepts, in the form that an error reports. It is called
/// with the table and the change.
fn select_changes(plan: &Plan, is_selected: impl Fn(&str, &Change) -> bool) -> Vec<RefusedChange> {
    plan.changes_by_table()
        .filter(|(table, change)| is_selected(table, change))
        .map(|(table, change)| RefusedChange { table: table.to_owned(), change: change.clone() })
        .collect()
}

/// Whether a change carries a risk that the confirmed plan did not have.
fn is_riskier(table: &str, change: &Change, confirmed: &Plan) -> bool {
    if change.risk <= Risk::Rebuild {
        return false;
    }
    let statements = confirmed.statements.iter().filter(|statement| statement.table == table);
    let mut confirmed_changes = statements.flat_map(|statement| &statement.changes);
    !confirmed_changes.any(|confirmed_change| covers(confirmed_change, change))
}

/// Whether the confirmation of one change extends to another change of the same table.
///
/// A drop is confirmed with all its rows, unless it had none. Any other loss is confirmed only with
/// the rows that were counted.
fn covers(confirmed: &Change, change: &Change) -> bool {
    let is_same_change = confirmed.object == change.object && confirmed.edit == change.edit;
    if !is_same_change || change.risk > confirmed.risk {
        return false;
    }

    let confirmed_rows = counted_rows(confirmed);
    let may_grow = confirmed_rows > 0 && change.allow != Some(Allow::DataLoss);
    may_grow || counted_rows(change) <= confirmed_rows
}

/// Returns the number of rows at stake, or 0 if there is no count.
fn counted_rows(change: &Change) -> u64 {
    change.at_stake.as_ref().and_then(|stake| stake.rows).unwrap_or(0)
}
