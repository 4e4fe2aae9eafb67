//! Jute, ZooKeeper's encoding: big-endian numbers, and strings, buffers and lists with their length in front. The length
//! -1 stands for null.

use bytes::Bytes;
use trial_model::zookeeper::{Acl, SessionId, Stat, ZnodeData};

use crate::frame::{FrameError, SIZE_BYTES};

/// The rest of a frame.
pub(super) struct Reader<'a>(pub &'a [u8]);

impl Reader<'_> {
    fn array<const N: usize>(&mut self) -> Result<[u8; N], FrameError> {
        let (first, rest) = self.0.split_first_chunk().ok_or(FrameError::Malformed)?;
        self.0 = rest;
        Ok(*first)
    }

    pub fn int(&mut self) -> Result<i32, FrameError> {
        self.array().map(i32::from_be_bytes)
    }

    pub fn long(&mut self) -> Result<u64, FrameError> {
        self.array().map(u64::from_be_bytes)
    }

    pub fn flag(&mut self) -> Result<bool, FrameError> {
        self.array().map(|[byte]| byte != 0)
    }

    /// The version that a write demands. -1 fits every version.
    pub fn version(&mut self) -> Result<Option<i32>, FrameError> {
        self.int().map(|version| (version != -1).then_some(version))
    }

    pub fn buffer(&mut self) -> Result<ZnodeData, FrameError> {
        let Ok(len) = usize::try_from(self.int()?) else { return Ok(None) };
        Ok(Some(self.0.split_off(..len).ok_or(FrameError::Malformed)?.to_vec()))
    }

    pub fn string(&mut self) -> Result<String, FrameError> {
        Ok(String::from_utf8_lossy(&self.buffer()?.unwrap_or_default()).into_owned())
    }

    pub fn list<T>(
        &mut self,
        item: impl Fn(&mut Self) -> Result<T, FrameError>,
    ) -> Result<Vec<T>, FrameError> {
        (0..self.int()?).map(|_| item(self)).collect()
    }

    pub fn acl(&mut self) -> Result<Vec<Acl>, FrameError> {
        self.list(|it| Ok(Acl { permissions: it.int()?, scheme: it.string()?, id: it.string()? }))
    }
}

/// A frame that is being written.
pub(super) struct Writer(Vec<u8>);

impl Writer {
    pub fn new() -> Writer {
        Writer(vec![0; SIZE_BYTES])
    }

    /// The frame, with the size in front.
    pub fn finish(&mut self) -> Bytes {
        let size = (self.0.len() - SIZE_BYTES) as u32;
        self.0[..SIZE_BYTES].copy_from_slice(&size.to_be_bytes());
        std::mem::take(&mut self.0).into()
    }

    pub fn int(&mut self, number: i32) -> &mut Self {
        self.0.extend(number.to_be_bytes());
        self
    }

    pub fn long(&mut self, number: u64) -> &mut Self {
        self.0.extend(number.to_be_bytes());
        self
    }

    pub fn flag(&mut self, yes: bool) -> &mut Self {
        self.0.push(yes.into());
        self
    }

    pub fn buffer(&mut self, bytes: Option<&[u8]>) -> &mut Self {
        self.int(bytes.map_or(-1, |bytes| bytes.len() as i32)).0.extend(bytes.unwrap_or_default());
        self
    }

    pub fn string(&mut self, text: &str) -> &mut Self {
        self.buffer(Some(text.as_bytes()))
    }

    pub fn strings(&mut self, all: &[String]) -> &mut Self {
        all.iter().fold(self.int(all.len() as i32), |it, text| it.string(text))
    }

    pub fn acl(&mut self, all: &[Acl]) -> &mut Self {
        all.iter().fold(self.int(all.len() as i32), |it, acl| {
            it.int(acl.permissions).string(&acl.scheme).string(&acl.id)
        })
    }

    pub fn stat(&mut self, it: &Stat) -> &mut Self {
        let owner = it.ephemeral_owner.filter(|owner| *owner != SessionId::CONTAINER);
        self.long(it.czxid.0).long(it.mzxid.0).long(it.ctime as u64).long(it.mtime as u64);
        self.int(it.version).int(it.cversion).int(it.aversion).long(owner.unwrap_or_default().0);
        self.int(it.data_length as i32).int(it.children as i32).long(it.pzxid.0)
    }
}
