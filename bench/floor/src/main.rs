//! Measures the least that a message costs in each of actix, openraft and sled, without any code of Campanile. Each
//! package gets the largest batches that the load allows.

mod actors;
mod database;
mod load;
mod raft;
mod usage;

use std::process::ExitCode;

use clap::Parser;

use crate::load::Load;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[expect(clippy::print_stderr, reason = "it is the program's error message")]
fn main() -> ExitCode {
    match report(Load::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

#[expect(clippy::print_stdout, reason = "it is the program's output")]
fn report(load: Load) -> anyhow::Result<()> {
    println!("{} messages, {} in each log entry, three replicas", load.total(), load.entry_messages());
    println!("{:<20}{:>16}{:>20}", "package", "µs per message", "bytes per message");
    let measured = [
        ("actix", actors::measure(load)?),
        ("openraft", raft::measure(load)?),
        ("sled", database::measure(load, 0)?),
        ("sled-placeholders", database::measure(load, database::PLACEHOLDERS)?),
    ];
    for (package, usage) in measured {
        let micros = usage.cpu.as_secs_f64() * 1e6 / load.total() as f64;
        println!("{package:<20}{micros:>16.1}{:>20}", usage.written_bytes / load.total());
    }
    Ok(())
}
