//! Diesel with r2d2. It blocks, so a service calls it through `spawn_blocking`.

use diesel::prelude::*;
use diesel::r2d2::{ConnectionManager, Pool};
use tokio::task::spawn_blocking;

use crate::domain::Person;
use crate::work::{Answer, MIN_AGE, Named, Result, Task, named};

table! {
    person {
        id -> BigInt,
        name -> Text,
        email -> Nullable<Text>,
        team -> Integer,
        age -> Integer,
        active -> Bool,
        score -> Double,
    }
}

/// With `DEFAULT` for `None`, Diesel would run one statement per row on SQLite.
#[derive(Insertable)]
#[diesel(table_name = person, treat_none_as_default_value = false)]
struct New {
    name: String,
    email: Option<String>,
    team: i32,
    age: i32,
    active: bool,
    score: f64,
}

type Row = (i64, String, Option<String>, i32, i32, bool, f64);

fn read((id, name, email, team, age, active, score): Row) -> Person {
    Person { id, name, email, team, age, active, score }
}

fn new(Person { name, email, team, age, active, score, .. }: Person) -> New {
    New { name, email, team, age, active, score }
}

macro_rules! backend {
    ($name:ident, $connection:ty) => {
        pub fn $name(url: &str) -> Result<[Named; 2]> {
            fn run(db: &mut $connection, task: Task) -> Result<Answer> {
                Ok(match task {
                    Task::Get(id) => Answer::One(read(person::table.find(id).get_result(db)?)),
                    Task::Page { team, with_total } => {
                        let filter = person::team.eq(team).and(person::age.ge(MIN_AGE));
                        let query = person::table.filter(filter);
                        let total = with_total.then(|| query.count().get_result::<i64>(db));
                        let total = total.transpose()?.map(i64::cast_unsigned);
                        let rows = query.order(person::id).limit(20).offset(20).load::<Row>(db)?;
                        Answer::Page(rows.into_iter().map(read).collect(), total)
                    }
                    Task::Insert(rows) => {
                        let rows: Vec<New> = rows.into_iter().map(new).collect();
                        let insert = diesel::insert_into(person::table).values(&rows);
                        Answer::Inserted(insert.execute(db)? as u64)
                    }
                })
            }

            let manager = ConnectionManager::<$connection>::new(url);
            let pool = Pool::builder().test_on_check_out(false).build(manager)?;
            let mut held = <$connection>::establish(url)?;
            Ok([
                named("Diesel", async move |task| {
                    let pool = pool.clone();
                    spawn_blocking(move || run(&mut *pool.get()?, task)).await?
                }),
                named("Diesel, blocking", async move |task| run(&mut held, task)),
            ])
        }
    };
}

backend!(sqlite, SqliteConnection);
backend!(mysql, MysqlConnection);
