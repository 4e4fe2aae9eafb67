//! The functions in a process, from the symbol tables of its files and from Go's own table.

use std::{collections::BTreeMap, fs::File};

use elf::{ElfStream, abi, endian::LittleEndian};

use crate::process::Process;

/// An ELF file in the memory of a process.
struct Mapped {
    elf: ElfStream<LittleEndian, File>,
    /// What is added to the addresses in the file.
    bias: u64,
}

/// The path and the offset of the file that is mapped at an address.
fn file_at(maps: &str, address: u64) -> Option<(&str, u64)> {
    let hex = |text: &str| u64::from_str_radix(text, 16).ok();
    maps.lines().find_map(|line| {
        let mut fields = line.split([' ', '-']);
        let range = Some(hex(fields.next()?)?..hex(fields.next()?)?).filter(|it| it.contains(&address))?;
        Some((&line[line.find('/')?..], hex(line.split(' ').nth(2)?)? + address - range.start))
    })
}

impl Mapped {
    fn at(maps: &str, address: u64) -> Option<Mapped> {
        let (path, offset) = file_at(maps, address)?;
        let elf = ElfStream::open_stream(File::open(path).ok()?).ok()?;
        let mut loaded = elf.segments().iter().filter(|it| it.p_type == abi::PT_LOAD);
        let segment = loaded.find(|it| offset.wrapping_sub(it.p_offset) < it.p_filesz)?;
        let bias = address.wrapping_sub(segment.p_vaddr).wrapping_sub(offset - segment.p_offset);
        Some(Mapped { elf, bias })
    }

    fn symbol(&mut self, address: u64) -> Option<String> {
        let address = address.wrapping_sub(self.bias);
        let is_stripped = self.elf.symbol_table().ok()?.is_none();
        let table = if is_stripped { self.elf.dynamic_symbol_table() } else { self.elf.symbol_table() };
        let (symbols, names) = table.ok()??;
        let mut functions = symbols.iter().filter(|it| it.st_symtype() == abi::STT_FUNC);
        let found = functions.find(|it| address.wrapping_sub(it.st_value) < it.st_size)?;
        names.get(found.st_name as usize).ok().map(demangled)
    }

    /// The functions of Go 1.18 or newer, by rising offset from Go's first one. A name goes on beyond its zero.
    fn go_table(&mut self) -> Option<Vec<(u64, &[u8])>> {
        let sections = [".gopclntab", ".data.rel.ro.gopclntab"];
        let section = sections.iter().find_map(|it| self.elf.section_header_by_name(it).ok()?.copied())?;
        let table = self.elf.section_data(&section).ok()?.0;
        let number = |at: usize| Some(u32::from_le_bytes(*table.get(at..)?.first_chunk()?) as usize);
        number(0).filter(|magic| matches!(magic, 0xffff_fff0 | 0xffff_fff1))?;
        let (count, names, entries) = (number(8)?, number(32)?, number(64)?);
        let function = |nth: usize| {
            let name = number(entries + number(entries + 8 * nth + 4)? + 4)?;
            Some((number(entries + 8 * nth)? as u64, table.get(names + name..)?))
        };
        (0..count).map(function).collect()
    }
}

/// `a::b` for the plain names of C++ and Rust, such as `_ZN1a1bEv`. Others stay as they are.
fn demangled(symbol: &str) -> String {
    let (mut rest, mut parts) =
        (symbol.strip_prefix("_Z").unwrap_or("").trim_start_matches(['N', 'K', 'L']), Vec::new());
    while let Some(digits) = rest.find(|it: char| !it.is_ascii_digit())
        && let Some((part, after)) =
            rest[..digits].parse().ok().and_then(|it| rest[digits..].split_at_checked(it))
    {
        parts.push(part);
        rest = after;
    }
    if parts.is_empty() { symbol.into() } else { parts.join("::") }
}

fn is_named(entry: &[u8], name: &[u8]) -> bool {
    entry.get(name.len()) == Some(&0) && entry.starts_with(name)
}

impl Process {
    /// The addresses of those of `names` that a Go program has. `handler` is its signal handler, which tells where Go's code
    /// begins: a C linker puts other code before it.
    pub fn go_functions(&mut self, handler: u64, names: &[Vec<u8>]) -> Vec<u64> {
        let mut find = || {
            let mut mapped = Mapped::at(&self.maps(), handler)?;
            let text = mapped.elf.section_header_by_name(".text").ok()??.sh_addr.wrapping_add(mapped.bias);
            let table = mapped.go_table()?;
            let offset = |name: &[u8]| table.iter().find(|it| is_named(it.1, name)).map(|it| it.0);
            // The handler of a program with C code is the second one. Only such a program has a C linker.
            let plain =
                offset(b"runtime.sigtramp").map(|it| handler.wrapping_sub(it)).filter(|it| *it == text);
            let start = plain.or(offset(b"runtime.cgoSigtramp").map(|it| handler.wrapping_sub(it)))?;
            self.go_text = start;
            Some(names.iter().filter_map(|name| Some(start + offset(name)?)).collect())
        };
        find().unwrap_or_default()
    }

    fn function_at(&self, maps: &str, address: u64) -> String {
        let Some((path, _)) = file_at(maps, address).filter(|it| !it.0.starts_with("/memfd:")) else {
            return "code that a JIT compiler has made".into();
        };
        let of_go = |mapped: &mut Mapped| {
            let (_, name) = *mapped.go_table()?.iter().rfind(|it| self.go_text + it.0 <= address)?;
            Some(String::from_utf8_lossy(name.split(|byte| *byte == 0).next()?).into_owned())
        };
        let function =
            Mapped::at(maps, address).and_then(|mut it| it.symbol(address).or_else(|| of_go(&mut it)));
        let file = path.rsplit('/').next().unwrap_or(path);
        format!("{} of {file}", function.as_deref().unwrap_or("a function without a symbol"))
    }

    /// The function with the most of these addresses, and its library.
    pub fn hottest_function(&self, addresses: &[u64]) -> String {
        let (maps, mut counts) = (self.maps(), BTreeMap::<String, usize>::new());
        addresses
            .iter()
            .for_each(|address| *counts.entry(self.function_at(&maps, *address)).or_default() += 1);
        counts.into_iter().max_by_key(|it| it.1).map(|it| it.0).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_mangled_name_is_shown_with_its_class() {
        assert_eq!(super::demangled("_ZN9IB_thread5startEv"), "IB_thread::start");
        assert_eq!(super::demangled("_Z99short"), "_Z99short");
        assert_eq!(super::demangled("main"), "main");
    }
}
