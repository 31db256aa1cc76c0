//! Reviews what a sync would drop.
//!
//! Dropping an object that no struct is known to have created requires `--allow-drop`. Where the
//! database has records, they decide that; elsewhere only the object's name can. Each constraint
//! that ends is marked, and a dropped column that looks like a renamed one gets a hint.

use std::collections::HashMap;

use super::successors::only_ends_renames;
use crate::Connection;
use crate::declared::names::{foreign_key_name, hashed, is_numbered_check, qualified, same_name};
use crate::declared::{ForeignKey, Table};
use crate::plan::options::Revision;
use crate::plan::{Allow, Change, Edit, Error, Object, Risk, Sign, Statement};
use crate::release::model::expression::mentions;
use crate::release::model::likeness::Renames;
use crate::release::model::meaning::of_rule;
use crate::release::model::removal::Removal;
use crate::release::model::rule::Rule;
use crate::release::model::rule_text::RuleKind;
use crate::release::records::history;
use crate::release::records::store::Records;
use crate::release::survey::{TableStatements, describe};
use crate::release::{Pass, Release, Role, Survey};

/// Reviews each change that takes something away from a table, and updates its permission, its lost
/// constraints and its hint. Sets [`TableStatements::actual`] for those tables.
pub(crate) async fn review(
    release: &Release,
    connection: &mut Connection,
    pass: &mut Pass,
    changed_tables: &mut [TableStatements],
) -> Result<(), Error> {
    let Pass { survey, plan, allow, .. } = pass;
    let kind = connection.kind();
    let naming = survey.naming();

    // Select the tables that stay, but lose something.
    let mut dropping: Vec<&mut TableStatements> = Vec::new();
    for changed_table in changed_tables {
        let loses_something = changed_table
            .changes(plan)
            .any(|change| change.is_destructive() || Removal::of(change).is_some());
        if loses_something && changed_table.planned.is_some() {
            dropping.push(changed_table);
        }
    }

    // A shallow survey hasn't read their definitions.
    let mut described = Vec::new();
    if survey.facts.is_shallow && !dropping.is_empty() {
        let tables = dropping
            .iter()
            .filter_map(|changed_table| Some((&**changed_table, changed_table.planned.as_ref()?)));
        let tables: Vec<_> = tables.collect();
        described = describe(connection, &tables).await?;
    }
    let existing: HashMap<_, _> = described
        .iter()
        .chain(&survey.facts.actual)
        .map(|table| (naming.of(table), table))
        .collect();

    let has_records = survey.facts.records.has_versions || release.settings.begins_records;
    let guards_collations =
        has_records || !release.options.saved_revision.is_some_and(Revision::drops_collations);
    for changed_table in dropping {
        // The changes are copied, because the loop below edits one while it looks at the others.
        let all: Vec<_> = changed_table.changes(plan).cloned().collect();
        let Some(planned) = &changed_table.planned else { continue };
        let actual = existing.get(&changed_table.key).copied().cloned().unwrap_or_default();
        let actual = &*changed_table.actual.insert(actual);
        let renames = Renames::among(kind, [actual, planned], &all);
        let origins =
            Origins { survey, actual, planned, all: &all, has_records, guards_collations };
        let keeps_all_rules = only_ends_renames(survey, actual, planned);

        for &at in &changed_table.statement_indexes {
            let Statement { table, changes, .. } = &mut plan.statements[at];
            for change in changes {
                // A rule that goes on under the new name of its column is no loss.
                let removes_rule =
                    matches!(Removal::of(change), Some(Removal::Rule(_) | Removal::Constraints(_)));
                change.follows_rename |= keeps_all_rules && removes_rule;
                if change.follows_rename {
                    continue;
                }

                change.lost_constraints = origins.lost_constraints(change);
                change.has_namesake = origins.has_namesake(change);
                if release.role != Role::Command && !origins.concerns_service(release, change) {
                    continue;
                }

                // Don't let `--allow-drop` permit a change that existing rows or dependent objects block.
                let runs_without_flag = !change.is_refused(&[]) && change.allow.is_none();
                if runs_without_flag
                    && let Some(what) = origins.unmanaged_part(connection, change).await?
                {
                    change.risk = Risk::LosesData;
                    change.allow = Some(Allow::Drop);
                    change.is_permitted = release.allows_drop(naming, &naming.parse(table), change);
                    if change.is_refused(allow) {
                        change.hint = unmanaged_hint(change, &what);
                    }
                } else if let (Object::Column(old), Edit::Drop(_)) = (change.object(), &change.edit)
                    && change.is_refused(allow)
                    && let Some(advice) = renames.drop_advice(old)
                {
                    change.hint = format!(" ({advice})");
                }
            }
        }
    }
    Ok(())
}

/// Returns the hint for a refused change that drops `what`, which no struct is known to have made.
fn unmanaged_hint(change: &Change, what: &str) -> String {
    let advice = if change.object == Object::Partitions {
        "if a job maintains them, remove `partition_by`, which leaves all as they are"
    } else {
        "to keep that, declare it as `inspect --format rust` shows"
    };
    format!("; no struct is known to have made {what}: {advice}")
}

/// The evidence of who created the objects of one table.
struct Origins<'a> {
    survey: &'a Survey,
    actual: &'a Table,

    planned: &'a Table,
    /// All changes of the table.
    all: &'a [Change],
    /// Whether the database has records, or gets them with this sync.
    has_records: bool,
    /// Whether the loss of an undeclared collation needs a permission.
    guards_collations: bool,
}

impl Origins<'_> {
    /// Returns all edits of the object of a change, including its own.
    fn edits(&self, change: &Change) -> impl Iterator<Item = &Edit> {
        self.all.iter().filter(|other| other.object == change.object).map(|other| &other.edit)
    }

    /// Whether the plan creates an object of the same name.
    fn is_recreated(&self, change: &Change) -> bool {
        self.edits(change)
            .any(|edit| matches!(edit, Edit::Add(_) | Edit::Index { to: Some(_), .. }))
    }

    /// Whether an index or a constraint has the name of a column that the struct lacks.
    fn has_namesake(&self, change: &Change) -> bool {
        let Some(Removal::Rule(Some(name))) = Removal::of(change) else { return false };
        let own = self.survey.facts.struct_of(&self.survey.naming().of(self.planned));
        self.actual.column(name).is_some() && own.is_none_or(|own| own.column(name).is_none())
    }

    /// Returns the existing index or constraint with this name. A description may omit a default name.
    fn rule(&self, name: &str) -> Option<Rule<'_>> {
        Rule::all(self.actual).find(|rule| rule.name().is_some_and(|own| same_name(own, name)))
    }

    /// Names the constraints that end with a change, so that the table accepts rows which it has
    /// rejected so far.
    fn lost_constraints(&self, change: &Change) -> Vec<String> {
        let Some(removal) = Removal::of(change) else { return Vec::new() };
        let object = change.object();
        let is_temporary = object.kind_and_name().1.is_some_and(is_helper);
        if is_temporary || self.has_equal_successor(change) {
            return Vec::new();
        }

        match removal {
            Removal::Constraints(dropped) => dropped.to_vec(),
            Removal::ColumnCheck(_) if matches!(change.edit, Edit::Check { to: None, .. }) => {
                vec![format!("check of the {object}")]
            }
            Removal::PrimaryKey | Removal::Rule(_) if self.ends_constraint(change) => {
                vec![object.to_string()]
            }
            Removal::ColumnCheck(_)
            | Removal::PrimaryKey
            | Removal::Rule(_)
            | Removal::Partitions
            | Removal::Column(_)
            | Removal::Collation(_) => Vec::new(),
        }
    }

    /// Whether a change drops an index or a constraint that the planned table still has, under
    /// another name or on renamed columns.
    fn has_equal_successor(&self, change: &Change) -> bool {
        let object = change.object();
        let Some(name) = object.kind_and_name().1 else { return false };
        if change.sign() != Sign::Remove || matches!(object, Object::Column(_)) {
            return false;
        }

        // SQLite stores the name of an index behind that of its table.
        let short_name = name.rsplit('.').next();
        for old in Rule::all(self.actual) {
            let has_name = [Some(name), short_name].contains(&old.name());
            // An index and a foreign key may have the same name.
            let has_kind =
                matches!(old, Rule::Foreign(_)) == matches!(object, Object::ForeignKey(_));
            if has_name && has_kind {
                let texts = [old.text().bare(), future_text(old, self.planned)];
                if Rule::all(self.planned).any(|new| texts.contains(&new.text().bare())) {
                    return true;
                }
            }
        }
        false
    }

    /// Whether the key, index or constraint of a change rejects rows, and no constraint of the same
    /// name takes its place.
    fn ends_constraint(&self, change: &Change) -> bool {
        if let Edit::Index { from: Some(old), .. } = &change.edit {
            let stays_constraint = self
                .edits(change)
                .any(|edit| matches!(edit, Edit::Index { to: Some(new), .. } if new.is_constraint));
            return old.is_constraint && !stays_constraint;
        }
        change.sign() == Sign::Remove
            && !matches!(change.object, Object::Index(_))
            && !self.is_recreated(change)
    }

    /// Whether a service needs the review. It drops nothing undeclared, but a declared plain index
    /// would replace a unique one of the same name.
    fn concerns_service(&self, release: &Release, change: &Change) -> bool {
        let replaces_unique_index = matches!(change.edit, Edit::Index { .. })
            && !change.lost_constraints.is_empty()
            && self.is_recreated(change);
        if !replaces_unique_index {
            return false;
        }

        // The table must have a declaration besides this version's own.
        let records = &self.survey.facts.records;
        let own_records = usize::from(records.version(&release.version.id).is_some());
        records.declarations(self.planned).count() > own_records
    }

    /// Names what a change drops, if no struct is known to have made it.
    async fn unmanaged_part(
        &self,
        connection: &mut Connection,
        change: &Change,
    ) -> Result<Option<String>, Error> {
        let Self { actual, planned, .. } = *self;
        let Some(removal) = Removal::of(change) else { return Ok(None) };
        // Such a database's planner protects unmanaged objects itself.
        if connection.kind().checks_unmanaged() {
            return Ok(None);
        }

        let is_unmanaged = match removal {
            Removal::Partitions => {
                let names = self.survey.facts.records.unmanaged_partitions(planned, actual);
                return Ok(names.map(|names| format!("the partitions {names}")));
            }
            Removal::Collation(name) => {
                self.guards_collations
                    && self.survey.facts.has_undeclared_collation(planned, actual, name)
            }
            Removal::PrimaryKey => planned.primary_key.is_none(),
            // Any other column needs the permission for its values.
            Removal::Column(name) => self.has_records && self.is_undeclared_generated_column(name),
            Removal::ColumnCheck(name) => self.has_records && self.has_undeclared_check(name),
            Removal::Rule(Some(name)) => {
                let is_unique = matches!(&change.edit, Edit::Index { from: Some(old), .. } if old.is_constraint);
                let table = self.survey.naming().of(actual);
                !self.is_own_rule(change, name)
                    && !history::has_created(connection, &table, name, is_unique).await?
            }
            Removal::Rule(None) | Removal::Constraints(_) => false,
        };
        if !is_unmanaged {
            return Ok(None);
        }
        let what = if matches!(removal, Removal::Collation(_)) { "the collation" } else { "it" };
        Ok(Some(what.to_owned()))
    }

    /// Whether an existing column is generated, and no recorded struct has a field for it.
    fn is_undeclared_generated_column(&self, name: &str) -> bool {
        let is_computed = self.actual.column(name).is_some_and(|column| column.generated.is_some());
        let mut declarations = self.survey.facts.records.declarations(self.planned);
        is_computed && declarations.all(|used| used.column(name).is_none())
    }

    /// Whether the column of the field `name` has a check that no struct has declared.
    fn has_undeclared_check(&self, name: &str) -> bool {
        // Before its rename, the column and its check have the former name.
        let former = self.planned.column(name).and_then(|field| field.renamed_from.as_deref());
        let name = match former {
            Some(former) if self.actual.column(name).is_none() => former,
            _ => name,
        };
        let has_unknown_check = self.actual.checks.iter().any(|check| {
            mentions(&check.expression, name) && !self.is_declared(Rule::Check(check))
        });

        // A column has only one check of its own, which the server may have respelled. So any
        // recorded check on the column counts as its declaration.
        let declarations = self.survey.facts.records.declarations(self.planned);
        let mut recorded = declarations.flat_map(|used| &used.rules);
        has_unknown_check && !recorded.any(|rule| rule.kind == RuleKind::Check && rule.uses(name))
    }

    /// Whether an existing rule [comes from a struct](is_known), or uses the old column of a
    /// finished rename.
    fn is_declared(&self, rule: Rule<'_>) -> bool {
        let key = self.survey.naming().of(self.planned);
        let mut stale = self.survey.bridge.stale.iter();
        stale.any(|(table, column)| *table == key && rule.uses(column))
            || is_known(rule, self.planned, &self.survey.facts.records)
    }

    /// Whether the index or constraint `name`, which a change drops or replaces, came from a struct.
    fn is_own_rule(&self, change: &Change, name: &str) -> bool {
        let rule = self.rule(name);
        let is_recreated = self.is_recreated(change);
        if is_helper(name)
            || is_recreated && change.lost_constraints.is_empty()
            || rule.is_some_and(|rule| self.is_declared(rule))
            || self.belongs_to_declared_key(change, name)
        {
            return true;
        }

        // Without records, the name is the only evidence.
        let has_default_name = is_default_name(name, rule, self.actual);
        if !self.has_records {
            // A name doesn't prove that a struct has declared a unique index.
            let is_unique =
                matches!(change.object, Object::Index(_)) && !change.lost_constraints.is_empty();
            let loses_column = rule.is_some_and(|rule| self.drops_column_of(rule));
            let needs_proof = is_unique && !loses_column;
            return (is_recreated || has_default_name) && !needs_proof;
        }

        // With records, a default name isn't enough: a declaration must account for the rule too.
        if !has_default_name {
            return false;
        }
        match rule {
            // An unsigned field implies a check of its range.
            Some(Rule::Check(_)) => {
                let mut columns = self.actual.columns.iter();
                columns.any(|column| name.ends_with(&format!("_{}_range", column.name)))
            }
            // A foreign key implies an index.
            Some(rule) => !rule.restricts() && name.starts_with("fk_") && self.had_key(rule),
            None => self.unnamed_rules(change, name).into_iter().all(|rule| self.is_declared(rule)),
        }
    }

    /// Whether the plan drops a column that a rule uses.
    fn drops_column_of(&self, rule: Rule<'_>) -> bool {
        self.all.iter().any(|change| match (change.object(), &change.edit) {
            (Object::Column(column), Edit::Drop(_)) => rule.uses(column),
            _ => false,
        })
    }

    /// Returns the existing rules that may be the object `name` of a change. A description omits
    /// default names, so that is each unnamed rule of the same kind.
    fn unnamed_rules(&self, change: &Change, name: &str) -> Vec<Rule<'_>> {
        let mut rules: Vec<_> = Rule::all(self.actual).collect();
        rules.retain(|rule| match (*rule, change.object()) {
            (Rule::Index(index), Object::Index(_)) => {
                !index.is_named && self.actual.indexes.contains(index)
            }
            (Rule::Foreign(key), Object::ForeignKey(_)) => !key.is_named,
            (Rule::Check(check), Object::Check(_)) => check.name.is_none(),
            _ => false,
        });

        // If `name` is the name of a rule behind that of its table, the others are ruled out.
        let has_name = |rule: &Rule<'_>| {
            rule.name().is_some_and(|own| name == format!("{}_{own}", self.actual.name))
        };
        if rules.iter().any(has_name) {
            rules.retain(has_name);
        }
        rules
    }

    /// Whether a change drops a declared foreign key, or the index that the server has made for it.
    /// Both have the same name.
    fn belongs_to_declared_key(&self, change: &Change, name: &str) -> bool {
        let keys = self.actual.foreign_keys.iter().filter(|key| same_name(&key.name, name));
        keys.map(Rule::Foreign).filter(|key| self.is_declared(*key)).any(|key| {
            matches!(change.object, Object::ForeignKey(_))
                || self.rule(name).is_some_and(|index| index.text().has_columns_of(&key.text()))
        })
    }

    /// Whether a struct has declared a foreign key on the columns of an index.
    fn had_key(&self, index: Rule<'_>) -> bool {
        let index = index.text();
        let declared = self.survey.facts.records.declarations(self.planned);
        declared.flat_map(|used| &used.rules).any(|rule| index.has_columns_of(rule))
    }
}

/// Whether a sync has made the object for its own temporary use.
pub(crate) fn is_helper(name: &str) -> bool {
    name.starts_with("doudou_")
}

/// Whether `name` is a default name that an unnamed index or constraint of a struct would get.
///
/// `rule` is the existing index or constraint with that name; it may be `None`, because a table's
/// description can omit default names.
fn is_default_name(name: &str, rule: Option<Rule<'_>>, actual: &Table) -> bool {
    let table = &*actual.name;

    // pt-online-schema-change puts underscores before the names of constraints.
    let name = name.trim_start_matches('_');
    if actual.foreign_keys.iter().any(|key| is_default_name_of_key(name, key, table)) {
        return true;
    }

    // The stem is the name without a number at its end.
    let stem = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
    // A generated name that would be too long contains only the start of the table's name, so
    // compare only the first 20 characters.
    let is_conventional = name.starts_with(&format!("{table:.20}"))
        && ["_idx", "_key", "_fkey", "_check", "_range"].iter().any(|end| stem.ends_with(end));
    let is_of_check = is_numbered_check(name)
        || stem == format!("{table}_check")
        || actual.columns.iter().any(|column| stem == format!("{table}_{}_check", column.name));

    match rule {
        Some(Rule::Index(index)) => {
            index.default_names().iter().any(|own| same_name(own, name))
                || is_key_name(name, &index.columns().collect::<Vec<_>>(), table, "")
        }
        Some(Rule::Foreign(_) | Rule::Exclusion(_)) => false,
        Some(Rule::Check(_)) => is_of_check || is_conventional && stem.ends_with("_range"),
        None => is_of_check || is_conventional,
    }
}

/// Whether `name` is the default name of a foreign key of `table`, in full or in its hashed form.
fn is_default_name_of_key(name: &str, key: &ForeignKey, table: &str) -> bool {
    let columns: Vec<_> = key.columns.iter().map(String::as_str).collect();
    if is_key_name(name, &columns, table, &format!("_{}", key.references.join("_"))) {
        return true;
    }

    let long = qualified(&foreign_key_name(&key.columns, &key.parent.name, &key.references), table);
    let parts = key.columns.iter().chain(&key.parent.namespace).chain(&key.references);
    name == hashed(&long, parts, &format!("{table} {}", key.parent.name))
}

/// Whether `name` is the name that doudou generates for a foreign key on `columns`. The key's index
/// has the same name. `end` is the part for the referenced columns, or empty if they are unknown.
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
    let text = rule.text();
    let future = future_text(rule, planned);
    if Rule::all(planned).any(|own| own.text().bare() == future && of_rule(own) == of_rule(rule)) {
        return true;
    }

    // A plain index also counts as declared if it is the temporary substitute for a postponed
    // unique index.
    records.declarations(planned).flat_map(|used| &used.rules).any(|known| {
        text.may_be(known) || known.bare() == text.bare() || known.without_uniqueness() == text
    })
}

/// Returns the bare text of an existing rule after the renames of columns in `planned`.
fn future_text(rule: Rule<'_>, planned: &Table) -> String {
    let renamed = |name: &str| {
        let field =
            planned.columns.iter().find(|field| field.renamed_from.as_deref() == Some(name));
        field.map_or(name, |field| &field.name).to_owned()
    };
    rule.text_with(&renamed, &str::to_owned).bare()
}
