//! Takes an `ALTER TABLE` of a plan apart.

/// Returns the start of a statement up to its table's quoted name, and its clauses. `None` for any
/// other statement than `ALTER TABLE`.
#[must_use]
pub fn split_alter(sql: &str) -> Option<(&str, Vec<&str>)> {
    let mut rest = sql.strip_prefix("ALTER TABLE ")?;
    while let Some(quote @ ('`' | '"')) = rest.chars().next() {
        rest = rest[1 + end_of_quoted(&rest[1..], quote)?..].trim_start_matches('.');
    }
    Some((&sql[..sql.len() - rest.len()], clauses(rest)))
}

/// Returns the offset after the closing quote. `text` starts after the opening quote.
fn end_of_quoted(text: &str, quote: char) -> Option<usize> {
    let mut letters = text.char_indices().peekable();
    while let Some((at, letter)) = letters.next() {
        match letter {
            '\\' if quote == '\'' => {
                letters.next();
            }
            _ if letter == quote => match letters.peek() {
                Some((_, next)) if *next == quote => {
                    letters.next();
                }
                _ => return Some(at + letter.len_utf8()),
            },
            _ => {}
        }
    }
    None
}

/// Splits at commas outside parentheses and quotes.
fn clauses(text: &str) -> Vec<&str> {
    let mut clauses = Vec::new();
    let (mut start, mut at, mut depth) = (0, 0, 0_usize);
    while let Some(letter) = text.get(at..).and_then(|rest| rest.chars().next()) {
        let next = at + letter.len_utf8();
        match letter {
            '\'' | '"' | '`' => {
                let rest = text.get(next..).unwrap_or_default();
                at = next + end_of_quoted(rest, letter).unwrap_or(rest.len());
                continue;
            }
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            ',' if depth == 0 => {
                clauses.push(text.get(start..at).unwrap_or_default().trim());
                start = next;
            }
            _ => {}
        }
        at = next;
    }
    clauses.push(text.get(start..).unwrap_or_default().trim());
    clauses
}
