//! Route templates such as `/repos/{*name}/compare/{base}...{head}`.

/// A parameter in an [`unnamed`] template.
pub(crate) const PARAM: &str = "{}";

/// A rest parameter in an [`unnamed`] template.
pub(crate) const REST: &str = "{*}";

/// Removes the parameter names from a template or one of its segments.
pub(crate) fn unnamed(template: &str) -> String {
    // The parts alternate between fixed text and the name of a parameter.
    let parts = template.split(['{', '}']).enumerate().map(|(index, part)| match index % 2 {
        0 => part,
        _ if part.starts_with('*') => REST,
        _ => PARAM,
    });
    parts.collect()
}

/// Returns a path that matches the template, but no template that is more specific.
pub(crate) fn probe(template: &str) -> String {
    /// More segments than any route is expected to have.
    const MANY: usize = 64;
    unnamed(template).replace(REST, &[PARAM; MANY].join("/"))
}

/// Whether `path` agrees with the template up to a segment that satisfies `is_wanted`.
pub(crate) fn reaches(template: &str, path: &str, is_wanted: impl Fn(&str) -> bool) -> bool {
    let mut patterns = template.split('/');
    for segment in path.split('/') {
        let Some(pattern) = patterns.next() else { return false };
        let Some((prefix, parameter)) = pattern.split_once('{') else {
            // A pattern without parameters must match exactly.
            if pattern != segment {
                return false;
            }
            continue;
        };

        let has_prefix = segment.starts_with(prefix);
        if has_prefix && is_wanted(pattern) {
            return true;
        }
        // A rest parameter takes any number of segments, so the path may reach any later pattern.
        if parameter.starts_with('*') {
            return patterns.any(is_wanted);
        }
        if !has_prefix {
            return false;
        }
    }
    false
}

/// Matches a segment against an [`unnamed`] pattern such as `{}.{}`. Calls `on_value` with the
/// index and the value of each parameter, from the right, even if the match fails later.
pub(crate) fn capture<'p>(
    pattern: &str,
    segment: &'p str,
    mut on_value: impl FnMut(usize, &'p str),
) -> Option<()> {
    // In `v{}-{}.json`, the prefix is `v`, the middle is `}-{` and the suffix is `.json`.
    let (prefix, pattern) = pattern.split_once('{')?;
    let (middle, suffix) = pattern.rsplit_once('}')?;
    let mut rest = segment.strip_prefix(prefix)?.strip_suffix(suffix)?;
    // The suffix must not begin inside an escape: `{}F` doesn't match `a%2F`.
    if ends_inside_escape(rest) {
        return None;
    }

    // Each parameter but the first takes the text after its separator.
    let mut index = middle.matches('{').count();
    for separator in middle.rsplit(['{', '}']).filter(|text| !text.is_empty()) {
        let at = last_separator(rest, separator)?;
        on_value(index, &rest[at + separator.len()..]);
        index = index.checked_sub(1)?;
        rest = &rest[..at];
    }

    if rest.is_empty() {
        return None;
    }
    on_value(0, rest);
    Some(())
}

/// Returns the offset of the last `separator` that is followed by a value and doesn't begin inside
/// a percent escape.
pub(crate) fn last_separator(text: &str, separator: &str) -> Option<usize> {
    // A separator at this offset would end the text, so the range excludes it.
    let end = text.len().checked_sub(separator.len())?;
    (0..end).rev().find(|&at| {
        text.split_at_checked(at).is_some_and(|(before, after)| {
            after.starts_with(separator) && !ends_inside_escape(before)
        })
    })
}

fn ends_inside_escape(text: &str) -> bool {
    matches!(text.as_bytes(), [.., b'%'] | [.., b'%', _])
}

/// Checks that the decoded value of a rest parameter is a relative path without dot segments.
pub(crate) fn check_rest(value: &str) -> Result<(), &'static str> {
    const SLASHES: [char; 2] = ['/', '\\'];
    if value.starts_with(SLASHES) {
        Err("the value can't start with a slash")
    } else if value.split(SLASHES).any(|segment| segment == "." || segment == "..") {
        Err("the value can't have a `.` or `..` segment")
    } else if value.contains('\0') {
        Err("the value can't contain NUL")
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_is_split_from_the_right_and_never_inside_an_escape() {
        for (pattern, segment, expected) in [
            ("{}.{}", "a.tar.gz", Some("a.tar gz ")),
            ("{}...{}", "a....b", Some("a. b ")),
            ("v{}-{}-{}.json", "vé-é-é-.json", Some("é é é-")),
            ("{}:{}", "a:b%3Ac", Some("a b%3Ac ")),
            ("{}2{}", "a2%22", Some("a %22 ")),
            ("{}F", "a%2F", None),
            ("{}.{}", ".a", None),
            ("{}.{}", "a.", None),
            ("a{}a", "a", None),
            ("bot{}", "bot", None),
        ] {
            let mut values = [""; 3];
            let found = capture(pattern, segment, |index, value| values[index] = value);
            assert_eq!(found.map(|()| values.join(" ")).as_deref(), expected, "{segment}");
        }
    }

    #[test]
    fn an_unmatched_path_can_reach_a_parameter() {
        for (template, path, expected) in [
            ("/bot{token}/me", "/bot1/other", true),
            ("/bot{token}/me", "/other/me", false),
            ("/a/{*name}/b/{token}", "/a/1/2/b/3/", true),
            ("/a/{*name}", "/a/1", false),
            ("/{id}/a/{token}", "/1/a/2/", true),
            ("/{id}/a/{token}", "/1/b/2", false),
        ] {
            assert_eq!(
                reaches(template, path, |segment| segment.contains("token")),
                expected,
                "{path}"
            );
        }
    }
}
