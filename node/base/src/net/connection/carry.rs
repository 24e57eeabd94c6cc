//! Runs one WebSocket connection from its handshake to its end.

use actix_codec::{AsyncRead, AsyncWrite, Framed};
use actix_http::{h1, ws};
use actix_web_actors::ws::WebsocketContext;
use bytes::Bytes;
use chat::limits;

use super::guard::GuardedStream;
use super::pump::{MessageFormat, OpenSession, Pump};
use super::{OutgoingQueue, transport};

/// Serves a WebSocket until it ends. `open_session` starts the session actor.
pub fn serve_websocket<Io>(
    framed: Framed<Io, h1::Codec>,
    queue: OutgoingQueue,
    format: MessageFormat,
    open_session: OpenSession,
) -> impl Future<Output = ()>
where
    Io: AsyncRead + AsyncWrite + Unpin + 'static,
{
    let (incoming, outgoing) = {
        let parts = framed.into_parts();
        // A copy, so that the buffers of the handshake, 8 KiB each, are freed.
        transport::split(parts.io, Bytes::copy_from_slice(&parts.read_buf))
    };
    let (guarded, violation) = GuardedStream::new(incoming);
    let codec = ws::Codec::new().max_size(limits::FRAME_BYTES);
    let frames =
        WebsocketContext::with_codec(Pump::new(queue.clone(), format, violation, open_session), guarded, codec);
    outgoing.run(Box::pin(frames), queue)
}
