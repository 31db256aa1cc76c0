//! Every item that `#[dd(…)]` may hold, in one table. doudou-ddl reads the attribute. The table is
//! here because `derive(Table)` explains its items in an editor.

use std::fmt;

use super::attribute_table::{Spec, list, spec};

/// The kind of item that carries an attribute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// A struct.
    Struct,
    /// A field.
    Field,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Struct => "a struct",
            Self::Field => "a field",
        })
    }
}

/// One item of `#[dd(…)]`.
pub type AttributeSpec = Spec<Target>;

const STRUCT: &[Target] = &[Target::Struct];
const FIELD: &[Target] = &[Target::Field];
const BOTH: &[Target] = &[Target::Struct, Target::Field];

/// Lists the given options and those that every index has.
macro_rules! index {
    ($($own:literal),*) => {
        &[$($own,)* "name", "columns", "order", "asc", "desc", "prefix", "method", "comment", "invisible",
          "key_block_size", "parser", "where", "include", "collation", "ops", "nulls_first", "nulls_last",
          "options", "nulls_not_distinct", "constraint", "deferrable", "deferred", "across_tenants"]
    };
}
const INDEX: &[&str] = index!();

/// Lists the given options and those that every foreign key has.
macro_rules! reference {
    ($($own:literal),*) => {
        &[$($own,)* "on_delete", "on_update", "database", "schema", "deferrable", "deferred", "on_delete_sets",
          "match_full", "not_valid", "not_enforced", "across_tenants"]
    };
}

/// The items of `#[dd(…)]`.
pub const ATTRIBUTES: &[AttributeSpec] = &[
    spec(
        "name",
        BOTH,
        "name = \"people\"",
        "The name of the table (the prefix is put before it, unless it is written `\"=people\"`) or of the column.",
    ),
    spec(
        "rename_from",
        BOTH,
        "rename_from = \"persons\", rename_from = [\"persons\", \"folks\"]",
        "The previous name of the table or column, which is renamed with its data. A list has the latest name first.",
    ),
    spec("comment", BOTH, "comment = \"…\"", "The SQL comment. Default: the doc comment."),
    spec("charset", BOTH, "charset = \"latin1\"", "The charset of the table or the column."),
    spec(
        "collation",
        BOTH,
        "collation = \"utf8mb4_bin\"",
        "The collation of the table or the column.",
    ),
    spec(
        "skip",
        BOTH,
        "skip",
        "On a struct: no table of its own, its fields are only embedded. On a field: no column.",
    ),
    spec("view", STRUCT, "view", "A view or another program's table, which is only read."),
    spec(
        "shared",
        STRUCT,
        "shared",
        "All tenants see all rows, although the table has a tenant's column or refers to a tenant's rows.",
    ),
    spec(
        "schema",
        STRUCT,
        "schema = \"auth\"",
        "PostgreSQL: the schema of the table. Default: the connection's own.",
    ),
    spec(
        "unlogged",
        STRUCT,
        "unlogged",
        "PostgreSQL: writes are faster, but a crash empties the table.",
    ),
    spec("engine", STRUCT, "engine = \"MyISAM\"", "The storage engine."),
    spec("row_format", STRUCT, "row_format = \"COMPRESSED\"", "The format of the rows."),
    spec(
        "options",
        STRUCT,
        "options = \"KEY_BLOCK_SIZE=8\"",
        "Any further options or storage parameters of the table, as SQL.",
    ),
    spec(
        "partition_by",
        STRUCT,
        "partition_by = \"HASH (id) PARTITIONS 4\"",
        "The partitioning, as SQL; `\"\"` removes it. If omitted, existing partitions are kept.",
    ),
    spec(
        "partition_of",
        STRUCT,
        "partition_of(Parent, values = \"FROM (1) TO (10)\")",
        "PostgreSQL: the table is a partition. The struct needs no fields.",
    ),
    spec(
        "inherits",
        STRUCT,
        "inherits(Parent)",
        "PostgreSQL: the tables that this one inherits from.",
    ),
    list(
        "exclude",
        STRUCT,
        "exclude(name = \"x\", sql = \"USING gist (room WITH =, days WITH &&)\")",
        "PostgreSQL: an exclusion constraint.",
        &["name", "sql"],
    ),
    list(
        "foreign_key",
        STRUCT,
        "foreign_key(columns(a, b), references(Other(x, y)), on_delete = \"cascade\")",
        "A foreign key over several columns. A struct names its table, `\"text\"` a table without its prefix.",
        reference!("name", "columns", "references"),
    ),
    list(
        "pk",
        BOTH,
        "pk, pk(order = 2); on a struct pk(a, b)",
        "The primary key, or a part of it.",
        INDEX,
    ),
    list(
        "index",
        BOTH,
        "index, index(name = \"x\", order = 2, desc, prefix = 10), index = \"x,2,desc\"; on a struct index(name = \"x\", columns(a, b(10), c desc, expr = \"lower(d)\"))",
        "An index; fields that name the same one are its parts.",
        INDEX,
    ),
    list("unique", BOTH, "unique, with everything that `index` takes", "A unique index.", INDEX),
    list(
        "fulltext",
        BOTH,
        "fulltext, fulltext(parser = \"ngram\"), fulltext(language = \"english\")",
        "A full-text index. `ngram` also finds Chinese and Japanese. `language` is for PostgreSQL, and other parsers are for MySQL.",
        index!("language"),
    ),
    list("spatial", BOTH, "spatial", "A spatial index.", INDEX),
    list(
        "check",
        BOTH,
        "check = \"a > 0\"; on a struct check(name = \"x\", expr = \"a < b\", not_enforced)",
        "A condition that every row meets.",
        &["name", "expr", "not_enforced", "not_valid", "no_inherit"],
    ),
    spec(
        "auto",
        FIELD,
        "auto, auto = \"always\", auto = \"serial\"",
        "The database numbers the rows. On PostgreSQL the column is an identity, one that inserts can't set, or a serial.",
    ),
    spec(
        "sequence",
        FIELD,
        "sequence = \"INCREMENT BY 2\"",
        "PostgreSQL: the options of an `auto` column's sequence, as SQL.",
    ),
    spec(
        "deleted",
        FIELD,
        "deleted, deleted = 1, deleted = \"seconds\", deleted = \"id\"",
        "Marks soft-deleted rows for the ORM: a `bool`, a nullable time, or a column that is 0 until a delete writes the stated value. A table may have both a flag and a time.",
    ),
    spec(
        "live",
        FIELD,
        "live = 1, live = null",
        "Beside `deleted = …`: the value of the rows that are not deleted, instead of 0.",
    ),
    spec(
        "set_on_delete",
        FIELD,
        "set_on_delete, set_on_delete = \"seconds\"",
        "A soft delete also writes the current time into this column, such as `updated_at`.",
    ),
    spec(
        "local_time",
        FIELD,
        "local_time",
        "Beside `deleted`: a soft delete writes local time instead of UTC into columns without a time zone.",
    ),
    spec(
        "tenant",
        FIELD,
        "tenant",
        "The column names the tenant that owns the row: an integer, a `Uuid` or a `String`.",
    ),
    spec("null", FIELD, "null", "The column is nullable although the field is not an `Option`."),
    spec(
        "not_null",
        FIELD,
        "not_null",
        "The column is `NOT NULL` although the field is an `Option`.",
    ),
    spec("unsigned", FIELD, "unsigned", "The column is `UNSIGNED`. Implied by `u8` to `u64`."),
    spec("zerofill", FIELD, "zerofill", "The number is `ZEROFILL`."),
    spec(
        "type",
        FIELD,
        "type = \"varchar(64)\"",
        "The SQL type of the column. Default: derived from the field type.",
    ),
    spec(
        "default",
        FIELD,
        "default = \"'jack'\", default = 0, default = true",
        "The default. A text is SQL: `\"'jack'\"` is a value, `\"uuid()\"` an expression.",
    ),
    spec(
        "fill",
        FIELD,
        "fill = \"lower(email)\"",
        "SQL for the value of existing rows when the column is added or becomes required, and of the rows that older versions write meanwhile.",
    ),
    spec(
        "down",
        FIELD,
        "down(price = \"cents / 100.0\")",
        "SQL for a removed column that the `fill` reads, so that older versions still find its values.",
    ),
    spec(
        "on_update",
        FIELD,
        "on_update = \"CURRENT_TIMESTAMP\"",
        "The time is set whenever the row changes.",
    ),
    spec(
        "extra",
        FIELD,
        "extra = \"ON UPDATE CURRENT_TIMESTAMP COMMENT 'x'\"",
        "Further column clauses, as SQL.",
    ),
    spec("invisible", FIELD, "invisible", "`SELECT *` leaves the column out."),
    spec("generated", FIELD, "generated = \"a + b\"", "The column is computed by this expression."),
    spec("stored", FIELD, "stored", "The generated value is stored with the row."),
    spec("srid", FIELD, "srid = 4326", "The spatial reference system of a geometry."),
    list(
        "references",
        FIELD,
        "references(Dept.id, name = \"x\", on_delete = \"cascade\")",
        "A foreign key. `Dept` is the table of that struct, `\"dept\".\"id\"` a table without its prefix.",
        reference!("name"),
    ),
    list(
        "fk",
        FIELD,
        "fk(table = \"dept\", column = \"id\", constraint = \"x\", on_delete = \"cascade\")",
        "A foreign key, as go-doudou writes it; `column` defaults to `id`.",
        reference!("table", "column", "constraint"),
    ),
    spec(
        "embed",
        FIELD,
        "embed",
        "Inserts the fields of another struct, as with `#[sqlx(flatten)]`.",
    ),
];
