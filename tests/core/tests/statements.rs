//! The SQL that queries become in each dialect.

use doudou_db::{Arguments as _, Backend, Bound, Condition, IntoQuery as _, now};
use doudou_test_tables::dao::{r#match, student, user};
use doudou_test_tables::domain::Student;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

const BACKENDS: [Backend; 3] = [Backend::MySql, Backend::Postgres, Backend::Sqlite];

/// Returns a random condition, and appends its values from left to right.
fn condition(random: &mut StdRng, depth: u8, values: &mut Vec<Bound>) -> Condition<Student> {
    if depth > 0 {
        let left = condition(random, depth - 1, values);
        let right = condition(random, depth / 2, values);
        return if random.random() { left.and(right) } else { left.or(right) };
    }
    let text = format!("input' OR ? = $1 -- {}", random.random::<u32>());
    values.extend((&*text,).into_arguments());
    match random.random_range(0..3) {
        0 => student::NAME.eq(text),
        1 => student::SCHOOL.ne(text),
        _ => student::NAME.lt(text),
    }
}

#[test]
fn every_value_is_bound_in_the_order_of_its_placeholder() {
    for seed in 0..200 {
        let mut values = Vec::new();
        let query =
            condition(&mut StdRng::seed_from_u64(seed), seed as u8 % 5, &mut values).into_query();
        for backend in BACKENDS {
            let sql = query.to_sql(backend).unwrap();
            assert_eq!(sql.arguments, values, "{}", sql.text);
            assert!(!sql.text.contains("input"), "{}", sql.text);
            let marker = if backend == Backend::Postgres { '$' } else { '?' };
            assert_eq!(sql.text.matches(marker).count(), values.len(), "{}", sql.text);
            for (index, rest) in sql.text.split('$').enumerate().skip(1) {
                assert_eq!(rest.split([' ', ')']).next(), Some(&*index.to_string()));
            }
        }
    }
}

#[test]
fn keywords_are_quoted_as_each_database_expects() {
    for (backend, quote) in BACKENDS.into_iter().zip(['`', '"', '`']) {
        let sql = r#match::ORDER.eq("a").to_sql(backend).unwrap().text;
        assert!(sql.contains(&format!("FROM {quote}match{quote}")), "{sql}");
        assert!(sql.contains(&format!("{quote}order{quote} = ")), "{sql}");
    }
}

#[test]
fn an_or_cannot_escape_the_filter_of_soft_deletes() {
    for backend in BACKENDS {
        let sql = user::SCORE.is_null().or(user::EMAIL.is_null()).to_sql(backend).unwrap().text;
        let sql = sql.replace(['`', '"'], "");
        assert!(sql.contains("(score IS NULL OR email IS NULL) AND deleted_at IS NULL"), "{sql}");
    }
}

/// The cases of `ddl/query/query_test.go` in go-doudou 0.7.2.
#[test]
fn the_queries_of_go_doudou_have_placeholders() {
    use student::*;
    let first = || NAME.eq("wubin").or(SCHOOL.eq("havard")).and(AGE.eq(18));
    let cases: [(_, _, Vec<Bound>); _] = [
        (
            first().into_query(),
            "WHERE (`name` = ? OR `school` = ?) AND `age` = ?",
            ("wubin", "havard", 18).into_arguments(),
        ),
        (
            NAME.eq("wubin")
                .or(SCHOOL.is_in(["havard", "beijing unv"]))
                .and(DELETE_AT.is_not_null())
                .into_query(),
            "WHERE (`name` = ? OR `school` IN (?, ?)) AND `delete_at` IS NOT NULL",
            ("wubin", "havard", "beijing unv").into_arguments(),
        ),
        (
            NAME.ne("wubin").or(CREATE_AT.lt(now())).into_query(),
            "WHERE `name` <> ? OR `create_at` < now(6)",
            ("wubin",).into_arguments(),
        ),
        (
            all().sort([CREATE_AT.desc(), SCORE.asc()]).offset(30).limit(5),
            "ORDER BY `create_at` DESC, `score` ASC LIMIT ? OFFSET ?",
            (5, 30).into_arguments(),
        ),
        (
            first().or(SCORE.ge(90)).into_query(),
            "WHERE ((`name` = ? OR `school` = ?) AND `age` = ?) OR `score` >= ?",
            ("wubin", "havard", 18, 90).into_arguments(),
        ),
        (
            PROJECT_ID.eq(1).and(DELETE_AT.is_null()).sort(CREATE_AT.desc()).limit(1),
            "WHERE `project_id` = ? AND `delete_at` IS NULL ORDER BY `create_at` DESC LIMIT ?",
            (1, 1).into_arguments(),
        ),
    ];
    for (query, text, arguments) in cases {
        let sql = query.to_sql(Backend::MySql).unwrap();
        assert_eq!(
            (sql.text.split_once("`student` ").unwrap().1, sql.arguments),
            (text, arguments)
        );
    }
}

#[test]
fn the_planner_of_postgres_sees_the_limit() {
    let query = user::all().limit(20).offset(40);
    let sql = query.to_sql(Backend::Postgres).unwrap().text;
    assert!(sql.contains(" LIMIT 20 OFFSET $1"), "{sql}");
}
