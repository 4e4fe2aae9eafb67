//! `execve`: replaces the program in this process. The real process stays, with the loader and all that it knows.

use alloc::{format, vec::Vec};
use core::ops::Range;

use super::{
    elf::{Elf, Executable},
    ensure,
    identity::TASK_COMM_LEN,
    limits::{TICK, with_spare_descriptors},
};
use crate::{
    abi::{
        errno::*,
        files::{AT_EMPTY_PATH, AT_FDCWD, AT_SYMLINK_NOFOLLOW, F_GETFD},
        process::*,
    },
    line::{Credentials, ProcessMessage, STACK, Trouble},
    program::{
        Process, arch,
        clocks::SECOND,
        kernel::{Answer, syscall, with_zero},
        user::{UserPtr, page_size},
        vdso::VDSO,
    },
};

/// The most pages of one argument or variable.
const MAX_ARG_PAGES: u64 = 32;
/// All of them may always have this many bytes.
const ARG_MAX: u64 = 1 << 17;
/// How much Linux reads of a script's first line.
const BINPRM_BUF_SIZE: usize = 256;
const MOST_SCRIPTS: usize = 5;
/// The stack pointer is a multiple of this below the texts, so that their lengths seldom move the stack.
const STACK_STEP: u64 = 1 << 16;

/// What the program has got at its start.
#[derive(Default)]
pub struct FirstStack {
    pub pointer: u64,
    pub arguments: Range<u64>,
    pub environment: Range<u64>,
    pub auxiliary: Vec<[u64; 2]>,
}

type Texts = Vec<Vec<u8>>;

struct Command {
    /// `AT_EXECFN`.
    name: Vec<u8>,
    arguments: Texts,
    environment: Texts,
}

/// The C strings of a list that ends with null. They take from `room`.
fn texts(list: UserPtr<UserPtr>, room: &mut u64) -> Result<Texts, Stop> {
    let (mut texts, longest) = (Vec::new(), (MAX_ARG_PAGES * page_size()) as usize);
    while let Some(text) = list.at(texts.len() as u64).read_optional()?.filter(|it| !it.is_null()) {
        let text = text.read_text(longest)?;
        ensure(text.len() < longest, E2BIG)?;
        *room = room.checked_sub((text.len() + 1 + size_of::<UserPtr>()) as u64).ok_or(E2BIG)?;
        texts.push(text);
    }
    Ok(texts)
}

/// The interpreter after `#!`, and at most one argument for it. A carriage return is no blank.
fn interpreter_of(start: &[u8]) -> Result<Texts, Stop> {
    let is_blank = |byte: &u8| matches!(byte, b' ' | b'\t');
    let trimmed = |text: &[u8]| {
        Some(
            text[text.iter().position(|it| !is_blank(it))?..=text.iter().rposition(|it| !is_blank(it))?]
                .to_vec(),
        )
    };
    let line = start.split(|byte| matches!(byte, b'\n' | 0)).next().and_then(trimmed).ok_or(ENOEXEC)?;
    let words: Texts = line.splitn(2, is_blank).filter_map(trimmed).collect();
    ensure(words[0].len() < BINPRM_BUF_SIZE - "#!".len(), ENOEXEC).and(Ok(words))
}

impl Process {
    /// Starts the first program of the machine.
    pub fn start(&mut self) -> Answer {
        self.set_credentials(self.setup.credentials.clone());
        let it = &self.setup;
        let command = Command {
            name: it.program.clone(),
            arguments: it.arguments.clone(),
            environment: it.environment.clone(),
        };
        match self.open_program(AT_FDCWD, &command.name, 0).and_then(|file| self.execute(file, command)) {
            Err(Stop::Error(error)) => self.give_up(Trouble::CannotExecute { error }),
            started => started,
        }
    }

    pub(super) fn execveat(
        &mut self,
        directory: i32,
        path: UserPtr,
        [arguments, environment]: [u64; 2],
        flags: u64,
    ) -> Answer {
        let mut name = path.read_path()?;
        ensure(flags & !(AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW) == 0, EINVAL)?;
        let file = self.open_program(directory, &name, flags)?;
        let mut room = (self.limit(RLIMIT_STACK) / 4).clamp(ARG_MAX, 6 << 20);
        let (mut arguments, environment) =
            (texts(arguments.into(), &mut room)?, texts(environment.into(), &mut room)?);
        arguments.resize(arguments.len().max(1), Vec::new());
        if directory != AT_FDCWD && !name.starts_with(b"/") {
            // An interpreter could not open a script through a descriptor that is closed by then.
            ensure(file.read(0, 2)? != b"#!" || syscall!(fcntl, directory, F_GETFD)? == 0, ENOENT)?;
            name = [format!("/dev/fd/{directory}{}", if name.is_empty() { "" } else { "/" }).into(), name]
                .concat();
        }
        self.execute(file, Command { name, arguments, environment })
    }

    fn open_program(&mut self, directory: i32, path: &[u8], flags: u64) -> Result<Executable, Stop> {
        let (descriptor, path, status) =
            with_spare_descriptors(|| self.open_executable_at(directory, path, flags))?;
        Ok(Executable { descriptor, path, status })
    }

    fn execute(&mut self, mut file: Executable, mut command: Command) -> Answer {
        let mut path = command.name.clone();
        for _ in 0..=MOST_SCRIPTS {
            let Some(words) =
                file.read(0, BINPRM_BUF_SIZE)?.strip_prefix(b"#!").map(interpreter_of).transpose()?
            else {
                let program = Elf::of(file)?;
                let linker = program
                    .interpreter()?
                    .map(|path| Elf::of(self.open_program(AT_FDCWD, &path, 0)?))
                    .transpose()?;
                self.announce_program(&program.file.path, &mut command.arguments, &command.environment);
                // From here on there is no program to return an error to.
                return self.replace_program(program, linker, &command).or_else(|_| self.exit(SIGSEGV));
            };
            let script = core::mem::replace(&mut path, words[0].clone());
            command.arguments.splice(..1, words.into_iter().chain([script]));
            file = self.open_program(AT_FDCWD, &path, 0)?;
        }
        Err(ELOOP)
    }

    fn replace_program(&mut self, program: Elf, linker: Option<Elf>, command: &Command) -> Answer {
        self.executable.clone_from(&program.file.path);
        self.end_vfork();
        self.line.tell(ProcessMessage::Executed);
        self.release_robust_futexes();
        self.keep_only_this_thread();
        self.forget_handlers();
        self.signals.pending.retain(|it| it.code != SI_TIMER);
        self.timers.after_exec();
        self.take_credentials_of(&program.file.status);
        (self.attributes.is_undumpable, self.attributes.keeps_capabilities) = (false, false);
        self.memory.clear();
        self.tell_attached();
        let base = program.load(&mut self.memory)?;
        let linker_base = linker.as_ref().map_or(Ok(0), |it| it.load(&mut self.memory))?;
        let entry = linker.map_or(program.entry(base), |it| it.entry(linker_base));
        self.memory.grow_stack(self.limit(RLIMIT_STACK).max(4 * STACK_STEP), program.stack_protection())?;
        self.first_stack =
            self.fill_stack(command, [&program.described(base)[..], &[[AT_BASE, linker_base]]].concat())?;
        drop(program);
        self.close_for_exec();
        let name = command.name.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        let thread = &mut self.threads[0];
        (thread.call, thread.signal_stack, thread.id_address) = Default::default();
        thread.name = name[..name.len().min(TASK_COMM_LEN - 1)].into();
        thread.context.begin_at(entry, self.first_stack.pointer);
        Ok(0)
    }

    /// The order is that of Linux. Programs that change their title rely on it, and glibc reads past the last variable.
    fn fill_stack(&mut self, command: &Command, mut auxiliary: Vec<[u64; 2]>) -> Result<FirstStack, Stop> {
        let mut top = STACK.1 - size_of::<u64>() as u64;
        let mut push = |text: &[u8]| {
            top -= text.len() as u64 + 1;
            UserPtr::new(top).write_all(&with_zero(text)).and(Ok(top))
        };
        let name = push(&command.name)?;
        let texts = command.arguments.iter().chain(&command.environment);
        let mut addresses = texts.rev().map(|it| push(it)).collect::<Result<Vec<u64>, Stop>>()?;
        addresses.reverse();
        let (arguments, variables) = addresses.split_at(command.arguments.len());
        let mut random = [0; 16];
        self.entropy.fill(&mut random);
        auxiliary.extend([[AT_EXECFN, name], [AT_PLATFORM, push(arch::NAME)?], [AT_RANDOM, push(&random)?]]);
        let Credentials { user, group, .. } = self.credentials;
        let ids = [
            (AT_UID, user.real),
            (AT_EUID, user.effective),
            (AT_GID, group.real),
            (AT_EGID, group.effective),
        ];
        auxiliary.extend(ids.map(|(key, id)| [key, id.into()]));
        let is_secure = user.real != user.effective || group.real != group.effective;
        auxiliary.extend(&self.auxiliary);
        auxiliary.extend([[AT_SYSINFO_EHDR, VDSO], [AT_PAGESZ, page_size()], [AT_CLKTCK, SECOND / TICK]]);
        auxiliary.extend([[AT_FLAGS, 0], [AT_SECURE, is_secure.into()], [AT_NULL, 0]]);
        let words =
            [&[arguments.len() as u64][..], arguments, &[0], variables, &[0], auxiliary.as_flattened()]
                .concat();
        let pointer = (top - size_of_val(&words[..]) as u64) / STACK_STEP * STACK_STEP;
        UserPtr::new(pointer).write_all(&words)?;
        let between = variables.first().copied().unwrap_or(name);
        Ok(FirstStack { pointer, arguments: arguments[0]..between, environment: between..name, auxiliary })
    }
}
