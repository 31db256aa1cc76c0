//! `doudou diff` on the tables of two revisions.

use crate::support::Folder;

#[test]
fn diff_says_which_table_changes_are_safe_postponed_or_breaking() {
    let folder = Folder::project("tableshop");
    let book = "src/domain/book.rs";
    let price = "    pub price: u32,\n";
    let hidden = |field: &str| format!("    #[serde(skip)]\n    {field},\n");
    folder.replace(
        book,
        price,
        &[price, &hidden("pub stock: u32"), &hidden("pub code: u8")].concat(),
    );
    folder.run(
        0,
        "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm a",
    );
    assert!(!folder.run(0, "doudou diff").contains("tables"));

    folder.replace(book, "pub stock", "#[dd(rename_from = \"stock\")] pub copies");
    folder.replace(book, "pub title", "#[dd(unique, default = \"''\")] pub title");
    folder.replace(book, price, &[price, &hidden("pub isbn: Option<String>")].concat());
    let lines = [
        "safe       book: give `title` a default",
        "safe       book: add the column `isbn`",
        "postponed  book: rename `stock` to `copies`",
        "safe       book: add the unique index (title); the old version fails to write a duplicate",
        "tables: 3 safe, 1 postponed, 0 breaking",
    ];
    folder.expect(0, "doudou diff", &lines);

    folder.replace(book, "code: u8", "code: String");
    folder.expect(
        1,
        "doudou diff",
        &["breaking   book: change `code` from tinyint unsigned to varchar(255): the old version uses"],
    );
    folder.replace("src/main.rs", ".release(", ".sync(");
    folder.expect(0, "doudou diff", &["1 breaking", "warning: `db.sync` doesn't wait"]);
}

#[test]
fn diff_reports_the_additions_that_a_sync_refuses() {
    let folder = Folder::project("enumshop");
    let book = "src/domain/book.rs";
    let price = "    pub price: u32,\n";
    let rest = "#[serde(skip)] pub stock: Option<u16> }
        #[repr(i32)] pub enum Rank { Low = 0, High = 1 }
        pub enum Kind { Shop, Depot";
    folder.replace(book, price, &[price, rest].concat());
    folder.run(
        0,
        "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm a",
    );
    let stock = "pub stock: Option<u16>";
    let beside = |field: &str| format!("{stock}, #[serde(skip)] {field}");
    for (fields, code, text) in [
        (beside("pub kind: Kind"), 1, "`kind`: the existing rows need a variant"),
        (beside("pub rank: Rank"), 1, "`rank`: the existing rows need a variant"),
        (beside("pub kind: Option<Kind>"), 0, "1 safe"),
        (beside("#[dd(default = 1)] pub rank: Rank"), 0, "1 safe"),
        ("pub copies: Option<u32>".to_owned(), 1, "`stock` has a similar type"),
    ] {
        folder.replace(book, stock, &fields);
        folder.expect(code, "doudou diff", &[text]);
        folder.run(0, "git checkout -q .");
    }
}

#[test]
fn diff_follows_the_width_of_columns_where_the_old_version_states_it() {
    const UNKNOWN: &str = "only the database knows";
    const WIDENED: &str = "breaking   book: change `sold_at` from timestamp to datetime(6)";
    const NARROWED: &str = "breaking   book: change `sold_at` from datetime(6) to timestamp";
    const STATED: &str = "#[dd(type = \"timestamp\")]";
    let (narrow, wide) = ("wide-columns = false", "wide-columns = true");

    let folder = Folder::project("wideshop");
    let (manifest, book) = (folder.read("Cargo.toml"), folder.read("src/domain/book.rs"));
    let declare = |line: &str, attribute: &str| {
        folder.write("Cargo.toml", &format!("{manifest}\n[package.metadata.doudou]\n{line}\n"));
        let fields = format!(
            "pub price: u32,
            #[serde(skip)] {attribute} pub sold_at: Option<chrono::DateTime<chrono::Utc>>,
            #[serde(skip)] #[dd(default = \"CURRENT_TIMESTAMP\")] pub seen: chrono::NaiveDateTime,"
        );
        folder.write("src/domain/book.rs", &book.replace("pub price: u32,", &fields));
    };
    let commit = "git -c user.name=a -c user.email=a@example.com commit --allow-empty -qm a";
    for (old_line, new_line, attribute, code, expected) in [
        ("", "", "", 0, ""),
        ("", "", STATED, 0, UNKNOWN),
        ("", narrow, "", 0, UNKNOWN),
        ("", wide, "", 0, UNKNOWN),
        (narrow, narrow, STATED, 0, ""),
        (wide, "", "", 0, ""),
        (narrow, wide, "", 1, WIDENED),
        (wide, narrow, "", 1, NARROWED),
        (wide, wide, STATED, 1, NARROWED),
    ] {
        declare(old_line, "");
        folder.run(0, &format!("git init -q && git add . && {commit}"));
        declare(new_line, attribute);
        let output = folder.run(code, "doudou diff");
        let context = format!("{old_line} -> {new_line} {attribute}: {output}");
        assert!(output.contains(expected), "{context}");
        assert_eq!(output.contains(UNKNOWN), expected == UNKNOWN, "{context}");
        assert_eq!(output.contains("book:"), code == 1, "{context}");
    }
}

#[test]
fn diff_reports_types_that_may_not_read_the_stored_values() {
    let folder = Folder::project("jsonshop");
    let book = "src/domain/book.rs";
    let price = "    pub price: u32,\n";
    let rest =
        "#[serde(skip)] #[sqlx(json)] pub place: Option<Place>, #[serde(skip)] pub state: i32,
        #[serde(skip)] pub rank: Rank }
        #[repr(i32)] pub enum Rank { Low = 1, High = 2 }
        pub enum Kind { Shop, Depot }
        pub struct Place { pub city: String, pub kind: Kind, pub floor: u8, pub near: Vec<Place>,";
    folder.replace(book, price, &[price, rest].concat());
    folder.run(
        0,
        "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm a",
    );
    let lenient =
        r#"pub a: Option<u8>, #[serde(default)] pub b: u8, #[serde(alias = "city")] pub town"#;
    folder.replace(book, "pub city", lenient);
    folder.replace(book, "floor: u8", "floor: Option<i16>");
    assert!(!folder.run(0, "doudou diff").contains("tables"));

    for (old, new) in [
        ("pub near", "pub zip: String, pub near"),
        (", Depot", ""),
        (", High = 2", ""),
        ("state: i32", "state: Rank"),
        ("Option<i16>", "String"),
    ] {
        folder.replace(book, old, new);
    }
    let lines = [
        "`place.zip` is new",
        "`place.kind` has no variant `Depot`",
        "`place.floor` has another type",
        "`rank` has no variant for 2",
        "`state` reads only the numbers",
        "5 breaking",
    ];
    folder.expect(1, "doudou diff", &lines);
}
