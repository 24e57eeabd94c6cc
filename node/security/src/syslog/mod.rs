//! Sends all signed records to a collector, without their sealed part: RFC 5424 over TLS (RFC 5425).
//!
//! A file stores how far the logs are delivered. Syslog has no acknowledgements, and the kernel of a collector that hangs
//! still takes data. But a collector closes its side of a connection only after it has read all that came before the
//! end. So the node ends each connection after a while, and its records count as delivered once the collector has closed
//! it too. After any other end they are sent again, with the same sequences. `delivery` decides that.

mod delivery;
mod frame;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io};

use chat::ids::NodeId;
use chat::limits;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::pem::{self, PemObject};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use serde::Deserialize;
use storage::audit::{self, AuditRecord, LogDirectory, LogName, Segment};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use self::delivery::{ConnectionEnd, Delivery};
use super::ocsf;
use super::text_files::read_pem;

/// A sequence for each log: the first record that is not sent, or not signed.
pub type LogSizes = [u64; LogName::ALL.len()];

const DEADLINE: Duration = Duration::from_millis(limits::SYSLOG_DEADLINE_MS);
/// A connection ends this long after its first record, or after this many records. No more are sent twice.
const CONFIRM_AFTER: Duration = Duration::from_secs(10);
const CONFIRM_AFTER_RECORDS: u64 = 10_000;
/// A collector that works closes within this time. The time limits of proxies are usually a second or more.
const PROMPT_CLOSE: Duration = Duration::from_millis(900);

/// A collector that accepts RFC 5424 over TLS (RFC 5425).
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SyslogSection {
    /// `host:port`. The collector's certificate must be for this host.
    #[serde(default)]
    pub address: String,
    /// CA certificates that sign the collector's certificate, PEM.
    #[serde(default)]
    pub ca: PathBuf,
    /// The node's certificate chain and its key, PEM, for a collector that asks for them.
    pub certificate: Option<PathBuf>,
    pub private_key: Option<PathBuf>,
    /// Records count as delivered if the collector accepts another connection. A proxy does that for one that hangs.
    #[serde(default)]
    pub never_closes: bool,
}

/// The node whose logs are sent.
pub struct Sender {
    pub cluster: String,
    pub node: NodeId,
    /// The node's name in the messages.
    pub name: String,
    pub audit_dir: PathBuf,
}

/// Reasons why the sink cannot start.
#[derive(Debug, thiserror::Error)]
pub enum SyslogError {
    #[error("cannot read the collector's CA certificates from {}", path.display())]
    Authority { path: PathBuf, source: pem::Error },
    #[error("cannot read the certificate or key for the collector from {}", path.display())]
    ClientFile { path: PathBuf, source: pem::Error },
    #[error("the certificate and the key for the collector cannot be used together")]
    ClientCertificate(#[source] rustls::Error),
    #[error("invalid CA certificate for the collector")]
    Certificate(#[from] rustls::Error),
    #[error("{address:?} has no valid host name")]
    Address { address: String },
}

pub struct Sink {
    address: String,
    host: ServerName<'static>,
    section: SyslogSection,
    audit: PathBuf,
    origins: [String; LogName::ALL.len()],
    name: String,
    node: u64,
}

/// A read position in a log.
struct SyslogPosition {
    name: String,
    offset: u64,
    next: u64,
}

impl Sink {
    pub fn new(sender: Sender, section: &SyslogSection) -> Result<Self, SyslogError> {
        tls_config(section)?;
        let address = section.address.clone();
        let host = address.rsplit_once(':').map(|(host, _)| host.trim_matches(['[', ']']).to_owned());
        let host = host.and_then(|host| ServerName::try_from(host).ok());
        let Sender { cluster, node, name, audit_dir } = sender;
        Ok(Self {
            host: host.ok_or_else(|| SyslogError::Address { address: address.clone() })?,
            address,
            section: section.clone(),
            audit: audit_dir,
            origins: LogName::ALL.map(|log| audit::origin(&cluster, node, log)),
            name,
            node,
        })
    }

    /// Sends signed records until the node stops.
    pub async fn run(self, mut signed: watch::Receiver<LogSizes>) {
        let sink = Arc::new(self);
        let mut wait_ms = limits::SYSLOG_RETRY_MS;
        let mut delivery = Delivery::new(sink.load_cursor());
        loop {
            let began = Instant::now();
            let ended = sink.clone().session(&mut signed, &delivery).await;
            let why = match ended.and_then(|(sent, end)| sink.settle(&mut delivery, sent, end)) {
                Ok(()) if signed.has_changed().is_err() => return,
                Ok(()) => {
                    wait_ms = limits::SYSLOG_RETRY_MS;
                    continue;
                }
                Err(why) => why,
            };
            delivery.on_failure();
            if began.elapsed() >= Duration::from_millis(limits::SYSLOG_RETRY_MAX_MS) {
                wait_ms = limits::SYSLOG_RETRY_MS;
            }
            tracing::warn!(
                event = "syslog_interrupted",
                collector = sink.address,
                why,
                wait_ms,
                "the connection to the collector failed, will retry"
            );
            tokio::time::sleep(Duration::from_millis(wait_ms)).await;
            wait_ms = (wait_ms * 2).min(limits::SYSLOG_RETRY_MAX_MS);
        }
    }

    /// Stores how far the records are delivered after a connection.
    fn settle(&self, delivery: &mut Delivery, sent: LogSizes, mut end: ConnectionEnd) -> Result<(), String> {
        if end == ConnectionEnd::NotClosed && self.section.never_closes {
            end = ConnectionEnd::Closed;
        } else if end == ConnectionEnd::NotClosed && !delivery.has_unconfirmed() {
            tracing::warn!(
                event = "syslog_unconfirmed",
                collector = self.address,
                "the collector does not confirm records, so they will be sent again; if it never closes connections, set never_closes in [security.syslog]"
            );
        }
        delivery
            .on_end(sent, end)
            .map_or(Ok(()), |confirmed| self.save_cursor(&confirmed))
            .map_err(|error| error.to_string())
    }

    /// Sends the next records over one connection. Returns how far it came.
    async fn session(
        self: Arc<Self>,
        signed: &mut watch::Receiver<LogSizes>,
        delivery: &Delivery,
    ) -> Result<(LogSizes, ConnectionEnd), String> {
        let (mut read, mut write) = self.connect().await?;
        let from = delivery.next();
        let mut sent = from;
        let mut positions: [Option<SyslogPosition>; LogName::ALL.len()] = [const { None }; LogName::ALL.len()];
        // Unconfirmed records are sent again after a close, which must not wait for a new record.
        let mut first_sent = delivery.has_unconfirmed().then(Instant::now);
        let mut records_left = CONFIRM_AFTER_RECORDS;
        loop {
            let is_stopping = signed.has_changed().is_err();
            let until = *signed.borrow_and_update();
            for log in LogName::ALL {
                let next = &mut sent[log as usize];
                self.send(log, until[log as usize], next, &mut records_left, &mut positions, &mut write).await?;
            }
            within_deadline(write.flush()).await?;
            first_sent = first_sent.or((sent != from).then(Instant::now));
            // A collector that has closed by itself has not read the last records.
            if let Ok(end) = timeout(Duration::from_millis(limits::SYSLOG_SETTLE_MS), closed(&mut read)).await {
                return Err(
                    end.map_or_else(|error| error.to_string(), |()| "the collector closed the connection".into())
                );
            }
            if is_stopping || records_left == 0 || first_sent.is_some_and(|at| at.elapsed() >= CONFIRM_AFTER) {
                within_deadline(write.shutdown()).await?;
                let end = await_end(&mut read, DEADLINE, async { self.connect().await.map(drop) }).await?;
                let is_doubtful = end == ConnectionEnd::ClosedLate && !self.closes_promptly().await?;
                return Ok((sent, if is_doubtful { ConnectionEnd::NotClosed } else { end }));
            }
        }
    }

    /// Tells a slow collector from a proxy that has stopped waiting for one. Only the first closes an empty connection at once.
    async fn closes_promptly(&self) -> Result<bool, String> {
        let (mut read, mut write) = self.connect().await?;
        within_deadline(write.shutdown()).await?;
        Ok(matches!(timeout(PROMPT_CLOSE, closed(&mut read)).await, Ok(Ok(()))))
    }

    async fn connect(&self) -> Result<(ReadHalf<TlsStream<TcpStream>>, WriteHalf<TlsStream<TcpStream>>), String> {
        // The files are read for each connection, so that a renewed certificate needs no restart.
        let tls = TlsConnector::from(Arc::new(tls_config(&self.section).map_err(|error| error.to_string())?));
        let connected = async {
            let stream = TcpStream::connect(&self.address).await?;
            tls.connect(self.host.clone(), stream).await
        };
        let stream = timeout(DEADLINE, connected).await.map_err(|_| "connecting timed out")?;
        stream.map(tokio::io::split).map_err(|error| error.to_string())
    }

    /// Sends the records of a log from `next` up to `until`, as long as the connection has records left.
    async fn send(
        self: &Arc<Self>,
        log: LogName,
        until: u64,
        next: &mut u64,
        records_left: &mut u64,
        positions: &mut [Option<SyslogPosition>; LogName::ALL.len()],
        write: &mut WriteHalf<TlsStream<TcpStream>>,
    ) -> Result<(), String> {
        while *next < until && *records_left > 0 {
            let sink = self.clone();
            let position = positions[log as usize].take();
            let from = *next;
            let read = tokio::task::spawn_blocking(move || sink.read(log, position, from, until)).await;
            let (records, position) = read.map_err(|error| error.to_string())??;
            positions[log as usize] = position;
            let Some(last) = records.last().map(|record| record.sequence) else {
                // The remaining records expired before they were sent.
                return Ok(());
            };
            let origin = &self.origins[log as usize];
            let frames: String = records
                .iter()
                .map(|record| frame::frame(&self.name, self.node, &ocsf::event(log, origin, record)))
                .collect();
            within_deadline(write.write_all(frames.as_bytes())).await?;
            *records_left = records_left.saturating_sub(records.len() as u64);
            *next = last + 1;
        }
        Ok(())
    }

    /// Reads a batch of records from `from` on. Also returns the position behind them.
    fn read(
        &self,
        log: LogName,
        position: Option<SyslogPosition>,
        from: u64,
        until: u64,
    ) -> Result<(Vec<AuditRecord>, Option<SyslogPosition>), String> {
        let directory = LogDirectory::new(&self.audit.join(log.as_str()));
        let mut records = Vec::new();
        let names = audit::segments(&directory).map_err(|error| error.to_string())?;
        let names: Vec<String> = names.into_iter().map(|(_, name)| name).collect();
        let mut current = position.filter(|position| position.next <= from && names.contains(&position.name));
        if current.is_none() {
            current = find_position(&directory, &names, from)?;
        }
        while let Some(position) = current.take() {
            let opened = directory.segment_at(&position.name, position.offset, position.next);
            let mut segment: Segment<'static> = opened.map_err(|error| error.to_string())?;
            while records.len() < limits::SYSLOG_BATCH && segment.next_sequence() < until {
                match segment.read().map_err(|error| error.to_string())? {
                    Some(read) if read.record.sequence >= from => records.push(read.record),
                    Some(_) => {}
                    None => break,
                }
            }
            let offset = segment.offset();
            let next = segment.next_sequence();
            let later = names.iter().find(|name| **name > position.name);
            if records.len() >= limits::SYSLOG_BATCH || next >= until || later.is_none() {
                return Ok((records, Some(SyslogPosition { name: position.name, offset, next })));
            }
            current = later.map(|name| segment_start(&directory, name)).transpose()?;
        }
        Ok((records, None))
    }

    fn cursor_path(&self) -> PathBuf {
        self.audit.join("syslog.cursor")
    }

    /// The first record of each log that is not delivered. 0 without a stored cursor.
    fn load_cursor(&self) -> LogSizes {
        let text = fs::read_to_string(self.cursor_path()).unwrap_or_default();
        LogName::ALL.map(|log| {
            let line = text.lines().find_map(|line| line.strip_prefix(log.as_str())?.strip_prefix(' '));
            line.and_then(|number| number.parse().ok()).unwrap_or(0)
        })
    }

    /// The directory is not synced, because an older cursor only repeats some records.
    fn save_cursor(&self, sent: &LogSizes) -> io::Result<()> {
        let lines: String =
            LogName::ALL.iter().zip(sent).map(|(log, sent)| format!("{} {sent}\n", log.as_str())).collect();
        let next = self.audit.join("syslog.cursor.next");
        fs::write(&next, lines)?;
        fs::File::open(&next)?.sync_all()?;
        fs::rename(next, self.cursor_path())
    }
}

async fn within_deadline(step: impl Future<Output = io::Result<()>>) -> Result<(), String> {
    timeout(DEADLINE, step).await.map_err(|_| "sending to the collector timed out")?.map_err(|error| error.to_string())
}

/// Waits for the collector's close. `handshake` opens another connection.
async fn await_end(
    read: &mut (impl AsyncRead + Unpin),
    patience: Duration,
    handshake: impl Future<Output = Result<(), String>>,
) -> Result<ConnectionEnd, String> {
    let began = Instant::now();
    if let Ok(end) = timeout(patience, closed(read)).await {
        end.map_err(|error| error.to_string())?;
        return Ok(if began.elapsed() <= PROMPT_CLOSE { ConnectionEnd::Closed } else { ConnectionEnd::ClosedLate });
    }
    // Some collectors never close. One that hangs makes no handshake, and a new process has reset the old connection.
    handshake.await?;
    match timeout(Duration::from_millis(limits::SYSLOG_SETTLE_MS), closed(read)).await {
        Ok(end) => end.map(|()| ConnectionEnd::ClosedLate).map_err(|error| error.to_string()),
        Err(_) => Ok(ConnectionEnd::NotClosed),
    }
}

/// Waits until the collector closes its side. One that dies with unread data resets the connection, which is an error.
async fn closed(read: &mut (impl AsyncRead + Unpin)) -> io::Result<()> {
    loop {
        match read.read(&mut [0; 64]).await {
            Ok(0) => return Ok(()),
            Ok(_) => {}
            // Many collectors close the socket without ending TLS first.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            Err(error) => return Err(error),
        }
    }
}

fn tls_config(section: &SyslogSection) -> Result<ClientConfig, SyslogError> {
    let authority = |source| SyslogError::Authority { path: section.ca.clone(), source };
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_file_iter(&section.ca).map_err(authority)? {
        roots.add(certificate.map_err(authority)?)?;
    }
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots);
    let (Some(certificate), Some(private_key)) = (&section.certificate, &section.private_key) else {
        return Ok(builder.with_no_client_auth());
    };
    let chain = read_client_file(certificate, |text| CertificateDer::pem_slice_iter(text).collect())?;
    let key = read_client_file(private_key, PrivateKeyDer::from_pem_slice)?;
    builder.with_client_auth_cert(chain, key).map_err(SyslogError::ClientCertificate)
}

fn read_client_file<T>(path: &Path, parse: impl FnOnce(&[u8]) -> Result<T, pem::Error>) -> Result<T, SyslogError> {
    let parsed = read_pem(path).map_err(pem::Error::Io).and_then(|text| parse(text.as_bytes()));
    parsed.map_err(|source| SyslogError::ClientFile { path: path.to_owned(), source })
}

/// The start of a segment.
fn segment_start(directory: &LogDirectory, name: &str) -> Result<SyslogPosition, String> {
    let segment = Segment::open(directory, name).map_err(|error| error.to_string())?;
    Ok(SyslogPosition { name: name.to_owned(), offset: segment.offset(), next: segment.first() })
}

/// The start of the segment that has the record `from`, or of the first one after it.
fn find_position(directory: &LogDirectory, names: &[String], from: u64) -> Result<Option<SyslogPosition>, String> {
    let mut position: Option<SyslogPosition> = None;
    for name in names {
        let start = segment_start(directory, name)?;
        if start.next > from && position.is_some() {
            break;
        }
        position = Some(start);
    }
    Ok(position)
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn end_without_a_close_needs_a_handshake_and_confirms_nothing() {
        let (mut read, collector) = tokio::io::duplex(1);
        let hangs = || ready(Err("connecting timed out".to_owned()));
        assert!(await_end(&mut read, Duration::ZERO, hangs()).await.is_err());
        assert_eq!(await_end(&mut read, Duration::ZERO, ready(Ok(()))).await, Ok(ConnectionEnd::NotClosed));
        drop(collector);
        assert!(await_end(&mut read, DEADLINE, hangs()).await.is_ok(), "a close needs no handshake");
    }
}
