//! Writes table definitions with sea-query's schema builders.
//!
//! This is the list of all text that we write ourselves, here and in `diff`:
//!
//! | text | reason | passed as |
//! |---|---|---|
//! | column types, charsets, collations | it lacks `datetime(6)`, `mediumint`, `set` and more, and doesn't escape enum labels | custom type |
//! | defaults and comments | it writes the byte 26 as `\z`, which MySQL reads as a letter | custom keyword, extra |
//! | `NOT NULL` of a generated column; a column's check | it puts them where the servers reject them | extra |
//! | `SRID`, `ON UPDATE`, `INVISIBLE`, `FIRST`, `AFTER` | missing | extra |
//! | backticks in the names of indexes and foreign keys | not escaped | escaped name |
//! | `SPATIAL`, index options, `NOT ENFORCED`, a parent in another database | missing | added to its text |
//! | the list in `CREATE TABLE` | it has no place for the row above | extra, from its parts |
//! | table options except engine, charset and collation; partitions | missing, or only by columns | extra |
//! | in `ALTER TABLE`: `CHANGE COLUMN`, indexes, checks, options, partitions, `ALGORITHM`, `LOCK` | missing | joined with its clauses |

use doudou_text::hex;
use sea_query::{
    ColumnDef, Expr, ForeignKeyAction, IndexBuilder as _, IndexColumn, IndexOrder, Keyword,
    MysqlQueryBuilder, TableAlterStatement, TableBuilder as _, TableForeignKey,
};

use super::search::{words_column, words_definition};
use super::{condition_column, condition_definition, identifier, string};
use crate::mysql::model::{
    Action, Check, Column, ColumnType, DefaultValue, ForeignKey, Index, IndexKey, IndexKind,
    IndexPart, Server, Table, TableOptions,
};

/// Writes a column definition for `CREATE TABLE` or `ALTER TABLE`. `check` is a column-level check
/// constraint of MariaDB.
#[must_use]
pub fn column(column: &Column, check: Option<&Check>, server: &Server) -> String {
    written(|sql| MysqlQueryBuilder.prepare_column_def(&column_def(column, check, "", server), sql))
}

/// Builds a column. `position` is empty, or ` FIRST` or ` AFTER …`.
pub fn column_def(
    column: &Column,
    check: Option<&Check>,
    position: &str,
    server: &Server,
) -> ColumnDef {
    let mut definition = ColumnDef::new(column.name.clone());
    definition.custom(type_with_charset(column));
    // The clauses that sea-query can't write, each after a space. The module's header lists them.
    let mut extra = String::new();

    // A nullable `timestamp` needs an explicit `NULL`.
    let states_null = !column.nullable || matches!(column.ty, ColumnType::Timestamp(_));
    if let Some(generated) = &column.generated {
        definition.generated(Expr::cust(generated.expression.clone()), generated.stored);
        // MariaDB rejects the clause on generated columns.
        if states_null && !server.is_mariadb() {
            push(&mut extra, &[if column.nullable { "NULL" } else { "NOT NULL" }]);
        }
    } else if !column.nullable {
        definition.not_null();
    } else if states_null {
        definition.null();
    }

    if let Some(default) = &column.default {
        let sql = default_sql(default, &column.ty, server);
        definition.default(Expr::Keyword(Keyword::Custom(sql.into())));
    }
    if column.auto_increment {
        definition.auto_increment();
    }
    if let Some(srid) = column.srid {
        push(&mut extra, &["SRID", &srid.to_string()]);
    }
    if let Some(digits) = column.on_update {
        push(&mut extra, &["ON UPDATE", &current_timestamp(digits)]);
    }
    if column.invisible {
        push(&mut extra, &["INVISIBLE"]);
    }
    if !column.comment.is_empty() {
        push(&mut extra, &["COMMENT", &string(&column.comment)]);
    }
    if let Some(check) = check {
        push(&mut extra, &[&check_clause(None, check)]);
    }
    extra.push_str(position);

    if let Some(clauses) = extra.strip_prefix(' ') {
        definition.extra(clauses);
    }
    definition
}

/// Returns a column's type, followed by its charset and collation if it has them.
fn type_with_charset(column: &Column) -> String {
    let mut sql = column.ty.to_string();
    if let Some(charset) = &column.charset {
        push(&mut sql, &["CHARACTER SET", charset]);
    }
    if let Some(collation) = &column.collation {
        push(&mut sql, &["COLLATE", collation]);
    }
    sql
}

/// Returns the text that `write` appends to an empty string.
fn written(write: impl FnOnce(&mut String)) -> String {
    let mut sql = String::new();
    write(&mut sql);
    sql
}

/// Writes the clause that `build` adds to an `ALTER TABLE`.
pub fn clause(build: impl FnOnce(&mut TableAlterStatement) -> &mut TableAlterStatement) -> String {
    build(&mut sea_query::Table::alter())
        .to_string(MysqlQueryBuilder)
        .split_off("ALTER TABLE ".len())
}

/// Returns the name of an index or a foreign key in the form that sea-query needs.
pub fn key_name(name: &str) -> String {
    name.replace('`', "``")
}

/// Appends each word after a space.
fn push(sql: &mut String, words: &[&str]) {
    for word in words {
        sql.push(' ');
        sql.push_str(word);
    }
}

/// Returns the SQL that follows `DEFAULT`.
pub fn default_sql(default: &DefaultValue, ty: &ColumnType, server: &Server) -> String {
    let sql = match default {
        DefaultValue::Literal(text) if is_numeric(ty) && is_number(text) => text.clone(),
        DefaultValue::Literal(text) => string(text),
        DefaultValue::Bits(bits) => format!("b'{bits:b}'"),
        DefaultValue::Bytes(bytes) => format!("x'{}'", hex::encode(bytes)),
        DefaultValue::CurrentTimestamp(digits) => current_timestamp(*digits),
        DefaultValue::Expression(expression) => return format!("({expression})"),
    };

    let mysql_needs_parentheses = match default {
        DefaultValue::CurrentTimestamp(digits) => !has_clock(ty, *digits),
        _ => takes_expressions_only(ty),
    };
    if mysql_needs_parentheses && !server.is_mariadb() { format!("({sql})") } else { sql }
}

/// Whether MySQL accepts `CURRENT_TIMESTAMP(digits)` without parentheses as the default of this
/// type.
fn has_clock(ty: &ColumnType, digits: u8) -> bool {
    matches!(ty, ColumnType::DateTime(own) | ColumnType::Timestamp(own) if *own == digits)
}

/// Whether MySQL requires parentheses around every default of this type.
fn takes_expressions_only(ty: &ColumnType) -> bool {
    use ColumnType::{Blob, Geometry, Json, Text};
    matches!(ty, Text(_) | Blob(_) | Json | Geometry(_))
        || matches!(ty, ColumnType::Other(name) if name.starts_with("vector"))
}

fn is_numeric(ty: &ColumnType) -> bool {
    use ColumnType::{Bit, Decimal, Float, Integer, Year};
    matches!(ty, Integer { .. } | Decimal { .. } | Float { .. } | Bit(_) | Year)
}

fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.starts_with(|c: char| c.is_ascii_digit() || c == '.') && digits.parse::<f64>().is_ok()
}

fn current_timestamp(digits: u8) -> String {
    match digits {
        0 => "CURRENT_TIMESTAMP".to_owned(),
        _ => format!("CURRENT_TIMESTAMP({digits})"),
    }
}

/// Writes an index definition for `CREATE TABLE` or `ADD`.
#[must_use]
pub fn index(index: &Index, server: &Server) -> String {
    let mut key = sea_query::Index::create();
    match index.kind {
        IndexKind::Primary => key.primary(),
        IndexKind::Unique => key.name(key_name(&index.name)).unique(),
        IndexKind::Fulltext => key.name(key_name(&index.name)).full_text(),
        IndexKind::Plain | IndexKind::Spatial => key.name(key_name(&index.name)),
    };

    // On MariaDB, invisible columns stand in for a condition and for the `ngram` parser.
    let mut parts: Vec<_> = index.parts.iter().map(index_part).collect();
    if let Some(column) = condition_column(index, server)
        && let Some(last) = parts.last_mut()
    {
        // The last part is the condition's expression (see `Index::condition`).
        *last = column.into();
    }
    let words = words_column(index, server);
    if let Some(column) = &words {
        parts = vec![column.clone().into()];
    }
    for part in parts {
        key.col(part);
    }

    let mut sql = String::from(if index.kind == IndexKind::Spatial { "SPATIAL " } else { "" });
    MysqlQueryBuilder.prepare_table_index_expression(&key, &mut sql);
    if let Some(size) = index.key_block_size {
        push(&mut sql, &[&format!("KEY_BLOCK_SIZE={size}")]);
    }
    if let Some(method) = &index.method {
        push(&mut sql, &["USING", method]);
    }
    if let Some(parser) = &index.parser
        && words.is_none()
    {
        push(&mut sql, &["WITH PARSER", &identifier(parser)]);
    }
    if !index.comment.is_empty() {
        push(&mut sql, &["COMMENT", &string(&index.comment)]);
    }
    if index.invisible {
        push(&mut sql, &[if server.is_mariadb() { "IGNORED" } else { "INVISIBLE" }]);
    }
    sql
}

fn index_part(part: &IndexPart) -> IndexColumn {
    match (part.key.clone(), part.prefix, part.descending) {
        (IndexKey::Column(name), None, false) => name.into(),
        (IndexKey::Column(name), None, true) => (name, IndexOrder::Desc).into(),
        (IndexKey::Column(name), Some(prefix), false) => (name, prefix).into(),
        (IndexKey::Column(name), Some(prefix), true) => (name, prefix, IndexOrder::Desc).into(),
        (IndexKey::Expression(sql), _, false) => Expr::cust(sql).into(),
        (IndexKey::Expression(sql), _, true) => (Expr::cust(sql), IndexOrder::Desc).into(),
    }
}

/// Writes a foreign key definition for `CREATE TABLE` or `ADD`.
#[must_use]
pub fn foreign_key(key: &ForeignKey) -> String {
    let mut built = TableForeignKey::new();
    built.name(key_name(&key.name)).to_tbl(key.table.clone());
    for column in &key.columns {
        built.from_col(column.clone());
    }
    for column in &key.references {
        built.to_col(column.clone());
    }
    if let Some(on_delete) = key.on_delete {
        built.on_delete(action(on_delete));
    }
    if let Some(on_update) = key.on_update {
        built.on_update(action(on_update));
    }
    let mut sql = clause(|alter| alter.add_foreign_key(&built)).split_off("ADD ".len());

    // sea-query doesn't write the parent's database, so insert it before the parent's name.
    if let Some(database) = &key.database
        && let Some(at) = sql.rfind(&format!(" {} (`", identifier(&key.table)))
    {
        sql.insert_str(at + 1, &(identifier(database) + "."));
    }
    sql
}

fn action(action: Action) -> ForeignKeyAction {
    match action {
        Action::Restrict => ForeignKeyAction::Restrict,
        Action::NoAction => ForeignKeyAction::NoAction,
        Action::Cascade => ForeignKeyAction::Cascade,
        Action::SetNull => ForeignKeyAction::SetNull,
        Action::SetDefault => ForeignKeyAction::SetDefault,
    }
}

/// Writes a table-level check constraint for `CREATE TABLE` or `ADD`.
#[must_use]
pub fn check(check: &Check, server: &Server) -> String {
    let enforced = if check.enforced || server.is_mariadb() { "" } else { " NOT ENFORCED" };
    check_clause(check.name.clone(), check) + enforced
}

fn check_clause(name: Option<String>, check: &Check) -> String {
    let condition = Expr::cust(check.expression.clone());
    let built = match name {
        Some(name) => sea_query::Check::named(name, condition),
        None => sea_query::Check::unnamed(condition),
    };
    written(|sql| MysqlQueryBuilder.prepare_check_constraint(&built, sql))
}

/// Writes the declared table options. The result is empty if there are none.
#[must_use]
pub fn options(options: &TableOptions) -> String {
    let mut create = sea_query::Table::create();
    if let Some(engine) = &options.engine {
        create.engine(engine);
    }
    if let Some(charset) = &options.charset {
        create.character_set(charset);
    }
    if let Some(collation) = &options.collation {
        create.collate(collation);
    }
    let mut sql = written(|sql| MysqlQueryBuilder.prepare_table_opt(&create, sql));

    if let Some(format) = &options.row_format {
        push(&mut sql, &[&option("ROW_FORMAT", format)]);
    }
    for (name, value) in &options.more {
        push(&mut sql, &[&option(name, value)]);
    }
    if !options.comment.is_empty() {
        push(&mut sql, &[&option("COMMENT", &string(&options.comment))]);
    }
    sql.trim_start().to_owned()
}

/// Writes the `CREATE TABLE` statement, without a semicolon. Foreign keys are included only if
/// `foreign_keys` is true.
#[must_use]
pub fn create_table(table: &Table, foreign_keys: bool, server: &Server) -> String {
    // MariaDB keeps a column-level check with its column. On MySQL, all checks belong to the table.
    let (column_checks, table_checks): (Vec<&Check>, Vec<&Check>) =
        table.checks.iter().partition(|check| server.is_mariadb() && check.column.is_some());

    let mut lines = Vec::new();
    for column in &table.columns {
        let check = column_checks.iter().find(|check| check.column.as_ref() == Some(&column.name));
        lines.push(column_in_table(table, column, check.copied(), server));
    }
    for index in &table.indexes {
        let invisible_column =
            condition_definition(index, server).or_else(|| words_definition(index, server));
        lines.extend(invisible_column);
    }
    lines.extend(table.primary_key.iter().chain(&table.indexes).map(|key| index(key, server)));
    if foreign_keys {
        lines.extend(table.foreign_keys.iter().map(foreign_key));
    }
    lines.extend(table_checks.into_iter().map(|constraint| check(constraint, server)));

    let mut sql = format!("(\n  {}\n)", lines.join(",\n  "));
    let options = options(&table.options);
    if !options.is_empty() {
        push(&mut sql, &[&options]);
    }
    if let Some(partitioning) = &table.partitioning
        && table.is_partitioned()
    {
        sql.push('\n');
        sql.push_str(partitioning);
    }
    sea_query::Table::create().table(table.name.clone()).extra(sql).to_string(MysqlQueryBuilder)
}

/// Writes a column of `CREATE TABLE`, without a collation that it inherits from the table.
fn column_in_table(
    table: &Table,
    declared: &Column,
    check: Option<&Check>,
    server: &Server,
) -> String {
    let states_only_collation = declared.charset.is_none() && declared.collation.is_some();
    if states_only_collation && declared.collation == table.options.collation {
        // Repeating the table's collation would make it explicit on the column.
        return column(&Column { collation: None, ..declared.clone() }, check, server);
    }
    column(declared, check, server)
}

/// Returns one table option. `STORAGE` is the only one that takes no `=`.
pub fn option(name: &str, value: &str) -> String {
    let separator = if name == "STORAGE" { ' ' } else { '=' };
    format!("{name}{separator}{value}")
}
