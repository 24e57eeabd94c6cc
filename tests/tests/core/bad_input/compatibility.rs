//! Unusual input whose handling depends on a library's version.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;
use tests::http::HttpBackend;
use tests::slow_mail::SlowMailServer;
use tests::{TestStage, until};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::listeners::connect;
use super::tls_of;

#[tokio::test]
async fn unusual_requests_get_the_expected_status() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let config = stage.cluster.config(1)?;
    let (tls, _) = tls_of(&stage, 1)?;
    for (port, json_path) in [(config.client.listen, "/v1/providers/begin"), (config.admin.listen, "/v1/login/begin")] {
        for (head, status) in [
            // The health check of HAProxy.
            ("GET /readyz HTTP/1.0", "200"),
            ("GET /readyz HTTP/1.1", "400"),
            ("GET /missing HTTP/1.1\r\nhost: localhost", "404"),
            ("DELETE /readyz HTTP/1.1\r\nhost: localhost", "404"),
            (&format!("POST {json_path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: text/plain"), "400"),
            ("GET /readyz HTTP/1.1\r\nhost: localhost\r\ncontent-type: a/b\r\ncontent-type: c/d", "400"),
            ("GET /readyz HTTP/1.1\r\nhost:", "400"),
        ] {
            let mut stream = connect(port, Some(&tls)).await?;
            stream.write_all(format!("{head}\r\n\r\n").as_bytes()).await?;
            stream.flush().await?;
            let mut line = [0; "HTTP/1.1 200".len()];
            stream.read_exact(&mut line).await?;
            ensure!(line.ends_with(status.as_bytes()), "{head:?} at {port}: {}", line.escape_ascii());
        }
    }
    Ok(())
}

#[tokio::test]
async fn mail_reaches_a_domain_with_an_underscore() -> Result<()> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    let stage = TestStage::configured(1, 1, &mail.settings()).await?;
    let address = "ann@my_corp.example";
    HttpBackend::of(&stage, 1).await?.done("POST", "/v1/invitations", Some(json!({"mail_address": address}))).await?;
    until("the mail arrives", async || Ok(mail.recipients() == [address])).await?;
    let text = mail.texts().concat();
    ensure!(text.contains("From: chat@bell") && text.contains(&format!("To: {address}")), "{text}");
    Ok(())
}
