//! Benign behaviour: logins, typos, changes of network, messages, reads, sign-ups, staff at work.

use security::detect::signal::AsnKind;
use security::detect::{Flag, Flags, Kind, Signal, SignalFacts};

use super::label::{CorpusLogin, LabelledSignal};
use super::rng::Rng;
use super::world::{BEGIN_MS, CorpusDevice, CorpusNet, CorpusUser, DAY_MS, DAYS, HOUR_MS, World, at, device, local};

/// Relative activity in each hour of the day.
const HOURS: [f64; 24] = [
    1.2, 0.6, 0.3, 0.2, 0.2, 0.4, 1.2, 2.6, 4.2, 5.4, 5.6, 5.4, 5.8, 5.2, 4.8, 5.0, 5.2, 5.4, 5.6, 6.0, 6.4, 6.2, 4.6,
    2.6,
];

/// Prefix of the users' names in [`Benign::crowds`], and the number of users in its office.
pub(super) const CROWD: &str = "crowd";
const OFFICE: u64 = 500;

/// The only public address of that office.
pub(super) fn office() -> CorpusNet {
    CorpusNet::new(AsnKind::Office, 3, 9, 9_900)
}

/// Signal facts of a user in the office.
fn working(name: &str, device: &CorpusDevice, flags: Flags, net: CorpusNet) -> SignalFacts {
    SignalFacts {
        app: Some("main".into()),
        subject: Some(name.into()),
        device: Some(device.id.as_str().into()),
        flags,
        ..at(net)
    }
}

pub(super) struct Benign<'w> {
    world: &'w World,
    rng: Rng,
    pub(super) items: Vec<LabelledSignal>,
    /// Successful logins, from which attackers choose their victims.
    pub(super) logins: Vec<CorpusLogin>,
}

impl<'w> Benign<'w> {
    pub(super) fn new(world: &'w World) -> Self {
        Self { world, rng: world.seed.fork(2), items: Vec::new(), logins: Vec::new() }
    }

    fn push(&mut self, at_ms: u64, kind: Kind, facts: SignalFacts) {
        self.items.push(LabelledSignal { signal: Signal::new(at_ms, kind, facts), attack: None });
    }

    /// Generates about `wanted` login attempts, and the activity after each login.
    pub(super) fn people(&mut self, wanted: usize) {
        let total: f64 = self.world.users.iter().map(|user| user.logins_a_day).sum::<f64>() * DAYS as f64;
        let scale = wanted as f64 / total;
        for number in 0..self.world.users.len() {
            let user = &self.world.users[number];
            let mean = user.logins_a_day * DAYS as f64 * scale;
            let count = (mean + (self.rng.unit() - 0.5) * mean.min(8.0)).round().max(0.0) as u64;
            let mut devices = user.devices.clone();
            let mut times: Vec<u64> = (0..count).map(|_| self.moment()).collect();
            times.sort_unstable();
            for at_ms in times {
                self.visit(number, user, &mut devices, at_ms);
            }
        }
    }

    fn moment(&mut self) -> u64 {
        let day = self.rng.below(DAYS);
        BEGIN_MS + day * DAY_MS + self.rng.weighted(&HOURS) as u64 * HOUR_MS + self.rng.below(HOUR_MS)
    }

    fn visit(&mut self, number: usize, user: &CorpusUser, devices: &mut Vec<CorpusDevice>, mut at_ms: u64) {
        let bought = self.rng.chance(0.003);
        if bought {
            devices.push(device(&mut self.rng, &user.name, 10 + at_ms % 1_000, None));
        }
        let chosen = if bought { devices.len() - 1 } else { self.rng.below(devices.len() as u64) as usize };
        let device = devices[chosen].clone();
        let Some(net) = user.net(&mut self.rng, at_ms, device.mobile) else { return };
        let mut facts = user.facts(&device, net);
        if bought {
            facts.flags = Flags::default().with(Flag::NewDevice);
        }
        if self.rng.chance(0.06) {
            at_ms = self.mistype(at_ms, user, &facts);
        }
        if self.rng.chance(0.003) {
            // A forgotten password, then a reset.
            for _ in 0..self.rng.between(3, 7) {
                let tag = self.wrong_password(user);
                self.push(
                    at_ms,
                    Kind::LoginFailure,
                    SignalFacts { reason: Some("wrong_password".into()), tag, ..facts.clone() },
                );
                at_ms += self.rng.between(4_000, 40_000);
            }
            at_ms += self.rng.between(60_000, 600_000);
            self.push(
                at_ms,
                Kind::SensitiveAct,
                SignalFacts { reason: Some("password_change".into()), ..facts.clone() },
            );
        }
        let tag = Some(user.tag.as_str().into());
        self.push(at_ms, Kind::LoginSuccess, SignalFacts { tag, ..facts.clone() });
        self.logins.push(CorpusLogin { at_ms, user: number, net, device: device.clone() });
        if bought && self.rng.chance(0.01) {
            let reason = Some("email_change".into());
            self.push(at_ms + 300_000, Kind::SensitiveAct, SignalFacts { reason, ..facts.clone() });
        }
        facts.flags = Flags::default();
        self.use_session(user, &device, net, &facts, at_ms, bought);
    }

    /// Wrong passwords, some seconds apart, until the right one. Returns the time of the successful login.
    fn mistype(&mut self, mut at_ms: u64, user: &CorpusUser, facts: &SignalFacts) -> u64 {
        loop {
            let tag = self.wrong_password(user);
            let reason = if self.rng.chance(0.1) { "unknown_user" } else { "wrong_password" };
            self.push(at_ms, Kind::LoginFailure, SignalFacts { reason: Some(reason.into()), tag, ..facts.clone() });
            at_ms += self.rng.between(2_000, 20_000);
            if self.rng.chance(0.6) {
                return at_ms;
            }
        }
    }

    fn wrong_password(&mut self, user: &CorpusUser) -> Option<Box<str>> {
        // Some try a popular password.
        let common = self.rng.chance(0.03);
        let other = self.rng.below(20);
        let tag = if common { format!("popular-{other}") } else { format!("{}-typo-{}", user.tag, self.rng.below(40)) };
        Some(tag.into())
    }

    /// Activity of a session: changes of network, messages, reads of history and profiles.
    fn use_session(
        &mut self,
        user: &CorpusUser,
        device: &CorpusDevice,
        net: CorpusNet,
        facts: &SignalFacts,
        at_ms: u64,
        first: bool,
    ) {
        let session: Box<str> = format!("s-{}-{at_ms}", user.name).into();
        let facts = SignalFacts { session: Some(session), tag: None, ..facts.clone() };
        let minutes = self.rng.spread(0.5, 60.0);
        self.push(at_ms, Kind::SessionUse, facts.clone());
        if device.mobile && self.rng.chance(0.3) {
            // Leaving the house and coming back: both networks within seconds.
            let mut now_ms = at_ms + self.rng.between(5_000, 120_000);
            let other = user.other_net(&mut self.rng, net);
            for _ in 0..self.rng.between(1, 4) {
                let elsewhere =
                    SignalFacts { session: facts.session.clone(), flags: facts.flags, ..user.facts(device, other) };
                self.push(now_ms, Kind::SessionUse, elsewhere);
                now_ms += self.rng.between(3_000, 300_000);
                self.push(now_ms, Kind::SessionUse, facts.clone());
                now_ms += self.rng.between(3_000, 300_000);
            }
        }
        // Messages are generated for every fourth session only: they are by far the most signals, and all alike.
        let writes = if self.rng.chance(0.25) { self.rng.between(1, 4) } else { 0 };
        for _ in 0..writes {
            let now_ms = at_ms + self.rng.below((minutes * 60_000.0) as u64 + 1);
            let object: Box<str> = format!("c{}", self.rng.below(40_000)).into();
            // A busy minute: a message every second or two.
            for line in 0..(self.rng.spread(1.0, 60.0) as u64) {
                let tag = self.rng.chance(0.2).then(|| Box::from(format!("text-{}", self.rng.below(3_000_000))));
                let facts = SignalFacts { object: Some(object.clone()), tag, ..facts.clone() };
                let gap_ms = self.rng.between(400, 3_000);
                self.push(now_ms + line * gap_ms, Kind::MessageSent, facts);
            }
        }
        self.read(&facts, at_ms, first);
    }

    fn read(&mut self, facts: &SignalFacts, at_ms: u64, first: bool) {
        let flags = if first { Flags::default().with(Flag::FirstSync).with(Flag::NewDevice) } else { Flags::default() };
        let pages = if first { self.rng.between(5, 60) } else { self.rng.spread(0.3, 9.0) as u64 };
        for page in 0..pages {
            let now_ms = at_ms + 1_000 + page * self.rng.between(300, 4_000);
            let amount = self.rng.between(20, 200);
            self.push(now_ms, Kind::HistoryRead, SignalFacts { amount, flags, ..facts.clone() });
        }
        let profiles = if first { self.rng.between(20, 400) } else { self.rng.spread(0.3, 30.0) as u64 };
        for profile in 0..profiles {
            let related = self.rng.chance(0.8);
            let flags = if related { flags.with(Flag::Related) } else { flags };
            let object = Some(format!("u{}", self.rng.below(5_000)).into());
            self.push(at_ms + 2_000 + profile * 150, Kind::ProfileRead, SignalFacts { object, flags, ..facts.clone() });
        }
    }

    /// Other benign activity: classes that sign up together, single probes of the node port, staff at work, planned
    /// exports, a client that retries with an old password, identical greetings.
    pub(super) fn others(&mut self) {
        for school in 0..6 {
            let net = CorpusNet::new(AsnKind::Office, school, 8, 40);
            let begin_ms = BEGIN_MS + self.rng.between(1, DAYS - 1) * DAY_MS + 10 * HOUR_MS;
            for _ in 0..self.rng.between(15, 45) {
                let at_ms = begin_ms + self.rng.below(HOUR_MS);
                self.push(at_ms, Kind::SignUp, at(net));
            }
        }
        for knock in 0..60 {
            let net = CorpusNet::new(AsnKind::Hosting, 22, 7, knock * 3);
            let at_ms = BEGIN_MS + self.rng.below(DAYS * DAY_MS);
            self.push(
                at_ms,
                Kind::NodePortRefused,
                SignalFacts { node: Some(1), reason: Some("tls".into()), ..at(net) },
            );
        }
        self.staff();
        self.crowds();
        let user = &self.world.users[7];
        let begin_ms = BEGIN_MS + 2 * DAY_MS;
        let facts = user.facts(&user.devices[0], CorpusNet::new(AsnKind::Residential, 0, 0, 12));
        let mut wait_ms = 1_000;
        let mut at_ms = begin_ms;
        while at_ms < begin_ms + DAY_MS {
            let reason = Some("wrong_password".into());
            let tag = Some("old".into());
            self.push(at_ms, Kind::LoginFailure, SignalFacts { reason, tag, ..facts.clone() });
            at_ms += wait_ms;
            wait_ms = (wait_ms * 2).min(1_800_000);
        }
    }

    /// Activity that resembles attacks: an office that starts work behind one address, a support desk that greets its
    /// customers with the same text, a bot that answers at once.
    fn crowds(&mut self) {
        let net = office();
        let devices: Vec<CorpusDevice> =
            (0..OFFICE).map(|n| device(&mut self.rng, &format!("{CROWD}{n}"), 0, None)).collect();
        for day in 0..5 {
            for (number, device) in devices.iter().enumerate() {
                let at_ms = BEGIN_MS + day * DAY_MS + 8 * HOUR_MS + self.rng.below(HOUR_MS);
                let seen = if day == 0 { Flag::NewDevice } else { Flag::KnownDevice };
                let flags = Flags::default().with(seen);
                let amount = self.rng.between(1, 20);
                self.push(at_ms, Kind::ConnectionOpened, SignalFacts { amount, ..at(net) });
                let facts = working(&format!("{CROWD}{number}"), device, flags, net);
                if day == 0 {
                    self.push(at_ms, Kind::SignUp, facts.clone());
                }
                if self.rng.chance(0.1) {
                    let reason = Some("wrong_password".into());
                    let tag = Some(format!("typo-{number}").into());
                    self.push(at_ms, Kind::LoginFailure, SignalFacts { reason, tag, ..facts.clone() });
                }
                self.push(at_ms + 5_000, Kind::LoginSuccess, facts.clone());
                for line in 0..self.rng.between(1, 12) {
                    let object = Some(format!("c{}", self.rng.below(OFFICE)).into());
                    let facts = SignalFacts { object, flags: Flags::default(), ..facts.clone() };
                    self.push(at_ms + 10_000 + line * 4_000, Kind::MessageSent, facts);
                }
            }
            // The app's backend has exempted both.
            let exempt = Flags::default().with(Flag::Exempt);
            let desk = format!("{CROWD}-desk");
            let bot = format!("{CROWD}-bot");
            let desk = working(&desk, &devices[0], exempt, net);
            let bot = working(&bot, &devices[1], exempt, net);
            for customer in 0..400 {
                let object = Some(format!("p{day}-{customer}").into());
                let tag = Some("how-can-we-help".into());
                let at_ms = BEGIN_MS + day * DAY_MS + 9 * HOUR_MS + customer * 20_000;
                self.push(at_ms, Kind::MessageSent, SignalFacts { object, tag, ..desk.clone() });
            }
            for answer in 0..2_400 {
                let object = Some(format!("b{answer}").into());
                let at_ms = BEGIN_MS + day * DAY_MS + 12 * HOUR_MS + answer * 50;
                self.push(at_ms, Kind::MessageSent, SignalFacts { object, ..bot.clone() });
            }
        }
    }

    fn staff(&mut self) {
        for day in 0..5 {
            for person in 0..5 {
                for _ in 0..self.rng.between(3, 25) {
                    let at_ms = BEGIN_MS + day * DAY_MS + self.rng.between(9 * HOUR_MS, 18 * HOUR_MS);
                    let staff = format!("staff{person}");
                    let subject = format!("u{}", self.rng.below(5_000));
                    let app = Some("main".into());
                    let facts = SignalFacts {
                        app,
                        staff: Some(staff.into()),
                        subject: Some(subject.into()),
                        ..SignalFacts::default()
                    };
                    self.push(at_ms, Kind::StaffRead, facts);
                }
            }
            // A backend exports a part of its users.
            let app = Some("main".into());
            let tag = Some("key0".into());
            let report = SignalFacts { app, tag, amount: self.rng.between(50, 4_000), ..SignalFacts::default() };
            self.push(BEGIN_MS + day * DAY_MS + 11 * HOUR_MS, Kind::ExportRows, report);
            assert!(local(BEGIN_MS + day * DAY_MS).1 == day);
        }
    }
}
