//! Describes tables with field types that read their rows.

// Each database returns a struct's own spelling wherever that means the same as the table, because
// only the database knows what does. The code that edits structs then compares plain values.

use std::collections::{BTreeSet, HashMap};

use crate::Connection;
use crate::connection::Mapping;
use crate::declared::{Column, DefaultValue, Described, Table, TableName, Type};
use crate::dialect::{Dialect, Misfit, Remedy};
use crate::matching::{Columns, Name, Tables};
use crate::naming::{Case, Naming, TableKey};
use crate::plan::Error;
use crate::release::{choose_former_names, is_local_instant, records};

/// A column with more unknown values than this gets a `String` in place of new variants.
const MOST_VARIANTS: usize = 16;

/// Tables from which structs are written.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Reversed {
    /// The tables.
    pub described: Described,
    /// The required columns that only an `Option` can read, each with its table.
    pub optional: BTreeSet<(TableName, String)>,
    /// The reasons for unusual types, and the values that a field may fail to read.
    pub warnings: Vec<String>,
}

/// Like [`Connection::describe`], but with types that fit the rows. `stored` is the description of
/// the same tables without structs. A table is scanned once if it can hold values that a field lacks.
///
/// # Errors
/// The definitions can't be read. Rows that can't be read cause a warning.
pub async fn describe(
    connection: &mut Connection,
    declared: &[Table],
    prefix: &str,
    stored: &Described,
) -> Result<Reversed, Error> {
    let naming = connection.naming();
    let mut declared = declared.to_vec();
    choose_former_names(&naming, &mut declared, &stored.tables);
    let mut described = if declared.is_empty() {
        stored.clone()
    } else {
        connection.describe_like(&declared, prefix).await?
    };
    let mut scan = Scan { connection, uses: HashMap::new(), result: Reversed::default() };
    for column in described.tables.iter().flat_map(|table| &table.columns) {
        if let Type::Enum { name, .. } = &column.ty {
            *scan.uses.entry(name.clone()).or_default() += 1;
        }
    }
    let structs = naming.index(&declared);
    if !prefix.is_empty() {
        omit_sequence_names(&naming, &mut described.tables, &structs);
    }
    let sources = Tables::pair_declared(&naming, &described.tables, &stored.tables).sources;
    for (table, source) in described.tables.iter_mut().zip(sources) {
        let Some(stored) = source.map(|at| &stored.tables[at]) else { continue };
        let declared = structs.get(&naming.of(table)).copied();
        if let Err(error) = scan.fit(table, stored, declared).await {
            let name = stored.full_name();
            scan.result
                .warnings
                .push(format!("`{name}`: the fields may not fit the rows: {error}"));
        }
        declared.into_iter().for_each(|declared| keep_renamed_variants(table, declared));
    }
    Ok(Reversed { described, ..scan.result })
}

/// Keeps the instants of `declared`, the struct of an external table, that fit its local times.
pub fn keep_instants(connection: &Connection, table: &mut Table, declared: &Table) {
    for field in &declared.columns {
        if is_local_instant(connection, field, table)
            && let Some(column) = table.columns.iter_mut().find(|column| column.name == field.name)
        {
            column.ty = field.ty.clone();
            column.sql_type = field.sql_type.clone();
        }
    }
}

/// Describes the enums of a table as they are after the pending renames of their variants.
fn keep_renamed_variants(table: &mut Table, declared: &Table) {
    for column in &mut table.columns {
        let ty = match &mut column.ty {
            Type::List(element) => element,
            ty => ty,
        };
        if let (Some(field), Type::Enum { labels, .. }) = (declared.column(&column.name), ty)
            && !field.pending_labels(labels).is_empty()
        {
            *labels = field.relabel(labels);
            column.sql_type = None;
            column.default.clone_from(&field.default);
        }
    }
}

/// Describes the views with the prefix, except those through which a migration renames a table.
///
/// # Errors
/// A query fails.
pub async fn views(
    connection: &mut Connection,
    prefix: &str,
    mapping: Mapping,
) -> Result<Described, Error> {
    let versions = records::list(connection).await?;
    let naming = connection.naming();
    let mut described = connection.views(prefix, mapping).await?;
    described
        .tables
        .retain(|view| !versions.iter().any(|version| version.tables.has(&naming.of(view))));
    for view in &mut described.tables {
        let Table { name, namespace, comment, columns, .. } = std::mem::take(view);
        *view = Table { name, namespace, comment, columns, is_view: true, ..Table::default() };
    }
    Ok(described)
}

/// A value of a column, and its frequency in a [`sample`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Sampled {
    /// The value as text; `None` is NULL.
    pub value: Option<String>,
    /// The number of rows with this value.
    pub rows: u64,
    /// Whether each of these rows has the same value in the compared column.
    pub is_copy: bool,
}

/// Counts the values of a column in up to 100,000 rows, and compares them with another column.
///
/// # Errors
/// The query fails.
pub async fn sample(
    connection: &mut Connection,
    table: &Table,
    column: &Column,
    compared: Option<&Column>,
) -> Result<Vec<Sampled>, Error> {
    let dialect = connection.dialect();
    let name = dialect.identifier(&column.name);
    let value = match column.ty {
        Type::Bool => format!("CASE WHEN {name} THEN 1 WHEN NOT {name} THEN 0 END"),
        // The sum turns bits into a number.
        Type::Int { .. } => format!("{name} + 0"),
        _ => name,
    };
    let is_copy = match compared {
        Some(other) => format!("{value} = {}", dialect.identifier(&other.name)),
        None => "0 = 1".to_owned(),
    };
    let [text, rows, copies] =
        ["v", "count(*)", "count(c)"].map(|sql| format!("trim(CAST({sql} AS char(40)))"));
    let query = format!(
        "SELECT {text}, {rows}, {copies} FROM (SELECT {value} AS v, CASE WHEN {is_copy} THEN 1 END \
         AS c FROM {} LIMIT 100000) s GROUP BY 1",
        dialect.table(&table.full_name())
    );
    let sampled = |row: Vec<Option<String>>| {
        let [value, rows, copies] = <[_; 3]>::try_from(row).ok()?;
        Some(Sampled { value, is_copy: rows == copies, rows: rows?.parse().ok()? })
    };
    Ok(connection.query("reading rows", &query).await?.into_iter().filter_map(sampled).collect())
}

/// Leaves out the names of sequences, because each installation needs its own. A name stays if a
/// struct states it or a default draws from it.
fn omit_sequence_names(naming: &Naming, tables: &mut [Table], structs: &HashMap<TableKey, &Table>) {
    let expressions = tables.iter_mut().flat_map(Table::expressions_mut);
    let draws: String =
        expressions.filter(|sql| sql.contains("nextval")).map(|sql| &**sql).collect();
    for table in tables {
        let declared = structs.get(&naming.of(table));
        for column in &mut table.columns {
            if let Some(sql) = &column.sequence
                && let Some((options, name)) = sql.split_once("SEQUENCE NAME ")
                && !draws.contains(name.trim_matches('"'))
                && declared.and_then(|own| own.column(&column.name)?.sequence.as_ref()) != Some(sql)
            {
                column.sequence = (!options.is_empty()).then(|| options.trim_end().to_owned());
            }
        }
    }
}

struct Scan<'a> {
    connection: &'a mut Connection,
    /// The number of columns that use each enum.
    uses: HashMap<TableName, usize>,
    result: Reversed,
}

impl Scan<'_> {
    async fn fit(
        &mut self,
        table: &mut Table,
        stored: &Table,
        declared: Option<&Table>,
    ) -> Result<(), Error> {
        let owner = table.full_name();
        let mut retyped = BTreeSet::new();
        for (at, column, Misfit { condition, values, remedy }) in self.find(table, stored).await? {
            let field = &mut table.columns[at];
            let written = declared.and_then(|declared| declared.column(&field.name));
            let consequence = match remedy {
                _ if retyped.contains(&at) => continue,
                Remedy::Optional => {
                    self.result.optional.insert((owner.clone(), field.name.clone()));
                    if written.is_some() {
                        continue;
                    }
                    "its field is an `Option`, which reads them as `None`"
                }
                Remedy::None => "no type can read them, so correct these rows",
                Remedy::TypeIfNew(..) if written.is_some_and(|written| written.ty == field.ty) => {
                    "its field keeps its type, so check that it holds them"
                }
                Remedy::Type(ty, sql_type) | Remedy::TypeIfNew(ty, sql_type) => {
                    retype(field, ty, sql_type);
                    retyped.insert(at);
                    "its field gets a type that holds them"
                }
                Remedy::Variants(value, sql_type) => {
                    let table = self.connection.dialect().table(&stored.full_name());
                    let query = format!("SELECT DISTINCT {value} FROM {table} WHERE {condition}");
                    field.sql_type = field.sql_type.take().or(sql_type);
                    self.add_variants(field, &query).await?
                }
            };
            let place = format!("`{}`: column `{column}`", stored.full_name());
            self.result.warnings.push(format!("{place} has {values}: {consequence}"));
        }
        Ok(())
    }

    /// Returns the misfits that occur, each with its field's position and its column's name.
    async fn find(
        &mut self,
        table: &Table,
        stored: &Table,
    ) -> Result<Vec<(usize, String, Misfit)>, Error> {
        let dialect = self.connection.dialect();
        let fields = &table.columns;
        let names: Vec<_> = fields
            .iter()
            .map(|field| Name::new(&field.name, field.renamed_from.as_ref()))
            .collect();
        let existing: Vec<_> = stored.columns.iter().map(|column| &*column.name).collect();
        let differs = |new: usize, old: usize| fields[new].ty != stored.columns[old].ty;
        let sources =
            Columns::pair_despite_conflict(&names, &existing, case_of(&existing), differs).sources;
        let mut possible = Vec::new();
        for (at, source) in sources.into_iter().enumerate() {
            let Some(column) = source.map(|old| &stored.columns[old]) else { continue };
            let misfits = dialect.misfits(&fields[at], column).into_iter();
            let misfits = misfits.chain(narrower(dialect, &fields[at], column));
            possible.extend(misfits.map(|misfit| (at, column.name.clone(), misfit)));
        }
        if possible.is_empty() {
            return Ok(possible);
        }
        let tests = possible
            .iter()
            .map(|(.., misfit)| format!("max(CASE WHEN {} THEN 1 END)", misfit.condition));
        // The join gives an empty table one row, for the conditions on defaults.
        let query = format!(
            "SELECT {} FROM (SELECT 1 AS doudou_row) AS doudou_one LEFT JOIN {} ON 1 = 1",
            tests.collect::<Vec<_>>().join(", "),
            dialect.table(&stored.full_name()),
        );
        let found = self.connection.query("reading the rows", &query).await?.concat();
        Ok(possible
            .into_iter()
            .zip(found)
            .filter_map(|(misfit, found)| found.map(|_| misfit))
            .collect())
    }

    /// Adds the results of a query to a field's enum. Returns the outcome in words.
    async fn add_variants(
        &mut self,
        field: &mut Column,
        query: &str,
    ) -> Result<&'static str, Error> {
        let query = format!("{query} ORDER BY 1 LIMIT {}", MOST_VARIANTS + 1);
        let values = self.connection.query("reading the rows", &query).await?.concat();
        // New variants would change the types of the enum's other columns.
        if let Type::Enum { name, labels } = &mut field.ty
            && (name.name.is_empty() || self.uses[name] == 1)
            && values.len() <= MOST_VARIANTS
        {
            labels.extend(values.into_iter().flatten());
            return Ok("its enum gets more variants");
        }
        field.ty = Type::Text;
        Ok("its field becomes a `String`")
    }
}

fn retype(field: &mut Column, ty: Type, sql_type: Option<String>) {
    field.ty = ty;
    field.sql_type = field.sql_type.take().or(sql_type);
    if let Some(DefaultValue::Bool(flag)) = field.default {
        field.default = Some(DefaultValue::Number(u8::from(flag).to_string()));
    }
}

/// Returns the values that a field lacks on every database, if its type is narrower than its column.
fn narrower(dialect: &dyn Dialect, field: &Column, stored: &Column) -> Option<Misfit> {
    let name = dialect.identifier(&stored.name);
    let (condition, values) = match (&field.ty, &stored.ty) {
        (Type::Enum { labels, .. }, Type::Text) => {
            let value = dialect.exact_text(&name);
            let labels: Vec<_> = labels.iter().map(|label| dialect.string(label)).collect();
            let condition = format!("{value} NOT IN ({})", labels.join(", "));
            let remedy = Remedy::Variants(value, stored.sql_type.clone());
            return Some(Misfit::new(condition, "texts without a variant", remedy));
        }
        (Type::Int { bits, unsigned }, Type::Int { .. }) if field.ty != stored.ty => {
            let least = if *unsigned { 0 } else { -(1_i128 << (bits - 1)) };
            let greatest = least + (1 << bits) - 1;
            (
                format!("{name} NOT BETWEEN {least} AND {greatest}"),
                "numbers beyond its field's range",
            )
        }
        (Type::Uuid, Type::Text | Type::Bytes) => {
            (format!("length({name}) NOT IN (16, 32, 36, 38, 45)"), "values that are no UUIDs")
        }
        (Type::Char, Type::Text) => (format!("{name} LIKE '__%'"), "several characters"),
        _ => return None,
    };
    Some(Misfit::new(condition, values, Remedy::type_of(stored)))
}

/// Described columns all exist, so their case matters only if two of them differ in nothing else.
fn case_of(names: &[&str]) -> Case {
    let keys: BTreeSet<_> = names.iter().map(|name| Case::Insensitive.key(name)).collect();
    if keys.len() == names.len() { Case::Insensitive } else { Case::Sensitive }
}
