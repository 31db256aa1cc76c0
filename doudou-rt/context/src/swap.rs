//! Makes a value that of the thread for a while.

/// Runs `work` between two calls of `swap`. The second one also happens after a panic.
#[inline]
pub(crate) fn during<V, T>(value: &mut V, swap: impl Fn(&mut V), work: impl FnOnce() -> T) -> T {
    struct Swapped<'a, V, F: Fn(&mut V)>(&'a mut V, F);
    impl<V, F: Fn(&mut V)> Drop for Swapped<'_, V, F> {
        #[inline]
        fn drop(&mut self) {
            self.1(self.0);
        }
    }
    swap(value);
    let _swapped = Swapped(value, swap);
    work()
}
