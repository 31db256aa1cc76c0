//! Decimal numbers as text. The 65 digits of a column exceed every fixed-size type.

use std::cmp::Ordering;

/// The sign and the significant digits of a number.
struct Parts<'a> {
    /// Zero is never negative.
    is_negative: bool,
    /// The digits before the point, without leading zeros.
    whole: &'a str,
    /// The digits after the point, without trailing zeros.
    fraction: &'a str,
}

fn split(text: &str) -> Parts<'_> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let whole = whole.trim_start_matches('0');
    let fraction = fraction.trim_end_matches('0');
    let is_zero = whole.is_empty() && fraction.is_empty();
    Parts { is_negative: text.starts_with('-') && !is_zero, whole, fraction }
}

/// Returns the number of significant digits after the point.
pub(crate) fn scale(text: &str) -> usize {
    split(text).fraction.len()
}

/// Writes a number with exactly `scale` digits after the point, rounding halves away from zero.
///
/// Returns `None` if the text is not a number in plain notation.
pub(crate) fn rescale(text: &str, scale: usize) -> Option<String> {
    let Parts { is_negative, whole, fraction } = split(text);
    if !text.contains(|c: char| c.is_ascii_digit())
        || !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit())
    {
        return None;
    }

    // The leading zero takes the carry if all other digits are nines.
    let padded = fraction.bytes().chain(std::iter::repeat(b'0')).take(scale);
    let mut digits: Vec<u8> = b"0".iter().copied().chain(whole.bytes()).chain(padded).collect();
    if fraction.as_bytes().get(scale).is_some_and(|next| *next >= b'5') {
        let last = digits.iter().rposition(|digit| *digit != b'9')?;
        digits[last] += 1;
        digits[last + 1..].fill(b'0');
    }

    let sign = if is_negative && digits.iter().any(|digit| *digit != b'0') { "-" } else { "" };
    let (whole, fraction) = str::from_utf8(&digits).ok()?.split_at(digits.len() - scale);
    let point = if scale == 0 { "" } else { "." };
    Some(format!("{sign}{:0>1}{point}{fraction}", whole.trim_start_matches('0')))
}

/// Returns a short number that compares with each integer of 64 bits as `text` does.
#[cfg(feature = "mysql")]
pub(crate) fn among_integers(text: &str) -> String {
    const BEYOND_ALL: &str = "99999999999999999999";
    let Parts { is_negative, whole, fraction } = split(text);
    let sign = if is_negative { "-" } else { "" };
    let whole = if whole.len() > BEYOND_ALL.len() { BEYOND_ALL } else { whole };
    let half = if fraction.is_empty() { "" } else { ".5" };
    format!("{sign}{whole:0>1}{half}")
}

/// Compares two numbers by value.
pub(crate) fn compare(left: &str, right: &str) -> Ordering {
    let left = split(left);
    let right = split(right);
    // Without leading zeros, a longer whole part is larger, and equally long ones compare as texts.
    let magnitude = Ord::cmp(&left.whole.len(), &right.whole.len())
        .then_with(|| left.whole.cmp(right.whole))
        .then_with(|| left.fraction.cmp(right.fraction));
    match (left.is_negative, right.is_negative) {
        (false, false) => magnitude,
        (true, true) => magnitude.reverse(),
        (true, false) => Ordering::Less,
        (false, true) => Ordering::Greater,
    }
}
