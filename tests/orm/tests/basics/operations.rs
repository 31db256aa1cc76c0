//! Every operation, with its errors.

use doudou_db::{Condition, Db, Error, Filter, Sortable, count, now};
use doudou_test_support::fails;
use doudou_test_tables::dao::{log, r#match, team, user};
use doudou_test_tables::domain::{Dept, Match, Team, User};
use futures_util::TryStreamExt as _;

use crate::{all_urls, named, names, quoted, start};

on_each!(
    writes,
    writes_without_returning,
    an_insert_can_return_only_its_key,
    writes_in_a_transaction,
    filters,
    relations,
    bulk,
    explicit_ids,
    locks
);

async fn an_insert_can_return_only_its_key(db: Db) {
    let user_id = db.insert_returning_key(named("a")).await.unwrap();
    assert_eq!(db.get::<User>(user_id).await.unwrap().name, "a");
    let new = || r#match::New { user_id, order: "x".into() };
    assert_eq!(db.insert_returning_key(new()).await.unwrap(), ("x".to_owned(), user_id));
    fails!(db.insert_returning_key(new()), Error::Duplicate(_));
}

async fn writes_without_returning(db: Db) {
    writes(db.without_returning()).await;
}

async fn writes_in_a_transaction(db: Db) {
    let all = db.transaction(async |db| -> doudou_db::Result<()> {
        writes(db).await;
        Ok(())
    });
    all.await.unwrap();
}

#[tokio::test]
async fn writes_with_a_prefix() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = start(&url, &[("DB_PREFIX", "é`\"_")]).await.unwrap();
        assert_eq!(
            db.insert_many([log::New {}.with(log::LINE.set("no prefix"))]).await.unwrap(),
            1
        );
        writes(db).await;
    }
}

pub(crate) async fn writes(db: Db) {
    let ada = db.insert(named("Ada").with(user::EMAIL.set("a@x"))).await.unwrap();
    assert_eq!((ada.id, ada.dept, ada.times.updated_at), (1, Dept::Support, None));
    assert_eq!(db.get::<User>(1).await.unwrap(), ada);
    fails!(db.get::<User>(u64::MAX), Error::NotFound { table: "user", .. });
    fails!(db.insert(named("Ada")), Error::Duplicate(user::unique::NAME_IDX));
    fails!(db.insert(named("B").with(user::ID.set(1))), Error::Duplicate(user::unique::PRIMARY));
    fails!(db.insert(team::New { name: "x".repeat(65) }), Error::Invalid { .. }, "name");
    let eve = User { id: 99, name: "Eve".into(), email: None, ..ada.clone() };
    assert_eq!(db.insert(&eve).await.unwrap(), eve);

    for name in ["Eve", "New"] {
        let row = named(name).with(user::EMAIL.set("a@x"));
        fails!(db.upsert(row, user::unique::NAME_IDX), Error::Duplicate(user::unique::EMAIL_IDX));
    }
    fails!(db.upsert(named("Ada"), team::unique::NAME_IDX), Error::Unsupported(_));
    assert_eq!(db.patch(1, user::NAME.set_some(None::<String>)).await.unwrap(), ada);
    let sets = [user::EMAIL.set_some(Some(None)), user::SCORE.set(0)];
    let patched = db.patch(1, sets).await.unwrap();
    assert_eq!((patched.email, patched.score), (None, Some(0)));
    assert!(patched.times.updated_at.is_some());
    assert_eq!(db.patch(99, user::ID.set(98)).await.unwrap().name, "Eve");
    fails!(db.update(&eve), Error::NotFound { .. });
    db.update(&ada).await.unwrap();
    db.update(&ada).await.unwrap();
    assert_eq!(db.get::<User>(1).await.unwrap().email, ada.email);

    let key = || ("a".to_owned(), 1);
    let row = db.insert(r#match::New { user_id: 1, order: "a".into() }).await.unwrap();
    fails!(db.insert(&row), Error::Duplicate(r#match::unique::PRIMARY));
    assert_eq!(db.patch(key(), r#match::TYPE.increase(200)).await.unwrap().r#type, 200);
    fails!(db.patch(key(), r#match::TYPE.increase(200)), Error::Invalid { .. });
    db.delete::<Match>(key()).await.unwrap();
    fails!(db.get::<Match>(key()), Error::NotFound { .. });
    assert_eq!(db.upsert(&row, r#match::unique::PRIMARY).await.unwrap(), row);
    assert_eq!(db.delete_where(user::ID.is_in([0_u64; 0])).await.unwrap(), 0);
    assert_eq!(db.delete_where(Condition::<User>::every_row()).await.unwrap(), 2);
    let restore = user::DELETED_AT.set(None);
    db.update_where(user::ID.eq(1).with_deleted(), restore).await.unwrap();
    assert_eq!(names(&db).await, ["Ada"]);
}

async fn filters(db: Db) {
    use user::{CREATED_AT, DEPT, ID, NAME, SCORE};
    let rows = [("Ada", Some(1)), ("b%_!", None), ("çAd", Some(3))];
    db.insert_many(rows.map(|(name, score)| named(name).with(SCORE.set(score)))).await.unwrap();
    db.patch(3, DEPT.set(Dept::Engineering)).await.unwrap();
    let absent = || NAME.eq_some(None::<String>);
    let many = (2..3000).fold(ID.eq(0), |any, id| any.or(ID.eq(id)));
    let cases: [(Filter<User>, &[u64]); _] = [
        (absent().not(), &[1, 2, 3]),
        (absent().or(ID.eq(2)), &[2]),
        (user::all().or(ID.eq(2)), &[1, 2, 3]),
        (NAME.contains_some(Some("AD")).and(absent()), &[1, 3]),
        (ID.gt_some(Some(1)).and(ID.lt_some(Some(3))), &[2]),
        (ID.ge_some(Some(3)).or(ID.le_some(Some(1))), &[1, 3]),
        (ID.is_in_some(Some([1_u64, 2])).and(ID.ne_some(Some(1))), &[2]),
        (NAME.starts_with_some(Some("A")).or(NAME.ends_with_some(Some("!"))), &[1, 2]),
        (NAME.like_some(Some("A_a")), &[1]),
        (NAME.contains("%").into(), &[2]),
        (NAME.ends_with("AD").into(), &[3]),
        (NAME.ends_with("-ada").into(), &[]),
        (NAME.starts_with("_").into(), &[]),
        (NAME.like(r"_\%%!").into(), &[2]),
        (NAME.length().eq(3).into(), &[1, 3]),
        (NAME.lower().eq(NAME).or(NAME.upper().eq("ADA")).into(), &[1, 2]),
        (SCORE.ne(1).into(), &[3]),
        (SCORE.is(Some(1)).not().into(), &[2, 3]),
        (SCORE.is(None::<i32>).into(), &[2]),
        (ID.between(2, 3).and(ID.lt(u64::MAX)).into(), &[2, 3]),
        (DEPT.gt(Dept::Support).into(), &[3]),
        (CREATED_AT.le(now()).into(), &[1, 2, 3]),
        (CREATED_AT.le(user::UPDATED_AT).into(), &[3]),
        (Filter::<User>::raw("id = ? OR name = '?' OR id = ?", (1, 2)).and(ID.gt(1)), &[2]),
        (many.into(), &[2, 3]),
    ];
    for (filter, ids) in cases {
        assert_eq!(db.list(filter.clone().select(ID)).await.unwrap(), ids, "{filter:?}");
        assert_eq!(db.exists(filter).await.unwrap(), !ids.is_empty());
    }
    fails!(db.list(Filter::<User>::raw("id = ?", ())), Error::Unsupported(_));
    fails!(
        db.query::<i32>(&quoted(&db, "SELECT score FROM user"), ()),
        Error::Decode { .. },
        "score"
    );

    let groups = user::all().select((DEPT, count(), SCORE.sum())).sort(count().asc());
    let page = db.page(groups, 1, 1).await.unwrap();
    assert_eq!((page.items, page.total), (vec![(Dept::Engineering, 1, 3)], 2));
    let totals = user::all().select((SCORE.avg(), SCORE.min(), DEPT.count_distinct()));
    assert_eq!(db.find(totals).await.unwrap(), Some((Some(2.0), Some(1), 2)));

    const SORTABLE: Sortable<User> = Sortable::new(&[("score", SCORE.asc())]);
    let sorted = || user::all().sort(SORTABLE.read("-score").unwrap());
    assert_eq!(db.list(sorted().offset(1).select(ID)).await.unwrap(), [1, 2]);
    assert!(SORTABLE.read("name").unwrap_err().to_string().ends_with("one of: score"));
    let cursor = db.page_after(sorted(), None, 1).await.unwrap().next;
    fails!(db.page_after(user::all(), cursor.as_deref(), 1), Error::Invalid { .. });
    fails!(db.page_after(user::all(), Some("'"), 1), Error::Invalid { .. });
    fails!(db.page(user::all(), 0, 1), Error::Invalid { .. });
    fails!(db.page(user::all(), 1, 0), Error::Invalid { .. });
    assert_eq!(db.page(user::all(), u32::MAX, u32::MAX).await.unwrap().total, 3);
}

async fn relations(db: Db) {
    let core = db.insert(team::New { name: "Core".into() }).await.unwrap();
    let web =
        db.insert(team::New { name: "Web".into() }.with(team::PARENT_ID.set(1))).await.unwrap();
    let ada = db.insert(named("Ada").with(user::TEAM_ID.set(core.id))).await.unwrap();
    let eve = db.insert(named("Eve")).await.unwrap();
    let joined = db.page(user::all().join(user::TEAM_ID), 1, 5).await.unwrap().items;
    assert_eq!(joined, [(ada.clone(), Some(core.clone())), (eve.clone(), None)]);
    let in_core = user::TEAM_ID.has(team::NAME.eq("Core"));
    assert_eq!(db.list(in_core.not()).await.unwrap(), [eve]);
    let children = db.children(vec![web.clone(), core.clone()], user::TEAM_ID).await.unwrap();
    assert_eq!(children, [(web, vec![]), (core, vec![ada.clone()])]);

    let key = "fk_team_id_team_id";
    fails!(db.insert(named("X").with(user::TEAM_ID.set(9))), Error::ForeignKey { .. }, key);
    let rows = [("X", 1), ("Y", 9)].map(|(name, id)| named(name).with(user::TEAM_ID.set(id)));
    fails!(db.insert_many(rows), Error::ForeignKey { .. }, key);
    fails!(db.patch(1, user::TEAM_ID.set(9)), Error::ForeignKey { .. }, key);
    fails!(db.delete::<Team>(1), Error::ForeignKey { .. }, key);
    assert_eq!(db.delete_where(team::PARENT_ID.has(team::NAME.eq("Core"))).await.unwrap(), 1);

    let row = db.insert(r#match::New { user_id: 1, order: "a".into() }).await.unwrap();
    let with_user = || r#match::USER_ID.has(user::all()).join(r#match::USER_ID);
    assert_eq!(db.list(with_user()).await.unwrap(), [(row, ada)]);
    db.delete::<User>(1).await.unwrap();
    assert_eq!(db.count(with_user()).await.unwrap(), 0);
}

/// A generated id never collides with one that was given.
async fn explicit_ids(db: Db) {
    let next = async |name: &str| db.insert(named(name)).await.unwrap().id;
    let with_id = |id: u64| named(&id.to_string()).with(user::ID.set(id));
    db.insert(with_id(3)).await.unwrap();
    assert_eq!(next("a").await, 4);
    db.insert_many([70_000, 9].map(with_id)).await.unwrap();
    assert_eq!(next("b").await, 70_001);
    db.insert(with_id(5)).await.unwrap();
    assert_eq!(next("c").await, 70_002);
    db.transaction(async |db| db.upsert(with_id(70_010), user::unique::PRIMARY).await)
        .await
        .unwrap();
    assert_eq!(next("d").await, 70_011);
    db.patch(5, user::ID.set(70_020)).await.unwrap();
    assert!(next("e").await > 70_011);
}

/// Every kind of query can lock its rows.
async fn locks(db: Db) {
    db.insert(named("a").with(user::SCORE.set(2))).await.unwrap();
    let locked = || user::all().for_update();
    let all = db.transaction(async |db| -> doudou_db::Result<()> {
        assert_eq!(db.list(locked().join(user::TEAM_ID)).await?.len(), 1);
        assert_eq!(
            db.list(locked().select((user::DEPT, user::SCORE.sum()))).await?,
            [(Dept::Support, 2)]
        );
        assert_eq!((db.count(locked()).await?, db.page(locked(), 1, 5).await?.total), (1, 1));
        assert_eq!(db.page_after(locked().sort(user::SCORE.asc()), None, 5).await?.items.len(), 1);
        Ok(())
    });
    all.await.unwrap();
}

async fn bulk(db: Db) {
    let row = |n: i32| {
        let sets = [user::SCORE.set_some((n > 5).then_some(n)), user::CREATED_AT.set(now())];
        named(&n.to_string()).with(sets)
    };
    fails!(db.insert_many((0..1200).chain([0]).map(row)), Error::Duplicate(_));
    assert_eq!(db.insert_many((0..0).map(row)).await.unwrap(), 0);
    assert_eq!(db.insert_many((0..1200).map(row)).await.unwrap(), 1200);
    let streamed: Vec<User> = db.stream(user::all()).try_collect().await.unwrap();
    assert!(streamed.into_iter().map(|user| user.name).eq((0..1200).map(|n| n.to_string())));
    // 18 MiB exceed the server's packet limit.
    let line = log::New {}.with(log::LINE.set("x".repeat(1 << 20)));
    assert_eq!(db.insert_many(vec![line; 18]).await.unwrap(), 18);
    assert_eq!(db.insert_many(vec![log::New {}; 2]).await.unwrap(), 2);
}
