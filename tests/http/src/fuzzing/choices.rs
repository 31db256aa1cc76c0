//! Derives decisions from input bytes, so that a fuzzer can mutate them individually.

/// The remaining input. Once it is exhausted, every decision takes the first option.
pub(crate) struct Choices<'a>(pub(crate) &'a [u8]);

impl<'a> Choices<'a> {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn byte(&mut self) -> u8 {
        let Some((first, rest)) = self.0.split_first() else { return 0 };
        self.0 = rest;
        *first
    }

    /// Returns a number in `0..below`. `below` must be at least 1.
    pub(crate) fn below(&mut self, below: usize) -> usize {
        let mut number = usize::from(self.byte());
        if below > 256 {
            number = number << 8 | usize::from(self.byte());
        }
        number % below.max(1)
    }

    pub(crate) fn pick<'v, T: ?Sized>(&mut self, values: &[&'v T]) -> &'v T {
        values[self.below(values.len())]
    }

    /// Returns true for about one in `times` inputs.
    pub(crate) fn rarely(&mut self, times: usize) -> bool {
        self.below(times) + 1 == times
    }

    /// Takes up to `count` bytes.
    pub(crate) fn bytes(&mut self, count: usize) -> &'a [u8] {
        let (taken, rest) = self.0.split_at(count.min(self.0.len()));
        self.0 = rest;
        taken
    }
}
