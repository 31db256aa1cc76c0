//! A buffer for small responses, which each thread reuses.

use std::cell::Cell;
use std::mem;

/// Initial capacity, in bytes.
const FIRST_CAPACITY: usize = 1024;

/// Maximum capacity in bytes of a buffer that is reused.
pub(crate) const MAX_REUSED: usize = 16 * 1024;

thread_local! {
    /// An empty buffer, or one without capacity.
    static SPARE: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// Returns an empty buffer, if possible that of an earlier response.
#[inline]
pub(crate) fn take() -> Vec<u8> {
    let spare = SPARE.try_with(Cell::take).unwrap_or_default();
    if spare.capacity() > 0 { spare } else { Vec::with_capacity(FIRST_CAPACITY) }
}

/// Bytes whose memory becomes available to [`take`] when they are dropped.
#[derive(Default)]
pub(crate) struct Buffer(pub(crate) Vec<u8>);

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
