//! The program's vDSO: a small shared library whose functions read the loader's clocks without a trap.

use super::{
    clocks, identity,
    image::{Header, LOAD, Segment},
    kernel::{copy_out, put, real},
    memory::{ANONYMOUS_PRIVATE, FIXED, PAGE, READ_WRITE, VDSO},
    x86_64,
};

// Where its parts lie in its page.
const DYNAMIC: u64 = 0x100;
const HASH: u64 = 0x200;
const VERSION: u64 = 0x280;
const VERSIONS: u64 = 0x2c0;
const SYMBOLS: u64 = 0x300;
const NAMES: u64 = 0x400;
const CODE: u64 = 0x600;
/// The room for a name, and for the code of a function.
const SLOT: u64 = 32;

pub fn map() {
    let functions: [(&[u8], *const ()); 4] = [
        (b"__vdso_clock_gettime", clocks::quick_clock_gettime as *const ()),
        (b"__vdso_gettimeofday", clocks::quick_gettimeofday as *const ()),
        (b"__vdso_time", clocks::quick_time as *const ()),
        (b"__vdso_getcpu", identity::processor as *const ()),
    ];
    real!(mmap, VDSO, PAGE, READ_WRITE, ANONYMOUS_PRIVATE | FIXED, -1_i64, 0)
        .expect("the vDSO's address is free");
    let (size, segment_size) = (size_of::<Header>() as u16, size_of::<Segment>() as u16);
    let identity = *b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0";
    let header = Header { identity, kind: 3, machine: x86_64::ELF_MACHINE, version: 1, ..Header::default() };
    put(VDSO, Header { segments_at: size.into(), size, segment_size, segments: 2, ..header });
    let segment = |kind, flags, at, size| Segment {
        kind,
        flags,
        offset: at,
        address: at,
        physical: at,
        file_size: size,
        size,
        alignment: 8,
    };
    put(VDSO + u64::from(size), [segment(LOAD, 5, 0, PAGE), segment(2, 4, DYNAMIC, 0x80)]);
    put(
        VDSO + DYNAMIC,
        [
            [4, HASH],
            [5, NAMES],
            [6, SYMBOLS],
            [10, CODE - NAMES],
            [11, 24],
            [0x6fff_fffc, VERSION],
            [0x6fff_fff0, VERSIONS],
        ],
    );
    // Every symbol has the one version, whose number is 2. Its name takes the place of the empty first symbol's.
    put(VDSO + VERSION, [1_u32, 0x0001_0002, 0x03ae_75f6, 20, 0, 1, 0]);
    put(VDSO + VERSIONS, [0_u16, 2, 2, 2, 2]);
    copy_out(b"LINUX_2.6", VDSO + NAMES + 1, SLOT);
    // The hash table has one bucket. Its chain leads from the last symbol to the first.
    let count = functions.len() as u32;
    put(VDSO + HASH, [1, count + 1, count]);
    copy_out(&x86_64::TRAP, VDSO + CODE, SLOT);
    for (nth, (name, function)) in (1..).zip(functions) {
        /// A global function in the first section.
        const KIND: u64 = 0x0001_0012 << 32;
        put(VDSO + HASH + 12 + 4 * nth, nth as u32 - 1);
        put(VDSO + SYMBOLS + 24 * nth, [KIND | (SLOT * nth), CODE + SLOT * nth, SLOT]);
        copy_out(name, VDSO + NAMES + SLOT * nth, SLOT);
        copy_out(&x86_64::jump(function as u64), VDSO + CODE + SLOT * nth, SLOT);
    }
    real!(mprotect, VDSO, PAGE, 5).expect("the vDSO can be executed");
}

/// Makes a system call as the program would, from outside the loader's code.
pub fn trap(number: u64) {
    // SAFETY: `map` has put this function there.
    let trap: extern "C" fn(u64) = unsafe { core::mem::transmute(VDSO + CODE) };
    trap(number);
}
