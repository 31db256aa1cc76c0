//! Finds the views without a struct that may show the rows of all tenants.
//!
//! Such a view is refused instead of confined. It may show the rows of other tenants on purpose, and
//! a condition would silently remove those.

use std::collections::{HashMap, HashSet};
use std::sync::{PoisonError, RwLock, RwLockWriteGuard};
use std::time::{Duration, Instant};

use super::landmarks::Landmarks;
use crate::sql::builder::Builder;
use crate::sql::tokens;
use crate::table::Shape;

/// The most names that are kept, because SQL can be built at run time.
const CAPACITY: usize = 2000;

/// The time after which a name is looked up again, because its view may have been replaced.
const LIFETIME: Duration = Duration::from_mins(1);

/// The finding about a name that raw SQL uses as a table, and that has no struct.
#[derive(Clone)]
pub(crate) enum Finding {
    /// It is no view, or one without any sign of tenants.
    Harmless,
    /// The account can't read the definition of the view, or of one that it reads.
    Hidden,
    /// The view shows the rows of tenants. The text is the sign of that, worded to follow its name.
    Leaks(String),
}

/// The findings of one pool, by names in lower case.
#[derive(Default)]
pub(crate) struct Findings(RwLock<HashMap<String, (Instant, Finding)>>);

impl Findings {
    pub(crate) fn get(&self, name: &str) -> Option<Finding> {
        let findings = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let (found_at, finding) = findings.get(name)?;
        if found_at.elapsed() < LIFETIME { Some(finding.clone()) } else { None }
    }

    pub(crate) fn insert(&self, name: &str, finding: Finding) {
        let mut findings = self.write();
        if findings.len() >= CAPACITY {
            findings.clear();
        }
        findings.insert(name.to_owned(), (Instant::now(), finding));
    }

    pub(crate) fn clear(&self) {
        self.write().clear();
    }

    fn write(&self) -> RwLockWriteGuard<'_, HashMap<String, (Instant, Finding)>> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Builder {
    /// Returns the names that a statement uses as tables, and that have no struct in the domain of
    /// one of `tables`.
    pub(crate) fn undeclared_names(&self, sql: &str, tables: &[&Shape]) -> Vec<String> {
        let domains = tables.chunk_by(|left, right| std::ptr::eq(left.domain, right.domain));
        let declared = domains.flat_map(|shapes| shapes[0].domain.shapes);
        let mut names = self.table_names(sql);
        names.retain(|name| {
            !declared.clone().any(|shape| self.table(shape).eq_ignore_ascii_case(name))
        });
        names
    }

    /// Judges a view by the `definitions` of [`Self::views`]. `tables` have tenants.
    pub(crate) fn judge_view(
        &self,
        view: &str,
        definitions: &[(String, String)],
        tables: &[&Shape],
    ) -> Finding {
        let mut finding = Finding::Harmless;
        // A view can read a table through other views.
        let mut seen = HashSet::from([view.to_owned()]);
        let mut pending = vec![view.to_owned()];
        while let Some(view) = pending.pop() {
            for (_, sql) in definitions.iter().filter(|(name, _)| name.eq_ignore_ascii_case(&view))
            {
                if sql.is_empty() {
                    finding = Finding::Hidden;
                }
                for source in self.table_names(sql) {
                    if tables.iter().any(|shape| self.table(shape).eq_ignore_ascii_case(&source)) {
                        return Finding::Leaks(format!("reads `{source}`"));
                    }
                }
                // The struct of a view without a tenant says that all tenants may see its rows.
                let sources = self.undeclared_names(sql, tables);
                pending.extend(sources.into_iter().filter(|source| seen.insert(source.clone())));
            }
        }
        finding
    }

    /// Returns the names that a statement uses as tables, in lower case and without qualifiers.
    fn table_names(&self, sql: &str) -> Vec<String> {
        let tokens = tokens::split(sql, self.dialect.syntax());
        let marks = Landmarks(&tokens);
        marks
            .tables()
            .into_iter()
            .filter_map(|(at, _)| tokens[marks.end_of_name(at)].name())
            .collect()
    }

    /// See `Dialect::views`.
    pub(crate) fn views(&self) -> &'static str {
        self.dialect.views()
    }

    /// See `Dialect::view_columns`.
    pub(crate) fn view_columns(&self) -> &'static str {
        self.dialect.view_columns()
    }
}
