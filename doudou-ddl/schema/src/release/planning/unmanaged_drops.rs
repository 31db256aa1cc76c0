//! Reviews what a sync would drop.
//!
//! Dropping an object that no struct is known to have created requires `--allow-drop`. Where the
//! database has records, they decide that; elsewhere only the object's name can. Each constraint
//! that ends is marked, and a dropped column that looks like a renamed one gets a hint.

use std::collections::HashMap;

use super::successors::only_ends_renames;
use crate::Connection;
use crate::declared::Table;
use crate::declared::names::{foreign_key_name, hashed, qualified, same_name};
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

pub(crate) async fn review(
    release: &Release,
    connection: &mut Connection,
    pass: &mut Pass,
    changed_tables: &mut [TableStatements],
) -> Result<(), Error> {
    let Pass { survey, plan, allow, .. } = pass;
    let kind = connection.kind();
    let naming = survey.naming();
    let mut dropping: Vec<_> = changed_tables
        .iter_mut()
        .filter(|changed_table| {
            changed_table
                .changes(plan)
                .any(|change| change.is_destructive() || Removal::of(change).is_some())
        })
        .collect();
    dropping.retain(|changed_table| changed_table.planned.is_some());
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
    for changed_table in dropping {
        let all: Vec<_> = changed_table.changes(plan).cloned().collect();
        let Some(planned) = &changed_table.planned else { continue };
        let actual = existing.get(&changed_table.key).copied().cloned().unwrap_or_default();
        let actual = &*changed_table.actual.insert(actual);
        let renames = Renames::among(kind, [actual, planned], &all);
        let has_edition = release.settings.has_edition;

        let origins = Origins { survey, actual, planned, all: &all, has_records, has_edition };
        let keeps_all_rules = only_ends_renames(survey, actual, planned);
        for &at in &changed_table.statement_indexes {
            let Statement { table, changes, .. } = &mut plan.statements[at];
            for change in changes {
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
                if !change.is_refused(&[])
                    && change.allow.is_none()
                    && let Some(what) = origins.unmanaged_part(connection, change).await?
                {
                    change.risk = Risk::LosesData;
                    change.allow = Some(Allow::Drop);
                    change.is_permitted = release.allows_drop(naming, &naming.parse(table), change);
                    if change.is_refused(allow) {
                        let cure = if change.object == Object::Partitions {
                            "if a job maintains them, remove `partition_by`, which leaves all as they are"
                        } else {
                            "to keep that, declare it as `inspect --format rust` shows"
                        };
                        change.hint = format!("; no struct is known to have made {what}: {cure}");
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

/// The evidence of who created the objects of one table.
struct Origins<'a> {
    survey: &'a Survey,
    actual: &'a Table,

    planned: &'a Table,
    /// All changes of the table.
    all: &'a [Change],
    /// Whether the database has records, or gets them with this sync.
    has_records: bool,
    has_edition: bool,
}

impl Origins<'_> {
    /// Returns the other edits of the object of a change, and its own.
    fn edits(&self, change: &Change) -> impl Iterator<Item = &Edit> {
        self.all.iter().filter(|other| other.object == change.object).map(|other| &other.edit)
    }

    /// Whether the plan creates an object of the same name.
    fn returns(&self, change: &Change) -> bool {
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

    fn lost_constraints(&self, change: &Change) -> Vec<String> {
        let object = change.object();
        let name = object.kind_and_name().1;
        let is_renamed = |old: Rule<'_>| {
            let mut rules = Rule::all(self.planned).filter(|_| change.sign() == Sign::Remove);
            // An index and a foreign key may have the same name.
            matches!(old, Rule::Foreign(_)) == matches!(object, Object::ForeignKey(_))
                && rules.any(|new| {
                    [old.text().bare(), future_text(old, self.planned)].contains(&new.text().bare())
                })
        };
        // SQLite stores the name of an index behind that of its table.
        let short_name = name.and_then(|name| name.rsplit('.').next());
        let mut named = Rule::all(self.actual)
            .filter(|rule| name.is_some() && [name, short_name].contains(&rule.name()));
        let stays = name.is_some_and(is_helper)
            || !matches!(object, Object::Column(_)) && named.any(is_renamed);
        let is_lost = match Removal::of(change).filter(|_| !stays) {
            Some(Removal::Constraints(dropped)) => return dropped.to_vec(),
            Some(Removal::ColumnCheck(_)) => {
                let is_lost = matches!(change.edit, Edit::Check { to: None, .. });
                return is_lost.then(|| format!("check of the {object}")).into_iter().collect();
            }
            Some(Removal::PrimaryKey | Removal::Rule(_)) => {
                if let Edit::Index { from: Some(old), .. } = &change.edit {
                    let constrains = |edit: &Edit| matches!(edit, Edit::Index { to: Some(new), .. } if new.is_constraint);
                    old.is_constraint && !self.edits(change).any(constrains)
                } else {
                    change.sign() == Sign::Remove
                        && !matches!(object, Object::Index(_))
                        && !self.returns(change)
                }
            }
            Some(Removal::Partitions | Removal::Column(_) | Removal::Collation(_)) | None => false,
        };
        is_lost.then(|| object.to_string()).into_iter().collect()
    }

    /// Whether a service needs the review. It drops nothing undeclared, but a declared plain index
    /// would replace a unique one of the same name.
    fn concerns_service(&self, release: &Release, change: &Change) -> bool {
        let records = &self.survey.facts.records;
        let own = records.version(&release.version.id).iter().count();
        matches!(change.edit, Edit::Index { .. })
            && !change.lost_constraints.is_empty()
            && self.returns(change)
            && records.declarations(self.planned).count() > own
    }

    /// Names what a change drops, if no struct is known to have made it.
    async fn unmanaged_part(
        &self,
        connection: &mut Connection,
        change: &Change,
    ) -> Result<Option<String>, Error> {
        let Self { actual, planned, .. } = *self;
        let records = &self.survey.facts.records;
        let mut declared = records.declarations(planned);
        let Some(removal) = Removal::of(change) else { return Ok(None) };
        if connection.kind().checks_unmanaged() {
            return Ok(None);
        }
        let is_unmanaged = match removal {
            Removal::Partitions => {
                let names = records.unmanaged_partitions(planned, actual);
                return Ok(names.map(|names| format!("the partitions {names}")));
            }
            Removal::Collation(name) => {
                let is_unmanaged = self.has_records
                    && self.survey.facts.has_undeclared_collation(planned, actual, name);
                return Ok(is_unmanaged.then(|| "the collation".to_owned()));
            }
            Removal::PrimaryKey => planned.primary_key.is_none(),
            // Any other column needs the permission for its values.
            Removal::Column(name) => {
                self.has_records
                    && actual.column(name).is_some_and(|column| column.generated.is_some())
                    && declared.all(|used| used.column(name).is_none())
            }
            // A column has only one check of its own, which the server may have respelled.
            Removal::ColumnCheck(name) => {
                let name = planned
                    .column(name)
                    .and_then(|field| field.renamed_from.as_deref())
                    .filter(|_| actual.column(name).is_none())
                    .unwrap_or(name);
                let mut checks = declared
                    .flat_map(|used| &used.rules)
                    .filter(|rule| rule.kind == RuleKind::Check);
                self.has_records
                    && actual.checks.iter().any(|check| {
                        mentions(&check.expression, name) && !self.is_declared(Rule::Check(check))
                    })
                    && !checks.any(|check| check.uses(name))
            }
            Removal::Rule(Some(name)) => {
                let is_unique = matches!(&change.edit, Edit::Index { from: Some(old), .. } if old.is_constraint);
                let table = self.survey.naming().of(actual);
                !self.is_own_rule(change, name)
                    && !history::has_created(connection, &table, name, is_unique).await?
            }
            Removal::Rule(None) | Removal::Constraints(_) => false,
        };
        Ok(is_unmanaged.then(|| "it".to_owned()))
    }

    fn is_declared(&self, rule: Rule<'_>) -> bool {
        let key = self.survey.naming().of(self.planned);
        let mut stale = self.survey.bridge.stale.iter();
        stale.any(|(table, column)| *table == key && rule.uses(column))
            || is_known(rule, self.planned, &self.survey.facts.records)
    }

    /// Whether the index or constraint `name`, which a change drops or replaces, came from a struct.
    fn is_own_rule(&self, change: &Change, name: &str) -> bool {
        let rule = self.rule(name);
        let has_default_name = is_generated(name, rule, self.actual);
        let is_edited = self.returns(change);
        if is_helper(name)
            || is_edited && change.lost_constraints.is_empty()
            || rule.is_some_and(|rule| self.is_declared(rule))
            || self.belongs_to_declared_key(change, name)
        {
            return true;
        }
        if !self.has_records {
            // With the edition, a name doesn't prove that a struct has declared a unique index.
            let is_unique =
                matches!(change.object, Object::Index(_)) && !change.lost_constraints.is_empty();
            let loses_column = |other: &Change| {
                matches!((other.object(), &other.edit), (Object::Column(column), Edit::Drop(_))
                    if rule.is_some_and(|rule| rule.uses(column)))
            };
            let needs_proof = self.has_edition && is_unique && !self.all.iter().any(loses_column);
            return (is_edited || has_default_name) && !needs_proof;
        }
        // A description omits default names, so each unnamed rule of the same kind may be this one.
        let may_be_it = |rule: &Rule<'_>| match rule {
            Rule::Index(index) => {
                matches!(change.object, Object::Index(_))
                    && !index.is_named
                    && self.actual.indexes.contains(index)
            }
            Rule::Foreign(key) => matches!(change.object, Object::ForeignKey(_)) && !key.is_named,
            Rule::Check(check) => matches!(change.object, Object::Check(_)) && check.name.is_none(),
            Rule::Exclusion(_) => false,
        };
        has_default_name
            && match rule {
                // These are implied by an unsigned field and by a foreign key.
                Some(Rule::Check(_)) => self
                    .actual
                    .columns
                    .iter()
                    .any(|column| name.ends_with(&format!("_{}_range", column.name))),
                Some(rule) => !rule.restricts() && name.starts_with("fk_") && self.had_key(rule),
                None => {
                    let mut all: Vec<_> = Rule::all(self.actual).filter(may_be_it).collect();
                    let is_it = |rule: &Rule<'_>| {
                        rule.name().is_some_and(|own| name == format!("{}_{own}", self.actual.name))
                    };
                    if all.iter().any(is_it) {
                        all.retain(is_it);
                    }
                    all.into_iter().all(|rule| self.is_declared(rule))
                }
            }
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
        let columns: Vec<_> = key.columns.iter().map(String::as_str).collect();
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
    is_of_key
        || match rule {
            Some(Rule::Index(index)) => {
                index.default_names().iter().any(|own| same_name(own, name))
                    || is_key_name(name, &index.columns().collect::<Vec<_>>(), table, "")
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
    let text = rule.text();
    let future = future_text(rule, planned);
    Rule::all(planned).any(|own| own.text().bare() == future && of_rule(own) == of_rule(rule))
        || records.declarations(planned).flat_map(|used| &used.rules).any(|known| {
            // A plain index also counts as declared if it is the temporary substitute for a
            // postponed unique index.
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
