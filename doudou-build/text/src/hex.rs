//! Bytes as hexadecimal digits.

/// Returns two lower-case digits for each byte.
pub fn encode(bytes: impl AsRef<[u8]>) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let bytes = bytes.as_ref();
    let mut text = String::with_capacity(2 * bytes.len());
    for &byte in bytes {
        text.push(char::from(DIGITS[usize::from(byte >> 4)]));
        text.push(char::from(DIGITS[usize::from(byte & 0xf)]));
    }
    text
}

/// Reads two digits, in either case, for each byte. Returns `None` for any other text.
pub fn decode(text: &str) -> Option<Vec<u8>> {
    let (pairs, []) = text.as_bytes().as_chunks::<2>() else { return None };
    let value = |digit: u8| u8::try_from(char::from(digit).to_digit(16)?).ok();
    pairs.iter().map(|&[high, low]| Some(value(high)? << 4 | value(low)?)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_has_two_lower_case_digits() {
        for byte in 0..=u8::MAX {
            assert_eq!(encode([byte]), format!("{byte:02x}"));
            assert_eq!(decode(&format!("00{byte:02X}")), Some(vec![0, byte]));
        }
    }

    #[test]
    fn other_texts_are_not_decoded() {
        for text in ["a", "0g", "+1", "é"] {
            assert_eq!(decode(text), None, "{text}");
        }
    }
}
