//! `execve`: replaces the program in this process. The real process stays, with the loader and all that it knows.

use alloc::vec::Vec;

use crate::line::{Message, STACK, Trouble, USER};
use crate::program::{
    Process,
    kernel::{
        Answer, E2BIG, EACCES, ELOOP, ENOEXEC, Stop, TYPE_BITS, TYPE_FILE, bytes_mut, copy_out, get,
        optional, put, real, status, text, with_zero,
    },
    memory::{ANONYMOUS_PRIVATE, FIXED, PAGE, READ_WRITE, VDSO},
    
    x86_64,
};

/// The most bytes that arguments and environment may have.
const MOST_TEXT: usize = 2 << 20;
pub const LOAD: u32 = 1;
const INTERPRETER: u32 = 3;

/// `Elf64_Ehdr`.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub struct Header {
    pub identity: [u8; 16],
    pub kind: u16,
    pub machine: u16,
    pub version: u32,
    pub entry: u64,
    pub segments_at: u64,
    pub sections_at: u64,
    pub flags: u32,
    pub size: u16,
    pub segment_size: u16,
    pub segments: u16,
    pub sections: [u16; 3],
}

/// `Elf64_Phdr`.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub struct Segment {
    pub kind: u32,
    pub flags: u32,
    pub offset: u64,
    pub address: u64,
    pub physical: u64,
    pub file_size: u64,
    pub size: u64,
    pub alignment: u64,
}

/// An executable file that is open.
struct Executable(i32, Vec<u8>);

impl Drop for Executable {
    fn drop(&mut self) {
        let _ = real!(close, self.0);
    }
}

impl Executable {
    fn read(&self, offset: u64, most: u64) -> Result<Vec<u8>, Stop> {
        let mut bytes = alloc::vec![0; most as usize];
        let length = real!(pread64, self.0, bytes.as_mut_ptr(), most, offset)?;
        bytes.truncate(length as usize);
        Ok(bytes)
    }
}

struct Image {
    file: Executable,
    header: Header,
    segments: Vec<Segment>,
}

impl Image {
    fn of(file: Executable) -> Result<Image, Stop> {
        let start = file.read(0, size_of::<Header>() as u64)?;
        if start.len() < size_of::<Header>() || !start.starts_with(b"\x7fELF\x02") {
            return Err(ENOEXEC);
        }
        let header: Header = get(start.as_ptr() as u64);
        let table =
            file.read(header.segments_at, u64::from(header.segments) * size_of::<Segment>() as u64)?;
        let segments: Vec<Segment> =
            table.chunks_exact(size_of::<Segment>()).map(|it| get(it.as_ptr() as u64)).collect();
        if header.machine != x86_64::ELF_MACHINE || segments.iter().all(|it| it.kind != LOAD) {
            return Err(ENOEXEC);
        }
        Ok(Image { file, header, segments })
    }

    fn loaded(&self) -> impl Iterator<Item = &Segment> {
        self.segments.iter().filter(|it| it.kind == LOAD)
    }

    /// The path of the dynamic linker.
    fn interpreter(&self) -> Result<Option<Vec<u8>>, Stop> {
        let segment = self.segments.iter().find(|it| it.kind == INTERPRETER);
        segment.map(|it| self.file.read(it.offset, it.file_size.saturating_sub(1).min(PAGE))).transpose()
    }
}

/// The C strings of a list that ends with null.
fn texts(list: u64) -> Result<Vec<Vec<u8>>, Stop> {
    let addresses = (0..).map(|nth| optional::<u64>(if list == 0 { 0 } else { list + nth * 8 }).unwrap_or(0));
    addresses.take_while(|address| *address != 0).map(|address| text(address).map(<[u8]>::to_vec)).collect()
}

impl Process {
    /// Starts the first program of the machine.
    pub fn start(&mut self) -> Answer {
        let setup = &self.setup;
        match self.execute(setup.program.clone(), setup.arguments.clone(), setup.environment.clone()) {
            Err(Stop::Error(error)) => self.give_up(Trouble::CannotExecute { error }),
            started => started,
        }
    }

    pub fn execve(&mut self, path: u64, arguments: u64, environment: u64) -> Answer {
        self.execute(text(path)?.to_vec(), texts(arguments)?, texts(environment)?)
    }

    fn execute(
        &mut self,
        mut path: Vec<u8>,
        mut arguments: Vec<Vec<u8>>,
        environment: Vec<Vec<u8>>,
    ) -> Answer {
        const MOST_SCRIPTS: usize = 5;
        if arguments.iter().chain(&environment).map(|it| it.len() + 9).sum::<usize>() > MOST_TEXT {
            return Err(E2BIG);
        }
        for _ in 0..MOST_SCRIPTS {
            let file = self.open_executable(&path)?;
            let start = file.read(0, 256)?;
            let Some(line) = start.strip_prefix(b"#!").and_then(|it| it.split(|byte| *byte == b'\n').next())
            else {
                let image = Image::of(file)?;
                let linker =
                    image.interpreter()?.map(|path| Image::of(self.open_executable(&path)?)).transpose()?;
                return self.replace_program(image, linker, &path, &arguments, &environment);
            };
            // The line has the interpreter, and at most one argument for it.
            let words = line.trim_ascii().splitn(2, |byte| matches!(byte, b' ' | b'\t'));
            let first: Vec<Vec<u8>> = words.map(|word| word.trim_ascii().to_vec()).collect();
            let script = core::mem::replace(&mut path, first[0].clone());
            arguments.splice(..arguments.len().min(1), first.into_iter().chain([script]));
        }
        Err(ELOOP)
    }

    fn open_executable(&mut self, path: &[u8]) -> Result<Executable, Stop> {
        self.open_executable_at(crate::abi::files::AT_FDCWD, path, 0).map(|(file, path)| Executable(file, path))
    }

    fn replace_program(
        &mut self,
        image: Image,
        linker: Option<Image>,
        path: &[u8],
        arguments: &[Vec<u8>],
        environment: &[Vec<u8>],
    ) -> Answer {
        const SIGSEGV: i32 = 11;
        self.executable = image.file.1.clone();
        self.release_robust_futexes();
        self.keep_only_this_thread();
        self.signals.forget_handlers();
        self.timers.forget_created();
        self.memory.clear();
        // From here on there is no program to return an error to.
        let base = self.load(&image).unwrap_or_else(|_| self.exit(SIGSEGV));
        let linker_base = linker.as_ref().map(|it| self.load(it).unwrap_or_else(|_| self.exit(SIGSEGV)));
        let entry = base + image.header.entry;
        let first = linker.as_ref().zip(linker_base).map_or(entry, |(it, base)| base + it.header.entry);
        let start = image.loaded().next().map_or(0, |it| it.address - it.offset);
        let described = [
            [3, base + start + image.header.segments_at],
            [4, size_of::<Segment>() as u64],
            [5, image.segments.len() as u64],
            [7, linker_base.unwrap_or(0)],
            [9, entry],
        ];
        drop((image, linker));
        self.close_for_exec();
        let stack =
            self.new_stack(path, arguments, environment, &described).unwrap_or_else(|_| self.exit(SIGSEGV));
        let thread = self.thread();
        (thread.call, thread.signal_stack, thread.id_address) = (None, [0, 0], 0);
        thread.context.begin_at(first, stack);
        Ok(0)
    }

    /// Maps an executable file. Returns what is added to its addresses.
    fn load(&mut self, image: &Image) -> Answer {
        const MOVABLE: u16 = 3;
        let end = image.loaded().map(|it| it.address + it.size).max().unwrap_or(0);
        let alignment = image.loaded().map(|it| it.alignment).max().unwrap_or(0).max(PAGE);
        let base = match image.header.kind {
            MOVABLE => self.memory.map_anonymous(end + alignment, 0)?.next_multiple_of(alignment),
            _ => 0,
        };
        for it in image.loaded().filter(|it| it.size > 0) {
            let (at, skew) = (base + it.address, it.address % PAGE);
            // The bits for reading and for executing are the other way round in a file.
            let protection = u64::from((it.flags & 4) >> 2 | it.flags & 2 | (it.flags & 1) << 2);
            self.memory.map([
                at - skew,
                it.size + skew,
                protection,
                ANONYMOUS_PRIVATE | FIXED,
                u64::MAX,
                0,
            ])?;
            if it.file_size > 0 {
                let file = image.file.0 as u64;
                self.memory.map([
                    at - skew,
                    it.file_size + skew,
                    protection,
                    2 | FIXED,
                    file,
                    it.offset - skew,
                ])?;
            }
            if it.size > it.file_size && protection & 2 != 0 {
                let filled = at + it.file_size;
                bytes_mut(filled, filled.next_multiple_of(PAGE) - filled).fill(0);
            }
        }
        Ok(base)
    }

    /// Builds the first thread's stack. Returns the stack pointer.
    fn new_stack(
        &mut self,
        path: &[u8],
        arguments: &[Vec<u8>],
        environment: &[Vec<u8>],
        described: &[[u64; 2]],
    ) -> Answer {
        /// AT_HWCAP, AT_HWCAP2 and AT_MINSIGSTKSZ.
        const OF_THE_PROCESSOR: [u64; 3] = [16, 26, 51];
        /// The stack pointer is a multiple of this below the texts, so that their lengths seldom move the stack.
        const STEP: u64 = 1 << 16;
        self.memory.map([STACK.0, STACK.1 - STACK.0, READ_WRITE, ANONYMOUS_PRIVATE | FIXED, u64::MAX, 0])?;
        let mut random = [0; 16];
        self.entropy.fill(&mut random);
        let mut top = STACK.1;
        let mut push = |text: &[u8]| {
            top -= text.len() as u64 + 1;
            copy_out(text, top, u64::MAX);
            top
        };
        let texts = [[25, push(&random)], [15, push(x86_64::NAME)], [31, push(path)]];
        // Programs that change their title expect the texts in this order, without gaps.
        let mut addresses: Vec<u64> = arguments.iter().chain(environment).rev().map(|it| push(it)).collect();
        addresses.reverse();
        let (of_arguments, of_environment) = addresses.split_at(arguments.len());
        let user = u64::from(USER);
        let constant =
            [[6, PAGE], [11, user], [12, user], [13, user], [14, user], [17, 100], [23, 0], [33, VDSO]];
        let real = self.auxiliary.iter().filter(|pair| OF_THE_PROCESSOR.contains(&pair[0]));
        let pairs: Vec<u64> =
            described.iter().chain(&texts).chain(&constant).chain(real).flatten().copied().collect();
        let words =
            [&[arguments.len() as u64][..], of_arguments, &[0], of_environment, &[0], &pairs, &[0, 0]]
                .concat();
        let pointer = (top - 8 * words.len() as u64) / STEP * STEP;
        (0..).zip(words).for_each(|(nth, word)| put(pointer + 8 * nth, word));
        Ok(pointer)
    }
}
