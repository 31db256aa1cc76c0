//! Reads a secret from a mounted file.

use std::fs::File;
use std::io::Read;

use doudou_text::encoding::{INVALID, decode};

/// Maximum size of the file, in bytes. Kubernetes has the same limit for a whole secret.
const LIMIT: u64 = 1 << 20;

/// Returns the text without a byte-order mark and without final line ends. Fails with the reason.
pub(super) fn read(path: &str) -> Result<String, String> {
    let mut bytes = Vec::new();
    // The extra byte tells a file that is too large from one that just fits.
    File::open(path)
        .and_then(|file| file.take(LIMIT + 1).read_to_end(&mut bytes))
        .map_err(|error| error.to_string())?;
    if bytes.len() as u64 > LIMIT {
        return Err("it is larger than 1 MiB".to_owned());
    }

    let text = decode(&bytes).ok().filter(|text| !text.contains(INVALID));
    let text = text.ok_or("it is not text; encode a binary secret, for example with base64")?;
    // `decode` has converted all line ends to `\n`.
    let secret = text.trim_start_matches('\u{feff}').trim_end_matches('\n');
    if secret.trim().is_empty() {
        return Err("it is empty".to_owned());
    }
    Ok(secret.to_owned())
}
