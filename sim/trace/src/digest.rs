//! The trace digest: one number over all steps of a run, equal for equal runs.
//!
//! Each node has its own hash chain over its steps, in their order. The digest joins the chains in the order of the
//! nodes. Engines may interleave the steps of different nodes within an instant differently; the digest does not
//! depend on it.

use std::{
    fmt,
    hash::{Hash, Hasher},
};

use trial_model::time::Instant;

/// The digest of a run's trace, which names the run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digest(pub [u8; 32]);

/// The first eight hexadecimal digits, enough for people to compare.
impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for byte in &self.0[..4] {
            write!(f, "{byte:02x}")?;
        }
        Ok(())
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.hex())
    }
}

impl Digest {
    /// All 64 hexadecimal digits.
    pub fn hex(&self) -> String {
        self.0.iter().map(|byte| format!("{byte:02x}")).collect()
    }
}

/// The hash chain over one node's steps.
#[derive(Default)]
pub struct Chain {
    mixed: Mixed,
    steps: u64,
}

impl Chain {
    /// Adds one step: its time, and its data.
    #[inline]
    pub fn step(&mut self, at: Instant, what: &impl Hash) {
        self.mixed.write_u64(at.0);
        what.hash(&mut self.mixed);
        self.steps += 1;
    }

    /// The digest of all steps so far.
    pub fn value(&self) -> Digest {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&self.mixed.0.to_le_bytes());
        hasher.update(&self.mixed.1.to_le_bytes());
        hasher.update(&self.steps.to_le_bytes());
        Digest(*hasher.finalize().as_bytes())
    }
}

/// Joins the chains of all nodes, in the given order, into the digest of the run.
pub fn join<'a>(chains: impl IntoIterator<Item = (u32, &'a Chain)>) -> Digest {
    let mut hasher = blake3::Hasher::new();
    for (node, chain) in chains {
        hasher.update(&node.to_le_bytes());
        hasher.update(&chain.value().0);
    }
    Digest(*hasher.finalize().as_bytes())
}

/// A hasher that gives the same result on every machine: little-endian, and every length as 64 bits.
///
/// Two lanes of 64 bits take words in turn and mix them by a folded multiplication. Every step of every node passes
/// through here, so the hasher must be fast. It does not need to be cryptographic.
struct Mixed(u64, u64);

impl Default for Mixed {
    fn default() -> Mixed {
        Mixed(0x243f_6a88_85a3_08d3, 0x1319_8a2e_0370_7344)
    }
}

/// Multiplies, and folds the upper half of the product into the lower half.
#[inline]
fn fold(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    product as u64 ^ (product >> 64) as u64
}

impl Hasher for Mixed {
    #[inline]
    fn write_u64(&mut self, n: u64) {
        // The lanes take turns. A product can be zero; the sum keeps its lane from staying zero for good.
        let mixed = fold(self.0 ^ n, 0xa076_1d64_78bd_642f).wrapping_add(0xe703_7ed1_a0b4_28db);
        (self.0, self.1) = (self.1, mixed);
    }
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.write_u64(u64::from_le_bytes(*word));
        }
        let mut last = [0; 8];
        last[..rest.len()].copy_from_slice(rest);
        // Includes the length, so that `a` and `a` with a zero byte behind it differ.
        self.write_u64(u64::from_le_bytes(last) ^ (bytes.len() as u64).rotate_right(8));
    }
    #[inline]
    fn write_u8(&mut self, n: u8) {
        self.write_u64(u64::from(n));
    }
    #[inline]
    fn write_u16(&mut self, n: u16) {
        self.write_u64(u64::from(n));
    }
    #[inline]
    fn write_u32(&mut self, n: u32) {
        self.write_u64(u64::from(n));
    }
    fn write_u128(&mut self, n: u128) {
        self.write_u64(n as u64);
        self.write_u64((n >> 64) as u64);
    }
    #[inline]
    fn write_usize(&mut self, n: usize) {
        self.write_u64(n as u64);
    }
    #[inline]
    fn write_i16(&mut self, n: i16) {
        self.write_u64(n as u64);
    }
    #[inline]
    fn write_i32(&mut self, n: i32) {
        self.write_u64(n as u64);
    }
    #[inline]
    fn write_i64(&mut self, n: i64) {
        self.write_u64(n as u64);
    }
    // The discriminants of enums.
    #[inline]
    fn write_isize(&mut self, n: isize) {
        self.write_u64(n as u64);
    }
    fn finish(&self) -> u64 {
        self.0 ^ self.1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_more_step_changes_the_digest() {
        let mut chain = Chain::default();
        chain.step(Instant(1), &7u32);
        let one = join([(1, &chain)]);
        chain.step(Instant(2), &7u32);
        assert_ne!(one, join([(1, &chain)]));
    }

    #[test]
    fn chains_of_different_nodes_do_not_mix() {
        let (mut a, mut b) = (Chain::default(), Chain::default());
        a.step(Instant(1), &1u32);
        b.step(Instant(1), &2u32);
        assert_ne!(join([(1, &a), (2, &b)]), join([(1, &b), (2, &a)]));
    }

    #[test]
    fn trailing_zero_bytes_change_the_digest() {
        let value = |bytes: &[u8]| {
            let mut chain = Chain::default();
            chain.step(Instant(1), &bytes);
            chain.value()
        };
        let values: std::collections::BTreeSet<Digest> =
            [&b"a"[..], b"a\0", b"abcdefgh", b"abcdefgh\0", b""].into_iter().map(value).collect();
        assert_eq!(values.len(), 5);
    }

    #[test]
    fn the_order_of_values_matters() {
        let (mut ab, mut ba) = (Chain::default(), Chain::default());
        ab.step(Instant(1), &(1u64, 2u64));
        ba.step(Instant(1), &(2u64, 1u64));
        assert_ne!(ab.value(), ba.value());
    }
}
