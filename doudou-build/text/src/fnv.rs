//! The 32-bit FNV-1a hash. The crate `fnv` has only the 64-bit one.

/// Returns the hash of `bytes`. Generated names contain it, so its values must never change.
#[inline]
pub fn hash32(bytes: impl IntoIterator<Item = u8>) -> u32 {
    const OFFSET_BASIS: u32 = 0x811c_9dc5;
    const PRIME: u32 = 0x0100_0193;
    bytes.into_iter().fold(OFFSET_BASIS, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(PRIME))
}

#[cfg(test)]
mod tests {
    #[test]
    fn hashes_match_the_reference_values() {
        assert_eq!(super::hash32(*b""), 0x811c_9dc5);
        assert_eq!(super::hash32(*b"foobar"), 0xbf9c_f968);
    }
}
