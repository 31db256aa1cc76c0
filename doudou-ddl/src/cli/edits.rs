//! Formats file edits for the terminal.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use doudou_ddl::emit::FileEdit;

use super::output::{BOLD, DIM, GREEN, RED, YELLOW, tame};

/// Lists the changes to each file. With `shows_diff`, includes a line diff.
pub(crate) fn edits(edits: &[FileEdit], shows_diff: bool) -> String {
    let mut text = String::new();
    for edit in edits {
        let (sign, style) = match &edit.before {
            None => ('+', GREEN),
            Some(before) if *before == edit.after => ('!', YELLOW),
            Some(_) => ('~', YELLOW),
        };
        let path = tame(&short(&edit.path).to_string_lossy());
        let _ = writeln!(text, "{style}{sign}{style:#} {BOLD}{path}{BOLD:#}");
        for change in &edit.changes {
            let style = match change.chars().next() {
                Some('+') => GREEN,
                Some('-') => RED,
                _ => YELLOW,
            };
            let _ = writeln!(text, "    {style}{}{style:#}", tame(change));
        }
        if shows_diff {
            push_lines(&mut text, edit.before.as_deref().unwrap_or_default(), &edit.after);
        }
        text.push('\n');
    }
    text
}

/// Returns the path relative to the working directory.
fn short(path: &Path) -> PathBuf {
    let here = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(here).unwrap_or(path).to_owned()
}

/// Appends a line diff, with the unchanged lines near each change as context.
fn push_lines(text: &mut String, before: &str, after: &str) {
    const CONTEXT_LINES: usize = 2;
    let lines = diff(&before.lines().collect::<Vec<_>>(), &after.lines().collect::<Vec<_>>());
    let is_changed = |at: usize| lines.get(at).is_some_and(|(edit, _)| *edit != LineEdit::Keep);
    let mut has_skipped = false;
    for (at, (edit, line)) in lines.iter().enumerate() {
        let is_near_change =
            (at.saturating_sub(CONTEXT_LINES)..=at + CONTEXT_LINES).any(is_changed);
        if !is_near_change {
            has_skipped = true;
            continue;
        }
        if has_skipped {
            let _ = writeln!(text, "      {DIM}…{DIM:#}");
            has_skipped = false;
        }
        let (sign, style) = match edit {
            LineEdit::Add => ('+', GREEN),
            LineEdit::Remove => ('-', RED),
            LineEdit::Keep => (' ', DIM),
        };
        let _ = writeln!(text, "      {style}{sign} {}{style:#}", tame(line));
    }
}

/// The role of a line in a diff.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LineEdit {
    Keep,
    Remove,
    Add,
}

/// Computes a line diff from the longest common subsequence.
fn diff<'a>(before: &[&'a str], after: &[&'a str]) -> Vec<(LineEdit, &'a str)> {
    // The common start and end are cut off first, because the rest takes quadratic time and memory.
    let same = |(one, other): &(&&str, &&str)| one == other;
    let head = before.iter().zip(after).take_while(same).count();
    let (start, old) = before.split_at(head);
    let new = after.get(head..).unwrap_or_default();
    let tail = old.iter().rev().zip(new.iter().rev()).take_while(same).count();
    let (old, end) = old.split_at(old.len() - tail);
    let new = new.get(..new.len() - tail).unwrap_or_default();

    let lengths = subsequence_lengths(old, new);
    let mut lines: Vec<_> = start.iter().map(|line| (LineEdit::Keep, *line)).collect();
    let mut i = 0;
    let mut j = 0;
    while i < old.len() && j < new.len() {
        if old[i] == new[j] {
            lines.push((LineEdit::Keep, old[i]));
            i += 1;
            j += 1;
        } else if lengths[i + 1][j] >= lengths[i][j + 1] {
            lines.push((LineEdit::Remove, old[i]));
            i += 1;
        } else {
            lines.push((LineEdit::Add, new[j]));
            j += 1;
        }
    }
    lines.extend(old[i..].iter().map(|line| (LineEdit::Remove, *line)));
    lines.extend(new[j..].iter().map(|line| (LineEdit::Add, *line)));
    lines.extend(end.iter().map(|line| (LineEdit::Keep, *line)));
    lines
}

/// Returns a table in which `[i][j]` is the length of the longest common subsequence of `old[i..]`
/// and `new[j..]`.
fn subsequence_lengths(old: &[&str], new: &[&str]) -> Vec<Vec<usize>> {
    let mut lengths = vec![vec![0_usize; new.len() + 1]; old.len() + 1];
    for (i, old_line) in old.iter().enumerate().rev() {
        for (j, new_line) in new.iter().enumerate().rev() {
            lengths[i][j] = if old_line == new_line {
                lengths[i + 1][j + 1] + 1
            } else {
                lengths[i + 1][j].max(lengths[i][j + 1])
            };
        }
    }
    lengths
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drawn(before: &str, after: &str) -> String {
        let mut text = String::new();
        push_lines(&mut text, before, after);
        anstream::adapter::strip_str(&text).to_string()
    }

    #[test]
    fn unchanged_lines_are_omitted() {
        let before = "1\n2\n3\na\nb\n4\n5\n6\n7\n8\nc\n";
        let after = "1\n2\n3\nb\nx\n4\n5\n6\n7\n8\nc\nd\n";
        let expected = "      …
        2
        3
      - a
        b
      + x
        4
        5
      …
        8
        c
      + d
";
        assert_eq!(drawn(before, after), expected);
    }

    #[test]
    fn the_diff_of_a_new_file_shows_every_line() {
        assert_eq!(drawn("", "a\nb\n"), "      + a\n      + b\n");
        assert_eq!(drawn("a\n", "a\n"), "");
    }

    #[test]
    fn an_edit_has_a_summary_and_a_diff() {
        let edit = FileEdit {
            path: "src/domain/user.rs".into(),
            before: Some("a\n".to_owned()),
            after: "b\n".to_owned(),
            changes: vec!["~ field `a`".to_owned(), "! mend it".to_owned()],
        };
        let told = edits(&[edit], true);
        assert_eq!(
            anstream::adapter::strip_str(&told).to_string(),
            "~ src/domain/user.rs\n    ~ field `a`\n    ! mend it\n      - a\n      + b\n\n"
        );
    }
}
