//! Line wrapping for SQL.

use doudou_schema::plan::split_alter;

/// Puts each clause of a long or multi-clause `ALTER TABLE` on its own line.
pub(crate) fn wrap(sql: &str) -> String {
    const WIDTH: usize = 90;
    if !sql.starts_with("ALTER TABLE `") {
        return sql.to_owned();
    }
    let Some((head, clauses)) = split_alter(sql) else { return sql.to_owned() };
    if clauses.len() == 1 && sql.chars().count() <= WIDTH {
        return sql.to_owned();
    }
    format!("{head}\n  {}", clauses.join(",\n  "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clause_stands_on_a_line_of_its_own() {
        let sql = "ALTER TABLE `a,``b` ADD COLUMN `c,` enum('x,''y','\\',') COMMENT \",\" AFTER `d`, \
                   ADD INDEX `i` (`a`, `b`), CONVERT TO CHARACTER SET utf8mb4";
        assert_eq!(
            wrap(sql),
            "ALTER TABLE `a,``b`\n  \
             ADD COLUMN `c,` enum('x,''y','\\',') COMMENT \",\" AFTER `d`,\n  \
             ADD INDEX `i` (`a`, `b`),\n  \
             CONVERT TO CHARACTER SET utf8mb4"
        );
    }

    #[test]
    fn short_statements_are_not_wrapped() {
        for sql in ["ALTER TABLE `a` DROP COLUMN `b`", "DROP TABLE `a`", "ALTER TABLE `broken"] {
            assert_eq!(wrap(sql), sql);
        }
    }
}
