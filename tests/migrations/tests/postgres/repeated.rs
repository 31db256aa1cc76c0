//! Repeats the cases of `ddl/` and the random pairs of schemas on PostgreSQL.
//!
//! MariaDB makes the initial tables. Their structs then create them on PostgreSQL, with the same rows.
//! The servers convert differently, so properties take the place of the expected files: a refusal
//! changes nothing, no value changes without a flag, and the result equals a new database.
//! Without `DOUDOU_SOAK`, a sample runs.
#![allow(clippy::print_stdout, reason = "the counts are the test's report")]

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use doudou_ddl::Server;
use doudou_ddl::model::Schema;
use doudou_schema::Kind;
use doudou_schema::declared::{IndexKind, Table, Type};
use doudou_schema::mysql::describe::{Structs, describe};
use doudou_schema::mysql::model::Mapping;
use doudou_schema::plan::{Allow, ApplyOptions, Error, Options};
use doudou_schema::postgres::Connection;
use doudou_schema::postgres::names::{identifier, string};
use doudou_test_support::{mysql_server, needs, postgres_server};
use sqlx::{AssertSqlSafe, Executor as _, PgConnection};

use super::{column, connect};
use crate::case::cases;
use crate::random::{self, Random};
use crate::sqlite::State;

const ALL: &[Allow] = &[Allow::Drop, Allow::DataLoss];
const ONLY_MYSQL: &str = "needs MySQL";

/// The sorted values of each table and column.
type Values = BTreeMap<(String, String), Vec<String>>;

struct Bench {
    connection: Connection,
    client: PgConnection,
    outcomes: BTreeMap<&'static str, usize>,
    failures: Vec<String>,
    _database: postgres_server::Database,
}

impl Bench {
    async fn new() -> Self {
        let database = postgres_server::servers()[0].database("repeated").await;
        Self {
            connection: connect(&database.url).await,
            client: database.connect().await,
            outcomes: BTreeMap::new(),
            failures: Vec::new(),
            _database: database,
        }
    }

    /// Applies the tables. Returns the reason if that is refused, and fails if a statement does.
    async fn sync(
        &mut self,
        tables: &[Table],
        options: &Options,
        allow: &[Allow],
    ) -> Result<Option<Error>, String> {
        let apply = ApplyOptions { allow: allow.to_vec(), ..ApplyOptions::default() };
        match self
            .connection
            .apply(tables, options, &apply, &mut ())
            .await
            .map(|report| report.failed)
        {
            Ok(None) => Ok(None),
            Ok(Some(failure)) => Err(format!("{}, in {}", failure.message, failure.statement.sql)),
            Err(error @ (Error::Refused(_) | Error::Conflicts(_))) => Ok(Some(error)),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Creates the tables in an empty database. Returns `false` if PostgreSQL can't hold them.
    async fn create(&mut self, tables: &[Table]) -> bool {
        column(&mut self.client, "DROP SCHEMA public CASCADE; CREATE SCHEMA public").await;
        let result = self.sync(tables, &Options::default(), &[]).await;
        let reason = result.map_or_else(Some, |refusal| refusal.map(|error| error.to_string()));
        reason.inspect(|reason| println!("{ONLY_MYSQL}: {reason:.200}")).is_none()
    }

    /// Describes the columns, indexes and constraints of the tables, without positions and names of keys.
    async fn definitions(&mut self, tables: &[Table]) -> Vec<String> {
        let names = tables.iter().map(|table| string(&table.name)).collect::<Vec<_>>().join(", ");
        let sql = format!(
            "SELECT relname || ': ' || part FROM pg_class JOIN (
               SELECT attrelid, concat_ws(' ', attname, format_type(atttypid, atttypmod), attnotnull,
                   attcollation, attidentity, attgenerated,
                   regexp_replace(pg_get_expr(adbin, adrelid), '([.][0-9]*[1-9])0+$', '\\1'))
                 FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
                 WHERE attnum > 0 AND NOT attisdropped
               UNION SELECT indrelid, indisunique || split_part(pg_get_indexdef(indexrelid), 'USING', 2)
                 FROM pg_index
               UNION SELECT conrelid, pg_get_constraintdef(oid) FROM pg_constraint
             ) AS parts (owner, part) ON owner = oid AND owner >= 16384
             WHERE relname = ANY (ARRAY[{names}]::name[]) ORDER BY 1"
        );
        column(&mut self.client, &sql).await
    }

    /// Copies the rows that PostgreSQL accepts.
    async fn fill(&mut self, tables: &[Table], state: &State) {
        for table in tables {
            for row in &state.rows[&table.name] {
                let columns = table.columns.iter().filter(|column| column.generated.is_none());
                let (names, values): (Vec<_>, Vec<_>) = columns
                    .map(|column| {
                        (
                            identifier(&column.name),
                            literal(&column.ty, row[&column.name].as_deref()),
                        )
                    })
                    .unzip();
                let sql = format!(
                    "INSERT INTO {} ({}) VALUES ({})",
                    identifier(&table.name),
                    names.join(", "),
                    values.join(", ")
                );
                let is_copied = self.client.execute(AssertSqlSafe(sql)).await.is_ok();
                *self.outcomes.entry("rows").or_default() += usize::from(is_copied);
            }
        }
    }

    async fn values(&mut self, tables: &[Table]) -> Values {
        let mut all = Values::new();
        for table in tables {
            for field in table.columns.iter().filter(|field| field.generated.is_none()) {
                let name = identifier(&field.name);
                let text = if field.ty == Type::Bytes {
                    format!("encode({name}::text::bytea, 'escape')")
                } else {
                    format!("encode(convert_to({name}::text, 'UTF8'), 'escape')")
                };
                let sql =
                    format!("SELECT coalesce({text}, '<null>') FROM {}", identifier(&table.name));
                let mut values: Vec<_> =
                    column(&mut self.client, &sql).await.iter().map(|value| plain(value)).collect();
                values.sort();
                all.insert((table.name.clone(), field.name.clone()), values);
            }
        }
        all
    }

    async fn trial(
        &mut self,
        before: &[Table],
        state: &State,
        after: &[Table],
        options: &Options,
    ) -> Result<&'static str, String> {
        if !self.create(after).await {
            return Ok(ONLY_MYSQL);
        }
        let fresh = self.definitions(after).await;
        if !self.create(before).await {
            return Ok(ONLY_MYSQL);
        }
        self.fill(before, state).await;
        let definitions = self.definitions(before).await;
        let values = self.values(before).await;

        let outcome = if self.sync(after, options, &[]).await?.is_none() {
            compare(&values, &self.values(after).await, after)?;
            "arrives"
        } else if definitions != self.definitions(before).await
            || values != self.values(before).await
        {
            return Err("a refusal has changed something".to_owned());
        } else if self.sync(after, options, ALL).await?.is_none() {
            "arrives with flags"
        } else {
            for table in before {
                column(&mut self.client, &format!("TRUNCATE {} CASCADE", identifier(&table.name)))
                    .await;
            }
            if let Some(refusal) = self.sync(after, options, ALL).await? {
                println!("without rows: {refusal}");
                return Ok("is refused");
            }
            "arrives without rows"
        };
        let again =
            self.connection.plan(after, options).await.map_err(|error| error.to_string())?;
        if let Some(statement) = again.statements.first() {
            return Err(format!("a second plan has {}", statement.sql));
        }
        let now = self.definitions(after).await;
        let differing: Vec<_> = now
            .iter()
            .chain(&fresh)
            .filter(|part| now.contains(part) != fresh.contains(part))
            .collect();
        if differing.is_empty() {
            Ok(outcome)
        } else {
            Err(format!("a new database differs in {differing:?}"))
        }
    }

    fn note(&mut self, name: &str, result: Result<&'static str, String>) {
        match result {
            Ok(outcome) => *self.outcomes.entry(outcome).or_default() += 1,
            Err(failure) => self.failures.push(format!("{name}: {failure}")),
        }
    }

    fn conclude(self) {
        println!("on PostgreSQL: {:?}", self.outcomes);
        assert!(self.failures.is_empty(), "{}", self.failures.join("\n"));
        let count = |start| {
            self.outcomes
                .iter()
                .filter(|(outcome, _)| outcome.starts_with(start))
                .map(|(_, count)| count)
                .sum::<usize>()
        };
        assert!(count("arrives") > count("is refused") && count("rows") > 0);
    }
}

fn literal(ty: &Type, value: Option<&[u8]>) -> String {
    match value {
        None => "NULL".to_owned(),
        Some(bytes) if matches!(ty, Type::Bytes | Type::Uuid) => {
            let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            format!("'{}{digits}'", if *ty == Type::Bytes { "\\x" } else { "" })
        }
        Some(bytes) => string(&String::from_utf8_lossy(bytes).replace('\0', "")),
    }
}

/// Removes the parts of a value's text that only its type adds.
fn plain(value: &str) -> String {
    let value = value.trim_end_matches("+00").trim_end_matches(" 00:00:00");
    match value {
        "true" => "1".to_owned(),
        "false" => "0".to_owned(),
        _ if value.starts_with(['{', '[']) => value.replace(' ', ""),
        _ if value.contains('.') && value.parse::<f64>().is_ok() => {
            value.trim_end_matches('0').trim_end_matches('.').to_owned()
        }
        _ => value.to_owned(),
    }
}

/// Fails unless each column has the values that it had under its present or its former name.
fn compare(was: &Values, now: &Values, tables: &[Table]) -> Result<(), String> {
    for table in tables {
        for field in &table.columns {
            let Some(found) = now.get(&(table.name.clone(), field.name.clone())) else { continue };
            let mut sources = Vec::new();
            // The values of a name that is taken anew have gone with the rename.
            let own_table = Some(&table.name).filter(|name| {
                table.renamed_from.is_some()
                    || tables.iter().all(|other| other.renamed_from.as_ref() != Some(name))
            });
            let own_name = Some(&field.name).filter(|name| {
                field.renamed_from.is_some()
                    || table.columns.iter().all(|other| other.renamed_from.as_ref() != Some(name))
            });
            for owner in table.renamed_from.iter().chain(own_table) {
                let names = field.renamed_from.iter().chain(own_name);
                sources.extend(names.filter_map(|name| was.get(&(owner.clone(), name.clone()))));
            }
            if !sources.is_empty() && !sources.contains(&found) {
                return Err(format!("`{}` had {:?}, and has {found:?}", field.name, sources[0]));
            }
        }
    }
    Ok(())
}

/// Returns the structs for a schema, with its renames.
fn declared(schema: &Schema, server: &Server) -> Vec<Table> {
    let mut tables = describe(&Structs::default(), schema, "", server, Mapping::Narrow);
    for table in &mut tables {
        let source = schema.table(&table.name).unwrap();
        table.renamed_from.clone_from(&source.renamed_from);
        for column in &mut table.columns {
            if let Type::Enum { name, labels } = &mut column.ty {
                name.name = format!("labels_{:x}", hash(labels));
            }
            column.renamed_from.clone_from(&source.column(&column.name).unwrap().renamed_from);
        }
    }
    tables
}

fn hash(labels: &[String]) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(labels)
}

async fn open(database: &mysql_server::Database) -> doudou_schema::mysql::database::Connection {
    doudou_schema::mysql::database::Connection::open(&database.url.parse().unwrap()).await.unwrap()
}

fn soak() -> Option<u64> {
    std::env::var("DOUDOU_SOAK").ok()?.parse().ok()
}

#[tokio::test]
async fn the_cases_keep_their_properties() {
    needs!(MariaDb, Postgres);
    let source = mysql_server::mariadb();
    let mut bench = Bench::new().await;
    for case in cases().iter().filter(|case| case.is_for(source)).step_by(soak().map_or(12, |_| 1))
    {
        let parsed =
            doudou_ddl::parse::declare(&case.domain(), &case.options.prefix, Kind::Postgres)
                .unwrap();
        if parsed.diagnostics.has_errors() {
            bench.note(&case.name, Ok("has errors"));
            continue;
        }
        let database = case.create_database(source).await;
        database.run(&case.text("before.sql", source)).await.unwrap();
        let state = State::read(&database).await;
        let before = declared(&state.schema, open(&database).await.server());
        let result = bench.trial(&before, &state, &parsed.schema.tables, &case.options).await;
        bench.note(&case.name, result);
    }
    bench.conclude();
}

#[tokio::test]
async fn random_pairs_keep_their_properties() {
    needs!(MariaDb, Postgres);
    let mut bench = Bench::new().await;
    let mut options = Options::default();
    options.prune = true;
    let first = std::env::var("DOUDOU_SEED").map_or(0, |seed| seed.parse().unwrap());
    for seed in first..first + soak().unwrap_or(12) {
        let database = mysql_server::mariadb().database("repeated").await;
        let mut source = open(&database).await;
        let server = source.server().clone();
        let mut random = Random::new(seed);
        let before = random::schema(&mut random, &server);
        let after = random::changed(&mut random, &before, &server);
        doudou_schema::mysql::database::apply(
            &mut source,
            &before,
            &options,
            &ApplyOptions::default(),
            &mut (),
        )
        .await
        .unwrap();
        let mut client = database.connect().await;
        for insert in random::inserts(&mut random, &before, &server) {
            // Rejected rows are skipped.
            let _ = client.execute(AssertSqlSafe(insert)).await;
        }
        let [before, after] = [before, after].map(|schema| portable(declared(&schema, &server)));
        let result = bench.trial(&before, &State::read(&database).await, &after, &options).await;
        bench.note(&format!("seed {seed}"), result);
    }
    bench.conclude();
}

/// Removes the attributes that only MySQL has. Few random schemas would be without one.
fn portable(mut tables: Vec<Table>) -> Vec<Table> {
    for table in &mut tables {
        table.partition_by = None;
        table.collation = None;
        table.indexes.retain(|index| index.kind <= IndexKind::Plain);
        for part in table.primary_key.iter_mut().flat_map(|key| &mut key.parts) {
            part.prefix = None;
        }
        for column in &mut table.columns {
            column.collation = None;
            column.extra = None;
            column.invisible = false;
            column.srid = None;
            let is_foreign = |sql: &mut String| {
                ["geom", "point", "line", "polygon", "inet", "char(0)", "set("]
                    .iter()
                    .any(|word| sql.contains(word))
            };
            if column.sql_type.take_if(is_foreign).is_some() {
                column.ty = Type::Text;
            }
        }
    }
    tables
}
