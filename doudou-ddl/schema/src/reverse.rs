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

    let enum_uses = count_enum_uses(&described.tables);
    let structs = naming.index(&declared);
    if !prefix.is_empty() {
        omit_sequence_names(&naming, &mut described.tables, &structs);
    }

    let mut scan = Scan { connection, enum_uses, result: Reversed::default() };
    let sources = Tables::pair_declared(&naming, &described.tables, &stored.tables).sources;
    for (table, source) in described.tables.iter_mut().zip(sources) {
        let Some(source) = source else { continue };
        let stored = &stored.tables[source];
        let declared = structs.get(&naming.of(table)).copied();

        if let Err(error) = scan.fit(table, stored, declared).await {
            let name = stored.full_name();
            let warning = format!("`{name}`: the fields may not fit the rows: {error}");
            scan.result.warnings.push(warning);
        }
        if let Some(declared) = declared {
            keep_renamed_variants(table, declared);
        }
    }
    Ok(Reversed { described, ..scan.result })
}

/// Counts the columns that use each enum.
fn count_enum_uses(tables: &[Table]) -> HashMap<TableName, usize> {
    let mut uses: HashMap<TableName, usize> = HashMap::new();
    for column in tables.iter().flat_map(|table| &table.columns) {
        if let Type::Enum { name, .. } = &column.ty {
            *uses.entry(name.clone()).or_default() += 1;
        }
    }
    uses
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

    // A view with the name of a recorded version's table stands in for that table during a rename.
    described
        .tables
        .retain(|view| !versions.iter().any(|version| version.tables.has(&naming.of(view))));

    // Keep only the properties that apply to a view.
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

impl Sampled {
    /// Reads a row with the value, the number of its rows, and the number of copies among them.
    fn from_row(row: Vec<Option<String>>) -> Option<Self> {
        let [value, rows, copies] = <[_; 3]>::try_from(row).ok()?;
        let is_copy = rows == copies;
        Some(Self { value, is_copy, rows: rows?.parse().ok()? })
    }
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

    // In the inner query, `v` is the value, and `c` is NULL unless the row is a copy.
    let [text, rows, copies] =
        ["v", "count(*)", "count(c)"].map(|sql| format!("trim(CAST({sql} AS char(40)))"));
    let query = format!(
        "SELECT {text}, {rows}, {copies} FROM (SELECT {value} AS v, CASE WHEN {is_copy} THEN 1 END \
         AS c FROM {} LIMIT 100000) s GROUP BY 1",
        dialect.table(&table.full_name())
    );
    let groups = connection.query("reading rows", &query).await?;
    Ok(groups.into_iter().filter_map(Sampled::from_row).collect())
}

/// Leaves out the names of sequences, because each installation needs its own. A name stays if a
/// struct states it or a default draws from it.
fn omit_sequence_names(naming: &Naming, tables: &mut [Table], structs: &HashMap<TableKey, &Table>) {
    // All expressions that draw from a sequence, in one text that is searched for names.
    let expressions = tables.iter_mut().flat_map(Table::expressions_mut);
    let draws: String =
        expressions.filter(|sql| sql.contains("nextval")).map(|sql| &**sql).collect();

    for table in tables {
        let declared = structs.get(&naming.of(table));
        for column in &mut table.columns {
            let Some(sql) = &column.sequence else { continue };
            let Some((options, name)) = sql.split_once("SEQUENCE NAME ") else { continue };

            let field = declared.and_then(|declared| declared.column(&column.name));
            let is_stated = field.is_some_and(|field| field.sequence.as_ref() == Some(sql));
            if is_stated || draws.contains(name.trim_matches('"')) {
                continue;
            }
            column.sequence =
                if options.is_empty() { None } else { Some(options.trim_end().to_owned()) };
        }
    }
}

/// Reads the rows of tables, and adapts their fields to the values that it finds.
struct Scan<'a> {
    connection: &'a mut Connection,
    /// The number of columns that use each enum.
    enum_uses: HashMap<TableName, usize>,
    result: Reversed,
}

/// A kind of values that the field of one column can't read.
struct FieldMisfit {
    /// The index of the field in its table.
    position: usize,
    /// The name of the column in the database, which differs from the field's before a rename.
    column: String,
    misfit: Misfit,
}

impl Scan<'_> {
    /// Changes the fields of `table` so that they read its rows, and adds warnings that say why.
    ///
    /// `stored` is the same table, described without a struct. `declared` is its struct, if it has
    /// one already.
    async fn fit(
        &mut self,
        table: &mut Table,
        stored: &Table,
        declared: Option<&Table>,
    ) -> Result<(), Error> {
        let table_name = table.full_name();
        let mut retyped = BTreeSet::new();
        for FieldMisfit { position, column, misfit } in self.find_misfits(table, stored).await? {
            // The further misfits of a field were found for the type that it no longer has.
            if retyped.contains(&position) {
                continue;
            }

            let Misfit { condition, values, remedy } = misfit;
            let field = &mut table.columns[position];
            let written = declared.and_then(|declared| declared.column(&field.name));
            let consequence = match remedy {
                Remedy::Optional => {
                    self.result.optional.insert((table_name.clone(), field.name.clone()));
                    // Only a new field gets the warning.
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
                    retyped.insert(position);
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

    /// Returns the misfits that occur in a table. One query tests for all that are possible.
    async fn find_misfits(
        &mut self,
        table: &Table,
        stored: &Table,
    ) -> Result<Vec<FieldMisfit>, Error> {
        let dialect = self.connection.dialect();
        let possible = possible_misfits(dialect, table, stored);
        if possible.is_empty() {
            return Ok(possible);
        }

        // Each test gives NULL unless a row meets its condition.
        let tests: Vec<_> = possible
            .iter()
            .map(|candidate| format!("max(CASE WHEN {} THEN 1 END)", candidate.misfit.condition))
            .collect();
        // The join gives an empty table one row, for the conditions on defaults.
        let query = format!(
            "SELECT {} FROM (SELECT 1 AS doudou_row) AS doudou_one LEFT JOIN {} ON 1 = 1",
            tests.join(", "),
            dialect.table(&stored.full_name()),
        );
        let results = self.connection.query("reading the rows", &query).await?.concat();

        let mut occurring = Vec::new();
        for (candidate, result) in possible.into_iter().zip(results) {
            if result.is_some() {
                occurring.push(candidate);
            }
        }
        Ok(occurring)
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
            && (name.name.is_empty() || self.enum_uses[name] == 1)
            && values.len() <= MOST_VARIANTS
        {
            labels.extend(values.into_iter().flatten());
            return Ok("its enum gets more variants");
        }
        field.ty = Type::Text;
        Ok("its field becomes a `String`")
    }
}

/// Lists the kinds of values that the columns of `stored` can hold, but the fields of `table` can't
/// read. It reads no rows.
fn possible_misfits(dialect: &dyn Dialect, table: &Table, stored: &Table) -> Vec<FieldMisfit> {
    // Find the column of each field, which may still have the field's former name.
    let fields = &table.columns;
    let names: Vec<_> =
        fields.iter().map(|field| Name::new(&field.name, field.renamed_from.as_ref())).collect();
    let existing: Vec<_> = stored.columns.iter().map(|column| &*column.name).collect();
    let differs = |new: usize, old: usize| fields[new].ty != stored.columns[old].ty;
    let sources =
        Columns::pair_despite_conflict(&names, &existing, case_of(&existing), differs).sources;

    let mut possible = Vec::new();
    for (position, source) in sources.into_iter().enumerate() {
        let Some(source) = source else { continue };
        let field = &fields[position];
        let column = &stored.columns[source];

        let mut misfits = dialect.misfits(field, column);
        if let Some(misfit) = narrower(dialect, field, column) {
            misfits.push(misfit);
        }
        for misfit in misfits {
            possible.push(FieldMisfit { position, column: column.name.clone(), misfit });
        }
    }
    possible
}

/// Gives a field another type. A boolean default becomes the number that the column stores for it.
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
        // A UUID has 16 bytes, or is a text: plain, with hyphens, in braces, or as a URN.
        (Type::Uuid, Type::Text | Type::Bytes) => {
            (format!("length({name}) NOT IN (16, 32, 36, 38, 45)"), "values that are no UUIDs")
        }
        (Type::Char, Type::Text) => (format!("{name} LIKE '__%'"), "several characters"),
        _ => return None,
    };
    Some(Misfit::new(condition, values, Remedy::type_of(stored)))
}

/// Returns the rule for matching fields with these columns. Described columns all exist, so their
/// letter case matters only if two of them differ in nothing else.
fn case_of(names: &[&str]) -> Case {
    let keys: BTreeSet<_> = names.iter().map(|name| Case::Insensitive.key(name)).collect();
    if keys.len() == names.len() { Case::Insensitive } else { Case::Sensitive }
}
