//! What a node says that runs an older version of Kafka: its versions of APIs, and its levels of features.

use trial_model::{
    config::{MetadataVersion, Release},
    protocol::features::{FEATURES, METADATA_VERSION},
};

use crate::{
    entry,
    frame::api_name,
    legacy,
    versions::{Listener, SupportedApi},
};

/// The versions of APIs that are newer than Kafka 3.9: the key, the version, and the release that brought it. From the
/// message files in `kafka-clients`.
const NEWER: [(i16, i16, Release); 40] = [
    (0, 12, Release::V4_0),
    (0, 13, Release::V4_1),
    (1, 18, Release::V4_1),
    (2, 10, Release::V4_0),
    (2, 11, Release::V4_2),
    (3, 13, Release::V4_0),
    (8, 10, Release::V4_2),
    (9, 10, Release::V4_2),
    (15, 6, Release::V4_0),
    (26, 5, Release::V4_0),
    (27, 2, Release::V4_2),
    (28, 5, Release::V4_0),
    (35, 5, Release::V4_3),
    (45, 1, Release::V4_1),
    (52, 2, Release::V4_0),
    (57, 2, Release::V4_0),
    (60, 2, Release::V4_0),
    (63, 2, Release::V4_3),
    (66, 2, Release::V4_1),
    (68, 1, Release::V4_0),
    (69, 1, Release::V4_0),
    (74, 1, Release::V4_1),
    (76, 1, Release::V4_1),
    (77, 1, Release::V4_1),
    (78, 1, Release::V4_1),
    (78, 2, Release::V4_2),
    (79, 1, Release::V4_1),
    (79, 2, Release::V4_2),
    (80, 1, Release::V4_2),
    (83, 0, Release::V4_1),
    (84, 0, Release::V4_1),
    (85, 0, Release::V4_1),
    (85, 1, Release::V4_2),
    (86, 0, Release::V4_1),
    (87, 0, Release::V4_1),
    (87, 1, Release::V4_2),
    (90, 0, Release::V4_1),
    (90, 1, Release::V4_2),
    (91, 0, Release::V4_1),
    (92, 0, Release::V4_1),
];

/// The last version of an API in a release, if `newest` is that of the newest release.
fn last_version(key: i16, newest: i16, release: Release) -> i16 {
    let unknown = NEWER.iter().filter(|(of, _, since)| *of == key && *since > release);
    unknown.map(|(_, version, _)| version - 1).fold(newest, i16::min)
}

impl SupportedApi {
    /// The versions of this API in a release. `max` is below `min` if the release lacks the API.
    pub(crate) fn in_release(self, release: Release) -> SupportedApi {
        let has_legacy = release < Release::V4_0 && legacy::baseline(self.key, 0) == Some(self.min);
        let min = if has_legacy { 0 } else { self.min };
        let max = last_version(self.key, self.max, release);
        SupportedApi { key: self.key, shown: self.shown.min(min), last_shown: max, min, max }
    }
}

/// Why a server of this release disconnects a client for the version of a request, and what to do about it.
pub fn explain_unsupported_version(key: i16, version: i16, listener: Listener, release: Release) -> String {
    let name = api_name(key);
    let supported =
        entry::find(key).and_then(|api| api.supported(listener)).map(|api| api.in_release(release));
    let Some(SupportedApi { min, max, .. }) = supported.filter(|api| api.min <= api.max) else {
        return format!("it sent {name}, which Kafka {release} does not have");
    };
    let advice = match legacy::baseline(key, version) {
        Some(_) => {
            "Kafka 4 has dropped the older versions (KIP-896). Use a newer client, tell the client that the brokers \
             are Kafka 2.1 or newer, or set kafka.version to 3.9"
        }
        None => "The client must ask for ApiVersions and use a version that both sides know",
    };
    format!("it sent version {version} of {name}, and brokers take {min} to {max}. {advice}")
}

/// The features that a release knows, each with its lowest and its highest level.
pub(crate) fn supported_features(release: Release) -> impl Iterator<Item = (&'static str, i16, i16)> {
    let all = FEATURES.iter().map(move |it| (it.name, it.lowest as i16, it.highest_in(release) as i16));
    all.filter(|(.., highest)| *highest > 0)
}

/// The release of a node, by the names and highest levels of its features. A node that names none has the newest.
pub(crate) fn release<'a>(mut features: impl Iterator<Item = (&'a str, i16)>) -> Release {
    let highest = features.find(|(name, _)| *name == METADATA_VERSION).map(|(_, level)| level.max(0) as u16);
    highest.map_or(Release::NEWEST, |level| Release::knowing(MetadataVersion(level)).unwrap_or(Release::V3_9))
}
