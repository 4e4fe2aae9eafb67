//! Gives the cluster TLS, SASL and ACLs, rotates its credentials, and lets some of them end.

use trial_model::{
    config::SecurityConfig,
    security::{Mechanism, Operation, ScramMechanism, SecurityProtocol},
};
use trial_sim::scenario::{
    faults::{
        change_truststore::ChangeTruststore, expire_authority::ExpireAuthority, fields::OnNode,
        rotate_certificate::RotateCertificate, use_password::UsePassword,
    },
    names::{MechanismName, OperationName},
    operations::set_password::SetPassword,
    security::{Acl, Authority, Listener, Security, User},
};

use super::{Applies, Area, Drawing, Stage, zookeeper};
use crate::{
    museum,
    scenario::{
        Scenario,
        file::{Action, Actor, AdminAction, Fault},
        values::{NodeKind, Selector, Span},
    },
    search::fuzz::{
        dice::Dice,
        typed::{ANY_BROKER, Settings, admin, at, crash, fault},
    },
};

pub static AREA: Area = Area {
    name: "security",
    title: "security",
    help: "TLS, SASL and ACLs, with credentials that end or are rotated.",
    one_in: 10,
    excludes: &[(&zookeeper::AREA, "security works only under KRaft")],
    dice: "security",
    stage: Stage::Last,
    applies: |it, drawing| {
        if it.topology.has_zookeeper() || it.second_cluster.is_some() {
            Applies::Never
        } else {
            drawing.usually()
        }
    },
    is_needed: museum::need_security,
    fits: |scenario| scenario.topology.security.is_some(),
    add,
};

const OPERATOR: &str = "security-ops";
const AUTHORITIES: [&str; 2] = ["old", "new"];
const ALL: [Selector; 2] = [Selector::All(NodeKind::Servers), Selector::All(NodeKind::Clients)];

/// The trouble of a run.
struct Trouble<'a> {
    faults: Vec<Fault>,
    steps: Vec<(u64, AdminAction)>,
    drawing: &'a Drawing<'a>,
}

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    let mut security = Security {
        clients: listener(&Mechanism::ALL, dice),
        brokers: listener(&Mechanism::ALL, dice),
        controllers: listener(&[Mechanism::Plain, Mechanism::OAuthBearer], dice),
        token_lifetime: Some(Span::millis(dice.one(&[3_000, 8_000, 3_600_000]))),
        acls: (!dice.one_in(4)).then(|| vec![everything("*")]),
        ..Security::default()
    };
    security.config.draw(SecurityConfig::KEYS, "connections.max.reauth.ms", dice);
    security.config.draw(SecurityConfig::KEYS, "sasl.oauthbearer.clock.skew.seconds", dice);
    scenario.topology.security = Some(security.clone().into());
    let listeners = security.listeners();
    let clients: Vec<&Actor> =
        scenario.workload.iter().filter(|it| matches!(it, Actor::Producer(_) | Actor::Consumer(_))).collect();
    let mut trouble = Trouble { faults: Vec::new(), steps: Vec::new(), drawing };
    if listeners.iter().any(|it| it.tls.is_some()) {
        security.authorities = AUTHORITIES.map(|name| Authority { name: name.into(), expires: None }).into();
        trouble.certificates(dice);
    }
    if listeners.iter().any(|it| it.sasl == Some(Mechanism::OAuthBearer)) && dice.one_in(2) {
        let node = dice.one(&[ALL[1].clone(), Selector::Any(NodeKind::Clients), ANY_BROKER]);
        trouble.lasting(Action::StopIssuer(OnNode { node }), dice);
    }
    if !clients.is_empty() {
        let actor = dice.one(&clients);
        let user = if listeners[0].identifies() { scenario.user_of(actor) } else { "*" };
        if let Some(mechanism @ Mechanism::Scram(_)) = listeners[0].sasl.filter(|_| dice.one_in(2)) {
            let sharing = scenario
                .clients()
                .into_iter()
                .filter(|it| scenario.user_of(&scenario.workload[it.actor]) == user);
            trouble.password(user, sharing.map(|it| it.name).collect(), mechanism, dice);
        }
        if listeners[0].sasl.is_some() && dice.one_in(6) {
            security.users.push(User { name: user.into(), password: 1, reauthenticates: Some(false) });
        }
        if security.acls.is_some() {
            (0..dice.between(0, 2)).for_each(|_| trouble.rights(user, dice));
        }
    }
    scenario.topology.security = Some(security.into());
    scenario.faults.extend(trouble.faults);
    if !trouble.steps.is_empty() {
        scenario.workload.push(admin(OPERATOR, trouble.steps));
    }
}

fn listener(mechanisms: &[Mechanism], dice: &mut Dice) -> Option<Listener> {
    let protocol = dice.one(&SecurityProtocol::ALL);
    let mechanism = protocol.has_sasl().then(|| MechanismName(dice.one(mechanisms)));
    Some(Listener { mechanism, ..Listener::of(protocol) })
}

fn everything(user: &str) -> Acl {
    let all = || Some("*".to_owned());
    Acl {
        user: user.into(),
        allow: vec![OperationName(Operation::All)],
        topic: all(),
        group: all(),
        transactional_id: all(),
        cluster: true,
        ..Acl::default()
    }
}

impl Trouble<'_> {
    fn at_once(&mut self, time: u64, act: Action) {
        let (id, when) = (format!("sec{}", self.faults.len() + 1), at(time.min(self.drawing.times().1)));
        self.faults.push(Fault { id, when, act, lasts: None, times: None });
    }

    fn lasting(&mut self, act: Action, dice: &mut Dice) {
        let (when, lasts) = (at(self.drawing.time(dice)), dice.one(&[500, 2_000, 6_000]));
        self.faults.push(fault(format!("sec{}", self.faults.len() + 1), when, act, lasts));
    }

    /// A rotation to the other authority in the right order, or something that expires.
    fn certificates(&mut self, dice: &mut Dice) {
        match dice.below(4) {
            0 | 1 => {
                let (time, turn) = (self.drawing.time(dice), dice.one(&[100, 1_000]));
                for node in ALL {
                    let trusting = |names: &[&str]| {
                        let trusts = names.iter().map(|it| (*it).into()).collect();
                        Action::ChangeTruststore(ChangeTruststore {
                            node: node.clone(),
                            trusts,
                            on_restart: false,
                        })
                    };
                    let issuer = Some(AUTHORITIES[1].into());
                    self.at_once(time, trusting(&AUTHORITIES));
                    self.at_once(
                        time + turn,
                        Action::RotateCertificate(RotateCertificate {
                            node: node.clone(),
                            issuer,
                            on_restart: false,
                        }),
                    );
                    self.at_once(time + 2 * turn, trusting(&AUTHORITIES[1..]));
                }
            }
            2 => {
                let node = dice.one(&[
                    ANY_BROKER,
                    Selector::Any(NodeKind::Controllers),
                    Selector::Any(NodeKind::Clients),
                ]);
                self.lasting(Action::ExpireCertificate(OnNode { node }), dice);
            }
            _ => self.lasting(Action::ExpireAuthority(ExpireAuthority { authority: None }), dice),
        }
    }

    /// The brokers get a new password of a user, and its clients get it a little earlier or later.
    fn password(&mut self, user: &str, clients: Vec<String>, mechanism: Mechanism, dice: &mut Dice) {
        let time = self.drawing.time(dice);
        let mechanism =
            (mechanism != Mechanism::Scram(ScramMechanism::Sha512)).then_some(MechanismName(mechanism));
        self.steps.push((
            time,
            AdminAction::SetPassword(SetPassword { user: user.into(), password: 2, mechanism }),
        ));
        let time = time - 300 + dice.one(&[0, 300, 2_000]);
        for name in clients {
            self.at_once(
                time,
                Action::UsePassword(UsePassword {
                    node: Selector::Client(name),
                    password: 2,
                    on_restart: false,
                }),
            );
        }
    }

    /// An operation is denied for a while. Sometimes a broker restarts meanwhile.
    fn rights(&mut self, user: &str, dice: &mut Dice) {
        let deny = vec![OperationName(dice.one(&[
            Operation::Write,
            Operation::Read,
            Operation::Describe,
            Operation::All,
        ]))];
        let mut acl = Acl { user: user.into(), deny, ..Acl::default() };
        *match dice.below(4) {
            0 => &mut acl.group,
            1 => &mut acl.transactional_id,
            _ => &mut acl.topic,
        } = Some("*".into());
        let time = self.drawing.time(dice);
        let end = (time + dice.one(&[1, 500, 3_000])).min(self.drawing.times().1 + 1);
        self.steps.extend([(time, AdminAction::AddAcl(acl.clone())), (end, AdminAction::RemoveAcl(acl))]);
        if dice.one_in(3) {
            self.lasting(crash(ANY_BROKER), dice);
        }
    }
}
