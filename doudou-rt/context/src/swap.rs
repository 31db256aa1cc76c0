//! Swaps a value into a thread-local while a closure runs.

/// Runs `work` between two calls of `swap`. The second one also happens after a panic.
#[inline]
pub(crate) fn during<V, T>(value: &mut V, swap: impl Fn(&mut V), work: impl FnOnce() -> T) -> T {
    struct SwapOnDrop<'a, V, F: Fn(&mut V)> {
        value: &'a mut V,
        swap: F,
    }
    impl<V, F: Fn(&mut V)> Drop for SwapOnDrop<'_, V, F> {
        #[inline]
        fn drop(&mut self) {
            (self.swap)(self.value);
        }
    }

    swap(value);
    let _swap_back = SwapOnDrop { value, swap };
    work()
}
