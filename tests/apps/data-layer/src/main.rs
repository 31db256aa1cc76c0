pub mod domain;
doudou_rt::include_tables!(pub mod dao, "domain");

use dao::{team, user};
use domain::{Team, User};
use doudou_rt::db::{self, Db, Sortable, Transaction, count};

#[tokio::main]
async fn main() -> doudou_rt::Result<()> {
    let db = Db::from_env().await?;
    db.sync(dao::TABLES).await?;
    write(&db).await?;
    read(&db, Some("a".into()), None).await?;
    transfer(&db).await?;
    assert!(matches!(found_team(&db, "Web", "Ada").await, Err(TeamError::NameTaken)));
    assert!(!db.exists(team::NAME.eq("Web")).await?);
    Ok(())
}

async fn write(db: &Db) -> db::Result<()> {
    let core = db.insert(team::New { name: "Core".into() }).await?;
    let ada = db.insert(user::New { name: "Ada".into() }.with(user::TEAM_ID.set(core.id))).await?;
    db.insert_many(["Grace", "Radia"].map(|name| user::New { name: name.into() })).await?;

    let row = user::New { name: "Ada".into() }.with(user::EMAIL.set("ada@example.com"));
    assert_eq!(db.upsert(row, user::unique::NAME_IDX).await?.id, ada.id);

    let again = || user::New { name: "Ada".into() };
    db.upsert_with(again(), user::unique::NAME_IDX, user::POINTS.increase(2)).await?;
    assert!(db.insert_or_ignore(again()).await?.is_none());

    db.patch(ada.id, [user::EMAIL.set(None), user::POINTS.increase(8)]).await?;
    db.delete_where(user::NAME.eq("Radia")).await?;
    Ok(())
}

const SORTABLE: Sortable<User> =
    Sortable::new(&[("name", user::NAME.asc()), ("points", user::POINTS.asc())]);

async fn read(db: &Db, name: Option<String>, team_id: Option<u32>) -> db::Result<()> {
    let ada: User = db.get(1).await?;
    assert_eq!(ada.points, 10);

    let filter = user::NAME.contains_some(&name).and(user::TEAM_ID.eq_some(team_id));
    let query = filter.sort(SORTABLE.read("-points,name")?);
    assert_eq!(db.page(query.clone(), 1, 20).await?.total, 2);
    let first = db.page_after(query.clone(), None, 1).await?;
    let second = db.page_after(query, first.next.as_deref(), 1).await?;
    assert_eq!(second.items[0].name, "Grace");

    let sizes = db.list(user::all().select((user::TEAM_ID, count()))).await?;
    assert_eq!(sizes, [(None, 1), (Some(1), 1)]);
    let names: Vec<String> = db.query("SELECT name FROM team WHERE id > ?", (0,)).await?;
    assert_eq!(names, ["Core"]);
    Ok(())
}

async fn transfer(db: &Db) -> db::Result<()> {
    let steps = [(1, user::POINTS.decrease(3)), (2, user::POINTS.increase(3))];
    let transfer = Transaction::new().retries(3).run(db, async move |db| -> db::Result<()> {
        for (id, step) in steps {
            db.patch(id, step).await?;
        }
        Ok(())
    });
    transfer.await
}

#[derive(Debug)]
pub enum TeamError {
    NameTaken,
    Storage(db::Error),
}

impl From<db::Error> for TeamError {
    fn from(error: db::Error) -> Self {
        match error {
            db::Error::Duplicate(user::unique::NAME_IDX) => Self::NameTaken,
            other => Self::Storage(other),
        }
    }
}

async fn found_team(db: &Db, name: &str, founder: &str) -> Result<Team, TeamError> {
    db.transaction(async |db| {
        let team = db.insert(team::New { name: name.into() }).await?;
        db.insert(user::New { name: founder.into() }.with(user::TEAM_ID.set(team.id))).await?;
        Ok(team)
    })
    .await
}

#[tokio::test]
async fn the_founder_is_a_member() {
    let db = Db::test(dao::TABLES).await;
    found_team(&db, "Web", "Hedy").await.unwrap();
    assert_eq!(db.count(user::TEAM_ID.has(team::NAME.eq("Web"))).await.unwrap(), 1);
}
