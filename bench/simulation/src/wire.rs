//! Frames between clients and nodes: `[length u32][JSON]`.

use std::io;

use chat::parse::parse_frame;
use chat::wire::{ClientFrame, ServerFrame};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

pub(crate) async fn write(to: &mut (impl AsyncWrite + Unpin), frame: &[u8]) -> io::Result<()> {
    to.write_all(&[&(frame.len() as u32).to_be_bytes(), frame].concat()).await
}

pub(crate) async fn write_frame(to: &mut (impl AsyncWrite + Unpin), frame: &ServerFrame) -> io::Result<()> {
    write(to, frame.to_json().as_bytes()).await
}

pub(crate) async fn read_request(from: &mut (impl AsyncRead + Unpin)) -> io::Result<ClientFrame> {
    Ok(parse_frame(&read(from).await?).expect("simulated clients send valid frames"))
}

pub(crate) async fn read_frame(from: &mut (impl AsyncRead + Unpin)) -> io::Result<ServerFrame> {
    Ok(ServerFrame::from_json(&read(from).await?)?)
}

async fn read(from: &mut (impl AsyncRead + Unpin)) -> io::Result<String> {
    let mut frame = vec![0; from.read_u32().await? as usize];
    from.read_exact(&mut frame).await?;
    String::from_utf8(frame).map_err(io::Error::other)
}
