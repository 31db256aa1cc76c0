//! JSON output of plans and schemas.

use doudou_ddl::Kept;
use doudou_ddl::model::Schema;
use doudou_schema::connection::Server;
use doudou_schema::plan::Cost;
use doudou_schema::release::{Finding, Pass};
use serde::Serialize;

use super::pending::{self, Pending};

/// The format version. Incremented on incompatible changes.
const VERSION: u32 = 1;

#[derive(Serialize)]
struct Document<'a, T> {
    version: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    database: Option<&'a str>,
    /// The server's properties. `None` for a database without a server.
    #[serde(skip_serializing_if = "Option::is_none")]
    server: Option<Server>,
    #[serde(flatten)]
    content: &'a T,
    /// One for each statement of a plan, if the database reports them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    costs: Vec<Cost>,
    /// The work that follows the statements of a plan.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    work: Vec<String>,
    /// The SQL of that work, and of the changes after it.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    later_statements: &'a [String],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pending: Vec<Pending<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    findings: Vec<FindingEntry<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tenants: Option<String>,
    /// The dropped constraints, for which `risk` has no level.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    risks: Vec<String>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    inexpressible: &'a [Kept],
}

/// The result of a check.
#[derive(Serialize)]
struct FindingEntry<'a> {
    check: &'static str,
    level: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    table: Option<&'a str>,
    message: String,
}

impl<'a> FindingEntry<'a> {
    fn of(finding: &'a Finding) -> Self {
        let Finding { check, level, table, .. } = finding;
        Self { check, level: level.name(), table: table.as_deref(), message: finding.to_string() }
    }
}

/// Serialises the plan for `database`.
pub(crate) fn plan(
    pass: &Pass,
    later_statements: &[String],
    costs: Vec<Cost>,
    database: &str,
    server: Option<Server>,
) -> serde_json::Result<String> {
    let Pass { plan, survey, .. } = pass;
    write(&Document {
        version: VERSION,
        database: Some(database),
        server,
        content: plan,
        costs,
        work: survey.work(),
        later_statements,
        pending: pending::list(pass),
        findings: pass.findings.iter().map(FindingEntry::of).collect(),
        tenants: survey.second_tenant(),
        risks: super::text::constraint_risks(plan),
        inexpressible: &[],
    })
}

/// Serialises a schema and its unsupported tables.
pub(crate) fn schema(
    schema: &Schema,
    inexpressible: &[Kept],
    server: Option<Server>,
) -> serde_json::Result<String> {
    write(&Document {
        version: VERSION,
        database: None,
        server,
        content: schema,
        costs: Vec::new(),
        work: Vec::new(),
        later_statements: &[],
        pending: Vec::new(),
        findings: Vec::new(),
        tenants: None,
        risks: Vec::new(),
        inexpressible,
    })
}

fn write(document: &impl Serialize) -> serde_json::Result<String> {
    let mut text = serde_json::to_string_pretty(document)?;
    text.push('\n');
    Ok(text)
}
