//! How the removed versions of each API differ from its baseline. From the message files of `kafka-clients` 3.9.
//!
//! A message's list ends with the last field that differs.

use bytes::{BufMut, BytesMut};
use trial_model::protocol::ApiKey;

use super::{
    Field::{self, Array, Fixed, Only, Records, Retyped, Since, Text},
    LegacyApi, take,
};

const INT8: Field = Fixed(1);
const INT16: Field = Fixed(2);
const INT32: Field = Fixed(4);
const INT64: Field = Fixed(8);
const NULL_TEXT: &[u8] = &[0xff; 2];
const MINUS_ONE_32: &[u8] = &[0xff; 4];
const MINUS_ONE_64: &[u8] = &[0xff; 8];

const fn throttle_time_since(version: i16) -> Field {
    Since(version, &INT32, &[0; 4])
}

const TRANSACTIONAL_ID: Field = Since(3, &Text, NULL_TEXT);
const LOG_APPEND_TIME: Field = Since(2, &INT64, MINUS_ONE_64);
const MAX_BYTES: Field = Since(3, &INT32, &i32::MAX.to_be_bytes());
const ISOLATION_LEVEL: Field = Since(4, &INT8, &[0]);
const LAST_STABLE_OFFSET: Field = Since(4, &INT64, MINUS_ONE_64);
const ABORTED_TRANSACTIONS: Field = Since(4, &Array(&[INT64, INT64]), MINUS_ONE_32);
const MAX_NUM_OFFSETS: Field = Only(0, &INT32, &1i32.to_be_bytes());
const TIMESTAMP: Field = Since(1, &INT64, MINUS_ONE_64);
const OFFSET: Field = Retyped { upgrade: first_of_offsets, downgrade: offset_as_array };
const GENERATION: Field = Since(1, &INT32, MINUS_ONE_32);
const MEMBER_ID: Field = Since(1, &Text, &[0; 2]);
const RETENTION_TIME: Field = Since(2, &INT64, MINUS_ONE_64);
const COMMIT_TIMESTAMP: Field = Only(1, &INT64, MINUS_ONE_64);
const NEW_TOPIC: &[Field] = &[Text, INT32, INT16, Array(&[INT32, Array(&[INT32])]), Array(&[Text, Text])];
const VALIDATE_ONLY: Field = Since(1, &INT8, &[0]);
const ERROR_MESSAGE: Field = Since(1, &Text, NULL_TEXT);
const CURRENT_LEADER_EPOCH: Field = Since(2, &INT32, MINUS_ONE_32);
const LEADER_EPOCH: Field = Since(1, &INT32, MINUS_ONE_32);
/// The default is `LITERAL`.
const PATTERN_TYPE: Field = Since(1, &INT8, &[3]);
const ACL: &[Field] = &[INT8, Text, PATTERN_TYPE, Text, Text, INT8, INT8];
const DELETED_ACL: &[Field] = &[INT16, Text, INT8, Text, PATTERN_TYPE, Text, Text, INT8, INT8];
const INCLUDE_SYNONYMS: Field = Since(1, &INT8, &[0]);
/// Kafka 3.9 never sets it.
const IS_DEFAULT: Field = Only(0, &INT8, &[0]);
/// Version 0 does not tell the source, and the model has no unknown one. It is read as `DEFAULT_CONFIG`.
const CONFIG_SOURCE: Field = Since(1, &INT8, &[5]);
const SYNONYMS: Field = Since(1, &Array(&[Text, Text, INT8]), &[0; 4]);
const CONFIG: &[Field] = &[Text, Text, INT8, IS_DEFAULT, CONFIG_SOURCE, INT8, SYNONYMS];

const DESCRIBE_DELEGATION_TOKEN: i16 = 41;

pub(super) const LEGACY_APIS: &[LegacyApi] = &[
    LegacyApi {
        key: ApiKey::Produce.code(),
        baseline: 3,
        request: &[TRANSACTIONAL_ID],
        response: &[Array(&[Text, Array(&[INT32, INT16, INT64, LOG_APPEND_TIME])]), throttle_time_since(1)],
    },
    LegacyApi {
        key: ApiKey::Fetch.code(),
        baseline: 4,
        request: &[INT32, INT32, INT32, MAX_BYTES, ISOLATION_LEVEL],
        response: &[
            throttle_time_since(1),
            Array(&[Text, Array(&[INT32, INT16, INT64, LAST_STABLE_OFFSET, ABORTED_TRANSACTIONS, Records])]),
        ],
    },
    LegacyApi {
        key: ApiKey::ListOffsets.code(),
        baseline: 1,
        request: &[INT32, Array(&[Text, Array(&[INT32, INT64, MAX_NUM_OFFSETS])])],
        response: &[Array(&[Text, Array(&[INT32, INT16, TIMESTAMP, OFFSET])])],
    },
    LegacyApi {
        key: ApiKey::OffsetCommit.code(),
        baseline: 2,
        request: &[
            Text,
            GENERATION,
            MEMBER_ID,
            RETENTION_TIME,
            Array(&[Text, Array(&[INT32, INT64, COMMIT_TIMESTAMP, Text])]),
        ],
        response: &[],
    },
    LegacyApi { key: ApiKey::OffsetFetch.code(), baseline: 1, request: &[], response: &[] },
    LegacyApi {
        key: ApiKey::CreateTopics.code(),
        baseline: 2,
        request: &[Array(NEW_TOPIC), INT32, VALIDATE_ONLY],
        response: &[throttle_time_since(2), Array(&[Text, INT16, ERROR_MESSAGE])],
    },
    LegacyApi {
        key: ApiKey::DeleteTopics.code(),
        baseline: 1,
        request: &[],
        response: &[throttle_time_since(1)],
    },
    LegacyApi {
        key: ApiKey::OffsetForLeaderEpoch.code(),
        baseline: 2,
        request: &[Array(&[Text, Array(&[INT32, CURRENT_LEADER_EPOCH, INT32])])],
        response: &[throttle_time_since(2), Array(&[Text, Array(&[INT16, INT32, LEADER_EPOCH, INT64])])],
    },
    LegacyApi {
        key: ApiKey::DescribeAcls.code(),
        baseline: 1,
        request: ACL,
        response: &[INT32, INT16, Text, Array(&[INT8, Text, PATTERN_TYPE, Array(&[Text, Text, INT8, INT8])])],
    },
    LegacyApi { key: ApiKey::CreateAcls.code(), baseline: 1, request: &[Array(ACL)], response: &[] },
    LegacyApi {
        key: ApiKey::DeleteAcls.code(),
        baseline: 1,
        request: &[Array(ACL)],
        response: &[INT32, Array(&[INT16, Text, Array(DELETED_ACL)])],
    },
    LegacyApi {
        key: ApiKey::DescribeConfigs.code(),
        baseline: 1,
        request: &[Array(&[INT8, Text, Array(&[Text])]), INCLUDE_SYNONYMS],
        response: &[INT32, Array(&[INT16, Text, INT8, Text, Array(CONFIG)])],
    },
    LegacyApi { key: ApiKey::AlterReplicaLogDirs.code(), baseline: 1, request: &[], response: &[] },
    LegacyApi { key: ApiKey::DescribeLogDirs.code(), baseline: 1, request: &[], response: &[] },
    LegacyApi { key: DESCRIBE_DELEGATION_TOKEN, baseline: 1, request: &[], response: &[] },
];

fn first_of_offsets(input: &mut &[u8], out: &mut BytesMut) -> Option<()> {
    let count = usize::try_from(i32::from_be_bytes(take(input)?)).ok()?;
    let offsets = input.split_off(..count.checked_mul(8)?)?;
    out.put_slice(offsets.get(..8).unwrap_or(MINUS_ONE_64));
    Some(())
}

fn offset_as_array(input: &mut &[u8], out: &mut BytesMut) -> Option<()> {
    let offset = i64::from_be_bytes(take(input)?);
    out.put_i32((offset >= 0).into());
    if offset >= 0 {
        out.put_i64(offset);
    }
    Some(())
}
