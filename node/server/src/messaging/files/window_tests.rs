//! The window, with a node whose responses the test gives.

use chat::limits::FILE_PART_BYTES;
use storage::files::FileSealer;
use tokio::sync::mpsc;

use super::super::turns::ActiveUploads;
use super::*;

const PART: u64 = FILE_PART_BYTES as u64;
const WINDOW: u64 = FILE_PARTS_AT_ONCE as u64;
const FILE: Uuid = Uuid::from_u128(1);

/// A request that waits for its response. Dropping it is a timeout.
struct OpenRequest {
    number: u64,
    response: oneshot::Sender<FileResponse>,
}

impl OpenRequest {
    fn give_part(self) {
        self.response.send(FileResponse::Part(Some(part(self.number)))).unwrap();
    }

    fn written(self) {
        self.response.send(FileResponse::Written(PartWritten::Until((self.number + 1) * PART))).unwrap();
    }

    fn refuse(self, stored: u64) {
        self.response.send(FileResponse::Written(PartWritten::Elsewhere(stored))).unwrap();
    }
}

struct OtherNode {
    link: PartLink,
    requests: mpsc::UnboundedReceiver<OpenRequest>,
}

impl OtherNode {
    fn new(windows: &PartWindows, node: NodeId) -> Self {
        let (sender, requests) = mpsc::unbounded_channel();
        let send: SendRequest = Arc::new(move |request| {
            let number = match request {
                FileRequest::Part { number, .. } => number,
                FileRequest::Put { at, .. } => at / PART,
                other => panic!("{other:?}"),
            };
            let (response, answered) = oneshot::channel();
            let _ = sender.send(OpenRequest { number, response });
            answered.map(Result::ok).boxed()
        });
        Self { link: windows.link(node, false, send), requests }
    }

    /// Returns the requests that are sent until all tasks wait. Tests have one thread, and no task has a timer.
    async fn arrived(&mut self) -> Vec<OpenRequest> {
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
        std::iter::from_fn(|| self.requests.try_recv().ok()).collect()
    }

    fn write(&self, parts: u64) -> JoinHandle<Result<(), PutFailure>> {
        let mut writer = self.link.clone().writer(FILE, None);
        tokio::spawn(async move {
            for number in 0..parts {
                writer.put(number * PART, part(number), PartFor::Growth).await?;
            }
            writer.settle().await
        })
    }

    /// The task returns the first part, and a reader that nobody asks for more.
    fn read_first_of(&self, parts: u64) -> JoinHandle<(Option<SealedPart>, ReadAhead)> {
        let mut reader = self.link.clone().reader(FILE);
        tokio::spawn(async move { (reader.part(0, parts).await, reader) })
    }
}

fn part(number: u64) -> SealedPart {
    sealer().seal(number, b"bytes")
}

fn sealer() -> FileSealer {
    FileSealer::new(FILE, &[7; 32])
}

fn numbers(requests: &[OpenRequest]) -> Vec<u64> {
    requests.iter().map(|request| request.number).collect()
}

#[tokio::test]
async fn a_reader_requests_a_window_of_parts_and_each_of_its_range_once() {
    let mut node = OtherNode::new(&PartWindows::default(), 2);
    let mut reader = node.link.clone().reader(FILE);
    let end = 1 + WINDOW + 2;
    let reading = tokio::spawn(async move {
        for number in 1..end {
            sealer().open(number, &reader.part(number, end).await.unwrap()).unwrap();
        }
    });
    for expected in [1..1 + WINDOW, 1 + WINDOW..end, end..end] {
        let requests = node.arrived().await;
        assert_eq!(numbers(&requests), Vec::from_iter(expected));
        requests.into_iter().rev().for_each(OpenRequest::give_part);
    }
    reading.await.unwrap();
}

#[tokio::test]
async fn transfers_share_the_window_of_their_node_and_fail_together_if_it_is_silent() {
    let windows = PartWindows::default();
    let mut silent = OtherNode::new(&windows, 2);
    let mut other = OtherNode::new(&windows, 3);
    let writers = [silent.write(20), silent.write(20)];
    let reader = silent.read_first_of(20);
    let unanswered = silent.arrived().await;
    assert_eq!(unanswered.len(), FILE_PARTS_AT_ONCE);

    let elsewhere = other.write(WINDOW);
    other.arrived().await.into_iter().for_each(OpenRequest::written);
    assert_eq!(elsewhere.await.unwrap(), Ok(()));

    drop(unanswered);
    assert!(silent.arrived().await.is_empty());
    for writer in writers {
        assert_eq!(writer.await.unwrap(), Err(PutFailure::Stopped));
    }
    assert!(reader.await.unwrap().0.is_none());

    let later = silent.write(1);
    silent.arrived().await.into_iter().for_each(OpenRequest::written);
    assert_eq!(later.await.unwrap(), Ok(()));
}

#[tokio::test]
async fn readers_that_stand_still_have_bounded_memory_and_no_place_in_the_window() {
    let mut node = OtherNode::new(&PartWindows::default(), 2);
    let mut readers = Vec::new();
    let mut parts = 0;
    for _ in 0..PARTS_AHEAD {
        let reading = node.read_first_of(20);
        let requests = node.arrived().await;
        parts += requests.len();
        requests.into_iter().for_each(OpenRequest::give_part);
        let (first, reader) = reading.await.unwrap();
        assert!(first.is_some());
        readers.push(reader);
    }
    assert_eq!(parts - readers.len(), PARTS_AHEAD);
    readers.clear();
    let _reading = node.read_first_of(20);
    assert_eq!(node.arrived().await.len(), FILE_PARTS_AT_ONCE);
}

#[tokio::test]
async fn parts_that_were_too_early_are_repeated_once_and_in_order() {
    let mut node = OtherNode::new(&PartWindows::default(), 2);
    let writing = node.write(WINDOW);
    let mut requests = node.arrived().await;
    assert_eq!(numbers(&requests), Vec::from_iter(0..WINDOW));
    requests.drain(1..).for_each(|request| request.refuse(0));
    assert!(node.arrived().await.is_empty(), "the first part is not written yet");
    for next in 1..WINDOW {
        requests.remove(0).written();
        requests = node.arrived().await;
        assert_eq!(numbers(&requests), [next]);
    }
    requests.remove(0).written();
    assert_eq!(writing.await.unwrap(), Ok(()));
}

#[tokio::test]
async fn a_writer_stops_where_another_request_has_written() {
    let mut node = OtherNode::new(&PartWindows::default(), 2);
    let writing = node.write(20);
    node.arrived().await.into_iter().for_each(|request| request.refuse(9 * PART));
    assert_eq!(writing.await.unwrap(), Err(PutFailure::Elsewhere(9 * PART)));
    assert!(node.arrived().await.is_empty());
}

#[tokio::test]
async fn the_next_request_of_an_upload_waits_for_the_parts_in_flight() {
    let mut node = OtherNode::new(&PartWindows::default(), 2);
    let uploads = ActiveUploads::default();
    let mut writer = node.link.clone().writer(FILE, Some(uploads.begin(FILE)));
    writer.put(0, part(0), PartFor::Growth).await.unwrap();
    drop(writer);
    let requests = node.arrived().await;
    assert!(uploads.stop(FILE).now_or_never().is_none());
    requests.into_iter().for_each(OpenRequest::written);
    uploads.stop(FILE).await;
}

#[tokio::test]
async fn parts_from_one_node_are_written_in_turn() {
    let arrived = ArrivedParts::default();
    let first = arrived.next_turn(2);
    let mut second = Box::pin(arrived.next_turn(2));
    assert!(arrived.next_turn(3).now_or_never().is_some());
    let turn = first.await;
    assert!(second.as_mut().now_or_never().is_none());
    drop(turn);
    assert!(second.now_or_never().is_some());
}
