//! The SQL that keeps two versions of a table working.

use super::names;
use crate::declared::{Column, TableName};
use crate::dialect::{Dialect, Misfit, Trigger, before_write};

pub(crate) struct Postgres;

/// Returns the name of a trigger's function, which is in the namespace of its table.
fn function(name: &str, table: &TableName) -> String {
    names::qualified(&TableName { namespace: table.namespace.clone(), name: name.to_owned() })
}

impl Dialect for Postgres {
    fn misfits(&self, field: &Column, stored: &Column) -> Vec<Misfit> {
        super::describe::rows::misfits(field, stored)
    }

    fn exact_text(&self, column: &str) -> String {
        format!("CAST({column} AS text)")
    }

    fn identifier(&self, name: &str) -> String {
        names::identifier(name)
    }

    fn string(&self, text: &str) -> String {
        names::string(text)
    }

    fn table(&self, name: &TableName) -> String {
        names::qualified(name)
    }

    fn now(&self) -> &'static str {
        "(extract(epoch FROM clock_timestamp()) * 1000)::bigint"
    }

    fn names(&self) -> (&'static str, &'static str) {
        ("text COLLATE \"C\"", "text COLLATE \"C\"")
    }

    fn exists(&self, name: &TableName) -> String {
        let namespace = name.namespace.as_deref().map_or("current_schema()".into(), names::string);
        format!(
            "SELECT 1 FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace \
             WHERE nspname = {namespace} AND relname = {} \
             AND has_table_privilege(pg_class.oid, 'SELECT')",
            names::string(names::clip(&name.name))
        )
    }

    /// Some types have no equality, and some collations take different texts for equal.
    fn differs(&self, one: &str, other: &str) -> String {
        format!("({one}::text COLLATE \"C\" IS DISTINCT FROM {other}::text COLLATE \"C\")")
    }

    fn text(&self, value: &str) -> String {
        format!("{value}::text")
    }

    fn literal(&self, column: &Column) -> String {
        format!("quote_literal({})", names::identifier(&column.name))
    }

    fn create(&self, trigger: &Trigger<'_>) -> String {
        let assign = |column: &str, value: &str| format!("{column} := {value};");
        let [insert, update] = [true, false].map(|it| before_write(self, trigger, it, assign));
        let body = format!(
            "#variable_conflict use_column\n\
             BEGIN IF TG_OP = 'INSERT' THEN {insert} ELSE {update} END IF; RETURN NEW; END"
        );
        let function = function(&trigger.name, trigger.table);
        format!(
            "CREATE OR REPLACE FUNCTION {function}() RETURNS trigger LANGUAGE plpgsql AS {}; \
             CREATE OR REPLACE TRIGGER {} BEFORE INSERT OR UPDATE ON {} \
             FOR EACH ROW EXECUTE FUNCTION {function}()",
            names::string(&body),
            trigger.name,
            self.table(trigger.table)
        )
    }

    fn remove(&self, name: &str, table: &TableName) -> String {
        let (function, table) = (function(name, table), self.table(table));
        format!("DROP TRIGGER IF EXISTS {name} ON {table}; DROP FUNCTION IF EXISTS {function}()")
    }
}
