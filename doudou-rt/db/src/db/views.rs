//! Refuses a tenant's statement that names a view with the rows of all tenants.

use super::session::Session;
use crate::error::{Error, Result};
use crate::sql::{Finding, Reach};
use crate::value::Arguments;

const CURE: &str = "declare it beside the tables as a struct with `#[dd(view)]`, and with a \
    `#[dd(tenant)]` field or `#[dd(shared)]`; or use `db.all_tenants()`";

impl Session<'_> {
    /// Whether the views in this session's raw SQL need [`Self::check_views`].
    pub(super) fn may_leak_through_views(&self) -> bool {
        self.shared.tenant_tables.has_any() && !matches!(self.builder.reach(), Reach::All)
    }

    /// Fails if a tenant's statement names such a view. For a plain handle, it only warns. The
    /// catalogue is read for each name without a recent finding, and the result says whether that happened.
    pub(super) async fn check_views(&mut self, sql: &str) -> Result<bool> {
        let known = &self.shared.tenant_tables;
        let names = self.builder.undeclared_names(sql, &known.all());
        let mut has_new_name = false;
        for name in names {
            let finding = match known.views.get(&name) {
                Some(finding) => finding,
                None => {
                    has_new_name = true;
                    let finding = self.examine(&name).await?;
                    known.views.insert(&name, finding.clone());
                    finding
                }
            };
            let sign = match &finding {
                Finding::Harmless => continue,
                Finding::Hidden => "has a definition that this account can't read",
                Finding::Leaks(sign) => sign,
            };
            let problem =
                format!("may see all tenants through the view `{name}`, which {sign}; {CURE}");
            if matches!((&finding, self.builder.reach()), (Finding::Leaks(_), Reach::One(..))) {
                return Err(Error::Unsupported(format!("`{sql:.200}` {problem}")));
            }
            known.reports.warn(sql, &problem);
        }
        Ok(has_new_name)
    }

    /// Forgets the findings after a statement has failed, if it had a new name. That name may be the
    /// one of a view that is created later.
    pub(super) fn doubt_views(&self, has_new_name: bool) {
        if has_new_name {
            self.shared.tenant_tables.views.clear();
        }
    }

    /// Looks a name up in the catalogue.
    async fn examine(&mut self, name: &str) -> Result<Finding> {
        let known = &self.shared.tenant_tables;
        let search = (self.builder.views().to_owned(), Vec::new());
        let definitions: Vec<(String, String)> = self.search_catalogue(search).await?.all()?;
        let Some((view, _)) = definitions.iter().find(|(view, _)| view.eq_ignore_ascii_case(name))
        else {
            return Ok(Finding::Harmless);
        };
        let finding = self.builder.judge_view(name, &definitions, &known.all());
        if matches!(finding, Finding::Leaks(_)) {
            return Ok(finding);
        }

        let search = (self.builder.view_columns().to_owned(), (view.clone(),).into_arguments());
        let columns: Vec<String> = self.search_catalogue(search).await?.all()?;
        let tenants: Vec<_> =
            known.all().iter().filter_map(|shape| shape.table().tenant_name_elsewhere()).collect();
        Ok(match columns.iter().find(|column| tenants.contains(&column.to_lowercase())) {
            Some(column) => Finding::Leaks(format!("has the tenant column `{column}`")),
            None => finding,
        })
    }
}
