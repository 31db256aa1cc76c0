//! Careless raw SQL must act as the unchanged statement does in a database without other tenants.
//!
//! `DOUDOU_SOAK` multiplies the number of random statements, and `DOUDOU_SEED` is the first seed.

use doudou_orm_tests::after::Ticket;
use doudou_orm_tests::dao::{comment, org, ticket};
use doudou_rt::db::{Backend, Condition, Db, Error};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{all_urls, as_written, with_tenants};

/// Writes statements in which each table has its condition, between `«` and `»`.
pub(super) struct Writer {
    pub(super) random: StdRng,
    pub(super) aliases: u32,
    backend: Backend,
}

impl Writer {
    pub(super) fn new(seed: u64, backend: Backend) -> Self {
        Self { random: StdRng::seed_from_u64(seed), aliases: 0, backend }
    }

    pub(super) fn pick<'a>(&mut self, texts: &[&'a str]) -> &'a str {
        texts[self.random.random_range(0..texts.len())]
    }

    /// Returns a table or a subquery, its alias, and its condition.
    fn source(&mut self, depth: u32) -> [String; 3] {
        self.aliases += 1;
        let alias = format!("t{}", self.aliases);
        if depth > 0 && self.random.random_bool(0.2) {
            return [format!("({}) {alias}", self.query(depth - 1)), alias, "1 = 1".into()];
        }
        let special = match self.backend {
            Backend::Postgres => "public.\"ticket\"",
            Backend::Sqlite => "main.[TICKET]",
            _ => "`ticket`",
        };
        let table = self.pick(&["ticket", "comment", "comment", special]);
        let gap = self.pick(&[" ", " AS ", " /* WHERE ( */ ", " -- JOIN\n"]);
        [format!("{table}{gap}{alias}"), alias.clone(), format!("«{alias}.org_id = {{tenant}}»")]
    }

    fn condition(&mut self, alias: &str, depth: u32) -> String {
        match self.random.random_range(0..if depth == 0 { 2 } else { 5 }) {
            0 => format!("{alias}.text <> ') FROM ticket'"),
            1 => format!("{alias}.id > 1 OR {alias}.text = 'a'"),
            2 => format!("{alias}.id + 10 NOT IN (SELECT id FROM ({}) q)", self.query(depth - 1)),
            _ => {
                let [source, inner, own] = self.source(depth - 1);
                let test = self.pick(&[
                    "EXISTS (SELECT 1",
                    "NOT EXISTS (SELECT *",
                    "1 = (SELECT count(*)",
                ]);
                format!("{test} FROM {source} WHERE {own} AND {inner}.text = {alias}.text)")
            }
        }
    }

    fn select(&mut self, depth: u32) -> String {
        let [mut from, first, mut conditions] = self.source(depth);
        let mut last = first.clone();
        for _ in 0..self.random.random_range(0..3) {
            let [source, alias, own] = self.source(depth);
            let full = if self.backend == Backend::Postgres { "FULL JOIN" } else { "inner join" };
            match self.pick(&[
                "JOIN",
                "LEFT JOIN",
                "left outer join",
                "RIGHT JOIN",
                full,
                ",",
                "CROSS JOIN",
                "(",
            ]) {
                join @ ("," | "CROSS JOIN") => {
                    from += &format!(" {join} {source}");
                    conditions += &format!(" AND {own}");
                }
                "(" => {
                    let [other, _, theirs] = self.source(0);
                    from += &format!(
                        " LEFT JOIN ({source} JOIN {other} ON {theirs}) ON {own} AND {alias}.text = {last}.text"
                    );
                }
                join => {
                    from += &format!(" {join} {source} ON {alias}.text = {last}.text AND {own}");
                }
            }
            last = alias;
        }
        let joint = self.pick(&["AND", "AND 1 = 1 OR"]);
        let more = self.condition(&first, depth);
        let end = self.pick(&["", "", " GROUP BY 1, 2", " -- end\n"]);
        format!("SELECT {last}.id, {first}.text FROM {from} WHERE {conditions} {joint} {more}{end}")
    }

    fn query(&mut self, depth: u32) -> String {
        match self.pick(&["", "", "", "UNION", "UNION ALL", "EXCEPT", "WITH"]) {
            "" => self.select(depth),
            "WITH" => format!(
                "WITH c AS ({}) SELECT id, text FROM c UNION {}",
                self.select(depth),
                self.select(0)
            ),
            operator => format!("{} {operator} {}", self.select(depth), self.select(0)),
        }
    }

    /// Returns a query that lacks one of its conditions.
    fn faulty(&mut self) -> String {
        let sql = self.query(1);
        let mut parts: Vec<_> = sql.split(['«', '»']).collect();
        let removed = 2 * self.random.random_range(0..parts.len() / 2) + 1;
        parts[removed] = "1 = 1";
        parts.concat()
    }
}

pub(super) fn seeds(count: u64) -> std::ops::Range<u64> {
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse().unwrap());
    let first: u64 = number("DOUDOU_SEED", 0);
    first..first + count * number("DOUDOU_SOAK", 1)
}

/// Returns the statements of a list for SQLite (`s`), PostgreSQL (`p`), or MySQL and MariaDB (`m`).
pub(super) fn forms(list: &str, backend: Backend) -> std::vec::IntoIter<&str> {
    let letter = match backend {
        Backend::Sqlite => 's',
        Backend::Postgres => 'p',
        _ => 'm',
    };
    let lines = list.lines().filter_map(|line| line.split_once(' '));
    lines
        .filter(|(letters, _)| letters.contains(letter))
        .map(|(_, sql)| sql)
        .collect::<Vec<_>>()
        .into_iter()
}

const FORMS: &str = "\
spm SELECT c.id, t.text FROM ticket t JOIN comment c ON c.ticket_id = t.id WHERE t.org_id = {tenant}
spm SELECT c.id, t.text FROM ticket t JOIN comment c ON c.org_id = t.org_id WHERE t.org_id = {tenant}
spm SELECT count(c.id), t.text FROM ticket t LEFT JOIN comment c USING (text) WHERE t.org_id = {tenant} GROUP BY t.id
spm SELECT count(c.id), c.text FROM ticket RIGHT JOIN comment c ON ticket.org_id = {tenant} GROUP BY c.id
spm SELECT id, text FROM ticket WHERE org_id = {tenant} UNION SELECT id, text FROM comment ORDER BY 1 DESC LIMIT 2;
spm SELECT (SELECT max(id) FROM comment), label FROM ticket WHERE org_id = {tenant} AND id > 0 ORDER BY id, label
spm SELECT id, text FROM ticket NATURAL LEFT JOIN comment WHERE id >= {tenant}
pm SELECT id, trim(BOTH 'x' FROM label) FROM ticket WHERE id >= {tenant} FOR UPDATE
sp SELECT id, text FROM ticket WHERE org_id = {tenant} AND id > 0 OR text IS DISTINCT FROM label
p SELECT c.id, t.text FROM ONLY ticket t, LATERAL (SELECT * FROM comment) c WHERE t.org_id = {tenant} OFFSET 0
p SELECT a, c FROM ticket t (a, b, c) WHERE a >= {tenant}
s SELECT t.rowid, c.text FROM ticket t NOT INDEXED, 'comment' c WHERE t.org_id = {tenant}
m SELECT STRAIGHT_JOIN c.id, t.text FROM ticket t USE INDEX FOR ORDER BY (PRIMARY), comment c WHERE t.org_id = {tenant}
p SELECT c.id, c.text FROM ticket t RIGHT JOIN org o CROSS JOIN comment c ON c.ticket_id = t.id AND t.org_id = {tenant}
pm SELECT c.id, c.text FROM org o RIGHT JOIN ticket t NATURAL JOIN comment c ON o.id = {tenant}
pm SELECT a.id, c.text FROM ticket a LEFT JOIN ticket b JOIN comment c USING (text) ON a.id = b.id WHERE a.org_id = {tenant}
m SELECT c.id, t.text FROM comment c FORCE INDEX (PRIMARY) RIGHT JOIN ticket t ON t.org_id = {tenant}
spm SELECT value.id, value.text FROM ticket t, comment value WHERE t.org_id = {tenant}
pm WITH ticket AS (SELECT id, text FROM ticket WHERE id >= {tenant}) SELECT * FROM ticket
spm WITH org (x) AS (SELECT {tenant} + 0), label AS (SELECT id, text FROM ticket, org) SELECT * FROM label
spm SELECT c.id, c.text FROM (WITH comment AS (SELECT {tenant} + 0 AS x) SELECT x FROM comment) q, comment c
pm WITH comment AS (SELECT * FROM comment WHERE org_id = {tenant}) SELECT * FROM (WITH b AS (SELECT id, text FROM comment) SELECT * FROM b) q
spm SELECT v.ticket_id, t.text FROM ticket t LEFT JOIN visit v ON v.org_id = t.org_id WHERE t.org_id = {tenant}
spm SELECT id, text FROM ticket WHERE org_id = {tenant} AND id <> {tenant}
s SELECT c.rowid, t.text FROM ticket t CROSS JOIN comment c ON t.org_id = {tenant}
sp WITH comment AS (SELECT {tenant} + 0) UPDATE comment SET text = 'w'
sp WITH comment AS (SELECT {tenant} + 0) DELETE FROM comment WHERE id > 11
m DELETE c FROM ticket t RIGHT JOIN comment c ON t.org_id = {tenant} WHERE c.id > 11
m INSERT INTO account SET org_id = {tenant}, name = 'a', hash = '' ON DUPLICATE KEY UPDATE hash = 'b'
spm UPDATE ticket SET text = 'b' WHERE org_id = {tenant} AND id = 0 OR text = 'a'
spm UPDATE comment SET text = (SELECT max(text) FROM ticket WHERE id >= {tenant})
sp UPDATE comment AS c SET text = 'e' FROM ticket t WHERE t.org_id = {tenant} RETURNING 1, 'e'
m UPDATE ticket t JOIN comment c ON t.org_id = {tenant} SET c.text = 'e'
spm INSERT INTO ticket (id, org_id, text) SELECT id + 100, {tenant}, text FROM comment
sp INSERT INTO label (org_id, text) SELECT DISTINCT {tenant} + 0, text FROM ticket WHERE true ON CONFLICT DO NOTHING
m INSERT INTO label (org_id, text) VALUES ({tenant}, 'a') ON DUPLICATE KEY UPDATE text = 'a'
p MERGE INTO comment c USING ticket t ON t.id = 1 AND t.org_id = {tenant} WHEN MATCHED THEN UPDATE SET text = 'm'
p WITH gone AS (DELETE FROM comment c USING ticket t WHERE t.org_id = {tenant} AND c.id > 2 RETURNING c.*) SELECT id, text FROM gone
m DELETE c FROM comment c, ticket t WHERE t.org_id = {tenant} AND c.id > 2
spm DELETE FROM comment WHERE org_id = {tenant} AND id > 0 OR id > 0";

async fn fill(url: &str, tenants: &[i64]) -> Db {
    let pool = with_tenants(url).await;
    for org in tenants {
        if *org == 3 {
            pool.all_tenants().insert(org::New { name: "built-in".into() }).await.unwrap();
        }
        let db = pool.tenant(*org);
        let texts = if *org == 1 { ["a", "b", "c"] } else { ["a", "c", "secret"] };
        for (id, text) in (org * 10 - 9..).zip(texts) {
            db.insert(ticket::New { text: text.into() }.with(ticket::ID.set(id))).await.unwrap();
            let text = if id == 3 { "d" } else { text }.into();
            db.insert(comment::New { ticket_id: id, text }.with(comment::ID.set(id)))
                .await
                .unwrap();
        }
    }
    pool
}

pub(super) async fn run(db: &Db, sql: &str) -> Vec<(Option<i64>, Option<String>)> {
    let mut rows = db.query(sql, ()).await.unwrap_or_else(|error| panic!("{db:?}: {sql}: {error}"));
    rows.sort();
    rows
}

pub(super) async fn rows_of(db: &Db, org: i64) -> String {
    let db = db.tenant(org);
    format!("{:?}", (db.list(ticket::all()).await.unwrap(), db.list(comment::all()).await.unwrap()))
}

async fn compare(alone: String, shared: Db) {
    let alone = fill(&alone, &[1]).await.all_tenants();
    alone.execute("DELETE FROM org WHERE id = 2", ()).await.unwrap();
    let db = shared.tenant(1);
    let backend = db.backend();
    let neighbour = rows_of(&db, 2).await;
    // With `DOUDOU_PRODUCTION`, the tables are in another schema.
    let mut schema = "public".to_owned();
    if backend == Backend::Postgres {
        schema = alone.query("SELECT quote_ident(current_schema())", ()).await.unwrap().remove(0);
    }
    let mut would_leak = 0;
    for seed in seeds(150) {
        let sql = Writer::new(seed, backend).faulty();
        let sql = sql.replace("public", &schema);
        if !sql.contains("{tenant}") {
            assert!(matches!(db.execute(&sql, ()).await, Err(Error::Unsupported(_))), "{sql}");
            continue;
        }
        let unchanged = sql.replace("{tenant}", "1");
        let expected = run(&alone, &unchanged).await;
        assert_eq!(run(&db, &sql).await, expected, "seed {seed}, {db:?}: {sql}");
        if would_leak < 30 {
            would_leak += u32::from(run(&db.all_tenants(), &unchanged).await != expected);
        }
    }
    assert_eq!(would_leak, 30);
    let raw = "text IN (SELECT text FROM comment WHERE org_id = {tenant} AND id > 0 OR id > ?)";
    assert_eq!(db.count(Condition::<Ticket>::raw(raw, (0,))).await.unwrap(), 2);
    let raw = "EXISTS (SELECT 1 FROM comment c WHERE c.org_id IN (ticket.org_id, 3) AND c.id > 20 * {tenant})";
    assert_eq!(db.count(Condition::<Ticket>::raw(raw, ())).await.unwrap(), 3);

    for sql in forms(FORMS, backend) {
        assert_eq!(
            run(&db, sql).await,
            run(&alone, &sql.replace("{tenant}", "1")).await,
            "{db:?}: {sql}"
        );
        assert_eq!(rows_of(&db, 1).await, rows_of(&alone, 1).await, "{db:?}: {sql}");
    }
    let taken = "INTO ticket (id, org_id, text) VALUES (11, {tenant}, 'x')";
    if matches!(backend, Backend::Sqlite | Backend::Postgres) {
        let sql =
            format!("INSERT {taken} ON CONFLICT (id) DO UPDATE SET text = 'x' RETURNING id, text");
        assert_eq!(run(&db, &sql).await, []);
    }
    for sql in [
        &*format!("REPLACE {taken}"),
        &format!("INSERT OR REPLACE {taken}"),
        "SELECT * FROM ticket WHERE org_id = {tenant} UNION TABLE ticket",
        "SELECT {tenant}; TRUNCATE TABLE comment",
        "SELECT {tenant}, text, 1e0from ticket",
        r#"SELECT {tenant}, text FROM U&"t\0069cket""#,
        "REPLACE INTO label (rowid, org_id, text) VALUES (1, {tenant}, 'x')",
        "SELECT id FROM ticket WHERE org_id <> {tenant}",
        "SELECT t.id FROM visit v JOIN ticket t ON t.id = v.ticket_id WHERE v.org_id = {tenant}",
    ] {
        let error = db.execute(sql, ()).await.unwrap_err().to_string();
        assert!(error.contains("can't be limited to its tenant"), "{error}");
    }
    assert_eq!(rows_of(&db, 2).await, neighbour);
}

#[tokio::test]
async fn a_stated_condition_holds_and_a_missing_one_reaches_no_other_tenant() {
    let (alone, _guard) = all_urls().await;
    let (shared, _guard) = all_urls().await;
    let pools =
        futures_util::future::join_all(shared.iter().map(|url| fill(url, &[1, 2, 3]))).await;
    // These read the thread's log, so they take turns.
    for pool in &pools {
        let neighbour = rows_of(pool, 2).await;
        Box::pin(as_written::check(&pool.tenant(1))).await;
        assert_eq!(rows_of(pool, 2).await, neighbour);
    }
    let runs =
        alone.into_iter().zip(pools).map(|(alone, shared)| tokio::spawn(compare(alone, shared)));
    assert!(futures_util::future::join_all(runs).await.iter().all(Result::is_ok));
}
