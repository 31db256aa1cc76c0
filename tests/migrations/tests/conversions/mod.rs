//! Changes a column from every type to every other, and compares the plan with what happens.
//!
//! The servers are in +08:00. On MySQL and MariaDB, the table is GBK and has generated columns.
//! The check takes a sample of the pairs, `DOUDOU_SOAK` all, and `DOUDOU_CASE` those with that text.
#![allow(clippy::print_stderr, reason = "`--nocapture` shows the counts")]

mod model;
mod types;

use std::cell::RefCell;
use std::collections::BTreeMap;

use doudou_connect::Target;
use doudou_db::{Backend, Bound, BoxError, Cell, Db, Value};
use doudou_schema::Connection;
use doudou_schema::declared::{Column, Generated, Table, Type};
use doudou_schema::plan::{Allow, ApplyOptions, AtStake, Error, Options, Plan, refused};
use doudou_test_support::{mysql_server, needs, postgres_server};
use sqlx::{Connection as _, Executor as _, MySqlConnection};

use self::model::Seen;
use self::types::Subject;

const ZONE: &str = "--default-time-zone=+08:00";
/// The check takes one pair of so many. It is a prime, so each type occurs on both sides.
const SAMPLE: usize = 31;

#[tokio::test]
async fn on_mysql() {
    needs!(MySql);
    let server = mysql_server::private_mysql("-east-mysql", &[ZONE]);
    let database = Box::leak(Box::new(server)).database("pairs").await;
    every_pair("mysql", &format!("{}?ssl-mode=disabled", database.url)).await;
}

#[tokio::test]
async fn on_mariadb() {
    needs!(MariaDb);
    let server = Box::leak(Box::new(mysql_server::private("-east", &[ZONE], &[])));
    every_pair("mariadb", &server.database("pairs").await.url).await;
}

#[tokio::test]
async fn on_postgres() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("pairs").await;
    database
        .run(&format!("ALTER DATABASE \"{}\" SET timezone = 'Etc/GMT-8'", database.name))
        .await
        .unwrap();
    every_pair("postgres", &database.url).await;
}

#[tokio::test]
async fn on_sqlite() {
    let folder = tempfile::tempdir_in(mysql_server::files_folder()).unwrap();
    every_pair("sqlite", &format!("sqlite://{}/a.db?mode=rwc", folder.path().display())).await;
}

async fn every_pair(database: &str, url: &str) {
    let (target, _) = Target::parse_with(url, &|_| None).unwrap();
    let mut bench = Bench {
        connection: Connection::open(&target, Default::default()).await.unwrap(),
        db: Db::connect(url).await.unwrap(),
        east: if url.starts_with("mysql") {
            Some(MySqlConnection::connect(url).await.unwrap())
        } else {
            None
        },
        created: None,
        reads: 0,
        totals: BTreeMap::new(),
    };
    let mut subjects = types::all();
    subjects.retain(|subject| subject.is_on(database));
    let part = std::env::var("DOUDOU_CASE").unwrap_or_default();
    let takes_all = std::env::var_os("DOUDOU_SOAK").is_some() || !part.is_empty();
    let pairs = subjects.iter().flat_map(|from| subjects.iter().map(move |to| (from, to)));
    let mut failures = 0;
    for (from, to) in pairs.step_by(if takes_all { 1 } else { SAMPLE }) {
        let name = format!("{} → {}", from.name(), to.name());
        if from.column != to.column
            && name.contains(&part)
            && let Err(error) = bench.change(from, to).await
        {
            eprintln!("{database}: {name}: {error}");
            failures += 1;
        }
    }
    eprintln!("{database}: {:?}", bench.totals);
    assert_eq!(failures, 0);
}

thread_local! {
    /// The type of the field that reads the next [`Seen`].
    static FIELD: RefCell<Type> = RefCell::default();
}

impl Value for Seen {
    fn to_bound(&self) -> Bound {
        self.text().into()
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        FIELD.with_borrow(|ty| types::read(ty, cell))
    }
}

/// The changing value of each row, and the texts of its other columns.
type Rows = BTreeMap<i64, (Option<Seen>, String)>;

struct Bench {
    connection: Connection,
    db: Db,
    /// On MySQL and MariaDB, the connection of a program that uses the server's time zone.
    east: Option<MySqlConnection>,
    /// The latest table, with the statement that creates it.
    created: Option<(Table, String)>,
    reads: usize,
    totals: BTreeMap<&'static str, usize>,
}

impl Bench {
    fn is_mysql(&self) -> bool {
        self.east.is_some()
    }

    /// `has_day` adds a value that depends on the time zone.
    fn table(&self, subject: &Subject, has_day: bool) -> [Table; 1] {
        let column = |name: &str, ty| Column {
            name: name.to_owned(),
            ty,
            nullable: true,
            ..Column::default()
        };
        let expression = if !self.is_mysql() {
            "upper(speed)"
        } else if has_day {
            "concat(speed, '件', date(sent))"
        } else {
            "concat(speed, '件')"
        };
        let generated = Some(Generated { expression: expression.to_owned(), stored: true });
        let columns = vec![
            column("id", Type::Int { bits: 64, unsigned: false }),
            subject.column.clone(),
            column("speed", Type::Text),
            column("sent", Type::Instant),
            Column { generated, ..column("label", Type::Text) },
        ];
        let charset = self.is_mysql().then(|| "gbk".to_owned());
        [Table {
            name: "pair".to_owned(),
            columns,
            charset,
            wide_columns: Some(false),
            ..Table::default()
        }]
    }

    async fn sync(&mut self, tables: &[Table], allow: &[Allow]) -> Result<(), Error> {
        let apply = ApplyOptions { allow: allow.to_vec(), ..ApplyOptions::default() };
        let report = self.connection.apply(tables, &Options::default(), &apply, &mut ()).await?;
        report.failed.map_or(Ok(()), |failed| Err(Error::Unsupported(failed.message)))
    }

    async fn fill(&mut self, subject: &Subject, tables: &[Table]) -> Result<(), BoxError> {
        self.db.execute("DROP TABLE IF EXISTS pair", ()).await?;
        match &self.created {
            // The same statement again is quicker than a sync.
            Some((table, sql)) if *table == tables[0] => drop(self.db.execute(sql, ()).await?),
            _ => {
                let sql = self.plan(tables).await?.statements.remove(0).sql;
                self.created = self.is_mysql().then(|| (tables[0].clone(), sql));
                self.sync(tables, &[]).await?;
            }
        }
        let rows = subject
            .literals(self.db.backend())
            .enumerate()
            .map(|(id, value)| format!("({id}, {value}, '加急')"));
        let insert = format!(
            "INSERT INTO pair (id, v, speed) VALUES {}",
            rows.collect::<Vec<_>>().join(", ")
        );
        self.db.execute(&self.fresh(&insert), ()).await?;
        if let Some(east) = &mut self.east {
            east.execute("SET time_zone = DEFAULT; UPDATE pair SET sent = '2025-06-10 07:30:00'")
                .await?;
        }
        Ok(())
    }

    /// Makes a statement differ from those that were prepared for earlier types.
    fn fresh(&self, sql: &str) -> String {
        format!("/* {} */ {sql}", self.reads)
    }

    async fn read(&mut self, subject: &Subject) -> Result<Rows, BoxError> {
        FIELD.set(subject.column.ty.clone());
        self.reads += 1;
        let sql = self.fresh("SELECT id, v, speed, label FROM pair");
        let rows: Vec<(i64, Option<Seen>, String, String)> = self.db.query(&sql, ()).await?;
        Ok(rows
            .into_iter()
            .map(|(id, value, speed, label)| (id, (value, speed + &label)))
            .collect())
    }

    /// Returns the rows that a count has found, each with the example that it would give.
    async fn counted(
        &self,
        stake: &AtStake,
        rows: &Rows,
    ) -> Result<BTreeMap<i64, String>, BoxError> {
        let query = &stake.query;
        let total = stake.rows.ok_or(stake.to_string())?;
        let mut found = BTreeMap::new();
        if query.to_lowercase().starts_with("select count(*), min(") {
            let each = format!("SELECT id,{} GROUP BY id", &query["SELECT count(*),".len()..]);
            let examples: Vec<(i64, Vec<u8>)> = self.db.query(&self.fresh(&each), ()).await?;
            found.extend(
                examples.iter().map(|(id, text)| (*id, String::from_utf8_lossy(text).into_owned())),
            );
            assert_eq!(found.len() as u64, total, "{query}");
            return Ok(found);
        }
        // Such a count fails for a row that can't be converted.
        let table = query.split([' ', ')']).find(|word| word.contains("pair")).unwrap();
        for id in rows.keys() {
            let row = format!("(SELECT * FROM pair WHERE id = {id}) AS one");
            let query = query.replace("ONLY ", "").replacen(table, &row, 1);
            let count = self.db.query::<i64>(&self.fresh(&query), ()).await;
            found.extend((!count.is_ok_and(|count| count == [0])).then(|| (*id, String::new())));
        }
        Ok(found)
    }

    async fn plan(&mut self, tables: &[Table]) -> Result<Plan, Error> {
        let mut options = Options::default();
        options.shows_values = true;
        self.connection.plan(tables, &options).await
    }

    /// Returns the rows of the plan's changes that this permission allows, or that none does.
    async fn at_stake(
        &self,
        plan: &Plan,
        allow: Option<Allow>,
        rows: &Rows,
    ) -> Result<BTreeMap<i64, String>, BoxError> {
        let stakes = plan
            .changes()
            .filter(|change| change.allow == allow)
            .flat_map(|change| &change.at_stake);
        let mut found = BTreeMap::new();
        for stake in stakes.filter(|stake| stake.rows != Some(0)) {
            if allow.is_some() && !stake.example.as_ref().is_some_and(|text| text.contains(" → "))
            {
                return Err(format!("no example: {stake}").into());
            }
            found.extend(self.counted(stake, rows).await?);
        }
        Ok(found)
    }

    async fn change(&mut self, from: &Subject, to: &Subject) -> Result<(), BoxError> {
        let instants = [from, to].map(|subject| subject.column.ty == Type::Instant);
        let [old, new] = [from, to].map(|subject| self.table(subject, !instants.contains(&true)));
        self.fill(from, &old).await?;
        let mut before = self.read(from).await?;

        let mut plan = self.plan(&new).await?;
        let blocking = self.at_stake(&plan, None, &before).await?;
        if !blocking.is_empty() {
            assert_ne!(refused(&plan, &[Allow::DataLoss]), []);
            let ids = blocking.keys().map(i64::to_string).collect::<Vec<_>>().join(", ");
            self.db.execute(&format!("DELETE FROM pair WHERE id IN ({ids})"), ()).await?;
            before.retain(|id, _| !blocking.contains_key(id));
            plan = self.plan(&new).await?;
        }
        let is_usual = from.column.ty == to.column.ty && from.column.ty != Type::Uuid
            || from.is_number() && to.column.ty == Type::Double;
        if before.len() < 1 + usize::from(is_usual) {
            return Err("every value is refused".into());
        }
        let counted = self.at_stake(&plan, Some(Allow::DataLoss), &before).await?;
        if !counted.is_empty() {
            assert_ne!(refused(&plan, &[]), []);
        }
        self.sync(&new, &[Allow::DataLoss]).await?;
        if let Some(left) =
            self.connection.plan(&new, &Options::default()).await?.statements.first()
        {
            return Err(format!("the next plan has {}", left.sql).into());
        }
        let after = self.read(to).await?;

        // Sessions in +08:00 read such a column at another time.
        let moves = instants[0] != instants[1] && self.db.backend() != Backend::Sqlite;
        let gains_digits = matches!(to.column.ty, Type::Float | Type::Double)
            && from.column.ty == to.column.ty
            && to.column.sql_type.is_some();
        let mut wrong = Vec::new();
        for (id, (was, others)) in &before {
            let (is, others_now) = &after[id];
            let verdict = match (was, is, counted.get(id)) {
                _ if others != others_now => Err("another column has changed"),
                (None, None, None) => Ok("kept"),
                (Some(was), Some(is), None) if was.means(is) && !moves => Ok("kept"),
                (Some(was), Some(is), None) if to.column.ty == Type::Float && was.is_single(is) => {
                    Ok("kept")
                }
                (_, _, None) => Err("not counted"),
                // The server may round these only when it next copies the table.
                _ if gains_digits && was == is => Ok("counted for its form"),
                (Some(was), Some(is), Some(_))
                    if was.means(is) && !was.is_respelt(is) && !moves =>
                {
                    // The other databases also count a value that gets another stored form.
                    if self.is_mysql() {
                        Err("counted, but the same")
                    } else {
                        Ok("counted for its form")
                    }
                }
                (_, Some(is), Some(example))
                    if self.is_mysql() && !instants[1] && !shows(example, is) =>
                {
                    Err("a false example")
                }
                _ => Ok("changed as counted"),
            };
            match verdict {
                Ok(verdict) => *self.totals.entry(verdict).or_default() += 1,
                Err(fault) => {
                    let [was, is] = [was, is].map(|value| value.as_ref().map(Seen::text));
                    wrong.push(format!("{fault}: {was:?} → {is:?} ({:?})", counted.get(id)));
                }
            }
        }
        *self.totals.entry("pairs").or_default() += 1;
        *self.totals.entry("refused").or_default() += blocking.len();
        if wrong.is_empty() { Ok(()) } else { Err(wrong.join("; ").into()) }
    }
}

/// Whether an example ends with this value.
fn shows(example: &str, value: &Seen) -> bool {
    let shown = example.rsplit('\u{1f}').next().unwrap();
    match (value, shown.strip_prefix("0x")) {
        (Seen::Bytes(bytes), Some(digits)) => {
            bytes.iter().map(|byte| format!("{byte:02X}")).collect::<String>() == digits
        }
        _ => value.is_spelt(shown),
    }
}
