//! Checks certificates: their end, their authority and their host.

use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use chat::ids::peer_name;
use cluster::CertificateFacts;
use node_base::config::NodeConfig;
use node_base::tls::{CertificateFiles, LONGEST_DAYS};
use node_control::acme_files::AcmeFiles;
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error, RootCertStore};
use security::addresses::local_address;
use security::text_files::read_pem;

use super::finding::Finding;
use super::network::host_of;
use crate::shared::when::{day, span};

const CHECK: &str = "certificates";
pub(super) const OTHER_HOST: &str = "it is for another host: clients refuse it, unless a proxy has its own certificate";
const DAY_MS: i64 = 24 * 3_600 * 1_000;
/// The node itself starts to warn at the same time.
const WARNING_DAYS: i64 = 30;
const PROBLEM_DAYS: i64 = 7;
/// The authority is replaced by hand, on each node and at each client that trusts it.
const AUTHORITY_WARNING_DAYS: i64 = 365;
const AUTHORITY_PROBLEM_DAYS: i64 = 60;

/// Checks every certificate of the node. Unusable files are reported by the module `secrets`.
pub(super) fn judge(config: &NodeConfig, now_ms: i64, renew: &str) -> Vec<Finding> {
    let client = &config.client;
    let peer = &config.peer;
    let cluster_authorities = chain(&peer.ca);
    let has_client_certificate = client.certificate != peer.certificate;
    let mut findings = Vec::new();
    let about = |file: &Path| file.display().to_string();
    let authority = cluster_authorities.first().and_then(CertificateFacts::read);
    findings
        .extend(authority.and_then(|facts| judge_authority(&facts, now_ms)).map(|found| found.about(about(&peer.ca))));
    if let Some(ends_ms) = ends_ms(&peer.certificate, &peer.private_key) {
        findings.push(judge_end(ends_ms, now_ms, renew).about(about(&peer.certificate)));
        let name = peer_name(&config.cluster.id, config.node.id);
        // An expired certificate is reported only once.
        if ends_ms > now_ms && matches!(verified(&peer.certificate, &cluster_authorities, &name), Some(Err(_))) {
            let found = "the other nodes do not trust it: it belongs to another certificate authority or another node";
            findings.push(Finding::problem(CHECK, found, renew).about(about(&peer.certificate)));
        }
    }
    let Some(ends_ms) = ends_ms(&client.certificate, &client.private_key).filter(|_| client.tls) else {
        return findings;
    };
    if has_client_certificate {
        let next =
            "write a new one into the files of [client] certificate and private_key: the node uses it within seconds";
        findings.push(judge_end(ends_ms, now_ms, next).about(about(&client.certificate)));
    }
    let facts = chain(&client.certificate).first().and_then(CertificateFacts::read);
    let next = if has_client_certificate { "get one that is valid for a year at most" } else { renew };
    findings.extend(
        facts.and_then(|facts| judge_length(&facts, next)).map(|found| found.about(about(&client.certificate))),
    );
    if let Some(acme) = &config.acme {
        let files = AcmeFiles::new(&config.node.data_dir, acme);
        let facts = chain(&files.certificate()).first().and_then(CertificateFacts::read);
        findings.push(judge_public(&acme.name, facts.as_ref(), files.last_failure(), now_ms));
    } else if ends_ms > now_ms {
        let host = client_host(config);
        let public_authorities = chain(&config.notify.ca);
        let judged = [&cluster_authorities, &public_authorities]
            .map(|authorities| verified(&client.certificate, authorities, &host));
        findings.extend(trust(judged, &client.certificate, &host, (!has_client_certificate).then_some(renew)));
    }
    findings
}

fn ends_ms(certificate: &Path, private_key: &Path) -> Option<i64> {
    CertificateFiles::open(certificate, private_key).ok()?.live().ends_s()?.checked_mul(1_000)
}

fn judge_end(ends_ms: i64, now_ms: i64, next: &str) -> Finding {
    let left = ends_ms.saturating_sub(now_ms);
    let by = span(left.unsigned_abs());
    let date = day(u64::try_from(ends_ms).unwrap_or(0));
    match left {
        past if past <= 0 => Finding::problem(CHECK, format!("expired {by} ago, on {date}"), next),
        days if days < PROBLEM_DAYS * DAY_MS => Finding::problem(CHECK, format!("expires in {by}, on {date}"), next),
        days if days < WARNING_DAYS * DAY_MS => Finding::warning(CHECK, format!("expires in {by}, on {date}"), next),
        _ => Finding::ok(CHECK, format!("expires on {date}")),
    }
}

/// The node renews the certificate of a public authority by itself, so only a failed attempt needs the operator.
fn judge_public(name: &str, facts: Option<&CertificateFacts>, failure: Option<String>, now_ms: i64) -> Finding {
    let next = "forward port 443 of the name in [acme] to the client port, then restart the node to retry at once";
    let ends_ms = facts.map(|facts| facts.ends_s.saturating_mul(1_000)).filter(|ends_ms| *ends_ms > now_ms);
    let finding = match (ends_ms.map(|ends_ms| day(ends_ms.unsigned_abs())), &failure) {
        (Some(date), None) => {
            Finding::ok(CHECK, format!("the public certificate expires on {date}, and is renewed before then"))
        }
        (Some(date), Some(_)) => Finding::warning(
            CHECK,
            format!("the public certificate expires on {date}, and its renewal is failing"),
            next,
        ),
        (None, Some(_)) => Finding::problem(CHECK, "the node cannot obtain a public certificate", next),
        (None, None) => {
            Finding::warning(CHECK, "the node has no public certificate yet", "start the node, and give it a minute")
        }
    };
    finding.about(failure.map_or_else(|| name.to_owned(), |failure| format!("{name}: {failure}")))
}

/// Browsers do not check who signed the cluster's authority, but they check its expiry.
fn judge_authority(facts: &CertificateFacts, now_ms: i64) -> Option<Finding> {
    let left_ms = facts.ends_s.saturating_mul(1_000).saturating_sub(now_ms);
    let date = day(u64::try_from(facts.ends_s).unwrap_or(0).saturating_mul(1_000));
    let found = match left_ms {
        past if past <= 0 => {
            format!("the cluster's certificate authority expired on {date}: browsers and most apps refuse it")
        }
        left => format!("the cluster's certificate authority expires in {}, on {date}", span(left.unsigned_abs())),
    };
    let next = "replace the certificate authority, and give clients the new ca.pem: campanile cluster authority --help";
    match left_ms {
        left if left < AUTHORITY_PROBLEM_DAYS * DAY_MS => Some(Finding::problem(CHECK, found, next)),
        left if left < AUTHORITY_WARNING_DAYS * DAY_MS => Some(Finding::warning(CHECK, found, next)),
        _ => None,
    }
}

/// Apple's devices refuse certificates that are valid for too long.
fn judge_length(facts: &CertificateFacts, next: &str) -> Option<Finding> {
    let days = (facts.ends_s - facts.since_s) / (DAY_MS / 1_000);
    let found =
        format!("Apple's devices refuse it: it is valid for {days} days, and they accept {LONGEST_DAYS} at most");
    (days > LONGEST_DAYS.cast_signed()).then(|| Finding::warning(CHECK, found, next))
}

/// The host that clients look for in the certificate. On a loopback address, the client is a proxy, which has its own
/// public certificate.
fn client_host(config: &NodeConfig) -> String {
    let url = config.client.url.as_deref().filter(|_| !config.client.listen.ip().is_loopback());
    url.map_or_else(|| local_address(config.client.listen).ip().to_string(), |url| host_of(url).to_owned())
}

fn chain(path: &Path) -> Vec<CertificateDer<'static>> {
    let text = read_pem(path).unwrap_or_default();
    CertificateDer::pem_slice_iter(text.as_bytes()).filter_map(Result::ok).collect()
}

/// Verifies the certificate for this host, as a client that trusts these authorities does. Returns `None` if that is
/// impossible.
fn verified(certificate: &Path, authorities: &[CertificateDer<'static>], host: &str) -> Option<Result<(), Error>> {
    let chain = chain(certificate);
    let (first, others) = chain.split_first()?;
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(authorities.iter().cloned());
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build().ok()?;
    let host = ServerName::try_from(host.to_owned()).ok()?;
    // The name comes first, because an unknown authority would hide that it is wrong.
    let named = ParsedCertificate::try_from(first).and_then(|parsed| verify_server_name(&parsed, &host));
    Some(named.and_then(|()| verifier.verify_server_cert(first, others, &host, &[], UnixTime::now()).map(drop)))
}

/// `judged` has two results: with the cluster's own authority, and with the authorities that this machine trusts.
fn trust(judged: [Option<Result<(), Error>>; 2], file: &Path, host: &str, renew: Option<&str>) -> Option<Finding> {
    let [own, public] = judged;
    let other_host = |result: &Option<Result<(), Error>>| {
        let Some(Err(Error::InvalidCertificate(why))) = result else { return false };
        matches!(why, CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. })
    };
    if matches!(public, Some(Ok(()))) {
        return Some(Finding::ok(CHECK, "browsers and apps trust it"));
    }
    if matches!(own, Some(Ok(()))) {
        return Some(Finding::ok(
            CHECK,
            "the cluster's own certificate authority signed it: apps and browsers have to trust ca.pem",
        ));
    }
    let about = format!("{}, for {host}", file.display());
    if other_host(&own) || other_host(&public) {
        // A name is usually a proxy's, which has its own certificate.
        let renew = renew.filter(|_| host.parse::<IpAddr>().is_ok());
        let Some(renew) = renew else {
            let next = "get a certificate for that host into the files of [client] certificate and private_key";
            return Some(Finding::warning(CHECK, OTHER_HOST, next).about(about));
        };
        return Some(Finding::problem(CHECK, "it is for another host: clients refuse it", renew).about(about));
    }
    own.or(public)?.err()?;
    let next =
        "put the whole chain into the file, the server's own certificate first, or have clients trust its authority";
    Some(
        Finding::warning(CHECK, "this machine does not trust the certificate authority that signed it", next)
            .about(about),
    )
}

#[cfg(test)]
mod tests {
    use super::super::finding::Severity;
    use super::*;

    #[test]
    fn a_certificate_that_ends_soon_is_said_in_time() {
        let judge = |days: i64| judge_end(1_798_761_600_000 + days * DAY_MS, 1_798_761_600_000, "renew").severity;
        assert_eq!(
            [judge(-1), judge(3), judge(20), judge(300)].map(|severity| severity.word()),
            ["problem", "problem", "warning", "ok"]
        );
    }

    #[test]
    fn what_apple_refuses_and_an_authority_in_its_last_year_are_told() {
        let facts = |days: i64| CertificateFacts {
            since_s: 1_800_000_000,
            ends_s: 1_800_000_000 + days * DAY_MS / 1_000,
            subject: String::new(),
            hosts: Vec::new(),
            is_authority: true,
        };
        assert!(judge_length(&facts(825), "renew").is_none());
        assert_eq!(judge_length(&facts(3_650), "renew").unwrap().severity, Severity::Warning);
        let judge = |left: i64| judge_authority(&facts(left), 1_800_000_000_000).map(|found| found.severity);
        assert_eq!(
            [judge(400), judge(300), judge(50), judge(-1)],
            [None, Some(Severity::Warning), Some(Severity::Problem), Some(Severity::Problem)]
        );
    }

    #[test]
    fn whom_clients_believe_decides_and_the_host_has_to_fit() {
        let wrong = |why| Some(Err(Error::InvalidCertificate(why)));
        let judge_for =
            |own, public, host| trust([own, public], Path::new("node.pem"), host, Some("renew")).unwrap().severity;
        let judge = |own, public| judge_for(own, public, "10.0.0.1");
        assert_eq!(judge(Some(Ok(())), wrong(CertificateError::UnknownIssuer)), Severity::Ok);
        assert_eq!(judge(wrong(CertificateError::UnknownIssuer), Some(Ok(()))), Severity::Ok);
        assert_eq!(
            judge(wrong(CertificateError::NotValidForName), wrong(CertificateError::UnknownIssuer)),
            Severity::Problem
        );
        assert_eq!(judge(wrong(CertificateError::UnknownIssuer), None), Severity::Warning);
        let for_a_name = judge_for(wrong(CertificateError::NotValidForName), None, "chat.example.org");
        assert_eq!(for_a_name, Severity::Warning, "a proxy may have another one");
    }

    #[test]
    fn the_host_is_the_one_that_clients_are_told() {
        let mut config = NodeConfig::default();
        config.client.url = Some("wss://chat.example.org".to_owned());
        assert_eq!(client_host(&config), "127.0.0.1", "a proxy connects");
        config.client.listen = "10.0.0.1:7411".parse().unwrap();
        for (url, host) in
            [("wss://chat.example.org", "chat.example.org"), ("wss://[::1]:7/v1", "::1"), ("ws://a:1/", "a")]
        {
            config.client.url = Some(url.to_owned());
            assert_eq!(client_host(&config), host);
        }
    }
}
