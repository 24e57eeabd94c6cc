//! A mail server that takes its time, as those do that check addresses and look for viruses (RFC 5321, section 4.5.3.2),
//! and that fails where a test wants it to. It accepts addresses beyond ASCII only after `SMTPUTF8` (RFC 6531).

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedRwLockWriteGuard, RwLock, Semaphore};
use tokio::time::sleep;

/// The server pauses before it accepts this recipient. For all others it pauses before it accepts the mail.
pub const SLOW_RECIPIENT: &str = "slow@example.org";

/// What a server answers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SmtpStep {
    Greeting,
    Hello,
    Login,
    Sender,
    Recipient,
    Data,
    EndOfData,
}

impl SmtpStep {
    pub const ALL: [Self; 7] =
        [Self::Greeting, Self::Hello, Self::Login, Self::Sender, Self::Recipient, Self::Data, Self::EndOfData];
}

/// What a server does instead of accepting a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SmtpFault {
    Temporary,
    Permanent,
    /// A permanent refusal whose code blames the recipient.
    NoMailbox,
    /// At the end of the data, the server keeps the mail.
    Cut,
    Silence,
}

#[derive(Default)]
struct MailState {
    recipients: Vec<String>,
    texts: Vec<(String, String)>,
    planned: VecDeque<(SmtpStep, SmtpFault)>,
    met: Vec<(SmtpStep, SmtpFault, String)>,
    turned_away: usize,
    held: Option<SmtpStep>,
    holds: usize,
    cut_short: usize,
    after_data: &'static str,
}

/// Speaks SMTP without TLS, and accepts any login.
#[derive(Clone)]
pub struct SlowMailServer {
    pub port: u16,
    pause: Duration,
    places: Arc<Semaphore>,
    gate: Arc<RwLock<()>>,
    state: Arc<Mutex<MailState>>,
}

impl SlowMailServer {
    pub async fn start(pause: Duration) -> Result<Self> {
        Self::taking_at_once(Semaphore::MAX_PERMITS, pause).await
    }

    /// It answers 432 to further connections, as Microsoft 365 does.
    pub async fn taking_at_once(mails: usize, pause: Duration) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let places = Arc::new(Semaphore::new(mails));
        let port = listener.local_addr()?.port();
        let server = Self { port, pause, places, gate: Arc::default(), state: Arc::default() };
        let serving = server.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serving.clone().serve(stream));
            }
        });
        Ok(server)
    }

    /// The section with which nodes send their mail here. More of its settings may follow.
    pub fn settings(&self) -> String {
        format!("\n[notify.mail]\nserver = \"127.0.0.1:{}\"\nfrom = \"chat@bell.example\"\ntls = false\n", self.port)
    }

    /// The recipient of each mail whose sender waited for the last answer.
    pub fn recipients(&self) -> Vec<String> {
        self.state().recipients.clone()
    }

    /// Each mail with its headers, as it came but for the line ends.
    pub fn texts(&self) -> Vec<String> {
        self.addressed_texts().into_iter().map(|(_, text)| text).collect()
    }

    /// The same, each behind its recipient.
    pub fn addressed_texts(&self) -> Vec<(String, String)> {
        self.state().texts.clone()
    }

    /// Each of the next connections meets one of these faults. This replaces those that none has met yet.
    pub fn plan(&self, faults: &[(SmtpStep, SmtpFault)]) {
        self.state().planned = faults.iter().copied().collect();
    }

    /// The faults so far, each with the recipient if the connection got that far.
    pub fn faults(&self) -> Vec<(SmtpStep, SmtpFault, String)> {
        self.state().met.clone()
    }

    /// The number of connections for which it had no place.
    pub fn turned_away(&self) -> usize {
        self.state().turned_away
    }

    /// The server does not answer this step until the result is dropped.
    pub async fn hold(&self, step: SmtpStep) -> OwnedRwLockWriteGuard<()> {
        self.state().held = Some(step);
        self.gate.clone().write_owned().await
    }

    /// The number of connections that have reached that step.
    pub fn holds(&self) -> usize {
        self.state().holds
    }

    /// The number of senders that left between DATA and the end of their text.
    pub fn cut_short(&self) -> usize {
        self.state().cut_short
    }

    /// The server sends this directly behind its next answer to DATA.
    pub fn say_after_data(&self, lines: &'static str) {
        self.state().after_data = lines;
    }

    fn state(&self) -> MutexGuard<'_, MailState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn serve(self, mut stream: TcpStream) -> Result<()> {
        // The place is free before the client learns that its turn is over.
        let last_words = match self.places.try_acquire() {
            Ok(_place) => self.converse(&mut stream).await?,
            Err(_) => {
                self.state().turned_away += 1;
                "432 4.3.2 too many connections\r\n"
            }
        };
        Ok(stream.write_all(last_words.as_bytes()).await?)
    }

    async fn pass_gate(&self, step: Option<SmtpStep>) {
        if step.is_some() && step == self.state().held {
            self.state().holds += 1;
            drop(self.gate.read().await);
        }
    }

    /// Returns the last answer, without sending it.
    async fn converse(&self, stream: &mut TcpStream) -> Result<&'static str> {
        let planned = self.state().planned.pop_front();
        let (read, mut write) = stream.split();
        let mut lines = BufReader::new(read).lines();
        let mut is_international = false;
        let mut recipient = String::new();
        let mut step = Some(SmtpStep::Greeting);
        let mut answer = "220 ready";
        loop {
            self.pass_gate(step).await;
            if let Some((at, fault)) = planned.filter(|(at, _)| Some(*at) == step) {
                self.state().met.push((at, fault, recipient));
                return Ok(match fault {
                    SmtpFault::Temporary => "451 4.3.0 try again later\r\n",
                    SmtpFault::Permanent => "550 5.7.1 refused\r\n",
                    SmtpFault::NoMailbox => "550 5.1.1 no such mailbox\r\n",
                    SmtpFault::Cut => "",
                    SmtpFault::Silence => lines.next_line().await.map(|_| "")?,
                });
            }
            let more = if step == Some(SmtpStep::Data) { std::mem::take(&mut self.state().after_data) } else { "" };
            write.write_all(format!("{answer}\r\n{more}").as_bytes()).await?;
            if step == Some(SmtpStep::Data) {
                let mut text = Vec::new();
                loop {
                    match lines.next_line().await {
                        Ok(Some(line)) if line == "." => break,
                        Ok(Some(line)) => text.push(line),
                        _ => {
                            self.state().cut_short += 1;
                            return Ok("");
                        }
                    }
                }
                if !matches!(planned, Some((_, SmtpFault::Temporary | SmtpFault::Permanent | SmtpFault::NoMailbox))) {
                    self.state().texts.push((recipient.clone(), text.join("\n")));
                }
                if recipient != SLOW_RECIPIENT {
                    sleep(self.pause).await;
                }
                step = Some(SmtpStep::EndOfData);
                answer = "250 accepted";
                continue;
            }
            let line = lines.next_line().await?.context("the client has left")?;
            (step, answer) = match line.split(' ').next().unwrap_or_default() {
                "EHLO" => (Some(SmtpStep::Hello), "250-hello\r\n250-AUTH PLAIN\r\n250 SMTPUTF8"),
                "AUTH" => (Some(SmtpStep::Login), "235 welcome"),
                "MAIL" => {
                    is_international = line.ends_with(" SMTPUTF8");
                    (Some(SmtpStep::Sender), "250 ok")
                }
                "RCPT" if !line.is_ascii() && !is_international => (None, "553 5.6.7 this address needs SMTPUTF8"),
                "RCPT" => {
                    line.split(['<', '>']).nth(1).context("an address")?.clone_into(&mut recipient);
                    if recipient == SLOW_RECIPIENT {
                        sleep(self.pause).await;
                    }
                    (Some(SmtpStep::Recipient), "250 ok")
                }
                "DATA" => (Some(SmtpStep::Data), "354 go on"),
                "QUIT" => {
                    self.state().recipients.push(recipient);
                    return Ok("221 bye\r\n");
                }
                _ => (None, "502 unknown command"),
            };
        }
    }
}
