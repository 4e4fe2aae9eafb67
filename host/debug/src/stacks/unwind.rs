//! The native frames of a thread, from `.eh_frame` or else from frame pointers.

use gimli::{
    BaseAddresses, CfaRule, EhFrame, EhFrameHdr, LittleEndian, RegisterRule, UnwindContext, UnwindSection,
};
use trial_loader::line::ThreadState;
use trial_programs::ProcessView;

use super::modules::Modules;

const MOST_FRAMES: usize = 1_000;
/// For each register of DWARF, its place in `ThreadState` and in `mcontext_t`.
const PLACES: [usize; 17] = [13, 12, 14, 11, 9, 8, 10, 15, 0, 1, 2, 3, 4, 5, 6, 7, 16];
const RBP: usize = 6;
const RSP: usize = 7;
const RIP: usize = 16;
/// `mov rax, 15` and `syscall`, to which a signal handler returns.
const SIGRETURN: [u8; 9] = [0x48, 0xc7, 0xc0, 15, 0, 0, 0, 0x0f, 0x05];
/// Where `ucontext_t` has its `mcontext_t`.
const MCONTEXT: u64 = 40;

type Registers = [u64; 17];

/// An address within the current instruction of each frame, from the innermost.
pub fn addresses(view: &ProcessView, modules: &Modules, thread: &ThreadState) -> Vec<u64> {
    let (mut registers, mut all) = (PLACES.map(|it| thread.registers[it]), Vec::new());
    let is_code = |address| view.region_at(address).is_some_and(|it| it.permissions.contains('x'));
    let mut has_called = false;
    for _ in 0..MOST_FRAMES {
        if !is_code(registers[RIP]) {
            break;
        }
        if view.read(registers[RIP], SIGRETURN.len()).is_ok_and(|it| it == SIGRETURN) {
            let saved =
                |it: usize| view.word(registers[RSP].wrapping_add(MCONTEXT + 8 * it as u64)).unwrap_or(0);
            (registers, has_called) = (PLACES.map(saved), false);
            continue;
        }
        let address = registers[RIP] - u64::from(has_called);
        all.push(address);
        let is_leaf = !has_called && view.word(registers[RSP]).is_some_and(is_code);
        match by_table(view, modules, address, &registers).or_else(|| by_guess(view, registers, is_leaf)) {
            Some(caller) if caller != registers => (registers, has_called) = (caller, true),
            _ => break,
        }
    }
    all
}

fn by_table(view: &ProcessView, modules: &Modules, address: u64, registers: &Registers) -> Option<Registers> {
    let (module, bias) = modules.at(view, address)?;
    let ([index, entries], address) = (module.unwind_tables()?, address.wrapping_sub(bias));
    let bases = BaseAddresses::default().set_eh_frame_hdr(index.0).set_eh_frame(entries.0);
    let section = EhFrame::new(&entries.1, LittleEndian);
    let entry = match EhFrameHdr::new(&index.1, LittleEndian).parse(&bases, 8) {
        Ok(index) => index.table()?.fde_for_address(&section, &bases, address, EhFrame::cie_from_offset),
        Err(_) => section.fde_for_address(&bases, address, EhFrame::cie_from_offset),
    };
    let mut context = UnwindContext::new();
    let row = entry.ok()?.unwind_info_for_address(&section, &bases, &mut context, address).ok()?;
    let CfaRule::RegisterAndOffset { register, offset } = *row.cfa() else { return None };
    let (frame, mut caller) =
        (registers.get(usize::from(register.0))?.wrapping_add_signed(offset), *registers);
    (caller[RSP], caller[RIP]) = (frame, 0);
    for (register, rule) in row.registers().filter(|it| usize::from(it.0.0) <= RIP) {
        caller[usize::from(register.0)] = match *rule {
            RegisterRule::Offset(offset) => view.word(frame.wrapping_add_signed(offset))?,
            RegisterRule::Register(other) => *registers.get(usize::from(other.0))?,
            _ => continue,
        };
    }
    Some(caller)
}

fn by_guess(view: &ProcessView, mut registers: Registers, is_leaf: bool) -> Option<Registers> {
    if !is_leaf {
        let frame = Some(registers[RBP]).filter(|it| *it >= registers[RSP])?;
        (registers[RBP], registers[RSP]) = (view.word(frame)?, frame + 8);
    }
    (registers[RIP], registers[RSP]) = (view.word(registers[RSP])?, registers[RSP] + 8);
    Some(registers)
}
