//! The `content-transfer-encoding` of a part (RFC 2045 §6), which mail libraries use.

use base64::Engine;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use bytes::Bytes;

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Maximum length of a run of spaces and tabs in quoted-printable, which is held until it is known
/// whether it ends a line. It is the longest line of RFC 5322.
const LONGEST_PADDING: usize = 998;

/// Decodes a part as it arrives.
#[derive(Debug)]
pub(super) struct Decoder {
    encoding: Encoding,
    /// Received bytes that can't be decoded until more arrive.
    pending: Vec<u8>,
}

#[derive(Debug, Clone, Copy)]
enum Encoding {
    Identity,
    Base64,
    QuotedPrintable,
}

impl Decoder {
    /// Creates the decoder for a header value. Returns `None` for an unknown encoding.
    pub(super) fn new(header: &str) -> Option<Self> {
        // Cut off a comment or parameters.
        let name = header.split(['(', ';']).next().unwrap_or_default().to_ascii_lowercase();
        let encoding = match &*name.replace(['-', '"', ' ', '\t'], "") {
            // Some clients write the charset here.
            "" | "7bit" | "8bit" | "binary" | "identity" | "utf8" => Encoding::Identity,
            "base64" => Encoding::Base64,
            "quotedprintable" => Encoding::QuotedPrintable,
            _ => return None,
        };
        Some(Self { encoding, pending: Vec::new() })
    }

    /// Decodes the next chunk. `None` marks the end of the part, and decodes the pending bytes. For
    /// invalid input, the error is the name of the encoding.
    pub(super) fn decode(&mut self, chunk: Option<Bytes>) -> Result<Bytes, &'static str> {
        let is_last = chunk.is_none();
        let chunk = chunk.unwrap_or_default();
        let decoded = match self.encoding {
            Encoding::Identity => return Ok(chunk),
            Encoding::Base64 => self.base64(&chunk, is_last).ok_or("base64"),
            Encoding::QuotedPrintable => self.quoted(&chunk, is_last).ok_or("quoted-printable"),
        };
        decoded.map(Bytes::from)
    }

    fn base64(&mut self, chunk: &[u8], is_last: bool) -> Option<Vec<u8>> {
        self.pending.extend(chunk.iter().filter(|byte| !byte.is_ascii_whitespace()));
        // The last group waits for the end, because only it may be padded.
        let length = self.pending.len();
        let end = if is_last { length } else { length.saturating_sub(1) / 4 * 4 };
        let groups = self.pending.drain(..end);
        let decoded = BASE64.decode(groups.as_slice()).ok()?;

        // A group without padding decodes to three bytes.
        let has_early_padding = !is_last && decoded.len() != end / 4 * 3;
        if has_early_padding { None } else { Some(decoded) }
    }

    /// Decodes quoted-printable (RFC 2045 §6.7).
    fn quoted(&mut self, chunk: &[u8], is_last: bool) -> Option<Vec<u8>> {
        self.pending.extend_from_slice(chunk);
        let mut rest = &self.pending[..];
        let mut decoded = Vec::new();
        while let Some(&first) = rest.first() {
            // `rest` consists of an optional `=`, any spaces and tabs, and `tail`.
            let is_escape = first == b'=';
            let after = &rest[usize::from(is_escape)..];
            let padding = after.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
            if padding > LONGEST_PADDING {
                return None;
            }
            let tail = &after[padding..];
            // It takes two bytes to recognise a line end or the digits of an escape.
            if !is_last && tail.len() < 2 {
                break;
            }

            rest = match (is_escape, line_end_length(tail)) {
                // A soft line break.
                (true, Some(length)) => &tail[length..],
                // A byte as two hexadecimal digits.
                (true, None) => {
                    let digit = |at: usize| char::from(*after.get(at)?).to_digit(16);
                    decoded.push((digit(0)? * 16 + digit(1)?) as u8);
                    &after[2..]
                }
                // Transports may pad a line.
                (false, Some(_)) if padding > 0 => tail,
                // Spaces and tabs within a line, or any other single byte.
                (false, _) => {
                    let (text, rest) = rest.split_at(padding.max(1));
                    decoded.extend_from_slice(text);
                    rest
                }
            };
        }
        self.pending = rest.to_vec();
        Some(decoded)
    }
}

/// Returns the length of the line end with which `text` starts. The end of the text counts as one.
fn line_end_length(text: &[u8]) -> Option<usize> {
    match text {
        [b'\r', b'\n', ..] => Some(2),
        [b'\n', ..] => Some(1),
        [] => Some(0),
        _ => None,
    }
}
