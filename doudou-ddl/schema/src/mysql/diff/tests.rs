//! Plans between tables written as SQL, without a server.

#[allow(dead_code, reason = "the other fixtures are for doudou-model")]
#[path = "../../../../model/src/mysql/normalise/servers.rs"]
mod servers;

use super::{Options, diff};
use crate::mysql::model::{Charsets, Flavor, Schema, Server};
use crate::mysql::sql::read_table;
use crate::plan::{Plan, Risk};
use servers::{mariadb1011, mysql9};

fn schema(tables: &[&str]) -> Schema {
    let tables = tables.iter().map(|text| read_table(text).unwrap()).collect();
    Schema { tables, views: Vec::new() }
}

fn plan_on(server: &Server, before: &[&str], after: &[&str]) -> Plan {
    let actual = schema(before);
    let desired = schema(after);
    let options = Options { prune: true, ..Options::default() };
    let plan = diff(&desired, &actual, server, &options).unwrap();
    assert_eq!(diff(&desired, &desired, server, &options), Ok(Plan::default()));
    plan
}

fn statements(before: &[&str], after: &[&str]) -> Vec<String> {
    let plan = plan_on(&mariadb1011(), before, after);
    plan.statements.into_iter().map(|statement| statement.sql).collect()
}

#[test]
fn equal_tables_produce_no_statements() {
    let table = "CREATE TABLE `t` (`id` int NOT NULL, `a` varchar(9), PRIMARY KEY (`id`))";
    assert_eq!(statements(&[table], &[table]), [""; 0]);
}

#[test]
fn many_changes_are_one_statement() {
    let before = "CREATE TABLE `t` (`id` int NOT NULL, `a` varchar(9), `b` int, `c` int, PRIMARY KEY (`id`), KEY `i` (`b`)) COMMENT='x'";
    let after = "CREATE TABLE `t` (`n` int, `id` bigint NOT NULL, `c` int DEFAULT 1, `a` varchar(20), PRIMARY KEY (`id`), UNIQUE KEY `u` (`a`)) COMMENT='y'";
    let expected = "ALTER TABLE `t` DROP INDEX `i`, DROP COLUMN `b`, ADD COLUMN `n` int FIRST, MODIFY COLUMN `id` bigint NOT NULL, MODIFY COLUMN `c` int DEFAULT 1 AFTER `id`, MODIFY COLUMN `a` varchar(20), ADD UNIQUE KEY `u` (`a`), COMMENT='y'";
    assert_eq!(statements(&[before], &[after]), [expected]);
}

#[test]
fn joined_columns_widen_together() {
    let parent = |ty: &str| format!("CREATE TABLE `p` (`id` {ty} NOT NULL, PRIMARY KEY (`id`))");
    let child = |ty: &str| {
        format!(
            "CREATE TABLE `c` (`p_id` {ty}, KEY `f` (`p_id`), CONSTRAINT `f` FOREIGN KEY (`p_id`) REFERENCES `p` (`id`))"
        )
    };
    let old = [child("int"), parent("int")];
    let new = [child("bigint"), parent("bigint")];
    let old = old.each_ref().map(|text| &**text);
    let new = new.each_ref().map(|text| &**text);
    let expected = [
        "ALTER TABLE `c` DROP FOREIGN KEY `f`",
        "ALTER TABLE `p` MODIFY COLUMN `id` bigint NOT NULL",
        "ALTER TABLE `c` MODIFY COLUMN `p_id` bigint",
        "ALTER TABLE `c` ADD CONSTRAINT `f` FOREIGN KEY (`p_id`) REFERENCES `p` (`id`)",
    ];
    assert_eq!(statements(&old, &new), expected);
}

#[test]
fn tables_with_cyclic_foreign_keys_are_created_and_dropped() {
    let cycle = [
        "CREATE TABLE `a` (`id` int NOT NULL, `b` int, PRIMARY KEY (`id`), KEY `fa` (`b`), CONSTRAINT `fa` FOREIGN KEY (`b`) REFERENCES `b` (`id`))",
        "CREATE TABLE `b` (`id` int NOT NULL, `a` int, PRIMARY KEY (`id`), KEY `fb` (`a`), CONSTRAINT `fb` FOREIGN KEY (`a`) REFERENCES `a` (`id`))",
    ];
    let made = statements(&[], &cycle);
    assert_eq!(made.len(), 3);
    assert!(made[2].starts_with("ALTER TABLE `b` ADD CONSTRAINT `fb`"), "{made:?}");
    let dropped = ["ALTER TABLE `b` DROP FOREIGN KEY `fb`", "DROP TABLE `a`", "DROP TABLE `b`"];
    assert_eq!(statements(&cycle, &[]), dropped);
}

#[test]
fn a_foreign_key_of_the_same_name_takes_two_statements() {
    let table = |rule: &str| {
        format!(
            "CREATE TABLE `t` (`id` int NOT NULL, `up` int, PRIMARY KEY (`id`), KEY `f` (`up`), CONSTRAINT `f` FOREIGN KEY (`up`) REFERENCES `t` (`id`){rule})"
        )
    };
    let expected = [
        "ALTER TABLE `t` DROP FOREIGN KEY `f`",
        "ALTER TABLE `t` ADD CONSTRAINT `f` FOREIGN KEY (`up`) REFERENCES `t` (`id`) ON DELETE CASCADE",
    ];
    assert_eq!(statements(&[&table("")], &[&table(" ON DELETE CASCADE")]), expected);
    assert_eq!(statements(&[&table("")], &[&table(" ON DELETE RESTRICT")]), [""; 0]);
}

#[test]
fn full_text_indexes_come_one_by_one() {
    let before = "CREATE TABLE `t` (`a` text, `b` text)";
    let after =
        "CREATE TABLE `t` (`a` text, `b` text, FULLTEXT KEY `x` (`a`), FULLTEXT KEY `y` (`b`))";
    assert_eq!(statements(&[before], &[after]).len(), 2);
}

#[test]
fn virtual_to_stored_recreates_the_column_and_its_index() {
    let table = |kind: &str| {
        format!(
            "CREATE TABLE `t` (`a` int, `v` int GENERATED ALWAYS AS (`a` + 1) {kind}, KEY `i` (`v`))"
        )
    };
    let plan = plan_on(&mysql9(), &[&table("VIRTUAL")], &[&table("STORED")]);
    let sql = &plan.statements[0].sql;
    assert!(sql.contains("DROP INDEX `i`, DROP COLUMN `v`, ADD COLUMN `v`"), "{sql}");
    assert!(sql.ends_with("AFTER `a`, ADD KEY `i` (`v`)"), "{sql}");
    assert_eq!(plan.statements[0].risk(), Risk::MayFail);
}

#[test]
fn narrowing_may_fail_and_has_a_row_count_query() {
    let table = |ty: &str| format!("CREATE TABLE `t` (`a` {ty})");
    let plan = plan_on(&mariadb1011(), &[&table("varchar(80)")], &[&table("varchar(40)")]);
    let change = plan.changes().next().unwrap();
    assert_eq!(change.risk, Risk::MayFail);
    let stake = change.at_stake.as_ref().unwrap();
    assert_eq!(stake.to_string(), "rows longer than 40 characters");
    assert!(stake.query.contains("LEFT(CONVERT(`a` USING latin1), 40)"), "{stake:?}");
}

/// Returns the clauses between two definitions of the table `t` on MySQL.
fn mysql_clauses(before: &str, after: &str) -> String {
    let [before, after] = [before, after].map(|body| format!("CREATE TABLE t {body}"));
    let plan = plan_on(&mysql9(), &[&before], &[&after]);
    assert!(plan.changes().all(|change| change.risk < Risk::LosesData), "{plan:?}");
    plan.statements
        .iter()
        .map(|statement| statement.sql.replace("ALTER TABLE `t` ", ""))
        .collect::<Vec<_>>()
        .join("; ")
}

#[test]
fn options_are_kept_or_reset_with_valid_syntax() {
    for (before, after, expected) in [
        ("ENCRYPTION='Y' AUTOEXTEND_SIZE=4194304 TABLESPACE `s` STORAGE DISK", "", ""),
        ("DATA DIRECTORY='/a/' SECONDARY_ENGINE=RAPID", "", ""),
        ("AUTOEXTEND_SIZE=4194304", "AUTOEXTEND_SIZE=4M", ""),
        ("ENCRYPTION='Y'", "ENCRYPTION='N'", "ENCRYPTION='N'"),
        ("AUTOEXTEND_SIZE=4194304", "AUTOEXTEND_SIZE=0", "AUTOEXTEND_SIZE=0"),
        ("TABLESPACE `s`", "TABLESPACE=DEFAULT", "TABLESPACE=innodb_file_per_table"),
        ("", "STORAGE DISK", "STORAGE DISK"),
        ("INSERT_METHOD=LAST UNION=(`a`)", "", "INSERT_METHOD=NO, UNION=()"),
        ("STATS_PERSISTENT=1", "", "STATS_PERSISTENT=DEFAULT"),
        ("COLLATE=utf8mb4_general_ci", "CHARSET=utf8mb4", ""),
        (
            "COLLATE=utf8mb4_bin",
            "CHARSET=utf8mb4",
            "DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci",
        ),
    ] {
        assert_eq!(
            mysql_clauses(&format!("(`a` int) {before}"), &format!("(`a` int) {after}")),
            expected,
            "{before}"
        );
    }
}

#[test]
fn a_generated_key_stays_until_a_declared_one_replaces_it() {
    let before = "(`my_row_id` bigint unsigned NOT NULL AUTO_INCREMENT /*!80023 INVISIBLE */, \
                  `a` int NOT NULL, PRIMARY KEY (`my_row_id`))";
    assert_eq!(mysql_clauses(before, "(`a` int NOT NULL)"), "");
    assert_eq!(
        mysql_clauses(before, "(`a` int NOT NULL, PRIMARY KEY (`a`))"),
        "DROP PRIMARY KEY, DROP COLUMN `my_row_id`, ADD PRIMARY KEY (`a`)"
    );
}

#[test]
fn a_type_that_holds_every_value_is_no_loss() {
    for (before, after) in [
        ("float(7,2)", "float(9,2)"),
        ("bigint", "decimal(65,0)"),
        ("char(9)", "char(9) CHARACTER SET utf16"),
    ] {
        assert!(
            mysql_clauses(&format!("(`a` {before})"), &format!("(`a` {after})")).contains(after)
        );
    }
}

#[test]
fn another_default_engine_converts_no_innodb_table() {
    let server = Server { engine: "MyISAM".to_owned(), ..mysql9() };
    let table = "CREATE TABLE `t` (`id` int NOT NULL)";
    let plan = plan_on(&server, &[&format!("{table} ENGINE=InnoDB")], &[table]);
    assert_eq!(plan, Plan::default());
}
