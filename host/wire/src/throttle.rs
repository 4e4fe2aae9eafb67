//! What quotas add to frames: `throttle_time_ms` in responses, and the client for which a broker forwards a request.

use bytes::{BufMut, BytesMut};
use kacrab_protocol::RawTaggedField;
use trial_model::{
    protocol::{ApiKey, quotas::Requester},
    security::Peer,
};

use crate::frame;

/// The APIs whose oldest supported versions have no `throttle_time_ms`, with the first version that has it.
const THROTTLE_TIME_SINCE: [(ApiKey, i16); 20] = [
    (ApiKey::ListOffsets, 2),
    (ApiKey::Metadata, 3),
    (ApiKey::OffsetCommit, 3),
    (ApiKey::OffsetFetch, 3),
    (ApiKey::FindCoordinator, 1),
    (ApiKey::JoinGroup, 2),
    (ApiKey::Heartbeat, 1),
    (ApiKey::LeaveGroup, 1),
    (ApiKey::SyncGroup, 1),
    (ApiKey::DescribeGroups, 1),
    (ApiKey::ListGroups, 1),
    (ApiKey::ApiVersions, 1),
    (ApiKey::OffsetForLeaderEpoch, 2),
    (ApiKey::WriteTxnMarkers, i16::MAX),
    (ApiKey::DescribeQuorum, i16::MAX),
    (ApiKey::InitializeShareGroupState, i16::MAX),
    (ApiKey::ReadShareGroupState, i16::MAX),
    (ApiKey::WriteShareGroupState, i16::MAX),
    (ApiKey::DeleteShareGroupState, i16::MAX),
    (ApiKey::ReadShareGroupStateSummary, i16::MAX),
];

/// The first versions whose clients know `THROTTLING_QUOTA_EXCEEDED` (KIP-599).
const REFUSED_SINCE: [(ApiKey, i16); 3] =
    [(ApiKey::CreateTopics, 6), (ApiKey::DeleteTopics, 5), (ApiKey::CreatePartitions, 3)];

/// The tag of Trial's own field in the header of a forwarded request. Kafka wraps such a request in an Envelope.
const CLIENT_TAG: u32 = 10_000;
/// The same for the client's principal.
const PEER_TAG: u32 = 10_001;

/// What a header says of the client for which its request is forwarded.
pub(crate) type ForwardedFor = (Option<Requester>, Option<Peer>);

/// The first versions of forwarded requests whose headers have tagged fields, if the oldest version has none.
const TAGGED_SINCE: [(ApiKey, i16); 6] = [
    (ApiKey::CreateAcls, 2),
    (ApiKey::DeleteAcls, 2),
    (ApiKey::AlterConfigs, 2),
    (ApiKey::ElectLeaders, 2),
    (ApiKey::IncrementalAlterConfigs, 1),
    (ApiKey::AlterClientQuotas, 1),
];

fn is_since(first_versions: &[(ApiKey, i16)], key: i16, version: i16) -> bool {
    first_versions.iter().all(|(api, first)| api.code() != key || version >= *first)
}

/// Whether a response in this version has a `throttle_time_ms`.
pub(crate) fn has_throttle_time(key: i16, version: i16) -> bool {
    is_since(&THROTTLE_TIME_SINCE, key, version)
}

/// The first version of a request that can be forwarded with its client.
pub(crate) fn forwarded_since(api: ApiKey) -> i16 {
    REFUSED_SINCE.iter().chain(&TAGGED_SINCE).find(|(known, _)| *known == api).map_or(0, |(_, first)| *first)
}

/// The sender of a request on a connection without authentication, if it is another one than `known`. `frame` does not
/// include the size in front. `None` also if the header is malformed.
pub fn new_requester(frame: &[u8], known: Option<&Requester>) -> Option<Requester> {
    let (key, version, _) = frame::peek(frame).ok()?;
    let (length, rest) = frame.get(8..)?.split_first_chunk()?;
    // The length -1 stands for no client id. Kafka takes an empty one then.
    let id = rest.get(..usize::try_from(i16::from_be_bytes(*length)).unwrap_or(0))?;
    let may_be_refused = is_since(&REFUSED_SINCE, key, version);
    let is_known =
        known.is_some_and(|it| it.client_id.as_bytes() == id && it.may_be_refused == may_be_refused);
    let new =
        || Requester { may_be_refused, ..Requester::new(Requester::ANONYMOUS, &String::from_utf8_lossy(id)) };
    (!is_known).then(new)
}

/// The tagged fields of a forwarded request.
pub(crate) fn write_forwarded((client, peer): &ForwardedFor) -> Vec<RawTaggedField> {
    let peer = peer.as_ref().and_then(|it| postcard::to_vec(it).ok());
    client
        .iter()
        .map(write_client)
        .chain(peer.map(|it| RawTaggedField { tag: PEER_TAG, data: it.into() }))
        .collect()
}

/// The reverse of [`write_forwarded`]. `None` if the request is not forwarded.
pub(crate) fn read_forwarded(fields: &[RawTaggedField]) -> Option<ForwardedFor> {
    let peer =
        fields.iter().find(|field| field.tag == PEER_TAG).and_then(|it| postcard::from_bytes(&it.data).ok());
    Some((read_client(fields), peer)).filter(|it| *it != (None, None))
}

/// The field of a header that names a client: whether it may be refused, the length of its user, the user, the client id.
fn write_client(client: &Requester) -> RawTaggedField {
    let mut data = BytesMut::new();
    data.put_u8(client.may_be_refused.into());
    data.put_u32(client.user.len() as u32);
    data.put(client.user.as_bytes());
    data.put(client.client_id.as_bytes());
    RawTaggedField { tag: CLIENT_TAG, data: data.freeze() }
}

/// The client that the fields of a header name.
fn read_client(fields: &[RawTaggedField]) -> Option<Requester> {
    let (may_be_refused, rest) = fields.iter().find(|field| field.tag == CLIENT_TAG)?.data.split_first()?;
    let (length, names) = rest.split_first_chunk()?;
    let (user, id) = str::from_utf8(names).ok()?.split_at_checked(u32::from_be_bytes(*length) as usize)?;
    Some(Requester { may_be_refused: *may_be_refused != 0, ..Requester::new(user, id) })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::{
        protocol::{Request, quotas::Forwarded},
        units::NodeId,
    };

    use super::*;
    use crate::{api::APIS, tests::book, *};

    /// A request as the listener reads it, with the calls of both sides and the frame.
    fn sent(request: &Request, version: Option<i16>, to: Listener) -> (Request, Call, Call, bytes::Bytes) {
        let (mut session, from) = (FetchSession::default(), NodeId::broker(1));
        let (frame, asking) =
            write_request(from, 1, request, version, &mut session, &book()).expect("it is written");
        let frame = frame.slice(SIZE_BYTES..);
        match read_request(frame.clone(), to, &mut FetchSession::default(), &book()) {
            Ok(ReceivedRequest::Node { call, request, .. }) => (request, asking, *call, frame),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn every_version_with_the_field_tells_the_throttle_time() {
        let time = Duration::from_millis(1_234);
        for (api, supported) in APIS.iter().filter_map(|api| Some((api, api.supported(Listener::Broker)?))) {
            let Some((request, response)) = (api.samples)().pop() else { continue };
            for version in (supported.min..=supported.max).filter(|it| carrying(&request).contains(it)) {
                let (_, mut asking, answering, _) = sent(&request, Some(version), Listener::Broker);
                let frame = write_response(&answering, &response.clone().throttled(time), &book());
                let frame = frame.expect("it is written").slice(SIZE_BYTES..);
                let read =
                    read_response(&mut asking, frame, &mut FetchSession::default()).expect("it is read");
                let told = if asking.has_throttle_time() { time } else { Duration::ZERO };
                assert_eq!(read.without_throttle().0, told, "{:?} {version}", request.api());
            }
        }
    }

    #[test]
    fn only_a_controller_learns_for_whom_a_request_is_forwarded() {
        let client = Requester { may_be_refused: false, ..Requester::new("änna", "tool") };
        for (api, _) in REFUSED_SINCE {
            let (request, _) = (entry::find(api.code()).expect("it is supported").samples)().remove(0);
            let forwarded = Request::Forwarded(
                Forwarded {
                    client: Some(client.clone()),
                    request: request.clone(),
                    peer: Some(Peer::of("User:ann")),
                }
                .into(),
            );
            assert_eq!(sent(&forwarded, None, Listener::Controller).0, forwarded);
            assert_eq!(sent(&forwarded, None, Listener::Broker).0, request);
        }
    }

    #[test]
    fn a_sender_is_new_if_its_client_id_or_the_age_of_its_request_is() {
        let (request, _) =
            (entry::find(ApiKey::CreatePartitions.code()).expect("it is supported").samples)().remove(0);
        let frame = |version| sent(&request, Some(version), Listener::Broker).3;
        let known = new_requester(&frame(3), None).expect("nothing is known yet");
        assert_eq!(known, Requester::new("ANONYMOUS", "broker-1"));
        assert_eq!(new_requester(&frame(3), Some(&known)), None);
        assert_eq!(new_requester(&frame(2), Some(&known)).map(|it| it.may_be_refused), Some(false));
        assert_eq!(new_requester(&frame(3)[..12], None), None);
    }
}
