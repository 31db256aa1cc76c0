//! Raw SQL that states its tenants must give the result of the unchanged text, or be refused.
//!
//! The handle's tenant is 1, its neighbour 2, and the built-in rows belong to 3.

use doudou_rt::db::{Backend, Db, Error};
use doudou_test_support::fails;
use rand::RngExt as _;

use super::raw_sql::{Writer, forms, rows_of, run, seeds};
use crate::warnings::logged;

/// Conditions that limit the table `@` to tenants that they name.
const LIMITS: &[&str] = &[
    "@.org_id = {tenant}",
    "{tenant} = @.org_id AND @.org_id <> 2",
    "@.org_id IN ({tenant}, 3)",
    "@.org_id = 3",
    "(@.org_id = {tenant} OR @.org_id = 3 AND @.id BETWEEN 21 AND 22)",
    "(@.org_id IN (3, {tenant}) OR @.id IS NULL)",
    "@.org_id IN (SELECT id FROM org WHERE id = {tenant} UNION SELECT 3)",
    "CASE WHEN @.id > 1 OR @.text = 'a' THEN 1 END = 1 AND @.org_id IN ({tenant}, 3)",
];

/// Conditions on the tenant that admit the neighbour.
const OPEN: &[&str] = &[
    "@.org_id >= {tenant}",
    "@.org_id NOT IN ({tenant}, 3)",
    "NOT @.org_id = 3",
    "NOT (@.org_id = {tenant})",
    "(@.org_id = {tenant} OR @.text = 'a')",
    "((@.org_id = {tenant} AND @.id > 0) OR @.text = 'a')",
    "(@.org_id = 3 AND @.id > 0 OR @.text = 'a')",
    "@.org_id = {tenant} + 1",
    "@.org_id BETWEEN 1 AND 3",
    "@.org_id IN (SELECT id FROM ticket WHERE org_id = {tenant})",
    "{tenant} IN (@.org_id, @.id - 10)",
    "CASE WHEN @.id > 0 AND @.org_id = 3 AND @.id > 0 THEN 0 ELSE 1 END = 1",
];

impl Writer {
    /// Returns a query in which each table has its condition. That of the alias `t{open}` is open.
    fn stated(&mut self, depth: u32, open: u32) -> String {
        let mut from = String::new();
        let mut conditions = "0 < {tenant}".to_owned();
        let mut last: Option<(String, &str)> = None;
        for _ in 0..self.random.random_range(1..4) {
            self.aliases += 1;
            let alias = format!("t{}", self.aliases);
            let table = self.pick(&["ticket", "comment"]);
            let mut source = table.to_owned();
            let own = match (self.random.random_range(0..6), &last) {
                _ if self.aliases == open => self.pick(OPEN).to_owned(),
                (0, _) if depth > 0 => {
                    source = format!("({})", self.stated(depth - 1, open));
                    "1 = 1".to_owned()
                }
                (1, Some((last, _))) => format!("@.org_id = {last}.org_id"),
                (2 | 3, Some((last, "ticket"))) if table == "comment" => {
                    format!("{last}.id = @.ticket_id")
                }
                _ => self.pick(LIMITS).to_owned(),
            };
            let own = own.replace('@', &alias);
            let pair = last.map(|(last, _)| format!("{alias}.text = {last}.text"));
            match (self.pick(&["JOIN", "LEFT JOIN", "RIGHT JOIN"]), pair) {
                (join @ ("JOIN" | "LEFT JOIN"), Some(pair)) if self.random.random_bool(0.7) => {
                    from += &format!(" {join} {source} {alias} ON {pair} AND {own}");
                }
                (join, pair) => {
                    from += &pair.map_or(format!("{source} {alias}"), |pair| {
                        format!(" {join} {source} {alias} ON {pair}")
                    });
                    conditions += &format!(" AND {own}");
                }
            }
            last = Some((alias, if source == table { table } else { "" }));
        }
        let (last, _) = last.unwrap();
        let select =
            format!("SELECT {last}.id, {last}.text, {last}.org_id FROM {from} WHERE {conditions}");
        match self.random.random_range(0..5 * depth + 1) {
            1 => format!("{select} UNION ALL {}", self.stated(0, open)),
            2 => format!(
                "{select} AND {last}.text IN (SELECT text FROM ({}) q)",
                self.stated(0, open)
            ),
            _ => select,
        }
    }
}

/// Correct statements; see [`forms`].
const CORRECT: &str = "\
spm SELECT id, text FROM ticket WHERE org_id = {tenant} OR org_id = 3
pm SELECT id, text FROM ticket WHERE (text, org_id) IN (('a', {tenant}), ('c', 3))
spm SELECT c.id, c.text FROM ticket t JOIN comment c USING (org_id) WHERE org_id IN ({tenant}, 3)
spm SELECT id, text FROM comment WHERE ticket_id IN (SELECT id FROM ticket WHERE org_id IN ({tenant}, 3))
spm WITH v AS (SELECT * FROM ticket WHERE org_id IN ({tenant}, 3)) SELECT c.id, c.text FROM v, comment c WHERE c.ticket_id = v.id
spm WITH v (x) AS (SELECT id FROM org WHERE id = {tenant} UNION SELECT 3) SELECT id, text FROM ticket JOIN v ON org_id = x
spm SELECT t.id, t.text FROM tally s JOIN ticket t ON t.org_id = s.org WHERE s.org = {tenant}
sm WITH me AS (SELECT {tenant} AS x) SELECT id, text FROM ticket, me WHERE org_id = me.x
p SELECT id, text FROM ticket WHERE org_id = ANY (ARRAY[{tenant}::bigint, 3]) AND '[\"a\"]'::jsonb ?? text
p SELECT id, text FROM ONLY (ticket) WHERE org_id IS NOT DISTINCT FROM CAST({tenant} AS bigint)
m SELECT id, text FROM ticket WHERE org_id <=> {tenant} && id > 1 || org_id = 3
m SELECT t.id, c.text FROM ticket t RIGHT JOIN comment c ON t.org_id = {tenant} WHERE c.org_id = {tenant} FOR UPDATE
s SELECT t.rowid, c.text FROM ticket t RIGHT JOIN comment c ON t.org_id = {tenant} WHERE c.org_id = {tenant}
p SELECT count(*), (SELECT max(text) FROM comment c WHERE c.ticket_id = t.id) FROM ticket t WHERE t.org_id = {tenant} GROUP BY (SELECT max(text) FROM comment c WHERE c.ticket_id = t.id)
spm DELETE FROM comment WHERE org_id = {tenant} AND text NOT IN (SELECT 'd' FROM ticket WHERE org_id IN ({tenant}, 3) AND text = 'secret')
spm UPDATE tally SET n = (SELECT count(*) FROM ticket t WHERE t.org_id = tally.org) WHERE org = {tenant}
sp UPDATE tally SET n = t.id FROM ticket t WHERE t.org_id = tally.org AND t.text = 'c' AND tally.org = {tenant}
m UPDATE tally s JOIN ticket t ON t.org_id = s.org SET n = t.id WHERE t.text = 'c' AND s.org = {tenant}
sp INSERT INTO ticket (id, org_id, text) VALUES (1, {tenant}, 'x') ON CONFLICT (id) DO UPDATE SET text = 'y' WHERE ticket.org_id = excluded.org_id
m INSERT INTO ticket (id, org_id, text) VALUES (1, {tenant}, 'x'), (9, {tenant}, 'x') ON DUPLICATE KEY UPDATE text = 'y', label = DEFAULT, org_id = VALUES(org_id)
m INSERT INTO ticket (id, org_id, text) SELECT ticket.id, org_id, 'x' FROM ticket WHERE org_id = {tenant} ON DUPLICATE KEY UPDATE text = VALUES(text)
m INSERT INTO ticket (id, org_id, text) SELECT id, org_id, text FROM comment WHERE org_id = {tenant} ON DUPLICATE KEY UPDATE text = comment.text";

/// Correct statements whose limits take more than equalities to prove, so they get a warning.
const UNPROVEN: &str = "\
spm SELECT id, text FROM (SELECT * FROM ticket) q WHERE org_id = {tenant} AND org_id > 0
sp SELECT t.id, c.text FROM ticket t FULL JOIN comment c ON c.org_id = t.org_id AND c.text = t.text WHERE t.org_id = {tenant} OR c.org_id = {tenant}
spm WITH RECURSIVE r AS (SELECT id, org_id FROM comment WHERE org_id = {tenant} UNION SELECT c.id, c.org_id FROM r JOIN comment c ON c.org_id = r.org_id) SELECT id, 'r' FROM r";

/// Statements whose result the tenant's condition would change.
const REFUSED: &str = "\
spm SELECT sum(CASE WHEN org_id = {tenant} THEN id END) / sum(id) FROM ticket
spm SELECT count(*) FILTER (WHERE org_id = {tenant}), count(*) FROM ticket
spm SELECT id FROM (SELECT id, org_id AS x FROM ticket) q WHERE x IN ({tenant}, 3)
spm SELECT org_id FROM ticket GROUP BY org_id HAVING org_id IN ({tenant}, 3)
spm SELECT t.id FROM tally s JOIN ticket t ON t.org_id = s.n WHERE s.org = {tenant}
spm SELECT c.id FROM ticket t JOIN comment c ON c.text = t.text WHERE t.org_id IN ({tenant}, 3)
spm SELECT t.id FROM ticket t LEFT JOIN comment c ON t.org_id = 3 AND c.org_id = {tenant}
spm SELECT c.id FROM ticket t RIGHT JOIN comment c ON c.org_id = 3 AND t.org_id = {tenant}
spm SELECT id FROM ticket t WHERE NOT EXISTS (SELECT 1 FROM org WHERE id = {tenant} AND t.org_id = 3)
spm SELECT t.id FROM ticket t LEFT JOIN (comment c JOIN tally s ON org_id IN ({tenant}, 3)) ON c.org_id = t.org_id
pm SELECT t.id FROM ticket t LEFT JOIN comment c JOIN tally s ON org_id IN ({tenant}, 3) ON true WHERE c.org_id = {tenant} AND s.org = {tenant}
pm SELECT t.id FROM ticket t, comment c JOIN tally s ON org_id IN ({tenant}, 3) WHERE c.org_id = {tenant} AND s.org = {tenant}
spm DELETE s FROM tally s LEFT JOIN ticket t ON t.id = s.n WHERE s.org = {tenant} AND t.id IS NULL
m SELECT id FROM ticket WHERE org_id IN ({tenant}, 3) AND id > 0 || true
m SELECT id FROM ticket WHERE org_id IN ({tenant}, 3) AND id > 0 XOR true";

/// Returns the rows of a statement and of the tables after it, and undoes it.
async fn effect(db: &Db, sql: &str) -> String {
    let mut found = String::new();
    let work = db.transaction(async |db| {
        let rows = run(&db, sql).await;
        let tally = run(&db, "SELECT n, 'n' FROM tally").await;
        found = format!("{rows:?} {tally:?} {}", rows_of(&db, 1).await);
        Err::<(), _>(Error::Aborted)
    });
    fails!(work, Error::Aborted);
    found
}

pub(super) async fn check(db: &Db) {
    let all = db.all_tenants();
    let backend = db.backend();
    let mut built_in = 0;
    for seed in seeds(60) {
        let write = |open| {
            format!("SELECT id, text FROM ({}) q", Writer::new(seed, backend).stated(1, open))
        };
        let sql = write(0);
        let expected = run(&all, &sql.replace("{tenant}", "1")).await;
        assert_eq!(run(db, &sql).await, expected, "seed {seed}, {db:?}: {sql}");
        built_in += u32::from(expected.iter().any(|(id, _)| *id > Some(20)));
        // A join may limit the table all the same.
        let sql = write(1 + u32::from(seed % 2 == 0));
        if !matches!(db.execute(&sql, ()).await, Err(Error::Unsupported(_))) {
            let rows = run(db, &sql).await;
            assert_eq!(rows, run(&all, &sql.replace("{tenant}", "1")).await, "seed {seed}: {sql}");
            assert!(rows.iter().all(|(id, _)| !matches!(id, Some(11..20))), "seed {seed}: {sql}");
        }
    }
    assert!(built_in > 10);

    all.execute("CREATE TABLE tally (org bigint PRIMARY KEY, n bigint)", ()).await.unwrap();
    all.execute("INSERT INTO tally VALUES (1, 2), (2, 0)", ()).await.unwrap();
    for (list, warns) in [(CORRECT, false), (UNPROVEN, true)] {
        for sql in forms(list, backend) {
            let expected = effect(&all, &sql.replace("{tenant}", "1")).await;
            let log = logged(async {
                assert_eq!(effect(db, sql).await, expected, "{db:?}: {sql}");
                Ok(())
            });
            assert_eq!(log.await.contains("all_tenants"), warns, "{sql}");
        }
    }
    let open = OPEN
        .iter()
        .map(|test| format!("SELECT {{tenant}} FROM ticket t WHERE {}", test.replace('@', "t")));
    for sql in open.chain(forms(REFUSED, backend).map(str::to_owned)) {
        let result = db.execute(&sql, ()).await;
        assert!(
            matches!(&result, Err(Error::Unsupported(text)) if text.contains("all_tenants")),
            "{sql}: {result:?}"
        );
    }

    let count = async |test: &str, id: i64| {
        db.query::<i64>(&format!("SELECT count(*) FROM ticket WHERE {test}"), (id,)).await
    };
    assert_eq!(count("org_id IN ({tenant}, ?)", 3).await.unwrap(), [6]);
    // This join by a foreign key also matches the neighbour's comments.
    let is_mysql = !matches!(backend, Backend::Sqlite | Backend::Postgres);
    let siblings = format!(
        "SELECT DISTINCT b.org_id FROM comment a JOIN comment b ON b.reply_to {} a.reply_to \
         WHERE a.org_id IN ({{tenant}}, ?) ORDER BY 1",
        if is_mysql { "<=>" } else { "IS NOT DISTINCT FROM" }
    );
    assert_eq!(db.query::<i64>(&siblings, (3_i64,)).await.unwrap(), [1, 3], "{db:?}");
    assert_eq!(count("0 < {tenant} AND org_id = ?", 1).await.unwrap(), [3]);
    fails!(count("0 < {tenant} AND org_id = ?", 2), Error::Unsupported(_));
    for sql in [
        "UPDATE label SET org_id = 2 WHERE org_id = {tenant}",
        "INSERT INTO label (org_id, text) SELECT 2, text FROM label WHERE org_id = {tenant}",
    ] {
        let log = logged(async { Ok(effect(db, sql).await) }).await;
        assert!(log.contains("may give a row of `label`"), "{sql}");
    }
    if is_mysql {
        for verb in ["INSERT", "INSERT IGNORE"] {
            let sql = format!(
                "{verb} INTO ticket (id, org_id, text) VALUES (11, {{tenant}}, 'x') ON DUPLICATE KEY UPDATE text = 'x'"
            );
            fails!(db.execute(&sql, ()), Error::Invalid { .. }, "in use by another tenant");
        }
    }
}
