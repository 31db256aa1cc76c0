//! The binary format of `numeric`: a header of four 16-bit numbers, followed by digits in base
//! 10,000.
//!
//! The header has the number of digits, the weight (the power of 10,000 of the first digit), the
//! sign and the scale.

use std::fmt::Write as _;

const NEGATIVE: u16 = 0x4000;

/// Appends a decimal number in the binary format of `numeric`. Returns `None` unless the text is in
/// plain notation, such as `-12.5`, without an exponent.
pub(super) fn encode(text: &str, out: &mut Vec<u8>) -> Option<()> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let all = || whole.bytes().chain(fraction.bytes());
    if whole.is_empty() || !all().all(|byte| byte.is_ascii_digit()) {
        return None;
    }

    // A group of four decimal digits is one digit in base 10,000.
    let whole_groups = whole.len().div_ceil(4);
    let fraction_groups = fraction.len().div_ceil(4);
    let count = i16::try_from(whole_groups + fraction_groups).ok()?;
    let weight = i16::try_from(whole_groups).ok()? - 1;
    let sign = if text.starts_with('-') { NEGATIVE } else { 0 };
    out.extend(count.to_be_bytes());
    out.extend(weight.to_be_bytes());
    out.extend(sign.to_be_bytes());
    let scale = i16::try_from(fraction.len()).ok()?;
    out.extend(scale.to_be_bytes());

    // Zeros fill the start of the first group, and the end of the last.
    let mut padded = std::iter::repeat_n(b'0', whole_groups * 4 - whole.len()).chain(all());
    for _ in 0..count {
        let mut group: u16 = 0;
        for _ in 0..4 {
            let digit = padded.next().unwrap_or(b'0') - b'0';
            group = group * 10 + u16::from(digit);
        }
        out.extend(group.to_be_bytes());
    }
    Some(())
}

pub(super) fn decode(bytes: &[u8]) -> Option<String> {
    let ([_, weight, sign, scale], digits) = bytes.as_chunks::<2>().0.split_first_chunk()?;
    let weight = i32::from(i16::from_be_bytes(*weight));
    let scale = u16::from_be_bytes(*scale);
    let mut text = String::from(match u16::from_be_bytes(*sign) {
        0 => "",
        NEGATIVE => "-",
        0xD000 => return Some("Infinity".into()),
        0xF000 => return Some("-Infinity".into()),
        _ => return Some("NaN".into()),
    });

    // The server omits the zero digits at both ends.
    let digit = |power: i32| {
        let found = usize::try_from(weight - power).ok().and_then(|at| digits.get(at));
        found.map_or(0, |digit| u16::from_be_bytes(*digit))
    };
    write!(text, "{}", digit(weight.max(0))).ok()?;
    for power in (0..weight).rev() {
        write!(text, "{:04}", digit(power)).ok()?;
    }

    if scale > 0 {
        text.push('.');
        let length = text.len() + usize::from(scale);
        for place in 1..=i32::from(scale.div_ceil(4)) {
            write!(text, "{:04}", digit(-place)).ok()?;
        }
        text.truncate(length);
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The test data are the outputs of PostgreSQL's function `numeric_send`.
    #[test]
    fn numbers_have_the_form_of_the_server() {
        for (text, groups) in [
            ("-12345.60", &[3, 1, 0x4000, 2, 1, 2345, 6000][..]),
            ("0.00000001", &[1, 0xFFFE, 0, 8, 1]),
            ("100000000", &[1, 2, 0, 0, 1]),
            ("0", &[0, 0, 0, 0]),
        ] {
            let sent: Vec<u8> = groups.iter().flat_map(|group: &u16| group.to_be_bytes()).collect();
            assert_eq!(decode(&sent).as_deref(), Some(text));
        }
        let mut encoded = Vec::new();
        encode("-12345.60", &mut encoded).unwrap();
        assert_eq!(encoded, [0, 3, 0, 1, 0x40, 0, 0, 2, 0, 1, 9, 41, 23, 112]);
        assert_eq!(["1e3", ".5", "", "NaN"].map(|text| encode(text, &mut encoded)), [None; 4]);
    }
}
