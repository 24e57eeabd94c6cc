//! Tests with a stand-in for what AWS does and SeaweedFS does not: versions
//! (<https://docs.aws.amazon.com/AmazonS3/latest/userguide/DeleteMarker.html>), and a slow end of multipart uploads
//! (<https://docs.aws.amazon.com/AmazonS3/latest/API/API_CompleteMultipartUpload.html>).

use std::collections::HashMap;
use std::sync::Arc;

use node_control::init::private_file;
use parking_lot::Mutex;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::*;

/// With `JOURNEY_SCALE=10`, a second of these tests stands for this many. A busy machine would miss such timeouts.
const SPEED: u32 = 30;
/// The store takes longer to put parts together than it may be silent, and sends a space after each pause.
const SPACES: usize = 40;
const PAUSE: Duration = Duration::from_millis(50);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Versioning {
    Off,
    Suspended,
    On,
}

#[derive(Default)]
struct StoredObjects {
    /// The sizes of each object's versions, the current one last. `None` is a delete marker.
    versions: HashMap<String, Vec<Option<usize>>>,
    /// Bytes of all parts that have arrived.
    part_bytes: usize,
    completions: usize,
}

#[derive(Clone)]
struct AwsStandIn {
    versioning: Versioning,
    objects: Arc<Mutex<StoredObjects>>,
}

impl AwsStandIn {
    async fn start(versioning: Versioning) -> (Self, Bucket, TempDir) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let key_file = dir.path().join("key");
        private_file(&key_file, "a key of the tests").unwrap();
        let section = BucketSection {
            endpoint: format!("http://{}", listener.local_addr().unwrap()),
            region: String::new(),
            name: "files".to_owned(),
            prefix: "chat".to_owned(),
            access_key_file: key_file.clone(),
            secret_key_file: key_file,
            path_style: true,
        };
        let store = Self { versioning, objects: Arc::default() };
        let serving = store.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serving.clone().serve(BufReader::new(stream)));
            }
        });
        let proxy = OutboundProxy::default();
        let speed = if std::env::var("JOURNEY_SCALE").is_ok_and(|scale| scale != "1") { SPEED } else { 1 };
        let bucket =
            Bucket::with_timeouts(&section, &proxy, None, READ_TIMEOUT / speed, REQUEST_TIMEOUT / speed).unwrap();
        (store, bucket, dir)
    }

    /// Answers one request, and closes the connection.
    async fn serve(self, mut stream: BufReader<TcpStream>) -> io::Result<()> {
        let mut head = String::new();
        while stream.read_line(&mut head).await? > "\r\n".len() {}
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let length: usize = length.map_or(0, |length| length.parse().unwrap());
        stream.read_exact(&mut vec![0; length]).await?;
        let mut words = head.split(' ');
        let method = words.next().unwrap();
        let target = words.next().unwrap();
        let (object, query) = target.split_once('?').unwrap_or((target, ""));
        let (status, body) = self.apply(method, object, query, length);
        let version = match self.versioning {
            Versioning::Off => String::new(),
            Versioning::Suspended => "x-amz-version-id: null\r\n".to_owned(),
            Versioning::On => format!("x-amz-version-id: {}\r\n", Uuid::new_v4()),
        };
        let head = format!("HTTP/1.1 {status}\r\nconnection: close\r\netag: \"1\"\r\n{version}\r\n");
        stream.write_all(head.as_bytes()).await?;
        if method == "POST" && query.contains("uploadId") {
            for _ in 0..SPACES {
                stream.write_all(b" ").await?;
                tokio::time::sleep(PAUSE).await;
            }
        }
        stream.write_all(body.as_bytes()).await?;
        stream.shutdown().await
    }

    /// Returns the status and the body of the response.
    fn apply(&self, method: &str, object: &str, query: &str, length: usize) -> (&'static str, &'static str) {
        let objects = &mut *self.objects.lock();
        let versions = objects.versions.entry(object.to_owned()).or_default();
        let mut store = |size| {
            if self.versioning != Versioning::On {
                versions.clear();
            }
            versions.push(size);
        };
        match (method, query.contains("uploadId")) {
            ("PUT", false) => store(Some(length)),
            ("PUT", true) => objects.part_bytes += length,
            ("POST", false) => {
                return (
                    "200 OK",
                    "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>",
                );
            }
            ("POST", true) => {
                objects.completions += 1;
                store(Some(objects.part_bytes));
                return ("200 OK", "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>");
            }
            ("DELETE", false) => {
                store(None);
                return ("204 No Content", "");
            }
            ("GET", _) if versions.last().is_none_or(Option::is_none) => {
                return ("404 Not Found", "<Error><Code>NoSuchKey</Code></Error>");
            }
            _ => return ("400 Bad Request", "<Error><Code>NotImplemented</Code></Error>"),
        }
        ("200 OK", "")
    }

    /// Returns the bytes of all versions of a file.
    fn bytes_of(&self, file: Uuid) -> usize {
        self.objects.lock().versions[&format!("/files/chat/{file}")].iter().flatten().sum()
    }
}

#[tokio::test]
async fn a_bucket_that_keeps_the_bytes_of_deleted_files_is_recognised() {
    for (versioning, keeps) in [(Versioning::Off, false), (Versioning::Suspended, false), (Versioning::On, true)] {
        let (store, bucket, dir) = AwsStandIn::start(versioning).await;
        let path = dir.path().join("sealed");
        std::fs::write(&path, [7; 9]).unwrap();
        let file = Uuid::new_v4();
        bucket.put(file, &path).await.unwrap();
        bucket.delete(file).await.unwrap();
        assert_eq!(bucket.size(file).await.unwrap(), None);
        assert_eq!(store.bytes_of(file) > 0, keeps, "{versioning:?}");
        assert_eq!(bucket.keeps_versions().await.unwrap(), keeps, "{versioning:?}");
        assert_eq!(bucket.size(Uuid::nil()).await.unwrap(), None, "the probe is deleted");
    }
}

#[tokio::test]
async fn a_store_may_take_long_to_put_a_large_file_together() {
    assert!(PAUSE * SPACES as u32 > READ_TIMEOUT / SPEED);
    let (store, bucket, dir) = AwsStandIn::start(Versioning::Off).await;
    let path = dir.path().join("sealed");
    let size = PART_BYTES as usize + 9;
    std::fs::write(&path, vec![7; size]).unwrap();
    let file = Uuid::new_v4();
    bucket.put(file, &path).await.unwrap();
    assert_eq!(store.bytes_of(file), size);
    assert_eq!(store.objects.lock().completions, 1);
}

#[tokio::test]
async fn of_a_file_that_became_shorter_nothing_is_there() {
    let (store, bucket, dir) = AwsStandIn::start(Versioning::Off).await;
    let path = dir.path().join("sealed");
    std::fs::write(&path, [7; 9]).unwrap();
    let file = Uuid::new_v4();
    let mut upload = bucket.store.put_multipart(&bucket.object(file)).await.unwrap();
    let sent = send_parts(upload.as_mut(), &mut File::open(&path).await.unwrap(), 10).await;
    assert!(matches!(sent, Err(BucketError::File(_))), "{sent:?}");
    assert_eq!(bucket.size(file).await.unwrap(), None);
    assert_eq!(store.objects.lock().completions, 0);
}
