//! actix alone: a WebSocket actor passes each frame to its group's actor, which passes it to both members. All actors
//! share one thread. Nothing is parsed, and the sender's copy is its ack.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use actix::{Actor, Addr, AsyncContext, Context, Handler, Message, StreamHandler, System};
use actix_web::{App, HttpRequest, HttpServer, web};
use actix_web_actors::ws;
use anyhow::{Context as _, ensure};
use bytes::Bytes;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::time::ClockId;

use crate::load::{Load, TEXT_BYTES};
use crate::usage::{Usage, cpu_time};

const MEMBERS: u64 = 2;
/// A binary frame with a length of two bytes. A client's frame has a mask, which is zero here.
const CLIENT_HEADER: [u8; 8] = [0x82, 0xfe, 0, TEXT_BYTES as u8, 0, 0, 0, 0];
const SERVER_HEADER: [u8; 4] = [0x82, 0x7e, 0, TEXT_BYTES as u8];
/// The empty frame with which a group confirms a new member.
const JOINED: [u8; 2] = [0x82, 0];
const READ_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Message)]
#[rtype(result = "()")]
struct Join(Addr<Session>);

#[derive(Message)]
#[rtype(result = "()")]
struct Frame(Bytes);

#[derive(Default)]
struct Group(Vec<Addr<Session>>);

impl Actor for Group {
    type Context = Context<Self>;
}

impl Handler<Join> for Group {
    type Result = ();

    fn handle(&mut self, Join(member): Join, _: &mut Self::Context) {
        member.do_send(Frame(Bytes::new()));
        self.0.push(member);
    }
}

impl Handler<Frame> for Group {
    type Result = ();

    fn handle(&mut self, Frame(bytes): Frame, _: &mut Self::Context) {
        self.0.iter().for_each(|member| member.do_send(Frame(bytes.clone())));
    }
}

struct Session(Addr<Group>);

impl Actor for Session {
    type Context = ws::WebsocketContext<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        self.0.do_send(Join(context.address()));
    }
}

impl StreamHandler<Result<ws::Message, ws::ProtocolError>> for Session {
    fn handle(&mut self, frame: Result<ws::Message, ws::ProtocolError>, _: &mut Self::Context) {
        if let Ok(ws::Message::Binary(bytes)) = frame {
            self.0.do_send(Frame(bytes));
        }
    }
}

impl Handler<Frame> for Session {
    type Result = ();

    fn handle(&mut self, Frame(bytes): Frame, context: &mut Self::Context) {
        context.binary(bytes);
    }
}

pub(crate) fn measure(load: Load) -> anyhow::Result<Usage> {
    // Both ends of all connections are in this process.
    let files = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: files, maximum: files })?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    let app = move || {
        let groups: Vec<_> = (0..load.groups).map(|_| Group::default().start()).collect();
        let upgrade = move |request: HttpRequest, payload: web::Payload, group: web::Path<usize>| {
            let group = groups[*group % groups.len()].clone();
            std::future::ready(ws::start(Session(group), &request, payload))
        };
        App::new().route("/{group}", web::get().to(upgrade))
    };
    System::new().block_on(async {
        let server = HttpServer::new(app).workers(1).tcp_nodelay(true).disable_signals().listen(listener)?.run();
        let handle = server.handle();
        actix::spawn(server);
        let usage = web::block(move || send_all(address, load)).await?;
        handle.stop(false).await;
        usage
    })
}

/// Sends all windows, reads all deliveries, and repeats that. Returns the usage of the other threads.
fn send_all(address: SocketAddr, load: Load) -> anyhow::Result<Usage> {
    let members = (0..load.groups * MEMBERS).map(|member| connect(address, member / MEMBERS));
    let members = members.collect::<anyhow::Result<Vec<_>>>().context("cannot connect to the server")?;
    let frames = |header: &[u8], count: u64| [header, &[b'x'; TEXT_BYTES]].concat().repeat(count as usize);
    let window = frames(&CLIENT_HEADER, load.window);
    let expected = frames(&SERVER_HEADER, load.window * load.senders);
    let mut received = vec![0; expected.len()];
    let before = Usage::now()?;
    let client_before = cpu_time(ClockId::ThreadCPUTime);
    for _ in 0..load.rounds() {
        for mut sender in members.chunks(MEMBERS as usize).flat_map(|group| &group[..load.senders as usize]) {
            sender.write_all(&window)?;
        }
        for mut member in &members {
            member.read_exact(&mut received)?;
            ensure!(received == expected, "a member received other frames than were sent");
        }
    }
    let client = cpu_time(ClockId::ThreadCPUTime) - client_before;
    let usage = before.elapsed()?;
    Ok(Usage { cpu: usage.cpu.saturating_sub(client), ..usage })
}

fn connect(address: SocketAddr, group: u64) -> anyhow::Result<TcpStream> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(READ_TIMEOUT))?;
    let request = format!(
        "GET /{group} HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
         Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
    );
    stream.write_all(request.as_bytes())?;
    let mut reader = BufReader::new(stream);
    for line in reader.by_ref().lines() {
        if line?.is_empty() {
            break;
        }
    }
    let mut joined = [0; JOINED.len()];
    reader.read_exact(&mut joined)?;
    ensure!(joined == JOINED, "the group did not confirm the member");
    Ok(reader.into_inner())
}
