//! The levels of features (KIP-584, KIP-778, KIP-1022): those of a new cluster, and changes to them.
//!
//! A level needs the support of every registered node, also of those that are down. Kafka: `FeatureControlManager`.

use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};

use super::{
    decide::{QuorumFacts, View},
    min_insync,
    record::{FeatureLevelRecord, Record},
};
use crate::{
    config::{MetadataVersion, Release},
    flat::FlatMap,
    protocol::{
        ErrorCode,
        api::controller_registration::{ControllerRegistrationRequest, ControllerRegistrationResponse},
        configs::ConfigOwner,
        features::{
            ELIGIBLE_LEADERS, FEATURES, Feature, FeatureLevels, FeatureUpdate, KRAFT_VERSION,
            METADATA_VERSION, TRANSACTION_VERSION, UpdateFeaturesRequest, UpdateFeaturesResponse,
            UpgradeType,
        },
    },
};

/// `4.0-IV1`: the first `metadata.version` whose records have eligible leader replicas.
const WITH_ELIGIBLE_LEADERS: MetadataVersion = MetadataVersion(23);

pub(super) fn record(feature: &str, level: u16) -> Record {
    Record::FeatureLevel(FeatureLevelRecord { feature: feature.into(), level })
}

/// The records that a controller writes when it becomes active. A new cluster with an older `metadata.version` gets the
/// levels that belong to it, unless the settings have lower ones.
pub(super) fn activate(view: View<'_>) -> Vec<Record> {
    let first = view.config.first_metadata_version();
    if view.image.metadata_version().is_some() || first == MetadataVersion::NEWEST {
        return min_insync::activate(view, view.keeps_eligible());
    }
    let set = levels(view, None);
    let first = FeatureLevels(FEATURES.map(|feature| feature.first_level(first).min(set.of(feature.name))));
    let enabled = first.iter().filter(|(_, level)| *level > 0);
    let mut records: Vec<Record> = enabled.map(|(feature, level)| record(feature.name, level)).collect();
    records.extend(min_insync::activate(view, first.of(ELIGIBLE_LEADERS) > 0));
    records
}

/// The present levels of all features.
pub(super) fn levels(view: View<'_>, quorum: Option<QuorumFacts<'_>>) -> FeatureLevels {
    let known = view.image.feature_levels(quorum.is_some_and(|it| it.can_change));
    FeatureLevels(FEATURES.map(|feature| match feature.name {
        TRANSACTION_VERSION => view.image.transaction_version(view.config.transaction_version).level().into(),
        ELIGIBLE_LEADERS => view.keeps_eligible().into(),
        name => known.of(name),
    }))
}

/// ControllerRegistration.
pub(super) fn register_controller(
    view: View<'_>,
    request: &ControllerRegistrationRequest,
) -> (Vec<Record>, ControllerRegistrationResponse) {
    let is_new = view.image.controller(request.controller) != Some(request.release);
    let record = is_new.then_some(Record::RegisterController(request.controller, request.release));
    (record.into_iter().collect(), ControllerRegistrationResponse { error: None })
}

/// UpdateFeatures: changes all levels, or none if one of them is refused.
pub(super) fn update(
    view: View<'_>,
    quorum: Option<QuorumFacts<'_>>,
    request: &UpdateFeaturesRequest,
) -> (Vec<Record>, UpdateFeaturesResponse) {
    let updates: FlatMap<&str, &FeatureUpdate> =
        request.updates.iter().map(|update| (update.feature.as_str(), update)).collect();
    let now = levels(view, quorum);
    let metadata = updates.get(METADATA_VERSION).and_then(|it| u16::try_from(it.level).ok());
    let metadata = MetadataVersion(metadata.unwrap_or(now.of(METADATA_VERSION)));
    let mut records = Vec::new();
    for update in updates.values() {
        let before = now.of(&update.feature);
        let level = check(view, quorum, update, before).and_then(|(feature, level)| {
            check_feature(feature, before, level, metadata, quorum.is_some()).map(|()| level)
        });
        match level {
            Ok(level) => records.extend(records_of(view, &update.feature, before, level)),
            Err(why) => {
                let reason = format!(
                    "No feature was changed, because {} cannot get level {}: {why}.",
                    update.feature, update.level
                );
                let error = Some(ErrorCode::InvalidUpdateVersion);
                return (Vec::new(), UpdateFeaturesResponse { error, reason });
            }
        }
    }
    if request.validate_only {
        records.clear();
    }
    (records, UpdateFeaturesResponse::default())
}

/// The records of one change. Only `transaction.version` has one for a level that stays, as all features have in Kafka.
fn records_of(view: View<'_>, feature: &str, before: u16, level: u16) -> Vec<Record> {
    let mut records = Vec::new();
    // All nodes must have one `min.insync.replicas` first.
    if feature == ELIGIBLE_LEADERS && level > before {
        let is_own = |owner: &&ConfigOwner| view.image.setting(owner, min_insync::KEY).is_some();
        let own = view.image.setting_owners().filter(is_own);
        records.extend(own.map(|owner| Record::Setting(owner.clone(), min_insync::KEY.into(), None)));
        records.extend(min_insync::activate(view, true));
    }
    if level != before || feature == TRANSACTION_VERSION {
        records.push(record(feature, level));
    }
    records
}

/// The feature and its new level, or why it cannot have it: the rules for all features.
fn check(
    view: View<'_>,
    quorum: Option<QuorumFacts<'_>>,
    update: &FeatureUpdate,
    now: u16,
) -> Result<(&'static Feature, u16), String> {
    if update.upgrade_type == UpgradeType::Unknown {
        return Err("the type of the upgrade is not known".to_string());
    }
    let feature = Feature::named(&update.feature).ok_or("there is no such feature")?;
    let (lowest, highest) = (feature.lowest, feature.highest_in(view.config.kafka_version));
    let level = u16::try_from(update.level).ok().filter(|level| (lowest..=highest).contains(level));
    let Some(level) = level else {
        return Err(format!("the active controller supports levels {lowest} to {highest}"));
    };
    let brokers = view.image.brokers().map(|(id, broker)| (id, broker.details.release));
    let is_older = |(_, release): &(_, Release)| feature.highest_in(*release) < level;
    if let Some((node, release)) = brokers.chain(view.image.controllers()).find(is_older) {
        return Err(format!(
            "{node} runs Kafka {release}, which supports levels up to {}",
            feature.highest_in(release)
        ));
    }
    let mut voters = quorum.iter().filter(|_| view.image.has_versions()).flat_map(|it| it.voters.iter());
    if let Some(voter) = voters.find(|voter| view.image.controller(*voter).is_none()) {
        return Err(format!("{voter} has not registered, and may not support it"));
    }
    match update.upgrade_type {
        UpgradeType::Upgrade if level < now => {
            Err(format!("it has level {now}, and the request does not allow a downgrade"))
        }
        UpgradeType::SafeDowngrade | UpgradeType::UnsafeDowngrade if level > now => {
            Err(format!("it has level {now}, and a downgrade cannot raise it"))
        }
        _ => Ok((feature, level)),
    }
}

/// The rules of single features. `metadata` is the `metadata.version` after the request.
fn check_feature(
    feature: &Feature,
    now: u16,
    level: u16,
    metadata: MetadataVersion,
    is_kraft: bool,
) -> Result<(), String> {
    match feature.name {
        ELIGIBLE_LEADERS if level > 0 && metadata < WITH_ELIGIBLE_LEADERS => {
            Err(format!("it needs {METADATA_VERSION} {WITH_ELIGIBLE_LEADERS} or later"))
        }
        _ if level == now => Ok(()),
        TRANSACTION_VERSION => Ok(()),
        _ if !is_kraft => Err(format!("on ZooKeeper only {TRANSACTION_VERSION} can change")),
        KRAFT_VERSION if level < now => Err("it cannot go back".into()),
        KRAFT_VERSION => {
            Err("Trial's voters can change only with controller.quorum.initial.controllers".into())
        }
        METADATA_VERSION if !MetadataVersion(now).can_go_back_to(metadata) => Err(format!(
            "{} has a newer format than {metadata}, so metadata could be lost",
            MetadataVersion(now)
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;
    use crate::{
        controller::{decide::ControllerTask, fixture::Cluster},
        protocol::{Request, Response},
    };

    fn ask(
        cluster: &mut Cluster,
        updates: &[(&str, i16, UpgradeType)],
        validate_only: bool,
    ) -> UpdateFeaturesResponse {
        let update = |(feature, level, upgrade_type): &(&str, i16, UpgradeType)| FeatureUpdate {
            feature: (*feature).into(),
            level: *level,
            upgrade_type: *upgrade_type,
        };
        let updates = updates.iter().map(update).collect();
        let request = UpdateFeaturesRequest { updates, validate_only, timeout: Duration::ZERO };
        match cluster.ask(ControllerTask::Request(Request::UpdateFeatures(request))) {
            Some(Response::UpdateFeatures(response)) => response,
            other => panic!("expected an UpdateFeatures response: {other:?}"),
        }
    }

    fn level(cluster: &Cluster) -> u8 {
        cluster.image.transaction_version(cluster.config.transaction_version).level()
    }

    #[test]
    fn the_level_goes_up_and_down_as_the_request_allows() {
        let mut cluster = Cluster::of(1);
        cluster.config.transaction_version = 1;
        assert_eq!(level(&cluster), 1, "the setting counts until an operator changes the level");
        for (to, upgrade_type, accepted) in [
            (2, UpgradeType::SafeDowngrade, false),
            (0, UpgradeType::Upgrade, false),
            (2, UpgradeType::Unknown, false),
            (2, UpgradeType::Upgrade, true),
            (2, UpgradeType::Upgrade, true),
            (1, UpgradeType::Upgrade, false),
            (1, UpgradeType::SafeDowngrade, true),
            (0, UpgradeType::UnsafeDowngrade, true),
        ] {
            let before = level(&cluster);
            let response = ask(&mut cluster, &[(TRANSACTION_VERSION, to, upgrade_type)], false);
            let expected = (!accepted).then_some(ErrorCode::InvalidUpdateVersion);
            assert_eq!(response.error, expected, "from {before} to {to} with {upgrade_type:?}");
            assert_eq!(response.reason.is_empty(), accepted);
            assert_eq!(i16::from(level(&cluster)), if accepted { to } else { i16::from(before) });
        }
    }

    #[test]
    fn one_refused_feature_refuses_all() {
        let mut cluster = Cluster::of(1);
        let down = (TRANSACTION_VERSION, 1, UpgradeType::SafeDowngrade);
        for (other, level_of_other, why) in [
            ("transaction.versions", 1, "no such feature"),
            ("group.version", 2, "levels 0 to 1"),
            ("group.version", -1, "levels 0 to 1"),
            ("metadata.version", 29, "has a newer format"),
        ] {
            let other = (other, level_of_other, UpgradeType::SafeDowngrade);
            let response = ask(&mut cluster, &[down, other], false);
            assert_eq!(response.error, Some(ErrorCode::InvalidUpdateVersion), "{other:?}");
            assert!(response.reason.contains(why), "{}", response.reason);
            assert!(cluster.records.is_empty());
        }
        let same = ("metadata.version", 30, UpgradeType::SafeDowngrade);
        assert_eq!(ask(&mut cluster, &[down, same], false), UpdateFeaturesResponse::default());
        assert_eq!(level(&cluster), 1);
    }

    #[test]
    fn a_dry_run_checks_and_changes_nothing() {
        let mut cluster = Cluster::of(1);
        let down = (TRANSACTION_VERSION, 1, UpgradeType::SafeDowngrade);
        assert_eq!(ask(&mut cluster, &[down], true), UpdateFeaturesResponse::default());
        let unknown = (TRANSACTION_VERSION, 3, UpgradeType::Upgrade);
        assert_eq!(ask(&mut cluster, &[unknown], true).error, Some(ErrorCode::InvalidUpdateVersion));
        assert!(cluster.records.is_empty());
        assert_eq!(level(&cluster), 2);
    }
}
