//! A conversion keeps the meaning of each value, or is refused.

use doudou_ddl::Allow;

use super::Database;

const UUID: &str = "x'00112233445566778899aabbccddeeff'";

#[tokio::test]
async fn a_new_type_cuts_values_only_when_allowed() {
    // Old type and value, new type and value (empty: always refused), whether it is a loss.
    for (from, old, to, new, loses) in [
        ("int", "300", "text", "'300'", false),
        ("int", "300", "tinyint", "", true),
        ("int", "-3", "decimal(4,2)", "'-3.00'", false),
        ("bigint", "9007199254740993", "double", "9007199254740992.0", true),
        ("binary(2)", "x'fffe'", "text", "", true),
        ("text", "'abc'", "binary(2)", "", true),
        ("time", "45000000", "text", "", true),
        ("int", "45", "time", "", true),
        ("time", "45000000", "time(3)", "45000000", false),
        ("time(3)", "1500000", "time", "1000000", true),
        ("double", "1.5", "float", "1.5", false),
        ("double", "1234567.891", "float", "1234567.875", true),
        ("double", "1e300", "float", "", true),
        ("decimal(4,2)", "'-0.01'", "decimal(4,1)", "'0.0'", true),
        ("double", "1.5", "int", "2", true),
        ("text", "'007'", "int", "7", true),
        ("text", "'äbc'", "varchar(3)", "'äbc'", false),
        ("text", "'äbc'", "varchar(2)", "'äb'", true),
        ("text", "'b'", "enum('a')", "", true),
        ("text", "'x'", "decimal(4,2)", "", true),
        ("text", "'2020-01-02 03:04:05'", "timestamp(2)", "'2020-01-02T03:04:05.00Z'", false),
        ("text", "'2020-01-02T03:04:05+01:00'", "timestamp", "", true),
        ("decimal(4,2)", "'1.25'", "decimal(4,1)", "'1.3'", true),
        ("decimal(4,2)", "'11.25'", "decimal(4,3)", "", true),
        ("datetime(1)", "'2020-01-02T03:04:05.6'", "datetime", "'2020-01-02T03:04:05'", true),
        ("datetime", "'2020-01-02T03:04:05'", "date", "'2020-01-02'", true),
        ("text", "'2020-01-02T24:00:00'", "datetime", "", true),
        ("text", "'2020-02-30'", "date", "", true),
        ("text", "'2020-01-02T23:30:00-05:00'", "date", "", true),
        ("bigint", "1700000000", "timestamp", "", true),
        ("text", "'12'", "int", "12", false),
        ("text", "'twelve'", "int", "", true),
        ("text", "''", "int", "", true),
        ("text", "'12 kg'", "int", "", true),
        ("text", "'1e3'", "int", "", true),
        ("text", "'0x10'", "int", "", true),
        ("text", "'1' || char(0) || '2'", "int", "", true),
        ("text", "'9223372036854775807'", "bigint", "9223372036854775807", false),
        ("text", "'9223372036854775808'", "bigint", "", true),
        ("double", "1e30", "bigint", "", true),
        ("date", "'2020-01-02'", "int", "", true),
        ("enum('Draft','Paid')", "'Paid'", "int", "", true),
        ("enum('2','1')", "'1'", "int", "", true),
        ("text", "'1,5'", "double", "", true),
        ("text", "'NaN'", "float", "", true),
        ("text", "'1e999'", "double", "", true),
        ("text", "'1.5'", "double", "1.5", false),
        ("double", "1e-60", "float", "", true),
        ("text", "'--5'", "decimal(4,2)", "", true),
        ("double", "0.1 + 0.2", "text", "'0.30000000000000004'", false),
        ("int", "12345", "varchar(2)", "", true),
        ("decimal(4,2)", "'12.34'", "varchar(1)", "", true),
        ("json", "'[1, 2]'", "varchar(3)", "", true),
        ("int", "12", "blob", "", true),
        ("text", "'ä'", "blob", "x'c3a4'", false),
        ("text", "'t'", "bool", "1", false),
        ("text", "'FALSE'", "bool", "0", false),
        ("text", "'1'", "bool", "1", false),
        ("text", "'yes'", "bool", "", true),
        ("double", "0.5", "bool", "", true),
        ("char(36)", "'00112233-4455-6677-8899-aabbccddeeff'", "binary(16)", UUID, false),
        ("char(32)", "'00112233445566778899AABBCCDDEEFF'", "binary(16)", UUID, false),
        ("blob", "CAST('00112233445566778899aabbccddeeff' AS BLOB)", "binary(16)", UUID, false),
        ("text", "'sixteen letters.'", "binary(16)", "", true),
        ("blob", "zeroblob(17)", "binary(16)", "", true),
        ("char(36)", "'00112233-4455-6677-8899-aabbccddeeff'", "blob", "", true),
        ("binary(16)", UUID, "char(36)", "", true),
        ("date", "'2020-01-02'", "datetime", "'2020-01-02T00:00:00'", false),
    ] {
        let table = |ty| format!("struct T {{ #[dd(type = {ty:?})] v: Option<String> }}");
        let mut db =
            Database::new(&table(from), &format!("INSERT INTO t VALUES ({old}), (NULL)")).await;
        assert_eq!(db.sync(&table(to), &[Allow::Drop]).await, !loses, "{old} to {to}");
        assert_eq!(db.sync(&table(to), &[Allow::DataLoss]).await, !new.is_empty(), "{old} to {to}");
        let value = if new.is_empty() { old } else { new };
        let expected = db.run(&format!("SELECT quote({value}) || ' NULL'")).await;
        assert_eq!(db.run("SELECT quote(v) FROM t").await, expected);
    }
}

#[tokio::test]
async fn the_columns_of_other_tools_may_mix_storage_classes() {
    for (declared, rows, ty, expected) in [
        ("boolean", "('t'), ('f'), (1), (0), ('true')", "bool", Some("1 0 1 0 1")),
        ("boolean", "('t'), ('maybe')", "bool", None),
        ("", "(1), ('2'), (3.0)", "int", Some("1 2 3")),
        ("", "(1), ('two')", "int", None),
        ("integer", "(1), (x'32')", "int", None),
        ("decimal", "(19.99), (5)", "decimal(6,2)", Some("'19.99' '5.00'")),
        ("datetime", "('2020-01-02 03:04:05+00:00')", "timestamp", Some("'2020-01-02T03:04:05Z'")),
        ("datetime", "('2020-01-02 03:04:05.5+02:00')", "timestamp", None),
        ("datetime", "(2459000.5)", "timestamp", None),
        ("time", "('12:30:00')", "time", None),
    ] {
        let create = format!("CREATE TABLE t (v {declared}); INSERT INTO t VALUES {rows}");
        let mut db = Database::handwritten(&create).await;
        let structs = format!("struct T {{ #[dd(type = {ty:?})] v: String }}");
        let allow: &[_] = if expected.is_some() { &[] } else { &[Allow::Drop, Allow::DataLoss] };
        assert_eq!(db.sync(&structs, allow).await, expected.is_some(), "{rows}");
        if let Some(expected) = expected {
            assert_eq!(db.run("SELECT quote(v) FROM t").await, expected);
        }
    }
}
