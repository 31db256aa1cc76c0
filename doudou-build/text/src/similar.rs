//! Finds the name that a misspelt one may mean.

/// Returns the most similar candidate, if at most a third of its characters differ.
pub fn closest<'a>(
    written: &str,
    candidates: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    let written: Vec<char> = written.chars().collect();
    let mut best = None;
    let mut best_distance = usize::MAX;
    for candidate in candidates {
        let length = candidate.chars().count();
        // A candidate wins only with a distance below this bound.
        let bound = best_distance.min(length.div_ceil(3) + 1);

        // Skip the full comparison if possible. The difference in length costs that many edits, and
        // so do the characters that `written` lacks.
        if length.abs_diff(written.len()) >= bound
            || candidate.chars().filter(|c| !written.contains(c)).count() >= bound
        {
            continue;
        }

        let distance = distance(&written, &candidate.chars().collect::<Vec<_>>());
        if distance < bound {
            best = Some(candidate);
            best_distance = distance;
        }
    }
    best
}

/// Whether two names are [alike](is_alike), or one typing error apart.
pub fn is_slip(one: &str, other: &str) -> bool {
    let [a, b] = [one, other].map(|name| name.to_ascii_uppercase().chars().collect::<Vec<_>>());
    is_alike(one, other) || (a.len().abs_diff(b.len()) <= 1 && distance(&a, &b) <= 1)
}

/// Returns the optimal string alignment distance between two strings.
fn distance(a: &[char], b: &[char]) -> usize {
    // `rows[i][j]` is the distance between `a[..i]` and `b[..j]`.
    let mut rows = vec![(0..=b.len()).collect::<Vec<_>>()];
    for i in 1..=a.len() {
        let mut row = vec![i];
        for j in 1..=b.len() {
            let replaced = rows[i - 1][j - 1] + usize::from(a[i - 1] != b[j - 1]);
            let deleted = rows[i - 1][j] + 1;
            let inserted = row[j - 1] + 1;
            let mut least = replaced.min(deleted).min(inserted);
            let is_transposed = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
            if is_transposed {
                least = least.min(rows[i - 2][j - 2] + 1);
            }
            row.push(least);
        }
        rows.push(row);
    }
    rows[a.len()][b.len()]
}

/// Whether two names differ at most by ASCII letter case, `_`, `-` and brackets.
///
/// A leading `_` counts: frameworks add fields such as `_method` to forms, and browsers protect
/// cookies that start with `__Host-`.
pub fn is_alike(one: &str, other: &str) -> bool {
    if one.starts_with('_') || other.starts_with('_') {
        return one == other;
    }
    let [one, other] = [one, other].map(|name| {
        let letters = name.bytes().filter(|byte| !matches!(byte, b'_' | b'-' | b'[' | b']'));
        letters.map(|byte| byte.to_ascii_lowercase())
    });
    one.eq(other)
}
