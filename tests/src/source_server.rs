//! A stand-in on loopback for the servers of another chat service: it answers GET requests.

use std::sync::{Arc, Mutex};

use anyhow::Result;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

use crate::outside::HookCall;

/// A response of a [`SourceServer`].
#[derive(Debug, Default)]
pub struct SourceAnswer {
    pub status: u16,
    /// Whole lines, such as `location: /other`.
    pub headers: Vec<String>,
    pub body: Vec<u8>,
    /// The connection ends after so many bytes of the body.
    pub cut_after: Option<usize>,
}

impl SourceAnswer {
    pub fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self { status, body: body.into(), ..Self::default() }
    }

    pub fn with(mut self, header: impl Into<String>) -> Self {
        self.headers.push(header.into());
        self
    }
}

/// Stops listening when it is dropped.
pub struct SourceServer {
    /// The address and the port.
    pub host: String,
    requests: Arc<Mutex<Vec<HookCall>>>,
    listening: JoinHandle<()>,
}

impl SourceServer {
    /// `answer` gets the path with its query, and the request.
    pub async fn start(answer: impl Fn(&str, &HookCall) -> SourceAnswer + Send + Sync + 'static) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let host = listener.local_addr()?.to_string();
        let requests: Arc<Mutex<Vec<HookCall>>> = Arc::default();
        let seen = requests.clone();
        let answer = Arc::new(move |request: HookCall| {
            let response = answer(request.head.split(' ').nth(1).unwrap_or_default(), &request);
            seen.lock().expect("no test has failed").push(request);
            response
        });
        let listening = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let answer = answer.clone();
                // The caller may be gone before the end.
                tokio::spawn(async move { drop(serve(stream, &*answer).await) });
            }
        });
        Ok(Self { host, requests, listening })
    }

    pub fn requests(&self) -> Vec<HookCall> {
        self.requests.lock().expect("no test has failed").clone()
    }
}

impl Drop for SourceServer {
    fn drop(&mut self) {
        self.listening.abort();
    }
}

async fn serve(mut stream: TcpStream, answer: &(impl Fn(HookCall) -> SourceAnswer + Sync)) -> Result<()> {
    loop {
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            if stream.read_buf(&mut head).await? == 0 {
                return Ok(());
            }
        }
        let request = HookCall { head: String::from_utf8(head)?, ..HookCall::default() };
        let SourceAnswer { status, headers, body, cut_after } = answer(request);
        let headers: String = headers.iter().flat_map(|header| [header.as_str(), "\r\n"]).collect();
        let mut response =
            format!("HTTP/1.1 {status} Answer\r\n{headers}content-length: {}\r\n\r\n", body.len()).into_bytes();
        response.extend(&body[..cut_after.unwrap_or(body.len())]);
        stream.write_all(&response).await?;
        if cut_after.is_some() {
            return Ok(stream.shutdown().await?);
        }
    }
}
