//! A protected database accepts only a saved plan, and the plans that its release saved apply.

use std::path::PathBuf;

use doudou_rt::Result;
use doudou_test_support::ddl_program::Folder;

use crate::restore::restore;
use crate::sets::{Release, Restored, Set, path, read};

const FIRST_WITH_PROTECTION: Release = (0, 1, 11);

/// The dropped index needs no flag, because the database has a record that it is doudou's.
const APPLY: &str = "sync --plan saved.plan --any-database --allow-drop=book.shelf";

on_each_set!("library");

async fn check(set: &Set, restored: &Restored) -> Result<()> {
    if set.release >= FIRST_WITH_PROTECTION {
        check_protection(restored).await?;
    }
    check_plan(restored, &read(&set.file("narrow.plan"))).await?;
    let second = restore(set.database, &read(&set.file("sql"))).await;
    check_plan(&second, &read(&set.file("wide.plan"))).await
}

/// Makes the folder a package with the new structs and this line of metadata. Returns its domain.
fn package(folder: &Folder, metadata: &str) -> PathBuf {
    let manifest =
        format!("[package]\nname = \"library\"\n[package.metadata.doudou]\n{metadata}\n");
    folder.write("Cargo.toml", &manifest);
    folder.write("src/domain.rs", &read(&path("programs/library/after.rs")));
    folder.0.join("src/domain.rs")
}

async fn check_protection(restored: &Restored) -> Result<()> {
    let domain = package(&restored.folder, "");
    restored.ddl(&domain, "sync --allow-drop").await.ended(1).prints("the database is protected");

    // A service can't create its tables either.
    let db = restored.connect(&[("DB_SYNC", "apply")]).await?;
    let refusal = db.sync(forum::dao::TABLES).await.unwrap_err();
    assert!(refusal.to_string().contains("the database is protected"), "{refusal}");
    db.close().await;
    Ok(())
}

async fn check_plan(restored: &Restored, plan: &str) -> Result<()> {
    restored.folder.write("saved.plan", plan);
    // No column of the library depends on the mapping, so each one plans the saved SQL.
    for metadata in ["wide-columns = false", "wide-columns = true"] {
        let domain = package(&restored.folder, metadata);
        restored.ddl(&domain, &format!("{APPLY} --dry-run")).await.ended(0);
    }
    let domain = package(&restored.folder, "");
    restored.ddl(&domain, APPLY).await.ended(0);
    restored.ddl(&domain, "check").await.ended(0);

    let db = restored.connect(&[]).await?;
    let sql = "SELECT name, heading FROM book JOIN writer ON writer.id = author_id \
               WHERE prizes = 0 AND cents IN (990, 1290) ORDER BY cents";
    let books: Vec<(String, String)> = db.query(sql, ()).await?;
    assert_eq!(books, [("Austen".into(), "EMMA".into()), ("Joyce".into(), "ULYSSES".into())]);
    db.close().await;
    Ok(())
}
