//! A seeded pseudorandom number generator.

/// `SplitMix64` (Steele, Lea, Flood 2014): the same numbers in every run.
pub struct Numbers(pub u64);

impl Numbers {
    /// Returns a number in `0..below`, or 0 if that range is empty.
    pub fn next(&mut self, below: usize) -> usize {
        (self.next_word() % below.max(1) as u64) as usize
    }

    /// Returns `count` random bytes.
    pub fn bytes(&mut self, count: usize) -> Vec<u8> {
        (0..count.div_ceil(8)).flat_map(|_| self.next_word().to_le_bytes()).take(count).collect()
    }

    fn next_word(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }
}
