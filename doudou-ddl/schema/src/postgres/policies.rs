//! Writes the row-level security that limits a role to the rows of one tenant.
//!
//! The policy is restrictive and concerns only that role. So older versions and unmanaged
//! policies work as before. The role gets its rights in the same transaction as the policy.

use doudou_model::postgres::KEEP_PATH;

use super::names::{clip, identifier, qualified, string};
use crate::declared::{Table, TableName};

/// The setting that has the tenant of a statement.
pub const SETTING: &str = "doudou.tenant";

/// Returns the expression for the stored table of a struct. During a rename, its name is a view.
fn stored(table: &Table) -> String {
    let names = [&table.name].into_iter().chain(&table.renamed_from).map(|name| {
        let name = string(&qualified(&TableName { name: name.clone(), ..table.full_name() }));
        format!("(SELECT oid FROM pg_class WHERE oid = to_regclass({name}) AND relkind <> 'v')")
    });
    format!("coalesce({})", names.collect::<Vec<_>>().join(", "))
}

/// Returns a query for the statements that a table still needs for the role, one in each row.
#[must_use]
pub fn missing_statements(table: &Table, role: &str) -> String {
    let grantee = identifier(role);
    // Another service, or the previous version, may have another role.
    let policy = format!("doudou_only_{role}");
    let policy = clip(&policy);
    let role = string(role);
    let mut steps = Vec::new();
    // A statement has the name of an object between its two parts.
    let mut step = |[start, object, end]: [&str; 3], from: String| {
        let number = steps.len();
        steps.push(format!(
            "SELECT {number}, {} || {object} || {} FROM {from}",
            string(start),
            string(end)
        ));
    };
    if let Some(tenant) = table.tenant() {
        let column = identifier(&tenant.name);
        let rule = format!(
            " AS RESTRICTIVE TO {grantee} USING (current_user <> {role} OR {column}::text = current_setting('{SETTING}', true))"
        );
        let lacks_rule = format!(
            "own WHERE NOT EXISTS (SELECT FROM pg_policy p \
             JOIN pg_depend ON classid = 'pg_policy'::regclass AND objid = p.oid \
             JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid \
             WHERE polrelid = own.oid AND polname = {} AND {}::regrole = ANY (polroles) AND attname = {})",
            string(policy),
            string(&grantee),
            string(clip(&tenant.name))
        );
        let policy = identifier(policy);
        step([&format!("DROP POLICY IF EXISTS {policy} ON "), "name", ""], lacks_rule.clone());
        step([&format!("CREATE POLICY {policy} ON "), "name", &rule], lacks_rule);
        // A table that has row-level security already keeps its own rules for everybody.
        let is_open = "own WHERE NOT relrowsecurity";
        step(["DROP POLICY IF EXISTS doudou_all ON ", "name", ""], is_open.to_owned());
        step(["CREATE POLICY doudou_all ON ", "name", " USING (true)"], is_open.to_owned());
        step(["ALTER TABLE ", "name", " ENABLE ROW LEVEL SECURITY"], is_open.to_owned());
    }
    let to_role = &format!(" TO {grantee}");
    let name = string(&qualified(&table.full_name()));
    step(
        ["GRANT USAGE ON SCHEMA ", "relnamespace::regnamespace", to_role],
        format!("own WHERE NOT has_schema_privilege({role}, relnamespace, 'USAGE')"),
    );
    step(
        ["GRANT SELECT, INSERT, UPDATE, DELETE ON ", "used::regclass", to_role],
        format!(
            "(SELECT oid FROM own UNION SELECT to_regclass({name})) AS tables (used) \
             WHERE NOT has_table_privilege({role}, used, 'SELECT')"
        ),
    );
    step(
        ["GRANT USAGE ON SEQUENCE ", "seqrelid::regclass", to_role],
        format!(
            "own JOIN pg_depend ON refobjid = own.oid AND deptype = 'a' JOIN pg_sequence \
             ON seqrelid = objid WHERE NOT has_sequence_privilege({role}, seqrelid, 'USAGE')"
        ),
    );
    format!(
        "WITH own AS (SELECT *, oid::regclass::text AS name FROM pg_class WHERE oid = {}) \
         SELECT statement FROM ({}) AS steps (number, statement) ORDER BY number",
        stored(table),
        steps.join(" UNION ALL ")
    )
}

/// Returns the missing statements as a script that replicas can run at the same time.
#[must_use]
pub fn script(statements: &[String]) -> String {
    format!("SELECT pg_advisory_xact_lock(hashtext('{SETTING}')); {}", statements.join("; "))
}

/// Returns a query that fails unless the login can assume the role, and that has a row if the role
/// passes the policies of a table.
#[must_use]
pub fn bypass_probe(table: &Table, role: &str) -> String {
    format!(
        "{KEEP_PATH}; SET LOCAL ROLE {}; SELECT 1 WHERE row_security_active({}) IS NOT TRUE",
        identifier(role),
        stored(table)
    )
}
