//! An echo server on the code of client connections, for WebSocket conformance tests. The program never calls it,
//! so the linker leaves it out.

use std::convert::Infallible;
use std::io;
use std::net::TcpListener;

use actix::{Actor, ActorContext, Context, Handler};
use actix_codec::Framed;
use actix_http::body::BodySize;
use actix_http::{HttpService, Request, Response, h1, ws};
use actix_service::fn_service;
use actix_web::dev::Server;
use chat::errors::CloseCode;
use futures_util::SinkExt;
use tokio::net::TcpStream;

use super::pump::MessageFormat;
use super::serve_websocket;
use super::{Inbound, InputEnd, OutgoingQueue};
use crate::clock::now_ms;

/// Serves the listener on the calling thread until the process ends. It uses no TLS and accepts any subprotocol.
pub fn serve(listener: TcpListener) -> io::Result<()> {
    let service = || {
        HttpService::build()
            .tcp_nodelay(true)
            .upgrade(fn_service(upgrade))
            .finish(fn_service(async |_: Request| Ok::<_, Infallible>(Response::not_found())))
            .tcp()
    };
    actix::System::new().block_on(async { Server::build().workers(1).listen("echo", listener, service)?.run().await })
}

async fn upgrade((request, mut framed): (Request, Framed<TcpStream, h1::Codec>)) -> Result<(), Infallible> {
    let Ok(mut response) = ws::handshake(request.head()) else { return Ok(()) };
    drop(request);
    let response = response.finish().drop_body();
    if framed.send((response, BodySize::None).into()).await.is_ok() {
        let queue = OutgoingQueue::new(now_ms());
        let echo = Echo(queue.clone());
        actix::spawn(serve_websocket(framed, queue, MessageFormat::Echo, Box::new(move || echo.start().recipient())));
    }
    Ok(())
}

/// Takes the place of a session.
struct Echo(OutgoingQueue);

impl Actor for Echo {
    type Context = Context<Self>;
}

impl Handler<Inbound> for Echo {
    type Result = ();

    fn handle(&mut self, inbound: Inbound, context: &mut Self::Context) {
        self.0.on_handled(&inbound);
        if let Inbound::Text(text) = inbound {
            self.0.push(text, now_ms());
        }
        // A session reacts in the same way.
        match self.0.reached_end() {
            None => {}
            Some(InputEnd::Gone | InputEnd::Closed) => {
                self.0.finish();
                context.stop();
            }
            Some(InputEnd::TooLarge) => self.0.close(CloseCode::FrameTooLarge),
            Some(InputEnd::NotWebSocket) => self.0.close(CloseCode::NotWebSocket),
            Some(InputEnd::NotText) => self.0.close(CloseCode::NotText),
        }
    }
}
