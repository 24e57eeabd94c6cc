//! Simulated attacks. Rates and shapes vary widely, and nothing here knows the rules' thresholds. Attacks that rules of
//! this kind cannot detect in principle are labelled evasive and counted separately.

use std::net::IpAddr;

use security::detect::signal::AsnKind;
use security::detect::{Flag, Flags, Kind, Signal, SignalFacts};

use super::label::{Attack, AttackKind, CorpusLogin, LabelledSignal};
use super::rng::Rng;
use super::world::{BEGIN_MS, CITIES, CorpusNet, CorpusUser, DAY_MS, DAYS, HOUR_MS, World, at, distance_km};

/// Number of attacks of each kind.
const COUNTS: [(AttackKind, usize); 10] = [
    (AttackKind::BruteForce, 40),
    (AttackKind::Stuffing, 14),
    (AttackKind::Spraying, 10),
    (AttackKind::Replay, 50),
    (AttackKind::Travel, 50),
    (AttackKind::Flood, 40),
    (AttackKind::BulkExport, 24),
    (AttackKind::Insider, 24),
    (AttackKind::NodePort, 24),
    (AttackKind::Evasive, 10),
];

pub(super) struct Attacker<'w> {
    world: &'w World,
    /// Logins of the users in time order, to choose victims from.
    logins: &'w [CorpusLogin],
    /// Login times of each user, in order.
    times: Vec<Vec<u64>>,
    rng: Rng,
    pub(super) attacks: Vec<Attack>,
    pub(super) items: Vec<LabelledSignal>,
}

impl<'w> Attacker<'w> {
    pub(super) fn new(world: &'w World, logins: &'w [CorpusLogin]) -> Self {
        let (attacks, items) = Default::default();
        let mut times = vec![Vec::new(); world.users.len()];
        for login in logins {
            times[login.user].push(login.at_ms);
        }
        Self { world, logins, times, rng: world.seed.fork(3), attacks, items }
    }

    pub(super) fn attack(&mut self) {
        for (kind, count) in COUNTS {
            for _ in 0..count {
                self.attacks.push(Attack { kind, number: self.attacks.len() });
                match kind {
                    AttackKind::BruteForce => self.brute_force(),
                    AttackKind::Stuffing => self.stuffing(false),
                    AttackKind::Spraying => self.spraying(),
                    AttackKind::Replay => self.replay(),
                    AttackKind::Travel => self.travel(),
                    AttackKind::Flood => self.flood(),
                    AttackKind::BulkExport => self.bulk_export(),
                    AttackKind::Insider => self.insider(),
                    AttackKind::NodePort => self.node_port(),
                    AttackKind::Evasive => self.stuffing(true),
                }
            }
        }
    }

    fn push(&mut self, at_ms: u64, kind: Kind, facts: SignalFacts) {
        let attack = self.attacks.last().map(|attack| attack.number);
        self.items.push(LabelledSignal { signal: Signal::new(at_ms, kind, facts), attack });
    }

    fn begin(&mut self) -> u64 {
        BEGIN_MS + self.rng.below((DAYS - 1) * DAY_MS)
    }

    fn victim(&mut self) -> &'w CorpusUser {
        self.rng.pick(&self.world.users)
    }

    /// A machine that an attacker rents or has taken over.
    fn machine(&mut self) -> CorpusNet {
        let kind = [AsnKind::Hosting, AsnKind::Hosting, AsnKind::Residential, AsnKind::Vpn][self.rng.below(4) as usize];
        let city = self.rng.below(CITIES.len() as u64) as usize;
        CorpusNet::new(kind, city, 6, 8_000 + self.rng.below(4_000))
    }

    fn try_login(&mut self, at_ms: u64, net: CorpusNet, subject: &str, tag: Option<String>, reason: &'static str) {
        let app = Some("main".into());
        let device = Some(format!("d{:x}", self.rng.next()).into());
        let subject = Some(subject.into());
        let tag = tag.map(Into::into);
        let facts = SignalFacts { app, subject, device, tag, ..at(net) };
        match reason {
            "" => {
                let flags = Flags::default().with(Flag::NewDevice);
                self.push(at_ms, Kind::LoginSuccess, SignalFacts { flags, ..facts });
            }
            _ => self.push(at_ms, Kind::LoginFailure, SignalFacts { reason: Some(reason.into()), ..facts }),
        }
    }

    /// One account, many passwords: fast from one machine, or slowly from several.
    fn brute_force(&mut self) {
        let victim = self.victim().name.clone();
        let machines: Vec<CorpusNet> = (0..self.rng.between(1, 12)).map(|_| self.machine()).collect();
        let patient = self.rng.chance(0.2);
        let gap_s = if patient { self.rng.spread(90.0, 300.0) } else { self.rng.spread(0.2, 45.0) };
        let tries = if patient { self.rng.between(200, 500) } else { self.rng.spread(40.0, 2_000.0) as u64 };
        let mut at_ms = self.begin();
        for number in 0..tries {
            let net = *self.rng.pick(&machines);
            self.try_login(at_ms, net, &victim, Some(format!("guess-{number}")), "wrong_password");
            at_ms += (gap_s * 1_000.0 * (0.5 + self.rng.unit())) as u64;
        }
    }

    /// Leaked pairs of name and password, tried once each. Some are valid.
    fn stuffing(&mut self, evasive: bool) {
        let proxies = if evasive { 4_000 } else { [1, 1, 5, 40, 300][self.rng.below(5) as usize] };
        let machines: Vec<CorpusNet> = (0..proxies).map(|_| self.machine()).collect();
        let mut at_ms = self.begin();
        let gap_s = self.rng.spread(0.1, 8.0);
        let hits = self.rng.spread(0.001, 0.02);
        for number in 0..(self.rng.spread(300.0, 4_000.0) as u64) {
            let net = *self.rng.pick(&machines);
            let known = self.rng.chance(0.6);
            let subject = if known { self.victim().name.clone() } else { format!("stranger{number}") };
            let reason = match known {
                true if self.rng.chance(hits) => "",
                true => "wrong_password",
                false => "unknown_user",
            };
            self.try_login(at_ms, net, &subject, Some(format!("leaked-{number}")), reason);
            at_ms += (gap_s * 1_000.0 * (0.5 + self.rng.unit())) as u64;
        }
    }

    /// One password after the other, each tried on very many accounts, slowly and from many machines.
    fn spraying(&mut self) {
        let machines: Vec<CorpusNet> = (0..self.rng.between(10, 200)).map(|_| self.machine()).collect();
        let gap_s = self.rng.spread(2.0, 100.0);
        let mut at_ms = self.begin();
        for round in 0..self.rng.between(1, 3) {
            let tag = format!("season-{round}-{}", self.attacks.len());
            for _ in 0..self.rng.between(60, 600) {
                let net = *self.rng.pick(&machines);
                let subject = self.victim().name.clone();
                let reason = if self.rng.chance(0.003) { "" } else { "wrong_password" };
                self.try_login(at_ms, net, &subject, Some(tag.clone()), reason);
                at_ms += (gap_s * 1_000.0 * (0.5 + self.rng.unit())) as u64;
            }
        }
    }

    /// An attacker logs in with a stolen token that its owner has used.
    fn replay(&mut self) {
        let login = self.rng.pick(self.logins).clone();
        let user = &self.world.users[login.user];
        let session: Box<str> = format!("s-{}-{}", user.name, login.at_ms).into();
        let owner =
            SignalFacts { session: Some(session), flags: Flags::default(), ..user.facts(&login.device, login.net) };
        // The thief uses a script, or a copy of the app with all its data. Nodes see a token only at a login.
        let is_copy = self.rng.chance(0.15);
        let device = if is_copy { owner.device.clone() } else { Some(format!("d{:x}", self.rng.next()).into()) };
        let thief = SignalFacts { device, ..owner }.moved(self.machine());
        let at_ms = login.at_ms + self.rng.between(30_000, 600_000);
        self.push(at_ms, Kind::SessionUse, thief);
    }

    /// A login with the right password, soon after the owner's and too far away for any airliner.
    fn travel(&mut self) {
        loop {
            let login = self.rng.pick(self.logins).clone();
            let times = &self.times[login.user];
            let before = times.partition_point(|at_ms| *at_ms < login.at_ms);
            // New users have too little history for the rule.
            if before < 12 || !matches!(login.net.kind, AsnKind::Residential | AsnKind::Office) {
                continue;
            }
            let user = &self.world.users[login.user];
            let far: Vec<usize> =
                (0..CITIES.len()).filter(|city| distance_km(login.net.city, *city) > 3_500.0).collect();
            let kind = [AsnKind::Residential, AsnKind::Residential, AsnKind::Office][self.rng.below(3) as usize];
            let net = CorpusNet::new(kind, *self.rng.pick(&far), 5, 9_000 + self.rng.below(1_000));
            let km = distance_km(login.net.city, net.city);
            let after_ms = (km / self.rng.spread(1_300.0, 60_000.0) * HOUR_MS as f64) as u64;
            let end_ms = login.at_ms + after_ms;
            // The owner does not log in meanwhile: otherwise it would look as if the owner had travelled.
            let next = times.get(times.partition_point(|at_ms| *at_ms <= login.at_ms));
            if next.is_none_or(|at_ms| *at_ms >= end_ms) {
                let tag = Some(user.tag.clone());
                return self.try_login(end_ms, net, &user.name.clone(), tag, "");
            }
        }
    }

    /// A program that sends as fast as it can, or slightly faster than humans for a long time.
    fn flood(&mut self) {
        let user = self.victim();
        let facts = user.facts(&user.devices[0].clone(), self.machine());
        let fast = self.rng.chance(0.6);
        let a_second = if fast { self.rng.spread(30.0, 300.0) } else { self.rng.spread(3.0, 12.0) };
        let seconds = if fast { self.rng.spread(10.0, 90.0) } else { self.rng.spread(240.0, 900.0) };
        let begin_ms = self.begin();
        let spread = self.rng.between(1, 400);
        for number in 0..(a_second * seconds).min(6_000.0) as u64 {
            let object = Some(format!("c{}", number % spread).into());
            let at_ms = begin_ms + (number as f64 * 1_000.0 / a_second) as u64;
            self.push(at_ms, Kind::MessageSent, SignalFacts { object, tag: None, ..facts.clone() });
        }
    }

    fn bulk_export(&mut self) {
        let mut at_ms = self.begin();
        match self.rng.below(3) {
            // With an administrator's rights or a leaked API key: in one piece, or in many small ones.
            0 | 1 => {
                let pieces = self.rng.between(1, 60);
                let rows = self.rng.spread(25_000.0, 800_000.0) as u64;
                let actor = Some(Box::from(format!("key{}", self.attacks.len())));
                let app = Some("main".into());
                let facts = SignalFacts { app, amount: rows / pieces + 1, ..at(self.machine()) };
                let facts = if self.rng.chance(0.5) {
                    SignalFacts { staff: actor, ..facts }
                } else {
                    SignalFacts { tag: actor, ..facts }
                };
                for _ in 0..pieces {
                    self.push(at_ms, Kind::ExportRows, facts.clone());
                    at_ms += self.rng.between(5_000, 30_000);
                }
            }
            // A user, or a thief with the user's session, reads the whole history.
            _ => {
                let user = self.victim();
                let facts = user.facts(&user.devices[0].clone(), self.machine());
                for _ in 0..self.rng.between(40, 400) {
                    let amount = self.rng.between(150, 200);
                    self.push(
                        at_ms,
                        Kind::HistoryRead,
                        SignalFacts { amount, flags: Flags::default(), ..facts.clone() },
                    );
                    at_ms += self.rng.between(300, 9_000);
                }
            }
        }
    }

    /// Staff who read data that their work does not need.
    fn insider(&mut self) {
        let staff: Box<str> = format!("insider{}", self.attacks.len()).into();
        let mut at_ms = self.begin();
        let (count, flags) = match self.rng.below(4) {
            0 | 2 => (self.rng.between(1, 20), Flags::default()),
            1 => (self.rng.between(70, 400), Flags::default()),
            _ => (1, Flags::default().with(Flag::Watched)),
        };
        for _ in 0..count {
            let subject = Some(self.victim().name.as_str().into());
            let app = Some("main".into());
            self.push(
                at_ms,
                Kind::StaffRead,
                SignalFacts { app, staff: Some(staff.clone()), subject, flags, ..SignalFacts::default() },
            );
            at_ms += self.rng.between(10_000, 150_000);
        }
    }

    /// Probes of the port between nodes.
    fn node_port(&mut self) {
        let net = self.machine();
        let mut at_ms = self.begin();
        let wrong_node = self.rng.chance(0.2);
        for _ in 0..(if wrong_node { 1 } else { self.rng.between(5, 80) }) {
            let reasons = ["tls", "unknown_certificate", "not_a_member"];
            let reason = if wrong_node { "wrong_node" } else { *self.rng.pick(&reasons) };
            let node = Some(self.rng.between(1, 3));
            self.push(at_ms, Kind::NodePortRefused, SignalFacts { node, reason: Some(reason.into()), ..at(net) });
            at_ms += self.rng.between(50, 8_000);
        }
    }
}

trait Moved {
    fn moved(self, net: CorpusNet) -> Self;
}

impl Moved for SignalFacts {
    /// The same facts from another network.
    fn moved(self, net: CorpusNet) -> Self {
        let there = at(net);
        let ip: Option<IpAddr> = there.ip;
        Self { ip, asn: there.asn, asn_kind: there.asn_kind, country: there.country, place: there.place, ..self }
    }
}
