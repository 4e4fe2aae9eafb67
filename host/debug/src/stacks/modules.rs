//! The ELF files in the memory of processes: their symbols, and the functions and lines at addresses.

use std::{
    cell::{OnceCell, RefCell},
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{Cursor, Read, Seek},
};

use elf::{ElfStream, abi, endian::LittleEndian};
use gimli::EndianSlice;
use trial_programs::{ProcessView, Snapshot, page_size};

use super::Frame;

const LOADER: &str = "/memfd:trial-loader";
/// How the names of the files begin whose frames seldom matter.
const OF_RUNTIMES: [&str; 10] =
    ["libc.", "libc-", "ld-", "libpthread", "libstdc++", "libpython", "libjvm", "libjli", "libnode", "libuv"];

trait Input: Read + Seek {}
impl<T: Read + Seek> Input for T {}

/// The files with code, by their real paths.
pub struct Modules(BTreeMap<String, Module>);

pub struct Module {
    name: String,
    elf: RefCell<ElfStream<LittleEndian, Box<dyn Input>>>,
    /// `.eh_frame_hdr` and `.eh_frame`.
    unwind_tables: OnceCell<Option<[Section; 2]>>,
    /// The start, the size and the place of the name of each function.
    functions: OnceCell<Vec<(u64, u64, u32)>>,
    /// The symbols that were looked up in `.symtab`.
    locals: RefCell<BTreeMap<String, Option<u64>>>,
}

/// An address and the bytes there.
pub type Section = (u64, Vec<u8>);

impl Modules {
    pub fn of(snapshot: &Snapshot) -> Modules {
        let code = snapshot
            .processes
            .iter()
            .flat_map(|it| &it.view.regions)
            .filter(|it| it.permissions.contains('x'));
        let paths: BTreeSet<&String> = code.map(|it| &it.path).collect();
        Modules(paths.into_iter().filter_map(|path| Some((path.clone(), Module::open(path)?))).collect())
    }

    /// The file at an address, and what is added to its own addresses.
    pub fn at(&self, view: &ProcessView, address: u64) -> Option<(&Module, u64)> {
        let path = &view.region_at(address)?.path;
        let first = view
            .regions
            .iter()
            .rfind(|it| it.path == *path && it.offset == 0 && it.range.start <= address)?;
        let module = self.0.get(path)?;
        let elf = module.elf.borrow();
        let segments = || elf.segments().iter().filter(|it| it.p_type == abi::PT_LOAD);
        // Several segments of a small file begin in its first page.
        let starts = view.regions.iter().filter(|it| it.path == *path && it.offset == 0);
        let start = if segments().filter(|it| it.p_offset < page_size()).count() > 1 {
            starts.min_by_key(|it| it.range.start)?
        } else {
            first
        };
        Some((module, start.range.start.wrapping_sub(segments().next()?.p_vaddr & !(page_size() - 1))))
    }

    pub fn all(&self, view: &ProcessView) -> impl Iterator<Item = (&Module, u64)> {
        view.regions
            .iter()
            .filter(|it| it.permissions.contains('x'))
            .filter_map(|it| self.at(view, it.range.start))
    }

    /// The address of an exported symbol.
    pub fn export(&self, view: &ProcessView, symbol: &str) -> Option<u64> {
        self.all(view).find_map(|(module, bias)| Some(module.export(symbol)?.wrapping_add(bias)))
    }

    /// The address of a symbol, also of one that only `.symtab` has.
    pub(super) fn symbol(&self, view: &ProcessView, symbol: &str) -> Option<u64> {
        self.export(view, symbol).or_else(|| {
            self.all(view).find_map(|(module, bias)| Some(module.local(symbol)?.wrapping_add(bias)))
        })
    }

    /// The frames at each address: several if functions were inlined. The loader and a runtime's unnamed functions have none.
    pub(super) fn frames(&self, view: &ProcessView, addresses: BTreeSet<u64>) -> BTreeMap<u64, Vec<Frame>> {
        let addresses = Vec::from_iter(addresses);
        let mut all = BTreeMap::new();
        let path = |address: &u64| view.region_at(*address).map(|it| &it.path);
        for near in addresses.chunk_by(|one, other| path(one) == path(other)) {
            let frames = match self.at(view, near[0]) {
                _ if near[0] >= trial_loader::line::SCRATCH.start => vec![Vec::new(); near.len()],
                Some((module, bias)) => module.frames(near.iter().map(|it| it.wrapping_sub(bias))),
                None => vec![vec![Frame::new("?", "generated code", true)]; near.len()],
            };
            all.extend(near.iter().copied().zip(frames));
        }
        all
    }
}

impl Module {
    fn open(path: &str) -> Option<Module> {
        let input: Box<dyn Input> = match path.starts_with(LOADER) {
            true => Box::new(Cursor::new(trial_loader::LOADER)),
            false => Box::new(File::open(path).ok()?),
        };
        let (name, elf) = (path.rsplit('/').next()?.into(), ElfStream::open_stream(input).ok()?.into());
        Some(Module {
            name,
            elf,
            unwind_tables: OnceCell::new(),
            functions: OnceCell::new(),
            locals: RefCell::default(),
        })
    }

    /// The first page of each loaded segment.
    pub fn segment_starts(&self) -> Vec<u64> {
        self.elf
            .borrow()
            .segments()
            .iter()
            .filter(|it| it.p_type == abi::PT_LOAD)
            .map(|it| it.p_vaddr & !(page_size() - 1))
            .collect()
    }

    pub fn has_section(&self, name: &str) -> bool {
        self.elf.borrow_mut().section_header_by_name(name).is_ok_and(|it| it.is_some())
    }

    fn section(&self, name: &str) -> Option<Section> {
        let mut elf = self.elf.borrow_mut();
        let header = *elf.section_header_by_name(name).ok()??;
        let bytes = match elf.section_data(&header).ok()? {
            (bytes, None) => bytes.into(),
            (bytes, Some(_)) => miniz_oxide::inflate::decompress_to_vec_zlib(bytes).ok()?,
        };
        Some((header.sh_addr, bytes))
    }

    pub fn unwind_tables(&self) -> Option<&[Section; 2]> {
        let read = || Some([self.section(".eh_frame_hdr").unwrap_or_default(), self.section(".eh_frame")?]);
        self.unwind_tables.get_or_init(read).as_ref()
    }

    fn export(&self, name: &str) -> Option<u64> {
        let hashes = self.section(".gnu.hash");
        let mut elf = self.elf.borrow_mut();
        let (symbols, names) = elf.dynamic_symbol_table().ok()??;
        let symbol = match hashes {
            Some((_, bytes)) => {
                let table =
                    elf::hash::GnuHashTable::new(LittleEndian, elf::file::Class::ELF64, &bytes).ok()?;
                table.find(name.as_bytes(), &symbols, &names).ok()??.1
            }
            None => symbols.iter().find(|it| names.get(it.st_name as usize).is_ok_and(|it| it == name))?,
        };
        (!symbol.is_undefined()).then_some(symbol.st_value)
    }

    fn local(&self, name: &str) -> Option<u64> {
        *self.locals.borrow_mut().entry(name.into()).or_insert_with(|| {
            let mut elf = self.elf.borrow_mut();
            let (symbols, names) = elf.symbol_table().ok()??;
            let is_wanted = |at| names.get_raw(at).is_ok_and(|it| it == name.as_bytes());
            symbols
                .iter()
                .find(|it| !it.is_undefined() && is_wanted(it.st_name as usize))
                .map(|it| it.st_value)
        })
    }

    /// The addresses of all versions of these exported symbols, each with the index of its name.
    pub fn versions(&self, wanted: &[&str]) -> Vec<(usize, u64)> {
        let mut elf = self.elf.borrow_mut();
        let Ok(Some((symbols, names))) = elf.dynamic_symbol_table() else { return Vec::new() };
        let index = |name| wanted.iter().position(|it| *it == name);
        let defined = symbols.iter().filter(|it| !it.is_undefined());
        defined.filter_map(|it| Some((index(names.get(it.st_name as usize).ok()?)?, it.st_value))).collect()
    }

    pub fn function_at(&self, address: u64) -> Option<String> {
        let is_stripped = !self.has_section(".symtab");
        let mut elf = self.elf.borrow_mut();
        let (symbols, names) =
            if is_stripped { elf.dynamic_symbol_table() } else { elf.symbol_table() }.ok()??;
        let functions = self.functions.get_or_init(|| {
            let functions = symbols.iter().filter(|it| it.st_symtype() == abi::STT_FUNC);
            let mut all: Vec<_> = functions.map(|it| (it.st_value, it.st_size, it.st_name)).collect();
            all.sort_unstable();
            all
        });
        let (start, size, name) = *functions[..functions.partition_point(|it| it.0 <= address)].last()?;
        let name = names.get(name as usize).ok().filter(|_| address - start < size)?;
        Some(addr2line::demangle_auto(name.into(), None).into())
    }

    fn frames(&self, addresses: impl Iterator<Item = u64>) -> Vec<Vec<Frame>> {
        let is_runtime =
            OF_RUNTIMES.iter().any(|it| self.name.starts_with(it)) || ["node", "java"].contains(&&*self.name);
        let load = |id: gimli::SectionId| {
            Ok::<_, ()>((!is_runtime).then(|| self.section(id.name())).flatten().unwrap_or_default().1)
        };
        let sections = gimli::DwarfSections::load(load).unwrap_or_default();
        let dwarf =
            addr2line::Context::from_dwarf(sections.borrow(|it| EndianSlice::new(it, gimli::LittleEndian)));
        let frames = |address| {
            let symbol = self.function_at(address).or_else(|| (!is_runtime).then(|| format!("{address:#x}")));
            let Some(symbol) = symbol else { return Vec::new() };
            let mut inlined =
                dwarf.as_ref().ok().and_then(|it| it.find_frames(address).skip_all_loads().ok());
            let mut frames = Vec::new();
            while let Some(frame) = inlined.as_mut().and_then(|it| it.next().ok()?) {
                let function = frame.function.as_ref().and_then(|it| it.demangle().ok());
                let place = frame.location.and_then(|it| Some(format!("{}:{}", it.file?, it.line?)));
                frames.push(Frame::new(
                    function.as_deref().unwrap_or(&symbol),
                    place.as_ref().unwrap_or(&self.name),
                    false,
                ));
            }
            if frames.is_empty() { vec![Frame::new(&symbol, &self.name, is_runtime)] } else { frames }
        };
        addresses.map(frames).collect()
    }
}
