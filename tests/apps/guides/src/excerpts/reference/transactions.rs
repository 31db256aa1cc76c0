//! The examples of `reference/transactions.md`.

use doudou_rt::Result;
use doudou_rt::db::{self, Isolation, Transaction};

use super::dao::{post, user};
use super::sample;
use super::sample_tables::User;

#[tokio::test]
async fn rollback() -> Result<()> {
    let db = sample().await?;
    let moved = db.transaction(async |db| {
        db.patch(1, user::POINTS.decrease(3)).await?;
        db.patch(99, user::POINTS.increase(3)).await // there is no such user
    });
    assert!(matches!(moved.await, Err(db::Error::NotFound { .. })));
    assert_eq!(db.get::<User>(1).await?.points, 10); // the first write was rolled back
    Ok(())
}

#[tokio::test]
async fn continue_after_an_error() -> Result<()> {
    let db = sample().await?;
    db.transaction(async |db| {
        for name in ["Ada", "Hedy"] {
            match db.insert(user::New { name: name.into() }).await {
                Ok(_) | Err(db::Error::Duplicate(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    })
    .await?;
    assert!(db.exists(user::NAME.eq("Hedy")).await?); // committed, although Ada was a duplicate
    Ok(())
}

#[tokio::test]
async fn savepoint() -> Result<()> {
    let db = sample().await?;
    db.transaction(async |db| -> db::Result<()> {
        db.patch(1, user::POINTS.set(20)).await?;
        let inner = db.transaction(async |db| {
            db.patch(2, user::POINTS.set(20)).await?;
            db.patch(99, user::POINTS.set(20)).await // fails
        });
        assert!(inner.await.is_err());
        Ok(())
    })
    .await?;
    assert_eq!(db.list(user::all().select(user::POINTS)).await?, [20, 5, 0]);
    Ok(())
}

#[tokio::test]
async fn retries() -> Result<()> {
    let db = sample().await?;
    // Adds a member only while the team has fewer than three, even under concurrent requests.
    let transaction = Transaction::new().isolation(Isolation::Serializable).retries(3);
    let joined = transaction.run(&db, async |db| -> db::Result<bool> {
        let has_room = db.count(user::TEAM_ID.eq(1)).await? < 3;
        if has_room {
            db.patch(3, user::TEAM_ID.set(1)).await?;
        }
        Ok(has_room)
    });
    assert!(joined.await?);
    Ok(())
}

#[tokio::test]
async fn lock_a_row() -> Result<()> {
    let db = sample().await?;
    db.transaction(async |db| -> db::Result<()> {
        let ada = db.one(user::ID.eq(1).for_update()).await?;
        // No other transaction can change her points between the check and the write.
        if ada.points >= 8 {
            db.patch(ada.id, user::POINTS.decrease(8)).await?;
        }
        Ok(())
    })
    .await?;
    Ok(())
}

#[tokio::test]
async fn optimistic_locking() -> Result<()> {
    let db = sample().await?;
    let draft = db.insert(post::New { title: "Draft".into() }).await?;
    let save = |title: &str| {
        let unchanged = post::ID.eq(draft.id).and(post::VERSION.eq(draft.version));
        db.update_where(unchanged, [post::TITLE.set(title), post::VERSION.increase(1)])
    };
    assert_eq!(save("First edit").await?, 1);
    assert_eq!(save("Second edit").await?, 0);
    Ok(())
}

#[tokio::test]
async fn errors() -> Result<()> {
    let db = sample().await?;
    let taken = db.insert(user::New { name: "Ada".into() }).await;
    assert!(matches!(taken, Err(db::Error::Duplicate(user::unique::NAME_IDX))));

    let no_team = db.patch(3, user::TEAM_ID.set(99)).await;
    assert!(matches!(no_team, Err(db::Error::ForeignKey { .. })));
    Ok(())
}
