//! Accepting and generating request ids.

use std::cell::RefCell;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{BufMut, Bytes, BytesMut};
use doudou_context::{X_REQUEST_ID, random};
use http::header::{HeaderMap, HeaderValue};

/// The longest id that is taken from a client, in bytes.
const LONGEST: usize = 128;

/// Length of a generated id, a UUID in text form.
const LENGTH: usize = 36;

/// Number of ids per allocation. A block lives as long as any of its ids.
const IDS_PER_BLOCK: usize = 32;

/// Mask of the 62 UUID bits that follow the variant field.
const BITS: u64 = (1 << 62) - 1;

/// Generates ids in the form of a version 4 UUID (RFC 9562), without a random number per request.
/// One half is random per server, the other a scrambled counter. Ids are unique within a server but
/// guessable.
pub(crate) struct RequestIds {
    /// The UUID prefix shared by this server's ids: `xxxxxxxx-xxxx-4xxx-`.
    server: [u8; 19],
    next: AtomicU64,
}

impl RequestIds {
    pub(crate) fn new() -> Self {
        let digits = hex(random());
        let mut server = *b"00000000-0000-4000-";
        server[..8].copy_from_slice(&digits[..8]);
        server[9..13].copy_from_slice(&digits[8..12]);
        server[15..18].copy_from_slice(&digits[13..]);
        Self { server, next: AtomicU64::new(random()) }
    }

    /// Returns the client's id if it is a single header of 1 to 128 visible ASCII characters.
    /// Otherwise replaces it.
    pub(crate) fn keep(&self, headers: &mut HeaderMap) -> Option<HeaderValue> {
        let mut ids = headers.get_all(X_REQUEST_ID).iter();
        if let (Some(id), None) = (ids.next(), ids.next())
            && is_valid(id)
        {
            return Some(id.clone());
        }
        headers.remove(X_REQUEST_ID);
        self.give(headers)
    }

    /// Generates an id and adds it to `headers`.
    pub(crate) fn give(&self, headers: &mut HeaderMap) -> Option<HeaderValue> {
        let id = self.new_id()?;
        // Fails only if the map is full, which the header limits prevent.
        headers.try_append(X_REQUEST_ID, id.clone()).ok()?;
        Some(id)
    }

    pub(crate) fn new_id(&self) -> Option<HeaderValue> {
        to_header_value(&self.make())
    }

    fn make(&self) -> [u8; LENGTH] {
        let counter = self.next.fetch_add(1, Ordering::Relaxed);
        // The two highest bits are the UUID's variant field, `10`.
        let digits = hex(mix(counter) | (1 << 63));
        let mut id = [b'-'; LENGTH];
        id[..19].copy_from_slice(&self.server);
        id[19..23].copy_from_slice(&digits[..4]);
        id[24..].copy_from_slice(&digits[4..]);
        id
    }
}

thread_local! {
    /// The block from which this thread's ids are split.
    static BLOCK: RefCell<BytesMut> = RefCell::default();
}

/// Converts an id to a header value, which shares the memory of the thread's block.
fn to_header_value(id: &[u8; LENGTH]) -> Option<HeaderValue> {
    let Ok(Some(id)) = BLOCK.try_with(|block| copy_to_block(block, id)) else { return None };
    // The length never differs. If the compiler knows it, the check of the bytes needs no loop.
    if id.len() != LENGTH {
        return None;
    }
    HeaderValue::from_maybe_shared(id).ok()
}

/// Appends an id to the block, which is renewed if it is full, and splits the id off.
fn copy_to_block(block: &RefCell<BytesMut>, id: &[u8; LENGTH]) -> Option<Bytes> {
    let mut block = block.try_borrow_mut().ok()?;
    if block.capacity() < LENGTH {
        block.reserve(IDS_PER_BLOCK * LENGTH);
    }
    block.put_slice(id);
    Some(block.split().freeze())
}

fn is_valid(id: &HeaderValue) -> bool {
    let id = id.as_bytes();
    (1..=LONGEST).contains(&id.len()) && id.iter().all(u8::is_ascii_graphic)
}

/// A bijection on 62 bits, which keeps ids unique. A truncated 64-bit hash would not.
fn mix(number: u64) -> u64 {
    let mut bits = number.wrapping_mul(0x9e37_79b9_7f4a_7c15) & BITS;
    bits ^= bits >> 31;
    bits = bits.wrapping_mul(0xbf58_476d_1ce4_e5b9) & BITS;
    bits ^ (bits >> 29)
}

/// The two hexadecimal digits of each byte.
const PAIRS: [[u8; 2]; 256] = {
    let digits = b"0123456789abcdef";
    let mut pairs = [[0; 2]; 256];
    let mut byte = 0;
    while byte < pairs.len() {
        pairs[byte] = [digits[byte >> 4], digits[byte & 0xf]];
        byte += 1;
    }
    pairs
};

/// Converts a number to hexadecimal digits.
#[inline(always)]
fn hex(number: u64) -> [u8; 16] {
    let mut digits = [0; 16];
    let pairs = number.to_be_bytes().map(|byte| PAIRS[usize::from(byte)]);
    digits.copy_from_slice(pairs.as_flattened());
    digits
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn an_id_looks_like_a_uuid_of_version_4_and_comes_once() {
        let ids = RequestIds::new();
        let mut seen = HashSet::new();
        for _ in 0..10_000 {
            let id = String::from_utf8(ids.make().to_vec()).unwrap();
            let uuid: Vec<&str> = id.split('-').collect();
            assert_eq!(uuid.iter().map(|part| part.len()).collect::<Vec<_>>(), [8, 4, 4, 4, 12]);
            assert!(id.bytes().all(|byte| matches!(byte, b'-' | b'0'..=b'9' | b'a'..=b'f')));
            assert!(uuid[2].starts_with('4') && uuid[3].starts_with(['8', '9', 'a', 'b']), "{id}");
            assert!(seen.insert(id));
        }
        assert_ne!(ids.server, RequestIds::new().server);
    }

    #[test]
    fn hex_matches_standard_formatting() {
        for number in [0, 9, 10, 0xdead_beef, 0x0123_4567_89ab_cdef, u64::MAX] {
            assert_eq!(hex(number), *format!("{number:016x}").as_bytes());
        }
    }

    #[test]
    fn a_client_request_id_is_kept_only_if_valid() {
        let ids = RequestIds::new();
        let settle = |values: &[&[u8]]| {
            let mut headers = HeaderMap::new();
            for value in values {
                headers.append(X_REQUEST_ID, HeaderValue::from_bytes(value).unwrap());
            }
            let id = ids.keep(&mut headers).unwrap();
            assert_eq!(headers.get_all(X_REQUEST_ID).iter().collect::<Vec<_>>(), [&id]);
            id
        };
        let longest = [b'x'; LONGEST];
        for kept in [&b"r-1"[..], b"!~", &longest] {
            assert_eq!(settle(&[kept]), kept);
        }
        for dropped in [&b""[..], b"a b", b"a\tb", "é".as_bytes(), &[b'x'; LONGEST + 1]] {
            assert_eq!(settle(&[dropped]).len(), LENGTH);
        }
        assert_eq!(settle(&[]).len(), LENGTH);
        assert_eq!(settle(&[b"one", b"two"]).len(), LENGTH);
    }

    #[test]
    fn request_ids_reuse_their_buffers() {
        let mut places = HashSet::new();
        for _ in 0..100 * IDS_PER_BLOCK {
            let id = to_header_value(&[b'x'; LENGTH]).unwrap();
            places.insert(id.as_bytes().as_ptr() as usize);
        }
        assert!(places.len() <= 2 * IDS_PER_BLOCK, "{}", places.len());
    }
}
