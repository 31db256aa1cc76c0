//! Supports adding multi-tenancy to existing tables: inserts the tenants to which existing rows are
//! assigned, and reports when it is safe to add a second tenant.

use std::collections::{BTreeMap, BTreeSet};

use crate::declared::{Column, DefaultValue, IndexKind, Table};
use crate::plan::{Conflict, Error, Progress};
use crate::release::bridge::{adds_tenant, table_of_tenants};
use crate::release::model::expression::{is_constant, mentions};
use crate::release::model::rule::Rule;
use crate::release::model::usage::zero;
use crate::release::{Mode, Release, Survey, Verdict};
use crate::storage::Storage as _;
use crate::{Connection, is_required};

impl Survey {
    /// Returns a message that says whether it is safe to add a second tenant yet, and if not, why.
    ///
    /// Returns `None` unless a table is being migrated to multi-tenancy, or its tenant field still
    /// has the `fill` of that migration. If only a key gains the tenant, the application may have
    /// many tenants already, and the message is about that key.
    #[must_use]
    pub fn second_tenant(&self) -> Option<String> {
        let mut has_fill = false;
        let mut gains_column = false;
        let mut open = Vec::new();
        let mut spanning = None;
        for own in &self.facts.wanted {
            let Some(tenant) = own.tenant() else { continue };
            let Some(actual) = self.facts.table_of(own) else { continue };
            has_fill |= tenant.fill.is_some();
            let name = own.full_name();
            let key = self.naming().of(own);
            let unique = actual.keys().filter(|key| key.kind <= IndexKind::Unique).map(Rule::Index);
            let old_keys: Vec<_> = unique
                .filter(|key| {
                    !key.uses(&tenant.name)
                        && Rule::all(own).all(|rule| !key.text().may_be(&rule.text()))
                })
                .collect();
            let is_new = tenant.fill.is_some()
                || actual.column(&tenant.name).is_none_or(|column| column.nullable);
            gains_column |= is_new
                || self
                    .facts
                    .records
                    .declarations(own)
                    .any(|used| used.column(&tenant.name).is_none())
                    && !old_keys.is_empty();
            let is_adopting = is_new
                || old_keys.iter().any(|old| Rule::all(own).any(|new| adds_tenant(own, *old, new)));
            if !is_adopting {
                continue;
            }
            open.extend(self.differences_in(&key).filter(|found| {
                mentions(&found.change, &tenant.name) || found.change.starts_with("drop the unique")
            }));
            spanning =
                spanning.or(old_keys.first().map(|key| format!("the {} of `{name}`", key.text())));
        }
        let waiting = open.iter().find(|found| matches!(found.verdict, Verdict::Waits { .. }));
        let reason = match (waiting, open.iter().find(|found| found.is_pending()), spanning) {
            (Some(found), ..) => format!("the migration {}", found.verdict),
            (_, Some(found), _) => found.to_string(),
            _ if !open.is_empty() || !self.bridge.replaced_keys.is_empty() => {
                "the changes of this plan must run first".to_owned()
            }
            (.., Some(key)) => {
                format!("{key} spans all tenants; drop it, or declare it with `across_tenants`")
            }
            _ => return has_fill.then(|| "a second tenant may be admitted now".to_owned()),
        };
        Some(if gains_column {
            format!("don't admit a second tenant yet: {reason}")
        } else {
            format!("two tenants can't have the same value in a widened key yet: {reason}")
        })
    }
}

impl Release {
    /// Calls [`provide_tenants`](Self::provide_tenants), but only once all of the program's own
    /// migration steps have finished, because a step may insert the tenants itself.
    pub(crate) async fn provide_tenants_after_steps(
        &self,
        connection: &mut Connection,
        survey: &Survey,
        progress: &mut dyn Progress,
    ) -> Result<(), Error> {
        if self.steps.iter().all(|step| survey.has_finished(step)) {
            Box::pin(self.provide_tenants(connection, survey, progress)).await?;
        }
        Ok(())
    }

    /// Inserts a row into the table of tenants for each tenant id that existing rows were assigned,
    /// if that row is missing.
    ///
    /// Otherwise the next tenant to sign up could get such an id, and with it those rows. Call it
    /// after the statements planned for `survey` have run.
    ///
    /// # Errors
    /// A tenant can't be inserted.
    pub async fn provide_tenants(
        &self,
        connection: &mut Connection,
        survey: &Survey,
        progress: &mut dyn Progress,
    ) -> Result<(), Error> {
        const DOING: &str = "looking for the tenants of existing rows";
        let Survey { facts, has_started, .. } = survey;
        let naming = survey.naming();
        let dialect = connection.dialect();
        let mut missing = BTreeMap::new();
        let mut constants = Vec::new();
        for own in facts.wanted.iter().filter(|_| self.settings.mode == Mode::Apply) {
            let (Some(tenant), Some((tenants, id))) = (own.tenant(), table_of_tenants(facts, own))
            else {
                continue;
            };
            let (Some(actual), Some(planned)) =
                (facts.table_of(own), survey.planned(&naming.of(own)))
            else {
                continue;
            };
            let Some(tenants) = survey.planned(&naming.of(tenants)) else { continue };
            let refers =
                |table: &Table| table.foreign_keys.iter().any(|key| key.columns == [&*tenant.name]);
            let is_unfinished = planned.column(&tenant.name).is_some_and(|column| column.nullable)
                || refers(own) && !refers(planned);
            let all = format!(
                "SELECT {} FROM {}",
                dialect.identifier(&id.name),
                dialect.table(&tenants.full_name())
            );
            match tenant.fill.as_ref().filter(|_| is_unfinished) {
                // Tenant 0 needs no row: auto-increment never gives 0 to a new tenant, and some
                // databases treat an inserted 0 as a request for the next id.
                Some(sql) if sql.trim() == "0" && id.auto.is_some() => continue,
                Some(sql) if is_constant(sql, actual) => {
                    constants.push((
                        tenants,
                        id,
                        all,
                        facts.kind.stored(sql, &facts.kind.capacity(tenants, id)),
                    ));
                    continue;
                }
                _ if *has_started || !(is_unfinished || self.learned.has_changed) => continue,
                // If the table of tenants already has rows, then rows with an unknown tenant id
                // belong to a deleted tenant, which must not be created again.
                None if !connection.query(DOING, &format!("{all} LIMIT 1")).await?.is_empty() => {
                    continue;
                }
                _ => {}
            }
            let column = dialect.identifier(&tenant.name);
            let is_id = if id.auto.is_some() { "> 0" } else { "IS NOT NULL" };
            let query = format!(
                "SELECT DISTINCT {} FROM {} WHERE {column} {is_id} AND {column} NOT IN ({all})",
                dialect.literal(tenant),
                dialect.table(&planned.full_name())
            );
            let found = connection.query(DOING, &query).await?;
            let (.., ids) =
                missing.entry(naming.of(tenants)).or_insert((tenants, id, BTreeSet::new()));
            ids.extend(found.into_iter().flatten().flatten());
        }
        for (tenants, id, ids) in missing.into_values() {
            if !ids.is_empty() {
                insert(connection, tenants, id, &ids, progress).await?;
            }
        }
        for (tenants, id, all, value) in constants {
            let query = format!("{all} WHERE {} = ({value})", dialect.identifier(&id.name));
            if connection.query(DOING, &query).await?.is_empty() {
                insert(connection, tenants, id, &[value].into(), progress).await?;
            }
        }
        Ok(())
    }
}

/// Inserts a tenant row for each id. Every other column gets its `fill` expression if it has one,
/// and otherwise its default or its type's zero value.
async fn insert(
    connection: &mut Connection,
    table: &Table,
    id: &Column,
    ids: &BTreeSet<String>,
    progress: &mut dyn Progress,
) -> Result<(), Error> {
    let dialect = connection.dialect();
    let kind = connection.kind();
    let mut names = dialect.identifier(&id.name);
    let mut values = String::new();
    for column in table.columns.iter().filter(|column| column.name != id.name) {
        let holds = kind.capacity(table, column);
        let value = match (&column.fill, zero(column, &holds).filter(|_| is_required(column))) {
            (Some(sql), _) => sql.clone(),
            (_, Some(DefaultValue::Bool(flag))) => flag.to_string(),
            (_, Some(DefaultValue::Number(sql) | DefaultValue::Sql(sql))) => sql,
            (None, None) => continue,
        };
        names += &format!(", {}", dialect.identifier(&column.name));
        values += &format!(", {}", kind.stored(&value, &holds));
    }
    let rows = ids.iter().map(|id| format!("({id}{values})")).collect::<Vec<_>>().join(", ");
    let name = table.full_name();
    let sql =
        connection.writer_zone_settings() + &dialect.insert_with_ids(&name, id, &names, &rows);
    connection.query("inserting the tenant of the existing rows", &sql).await.map_err(|error| {
        let message = format!("{error}; give each required field of this table a `fill`, or insert the tenant in a `once` step");
        Error::Conflicts(vec![Conflict { table: name.to_string(), message }])
    })?;
    progress.noted(&format!("{name}: inserted the tenants of the existing rows: {}", ids.len()));
    Ok(())
}
