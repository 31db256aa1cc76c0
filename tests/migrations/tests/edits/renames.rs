//! Random renames of tables and columns, beside a reader and without one.
//!
//! The names have capitals or are long, and each release may spell its tables in another way that
//! means the same: with the home schema on PostgreSQL, and in another letter case where the server
//! ignores that. `DOUDOU_SOAK` is the number of releases on each database.

use std::fmt::Write as _;

use doudou_test_support::numbers::Numbers;

use super::engine::{ALL_ENGINES, Engine};
use super::project::Project;
use super::variable;

const PREFIX: &str = "North_";

/// The number of releases for one seed.
const RELEASES: usize = 4;

/// The attributes and the type of each column that holds the number 7.
const FIELDS: [(&str, &str); 5] =
    [("", "i32"), ("index", "i64"), ("unique", "u32"), ("default = 3", "i32"), ("", "Option<i32>")];

/// The broken promise.
type Outcome<T = ()> = Result<T, String>;

fn ensure(holds: bool, promise: &str) -> Outcome {
    if holds { Ok(()) } else { Err(promise.to_owned()) }
}

#[derive(Clone)]
struct Column {
    name: String,
    former: Option<String>,
    attributes: String,
    ty: &'static str,
}

#[derive(Clone)]
struct Table {
    /// Without the prefix.
    name: String,
    former: Option<String>,
    /// A schema other than the connection's own.
    schema: Option<&'static str>,
    /// Whether this release has the other spelling.
    is_respelled: bool,
    columns: Vec<Column>,
}

struct Trial {
    project: Project,
    numbers: Numbers,
    serial: usize,
    /// Each table refers to the one before it, and the first to itself.
    tables: Vec<Table>,
}

impl Trial {
    async fn new(project: Project, seed: usize) -> Outcome<Self> {
        let numbers = Numbers(seed as u64);
        let mut trial = Self { project, numbers, serial: 0, tables: Vec::new() };
        for at in 0..3_usize {
            let table = trial.new_table(at.saturating_sub(1));
            trial.tables.push(table);
        }
        trial.declare();
        trial.succeed("sync")?;
        for table in trial.tables.clone() {
            let values = ", 7".repeat(table.columns.len());
            let sql = format!("INSERT INTO {} VALUES (7{values})", quoted(&table));
            trial.project.sql(&sql).await.expect(&sql);
        }
        Ok(trial)
    }

    fn one_in(&mut self, times: usize) -> bool {
        self.numbers.next(times) == 0
    }

    fn table_name(&mut self) -> String {
        self.serial += 1;
        let longest = if self.project.engine == Engine::Postgres { 70 } else { 64 - PREFIX.len() };
        match self.numbers.next(3) {
            0 => format!("item{}", self.serial),
            1 => format!("OrderItem{}", self.serial),
            _ => format!("{:x<longest$}", format!("Long{}_", self.serial)),
        }
    }

    fn column_name(&mut self) -> String {
        self.serial += 1;
        format!("field{}", self.serial)
    }

    fn new_table(&mut self, parent: usize) -> Table {
        let name = self.column_name();
        let attributes = format!("references(Table{parent}.id)");
        let mut columns = vec![Column { name, former: None, attributes, ty: "i64" }];
        for _ in 0..2 {
            let (attributes, ty) = FIELDS[self.numbers.next(FIELDS.len())];
            let attributes = attributes.to_owned();
            columns.push(Column { name: self.column_name(), former: None, attributes, ty });
        }
        let is_elsewhere = self.project.engine == Engine::Postgres && self.one_in(4);
        let schema = if is_elsewhere { Some("auth") } else { None };
        Table { name: self.table_name(), former: None, schema, is_respelled: false, columns }
    }

    /// Returns a name of a table as this release spells it.
    fn spelled(&self, table: &Table, name: &str) -> String {
        if table.is_respelled && self.project.ignores_case {
            return name.to_uppercase();
        }
        name.to_owned()
    }

    fn schema(&self, table: &Table) -> Option<&'static str> {
        let states_home = table.is_respelled && self.project.engine == Engine::Postgres;
        if states_home { table.schema.or(Some("public")) } else { table.schema }
    }

    fn declare(&mut self) {
        let mut source = String::new();
        for (at, table) in self.tables.iter().enumerate() {
            let mut attributes = format!("name = {:?}", self.spelled(table, &table.name));
            if let Some(former) = &table.former {
                write!(attributes, ", rename_from = {:?}", self.spelled(table, former)).unwrap();
            }
            if let Some(schema) = self.schema(table) {
                write!(attributes, ", schema = {schema:?}").unwrap();
            }
            write!(source, "#[dd({attributes})] struct Table{at} {{ #[dd(pk, auto)] id: i64")
                .unwrap();
            for Column { name, former, attributes, ty } in &table.columns {
                source += ",";
                if !attributes.is_empty() {
                    write!(source, " #[dd({attributes})]").unwrap();
                }
                if let Some(former) = former {
                    write!(source, " #[dd(rename_from = {former:?})]").unwrap();
                }
                write!(source, " {name}: {ty}").unwrap();
            }
            source += " }\n";
        }
        self.project.declare(&source);
        self.project.log += &source;
    }

    fn succeed(&mut self, arguments: &str) -> Outcome<String> {
        let run = self.project.run(&format!("--pre={PREFIX} {arguments}"));
        ensure(run.code == Some(0), &format!("`{arguments}` succeeds")).map(|()| run.out)
    }

    /// Registers a reader of all tables, by the names that their structs have.
    fn add_reader(&mut self) -> Outcome {
        let mut arguments = "reader old".to_owned();
        for table in &self.tables {
            let schema = self.schema(table).map_or_default(|schema| format!("{schema}."));
            write!(arguments, " {schema}{PREFIX}{}", self.spelled(table, &table.name)).unwrap();
        }
        self.succeed(&arguments).map(drop)
    }

    /// Respells and renames some tables, and renames some columns.
    fn edit(&mut self, has_reader: bool) {
        for at in 0..self.tables.len() {
            let mut table = self.tables[at].clone();
            table.is_respelled = self.one_in(2);
            table.former = None;
            // SQLite can't write through a view.
            let can_rename = !has_reader || self.project.engine != Engine::Sqlite;
            if can_rename && self.one_in(3) {
                table.former = Some(std::mem::replace(&mut table.name, self.table_name()));
            }
            for column in &mut table.columns {
                column.former = None;
                if self.one_in(4) {
                    column.former = Some(std::mem::replace(&mut column.name, self.column_name()));
                }
            }
            self.tables[at] = table;
        }
        self.declare();
    }

    /// Syncs without a flag, directly or by a saved plan.
    fn sync(&mut self) -> Outcome {
        let mut arguments = "sync";
        if self.one_in(2) {
            self.succeed("plan --out a.plan")?;
            arguments = "sync --plan a.plan";
        }
        let shown = self.succeed(arguments)?;
        ensure(!shown.contains("can't be planned"), "the plan shows the later changes")?;
        ensure(!shown.contains("losses:"), "a rename is no loss")
    }

    /// Reads all columns by the names that these tables have.
    async fn read(&mut self, tables: &[Table], promise: &str) -> Outcome {
        for table in tables {
            let names: Vec<_> = table.columns.iter().map(|column| &*column.name).collect();
            let sql = format!("SELECT {} FROM {}", names.join(" + "), quoted(table));
            let rows = self.project.query(&sql).await.unwrap_or_default();
            ensure(rows == [[Some("21".to_owned())]], &format!("{promise}: {sql}"))?;
        }
        Ok(())
    }

    /// Returns the ids of the tables' files, which a copy changes. SQLite shows none.
    async fn files(&mut self) -> Vec<Option<String>> {
        let sql = match self.project.engine {
            Engine::Sqlite => return Vec::new(),
            Engine::Postgres => {
                "SELECT relfilenode FROM pg_class WHERE relkind = 'r' AND relname LIKE 'North%' ORDER BY 1"
            }
            engine => &format!(
                "SELECT table_id FROM information_schema.innodb{}_tables \
                 WHERE lower(name) LIKE lower(concat(DATABASE(), '/north%')) ORDER BY 1",
                if engine == Engine::MariaDb { "_sys" } else { "" }
            ),
        };
        self.project.query(sql).await.unwrap().concat()
    }

    /// Makes an index with SQL. A sync on SQLite keeps it, and any other needs a flag to drop it.
    async fn guard_index(&mut self) -> Outcome {
        let table = self.tables[self.numbers.next(3)].clone();
        let column = &table.columns[1].name;
        let create = format!("CREATE UNIQUE INDEX mine ON {} (id, {column})", quoted(&table));
        self.project.sql(&create).await.expect(&create);
        self.project.run(&format!("--pre={PREFIX} sync"));

        let drop = match (self.project.engine.is_mysql_family(), table.schema) {
            (true, _) => format!("DROP INDEX mine ON {}", quoted(&table)),
            (false, Some(schema)) => format!("DROP INDEX {schema}.mine"),
            (false, None) => "DROP INDEX mine".to_owned(),
        };
        ensure(self.project.sql(&drop).await.is_ok(), "an unmanaged index needs a flag")
    }

    async fn release(&mut self) -> Outcome {
        let old = self.tables.clone();
        let has_reader = !self.one_in(3);
        if has_reader {
            self.add_reader()?;
        }
        let files = self.files().await;
        self.edit(has_reader);
        let new = self.tables.clone();
        self.sync()?;

        if has_reader {
            self.read(&old, "the reader keeps its names").await?;
            self.read(&new, "the new names work beside the old ones").await?;
            self.succeed("forget old")?;
            self.sync()?;
        }
        // The copy of a column becomes required, and the old one is dropped.
        let mut columns = new.iter().flat_map(|table| &table.columns);
        let had_twins = has_reader && columns.any(|column| column.former.is_some());
        ensure(had_twins || self.files().await == files, "a rename copies no table")?;
        self.read(&new, "the values stay").await?;
        let report = self.succeed("check")?;
        ensure(report.starts_with("nothing to do: 3 tables"), "one sync finishes all renames")?;
        self.guard_index().await
    }
}

/// Returns the name of a table for SQL.
fn quoted(table: &Table) -> String {
    let schema = table.schema.map_or_default(|schema| format!("{schema}."));
    format!(r#"{schema}"{PREFIX}{}""#, table.name)
}

#[tokio::test]
#[allow(clippy::print_stdout, reason = "cargo shows it on request")]
async fn random_renames_finish_under_any_spelling() {
    let first = variable("DOUDOU_SEED").unwrap_or(0);
    let seeds = variable("DOUDOU_SOAK").map_or(1, |releases| releases.div_ceil(RELEASES));
    let mut failures = 0;
    for seed in first..first + seeds {
        let mut projects = Project::on(ALL_ENGINES).await;
        projects.extend(Project::ignoring_case().await);
        for project in projects {
            let mut trial = Trial::new(project, seed).await.unwrap();
            for _ in 0..RELEASES {
                let Err(promise) = trial.release().await else { continue };
                failures += 1;
                println!("{}", trial.project.log);
                println!("BROKEN with seed {seed} on `{}`: {promise}", trial.project.engine);
                break;
            }
        }
    }
    assert_eq!(failures, 0);
}
