//! A mail server that takes its time, as those do that check addresses and look for viruses (RFC 5321, section 4.5.3.2).
//! It accepts addresses beyond ASCII only after `SMTPUTF8` (RFC 6531).

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

/// The server pauses before it accepts this recipient. For all others it pauses before it accepts the mail.
pub const SLOW_RECIPIENT: &str = "slow@example.org";

/// Speaks SMTP without TLS.
#[derive(Clone)]
pub struct SlowMailServer {
    pub port: u16,
    pause: Duration,
    recipients: Arc<Mutex<Vec<String>>>,
    texts: Arc<Mutex<Vec<(String, String)>>>,
}

impl SlowMailServer {
    pub async fn start(pause: Duration) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let server =
            Self { port: listener.local_addr()?.port(), pause, recipients: Arc::default(), texts: Arc::default() };
        let serving = server.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serving.clone().serve(stream));
            }
        });
        Ok(server)
    }

    /// The recipient of each mail whose sender waited for the last answer.
    pub fn recipients(&self) -> Vec<String> {
        self.recipients.lock().map(|recipients| recipients.clone()).unwrap_or_default()
    }

    /// Each mail with its headers, as it came but for the line ends.
    pub fn texts(&self) -> Vec<String> {
        self.addressed_texts().into_iter().map(|(_, text)| text).collect()
    }

    /// The same, each behind its recipient.
    pub fn addressed_texts(&self) -> Vec<(String, String)> {
        self.texts.lock().map(|texts| texts.clone()).unwrap_or_default()
    }

    async fn serve(self, stream: TcpStream) -> Result<()> {
        let (read, mut write) = stream.into_split();
        let mut lines = BufReader::new(read).lines();
        let mut is_international = false;
        let mut recipient = String::new();
        write.write_all(b"220 ready\r\n").await?;
        while let Some(line) = lines.next_line().await? {
            let answer = match line.split(' ').next().unwrap_or_default() {
                "EHLO" => "250-hello\r\n250 SMTPUTF8",
                "MAIL" => {
                    is_international = line.ends_with(" SMTPUTF8");
                    "250 ok"
                }
                "RCPT" if !line.is_ascii() && !is_international => "553 5.6.7 this address needs SMTPUTF8",
                "RCPT" => {
                    line.split(['<', '>']).nth(1).context("an address")?.clone_into(&mut recipient);
                    if recipient == SLOW_RECIPIENT {
                        sleep(self.pause).await;
                    }
                    "250 ok"
                }
                "DATA" => {
                    write.write_all(b"354 go on\r\n").await?;
                    let mut text = Vec::new();
                    loop {
                        match lines.next_line().await?.context("the mail is cut short")? {
                            line if line == "." => break,
                            line => text.push(line),
                        }
                    }
                    self.texts.lock().ok().context("a test failed")?.push((recipient.clone(), text.join("\n")));
                    if recipient != SLOW_RECIPIENT {
                        sleep(self.pause).await;
                    }
                    "250 accepted"
                }
                "QUIT" => {
                    self.recipients.lock().ok().context("a test failed")?.push(std::mem::take(&mut recipient));
                    "221 bye"
                }
                _ => "502 unknown command",
            };
            write.write_all(format!("{answer}\r\n").as_bytes()).await?;
        }
        Ok(())
    }
}
