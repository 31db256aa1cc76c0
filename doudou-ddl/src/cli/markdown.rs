//! Formats a plan for a pull request: the overview, and the statements folded away.

use std::fmt::Write as _;

use super::output::tame;
use super::overview::Section;

/// Returns the document. `details` is the rest of the plan, as text for the terminal.
pub(crate) fn plan(database: &str, summary: &str, sections: &[Section], details: &str) -> String {
    let mut text = format!("### Plan for {}\n\n{summary}\n", inline(&format!("`{database}`")));
    for (heading, lines) in sections {
        let (first, rest) = heading.split_at(1);
        let _ = writeln!(text, "\n**{}{rest}**\n", first.to_uppercase());
        text.extend(lines.iter().map(|line| format!("- {}\n", inline(line))));
    }
    let details = anstream::adapter::strip_str(details).to_string();
    if !details.is_empty() {
        // The fence is longer than any run of backticks, so that no statement can end it.
        let longest = details.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
        let fence = "`".repeat(longest.max(2) + 1);
        let details = details.trim_end();
        let _ = writeln!(
            text,
            "\n<details>\n<summary>Statements</summary>\n\n{fence}text\n{details}\n{fence}\n\n</details>"
        );
    }
    text
}

/// Escapes a line. Its pairs of backticks stay code, unless a name has backticks of its own.
fn inline(line: &str) -> String {
    let line = tame(line).replace('\n', " ");
    let line = line.trim();
    let has_spans = line.matches('`').count().is_multiple_of(2) && !line.contains("``");
    let letters: Vec<_> = line.chars().collect();
    let is_letter_at = |at: usize| letters.get(at).is_some_and(|letter| letter.is_alphanumeric());
    // After any leading digits, some characters would begin a list or a heading.
    let marker_at = letters.iter().take_while(|letter| letter.is_ascii_digit()).count();

    let mut text = String::new();
    let mut is_code = false;
    for (at, &letter) in letters.iter().enumerate() {
        if has_spans && letter == '`' {
            is_code = !is_code;
        }
        let is_syntax = match letter {
            '`' => !has_spans,
            '_' => !(at > 0 && is_letter_at(at - 1) && is_letter_at(at + 1)),
            '-' | '+' | '.' | ')' | '#' => at == marker_at,
            _ => "\\*[]<>&|~$".contains(letter),
        };
        if is_syntax && !is_code {
            text.push('\\');
        }
        text.push(letter);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_values_stay_text() {
        for (line, expected) in [
            ("a_b: column `<c>*`: 'd'", "a_b: column `<c>*`: 'd'"),
            ("_a_: get '<b>[c](d)*&amp;\\'", "\\_a\\_: get '\\<b\\>\\[c\\](d)\\*\\&amp;\\\\'"),
            ("t: column `a`b`: <i>", "t: column \\`a\\`b\\`: \\<i\\>"),
            ("t: `a``<i>`", "t: \\`a\\`\\`\\<i\\>\\`"),
            ("1. a\n# b", "1\\. a # b"),
            ("    - a", "\\- a"),
        ] {
            assert_eq!(inline(line), expected);
        }
    }

    #[test]
    fn a_statement_cannot_end_its_fence() {
        let text = plan("db", "1 to change", &[], "COMMENT '\n```\n</details>'\n\n");
        assert!(text.ends_with("````text\nCOMMENT '\n```\n</details>'\n````\n\n</details>\n"));
    }
}
