//! Detects the encoding of a file and normalises its line ends.

/// Stands for bytes that are invalid in the file's encoding. They are harmless in comments.
pub const INVALID: char = '\0';

/// Decodes UTF-8 or UTF-16, and converts CRLF and CR to LF. Fails with the reason.
pub fn decode(bytes: &[u8]) -> Result<String, &'static str> {
    // Without a byte order mark, the zero bytes of a first ASCII character show the encoding.
    let text = match bytes {
        [0xFF, 0xFE, 0, 0, ..] | [0, 0, ..] | [_, 0, 0, 0, ..] => {
            return Err("it is encoded as UTF-32; save it as UTF-8");
        }
        [0xFF, 0xFE, ..] | [_, 0, ..] => utf16(bytes, u16::from_le_bytes)?,
        [0xFE, 0xFF, ..] | [0, ..] => utf16(bytes, u16::from_be_bytes)?,
        _ if bytes.contains(&0) => return Err(MIXED),
        _ => utf8(bytes),
    };
    // Some Windows programs end a text file with Ctrl-Z.
    Ok(text.trim_end_matches('\x1a').replace("\r\n", "\n").replace('\r', "\n"))
}

const MIXED: &str =
    "it is partly UTF-16, which PowerShell's `>` and `>>` write; save all of it as UTF-8";

/// Decodes UTF-8, with [`INVALID`] in place of each invalid sequence.
fn utf8(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        if !chunk.invalid().is_empty() {
            text.push(INVALID);
        }
    }
    text
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, &'static str> {
    let (pairs, []) = bytes.as_chunks() else { return Err(MIXED) };
    char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().or(Err(MIXED))
}
