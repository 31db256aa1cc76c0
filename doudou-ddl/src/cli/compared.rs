//! The result of comparing the structs with the database.

use doudou_ddl::Parsed;
use doudou_schema::connection::Connection;
use doudou_schema::own_tables::Missing;
use doudou_schema::plan::{ApplyOptions, Cost, Statement};
use doudou_schema::release::{Forecast, Pass, Release};

use super::arguments::{self, Compare};

/// The result of a comparison, with the inputs needed to apply it.
#[derive(Debug)]
pub(crate) struct Compared<'a> {
    pub(crate) declared: Parsed,
    pub(crate) options: &'a Compare,
    /// The arguments of the sync that runs the plan, if one does.
    pub(crate) sync: Option<&'a arguments::Sync>,
    /// Whether the text of the plan has the bodies of triggers.
    pub(crate) shows_triggers: bool,
    pub(crate) allows_unsafe_topology: bool,
    /// The parameters of the time zone.
    pub(crate) zone: String,
    /// The database's address for display, without the password.
    pub(crate) database: String,
    pub(crate) connection: &'a mut Connection,
    pub(crate) release: Release,
    pub(crate) pass: Pass,
    /// The statements that follow those of the pass.
    pub(crate) forecast: Forecast,
    /// The tables that doudou creates for the package's jobs, logins and topics.
    pub(crate) own_tables: Vec<Missing>,
    /// The tables that `--records` creates.
    pub(crate) for_records: Vec<&'static str>,
    /// Whether the database accepts only saved plans.
    pub(crate) is_protected: bool,
    /// The differences in the tables of another program, and the advice on fixing them.
    pub(crate) external: Vec<String>,
    /// The warnings that have been printed.
    pub(crate) warnings: Vec<String>,
}

impl Compared<'_> {
    /// Returns the cost of a statement as it would run.
    pub(crate) fn cost(&self, statement: &Statement) -> Option<Cost> {
        let apply = ApplyOptions {
            algorithm: self.sync.and_then(|sync| sync.algorithm),
            lock: self.sync.and_then(|sync| sync.lock),
            ..ApplyOptions::default()
        };
        self.connection.cost_with(statement, &apply)
    }
}
