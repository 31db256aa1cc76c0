//! Lists with relations that read only some columns.

use doudou_db::{Db, Error, children, count, parent};
use doudou_test_support::fails;
use doudou_test_tables::dao::{team, user};

use crate::named;
use crate::recording::recorded;

on_each!(a_selection_has_the_relations_of_its_row);

async fn a_selection_has_the_relations_of_its_row(db: Db) {
    let id = db.insert(team::New { name: "core".into() }).await.unwrap().id;
    db.insert(named("Ada").with(user::TEAM_ID.set(id))).await.unwrap();
    db.insert(named("Bob")).await.unwrap();
    let newest = || user::all().sort(user::ID.desc()).limit(5);
    let folded = || parent(user::TEAM_ID).select(team::NAME);
    let separate = || parent(user::TEAM_ID).filter(team::ID.gt(0)).select(team::NAME);
    let row = |name: &str, team: Option<&str>| {
        (name.to_owned(), team.map(str::to_owned), team.map(str::to_owned))
    };
    let entry = recorded(async {
        for relations in [(folded(), separate()), (separate(), folded()), (separate(), separate())]
        {
            let rows = db.select_with(newest(), user::NAME, relations).await.unwrap();
            assert_eq!(rows, [row("Bob", None), row("Ada", Some("core"))]);
        }
        let rows = db.select_with(newest(), user::NAME.upper(), (folded(), separate())).await;
        assert_eq!(rows.unwrap(), [row("BOB", None), row("ADA", Some("core"))]);
    });
    let entry = entry.await;
    let spans: String = entry.spans.iter().map(|span| entry.text(span.text).to_string()).collect();
    assert!(spans.contains("doudou_parent") && !spans.contains("email"), "{spans}");
    let members = || children(user::TEAM_ID).select(user::NAME);
    let rows = db.select_with(team::all(), (team::NAME, team::ID), members()).await.unwrap();
    assert_eq!(rows, [(("core".to_owned(), id), vec!["Ada".to_owned()])]);
    fails!(db.select_with(team::all(), count(), members()), Error::Unsupported(_), "aggregate");
}
