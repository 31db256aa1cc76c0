//! Splits and quotes SQLite's SQL.

pub(super) fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

pub(super) fn string(text: &str) -> String {
    let quoted = format!("'{}'", text.replace('\'', "''"));
    if text.contains('\0') {
        format!("({})", quoted.replace('\0', "' || char(0) || '"))
    } else {
        quoted
    }
}

/// Returns the tokens of a statement. A block comment is a token, since it may record a type.
pub(super) fn tokens(sql: &str) -> Vec<&str> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_' || c == '$';
    let mut tokens = Vec::new();
    let mut rest = sql.trim_start();
    while let Some(first) = rest.chars().next() {
        let through = |from: usize, end: &str| {
            rest[from..].find(end).map_or(rest.len(), |at| from + at + end.len())
        };
        let length = match first {
            '\'' | '"' | '`' => {
                let mut end = 0;
                // A doubled quote continues the token.
                while rest[end..].starts_with(first) {
                    end = through(end + 1, &rest[..1]);
                }
                end
            }
            '[' => through(1, "]"),
            _ if rest.starts_with("--") => through(2, "\n"),
            _ if rest.starts_with("/*") => through(2, "*/"),
            _ if is_word(first) => rest.find(|c| !is_word(c)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        if !rest.starts_with("--") {
            tokens.push(&rest[..length]);
        }
        rest = rest[length..].trim_start();
    }
    tokens
}

/// Returns the tokens of each column and constraint of a `CREATE TABLE`. Columns come first.
pub(super) fn clauses(create: &str) -> Vec<Vec<&str>> {
    let (mut clauses, mut clause, mut depth) = (Vec::new(), Vec::new(), 0);
    for token in tokens(create) {
        match (token, depth) {
            ("," | ")", 1) => clauses.push(std::mem::take(&mut clause)),
            (_, 1..) => clause.push(token),
            _ => {}
        }
        depth += i32::from(token == "(") - i32::from(token == ")");
    }
    clauses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_comments_do_not_split_clauses() {
        let create = "CREATE TABLE \"a(\" ([b,] /* ) */, -- c, d\n é DEFAULT ('e'',')) STRICT";
        let expected = [vec!["[b,]", "/* ) */"], vec!["é", "DEFAULT", "(", "'e'','", ")"]];
        assert_eq!(clauses(create), expected);
    }
}
