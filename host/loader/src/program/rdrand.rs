//! `rdrand` and `rdseed` in libstdc++. `std::random_device` uses them if the processor cannot trap `cpuid`.
//!
//! Nothing makes them trap, and no variable turns them off. So their first byte becomes `hlt` when the library is mapped.

use super::{
    Process, Random,
    direct_calls::write_code,
    process::mappings::Mapping,
    user::{UserPtr, page_size},
};
use crate::abi::threads::{PROT_EXEC, PROT_READ};

pub const HLT: u8 = 0xf4;
/// The instruction, and the first two bytes of the `mov` that stores its result.
const PATTERN_SIZE: usize = 5;

/// The number of the register that the instruction with this ModR/M byte sets, if it is `eax`, `ecx`, `edx` or `ebx`.
pub fn register(modrm: u8) -> Option<u8> {
    (modrm & 0xf4 == 0xf0).then_some(modrm & 3)
}

impl Process {
    /// `size` bytes of the file `path` have been mapped.
    pub fn trap_rdrand(&self, path: &[u8], at: u64, size: u64) {
        let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        let is_code = |it: &Mapping| it.protection == PROT_READ | PROT_EXEC && !it.is_shared;
        if !name.starts_with(b"libstdc++") || !self.memory.mappings.at(at).is_some_and(|it| is_code(it.1)) {
            return;
        }
        // The bytes of a page, after the last ones of the page before.
        let mut code = [0; PATTERN_SIZE - 1 + page_size() as usize];
        for page in (at..at + size).step_by(page_size() as usize) {
            code.copy_within(page_size() as usize.., 0);
            // A mapping may go on behind the end of its file.
            if UserPtr::new(page).read_into(&mut code[PATTERN_SIZE - 1..]).is_err() {
                return;
            }
            for (place, bytes) in (page + 1 - PATTERN_SIZE as u64..).zip(code.array_windows()) {
                if let [0x0f, 0xc7, modrm, 0x89, store] = *bytes
                    && register(modrm) == Some(store >> 3 & 7)
                {
                    let _ = write_code(place, &[HLT]);
                }
            }
        }
    }

    /// The next result. It leaves the program's other random bytes as they are.
    pub fn rdrand(&mut self) -> u32 {
        Random(self.entropy.0 ^ self.rdrands.next()).next() as u32
    }
}
