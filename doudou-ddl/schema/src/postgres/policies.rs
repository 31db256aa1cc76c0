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

/// The parts of a query that writes statements, in the order in which those must run.
///
/// Each part may read `own`: the table's row of `pg_class`, with its quoted `name`.
#[derive(Default)]
struct Steps(Vec<String>);

impl Steps {
    /// Adds a statement for each row of `from`. It consists of the text `start`, the value of the
    /// expression `object`, and the text `end`.
    fn add(&mut self, start: &str, object: &str, end: &str, from: &str) {
        let number = self.0.len();
        let start = string(start);
        let end = string(end);
        self.0.push(format!("SELECT {number}, {start} || {object} || {end} FROM {from}"));
    }

    /// Adds the policy that limits `role` to the rows of one tenant, unless the table has it for this
    /// role and this column.
    fn limit_to_tenant(&mut self, tenant: &str, role: &str) {
        let grantee = identifier(role);
        // Another service, or the previous version, may have another role.
        let policy = format!("doudou_only_{role}");
        let policy = clip(&policy);
        let role = string(role);
        let column = identifier(tenant);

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
            string(clip(tenant))
        );
        let policy = identifier(policy);
        self.add(&format!("DROP POLICY IF EXISTS {policy} ON "), "name", "", &lacks_rule);
        self.add(&format!("CREATE POLICY {policy} ON "), "name", &rule, &lacks_rule);
    }

    /// Enables row-level security, with a policy that permits all rows: without one, it would hide
    /// them all. A table that has row-level security already keeps its own rules for all roles.
    fn enable_row_security(&mut self) {
        let is_open = "own WHERE NOT relrowsecurity";
        self.add("DROP POLICY IF EXISTS doudou_all ON ", "name", "", is_open);
        self.add("CREATE POLICY doudou_all ON ", "name", " USING (true)", is_open);
        self.add("ALTER TABLE ", "name", " ENABLE ROW LEVEL SECURITY", is_open);
    }

    /// Grants `role` the rights that it lacks on a table, its namespace and its sequences.
    fn grant_rights(&mut self, table: &Table, role: &str) {
        let to_role = format!(" TO {}", identifier(role));
        let role = string(role);

        let schemas = format!("own WHERE NOT has_schema_privilege({role}, relnamespace, 'USAGE')");
        self.add("GRANT USAGE ON SCHEMA ", "relnamespace::regnamespace", &to_role, &schemas);

        // During a rename, the struct's name is a view, which needs the rights too.
        let name = string(&qualified(&table.full_name()));
        let tables = format!(
            "(SELECT oid FROM own UNION SELECT to_regclass({name})) AS tables (used) \
             WHERE NOT has_table_privilege({role}, used, 'SELECT')"
        );
        self.add("GRANT SELECT, INSERT, UPDATE, DELETE ON ", "used::regclass", &to_role, &tables);

        let sequences = format!(
            "own JOIN pg_depend ON refobjid = own.oid AND deptype = 'a' JOIN pg_sequence \
             ON seqrelid = objid WHERE NOT has_sequence_privilege({role}, seqrelid, 'USAGE')"
        );
        self.add("GRANT USAGE ON SEQUENCE ", "seqrelid::regclass", &to_role, &sequences);
    }
}

/// Returns a query for the statements that a table still needs for the role, one in each row.
#[must_use]
pub fn missing_statements(table: &Table, role: &str) -> String {
    let mut steps = Steps::default();
    if let Some(tenant) = table.tenant() {
        steps.limit_to_tenant(&tenant.name, role);
        steps.enable_row_security();
    }
    steps.grant_rights(table, role);

    format!(
        "WITH own AS (SELECT *, oid::regclass::text AS name FROM pg_class WHERE oid = {}) \
         SELECT statement FROM ({}) AS steps (number, statement) ORDER BY number",
        stored(table),
        steps.0.join(" UNION ALL ")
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
