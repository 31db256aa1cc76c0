//! The operations that each library performs.

use std::hint::black_box;
use std::pin::Pin;

use crate::domain::Person;

pub type Result<T> = std::result::Result<T, doudou_db::BoxError>;

/// The number of rows in the table between measurements.
pub const ROWS: i32 = 10_000;
pub const MIN_AGE: i32 = 18;
const TEAMS: i32 = 100;

pub enum Task {
    Get(i64),
    /// The second page of 20 of a team's members of at least [`MIN_AGE`], by id.
    Page {
        team: i32,
        with_total: bool,
    },
    /// Inserts rows without their ids.
    Insert(Vec<Person>),
}

#[derive(Debug, PartialEq)]
pub enum Answer {
    One(Person),
    Page(Vec<Person>, Option<u64>),
    Inserted(u64),
}

pub struct Scenario {
    pub name: &'static str,
    /// The number of operations in one measurement.
    pub count: i32,
    task: fn(i32) -> Task,
}

pub const SCENARIOS: [Scenario; 4] = [
    Scenario { name: "get", count: 200, task: |n| Task::Get((1 + n * 47 % ROWS).into()) },
    Scenario {
        name: "page",
        count: 50,
        task: |n| Task::Page { team: n % TEAMS, with_total: false },
    },
    Scenario {
        name: "page, total",
        count: 50,
        task: |n| Task::Page { team: n % TEAMS, with_total: true },
    },
    Scenario { name: "insert 1,000", count: 2, task: |_| Task::Insert(people(1000)) },
];

impl Scenario {
    pub fn tasks(&self) -> Vec<Task> {
        (0..self.count).map(self.task).collect()
    }
}

pub fn people(count: i32) -> Vec<Person> {
    let person = |n| Person {
        id: 0,
        name: format!("Person number {n}"),
        email: (n % 7 != 0).then(|| format!("person{n}@example.com")),
        team: n % TEAMS,
        age: 10 + n % 61,
        active: n % 3 != 0,
        score: f64::from(n) / 8.0,
    };
    (0..count).map(person).collect()
}

/// One way to access the database. Only a whole series of tasks is boxed.
pub trait Library {
    /// Runs the tasks one after another, and returns the last answer.
    fn run(
        &mut self,
        tasks: Vec<Task>,
    ) -> Pin<Box<dyn Future<Output = Result<Option<Answer>>> + '_>>;
}

impl<F: AsyncFnMut(Task) -> Result<Answer>> Library for F {
    fn run(
        &mut self,
        tasks: Vec<Task>,
    ) -> Pin<Box<dyn Future<Output = Result<Option<Answer>>> + '_>> {
        Box::pin(async move {
            let mut last = None;
            for task in tasks {
                last = Some(black_box(self(task).await?));
            }
            Ok(last)
        })
    }
}

pub type Named = (&'static str, Box<dyn Library>);

pub fn named(name: &'static str, run: impl AsyncFnMut(Task) -> Result<Answer> + 'static) -> Named {
    (name, Box::new(run))
}
