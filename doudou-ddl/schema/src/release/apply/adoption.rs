//! Supports adding multi-tenancy to existing tables: inserts the tenants to which existing rows are
//! assigned, and reports when it is safe to add a second tenant.

use std::collections::{BTreeMap, BTreeSet};

use crate::declared::{Column, DefaultValue, IndexKind, Table};
use crate::dialect::Dialect;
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
        // The differences that concern the tenant column or the drop of a unique key.
        let mut differences = Vec::new();
        // The first unique key that still spans all tenants.
        let mut spanning_key = None;

        for own in &self.facts.wanted {
            let Some(tenant) = own.tenant() else { continue };
            let Some(actual) = self.facts.table_of(own) else { continue };
            has_fill |= tenant.fill.is_some();

            let old_keys = undeclared_keys_without_tenant(own, actual, tenant);
            let has_new_column = tenant.fill.is_some()
                || actual.column(&tenant.name).is_none_or(|column| column.nullable);
            // The column may be complete, while the keys from the time before it still exist.
            let had_no_tenant = self
                .facts
                .records
                .declarations(own)
                .any(|used| used.column(&tenant.name).is_none());
            gains_column |= has_new_column || had_no_tenant && !old_keys.is_empty();

            let widens_key =
                old_keys.iter().any(|old| Rule::all(own).any(|new| adds_tenant(own, *old, new)));
            if !has_new_column && !widens_key {
                continue;
            }

            let table_key = self.naming().of(own);
            differences.extend(self.differences_in(&table_key).filter(|difference| {
                mentions(&difference.change, &tenant.name)
                    || difference.change.starts_with("drop the unique")
            }));
            if spanning_key.is_none()
                && let Some(key) = old_keys.first()
            {
                spanning_key = Some(format!("the {} of `{}`", key.text(), own.full_name()));
            }
        }

        let waiting = differences
            .iter()
            .find(|difference| matches!(difference.verdict, Verdict::Waits { .. }));
        let pending = differences.iter().find(|difference| difference.is_pending());
        let reason = if let Some(waiting) = waiting {
            format!("the migration {}", waiting.verdict)
        } else if let Some(pending) = pending {
            pending.to_string()
        } else if !differences.is_empty() || !self.bridge.replaced_keys.is_empty() {
            "the changes of this plan must run first".to_owned()
        } else if let Some(key) = spanning_key {
            format!("{key} spans all tenants; drop it, or declare it with `across_tenants`")
        } else if has_fill {
            return Some("a second tenant may be admitted now".to_owned());
        } else {
            return None;
        };

        Some(if gains_column {
            format!("don't admit a second tenant yet: {reason}")
        } else {
            format!("two tenants can't have the same value in a widened key yet: {reason}")
        })
    }
}

/// Returns the primary and unique keys of `actual` that lack the tenant column, and that its struct
/// `own` doesn't declare.
fn undeclared_keys_without_tenant<'a>(
    own: &Table,
    actual: &'a Table,
    tenant: &Column,
) -> Vec<Rule<'a>> {
    let mut keys = Vec::new();
    for index in actual.keys().filter(|index| index.kind <= IndexKind::Unique) {
        let key = Rule::Index(index);
        if !key.uses(&tenant.name) && !Rule::all(own).any(|rule| key.text().may_be(&rule.text())) {
            keys.push(key);
        }
    }
    keys
}

/// The table of tenants, as this pass plans it.
#[derive(Clone, Copy)]
struct Tenants<'a> {
    table: &'a Table,
    /// The column that has the tenants' ids.
    id: &'a Column,
}

impl<'a> Tenants<'a> {
    /// Finds the table of tenants for the struct `own`.
    fn of(survey: &'a Survey, own: &Table) -> Option<Self> {
        let (declared, id) = table_of_tenants(&survey.facts, own)?;
        let table = survey.planned(&survey.naming().of(declared))?;
        Some(Self { table, id })
    }

    /// Returns the query for the ids of all tenants.
    fn all_ids(self, dialect: &dyn Dialect) -> String {
        let id = dialect.identifier(&self.id.name);
        format!("SELECT {id} FROM {}", dialect.table(&self.table.full_name()))
    }

    /// Returns the query for the ids in the column `tenant` of `table` that no tenant has, each as
    /// a literal.
    fn missing_ids(self, dialect: &dyn Dialect, table: &Table, tenant: &Column) -> String {
        let column = dialect.identifier(&tenant.name);
        let is_id = if self.id.auto.is_some() { "> 0" } else { "IS NOT NULL" };
        format!(
            "SELECT DISTINCT {} FROM {} WHERE {column} {is_id} AND {column} NOT IN ({})",
            dialect.literal(tenant),
            dialect.table(&table.full_name()),
            self.all_ids(dialect)
        )
    }
}

/// Whether the tenant column of the struct `own` is still nullable in `planned`, or still lacks its
/// foreign key.
fn is_tenant_unfinished(own: &Table, planned: &Table, tenant: &Column) -> bool {
    let has_foreign_key =
        |table: &Table| table.foreign_keys.iter().any(|key| key.columns == [&*tenant.name]);
    planned.column(&tenant.name).is_some_and(|column| column.nullable)
        || has_foreign_key(own) && !has_foreign_key(planned)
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
        if self.settings.mode != Mode::Apply {
            return Ok(());
        }
        let facts = &survey.facts;
        let naming = survey.naming();
        let dialect = connection.dialect();

        // The ids that rows have and that no tenant has, by the table of tenants.
        let mut missing = BTreeMap::new();
        // The ids that a constant `fill` gives to the rows, as SQL.
        let mut constants = Vec::new();
        for own in &facts.wanted {
            let Some(tenant) = own.tenant() else { continue };
            let Some(tenants) = Tenants::of(survey, own) else { continue };
            let Some(actual) = facts.table_of(own) else { continue };
            let Some(planned) = survey.planned(&naming.of(own)) else { continue };
            let is_unfinished = is_tenant_unfinished(own, planned, tenant);

            // A constant `fill` states the id, so the rows needn't be searched.
            let fill = if is_unfinished { tenant.fill.as_ref() } else { None };
            if let Some(sql) = fill {
                // Tenant 0 needs no row: auto-increment never gives 0 to a new tenant, and some
                // databases treat an inserted 0 as a request for the next id.
                if sql.trim() == "0" && tenants.id.auto.is_some() {
                    continue;
                }
                if is_constant(sql, actual) {
                    let capacity = facts.kind.capacity(tenants.table, tenants.id);
                    constants.push((tenants, facts.kind.stored(sql, &capacity)));
                    continue;
                }
            }

            // The rows are searched only if a migration may have assigned them, and not on a restart.
            let may_have_new_ids = is_unfinished || self.learned.has_changed;
            if survey.has_started || !may_have_new_ids {
                continue;
            }
            // If the table of tenants already has rows, then rows with an unknown tenant id
            // belong to a deleted tenant, which must not be created again.
            if fill.is_none() {
                let any_tenant = format!("{} LIMIT 1", tenants.all_ids(dialect));
                if !connection.query(DOING, &any_tenant).await?.is_empty() {
                    continue;
                }
            }

            let query = tenants.missing_ids(dialect, planned, tenant);
            let rows = connection.query(DOING, &query).await?;
            let (_, ids) =
                missing.entry(naming.of(tenants.table)).or_insert((tenants, BTreeSet::new()));
            ids.extend(rows.into_iter().flatten().flatten());
        }

        for (tenants, ids) in missing.into_values() {
            if !ids.is_empty() {
                insert(connection, tenants.table, tenants.id, &ids, progress).await?;
            }
        }
        // Each constant is looked up right before its insert, because an earlier one may be equal.
        for (tenants, value) in constants {
            let id = dialect.identifier(&tenants.id.name);
            let query = format!("{} WHERE {id} = ({value})", tenants.all_ids(dialect));
            if connection.query(DOING, &query).await?.is_empty() {
                insert(connection, tenants.table, tenants.id, &[value].into(), progress).await?;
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

    // All rows have the same values after their id.
    let mut names = dialect.identifier(&id.name);
    let mut values = String::new();
    for column in table.columns.iter().filter(|column| column.name != id.name) {
        let capacity = kind.capacity(table, column);
        let value = match &column.fill {
            Some(sql) => sql.clone(),
            None if is_required(column) => match zero(column, &capacity) {
                Some(DefaultValue::Bool(flag)) => flag.to_string(),
                Some(DefaultValue::Number(sql) | DefaultValue::Sql(sql)) => sql,
                None => continue,
            },
            None => continue,
        };
        names += &format!(", {}", dialect.identifier(&column.name));
        values += &format!(", {}", kind.stored(&value, &capacity));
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
