//! A real S3 store, which `tests/scripts/s3-server` starts.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use node_control::local::LocalCluster;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// It ends with this.
pub struct S3Store {
    process: Child,
    dir: TempDir,
    endpoint: String,
}

impl S3Store {
    pub fn start() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let port = LocalCluster::free_port(1)?.to_string();
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts/s3-server");
        let mut command = Command::new(script);
        let mut process = command.arg(dir.path()).arg(port).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut endpoint = String::new();
        BufReader::new(process.stdout.take().context("its output")?).read_line(&mut endpoint)?;
        ensure!(!endpoint.is_empty(), "the store did not start");
        Ok(Self { process, dir, endpoint: endpoint.trim().to_owned() })
    }

    /// Where what it stores lies.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// For the configuration of a node.
    pub fn section(&self) -> String {
        let file = |name: &str| self.dir.path().join(name).display().to_string();
        let endpoint = &self.endpoint;
        let access = file("access-key");
        let secret = file("secret-key");
        format!(
            "\n[bucket]\nname = \"files\"\nprefix = \"chat\"\nendpoint = \"{endpoint}\"\naccess_key_file = \"{access}\"\nsecret_key_file = \"{secret}\"\n"
        )
    }

    /// The variables that make it the remote `store:` of rclone, as lines for a shell.
    pub fn for_rclone(&self) -> Result<String> {
        let endpoint = &self.endpoint;
        let access = std::fs::read_to_string(self.dir.path().join("access-key"))?;
        let secret = std::fs::read_to_string(self.dir.path().join("secret-key"))?;
        let settings = [
            ("TYPE", "s3"),
            ("PROVIDER", "SeaweedFS"),
            ("ENDPOINT", endpoint),
            ("ACCESS_KEY_ID", access.trim()),
            ("SECRET_ACCESS_KEY", secret.trim()),
        ];
        Ok(settings.map(|(name, value)| format!("export RCLONE_CONFIG_STORE_{name}='{value}'\n")).concat())
    }

    /// How many objects there are, as the store itself lists them.
    pub async fn objects(&self) -> Result<usize> {
        Ok(self.ask_filer("GET", "", b"").await?.matches("\"FullPath\"").count())
    }

    /// Deletes an object, or replaces its content, without the nodes' knowledge.
    pub async fn change(&self, object: &str, content: Option<&[u8]>) -> Result<()> {
        let answer = self.ask_filer(content.map_or("DELETE", |_| "PUT"), object, content.unwrap_or_default()).await?;
        ensure!(answer.starts_with("HTTP/1.0 20"), "{answer}");
        Ok(())
    }

    /// Its S3 door wants a signature; this one is behind it.
    async fn ask_filer(&self, method: &str, object: &str, body: &[u8]) -> Result<String> {
        let port: u16 = self.endpoint.rsplit(':').next().context("a port")?.parse()?;
        let mut filer = TcpStream::connect(("127.0.0.1", port + 3)).await?;
        let length = body.len();
        let head = format!(
            "{method} /buckets/files/chat/{object} HTTP/1.0\r\naccept: application/json\r\ncontent-length: {length}\r\n\r\n"
        );
        filer.write_all(&[head.as_bytes(), body].concat()).await?;
        let mut answer = String::new();
        filer.read_to_string(&mut answer).await?;
        Ok(answer)
    }
}

impl Drop for S3Store {
    fn drop(&mut self) {
        drop(self.process.stdin.take());
        let _ = self.process.wait();
    }
}
