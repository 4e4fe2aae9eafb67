//! A thread's registers in the order of gdb's packets `g` and `G`, for Linux on x86-64.

use std::ops::Range;

use trial_loader::line::ThreadState;

/// The indices of rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, r8 to r15, and rip.
const GENERAL: [usize; 17] = [13, 11, 14, 12, 9, 8, 10, 15, 0, 1, 2, 3, 4, 5, 6, 7, 16];
const FLAGS: usize = 17;
// Places in the packet.
const EFLAGS: usize = 136;
const CS: usize = 140;
const SS: usize = 144;
const FTAG: Range<usize> = 252..254;
const ORIG_RAX: Range<usize> = 536..544;
const FS_BASE: Range<usize> = 544..552;
const LENGTH: usize = 560;
// Places in the area of `xsave`.
const ABRIDGED_TAGS: usize = 4;
const XSTATE_BV: usize = 512;

/// The places in the packet and in the area of `xsave`: of st0 to st7, fctrl, fstat, xmm0 to xmm15, and mxcsr.
fn vectors() -> impl Iterator<Item = (Range<usize>, Range<usize>)> {
    let stack = (0..8).map(|nth| (164 + 10 * nth, 32 + 16 * nth, 10));
    let all = stack.chain([(244, 0, 2), (248, 2, 2), (276, 160, 256), (532, 24, 2)]);
    all.map(|(packet, area, length)| (packet..packet + length, area..area + length))
}

pub fn encode(thread: &ThreadState) -> Vec<u8> {
    let general = GENERAL.into_iter().chain([FLAGS]);
    let mut packet: Vec<u8> = general.flat_map(|it| thread.registers[it].to_le_bytes()).collect();
    packet.resize(LENGTH, 0);
    (packet[CS], packet[SS]) = (0x33, 0x2b);
    vectors().for_each(|(to, from)| packet[to].copy_from_slice(&thread.vectors[from]));
    let empty = (0..8).filter(|nth| thread.vectors[ABRIDGED_TAGS] >> nth & 1 == 0);
    packet[FTAG].copy_from_slice(&empty.map(|nth| 3_u16 << (2 * nth)).sum::<u16>().to_le_bytes());
    packet[ORIG_RAX].fill(0xff);
    packet[FS_BASE].copy_from_slice(&thread.thread_pointer.to_le_bytes());
    packet
}

pub fn decode(packet: &[u8], thread: &mut ThreadState) -> Option<()> {
    let packet = packet.get(..LENGTH)?;
    for (index, value) in GENERAL.into_iter().zip(packet.as_chunks().0) {
        thread.registers[index] = u64::from_le_bytes(*value);
    }
    thread.registers[FLAGS] = u32::from_le_bytes(*packet[EFLAGS..].first_chunk()?).into();
    vectors().for_each(|(from, to)| thread.vectors[to].copy_from_slice(&packet[from]));
    // Marks x87 and SSE as in use.
    thread.vectors.get_mut(XSTATE_BV).into_iter().for_each(|it| *it |= 3);
    Some(())
}
