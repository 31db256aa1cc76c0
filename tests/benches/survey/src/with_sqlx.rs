//! The operations on tables, with sqlx and the quickest SQL of each database.

use std::collections::HashMap;

use futures_util::TryStreamExt as _;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous};
use sqlx::{
    AssertSqlSafe, Connection as _, FromRow, MySqlConnection, PgConnection, QueryBuilder,
    SqliteConnection,
};
use tokio::sync::Mutex;

use crate::Result;
use crate::domain::{Depot, Parcel, Tariff};
use crate::tables::{Operation, keys, line};

const PARCELS: &str = "SELECT id, depot_id, recipient, grams, shelf FROM parcel WHERE ";
const ON_DUPLICATE: &str = " ON DUPLICATE KEY UPDATE carrier = VALUES(carrier), zone = VALUES(zone), \
    cents = VALUES(cents), days = VALUES(days), remark = coalesce(VALUES(remark), remark)";
const ON_CONFLICT: &str = " ON CONFLICT (code) DO UPDATE SET carrier = excluded.carrier, \
    zone = excluded.zone, cents = excluded.cents, days = excluded.days, \
    remark = coalesce(excluded.remark, tariff.remark) RETURNING *";

/// Lets sqlx read a struct from the columns of a row, in their order.
macro_rules! by_position {
    ($name:ident { $($field:ident),* } as $tuple:ty) => {
        impl<'r, R: sqlx::Row> FromRow<'r, R> for $name
        where
            $tuple: FromRow<'r, R>,
        {
            fn from_row(row: &'r R) -> sqlx::Result<Self> {
                let ($($field),*) = <$tuple>::from_row(row)?;
                Ok(Self { $($field),* })
            }
        }
    };
}
by_position!(Depot { id, town } as (i64, String));
by_position!(
    Parcel { id, depot_id, recipient, grams, shelf } as (i64, i64, String, i32, Option<i32>)
);
by_position!(Tariff { id, code, carrier, zone, cents, days, remark }
    as (i64, String, String, String, i32, i32, Option<String>));

enum Link {
    MySql(MySqlConnection),
    Postgres(PgConnection),
    Sqlite(SqliteConnection),
}

/// One connection, without a pool.
pub struct Plain(Mutex<Link>);

/// Evaluates code with the connection of any database. `$returns` says whether writes return rows.
macro_rules! on_any {
    ($plain:expr, |$link:ident, $returns:ident| $code:expr) => {
        match &mut *$plain.0.lock().await {
            Link::MySql($link) => {
                let $returns = false;
                $code
            }
            Link::Postgres($link) => {
                let $returns = true;
                $code
            }
            Link::Sqlite($link) => {
                let $returns = true;
                $code
            }
        }
    };
}

/// Returns a builder for SQL that continues with a list of values and a closing parenthesis.
macro_rules! among {
    ($start:expr, $values:expr) => {{
        let mut sql = QueryBuilder::new($start);
        let mut list = sql.separated(", ");
        $values.for_each(|value| _ = list.push_bind(value));
        sql.push(")");
        sql
    }};
}

impl Plain {
    pub async fn connect(url: &str) -> Result<Self> {
        Ok(Self(Mutex::new(match url.split(':').next() {
            Some("mysql") => Link::MySql(MySqlConnection::connect(url).await?),
            Some("sqlite") => {
                let options = url.parse::<SqliteConnectOptions>()?;
                let options = options
                    .journal_mode(SqliteJournalMode::Wal)
                    .synchronous(SqliteSynchronous::Full);
                Link::Sqlite(SqliteConnection::connect_with(&options).await?)
            }
            _ => Link::Postgres(PgConnection::connect(url).await?),
        })))
    }

    pub async fn analyze(&self) -> Result<()> {
        on_any!(self, |link, returns| {
            let sql = if returns {
                "ANALYZE parcel; ANALYZE depot"
            } else {
                "ANALYZE TABLE parcel, depot"
            };
            sqlx::raw_sql(sql).execute(link).await?;
        });
        Ok(())
    }

    pub async fn empty_tariffs(&self) -> Result<()> {
        let is_file = matches!(*self.0.lock().await, Link::Sqlite(_));
        let sql = if is_file { "DELETE FROM tariff" } else { "TRUNCATE tariff" };
        on_any!(self, |link, _returns| _ = sqlx::raw_sql(sql).execute(link).await?);
        Ok(())
    }

    /// Runs an operation, and returns the number of its rows, pages or transactions.
    pub async fn run(&self, operation: Operation, size: usize) -> Result<usize> {
        let numbers: Vec<_> = (0..size).collect();
        let up_to = |order: &str| AssertSqlSafe(format!("{PARCELS} id <= {size} ORDER BY {order}"));
        Ok(on_any!(self, |link, returns| match operation {
            Operation::Insert(may_omit) | Operation::Upsert(may_omit) => {
                let mut transaction = link.begin().await?;
                let mut stored = Vec::<Tariff>::new();
                for batch in numbers.chunks(1000) {
                    let lines = || batch.iter().map(|number| line(*number, 2027, may_omit));
                    let mut sql = QueryBuilder::new(
                        "INSERT INTO tariff (code, carrier, zone, cents, days, remark) ",
                    );
                    sql.push_values(lines(), |mut to, (row, remark)| {
                        to.push_bind(row.code).push_bind(row.carrier).push_bind(row.zone);
                        to.push_bind(row.cents).push_bind(row.days).push_bind(remark);
                    });
                    if let Operation::Insert(_) = operation {
                        sql.build().execute(&mut *transaction).await?;
                        continue;
                    }
                    // The ORM returns the stored rows.
                    if returns {
                        sql.push(ON_CONFLICT);
                    } else {
                        sql.push(ON_DUPLICATE).build().execute(&mut *transaction).await?;
                        sql = among!(
                            "SELECT * FROM tariff WHERE code IN (",
                            lines().map(|line| line.0.code)
                        );
                    }
                    stored
                        .extend(sql.build_query_as::<Tariff>().fetch_all(&mut *transaction).await?);
                }
                transaction.commit().await?;
                size
            }
            Operation::List =>
                sqlx::query_as::<_, Parcel>(up_to("id")).fetch_all(link).await?.len(),
            Operation::Stream | Operation::StreamSorted => {
                let order = if let Operation::Stream = operation { "id" } else { "grams, id" };
                let rows = sqlx::query_as::<_, Parcel>(up_to(order)).fetch(link);
                rows.try_fold(0, async |count, _| Ok(count + 1)).await?
            }
            Operation::StreamAmong | Operation::ListAmong => {
                let mut sql = among!(format!("{PARCELS} id IN ("), keys(size));
                sql.push(" ORDER BY id").build_query_as::<Parcel>().fetch_all(link).await?.len()
            }
            Operation::Children => {
                let sql = AssertSqlSafe(format!(
                    "SELECT id, town FROM depot WHERE id <= {size} ORDER BY id"
                ));
                let depots: Vec<Depot> = sqlx::query_as(sql).fetch_all(&mut *link).await?;
                let mut by_depot = HashMap::<_, Vec<_>>::new();
                for batch in depots.chunks(5000) {
                    let mut sql = among!(
                        format!("{PARCELS} depot_id IN ("),
                        batch.iter().map(|depot| depot.id)
                    );
                    for row in sql
                        .push(" ORDER BY id")
                        .build_query_as::<Parcel>()
                        .fetch_all(&mut *link)
                        .await?
                    {
                        by_depot.entry(row.depot_id).or_default().push(row);
                    }
                }
                by_depot.len()
            }
            Operation::Pages => {
                let mut last = i64::MAX;
                for _ in 0..size {
                    let mut sql = QueryBuilder::new(format!("{PARCELS} shelf IS NULL AND id < "));
                    sql.push_bind(last).push(" ORDER BY id DESC LIMIT 21");
                    last = sql.build_query_as::<Parcel>().fetch_all(&mut *link).await?[19].id;
                }
                size
            }
            Operation::Transactions => {
                for first in 1..=size as i64 {
                    let mut transaction = link.begin().await?;
                    for id in [first, first + 1] {
                        let mut sql =
                            QueryBuilder::new("UPDATE parcel SET grams = grams + 1 WHERE id = ");
                        sql.push_bind(id);
                        if returns {
                            sql.push(" RETURNING *");
                        } else {
                            sql.build().execute(&mut *transaction).await?;
                            sql = QueryBuilder::new(format!("{PARCELS} id = "));
                            sql.push_bind(id);
                        }
                        sql.build_query_as::<Parcel>().fetch_all(&mut *transaction).await?;
                    }
                    transaction.commit().await?;
                }
                size
            }
        }))
    }
}
