//! Handwritten tokio-postgres: one connection, and statements that are prepared once.

use tokio_postgres::types::ToSql;
use tokio_postgres::{NoTls, Row, Statement};

use super::with_sqlx::{INSERT, NUMBERED};
use crate::domain::Person;
use crate::work::{Answer, MIN_AGE, Named, Result, Task, named};

fn read(row: &Row) -> Result<Person> {
    Ok(Person {
        id: row.try_get(0)?,
        name: row.try_get(1)?,
        email: row.try_get(2)?,
        team: row.try_get(3)?,
        age: row.try_get(4)?,
        active: row.try_get(5)?,
        score: row.try_get(6)?,
    })
}

fn values(row: &Person) -> [&(dyn ToSql + Sync); 6] {
    [&row.name, &row.email, &row.team, &row.age, &row.active, &row.score]
}

fn insert_sql(rows: usize) -> String {
    let marks = |row: usize| [1, 2, 3, 4, 5, 6].map(|at| format!("${}", row * 6 + at)).join(", ");
    format!("{INSERT}VALUES ({})", (0..rows).map(marks).collect::<Vec<_>>().join("), ("))
}

pub async fn connect(url: &str) -> Result<Named> {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await?;
    tokio::spawn(connection);
    let get = client.prepare(NUMBERED[0]).await?;
    let page = client.prepare(NUMBERED[1]).await?;
    let page_with_total = client.prepare(NUMBERED[2]).await?;
    let mut last_insert: Option<Statement> = None;
    Ok(named("tokio-postgres, no pool", async move |task| {
        Ok(match task {
            Task::Get(id) => Answer::One(read(&client.query_one(&get, &[&id]).await?)?),
            Task::Page { team, with_total } => {
                let age = MIN_AGE;
                let offset = 20_i64;
                let all: [&(dyn ToSql + Sync); 5] = [&team, &age, &team, &age, &offset];
                let rows = if with_total {
                    client.query(&page_with_total, &all).await?
                } else {
                    client.query(&page, &all[2..]).await?
                };
                let total = with_total.then(|| rows[0].get::<_, i64>(7) as u64);
                Answer::Page(rows.iter().map(read).collect::<Result<_>>()?, total)
            }
            Task::Insert(rows) => {
                let values: Vec<_> = rows.iter().flat_map(values).collect();
                let insert = match last_insert.take() {
                    Some(known) if known.params().len() == values.len() => known,
                    _ => client.prepare(&insert_sql(rows.len())).await?,
                };
                let inserted = client.execute(&insert, &values).await?;
                last_insert = Some(insert);
                Answer::Inserted(inserted)
            }
        })
    }))
}
