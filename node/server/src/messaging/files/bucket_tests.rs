//! Tests with a SeaweedFS store, which `tests/scripts/s3-server` starts.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};

use node_base::config::NodeConfig;
use node_control::init::private_file;
use node_control::local::LocalCluster;
use tempfile::TempDir;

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

/// A store with its directory and credentials. It ends when this is dropped.
struct Store {
    process: Child,
    dir: TempDir,
    endpoint: String,
}

impl Store {
    /// Returns `None` if SeaweedFS is not installed.
    fn start() -> Option<Self> {
        if Command::new("weed").arg("version").output().is_err() {
            println!("SKIPPED (tool): weed");
            return None;
        }
        let dir = tempfile::tempdir().unwrap();
        let port = LocalCluster::free_port(1).unwrap();
        let script = FilePath::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/scripts/s3-server");
        let mut command = Command::new(script);
        let command = command.arg(dir.path()).arg(port.to_string()).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().unwrap();
        let mut endpoint = String::new();
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut endpoint).unwrap();
        assert!(!endpoint.is_empty(), "the store did not start");
        Some(Self { process, dir, endpoint: endpoint.trim().to_owned() })
    }

    fn section(&self) -> BucketSection {
        let [access_key_file, secret_key_file] = ["access-key", "secret-key"].map(|name| self.dir.path().join(name));
        BucketSection { access_key_file, secret_key_file, ..section(&self.endpoint) }
    }

    fn open(&self) -> anyhow::Result<Bucket> {
        Bucket::open(&self.section(), &OutboundProxy::default(), None)
    }

    /// Creates a file whose MiB all differ.
    fn file(&self, bytes: usize) -> (std::path::PathBuf, Vec<u8>) {
        let content: Vec<u8> = (0..bytes).map(|at| (at ^ (at >> 8) ^ (at >> 20)) as u8).collect();
        let path = self.dir.path().join(format!("{bytes}.sealed"));
        std::fs::write(&path, &content).unwrap();
        (path, content)
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        drop(self.process.stdin.take());
        let _ = self.process.wait();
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

#[tokio::test]
async fn a_file_is_put_read_in_pieces_and_deleted() {
    let Some(store) = Store::start() else { return };
    let bucket = store.open().unwrap();
    // One piece, one that is just full, and three pieces.
    for bytes in [1, PART_BYTES as usize, 2 * PART_BYTES as usize + 17] {
        let (path, content) = store.file(bytes);
        let file = Uuid::new_v4();
        bucket.put(file, &path).await.unwrap();
        assert_eq!(bucket.size(file).await.unwrap(), Some(bytes as u64));
        let all = bucket.read(file, 0, bytes as u64).await.unwrap().unwrap();
        assert!(all == content, "{bytes} bytes came back as others");
        let middle = bytes / 2..bytes.div_ceil(2) + bytes / 4;
        if !middle.is_empty() {
            let read = bucket.read(file, middle.start as u64, middle.end as u64).await.unwrap().unwrap();
            assert!(read == content[middle], "a piece of {bytes} bytes");
        }
        let last = bucket.read(file, bytes as u64 - 1, bytes as u64 + 100).await.unwrap().unwrap();
        assert_eq!(last, content[bytes - 1..], "what is past the end is not there");
        bucket.put(file, &path).await.expect("a second time, as after a crash");
        bucket.delete(file).await.unwrap();
        assert_eq!(bucket.size(file).await.unwrap(), None);
        assert_eq!(bucket.read(file, 0, 1).await.unwrap(), None);
        bucket.delete(file).await.expect("it is gone already");
    }
}

#[tokio::test]
async fn of_a_file_that_became_shorter_nothing_is_there() {
    let Some(store) = Store::start() else { return };
    let bucket = store.open().unwrap();
    let (path, content) = store.file(PART_BYTES as usize + 9);
    let file = Uuid::new_v4();
    let other = Uuid::new_v4();
    bucket.put(other, &path).await.unwrap();
    let mut upload = bucket.store.put_multipart(&bucket.object(file)).await.unwrap();
    let mut source = File::open(&path).await.unwrap();
    let sent = send_parts(upload.as_mut(), &mut source, content.len() as u64 + 1).await;
    assert!(matches!(sent, Err(BucketError::File(_))), "{sent:?}");
    assert_eq!(bucket.size(file).await.unwrap(), None);
}

#[tokio::test]
async fn what_is_wrong_with_a_bucket_is_said_and_no_file_seems_gone() {
    let Some(store) = Store::start() else { return };
    let (path, _) = store.file(9);
    let file = Uuid::new_v4();
    store.open().unwrap().put(file, &path).await.unwrap();

    let missing =
        Bucket::open(&BucketSection { name: "another".to_owned(), ..store.section() }, &OutboundProxy::default(), None)
            .unwrap();
    for error in [
        missing.read(file, 0, 1).await.map(drop).unwrap_err(),
        missing.size(file).await.map(drop).unwrap_err(),
        missing.delete(file).await.unwrap_err(),
    ] {
        assert_eq!(error.to_string(), "the bucket: 404 Not Found, NoSuchBucket");
    }

    let secret_key_file = store.dir.path().join("wrong-key");
    private_file(&secret_key_file, "not the secret key").unwrap();
    let stranger =
        Bucket::open(&BucketSection { secret_key_file, ..store.section() }, &OutboundProxy::default(), None).unwrap();
    let error = stranger.put(file, &path).await.unwrap_err();
    assert_eq!(error.to_string(), "the bucket: 403 Forbidden, SignatureDoesNotMatch");

    let absent = store.open().unwrap().put(file, &path.with_extension("none")).await;
    assert!(matches!(absent, Err(BucketError::File(_))));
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
