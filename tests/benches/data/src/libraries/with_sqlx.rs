//! Handwritten sqlx: constant SQL, and columns by position without type checks, as in `query!`.

use sqlx::pool::PoolOptions;
use sqlx::{ConnectOptions as _, Connection, Database, Pool, QueryBuilder, Row as _};

use crate::domain::Person;
use crate::work::{Answer, MIN_AGE, Named, Result, Task, named};

/// The queries for one row, for a page, and for a page with its total.
type Queries = [&'static str; 3];

const PLAIN: Queries = [
    "SELECT id, name, email, team, age, active, score FROM person WHERE id = ?",
    "SELECT id, name, email, team, age, active, score \
     FROM person WHERE team = ? AND age >= ? ORDER BY id LIMIT 20 OFFSET ?",
    "SELECT id, name, email, team, age, active, score, \
     (SELECT count(*) FROM person WHERE team = ? AND age >= ?) \
     FROM person WHERE team = ? AND age >= ? ORDER BY id LIMIT 20 OFFSET ?",
];
pub const NUMBERED: Queries = [
    "SELECT id, name, email, team, age, active, score FROM person WHERE id = $1",
    "SELECT id, name, email, team, age, active, score \
     FROM person WHERE team = $1 AND age >= $2 ORDER BY id LIMIT 20 OFFSET $3",
    "SELECT id, name, email, team, age, active, score, \
     (SELECT count(*) FROM person WHERE team = $1 AND age >= $2) \
     FROM person WHERE team = $3 AND age >= $4 ORDER BY id LIMIT 20 OFFSET $5",
];
pub const INSERT: &str = "INSERT INTO person (name, email, team, age, active, score) ";

/// Opens a pool without the log and the ping before each use, which are on by default.
pub async fn pool<D: Database>(url: &str) -> Result<Pool<D>> {
    let options: <D::Connection as Connection>::Options = url.parse()?;
    let pool = PoolOptions::new().test_before_acquire(false);
    Ok(pool.connect_with(options.disable_statement_logging()).await?)
}

macro_rules! backend {
    ($name:ident, $database:ty, $queries:expr) => {
        pub async fn $name(url: &str) -> Result<[Named; 2]> {
            fn read(row: &<$database as Database>::Row) -> Result<Person> {
                Ok(Person {
                    id: row.try_get_unchecked(0)?,
                    name: row.try_get_unchecked(1)?,
                    email: row.try_get_unchecked(2)?,
                    team: row.try_get_unchecked(3)?,
                    age: row.try_get_unchecked(4)?,
                    active: row.try_get_unchecked(5)?,
                    score: row.try_get_unchecked(6)?,
                })
            }

            async fn run(
                db: &mut <$database as Database>::Connection,
                task: Task,
            ) -> Result<Answer> {
                let [get, page, page_with_total] = $queries;
                Ok(match task {
                    Task::Get(id) => {
                        Answer::One(read(&sqlx::query(get).bind(id).fetch_one(db).await?)?)
                    }
                    Task::Page { team, with_total } => {
                        let query = if with_total {
                            sqlx::query(page_with_total).bind(team).bind(MIN_AGE)
                        } else {
                            sqlx::query(page)
                        };
                        let rows = query.bind(team).bind(MIN_AGE).bind(20).fetch_all(db).await?;
                        let total = with_total.then(|| rows[0].get_unchecked::<i64, _>(7) as u64);
                        Answer::Page(rows.iter().map(read).collect::<Result<_>>()?, total)
                    }
                    Task::Insert(rows) => {
                        let mut query = QueryBuilder::<$database>::new(INSERT);
                        query.push_values(rows, |mut values, row| {
                            values.push_bind(row.name).push_bind(row.email).push_bind(row.team);
                            values.push_bind(row.age).push_bind(row.active).push_bind(row.score);
                        });
                        Answer::Inserted(query.build().execute(db).await?.rows_affected())
                    }
                })
            }

            let pool = pool::<$database>(url).await?;
            let mut held = pool.acquire().await?.detach();
            Ok([
                named("sqlx", async move |task| run(&mut *pool.acquire().await?, task).await),
                named("sqlx, no pool", async move |task| run(&mut held, task).await),
            ])
        }
    };
}

backend!(sqlite, sqlx::Sqlite, PLAIN);
backend!(mysql, sqlx::MySql, PLAIN);
backend!(postgres, sqlx::Postgres, NUMBERED);
