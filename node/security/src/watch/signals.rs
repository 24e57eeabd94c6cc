//! Converts events on a node to signals.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::LazyLock;

use chat::errors::ErrorCode;
use chat::ids::{AppId, DeviceId, UserId};
use cluster::process_clock::unix_ms;

use crate::detect::signal::GeoPoint;
use crate::detect::{Alert, Flag, Flags, Kind, Ruleset, Signal, SignalFacts};
use crate::identity::{AuthError, Identity, Refusal, TokenFault};
use crate::network::Centre;
use crate::record::{AlertRecord, EndReason, LoginResult, Method, SecurityEvent, SecurityRecord, Visit};
use crate::texts::NotableMessage;
use crate::usage::RecordedOperation;

/// The recorded reasons for a token that the admin listener refuses: the first time from an address, and after that.
pub const STAFF_TOKEN_WRONG: &str = "wrong staff token";
pub const STAFF_TOKEN_REPEATED: &str = "the same wrong staff token again";

/// A problem with a certificate in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CertificateFault {
    /// The files have no valid certificate with its key. The previous one stays in use until the node stops.
    Unusable,
    /// It expires in so many days; 0: today, or it has expired.
    Ends { days: u64 },
}

impl From<&Alert> for AlertRecord {
    fn from(alert: &Alert) -> Self {
        Self {
            rule: alert.rule.clone(),
            version: alert.version,
            level: alert.level,
            confidence: alert.confidence,
            standing: alert.standing,
            repeats: alert.repeats,
        }
    }
}

/// The signal of a record. None if no rule uses it.
pub(super) fn of_record(record: &SecurityRecord) -> Option<(&Visit, Signal)> {
    let about = |reason: &'static str| SignalFacts { reason: Some(reason.into()), ..SignalFacts::default() };
    let (visit, kind, about) = match &record.event {
        // A guest's token is public. Its login is no break-in, and must not offset an attacker's failed guesses.
        SecurityEvent::Login { visit: Visit { user: None, .. }, result: LoginResult::Accepted, .. } => return None,
        SecurityEvent::Login { visit, method, result: LoginResult::Accepted, tag } => {
            let tag = tag.clone().filter(|_| *method == Method::Password);
            (visit, Kind::LoginSuccess, SignalFacts { tag, ..SignalFacts::default() })
        }
        SecurityEvent::Login { visit, result: LoginResult::Refused { reason, .. }, tag, .. } => {
            let (_, kind, why) = REFUSALS.iter().find(|(text, ..)| text == reason)?;
            let object = match kind {
                // A client that does not name an app pretends nothing.
                Kind::AppNotAuthorised => Some(installed_app(visit)?),
                _ => None,
            };
            (visit, *kind, SignalFacts { tag: tag.clone(), object, ..about(why) })
        }
        SecurityEvent::SessionEnded { visit, reason, .. } => {
            let why = match reason {
                EndReason::FrameTooLarge => "oversize",
                EndReason::BadFrames => "bad_utf8",
                _ => return None,
            };
            (visit, Kind::ProtocolViolation, about(why))
        }
        SecurityEvent::Act { visit, operation: RecordedOperation::JoinGroup, object, amount: invitations } => {
            // Other signals name conversations in the same way.
            let object = Some(format!("g:{object}").into());
            let flags = if *invitations > 0 { Flags::default().with(Flag::Expected) } else { Flags::default() };
            (visit, Kind::GroupJoined, SignalFacts { object, flags, ..SignalFacts::default() })
        }
        SecurityEvent::Act { visit, operation: RecordedOperation::AskMailAddress, .. } => {
            (visit, Kind::SensitiveAct, about("email_change"))
        }
        SecurityEvent::Act { visit, operation: RecordedOperation::RevokeLogins, .. } => {
            (visit, Kind::SensitiveAct, about("device_removed"))
        }
        SecurityEvent::Act { visit, operation: RecordedOperation::ChangePassword, .. } => {
            (visit, Kind::SensitiveAct, about("password_change"))
        }
        SecurityEvent::ClaimFalse { visit, claim } => {
            (visit, Kind::ClaimFalse, SignalFacts { object: Some(claim.as_str().into()), ..SignalFacts::default() })
        }
        _ => return None,
    };
    Some((visit, Signal::new(record.time_ms, kind, with_visit(visit, record.node, about))))
}

/// The signal of a login with a token that the app has made for one device.
pub(super) fn of_token(record: &SecurityRecord) -> Option<(&Visit, Signal)> {
    let SecurityEvent::Login { visit, method: Method::Token, result: LoginResult::Accepted, tag } = &record.event
    else {
        return None;
    };
    let facts = SignalFacts { session: Some(tag.clone()?), ..with_visit(visit, record.node, SignalFacts::default()) };
    Some((visit, Signal::new(record.time_ms, Kind::SessionUse, facts)))
}

/// The signal of a login to an account that is only a bait.
pub(super) fn of_honeytoken<'a>(record: &'a SecurityRecord, rules: &Ruleset) -> Option<(&'a Visit, Signal)> {
    let SecurityEvent::Login { visit, result: LoginResult::Accepted, .. } = &record.event else { return None };
    let (app, user) = visit.app.as_ref().zip(visit.user.as_ref())?;
    rules.is_honeytoken(app.as_str(), user.as_str()).then(|| {
        let about = SignalFacts { object: Some(format!("{app}/{user}").into()), ..SignalFacts::default() };
        (visit, Signal::new(record.time_ms, Kind::HoneyToken, with_visit(visit, record.node, about)))
    })
}

fn token_fault_reason(fault: TokenFault) -> &'static str {
    match fault {
        TokenFault::Signature => "bad_signature",
        TokenFault::UnknownKey => "unknown_kid",
        TokenFault::Algorithm | TokenFault::SharedSecret | TokenFault::Header => "unknown_alg",
        TokenFault::Unsigned => "alg_none",
        TokenFault::Expired | TokenFault::NotYetValid => "expired",
        TokenFault::TooLong
        | TokenFault::Form
        | TokenFault::Audience
        | TokenFault::Issuer
        | TokenFault::Subject
        | TokenFault::UnknownApp
        | TokenFault::TooFarAhead => "malformed",
    }
}

/// The recorded reasons of refused logins, with their signals. Other reasons say nothing about the client, because its
/// credentials were right.
static REFUSALS: LazyLock<Vec<(String, Kind, &'static str)>> = LazyLock::new(|| {
    let password = [
        (Refusal::WrongPassword, "wrong_password"),
        (Refusal::PasswordLength, "wrong_password"),
        (Refusal::UnknownUser, "unknown_user"),
        (Refusal::NoPassword, "not_allowed"),
    ];
    let password = password.map(|(why, reason)| (AuthError::Refused(why), Kind::LoginFailure, reason));
    let token = TokenFault::ALL.map(|fault| {
        let refused = AuthError::Refused(Refusal::Token(fault));
        (refused, Kind::TokenProblem, token_fault_reason(fault))
    });
    let others = [
        (AuthError::TokenExpired, Kind::TokenProblem, "expired"),
        (AuthError::Refused(Refusal::Ticket), Kind::TokenProblem, "bad_signature"),
        (AuthError::Revoked, Kind::TokenProblem, "expired"),
        (AuthError::Deactivated, Kind::LoginFailure, "not_allowed"),
    ];
    let errors = password.into_iter().chain(token).chain(others);
    // The credentials were right, but the login was refused: the record has the code alone.
    let client = (ErrorCode::ClientNotRegistered.name().to_owned(), Kind::AppNotAuthorised, "not_registered");
    let factor = (ErrorCode::WrongFactor.name().to_owned(), Kind::LoginFailure, "wrong_password");
    let staff = [(STAFF_TOKEN_WRONG, "unknown_kid"), (STAFF_TOKEN_REPEATED, "expired")];
    let staff = staff.map(|(text, why)| (text.to_owned(), Kind::TokenProblem, why));
    errors.map(|(error, kind, why)| (error.to_string(), kind, why)).chain([client, factor]).chain(staff).collect()
});

/// The installed app that a device reports, in the form that `campanile security block --client` accepts.
fn installed_app(visit: &Visit) -> Option<Box<str>> {
    let features = &visit.device.as_ref()?.features;
    let feature = |name| features.iter().find(|feature| feature.name == name).map(|feature| feature.value.as_str());
    let package = feature("app_package")?;
    Some(feature("app_signature").map_or_else(|| package.into(), |signature| format!("{package}/{signature}").into()))
}

/// Adds the user, the address and the device of a visit.
fn with_visit(visit: &Visit, node: u64, about: SignalFacts) -> SignalFacts {
    let network = visit.network.as_ref();
    let flags = match visit.new_device {
        Some(true) => about.flags.with(Flag::NewDevice),
        Some(false) => about.flags.with(Flag::KnownDevice),
        None => about.flags,
    };
    SignalFacts {
        app: visit.app.as_ref().map(|app| app.as_str().into()),
        subject: visit.user.as_ref().map(|user| user.as_str().into()),
        ip: Some(visit.ip.to_canonical()),
        asn: network.and_then(|network| network.asn),
        country: network.map(|network| network.country.as_str().into()),
        place: network.and_then(|network| network.centre).map(geo_point),
        device: visit.device.as_ref().map(|device| device.id.as_str().into()),
        session: visit.session.as_deref().map(Into::into),
        node: Some(node),
        flags,
        ..about
    }
}

fn geo_point(Centre { north, east }: Centre) -> GeoPoint {
    GeoPoint { latitude: f64::from(north) / 1_000.0, longitude: f64::from(east) / 1_000.0 }
}

/// The visit for the record of an alert, if its signal has no record.
pub fn visit_of(facts: &SignalFacts) -> Visit {
    Visit {
        app: facts.app.as_deref().and_then(|app| AppId::new(app).ok()),
        user: facts.subject.as_deref().and_then(|user| UserId::new(user).ok()),
        session: facts.session.as_deref().map(str::to_owned),
        // Signals of a node about itself have no address.
        ip: facts.ip.unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED)),
        ..Visit::empty()
    }
}

/// A signal about something that was done by a user, or in the user's name.
pub fn of_user(kind: Kind, identity: &Identity, ip: IpAddr) -> Signal {
    let app = Some(identity.app.as_str().into());
    let subject = Some(identity.user.as_str().into());
    Signal::new(unix_ms(), kind, SignalFacts { app, subject, ip: Some(ip.to_canonical()), ..SignalFacts::default() })
}

/// A user says that somebody else was in the account, perhaps on this device.
pub fn of_denial(identity: &Identity, device: Option<&DeviceId>) -> Signal {
    let signal = of_user(Kind::LoginDenied, identity, IpAddr::V4(Ipv4Addr::UNSPECIFIED));
    let device = device.map(|device| device.as_str().into());
    Signal { facts: SignalFacts { device, ip: None, ..signal.facts }, ..signal }
}

/// The signal of a notable message. `tag` is that of its text, `flags` are those of its author.
pub fn of_message(
    identity: &Identity,
    ip: IpAddr,
    message: &NotableMessage,
    tag: Option<Box<str>>,
    flags: Flags,
) -> Signal {
    let signal = of_user(Kind::MessageSent, identity, ip);
    let flags = if message.media { flags.with(Flag::Media) } else { flags };
    let object = Some(message.to.conversation(&identity.user).to_string().into());
    Signal {
        count: message.count,
        facts: SignalFacts { object, tag, amount: message.mentions, flags, ..signal.facts },
        ..signal
    }
}

/// A signal about a connection whose user is not known.
pub fn of_address(kind: Kind, ip: IpAddr, amount: u64, reason: Option<&'static str>) -> Signal {
    let facts =
        SignalFacts { ip: Some(ip.to_canonical()), amount, reason: reason.map(Into::into), ..SignalFacts::default() };
    Signal::new(unix_ms(), kind, facts)
}

/// A signal of a node about itself.
pub fn of_node(kind: Kind, node: u64, reason: Option<&'static str>, object: Option<String>) -> Signal {
    let reason = reason.map(Into::into);
    let object = object.map(Into::into);
    Signal::new(unix_ms(), kind, SignalFacts { node: Some(node), reason, object, ..SignalFacts::default() })
}

/// A component of this node is vulnerable. `score` is the one of CVSS.
pub fn of_advisory(name: String, score: f32, exploited: bool) -> Signal {
    let flags = if exploited { Flags::default().with(Flag::Exploited) } else { Flags::default() };
    // Rules count in whole numbers.
    let amount = (score * 10.0).round() as u64;
    Signal::new(
        unix_ms(),
        Kind::Advisory,
        SignalFacts { object: Some(name.into()), amount, flags, ..SignalFacts::default() },
    )
}

/// A problem with a certificate of a node. `file` is its name there.
pub fn of_certificate(node: u64, file: &str, trouble: CertificateFault) -> Signal {
    let (reason, days) = match trouble {
        CertificateFault::Unusable => ("unusable", 0),
        CertificateFault::Ends { days } => ("expiring", days),
    };
    let signal = of_node(Kind::CertificateProblem, node, Some(reason), Some(format!("node {node}: {file}")));
    Signal { facts: SignalFacts { amount: days, ..signal.facts }, ..signal }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_staff_token_counts_as_a_guess_once() {
        for (reason, expected) in [(STAFF_TOKEN_WRONG, "unknown_kid"), (STAFF_TOKEN_REPEATED, "expired")] {
            let result = LoginResult::Refused { code: ErrorCode::BadCredentials.number(), reason: reason.to_owned() };
            let event = SecurityEvent::Login { visit: Visit::empty(), method: Method::Token, result, tag: None };
            let record = SecurityRecord { time_ms: 1, node: 1, event };
            let (_, signal) = of_record(&record).unwrap();
            assert_eq!((signal.kind, signal.facts.reason.as_deref()), (Kind::TokenProblem, Some(expected)));
        }
    }
}
