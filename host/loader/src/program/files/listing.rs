//! `getdents`. The position of a directory is the cookie of its next entry, so it outlasts changes of the directory.

use alloc::vec::Vec;

use super::{
    paths::{Reached, Target},
    require,
};
use crate::{
    abi::{errno::*, files::*},
    line::{Dirent, FileAction, FileOutcome, inode_below},
    program::{
        Process,
        kernel::{Answer, syscall},
        process::procfs::ProcEntry,
        user::UserPtr,
    },
};

/// `struct linux_dirent64`, or the old `struct linux_dirent`, which has the type in its last byte.
fn encoded(entry: &Dirent, is_old: bool) -> Vec<u8> {
    const WITHOUT_NAME: usize = 20;
    let (length, d_type) = ((WITHOUT_NAME + entry.name.len()).next_multiple_of(8), (entry.kind >> 12) as u8);
    let mut bytes =
        [&entry.inode.to_ne_bytes()[..], &(entry.cookie + 1).to_ne_bytes(), &(length as u16).to_ne_bytes()]
            .concat();
    bytes.extend((!is_old).then_some(d_type));
    bytes.extend(&entry.name);
    bytes.resize(length - 1, 0);
    bytes.push(if is_old { d_type } else { 0 });
    bytes
}

impl Process {
    pub(super) fn getdents(&mut self, descriptor: i32, to: UserPtr, room: usize, is_old: bool) -> Answer {
        self.status_flags(descriptor)?;
        let file = self.file(descriptor).filter(|it| it.kind() == S_IFDIR).ok_or(ENOTDIR)?;
        let mut position = syscall!(lseek, descriptor, 0, SEEK_CUR)?;
        if position == 0 || file.listing.borrow().is_empty() {
            file.listing.replace(self.entries_of(descriptor)?);
        }
        let (listing, mut bytes) = (file.listing.borrow(), Vec::new());
        for entry in &listing[listing.partition_point(|it| it.cookie < position)..] {
            let next = encoded(entry, is_old);
            if bytes.len() + next.len() > room {
                require(!bytes.is_empty(), EINVAL)?;
                break;
            }
            bytes.extend(next);
            position = entry.cookie + 1;
        }
        to.write_all(&bytes)?;
        syscall!(lseek, descriptor, position, SEEK_SET).and(Ok(bytes.len() as u64))
    }

    fn entries_of(&mut self, descriptor: i32) -> Result<Vec<Dirent>, Stop> {
        let (path, names) = match self.reach(Target::Descriptor(descriptor), &FileAction::List)? {
            Reached::Done(FileOutcome::Entries { entries }) => return Ok(entries),
            Reached::MadeUp(path, ProcEntry::Directory(names)) => (path, names),
            _ => return Err(ENOTDIR),
        };
        let entry = |(cookie, name): (u64, Vec<u8>)| {
            let path = [&path[..], &name].join(&b'/');
            let kind = self
                .made_up_entry(&path)
                .map_or(S_IFDIR, |it| super::status::made_up_status(&path, &it).kind());
            Dirent { cookie, inode: inode_below(0, &path), kind, name }
        };
        Ok((0..).zip([b".".into(), b"..".into()].into_iter().chain(names)).map(entry).collect())
    }
}
