//! `campanile support bundle`: collects diagnostic data of a node without personal data.

mod log_lines;
mod parts;

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use clap::{Args, Subcommand};
use flate2::Compression;
use flate2::write::GzEncoder;
use node_base::quoting::shell_quoted;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::doctor::{Examination, examine};
use super::{Code, CommandFailure, Exit};
use crate::shared::output::{confirm, eprint, print, table};
use crate::shared::when::{clock, day};

#[derive(Debug, Subcommand)]
pub(crate) enum SupportCommand {
    /// Write diagnostic data without personal data into one file
    Bundle(BundleArgs),
}

#[derive(Debug, Args)]
#[command(after_help = "\
Lists the contents, and asks before it writes the file. The file has no keys, tokens, names, addresses, file names or messages.
Without --log, it uses node.log beside the configuration if there is one, or else the system's journal.

Examples:
  campanile support bundle --config chat/node-1/campanile.toml
  campanile support bundle --config chat/node-1/campanile.toml --list
  campanile support bundle --config chat/node-1/campanile.toml --yes --to bundle.tar.gz")]
pub(crate) struct BundleArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// The node's log
    #[arg(long, value_name = "FILE")]
    pub(crate) log: Option<PathBuf>,
    /// File to create [default: campanile-node-N-TIME.tar.gz]
    #[arg(long, value_name = "FILE")]
    pub(crate) to: Option<PathBuf>,
    /// Only list the contents
    #[arg(long, conflicts_with_all = ["yes", "to"])]
    pub(crate) list: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
}

/// A file of the bundle.
struct BundledFile {
    name: &'static str,
    about: String,
    content: String,
}

impl BundledFile {
    fn new(name: &'static str, about: impl Into<String>, content: String) -> Self {
        Self { name, about: about.into(), content }
    }

    fn json(name: &'static str, about: &str, content: &Value) -> Self {
        Self::new(name, about, format!("{content:#}\n"))
    }
}

pub(crate) async fn run(command: SupportCommand) -> Result<(), CommandFailure> {
    let SupportCommand::Bundle(args) = command;
    let examined = examine(&args.config).await?;
    let node = examined.config.node.id;
    let files = collect(&args, &examined).await?;
    let listing = listing(&files);
    print(&listing);
    if args.list {
        return Ok(());
    }
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let now_ms = u64::try_from(now.as_millis()).unwrap_or(0);
    let time = format!("{}-{}", day(now_ms), clock(now_ms)).replace([':'], "");
    let name = format!("campanile-node-{node}-{time}");
    let to = args.to.clone().unwrap_or_else(|| format!("{name}.tar.gz").into());
    if to.exists() {
        return Err(exists(&to));
    }
    if !args.yes && !confirm(&format!("\nWrite this into {}? (yes) ", to.display()), "yes") {
        return Err(CommandFailure::new(Code::Support, Exit::Failed, "nothing was written")
            .next("answer yes on a terminal, or use --yes to write it without asking"));
    }
    let bytes = write(&to, &name, &listing, &files, now.as_secs()).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => exists(&to),
        _ => CommandFailure::new(Code::Support, Exit::Failed, format!("cannot write {}", to.display())).because(&error),
    })?;
    let shown = shell_quoted(to.display());
    print(format_args!("\n{shown}: {} KiB, which only you can read", bytes.div_ceil(1_024)));
    print(format_args!("next: check its contents before you send it: tar -xzf {shown}"));
    Ok(())
}

fn exists(path: &Path) -> CommandFailure {
    CommandFailure::new(Code::Support, Exit::Failed, format!("{} exists, and is left as it is", path.display()))
        .next("name another file with --to")
}

async fn collect(args: &BundleArgs, examined: &Examination) -> Result<Vec<BundledFile>, CommandFailure> {
    let Examination { config, findings, node } = examined;
    let mut files = vec![
        BundledFile::json("machine.json", "release, kernel, processors, memory, limits", &machine()),
        BundledFile::json(
            "configuration.json",
            "numbers and switches of the configuration",
            &parts::configuration(config),
        ),
        BundledFile::json("doctor.json", "what campanile doctor finds", &parts::findings(findings)),
    ];
    match node {
        Some(answers) => {
            let status = parts::status(&answers.status, &answers.readiness);
            files.push(BundledFile::json("status.json", "nodes, shards, storage and clock", &status));
            files.push(BundledFile::new("metrics.txt", "the node's metrics", parts::metrics(&answers.page)));
        }
        None => eprint("the node does not answer: its status and metrics are not in the bundle"),
    }
    let beside = args.config.with_file_name("node.log");
    let log = args.log.clone().or_else(|| beside.is_file().then_some(beside));
    let read = log_lines::newest(log.as_deref()).await.map_err(|error| {
        let name = log.as_deref().unwrap_or(Path::new("the log")).display();
        CommandFailure::new(Code::File, Exit::Configuration, format!("cannot read {name}")).because(&error)
    })?;
    match read.map(|text| log_lines::cleaned(&text)) {
        Some((lines, left_out)) => {
            let count = lines.lines().count();
            let about = format!("the newest {count} log lines, without error texts; {left_out} omitted");
            files.push(BundledFile::new("log.jsonl", about, lines));
        }
        None => eprint("no log was found: --log FILE names one"),
    }
    Ok(files)
}

/// Facts about the machine, without its name.
fn machine() -> Value {
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let value = |text: &str, name: &str| {
        let line = text.lines().find_map(|line| line.strip_prefix(name));
        line.map(|rest| rest.trim_matches([':', ' ', '\t', '"', '=']).to_owned())
    };
    let memory = read("/proc/meminfo");
    let limits = read("/proc/self/limits");
    let system = read("/etc/os-release");
    let words = |text: Option<String>| text.map(|text| text.split_whitespace().collect::<Vec<_>>().join(" "));
    json!({
        "campanile": env!("CARGO_PKG_VERSION"),
        "architecture": std::env::consts::ARCH,
        "system": value(&system, "PRETTY_NAME"),
        "kernel": read("/proc/sys/kernel/osrelease").trim(),
        "processors": std::thread::available_parallelism().map_or(0, usize::from),
        "processor": value(&read("/proc/cpuinfo"), "model name"),
        "memory": { "total": value(&memory, "MemTotal"), "available": value(&memory, "MemAvailable"), "swap": value(&memory, "SwapTotal") },
        "limits": {
            "open_files": words(value(&limits, "Max open files")), "processes": words(value(&limits, "Max processes")),
            "locked_memory": words(value(&limits, "Max locked memory")),
        },
        "load": read("/proc/loadavg").split_whitespace().take(3).collect::<Vec<_>>(),
    })
}

fn listing(files: &[BundledFile]) -> String {
    let row = |file: &BundledFile| vec![file.name.to_owned(), format!("{} B", file.content.len()), file.about.clone()];
    let head = ["file", "size", "content"].map(str::to_owned).to_vec();
    table(&[vec![head], files.iter().map(row).collect()].concat())
}

/// The file is complete or absent, and only its owner can read it.
fn write(to: &Path, name: &str, listing: &str, files: &[BundledFile], now_s: u64) -> io::Result<u64> {
    let dir = to.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let temporary = NamedTempFile::new_in(dir)?;
    let mut archive = tar::Builder::new(GzEncoder::new(temporary, Compression::default()));
    let listing = listing.to_owned() + "\n";
    let all = files.iter().map(|file| (file.name, file.content.as_str()));
    for (file, content) in [("contents.txt", listing.as_str())].into_iter().chain(all) {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o600);
        header.set_mtime(now_s);
        archive.append_data(&mut header, Path::new(name).join(file), content.as_bytes())?;
    }
    let mut temporary = archive.into_inner()?.finish()?;
    temporary.flush()?;
    temporary.as_file().sync_all()?;
    let file = temporary.persist_noclobber(to).map_err(|error| error.error)?;
    Ok(file.metadata()?.len())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_bundle_is_private_whole_and_never_takes_a_files_place() {
        let dir = tempfile::tempdir().unwrap();
        let to = dir.path().join("bundle.tar.gz");
        let files = [BundledFile::new("a.txt", "a text", "hello".to_owned())];
        write(&to, "bundle", &listing(&files), &files, 1_798_761_600).unwrap();
        assert_eq!(fs::metadata(&to).unwrap().permissions().mode() & 0o777, 0o600);
        let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(fs::File::open(&to).unwrap()));
        let names = archive.entries().unwrap().map(|entry| entry.unwrap().path().unwrap().display().to_string());
        assert_eq!(names.collect::<Vec<_>>(), ["bundle/contents.txt", "bundle/a.txt"]);
        let again = write(&to, "bundle", "", &[], 0).unwrap_err();
        assert_eq!(again.kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1, "nothing is left of the attempt");
    }
}
