//! Replaces keys and indexes with equivalents that include the tenant column, when a table is
//! migrated to multi-tenancy.

use std::collections::BTreeSet;

use super::state::TableDiff;
use super::{Bridge, Situation};
use crate::declared::{Column, IndexKind, Table};
use crate::naming::Naming;
use crate::plan::options::{KeyKind, ReplacedKey};
use crate::release::facts::Facts;
use crate::release::model::difference::{Verdict, cost};
use crate::release::model::rule::Rule;
use crate::release::model::rule_text::RuleText;
use crate::release::model::version::Version;

/// Returns the table that lists the tenants of `own`, and its id column.
///
/// That is the table which the tenant column references or, without such a foreign key, the table
/// whose own tenant column is auto-incremented.
pub(crate) fn table_of_tenants<'a>(
    facts: &'a Facts,
    own: &Table,
) -> Option<(&'a Table, &'a Column)> {
    let tenant = own.tenant()?;
    let mut others = facts.wanted.iter().filter(|table| !facts.is_same(table, own));
    if let Some(key) = own.foreign_keys.iter().find(|key| key.columns == [&*tenant.name]) {
        let parent = others.find(|table| facts.refers_to(key, table))?;
        return Some((parent, parent.column(&key.references[0])?));
    }

    for table in others {
        if let Some(id) = table.tenant()
            && id.auto.is_some()
            && id.ty == tenant.ty
        {
            return Some((table, id));
        }
    }
    None
}

/// Whether the index or constraint `new` uses exactly the columns of `old` plus the tenant column
/// of `table`.
pub(crate) fn adds_tenant(table: &Table, old: Rule<'_>, new: Rule<'_>) -> bool {
    table.tenant().is_some_and(|tenant| !old.uses(&tenant.name))
        && table
            .columns
            .iter()
            .all(|column| new.uses(&column.name) == (column.is_tenant || old.uses(&column.name)))
}

impl TableDiff<'_> {
    /// Decides on a primary key that gains the tenant column.
    ///
    /// Returns `false` if the key changes in any other way. The current key stays while it is
    /// needed, and is sufficient as long as there is only one tenant.
    pub(super) fn add_tenant_to_key(
        &mut self,
        new: Rule<'_>,
        change: &str,
        needing: &[&Version],
    ) -> bool {
        let (Some(old), Some(tenant)) = (&self.actual.primary_key, self.table.tenant()) else {
            return false;
        };
        if !adds_tenant(self.own, Rule::Index(old), new) {
            return false;
        }

        let hold = self
            .delay(needing, None)
            .or_else(|| self.delay(&[], Some(&tenant.name)))
            .or_else(|| self.key_delay.clone());
        // With a `key_delay`, the planned table has the present key already.
        if hold.is_some() && self.key_delay.is_none() {
            self.table.primary_key = Some(old.clone());
            self.bridge.keeps_undeclared = true;
        }
        self.note(change.to_owned(), hold.unwrap_or(Verdict::Now)).costs(cost::MAY_COPY);
        true
    }
}

/// Marks indexes and foreign keys for dropping once an equivalent with the tenant column replaces
/// them and no running version needs them.
///
/// A service otherwise keeps undeclared indexes, and an old unique index would enforce uniqueness
/// across all tenants.
pub(super) fn replace_keys(situation: &Situation<'_>, bridge: &mut Bridge) {
    let naming = &situation.facts.naming;
    for own in &situation.facts.wanted {
        let Some(tenant) = own.tenant() else { continue };
        let Some(actual) = situation.facts.table_of(own) else { continue };
        let Some(planned) = naming.find(&bridge.tables, &naming.of(own)) else { continue };

        // The table is being migrated to multi-tenancy until its tenant column is required.
        let is_adopting = actual.column(&tenant.name).is_none_or(|column| column.nullable);
        let declared: BTreeSet<_> =
            Rule::all(own).chain(Rule::all(planned)).map(Rule::text).collect();

        let mut replaced = Vec::new();
        let mut kept = Vec::new();
        for old in Rule::all(actual) {
            if declared.contains(&old.text()) {
                continue;
            }
            let Some(key) = identify(naming, actual, old) else { continue };

            let is_replaced = may_drop(situation, own, tenant, old, is_adopting)
                && Rule::all(planned)
                    .any(|new| adds_tenant(own, old, new) && can_replace(naming, own, old, new));
            if is_replaced {
                replaced.push(key);
            } else {
                kept.push(key);
            }
        }

        // The migration drops every undeclared index or foreign key that has the same kind and
        // columns as an entry of `replaced_keys`; names aren't compared. So leave out an entry that
        // would also match a key that must stay.
        replaced.retain(|key| !kept.contains(key));
        bridge.replaced_keys.append(&mut replaced);
    }
}

/// Whether the undeclared index or foreign key `old` may be dropped if it has a replacement.
/// `is_adopting` means that the table of `own` is only now getting its column `tenant`.
fn may_drop(
    situation: &Situation<'_>,
    own: &Table,
    tenant: &Column,
    old: Rule<'_>,
    is_adopting: bool,
) -> bool {
    let text = old.text();

    // After the adoption, only the constraints that some version has declared are dropped.
    let versions = &situation.facts.records.versions;
    let is_obsolete = is_adopting
        || old.restricts() && versions.iter().any(|version| declares(version, own, &text));
    if !is_obsolete {
        return false;
    }

    // A version that knows no tenants gains nothing from a key that includes their column.
    let is_needed = situation.running.iter().any(|version| {
        let lacks_tenant =
            version.table(own).is_some_and(|used| used.column(&tenant.name).is_none());
        lacks_tenant || declares(version, own, &text)
    });
    !is_needed
}

/// Whether `version` declares the existing index or constraint `text` for the table of `own`.
fn declares(version: &Version, own: &Table, text: &RuleText) -> bool {
    version.table(own).is_some_and(|used| used.rules.iter().any(|rule| text.may_be(rule)))
}

/// Whether the index or foreign key `new`, which includes the tenant column, can replace `old`
/// within each tenant.
fn can_replace(naming: &Naming, table: &Table, old: Rule<'_>, new: Rule<'_>) -> bool {
    match (old, new) {
        (Rule::Foreign(old), Rule::Foreign(new)) => {
            naming.key(&old.parent) == naming.key(&new.parent)
        }
        // The kinds are ordered by strictness: primary key, unique index, plain index.
        (Rule::Index(old), Rule::Index(new)) if old.kind == IndexKind::Unique => {
            new.kind <= old.kind
        }
        (Rule::Index(old), Rule::Index(_) | Rule::Foreign(_)) if old.kind == IndexKind::Plain => {
            let is_successor = match new {
                Rule::Index(new) => new.kind <= old.kind,
                // A new foreign key can replace a plain index only if that index was created for
                // the old foreign key. Some databases create one with the key's name, `fk_…`.
                _ => old.name.starts_with("fk_"),
            };
            // The index stays if it can serve a foreign key that the struct still has.
            let serves_foreign_key =
                table.foreign_keys.iter().any(|key| old.columns().next() == Some(&key.columns[0]));
            is_successor && !serves_foreign_key
        }
        _ => false,
    }
}

/// Describes an index or a foreign key for the planner. Returns `None` for the primary key and for
/// other constraints.
fn identify(naming: &Naming, table: &Table, rule: Rule<'_>) -> Option<ReplacedKey> {
    let kind = match rule {
        Rule::Index(index) if index.kind != IndexKind::Primary => {
            KeyKind::Index { is_unique: rule.restricts() }
        }
        Rule::Foreign(_) => KeyKind::Foreign,
        _ => return None,
    };
    let columns = table.columns.iter().map(|column| (column.name.clone(), rule.uses(&column.name)));
    Some(ReplacedKey { table: naming.of(table), kind, columns: columns.collect() })
}
