//! A buffer for JSON responses, which each thread reuses.

use std::cell::Cell;
use std::mem;

use bytes::Bytes;

/// Initial capacity, in bytes.
const FIRST_CAPACITY: usize = 1024;

/// Maximum capacity in bytes of a buffer that is always reused.
pub(crate) const SMALL: usize = 16 * 1024;

/// Maximum capacity in bytes of a buffer that is reused while responses are large.
const LARGE: usize = 4 * 1024 * 1024;

/// Number of much smaller responses in a row after which a large buffer is freed.
const MAX_MISSES: u8 = 64;

thread_local! {
    /// An empty buffer, or one without capacity.
    static SPARE: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
    /// Number of much smaller responses for which a large buffer is still kept.
    static MISSES_LEFT: Cell<u8> = const { Cell::new(0) };
}

/// Returns an empty buffer, if possible that of an earlier response.
#[inline]
pub(crate) fn take() -> Vec<u8> {
    let spare = SPARE.try_with(Cell::take).unwrap_or_default();
    if spare.capacity() > 0 { spare } else { Vec::with_capacity(FIRST_CAPACITY) }
}

/// Converts a buffer with a capacity above [`SMALL`], and arranges its reuse.
///
/// Allocators return large blocks to the system, and mapping their pages again costs more than
/// writing the JSON. A single large response, such as an export, leaves no buffer behind.
#[inline(never)]
pub(crate) fn freeze_large(buffer: Vec<u8>) -> Bytes {
    let is_large_response = buffer.len() >= buffer.capacity() / 4;
    if is_large_response {
        // Misses are left only if there was another large response recently.
        let is_repeated = MISSES_LEFT.replace(MAX_MISSES) > 0;
        let is_kept = is_repeated && buffer.capacity() <= LARGE;
        return if is_kept { Bytes::from_owner(Buffer(buffer)) } else { buffer.into() };
    }
    // A slow client must not hold much more memory than its response needs.
    let copy = Bytes::copy_from_slice(&buffer);
    MISSES_LEFT.set(MISSES_LEFT.get().saturating_sub(1));
    if MISSES_LEFT.get() > 0 && buffer.capacity() <= LARGE {
        // Dropping a `Buffer` makes it the spare one.
        drop(Buffer(buffer));
    }
    copy
}

/// Bytes whose memory becomes available to [`take`] when they are dropped.
#[derive(Default)]
pub(crate) struct Buffer(pub(crate) Vec<u8>);

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for Buffer {
    #[inline]
    fn drop(&mut self) {
        if self.0.capacity() > 0 {
            self.0.clear();
            // The thread-local is unavailable while the thread exits.
            let _ = SPARE.try_with(|spare| spare.set(mem::take(&mut self.0)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Body;

    /// Creates a response of `length` bytes, and returns its content.
    fn respond(length: usize) -> Bytes {
        let mut buffer = take();
        buffer.resize(buffer.len() + length, b'x');
        let bytes = Body::from_buffer(buffer).take_bytes().unwrap();
        assert_eq!(bytes.len(), length);
        bytes
    }

    fn spare_capacity() -> usize {
        Buffer(take()).0.capacity()
    }

    #[test]
    fn a_large_buffer_is_kept_only_while_responses_are_large() {
        const SIZE: usize = 10 * SMALL;
        respond(SIZE);
        assert!(spare_capacity() <= SMALL, "one large response leaves nothing");
        let address = respond(SIZE).as_ptr();
        for _ in 0..2 {
            let unsent: Vec<_> = (1..MAX_MISSES).map(|_| respond(SIZE / 5)).collect();
            assert!(unsent.iter().all(|bytes| bytes.as_ptr() != address));
            assert!(spare_capacity() >= SIZE);
            assert_eq!(respond(SIZE).as_ptr(), address);
        }
        (0..MAX_MISSES).for_each(|_| drop(respond(1)));
        assert!(spare_capacity() <= SMALL);
    }

    #[test]
    fn a_buffer_above_the_limit_is_never_kept() {
        for (length, is_kept) in [(LARGE + 1, false), (LARGE + 1, false), (LARGE, true)] {
            respond(length);
            assert_eq!(spare_capacity() > SMALL, is_kept, "{length}");
        }
    }

    #[test]
    fn a_buffer_in_use_is_not_reused() {
        respond(2 * SMALL);
        let first = respond(2 * SMALL);
        let second = respond(2 * SMALL);
        assert_ne!(first.as_ptr(), second.as_ptr());
    }
}
