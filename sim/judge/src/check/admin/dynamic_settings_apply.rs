//! Does a broker have the settings that operators gave it? (`WB-Settings`)

use trial_model::{config::BrokerConfig, event::EventKind, node::Node, protocol::configs::ConfigOwner};

use super::{Coordination, Finding, Found, Inside, Inspect, Label, Name, Violation, declare};

declare! {
    safety(dynamic_settings_apply, "WB-Settings").only_under(Coordination::KRaft);
    about "A broker uses its own dynamic setting, or else that for all brokers, or else the one with which it was started (KIP-226).";
    judged_by Inspect: DynamicSettingsApply;
    leads_to [];
    relies_on Nothing;
    finds SettingIgnored "{node} ignores a setting" as IgnoredSetting but "the metadata has another value";
    finds RemovedSettingStays "{node} keeps a setting that was removed" as KeptRemovedSetting
        but "the setting was removed";
}

struct DynamicSettingsApply;

impl Inspect for DynamicSettingsApply {
    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::SettingsApplied]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let (node, Node::Broker(broker)) = (inside.node, inside.state) else { return };
        let mut wanted = broker.first_config().clone();
        for key in BrokerConfig::KEYS.iter().map(|key| key.name) {
            let owners = [ConfigOwner::Broker(node), ConfigOwner::AllBrokers];
            let set = owners.iter().find_map(|owner| broker.image().setting(owner, key));
            let finding = match set {
                Some(value) if wanted.set(key, value).is_ok() => Finding::SettingIgnored,
                _ => Finding::RemovedSettingStays,
            };
            let (has, wants) =
                (broker.config().get(key).unwrap_or_default(), wanted.get(key).unwrap_or_default());
            if has != wants {
                found.report(INFO.name, |n| {
                    let what = format!("{} has another {key} than operators have given it", Name(n, node));
                    Violation::new(finding, what)
                        .by(node)
                        .line(Label::Broker, has)
                        .line(Label::AskedFor, wants)
                });
            }
        }
    }
}
