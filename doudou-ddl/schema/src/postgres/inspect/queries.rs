//! The queries of the catalogue. `tables` is a list of the table's identifiers in parentheses.

/// Accepts the namespaces `n` that don't belong to the server.
pub(super) const IS_USERS: &str = "n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'";

/// Accepts the relations `c` that are tables.
pub(crate) const IS_TABLE: &str = "c.relkind IN ('r', 'p')";

/// Accepts views, materialized views and foreign tables.
pub(crate) const IS_VIEW: &str = "c.relkind IN ('v', 'm', 'f')";

/// Returns the relations `c` in the namespaces `n` that meet `condition`, apart from an extension's.
pub(super) fn tables(condition: &str) -> String {
    format!(
        "SELECT c.oid, nspname, relname, c.relpersistence = 'u' AS is_unlogged, description,
           pg_has_role(c.relowner, 'USAGE') AS is_owned, c.reltuples::bigint AS tuples,
           c.relpages::bigint * current_setting('block_size')::bigint AS bytes,
           CASE c.relkind WHEN 'p' THEN pg_get_partkeydef(c.oid) END AS key,
           pg_get_expr(c.relpartbound, c.oid) AS bound,
           array_to_string(c.reloptions || ARRAY(SELECT 'toast.' || unnest(reloptions)
             FROM pg_class WHERE oid = c.reltoastrelid), ', ') AS parameters
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
         LEFT JOIN pg_description ON (objoid, classoid, objsubid) = (c.oid, c.tableoid, 0)
         WHERE {IS_USERS} AND ({condition}) AND c.oid NOT IN
           (SELECT objid FROM pg_depend WHERE refclassid = 'pg_extension'::regclass
              AND classid = 'pg_class'::regclass AND deptype = 'e')
         ORDER BY nspname, relname"
    )
}

/// Returns all names that an index or a sequence can't have, each with the table that it is part of.
pub(super) fn relations(namespaces: &str) -> String {
    format!(
        "SELECT nspname, relname, coalesce(indrelid, c.oid) AS owner, {IS_VIEW} AS is_view
         FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
         LEFT JOIN pg_index ON indexrelid = c.oid WHERE {IS_USERS} AND ({namespaces})"
    )
}

pub(super) fn parents(tables: &str) -> String {
    format!(
        "SELECT inhrelid AS owner, nspname, relname FROM pg_inherits
         JOIN pg_class c ON c.oid = inhparent JOIN pg_namespace n ON n.oid = relnamespace
         WHERE inhrelid IN {tables} ORDER BY inhseqno"
    )
}

pub(super) fn columns(tables: &str) -> String {
    format!(
        "SELECT attrelid AS owner, attnum, attname, atttypid, format_type(atttypid, atttypmod) AS type,
           attnotnull, attidentity, attgenerated, attinhcount > 0 AS is_inherited, description,
           pg_get_expr(adbin, adrelid) AS expression, conname AS unvalidated,
           CASE WHEN attcollation <> typcollation THEN attcollation::regcollation END AS collation
         FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
         LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
         LEFT JOIN pg_constraint
           ON (conrelid, conkey[1], contype) = (attrelid, attnum, 'n') AND NOT convalidated
         LEFT JOIN pg_description
           ON (objoid, classoid, objsubid) = (attrelid, 'pg_class'::regclass, attnum)
         WHERE attrelid IN {tables} AND attnum > 0 AND NOT attisdropped ORDER BY attnum"
    )
}

/// Returns the types in a list of identifiers in parentheses.
pub(crate) fn types(types: &str) -> String {
    format!(
        "SELECT t.oid, format_type(t.oid, NULL) AS plain, t.typcategory, t.typtype = 'd' AS is_domain,
           t.typcollation <> 0 AS is_collatable, nspname, e.typname,
           (WITH RECURSIVE base (oid, modifier, depth) AS (SELECT t.oid, -1, 0 UNION ALL
              SELECT typbasetype, typtypmod, depth + 1 FROM base JOIN pg_type USING (oid)
              WHERE typtype = 'd')
            SELECT format_type(oid, modifier) FROM base ORDER BY depth DESC LIMIT 1) AS base
         FROM pg_type t LEFT JOIN pg_type e
           ON e.oid IN (t.oid, t.typelem) AND e.typtype = 'e' AND t.typtype <> 'd'
         LEFT JOIN pg_namespace n ON n.oid = e.typnamespace WHERE t.oid IN {types}"
    )
}

pub(super) const ENUMS: &str = "SELECT nspname, typname, enumlabel
    FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace
    LEFT JOIN pg_enum ON enumtypid = t.oid WHERE typtype = 'e' ORDER BY enumsortorder";

pub(super) fn sequences(tables: &str) -> String {
    format!(
        "SELECT refobjid AS owner, refobjsubid AS attnum, deptype = 'i' AS is_identity, nspname,
           relname, format('nextval(%L::regclass)', seqrelid::regclass) AS call, seqtypid::regtype,
           seqstart, seqincrement, seqmin, seqmax, seqcache, seqcycle
         FROM pg_sequence JOIN pg_depend ON (classid, objid) = ('pg_class'::regclass, seqrelid)
         JOIN pg_class c ON c.oid = seqrelid JOIN pg_namespace n ON n.oid = relnamespace
         WHERE refclassid = classid AND deptype IN ('a', 'i') AND refobjid IN {tables}"
    )
}

/// Temporal keys, which version 18 added, have no attribute. They are left as they are.
fn is_temporal(version: u32) -> &'static str {
    if version >= 18 { "conperiod" } else { "false" }
}

pub(super) fn indexes(tables: &str, version: u32) -> String {
    format!(
        "SELECT indrelid AS owner, indexrelid, relname, indisunique, indisvalid, indisreplident,
           indisclustered, contype, condeferrable, condeferred, inhparent, description, indclass,
           CASE contype WHEN 'x' THEN pg_get_constraintdef(k.oid)
             ELSE pg_get_indexdef(indexrelid) END AS definition
         FROM pg_index JOIN pg_class c ON c.oid = indexrelid
         LEFT JOIN pg_constraint k ON conindid = indexrelid AND contype IN ('p', 'u', 'x')
         LEFT JOIN pg_inherits ON inhrelid = indexrelid
         LEFT JOIN pg_description ON (objoid, classoid) = (indexrelid, c.tableoid)
         WHERE indrelid IN {tables} AND {} IS NOT TRUE ORDER BY relname",
        is_temporal(version)
    )
}

pub(super) const OPERATOR_CLASSES: &str = "SELECT oid, opcname FROM pg_opclass WHERE opcdefault";

/// Returns a subquery for the quoted names of a table's columns, in the order of the array `numbers`.
fn column_names(table: &str, numbers: &str) -> String {
    format!(
        "(SELECT string_agg(quote_ident(attname), ' ' ORDER BY array_position({numbers}, attnum))
              FROM pg_attribute WHERE attrelid = {table} AND attnum = ANY ({numbers}))"
    )
}

/// Returns the checks and foreign keys that aren't inherited.
pub(super) fn constraints(tables: &str, version: u32) -> String {
    let columns = column_names("conrelid", "conkey");
    let references = column_names("confrelid", "confkey");

    // Older servers lack these columns of the catalogue.
    let is_enforced = if version >= 18 { "conenforced" } else { "true" };
    let sets = if version >= 15 {
        let names = column_names("conrelid", "confdelsetcols");
        format!("CASE WHEN confdelsetcols IS NOT NULL THEN {names} END")
    } else {
        "NULL".to_owned()
    };

    format!(
        "SELECT conrelid AS owner, k.oid, conname, contype, convalidated, connoinherit, conindid,
           condeferrable, condeferred, confupdtype, confdeltype, confmatchtype, nspname, relname,
           pg_get_expr(conbin, conrelid) AS condition, {is_enforced} AS is_enforced,
           CASE contype WHEN 'f' THEN {columns} END AS columns,
           CASE contype WHEN 'f' THEN {references} END AS references, {sets} AS sets
         FROM pg_constraint k LEFT JOIN pg_class c ON c.oid = confrelid
         LEFT JOIN pg_namespace n ON n.oid = relnamespace
         WHERE conrelid IN {tables} AND contype IN ('c', 'f') AND conparentid = 0
           AND coninhcount = 0 AND NOT {} ORDER BY conname",
        is_temporal(version),
    )
}

/// Returns the objects that no struct can declare, as a table's name and a description.
pub(crate) fn left_out(tables: &str, version: u32) -> String {
    format!(
        "SELECT DISTINCT owner, what FROM (
           SELECT tgrelid, 'the trigger `' || tgname || '`' FROM pg_trigger
             WHERE NOT tgisinternal AND tgparentid = 0
           UNION ALL SELECT polrelid, 'the policy `' || polname || '`' FROM pg_policy
           UNION ALL SELECT oid, 'row-level security' FROM pg_class WHERE relrowsecurity
           UNION ALL SELECT ev_class, 'the rule `' || rulename || '`' FROM pg_rewrite
           UNION ALL SELECT conrelid, 'the temporal key `' || conname || '`' FROM pg_constraint WHERE {}
         ) AS found (owner, what) WHERE owner IN {tables} ORDER BY 1, 2",
        is_temporal(version)
    )
}
