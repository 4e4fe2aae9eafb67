//! The API versions that Kafka 3.9 has and 4.0 has removed (KIP-896).
//!
//! The generated messages lack them. So a message in such a version is converted from and to the baseline: the oldest
//! version of its API in Kafka 4.

mod layouts;
pub(crate) mod message_set;

use bytes::{BufMut, Bytes, BytesMut};

use self::layouts::LEGACY_APIS;
use crate::{call::Call, frame::FrameError};

/// An API whose versions from 0 up to its baseline were removed.
struct LegacyApi {
    key: i16,
    baseline: i16,
    request: &'static [Field],
    response: &'static [Field],
}

/// A field of a message, in the versions up to the baseline.
enum Field {
    /// Numbers with so many bytes in all.
    Fixed(usize),
    /// A nullable string.
    Text,
    /// Nullable bytes.
    Records,
    /// A nullable array of structures with these fields.
    Array(&'static [Field]),
    /// A field that was added in this version, with its encoded default.
    Since(i16, &'static Field, &'static [u8]),
    /// A field that only this version has, with its encoded default.
    Only(i16, &'static Field, &'static [u8]),
    /// A field that has another type in the baseline.
    Retyped { upgrade: Conversion, downgrade: Conversion },
}

/// Takes a field off the input, and writes it in its other type. `None` if the input is too short.
type Conversion = fn(&mut &[u8], &mut BytesMut) -> Option<()>;

/// One of the two messages of an API.
#[derive(Clone, Copy)]
pub(crate) enum MessageKind {
    Request,
    Response,
}

fn find(key: i16, version: i16) -> Option<&'static LegacyApi> {
    LEGACY_APIS.iter().find(|api| api.key == key && (0..api.baseline).contains(&version))
}

/// The baseline of an API, if `version` is a removed version.
pub(crate) fn baseline(key: i16, version: i16) -> Option<i16> {
    find(key, version).map(|api| api.baseline)
}

/// Converts a received body to the baseline, if the call has a removed version.
pub(crate) fn upgrade(call: &Call, kind: MessageKind, body: &mut Bytes) -> Result<(), FrameError> {
    if let Some(api) = find(call.key, call.frame_version) {
        let mut out = BytesMut::with_capacity(body.len());
        api.convert(kind, (call.frame_version, api.baseline), body, &mut out).ok_or(FrameError::Malformed)?;
        *body = out.freeze();
    }
    Ok(())
}

/// Converts the body of a frame from the baseline, if the call has a removed version. The body begins at `start`.
pub(crate) fn downgrade(
    call: &Call,
    kind: MessageKind,
    frame: &mut BytesMut,
    start: usize,
) -> Result<(), FrameError> {
    let Some(api) = find(call.key, call.frame_version) else { return Ok(()) };
    let body = frame.split_off(start);
    api.convert(kind, (api.baseline, call.frame_version), &body, frame).ok_or(FrameError::Unspeakable)
}

impl LegacyApi {
    fn convert(
        &self,
        kind: MessageKind,
        versions: (i16, i16),
        mut body: &[u8],
        out: &mut BytesMut,
    ) -> Option<()> {
        let fields = match kind {
            MessageKind::Request => self.request,
            MessageKind::Response => self.response,
        };
        fields.iter().try_for_each(|field| field.convert(versions, &mut body, out))?;
        out.put_slice(body);
        Some(())
    }
}

impl Field {
    /// Takes the field off `input` in the version `from`, and writes it in the version `to`.
    fn convert(&self, (from, to): (i16, i16), input: &mut &[u8], out: &mut BytesMut) -> Option<()> {
        let size = match *self {
            Field::Fixed(size) => size,
            Field::Text => 2 + i16::from_be_bytes(*input.first_chunk()?).max(0) as usize,
            Field::Records => 4 + i32::from_be_bytes(*input.first_chunk()?).max(0) as usize,
            Field::Array(fields) => {
                let count = i32::from_be_bytes(take(input)?);
                out.put_i32(count);
                return (0..count).flat_map(|_| fields).try_for_each(|it| it.convert((from, to), input, out));
            }
            Field::Since(_, field, default) | Field::Only(_, field, default) => {
                match (self.is_in(from), self.is_in(to)) {
                    (true, true) => field.convert((from, to), input, out)?,
                    (true, false) => field.convert((from, to), input, &mut BytesMut::new())?,
                    (false, true) => out.put_slice(default),
                    (false, false) => {}
                }
                return Some(());
            }
            Field::Retyped { upgrade, .. } if from < to => return upgrade(input, out),
            Field::Retyped { downgrade, .. } => return downgrade(input, out),
        };
        out.put_slice(input.split_off(..size)?);
        Some(())
    }

    fn is_in(&self, version: i16) -> bool {
        match *self {
            Field::Since(first, ..) => version >= first,
            Field::Only(only, ..) => version == only,
            _ => true,
        }
    }
}

/// Takes `N` bytes off the front.
fn take<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    input.split_off(..N)?.try_into().ok()
}
