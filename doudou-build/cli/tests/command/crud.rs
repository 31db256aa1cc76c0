//! The conventions of tables, and the edits of `doudou crud`. `database.rs` runs such code.

use crate::database::with_sqlite_file;
use crate::support::{Folder, assert_has};

const CHECKSUMS: &str = "find Cargo.toml build.rs src tests -type f | sort | xargs cksum";

#[test]
fn conventions_are_honoured_or_their_tables_are_refused() {
    let mut folder = with_sqlite_file(include_str!("../data/conventions.sql"));
    folder.expect(
        0,
        "doudou new all --database *.db",
        &[
            "Table prefix `t_`",
            "`t_flag.deleted`: #[dd(deleted = 1)]",
            "`t_letter.del_flag`: #[dd(deleted = 2)]",
            "`t_unix.deletedAt`: #[dd(deleted = \"millis\")]",
            "NULL in `t_flag.deleted`",
            "`t_flag.version` is an ordinary field",
            "responses omit `letter.user_pass`",
            "DELETE is permanent in `t_plain`:",
            "No routes for `t_inverse`",
        ],
    );
    assert_eq!(folder.run(0, "cd all/src/svc && echo *"), "flag.rs letter.rs plain.rs unix.rs\n");
    assert_eq!(folder.read("all/src/domain/plain.rs").matches("serde(skip").count(), 1);
    let requests = folder.read("all/src/svc/flag.rs");
    assert_has(&requests, &["CREATE_TIME.set(chrono::Utc::now().timestamp_millis())"]);
    assert_has(&folder.read("all/src/svc/letter.rs"), &["%F %T%.3f"]);
    assert!(!requests.contains("pub create_time") && !requests.contains("pub deleted"));
    assert_has(&folder.read("all/src/domain/flag.rs"), &["#[dd(name = \"t_flag\")]"]);

    folder.expect(2, "doudou new part --database *.db --deleted gnoe", &["column `gnoe`"]);
    folder.expect(
        0,
        "doudou new part --database *.db --tables t_plain --deleted gone",
        &["Soft delete `t_plain.gone`"],
    );
    folder.enter("part");
    let before = folder.run(0, CHECKSUMS);
    folder.expect(2, "doudou crud t_flag t_both", &["choose one with --deleted"]);
    assert_eq!(folder.run(0, CHECKSUMS), before);
    folder.run(0, "doudou crud t_flag t_both --deleted is_del");
    assert_eq!(folder.read("src/svc/flag.rs"), requests);
    assert_has(&folder.read("src/domain/flag.rs"), &["#[dd(deleted = 1)]"]);
    assert_has(&folder.read("Cargo.toml"), &["\"clock\""]);
    assert_eq!(folder.read("src/svc.rs").matches("pub enum").count(), 1);
}

#[test]
fn methods_are_added_once_beside_handwritten_code() {
    let folder = Folder::project("shop");
    let member = "
#[derive(serde::Serialize, doudou_rt::Table)]
#[serde(rename_all = \"camelCase\")]
pub struct Member {
    #[dd(pk, auto)]
    pub id: i64,
    pub password_hash: String,
    pub is_deleted: bool,
}
";
    let domain = "src/domain/mod.rs";
    folder.write(domain, &(folder.read(domain) + member));
    for (field, attribute) in
        [("pub is_deleted", "#[dd(deleted)]"), ("pub password", "#[serde(skip)]")]
    {
        folder.expect(2, "doudou crud Member", &[attribute]);
        folder.replace(domain, field, &format!("{attribute}\n    {field}"));
    }
    let lines = ["Kept your method `get_book`", "`password_hash`, but callers can set it"];
    folder.expect(0, "git add -A && doudou crud book Member", &lines);
    folder.run(1, "git diff src/svc.rs src/shop.rs tests | grep '^-[^-]'");
    assert_has(&folder.read("src/shop.rs"), &["fn update_book(", "fn delete_member("]);
    assert_has(&folder.read("tests/api.rs"), &["a_row_of_member_is_added_and_deleted"]);
    let output = folder.run(0, "doudou generate --check");
    assert!(!output.contains("warning"), "{output}");
    let before = folder.run(0, CHECKSUMS);
    folder.expect(0, "doudou crud Book member", &["has its methods already"]);
    assert_eq!(folder.run(0, CHECKSUMS), before);
}
