//! Tests with a SeaweedFS store, which `tests/scripts/s3-server` starts.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use node_base::config::BucketSection;
use node_base::net::outbound::OutboundProxy;
use node_control::init::private_file;
use node_control::local::LocalCluster;
use tempfile::TempDir;
use uuid::Uuid;

use crate::bucket::{Bucket, BucketError, PART_BYTES};

/// A store with its directory and credentials. It ends when this is dropped.
struct Store {
    process: Child,
    dir: TempDir,
    endpoint: String,
}

impl Store {
    fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let port = LocalCluster::free_port(1).unwrap();
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/scripts/s3-server");
        let mut command = Command::new(script);
        let command = command.arg(dir.path()).arg(port.to_string()).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().unwrap();
        let mut endpoint = String::new();
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut endpoint).unwrap();
        assert!(!endpoint.is_empty(), "the store did not start");
        Self { process, dir, endpoint: endpoint.trim().to_owned() }
    }

    fn section(&self) -> BucketSection {
        let [access_key_file, secret_key_file] = ["access-key", "secret-key"].map(|name| self.dir.path().join(name));
        BucketSection {
            endpoint: self.endpoint.clone(),
            region: String::new(),
            name: "sealed-files".to_owned(),
            prefix: "chat/files".to_owned(),
            access_key_file,
            secret_key_file,
            path_style: false,
        }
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
async fn a_file_is_put_read_in_pieces_and_deleted() {
    let store = Store::start();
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
async fn what_is_wrong_with_a_bucket_is_said_and_no_file_seems_gone() {
    let store = Store::start();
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
