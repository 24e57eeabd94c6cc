//! Sends mail through the server in the configuration. All commands that the server may refuse come before the notice
//! is marked as being sent. Only the message itself follows.

use std::error::Error;
use std::io;
use std::time::Duration;

use chat::limits;
use cluster::jobs::{Job, Jobs};
use futures_util::FutureExt;
use lettre::message::header::{self, ContentType, HeaderName, HeaderValue};
use lettre::message::{Mailbox, Mailboxes, Message};
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, Extension, MailParameter};
use lettre::transport::smtp::response::Severity;
use lettre::{Address, transport::smtp};
use node_base::config::{self, MailEncryption, MailSection, NotifySection};
use node_base::mail_address;
use node_base::net::outbound::read_ca;
use node_control::status::ONLY_OWN_DOMAIN;
use security::incident::Draft;
use serde::{Deserialize, Deserializer, Serialize};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::mail_refusals::{RefusalHistory, blames_recipient, without_recipient};
use super::once::{NoticeLedger, NoticeMark};
use super::stop::{MailStop, StopDelay};
use super::{NotifyError, SendError, SendOutcome};

/// The time for a connection, until the server greets. Servers that wait for TLS never do.
const GREETING_TIMEOUT: Duration = Duration::from_secs(20);
/// The time for the server to accept sender and recipient.
const RECIPIENT_TIMEOUT: Duration = Duration::from_millis(limits::MAIL_RECIPIENT_MS);
/// The time for the server to accept the mail. Some look for viruses first (RFC 5321, 4.5.3.2.6).
const ANSWER_TIMEOUT: Duration = Duration::from_millis(limits::MAIL_ANSWER_MS);
/// The answer to QUIT changes nothing, so it must not hold up the queue or a stop.
const QUIT_TIMEOUT: Duration = Duration::from_secs(2);
/// The time for which another node may be sending the same notice.
const OTHER_NODE_TIMEOUT: Duration = Duration::from_secs(10);
/// Lines that are ignored behind the answer to DATA.
const STRAY_LINES: usize = 16;
/// Microsoft 365 accepts no more from one account.
pub(super) const CONNECTIONS: usize = 3;
/// An attempt that takes longer no longer counts among the connections, so that a few that hang do not stop all mail.
pub(super) const LONGEST_TURN: Duration = Duration::from_secs(30);

/// One mail to one recipient.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct OutgoingMail {
    #[serde(deserialize_with = "stored_address")]
    pub(super) to: Address,
    pub(super) draft: Draft,
    /// The address that ends mails of this kind (RFC 8058).
    pub(super) unsubscribe: Option<String>,
}

impl OutgoingMail {
    pub(super) fn new(to: Address, draft: Draft) -> Self {
        Self { to, draft, unsubscribe: None }
    }
}

/// One attempt to send a mail.
#[derive(Clone, Copy)]
pub(super) struct MailAttempt<'a> {
    pub(super) mail: &'a OutgoingMail,
    pub(super) once: &'a NoticeLedger,
    pub(super) mark: &'a NoticeMark,
    /// Runs directly before the text, because the steps before it can take minutes.
    pub(super) check_recipient: &'a (dyn Fn() -> Result<(), SendError> + Sync),
}

pub(super) fn stored_address<'de, D: Deserializer<'de>>(from: D) -> Result<Address, D::Error> {
    mail_address::parse(&String::deserialize(from)?).ok_or_else(|| serde::de::Error::custom("not a mail address"))
}

/// Waits for a turn, and runs the attempt to its end. The next one gets the turn after `longest` at the latest.
pub(super) async fn in_turn<T>(
    turns: &Semaphore,
    longest: Duration,
    mut attempt: impl Future<Output = T> + Unpin,
) -> T {
    let turn = turns.acquire().await;
    if let Ok(result) = timeout(longest, &mut attempt).await {
        return result;
    }
    drop(turn);
    attempt.await
}

/// Logs in at the mail server. Sends nothing.
pub(crate) async fn try_mail(notify: &NotifySection, section: &MailSection) -> Result<String, String> {
    let mailer = Mailer::new(notify, section, Jobs::default()).map_err(|error| error.to_string())?;
    mailer.check().await.map_err(|error| error.reason)
}

pub(super) struct Mailer {
    host: String,
    port: u16,
    encryption: MailEncryption,
    tls: TlsParameters,
    from: Mailbox,
    credentials: Option<(String, Zeroizing<String>)>,
    connections: Semaphore,
    pub(super) stop: MailStop,
    jobs: Jobs,
    refusals: parking_lot::Mutex<RefusalHistory>,
}

impl Mailer {
    pub(super) fn new(notify: &NotifySection, section: &MailSection, jobs: Jobs) -> Result<Self, NotifyError> {
        let (host, port) = section.server.rsplit_once(':').expect("the configuration was checked");
        let host = host.trim_matches(['[', ']']).to_owned();
        let encryption = section.encryption();
        let password = section.password_file.as_deref().map(config::read_secret_text).transpose()?;
        Ok(Self {
            port: port.parse().expect("the configuration was checked"),
            tls: tls_parameters(notify, encryption, &host)?,
            encryption,
            from: mail_address::parse_sender(&section.from).expect("the configuration was checked"),
            credentials: password.map(|password| (section.user.clone(), password)),
            host,
            connections: Semaphore::new(CONNECTIONS),
            stop: MailStop::default(),
            jobs,
            refusals: Default::default(),
        })
    }

    /// Makes one attempt. This may take minutes, and must not be interrupted.
    pub(super) async fn send(&self, attempt: MailAttempt<'_>) -> Result<(SendOutcome, StopDelay), SendError> {
        // Otherwise a server that refuses it now would make it count as not sent.
        let turn = attempt.once.peek(attempt.mark, OTHER_NODE_TIMEOUT).await;
        let delay = self.stop.delay();
        if let Some(outcome) = turn.outcome() {
            return Ok((outcome, delay));
        }
        let outcome = in_turn(&self.connections, LONGEST_TURN, Box::pin(self.send_now(attempt))).await?;
        Ok((outcome, delay))
    }

    /// Ends the report of this recipient's failures, because no attempt will follow.
    pub(super) fn forget(&self, to: &Address) {
        drop(self.jobs.round_of_part(Job::Mail, &to.to_string()));
    }

    async fn send_now(&self, attempt: MailAttempt<'_>) -> Result<SendOutcome, SendError> {
        let mail = attempt.mail;
        let mut of_recipient = self.jobs.round_of_part(Job::Mail, &mail.to.to_string());
        let mut result = Box::pin(self.converse(attempt)).await;
        match &mut result {
            Ok(SendOutcome::Sent) => self.refusals.lock().on_accepted(&self.from.email, &mail.to),
            Ok(_) => {}
            Err(error) => error.reason = without_recipient(&error.reason, &self.from.email, &mail.to),
        }
        let mut of_server = self.jobs.round_of_part(Job::Mail, &self.host);
        // A wrong address is no trouble of the operator.
        let trouble = match &result {
            Ok(SendOutcome::Unknown) => Some("the mail server does not confirm that it accepted emails"),
            Err(SendError { reason, retry: true }) => Some(reason.as_str()),
            _ => None,
        };
        if let Some(trouble) = trouble {
            of_recipient.fail(&trouble);
            of_server.fail(&trouble);
        }
        result
    }

    async fn converse(&self, attempt: MailAttempt<'_>) -> Result<SendOutcome, SendError> {
        let MailAttempt { mail, once, mark, .. } = attempt;
        let message = self.message(mail, mark)?;
        let connection = self.stop.interruptible(Box::pin(self.prepare(&mail.to))).await??;
        let result = Box::pin(self.transmit(connection, &message, attempt)).await;
        if result.is_err() {
            once.withdraw(mark).await;
        }
        result
    }

    /// After an error, the server definitely does not have the mail.
    async fn transmit(
        &self,
        mut connection: AsyncSmtpConnection,
        message: &[u8],
        MailAttempt { mail, once, mark, check_recipient }: MailAttempt<'_>,
    ) -> Result<SendOutcome, SendError> {
        // No other node sends it during this time. A server discards a mail whose connection ends before its text.
        if let Some(outcome) = once.reserve(mark, OTHER_NODE_TIMEOUT).await.map_err(SendError::retryable)?.outcome() {
            return Ok(outcome);
        }
        check_recipient()?;
        self.check_open(&mut connection, &mail.to)?;
        match timeout(ANSWER_TIMEOUT, connection.message(message)).await {
            Ok(Ok(reply)) if reply.code().severity == Severity::PositiveCompletion => {
                once.confirm(mark).await;
                // The server has accepted the mail, whatever it responds to this.
                let _ = timeout(QUIT_TIMEOUT, connection.quit()).await;
                Ok(SendOutcome::Sent)
            }
            Ok(Err(error)) if is_answer(&error) => Err(self.refusal(&error, &mail.to)),
            _ => Ok(SendOutcome::Unknown),
        }
    }

    /// Fails if the server has given up while the notice was marked. Unlike stray lines, a closed connection can be read
    /// for ever without waiting.
    fn check_open(&self, connection: &mut AsyncSmtpConnection, to: &Address) -> Result<(), SendError> {
        for _ in 0..=STRAY_LINES {
            match connection.read_response().now_or_never() {
                None => return Ok(()),
                Some(Err(error)) if is_answer(&error) => return Err(self.refusal(&error, to)),
                Some(_) => {}
            }
        }
        Err(SendError::retryable(format!("the mail server {}:{} has closed the connection", self.host, self.port)))
    }

    /// Returns a connection on which the server waits for the message.
    async fn prepare(&self, to: &Address) -> Result<AsyncSmtpConnection, SendError> {
        let mut connection = self.connect().await?;
        timeout(RECIPIENT_TIMEOUT, self.name_recipient(&mut connection, to)).await.map_err(|_| self.slow())??;
        let reply = timeout(RECIPIENT_TIMEOUT, connection.command(Data)).await.map_err(|_| self.slow())?;
        let code = reply.map_err(|error| self.refusal(&error, to))?.code();
        // The server would read the text as commands.
        if code.severity != Severity::PositiveIntermediate {
            return Err(SendError::retryable(format!("the mail server answers DATA with {code}")));
        }
        Ok(connection)
    }

    /// Logs in, and asks whether the server would take a mail for another domain. Many report a missing login or a refused
    /// sender only then. Sends nothing.
    pub(super) async fn check(&self) -> Result<String, SendError> {
        let outside = Address::new_dangerous("postmaster", "example.com");
        let only_own = match self.ask_about(&outside).await? {
            Some(refusal) if self.ask_about(&self.from.email).await?.is_some() => {
                let advice = "check `user`, `password_file` and `from` in [notify.mail]";
                return Err(SendError::retryable(format!("{}: {advice}", refusal.reason)));
            }
            Some(refusal) => format!(", {ONLY_OWN_DOMAIN} {}: {}", self.from.email.domain(), refusal.reason),
            None => String::new(),
        };
        let encryption = match self.encryption {
            MailEncryption::Tls => "with TLS",
            MailEncryption::StartTls => "with STARTTLS",
            MailEncryption::None => "without encryption",
        };
        let login = if self.credentials.is_some() { "the login and the sender" } else { "the sender" };
        Ok(format!("answers {encryption}, and accepts {login}{only_own}"))
    }

    /// Returns a refusal that is not about the recipient. Debian's Postfix refuses to relay with a temporary code.
    async fn ask_about(&self, to: &Address) -> Result<Option<SendError>, SendError> {
        let mut connection = self.connect().await?;
        let asked = async {
            self.name_sender(&mut connection, false).await.map_err(|error| self.send_error(&error))?;
            let refusal = connection.command(Rcpt::new(to.clone(), Vec::new())).await.err();
            let _ = connection.quit().await;
            let refusal = refusal
                .filter(|error| is_answer(error) && !blames_recipient(&innermost_cause(error), &self.from.email, to));
            Ok(refusal.map(|error| self.send_error(&error)))
        };
        timeout(RECIPIENT_TIMEOUT, asked).await.map_err(|_| self.slow())?
    }

    fn message(&self, mail: &OutgoingMail, mark: &NoticeMark) -> Result<Vec<u8>, SendError> {
        let header = |name, text: String| HeaderValue::new(HeaderName::new_from_ascii_str(name), text);
        let OutgoingMail { to, draft, unsubscribe } = mail;
        // The id is the same for every attempt, so that servers and mail programs can recognise a duplicate.
        let id = format!("<{}@{}>", storage::hex(&mark.key), self.from.email.domain());
        // The builder parses its addresses again, by a stricter rule than ours. So the real ones are set afterwards.
        let placeholder = Mailbox::from(Address::new_dangerous("nobody", "localhost"));
        let mut built = Message::builder()
            .from(placeholder.clone())
            .to(placeholder)
            .subject(draft.subject.replace('\n', " "))
            .message_id(Some(id))
            .raw_header(header("Auto-Submitted", "auto-generated".to_owned()))
            .header(ContentType::TEXT_PLAIN);
        if let Some(address) = unsubscribe {
            built = built
                .raw_header(header("List-Unsubscribe", format!("<{address}>")))
                .raw_header(header("List-Unsubscribe-Post", "List-Unsubscribe=One-Click".to_owned()));
        }
        let mut message = built.body(draft.body.clone()).map_err(|error| SendError::permanent(error.to_string()))?;
        message.headers_mut().set(header::From::from(Mailboxes::from(self.from.clone())));
        message.headers_mut().set(header::To::from(Mailboxes::from(Mailbox::from(to.clone()))));
        Ok(message.formatted())
    }

    /// Connects and logs in.
    async fn connect(&self) -> Result<AsyncSmtpConnection, SendError> {
        let mut connection = match timeout(GREETING_TIMEOUT, self.open(self.encryption)).await {
            Ok(Ok(connection)) => connection,
            Ok(Err(error)) if is_answer(&error) => return Err(self.send_error(&error)),
            failed => return Err(self.explain_failure(failed.ok().and_then(Result::err)).await),
        };
        if let Some((user, password)) = &self.credentials {
            let credentials = Credentials::new(user.clone(), password.to_string());
            let login = connection.auth(&[Mechanism::Plain, Mechanism::Login], &credentials);
            let login = timeout(RECIPIENT_TIMEOUT, login).await.map_err(|_| self.slow())?;
            login.map_err(|error| self.send_error(&error))?;
        }
        Ok(connection)
    }

    async fn open(&self, encryption: MailEncryption) -> Result<AsyncSmtpConnection, smtp::Error> {
        let name = ClientId::Domain(self.from.email.domain().to_owned());
        let server = (self.host.as_str(), self.port);
        let tls = (encryption == MailEncryption::Tls).then(|| self.tls.clone());
        let mut connection =
            AsyncSmtpConnection::connect_tokio1(server, Some(GREETING_TIMEOUT), &name, tls, None).await?;
        if encryption == MailEncryption::StartTls {
            connection.starttls(self.tls.clone(), &name).await?;
        }
        Ok(connection)
    }

    /// There is no connection. The reason may be that the server expects encryption to begin in another way.
    async fn explain_failure(&self, error: Option<smtp::Error>) -> SendError {
        let server = format!("the mail server {}:{}", self.host, self.port);
        let speaks = async |encryption| {
            let connection = timeout(GREETING_TIMEOUT, self.open(encryption)).await.ok()?.ok()?;
            Some(connection.can_starttls())
        };
        match self.encryption {
            // A server that speaks TLS without a valid certificate would not greet.
            MailEncryption::Tls if !error.as_ref().is_some_and(is_without_tls) => {}
            MailEncryption::Tls => match speaks(MailEncryption::None).await {
                Some(true) => {
                    let advice = "speaks STARTTLS: set `starttls = true` in [notify.mail]";
                    return SendError::retryable(format!("{server} {advice}"));
                }
                Some(false) => return SendError::retryable(format!("{server} offers no encryption")),
                None => {}
            },
            MailEncryption::StartTls => {
                if speaks(MailEncryption::Tls).await.is_some() {
                    let advice = "speaks TLS from the first byte: set `starttls = false` in [notify.mail]";
                    return SendError::retryable(format!("{server} {advice}"));
                }
                if speaks(MailEncryption::None).await == Some(false) {
                    return SendError::retryable(format!("{server} offers no encryption"));
                }
            }
            MailEncryption::None => {}
        }
        error.map_or_else(|| self.slow(), |error| self.send_error(&error))
    }

    async fn name_recipient(&self, connection: &mut AsyncSmtpConnection, to: &Address) -> Result<(), SendError> {
        let is_international = !AsRef::<str>::as_ref(to).is_ascii();
        if is_international && !connection.server_info().supports_feature(Extension::SmtpUtfEight) {
            return Err(SendError::permanent("the mail server does not accept non-ASCII addresses"));
        }
        self.name_sender(connection, is_international).await.map_err(|error| self.send_error(&error))?;
        connection.command(Rcpt::new(to.clone(), Vec::new())).await.map(drop).map_err(|error| self.refusal(&error, to))
    }

    async fn name_sender(
        &self,
        connection: &mut AsyncSmtpConnection,
        is_international: bool,
    ) -> Result<(), smtp::Error> {
        let parameters = if is_international { vec![MailParameter::SmtpUtfEight] } else { Vec::new() };
        connection.command(Mail::new(Some(self.from.email.clone()), parameters)).await.map(drop)
    }

    fn slow(&self) -> SendError {
        SendError::retryable(format!("the mail server {}:{} is too slow", self.host, self.port))
    }

    /// A permanent refusal is final only if it is about this mail.
    fn refusal(&self, error: &smtp::Error, to: &Address) -> SendError {
        let is_final = error.is_permanent()
            && (blames_recipient(&innermost_cause(error), &self.from.email, to)
                || self.refusals.lock().is_final(&self.from.email, to, node_base::clock::unix_ms()));
        SendError { retry: !is_final, ..self.send_error(error) }
    }

    /// The server's operator can mend any other error, such as a refused login, while the mail waits.
    fn send_error(&self, error: &smtp::Error) -> SendError {
        let why = innermost_cause(error);
        let reason = match error.status() {
            Some(code) => format!("the mail server {}:{} answers {code}: {why}", self.host, self.port),
            None => format!("the mail server {}:{}: {why}", self.host, self.port),
        };
        SendError::retryable(reason)
    }
}

/// For an answer, this is its text. The error itself repeats its causes.
fn innermost_cause(error: &smtp::Error) -> String {
    let innermost = std::iter::successors(error.source(), |cause| (*cause).source()).last();
    innermost.map_or_else(|| error.to_string(), ToString::to_string)
}

/// True if the server said that it refuses.
fn is_answer(error: &smtp::Error) -> bool {
    error.is_transient() || error.is_permanent()
}

/// True if the server answered something else than TLS.
fn is_without_tls(error: &smtp::Error) -> bool {
    let mut chain = std::iter::successors(Some(error as &dyn Error), |&error| error.source());
    chain.any(|error| {
        let error = match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
            Some(inner) => inner.downcast_ref::<rustls::Error>(),
            None => error.downcast_ref::<rustls::Error>(),
        };
        matches!(error, Some(rustls::Error::InvalidMessage(_)))
    })
}

/// Without encryption no certificates are needed.
fn tls_parameters(
    notify: &NotifySection,
    encryption: MailEncryption,
    host: &str,
) -> Result<TlsParameters, NotifyError> {
    let mut builder = TlsParameters::builder(host.to_owned()).certificate_store(CertificateStore::None);
    if encryption != MailEncryption::None {
        for certificate in read_ca(&notify.ca)? {
            builder = builder.add_root_certificate(Certificate::from_der(certificate.to_vec())?);
        }
    }
    Ok(builder.build_rustls()?)
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn an_attempt_that_hangs_lets_the_next_one_begin_and_goes_on() {
        let turns = Semaphore::new(1);
        let (answer, answered) = oneshot::channel();
        let hanging = in_turn(&turns, Duration::ZERO, answered);
        let next = in_turn(&turns, Duration::ZERO, Box::pin(async move { answer.send("accepted") }));
        let both = timeout(LONGEST_TURN, futures_util::future::join(hanging, next)).await;
        assert_eq!(both.unwrap(), (Ok("accepted"), Ok(())));
    }
}
