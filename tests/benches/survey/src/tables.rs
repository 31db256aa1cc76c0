//! Runs the operations of the ORM and of sqlx on one database.

use doudou_rt::db::{Db, Options, SyncMode};
use doudou_test_support::{mysql_server, postgres_server};

use crate::dao::{TABLES, depot, parcel, tariff};
use crate::measure::{Report, Side, Work, cpu_during};
use crate::with_sqlx::Plain;
use crate::{Result, with_doudou};

const PARCELS: i32 = 100_000;
const DEPOTS: i32 = 20_000;

/// An operation on a number of rows, pages or transactions.
#[derive(Clone, Copy)]
pub enum Operation {
    /// The flag says that a third of the rows omit a column.
    Insert(bool),
    /// Likewise. Half of the rows exist.
    Upsert(bool),
    List,
    Stream,
    StreamSorted,
    StreamAmong,
    ListAmong,
    Children,
    /// Pages of 20 among the rows without a shelf.
    Pages,
    Transactions,
}

const OPERATIONS: [(&str, Operation, usize); 12] = [
    ("insert_many", Operation::Insert(false), 5_000),
    ("insert_many, optional column", Operation::Insert(true), 5_000),
    ("upsert_many", Operation::Upsert(false), 2_000),
    ("upsert_many, optional column", Operation::Upsert(true), 2_000),
    ("list", Operation::List, 10_000),
    ("stream", Operation::Stream, 10_000),
    ("stream, sorted without an index", Operation::StreamSorted, 10_000),
    ("stream of is_in", Operation::StreamAmong, 3_000),
    ("list of is_in", Operation::ListAmong, 3_000),
    ("list_with children", Operation::Children, 2_000),
    ("page_after among NULLs", Operation::Pages, 100),
    ("transaction of two patches", Operation::Transactions, 100),
];

/// Returns a line of an import, and its remark.
pub fn line(number: usize, year: usize, may_omit: bool) -> (tariff::New, Option<String>) {
    let mixed = (number * 7919 + year) as i32;
    let row = tariff::New {
        code: format!("T-{:07}", number * 7919 % 1_000_003),
        carrier: format!("Carrier number {}", mixed % 89),
        zone: format!("zone {}", mixed % 13),
        cents: mixed % 9973,
        days: mixed % 11,
    };
    (row, (!may_omit || number % 3 != 1).then(|| format!("since {year}")))
}

/// Returns the keys of every third parcel.
pub fn keys(count: usize) -> impl Iterator<Item = i64> {
    (1..=count as i64).map(|number| number * 3)
}

pub async fn survey(database: &str, is_wanted: &dyn Fn(&str) -> bool) -> Result<()> {
    let large = ["--innodb-buffer-pool-size=512M"];
    match database {
        "sqlite" => {
            let folder = tempfile::tempdir()?;
            let url = format!("sqlite://{}/survey.db?mode=rwc", folder.path().display());
            compare("SQLite", &url, is_wanted).await
        }
        "postgres" => {
            let server =
                Box::leak(Box::new(postgres_server::private("shared_buffers = 512MB", &[])));
            compare(&server.name.clone(), &server.database("survey").await.url, is_wanted).await
        }
        _ => {
            let server = Box::leak(Box::new(match database {
                "mysql" => mysql_server::private_mysql("", &large),
                _ => mysql_server::private("", &large, &[]),
            }));
            let schema = server.database("survey").await;
            compare(&schema.server.name, &format!("{}?ssl-mode=disabled", schema.url), is_wanted)
                .await
        }
    }
}

async fn compare(title: &str, url: &str, is_wanted: &dyn Fn(&str) -> bool) -> Result<()> {
    let mut options = Options::new(url)?;
    options.sync = SyncMode::Apply;
    let db = Db::connect_with(options).await?;
    db.sync(TABLES).await?;
    db.insert_many((0..DEPOTS).map(|number| depot::New { town: format!("Town {number}") })).await?;
    let parcel = |number: i32| {
        let (depot_id, grams) = ((number % DEPOTS + 1).into(), number * 7919 % 5003);
        parcel::New { depot_id, recipient: format!("Recipient {number}"), grams }
            .with(parcel::SHELF.set((number % 2 == 0).then_some(number % 997)))
    };
    db.insert_many((0..PARCELS).map(parcel)).await?;
    let plain = Plain::connect(url).await?;
    plain.analyze().await?;

    let mut report = Report::default();
    for (name, operation, size) in OPERATIONS.into_iter().filter(|(name, ..)| is_wanted(name)) {
        let cost = async |side, size| {
            if let Operation::Insert(_) | Operation::Upsert(_) = operation {
                plain.empty_tariffs().await?;
            }
            if let Operation::Upsert(_) = operation {
                let old = (0..size).step_by(2).map(|number| line(number, 2026, false).0);
                db.insert_many(old).await?;
            }
            let work = async {
                let count = match side {
                    Side::Doudou => with_doudou::run(&db, operation, size).await?,
                    Side::Plain => plain.run(operation, size).await?,
                };
                assert_eq!(count, size, "{name}");
                Ok(())
            };
            cpu_during(std::process::id(), work).await
        };
        report.add(name, [size, size * 10], Work::Growing, cost).await?;
    }
    report.print(title);
    Ok(())
}
