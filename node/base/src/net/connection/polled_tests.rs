//! The pump of long polling, with a queue that the test fills in the session's place.

use actix::{Actor, Context, Handler, System};
use chat::errors::CloseCode;
use chat::limits;
use tokio::sync::{mpsc, oneshot};

use super::polled::{PollingAnswer, PollingCall, PollingRequest, serve_polling};
use super::{Inbound, InputEnd, OutgoingQueue};

struct SilentSession;

impl Actor for SilentSession {
    type Context = Context<Self>;
}

impl Handler<Inbound> for SilentSession {
    type Result = ();

    fn handle(&mut self, _: Inbound, _: &mut Self::Context) {}
}

async fn start() -> (OutgoingQueue, mpsc::Sender<PollingCall>) {
    let queue = OutgoingQueue::new(0);
    let (calls, receiver) = mpsc::channel(8);
    actix::spawn(serve_polling(queue.clone(), SilentSession.start().recipient(), receiver));
    assert_eq!(call(&calls, PollingRequest::Check).await, Ok(PollingAnswer::Open { is_authenticated: false }));
    (queue, calls)
}

fn call(calls: &mpsc::Sender<PollingCall>, request: PollingRequest) -> oneshot::Receiver<PollingAnswer> {
    let (reply, answer) = oneshot::channel();
    calls.try_send((request, reply)).unwrap();
    answer
}

#[test]
fn input_waits_while_the_client_does_not_read() {
    System::new().block_on(async {
        let (queue, calls) = start().await;
        queue.push("1".repeat(limits::SESSION_CREDIT_BYTES).into(), 0);
        let mut sent = call(&calls, PollingRequest::Send { first: 0, lines: "{}".into() });
        call(&calls, PollingRequest::Check).await.unwrap();
        assert_eq!(sent.try_recv(), Err(oneshot::error::TryRecvError::Empty));
        assert_eq!(queue.stalled_ms(limits::SLOW_CONSUMER_MS), limits::SLOW_CONSUMER_MS);

        call(&calls, PollingRequest::Receive { first: 0 }).await.unwrap();
        assert_eq!(sent.await, Ok(PollingAnswer::Done));
    });
}

#[test]
fn the_close_code_outlives_the_session_but_a_backlog_does_not() {
    System::new().block_on(async {
        for (frame, kept) in [("1".to_owned(), "1"), ("1".repeat(limits::FRAME_BYTES), "")] {
            let (queue, calls) = start().await;
            queue.push(frame.into(), 0);
            queue.close(CloseCode::Revoked);
            queue.abort();
            let expected = format!(r#"{{"first":0,"frames":[{kept}],"close":4504}}"#);
            let answer = call(&calls, PollingRequest::Receive { first: 0 }).await;
            assert_eq!(answer, Ok(PollingAnswer::Frames(expected.into())));
            calls.closed().await;
            assert_eq!(queue.input_end(), Some(InputEnd::Gone));
        }
    });
}
