//! The canonical form of paths.

use std::borrow::Cow;

/// Returns the canonical form of a path (RFC 3986, section 6.2.2): letters, digits and `-._~` are
/// decoded, and other escapes are upper case. A canonical path isn't copied.
///
/// Routes are matched against this form. A `%` that starts no valid escape becomes `%25`.
///
/// ```
/// use doudou_rt::codec::canonical;
///
/// assert_eq!(canonical("/%75sers/a%2fb"), "/users/a%2Fb");
/// ```
#[inline]
pub fn canonical(path: &str) -> Cow<'_, str> {
    normalised(path).map_or(Cow::Borrowed(path), Cow::Owned)
}

/// Returns the canonical path, or `None` if `path` is already canonical.
#[inline]
fn normalised(path: &str) -> Option<String> {
    // Nearly all paths end here.
    if path.as_bytes().contains(&b'%') { rewrite_escapes(path) } else { None }
}

/// Rewrites the escapes of a path. Returns `None` if nothing changes.
#[cold]
#[inline(never)]
fn rewrite_escapes(path: &str) -> Option<String> {
    let (first_change, _) =
        path.match_indices('%').find(|&(at, _)| !starts_with_canonical_escape(&path[at..]))?;

    let mut normal = path[..first_change].to_owned();
    let mut rest = &path[first_change..];
    while let Some(at) = rest.find('%') {
        let (before, escape) = rest.split_at(at);
        normal.push_str(before);
        let Some(byte) = decode_escape(escape) else {
            // This `%` starts no escape, so it is escaped itself.
            normal.push_str("%25");
            rest = &escape[1..];
            continue;
        };
        if is_unreserved(byte) {
            normal.push(char::from(byte));
        } else {
            normal.push_str(&escape[..3].to_ascii_uppercase());
        }
        rest = &escape[3..];
    }
    normal.push_str(rest);
    Some(normal)
}

/// Whether `text` starts with a valid escape that is necessary and is in upper case.
#[cold]
fn starts_with_canonical_escape(text: &str) -> bool {
    let Some(byte) = decode_escape(text) else { return false };
    !is_unreserved(byte) && !text[..3].contains(|hex: char| hex.is_ascii_lowercase())
}

/// Decodes the percent escape at the start of `text`, if there is one.
fn decode_escape(text: &str) -> Option<u8> {
    let &[b'%', high, low, ..] = text.as_bytes() else { return None };
    let digit = |hex: u8| char::from(hex).to_digit(16).and_then(|digit| u8::try_from(digit).ok());
    Some(digit(high)? << 4 | digit(low)?)
}

fn is_unreserved(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~".contains(&byte)
}

#[cfg(test)]
mod tests {
    use super::normalised;

    #[test]
    fn normalisation_preserves_the_decoded_path() {
        for (path, normal) in [
            ("/%41%7a%30%2D%2e%5F%7e", "/Az0-._~"),
            ("/a%2fb%c3%A9", "/a%2Fb%C3%A9"),
            ("%61", "a"),
            ("/é%61%", "/éa%25"),
            ("/%%61%2%zz%é%6", "/%25a%252%25zz%25é%256"),
            ("/%%36%31", "/%2561"),
            // Escapes are decoded only once.
            ("/%25%36%31", "/%2561"),
        ] {
            assert_eq!(normalised(path).as_deref(), Some(normal), "{path}");
            let bytes = |path| percent_encoding::percent_decode_str(path).collect::<Vec<u8>>();
            assert_eq!(bytes(path), bytes(normal), "{path}");
            assert_eq!(normalised(normal), None, "{path}");
        }
    }

    #[test]
    fn a_normal_path_stays_as_it_is() {
        for path in ["", "/", "/users/7", "/é", "/a%2Fb", "/%25", "/%C3%A9"] {
            assert_eq!(normalised(path), None, "{path}");
        }
    }
}
