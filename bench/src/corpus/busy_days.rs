//! Days on which innocent people cross the thresholds of rules. Staff should get findings, and people should work on.

use security::detect::signal::AsnKind;
use security::detect::{Flag, Flags, Kind, Signal, SignalFacts};

use super::label::LabelledSignal;
use super::world::{BEGIN_MS, CorpusNet, DAY_MS, HOUR_MS, at};

const PREFIX: &str = "busy-";
const COLLEAGUES: u64 = 25;

/// True for the signals of these days.
pub(super) fn is_of_busy_day(facts: &SignalFacts) -> bool {
    facts.subject.as_deref().is_some_and(|subject| subject.starts_with(PREFIX))
}

/// Nothing but its logins shows that the address is that of an office.
fn office(number: u64) -> CorpusNet {
    CorpusNet::new(AsnKind::Residential, 4, 9, 9_800 + number)
}

fn person(name: &str, net: CorpusNet, flags: &[Flag]) -> SignalFacts {
    SignalFacts {
        app: Some("main".into()),
        subject: Some(format!("{PREFIX}{name}").into()),
        device: Some(format!("device-of-{name}").into()),
        flags: flags.iter().fold(Flags::default(), |all, flag| all.with(*flag)),
        ..at(net)
    }
}

fn wrong_password(facts: SignalFacts, tag: String) -> SignalFacts {
    SignalFacts { reason: Some("wrong_password".into()), tag: Some(tag.into()), ..facts }
}

/// In the order of time.
pub(super) fn signals() -> Vec<LabelledSignal> {
    let mut all = Vec::new();
    let mut push = |day: u64, after_ms: u64, kind, facts| {
        let at_ms = BEGIN_MS + day * DAY_MS + 9 * HOUR_MS + after_ms;
        all.push(LabelledSignal { signal: Signal::new(at_ms, kind, facts), attack: None });
    };
    let colleague = |number: u64| person(&format!("colleague{number}"), office(0), &[Flag::KnownDevice]);
    for number in 0..COLLEAGUES {
        push(0, number * 60_000, Kind::SessionOpened, colleague(number));
        // Two introductions, at which all type their usual password first: in this office, and in a wholly new one.
        for (name, net) in [("newcomer", office(0)), ("founder", office(1))] {
            let facts = person(&format!("{name}{number}"), net, &[Flag::NewDevice]);
            push(1, number * 2_000, Kind::LoginFailure, wrong_password(facts.clone(), format!("usual-{name}{number}")));
            push(1, 120_000 + number * 2_000, Kind::LoginSuccess, facts);
        }
    }
    for number in 0..150 {
        // A forgotten tablet repeats an old password, and a stranger guesses at a colleague's account.
        push(2, number * 5_000, Kind::LoginFailure, wrong_password(colleague(1), "old".to_owned()));
        let stranger =
            SignalFacts { device: Some("unknown".into()), ..person("colleague2", office(2), &[Flag::NewDevice]) };
        push(2, number * 5_000, Kind::LoginFailure, wrong_password(stranger, format!("guess-{number}")));
    }
    let laptop = SignalFacts { device: Some("laptop".into()), ..person("colleague3", office(0), &[Flag::NewDevice]) };
    push(2, HOUR_MS / 4, Kind::LoginSuccess, laptop);
    push(2, HOUR_MS / 4, Kind::LoginSuccess, colleague(2));
    // A member reads her group back to its beginning.
    for page in 0..40 {
        push(3, page * 2_000, Kind::HistoryRead, SignalFacts { amount: 200, ..person("colleague4", office(0), &[]) });
    }
    // A new lead greets the team.
    let lead = SignalFacts { object: Some("g:team".into()), ..person("colleague5", office(0), &[]) };
    push(3, HOUR_MS, Kind::GroupJoined, lead.clone());
    push(3, HOUR_MS + 60_000, Kind::MessageSent, SignalFacts { amount: 12, ..lead });
    for number in 0..60 {
        let object = Some(format!("p:{number}").into());
        let tag = Some("happy-new-year".into());
        push(
            4,
            number * 3_000,
            Kind::MessageSent,
            SignalFacts { object, tag, ..person("colleague6", office(0), &[Flag::Related]) },
        );
    }
    all.sort_by_key(|item| item.signal.at_ms);
    all
}
