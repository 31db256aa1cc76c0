//! The files of Swagger UI that the page needs, cut out of its release at compile time.
//!
//! The release is a zip archive. Zip and gzip both use deflate, so an entry becomes a gzip file by
//! replacing its header and trailer. The rest of the archive is not linked into the program.

use utoipa_swagger_ui_vendored::SWAGGER_UI_VENDORED as ZIP;

/// `swagger-ui-bundle.js`, as a gzip file.
pub(super) static SCRIPT: [u8; SCRIPT_ENTRY.gzip_len()] = SCRIPT_ENTRY.gzip();
/// `swagger-ui-standalone-preset.js`, as a gzip file.
pub(super) static PRESET: [u8; PRESET_ENTRY.gzip_len()] = PRESET_ENTRY.gzip();
/// `swagger-ui.css`, as a gzip file.
pub(super) static STYLE: [u8; STYLE_ENTRY.gzip_len()] = STYLE_ENTRY.gzip();

const SCRIPT_ENTRY: Entry = Entry::find(b"/dist/swagger-ui-bundle.js");
const PRESET_ENTRY: Entry = Entry::find(b"/dist/swagger-ui-standalone-preset.js");
const STYLE_ENTRY: Entry = Entry::find(b"/dist/swagger-ui.css");

/// A gzip header without a name, a time or a system (RFC 1952).
const GZIP_HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255];
const GZIP_TRAILER: usize = 8;
/// The size of a zip entry's head in the central directory, without its name and extras.
const DIRECTORY_HEAD: usize = 46;
/// Size of a local file header, without name and extra field.
const LOCAL_HEAD: usize = 30;
/// Size of the end-of-central-directory record, without its comment.
const END_RECORD: usize = 22;

/// A deflated file of the archive.
struct Entry {
    /// The offset of the compressed data in the archive.
    start: usize,
    /// The compressed size, in bytes.
    len: usize,
    crc: usize,
    /// The uncompressed size, in bytes.
    size: usize,
}

impl Entry {
    /// Finds the file whose path ends with `suffix`. Stops the compilation if there is none.
    const fn find(suffix: &[u8]) -> Self {
        // A comment may follow the end record, so search backwards for its signature.
        let mut end_record = ZIP.len() - END_RECORD;
        while !has(end_record, b"PK\x05\x06") {
            end_record -= 1;
        }

        // The end record has the offset of the central directory, and the number of its entries.
        let mut head = number(end_record + 16, 4);
        let mut entries_left = number(end_record + 10, 2);
        while entries_left > 0 {
            let name_len = number(head + 28, 2);
            let name_end = head + DIRECTORY_HEAD + name_len;
            if name_len >= suffix.len() && has(name_end - suffix.len(), suffix) {
                return Self::read(head);
            }
            let extra_len = number(head + 30, 2);
            let comment_len = number(head + 32, 2);
            head = name_end + extra_len + comment_len;
            entries_left -= 1;
        }
        panic!("the archive of Swagger UI has no such file")
    }

    /// Reads the entry of the central directory that begins at the offset `head`.
    const fn read(head: usize) -> Self {
        let compression_method = number(head + 10, 2);
        assert!(compression_method == 8, "the file isn't deflated");

        // The data follows the local header, which has a name and an extra field of its own.
        let local_head = number(head + 42, 4);
        let name_len = number(local_head + 26, 2);
        let extra_len = number(local_head + 28, 2);
        Self {
            start: local_head + LOCAL_HEAD + name_len + extra_len,
            len: number(head + 20, 4),
            crc: number(head + 16, 4),
            size: number(head + 24, 4),
        }
    }

    const fn gzip_len(&self) -> usize {
        GZIP_HEADER.len() + self.len + GZIP_TRAILER
    }

    const fn gzip<const N: usize>(&self) -> [u8; N] {
        let mut gzip = [0; N];
        let (header, rest) = gzip.split_at_mut(GZIP_HEADER.len());
        header.copy_from_slice(&GZIP_HEADER);
        let (body, trailer) = rest.split_at_mut(self.len);
        body.copy_from_slice(ZIP.split_at(self.start).1.split_at(self.len).0);
        let (crc, size) = trailer.split_at_mut(4);
        crc.copy_from_slice(&(self.crc as u32).to_le_bytes());
        size.copy_from_slice(&(self.size as u32).to_le_bytes());
        gzip
    }
}

/// Whether the archive contains `bytes` at offset `at`.
const fn has(at: usize, bytes: &[u8]) -> bool {
    let mut index = 0;
    while index < bytes.len() {
        if ZIP[at + index] != bytes[index] {
            return false;
        }
        index += 1;
    }
    true
}

/// Reads a little-endian integer of `len` bytes at offset `at`.
const fn number(at: usize, len: usize) -> usize {
    let mut number = 0;
    let mut index = len;
    while index > 0 {
        index -= 1;
        number = number << 8 | ZIP[at + index] as usize;
    }
    number
}
