//! The program's buffers of one call that reads or writes.

use alloc::{vec, vec::Vec};

use crate::abi::{errno::*, io::UIO_MAXIOV};
use crate::program::user::{USER_END, UserPtr};

/// The most that Linux transfers in one call.
pub const MAX_RW_COUNT: u64 = 0x7fff_f000;

pod! {
    pub struct Iovec {
        pub iov_base: UserPtr,
        pub iov_len: u64,
    }
}

/// Buffers that lie outside the loader's memory. So the real kernel may get `&parts[..]`.
#[derive(Clone, Default)]
pub struct Transfer {
    pub parts: Vec<Iovec>,
}

impl Transfer {
    pub fn of(buffer: impl Into<UserPtr>, length: u64) -> Result<Transfer, Stop> {
        Transfer::checked(vec![Iovec { iov_base: buffer.into(), iov_len: length }])
    }

    pub fn of_list(list: impl Into<UserPtr<Iovec>>, count: u64) -> Result<Transfer, Stop> {
        if count > UIO_MAXIOV {
            return Err(EINVAL);
        }
        let parts = list.into().read_all(count)?;
        if parts.iter().any(|it| (it.iov_len as i64) < 0) { Err(EINVAL) } else { Transfer::checked(parts) }
    }

    fn checked(mut parts: Vec<Iovec>) -> Result<Transfer, Stop> {
        let mut left = MAX_RW_COUNT;
        for part in parts.iter_mut().filter(|it| it.iov_len > 0) {
            if part.iov_base.at(part.iov_len).address() > USER_END {
                return Err(EFAULT);
            }
            part.iov_len = part.iov_len.min(left);
            left -= part.iov_len;
        }
        Ok(Transfer { parts })
    }

    pub fn length(&self) -> u64 {
        self.parts.iter().map(|it| it.iov_len).sum()
    }

    /// A copy of all bytes.
    pub fn gathered(&self) -> Result<Vec<u8>, Stop> {
        let mut parts = self.parts.iter().map(|it| it.iov_base.read_all(it.iov_len));
        let mut bytes = parts.next().transpose()?.unwrap_or_default();
        for part in parts {
            bytes.append(&mut part?);
        }
        Ok(bytes)
    }

    /// Fills the buffers with as much of `bytes` as fits. Returns how much that is.
    pub fn scatter(&self, bytes: &[u8]) -> Result<u64, Stop> {
        self.parts
            .iter()
            .try_fold(0, |done, it| Ok(done + it.iov_base.write_up_to(it.iov_len, &bytes[done as usize..])?))
    }

    /// The buffers for at most `most` bytes after the first `skipped`.
    pub fn window(&self, mut skipped: u64, mut most: u64) -> Transfer {
        let cut = |it: &Iovec| {
            let before = skipped.min(it.iov_len);
            let taken = most.min(it.iov_len - before);
            (skipped, most) = (skipped - before, most - taken);
            Iovec { iov_base: it.iov_base.at(before), iov_len: taken }
        };
        Transfer { parts: self.parts.iter().map(cut).collect() }
    }
}
