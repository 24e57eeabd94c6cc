//! Tests that need no store. Those with a real one are in `tests/outside` of this crate.

use std::io::{BufRead, BufReader, Write};

use node_base::config::NodeConfig;
use node_control::init::private_file;

use super::*;

fn section(endpoint: &str) -> BucketSection {
    BucketSection {
        endpoint: endpoint.to_owned(),
        region: String::new(),
        name: "sealed-files".to_owned(),
        prefix: "chat/files".to_owned(),
        access_key_file: "access-key".into(),
        secret_key_file: "secret-key".into(),
        path_style: false,
    }
}

#[tokio::test]
async fn a_store_may_have_a_certificate_of_the_operators_authority() {
    let dir = tempfile::tempdir().unwrap();
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let mut notify = NodeConfig::default().notify;
    assert_eq!(notify.own_ca(), None);
    notify.ca = dir.path().join("ca.pem");
    std::fs::write(&notify.ca, made.cert.pem()).unwrap();

    let key = rustls_pki_types::PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    let tls = rustls::ServerConfig::builder_with_provider(rustls::crypto::aws_lc_rs::default_provider().into());
    let tls = tls.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let tls = tls.with_single_cert(vec![made.cert.der().clone()], key.into()).unwrap();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("https://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let connection = rustls::ServerConnection::new(tls.into()).unwrap();
        let mut stream = rustls::StreamOwned::new(connection, listener.accept().unwrap().0);
        BufReader::new(&mut stream).lines().find(|line| line.as_ref().unwrap().is_empty());
        stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").unwrap();
        stream.flush().unwrap();
    });

    let secret = dir.path().join("secret");
    private_file(&secret, "key").unwrap();
    let section = BucketSection { access_key_file: secret.clone(), secret_key_file: secret, ..section(&endpoint) };
    let bucket = Bucket::open(&section, &OutboundProxy::default(), notify.own_ca()).unwrap();
    bucket.delete(Uuid::new_v4()).await.unwrap();
}

#[test]
fn only_https_is_spoken_but_on_this_machine() {
    let address = |endpoint: &str| BucketAddress::of(&section(endpoint));
    for refused in [
        "http://s3.example.org",
        "http://10.0.0.1:9000",
        "s3.example.org",
        "ftp://localhost",
        "https://key:secret@s3.example.org",
    ] {
        assert!(address(refused).is_err(), "{refused}");
    }
    for (endpoint, host) in [
        ("https://s3.example.org/", "https://sealed-files.s3.example.org"),
        ("https://s3.example.org:9000/storage/v1/s3", "https://sealed-files.s3.example.org:9000/storage/v1/s3"),
        ("https://10.0.0.1:9000", "https://10.0.0.1:9000"),
        ("http://127.0.0.1:9000", "http://127.0.0.1:9000"),
        ("http://[::1]:9000", "http://[::1]:9000"),
        ("http://localhost:9000", "http://localhost:9000"),
    ] {
        let found = address(endpoint).unwrap();
        assert_eq!(found.endpoint.as_deref(), Some(host));
        assert_eq!(found.is_loopback, endpoint.starts_with("http:"));
    }
}

#[test]
fn aws_is_found_by_its_region() {
    let aws = |name: &str, region: &str| {
        BucketAddress::of(&BucketSection { name: name.to_owned(), region: region.to_owned(), ..section("") })
    };
    assert!(
        aws("sealed-files", "").is_err() && aws("a/b", "eu-central-1").is_err() && aws("", "eu-central-1").is_err()
    );
    assert!(aws("sealed-files", "eu-central-1").unwrap().is_virtual_host);
    assert!(!aws("sealed.files", "eu-central-1").unwrap().is_virtual_host, "no certificate is for it");
}

#[test]
fn parts_are_few_and_equal() {
    assert_eq!(part_bytes(PART_BYTES + 1), PART_BYTES);
    for bytes in [PARTS * PART_BYTES, PARTS * PART_BYTES + 1, 5_000_000 * MIB] {
        let part = part_bytes(bytes);
        assert!(bytes.div_ceil(part) <= PARTS && part <= 501 * MIB, "{bytes}: {part}");
    }
}

#[test]
fn what_a_store_repeats_is_not_told() {
    let said = "Generic S3 error: Error performing GET http://s3/a in 1ms - Server returned non-2xx status code: 403 Forbidden: \
                <Error><Code>InvalidAccessKeyId</Code><AWSAccessKeyId>AKIA</AWSAccessKeyId></Error>";
    assert_eq!(describe(&io::Error::other(said)), "403 Forbidden, InvalidAccessKeyId");
    assert_eq!(
        describe(&io::Error::other("Server returned non-2xx status code: 502 Bad Gateway: AKIA")),
        "502 Bad Gateway"
    );
    assert_eq!(describe(&io::Error::other("connection refused")), "connection refused");
}
