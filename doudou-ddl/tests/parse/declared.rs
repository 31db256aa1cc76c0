//! The declared model, and the checks that depend on the database.

use std::sync::atomic::{AtomicUsize, Ordering};

use doudou_ddl::Parsed;
use doudou_ddl::parse::declare;
use doudou_schema::Kind;
use doudou_schema::declared::{Auto, Deferral, IndexKey, Nulls, TableName, Type};

/// A domain with all that only PostgreSQL has.
pub(crate) const RICH: &str = r#"
    pub enum OrderState { Open, Paid }
    #[sqlx(type_name = "auth.\"Odd.Role\"")] pub enum Role { Admin }

    #[derive(Table)]
    #[dd(schema = "auth", unlogged, pk(name = "accounts", columns(id), deferrable))]
    pub struct Account {
        #[dd(auto = "always", sequence = "INCREMENT BY 2")] pub id: i64,
        #[dd(unique(nulls_not_distinct, constraint), type = "citext")] pub email: Option<String>,
        #[dd(index(method = "gin", ops = "array_ops"))] pub roles: Vec<Option<Role>>,
        pub token: Uuid,
        #[dd(deleted = 0, live = 1)] pub active: bool,
        pub seen_from: IpAddr,
    }

    #[derive(Table)]
    #[dd(partition_by = "RANGE (day)", exclude(name = "one", sql = "USING gist (day WITH =)"))]
    #[dd(check(expr = "note::text !~ '^$'", not_valid, no_inherit))]
    #[dd(index(columns(note collation = "C" ops = "text_pattern_ops" desc nulls_last, day nulls_first),
               include(state), where = "state = 'Open'", options = "fillfactor = 70"))]
    pub struct Order {
        // doudou: keep
        #[dd(references(Account.id, on_delete = "set null", on_delete_sets(account), deferred,
                        match_full, not_valid, not_enforced))]
        pub account: Option<i64>,
        pub day: NaiveDate,
        pub state: OrderState,
        pub note: String,
    }

    #[derive(Table)]
    #[dd(partition_of(Order, values = "DEFAULT"), index(columns(day)))]
    pub struct OtherOrders;

    #[derive(Table)] #[dd(inherits(Account))] pub struct Admin { pub id: i64 }
"#;

fn read(domain: &str, kind: Kind) -> Parsed {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    let number = NEXT.fetch_add(1, Ordering::Relaxed);
    let package =
        std::env::temp_dir().join(format!("doudou-declared-{}-{number}", std::process::id()));
    std::fs::create_dir_all(&package).unwrap();
    let manifest = "[package.metadata.doudou]\nwide-columns = false\n";
    std::fs::write(package.join("Cargo.toml"), manifest).unwrap();
    let file = package.join("domain.rs");
    std::fs::write(&file, domain).unwrap();
    let parsed = declare(&file, "app_", kind).unwrap();
    std::fs::remove_dir_all(package).unwrap();
    parsed
}

fn errors(domain: &str, kind: Kind) -> Vec<String> {
    read(domain, kind).diagnostics.iter().map(|diagnostic| diagnostic.message.clone()).collect()
}

fn name(namespace: Option<&str>, name: &str) -> TableName {
    TableName { namespace: namespace.map(str::to_owned), name: name.to_owned() }
}

#[test]
fn fields_keep_their_meaning_and_their_sql() {
    let parsed = read(RICH, Kind::Postgres);
    assert_eq!(parsed.diagnostics.to_string(), "");
    let [account, order, partition, admin] = &parsed.schema.tables[..] else { panic!() };
    let role = Type::Enum { name: name(Some("auth"), "Odd.Role"), labels: vec!["Admin".into()] };
    let types: Vec<_> = account.columns[1..].iter().map(|column| column.ty.clone()).collect();
    assert_eq!(types, [Type::Text, Type::List(role.into()), Type::Uuid, Type::Bool, Type::Address]);
    assert_eq!(account.columns[0].auto, Some(Auto::Always));
    assert_eq!(account.columns[1].sql_type.as_deref(), Some("citext"));
    let key = account.primary_key.as_ref().unwrap();
    assert_eq!((&*key.name, key.deferral), ("accounts", Deferral::Deferrable));
    assert!(parsed.places.contains_key("auth.app_account"));

    assert!(
        matches!(&order.columns[2].ty, Type::Enum { name, .. } if name.name == "app_order_state")
    );
    let index = &order.indexes[0];
    let key = &order.foreign_keys[0];
    let part = &index.parts[0];
    assert_eq!(
        (part.collation.as_deref(), part.ops.as_deref()),
        (Some("C"), Some("text_pattern_ops"))
    );
    assert_eq!((part.descending, part.nulls), (true, Some(Nulls::Last)));
    assert_eq!(
        (&index.include[..], index.condition.as_deref()),
        (&["state".to_owned()][..], Some("state = 'Open'"))
    );
    assert_eq!((&key.parent, key.deferral), (&account.full_name(), Deferral::Deferred));

    assert_eq!(partition.partition_of, Some((name(None, "app_order"), "DEFAULT".to_owned())));
    assert_eq!(partition.indexes[0].parts[0].key, IndexKey::Column("day".to_owned()));
    assert_eq!(admin.inherits, [account.full_name()]);
}

#[test]
fn a_database_refuses_by_name_what_it_lacks() {
    for kind in [Kind::MySql, Kind::Sqlite] {
        let errors = errors(RICH, kind);
        let attributes = "schema deferrable sequence nulls_not_distinct exclude not_valid no_inherit \
                          on_delete_sets deferred match_full not_enforced partition_of inherits";
        for attribute in attributes.split(' ') {
            let expected = format!("`{attribute}` needs PostgreSQL");
            assert!(errors.contains(&expected), "{expected}: {errors:#?}");
        }
    }
}

#[test]
fn only_mysql_has_mysqls_limits() {
    for field in [
        r#"#[dd(type = "text", unique)] pub a: String"#,
        r#"#[dd(type = "varchar(20000)")] pub a: String"#,
        r#"#[dd(type = "varchar(1000)", index)] pub a: String"#,
    ] {
        let domain = format!("#[derive(Table)] pub struct A {{ {field} }}");
        let counts =
            [Kind::MySql, Kind::Sqlite, Kind::Postgres].map(|kind| errors(&domain, kind).len());
        assert_eq!(counts, [1, 0, 0], "{field}");
    }
}

#[test]
fn mistakes_are_errors_on_every_database() {
    for fields in [
        "#[dd(pk)] pub a: Option<i32>",
        "#[dd(pk, auto)] pub a: String",
        "#[dd(pk, auto, default = 1)] pub a: i32",
        r#"#[dd(default = "jack")] pub a: String"#,
        r#"pub a: i32, #[dd(name = "a")] pub b: i32"#,
        "#[dd(index(deferred))] pub a: i32",
        "pub a: Vec<Vec<i32>>",
    ] {
        let domain = format!("#[derive(Table)] pub struct A {{ {fields} }}");
        for kind in [Kind::MySql, Kind::Sqlite, Kind::Postgres] {
            assert_eq!(errors(&domain, kind).len(), 1, "{fields} on {kind:?}");
        }
    }
}

/// Counts the warnings on MySQL, SQLite and PostgreSQL. Each must contain `text`.
fn count_warnings(domain: &str, text: &str) -> [usize; 3] {
    [Kind::MySql, Kind::Sqlite, Kind::Postgres].map(|kind| {
        let found = read(domain, kind).diagnostics;
        assert!(
            !found.has_errors() && found.iter().all(|diagnostic| diagnostic.message.contains(text)),
            "{found}"
        );
        found.iter().count()
    })
}

#[test]
fn a_decimal_with_two_implied_places_is_a_warning() {
    for (item, expected) in [
        ("pub struct A { rate: Decimal }", [1, 1, 0]),
        ("pub struct A { rate: Option<Rate> } type Rate = Decimal;", [1, 1, 0]),
        (r#"pub struct A { #[dd(type = "decimal(6,2)")] rate: Decimal }"#, [0; 3]),
        ("#[dd(view)] pub struct A { rate: Decimal }", [0; 3]),
    ] {
        let domain = format!("#[derive(Table)] {item}");
        assert_eq!(count_warnings(&domain, "`rate` is a `decimal(6,2)`"), expected, "{item}");
    }
}

#[test]
fn a_bare_name_of_both_tables_in_a_fill_is_a_warning() {
    for (sql, expected) in [
        ("(SELECT count(*) FROM app_review WHERE book_id = id)", 1),
        ("(select count(*) from other o, app_review r where (r.book_id = ID) or id = 0)", 1),
        (r#"(SELECT count(*) FROM other JOIN "app_review" ON book_id = "id")"#, 1),
        ("(SELECT count(*) FROM app_book b WHERE b.id < id)", 1),
        ("(SELECT count(*) FROM app_review WHERE book_id IN (SELECT id))", 1),
        // A build doesn't know the prefix that the service will have.
        ("(SELECT count(*) FROM north_app_review WHERE book_id = id)", 1),
        ("(SELECT count(*) FROM app_review WHERE book_id = app_book.id)", 0),
        ("id + (SELECT max(r.id) AS id FROM app_review r WHERE title = 'id') + id", 0),
        ("(SELECT count(*) FROM app_review JOIN other USING (book_id, id))", 0),
        ("(SELECT max(app_review) FROM other WHERE book = id)", 0),
    ] {
        let domain = format!(
            "#[derive(Table)] pub struct Review {{ id: i64, book_id: i64, count: i64 }}
             #[derive(Table)] pub struct Book {{ id: i64, title: String, #[dd(fill = {sql:?})] count: i64 }}"
        );
        assert_eq!(count_warnings(&domain, "write `app_book.id`"), [expected; 3], "{sql}");
    }
}

#[test]
fn a_length_in_bytes_in_a_fill_is_a_warning() {
    for (sql, expected) in [
        ("length(title)", 1),
        ("1 + LENGTH (trim(title))", 1),
        ("char_length(title) + octet_length(title)", 0),
        ("length(cover)", 0),
        ("'length(title)'", 0),
    ] {
        let domain = format!(
            "#[derive(Table)] pub struct Book {{ title: String, cover: Vec<u8>, #[dd(fill = {sql:?})] n: i64 }}"
        );
        assert_eq!(count_warnings(&domain, "counts bytes"), [expected, 0, 0], "{sql}");
    }
}

#[test]
fn a_stored_number_that_depends_on_a_position_is_an_error() {
    for (item, expected) in [
        ("#[repr(i32)] pub enum State { Open, Done }", 1),
        ("#[repr(i32)] pub enum State { Open = 1, Done }", 1),
        ("#[repr(i32)] pub enum State { Open = 0, Done = 1 }", 0),
        ("pub enum State { Open, Done }", 0),
        ("type State = i32; #[repr(i32)] pub enum Unused { Open }", 0),
    ] {
        let domain =
            format!("{item} #[derive(Table)] pub struct A {{ a: State, b: Option<State> }}");
        let found = read(&domain, Kind::MySql).diagnostics;
        assert_eq!(
            found.to_string().matches("follows from its position").count(),
            expected,
            "{item}"
        );
        assert_eq!(found.has_errors(), expected > 0, "{item}");
    }
}

#[test]
fn a_cascade_that_a_soft_delete_does_not_cause_is_a_warning() {
    for (mark, comment, action, expected) in [
        ("#[dd(deleted)]", "", "cascade", 1),
        ("#[dd(deleted)]", "", "set null", 1),
        ("#[dd(deleted)]", "", "restrict", 0),
        ("#[dd(deleted)]", "// doudou: keep", "cascade", 0),
        ("", "", "cascade", 0),
    ] {
        let domain = format!(
            "#[derive(Table)] pub struct Book {{ #[dd(pk)] id: i64, {mark} gone: bool }}
             #[derive(Table)] pub struct Review {{
                 {comment}
                 #[dd(references(Book.id, on_delete = {action:?}))] book_id: Option<i64>,
             }}"
        );
        assert_eq!(count_warnings(&domain, "a soft delete of"), [expected; 3], "{action}");
    }
}
