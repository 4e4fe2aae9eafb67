//! What `cpuid` answers: the same x86-64-v3 processor on every machine, without `rdrand`, `rdseed`, AVX-512 and TSX.
//!
//! A feature that the real processor lacks is left out. If it cannot trap `cpuid`, the program sees the real one.

use core::arch::x86_64::__cpuid_count;

use super::user::Pod;

/// SSE3, PCLMULQDQ, SSSE3, FMA, CMPXCHG16B, SSE4.1, SSE4.2, MOVBE, POPCNT, AES, XSAVE, OSXSAVE, AVX and F16C.
const LEAF_1_ECX: u32 = 0x3ed8_3203;
/// What every x86-64 has.
pub const LEAF_1_EDX: u32 = 0x178b_fbff;
/// BMI1, AVX2, BMI2 and ADX.
const LEAF_7_EBX: u32 = 0x0008_0128;
/// Says only that `rep movsb` is fast.
const ERMS: u32 = 1 << 9;
/// XSAVEOPT and XSAVEC.
const LEAF_D_EAX: u32 = 3;
/// LAHF, LZCNT and PREFETCHW.
const EXTENDED_ECX: u32 = 0x121;
/// The size and the offset of each part of the XSAVE area. `xsave` writes the parts of hidden features, too.
const XSAVE_PARTS: [(u32, [u32; 2]); 10] = [
    (2, [256, 576]),
    (3, [64, 960]),
    (4, [64, 1024]),
    (5, [64, 1088]),
    (6, [512, 1152]),
    (7, [1024, 1664]),
    (9, [8, 2688]),
    (17, [64, 2752]),
    (18, [8192, 2816]),
    (19, [128, 960]),
];
const XSAVE_SIZE: u32 = 11_008;

/// The features that are shown.
#[derive(Default)]
pub struct Cpu {
    leaf_1: u32,
    leaf_7: u32,
    leaf_d: u32,
    extended: u32,
}

impl Cpu {
    /// Must be called before `cpuid` traps.
    pub fn real() -> Cpu {
        let has_leaves = __cpuid_count(0, 0).eax >= 0xd;
        Cpu {
            leaf_1: __cpuid_count(1, 0).ecx & LEAF_1_ECX,
            leaf_7: if has_leaves { __cpuid_count(7, 0).ebx & LEAF_7_EBX } else { 0 },
            leaf_d: if has_leaves { __cpuid_count(0xd, 1).eax & LEAF_D_EAX } else { 0 },
            extended: __cpuid_count(0x8000_0001, 0).ecx & EXTENDED_ECX,
        }
    }

    /// EAX, EBX, ECX and EDX.
    pub fn answer(&self, leaf: u32, subleaf: u32, cpus: u32) -> [u32; 4] {
        let text = |bytes: &[u8; 16]| <[u32; 4]>::from_bytes(bytes).unwrap_or_default();
        // A cache has eight ways of 64 bytes.
        let cache = |level: u32, kind: u32, kibibytes: u32| {
            [(cpus - 1) << 26 | 0x100 | level << 5 | kind, 7 << 22 | 63, kibibytes * 2 - 1, 0]
        };
        match (leaf, subleaf) {
            (0, _) => text(b"\x0d\0\0\0GenuntelineI"),
            (1, _) => [0x0005_06e3, cpus << 16 | 0x800, self.leaf_1, LEAF_1_EDX],
            // Leaf 4 describes the caches.
            (2, _) => [0xff01, 0, 0, 0],
            (4, 0) => cache(1, 1, 32),
            (4, 1) => cache(1, 2, 32),
            (4, 2) => cache(2, 3, 512),
            (4, 3) => cache(3, 3, 8192),
            (7, 0) => [0, self.leaf_7 | ERMS, 0, 0],
            // One thread for each core, and all cores in one package.
            (0xb, 0) => [0, 1, 0x100, 0],
            (0xb, 1) => [cpus.next_power_of_two().ilog2(), cpus, 0x201, 0],
            (0xd, 0) => [7, XSAVE_SIZE, XSAVE_SIZE, 0],
            (0xd, 1) => [self.leaf_d, XSAVE_SIZE, 0, 0],
            (0xd, _) => {
                let [size, offset] = XSAVE_PARTS.iter().find(|it| it.0 == subleaf).map_or([0, 0], |it| it.1);
                [size, offset, if matches!(subleaf, 17 | 18) { 2 } else { 0 }, 0]
            }
            (0x8000_0000, _) => [0x8000_0008, 0, 0, 0],
            // SYSCALL, NX, RDTSCP and 64 bits.
            (0x8000_0001, _) => [0, 0, self.extended, 0x2810_0800],
            (0x8000_0002, _) => text(b"Simulated x86-64"),
            (0x8000_0003, _) => text(b" CPU @ 1.00GHz\0\0"),
            (0x8000_0006, _) => [0, 0, 0x0200_6040, 0],
            // The time stamp counter has a constant rate.
            (0x8000_0007, _) => [0, 0, 0, 0x100],
            (0x8000_0008, _) => [0x3027, 0, 0, 0],
            _ => [0; 4],
        }
    }
}
