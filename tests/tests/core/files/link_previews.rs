//! A node makes previews of a site that its operator has named, and reaches no other private server.

use std::sync::{Arc, Mutex};

use anyhow::{Context, Result, ensure};
use tests::TestStage;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The beginning of a PNG picture of one pixel.
const PICTURE: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01";
/// In Latin-1.
const PAGE: &[u8] = b"<meta charset=iso-8859-1><title>St\xfchle</title>\
    <meta property=og:image content=large.png><meta name=twitter:image content=seat.png>";

/// Answers one request, and notes its path.
async fn answer(stream: TcpStream, other_port: u16, paths: &Mutex<Vec<String>>) -> Result<()> {
    let mut stream = BufReader::new(stream);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        ensure!(stream.read_line(&mut head).await? > 0, "the request ends early");
    }
    let path = head.split(' ').nth(1).context("a path")?;
    paths.lock().map_err(|_| anyhow::anyhow!("the test failed"))?.push(path.to_owned());
    let other_page = format!("<title>Other</title><meta property=og:image content=http://127.0.0.1:{other_port}/>");
    let large = [PICTURE, vec![0; 200_000].as_slice()].concat();
    let (status, header, body): (_, _, &[u8]) = match path {
        "/short" => (302, "location: /chairs/oak".to_owned(), b""),
        "/chairs/oak" if !head.contains("seen=1") => (302, "location: oak\r\nset-cookie: seen=1".to_owned(), b""),
        "/chairs/large.png" => (200, "content-type: image/png".to_owned(), large.as_slice()),
        "/chairs/oak" => (200, "content-type: text/html".to_owned(), PAGE),
        "/chairs/seat.png" => (200, "content-type: text/plain".to_owned(), PICTURE),
        "/other-picture" => (200, "content-type: text/html".to_owned(), other_page.as_bytes()),
        "/other-port" => (302, format!("location: http://127.0.0.1:{other_port}/"), b""),
        "/circle" => (302, "location: /circle".to_owned(), b""),
        _ => (404, "content-type: text/html".to_owned(), b"<title>Not found</title>"),
    };
    let head = format!("HTTP/1.1 {status} \r\n{header}\r\ncontent-length: {}\r\n\r\n", body.len());
    Ok(stream.write_all(&[head.as_bytes(), body].concat()).await?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_is_fetched_once_for_all_and_leads_to_no_other_private_server() -> Result<()> {
    let site = TcpListener::bind("127.0.0.1:0").await?;
    let other = std::net::TcpListener::bind("127.0.0.1:0")?;
    let address = site.local_addr()?;
    let other_port = other.local_addr()?.port();
    let paths = Arc::new(Mutex::new(Vec::new()));
    let noted = paths.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = site.accept().await {
            // A request without an answer makes an assertion below fail.
            drop(answer(stream, other_port, &noted).await);
        }
    });
    let requested = || paths.lock().map(|paths| paths.clone()).unwrap_or_default();
    let settings = format!("\n[outbound]\nlink_previews = true\npreview_sites = [\"{address}\"]\n");
    let stage = TestStage::configured(1, 1, &settings).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let (bob, _events) = stage.connect("bob", &[1]).await?;
    let link = |path: &str| format!("http://{address}{path}");

    // Two users see a new link at once, and one of them again later.
    let (first, second) = tokio::try_join!(alice.link_preview(link("/short")), bob.link_preview(link("/short")))?;
    assert_eq!(first, second);
    assert_eq!(first, bob.link_preview(link("/short")).await?);
    let preview = first.context("a preview")?;
    assert_eq!((preview.url, preview.title.as_str()), (link("/short"), "Stühle"));
    ensure!(preview.image.is_some_and(|image| image.starts_with("data:image/png;base64,iVBOR")));
    assert_eq!(requested(), ["/short", "/chairs/oak", "/chairs/oak", "/chairs/large.png", "/chairs/seat.png"]);

    // Neither a user, nor a redirect, nor a picture leads to a server that the operator has not named.
    for url in [format!("http://127.0.0.1:{other_port}/"), link("/other-port"), link("/circle"), link("/missing")] {
        assert_eq!(alice.link_preview(&url).await?, None, "{url}");
    }
    let preview = alice.link_preview(link("/other-picture")).await?.context("a preview without a picture")?;
    assert_eq!((preview.title.as_str(), preview.image), ("Other", None));
    other.set_nonblocking(true)?;
    ensure!(other.accept().is_err(), "the other server was called");

    let log = std::fs::read_to_string(stage.cluster.log(1))?;
    ensure!(!log.is_empty() && !log.contains("/short") && !log.contains("/other-port"), "{log}");
    Ok(())
}
