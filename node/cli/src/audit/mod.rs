//! `campanile audit`. Only `checkpoints`, `read` and `agree` need a running node.

pub(crate) mod args;
mod others;
mod reads;
mod unmatched;

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufWriter, Write};
use std::path::Path;

use security::data::nearest::did_you_mean;
use security::envelope::{Index, Indexed, RecordSkeleton, RecordedEvent, net_of};
use security::ocsf;
use security::text_files::{decode_text, with_line_feeds};
use serde_json::json;
use storage::audit::copies::LogSource;
use storage::audit::verify::{AuditReport, AuditTrust, verify};
use storage::audit::{
    self, AuditRecord, BlindIndex, Day, IntactRecords, LogArchive, LogCheckpoint, LogDamage, LogDirectory, LogName,
    MANIFEST, ManifestError, RecordEntry, SignedNote, Verifier,
};

use crate::shared::admin::{NodesArgs, reachable_node};
use crate::shared::files::{load_config, load_keys, read_file};
use crate::shared::output::{eprint, print, print_json, print_json_line, print_raw, print_result};
use crate::shared::runtime::block_on;
use crate::shared::when::parse_period;
use crate::{Code, CommandFailure, Exit};
use args::{AuditCommand, AuditVerifyArgs, ExportArgs, KeysArgs, SearchArgs};
use node_base::clock::unix_ms;
use node_base::quoting::shell_quoted;
use others::{mention_others, read_others};

pub(super) fn run(command: AuditCommand) -> Result<(), CommandFailure> {
    match command {
        AuditCommand::Verify(args) => verify_logs(&args),
        AuditCommand::Keys(args) => print_keys(&args),
        AuditCommand::Checkpoints { node, json } => block_on(checkpoints(node, json)),
        AuditCommand::Search(args) if args.decrypt => block_on(reads::search_decrypted(args)),
        AuditCommand::Search(args) => search(&args),
        AuditCommand::Read(args) => block_on(reads::read(args)),
        AuditCommand::Agree(args) => block_on(reads::agree(args)),
        AuditCommand::Export(args) => export(&args),
    }
}

fn audit_failure(message: impl Into<String>) -> CommandFailure {
    CommandFailure::new(Code::Audit, Exit::Failed, message.into())
}

fn argument_failure(message: impl Into<String>) -> CommandFailure {
    CommandFailure::new(Code::Argument, Exit::Usage, message.into())
}

/// The named log, or all of them.
fn selected_logs(selection: Option<&str>) -> Result<Vec<LogName>, CommandFailure> {
    match selection {
        None => Ok(LogName::ALL.to_vec()),
        Some(name) => match LogName::named(name) {
            Some(log) => Ok(vec![log]),
            None => {
                let question = did_you_mean(name, &LogName::ALL.map(LogName::as_str));
                Err(argument_failure(format!("{name:?} is not one of login, usage, admin, incident{question}")))
            }
        },
    }
}

/// Opens a log of an export or of a node's audit directory. Returns `None` if it does not exist.
fn open_log(dir: &Path, log: LogName) -> Result<Option<LogDirectory>, CommandFailure> {
    let unreadable = |error: std::io::Error| audit_failure(format!("cannot read {}", dir.display())).because(&error);
    let proof = dir.join("proof").join(log.as_str());
    if proof.is_dir() {
        return Ok(Some(LogDirectory::new(&proof)));
    }
    if dir.join(audit::COPY_STATE).exists() {
        // The state of a copy says whether it has the log, so a lost directory shows as damage.
        let copy = LogDirectory::of_node(dir, log.as_str()).map_err(unreadable)?;
        return Ok((!copy.names().map_err(unreadable)?.is_empty()).then_some(copy));
    }
    if !dir.join(log.as_str()).is_dir() {
        return Ok(None);
    }
    if dir.join("journal").exists() {
        return LogDirectory::of_node(dir, log.as_str()).map(Some).map_err(unreadable);
    }
    Ok(Some(LogDirectory::new(&dir.join(log.as_str()))))
}

/// Reads keys or checkpoints, which an auditor may have saved on another system.
fn read_list(path: &Path) -> Result<String, CommandFailure> {
    let text =
        decode_text(&read_file(path)?).map_err(|_| argument_failure(format!("{} is not text", path.display())))?;
    if text.lines().all(|line| line.trim().is_empty()) {
        eprint(format_args!("warning: {} is empty, so nothing is compared with it", path.display()));
    }
    Ok(with_line_feeds(&text))
}

/// Reads verifier keys from a file with one key a line.
pub(super) fn read_verifiers(path: Option<&Path>) -> Result<Vec<Verifier>, CommandFailure> {
    let Some(path) = path else { return Ok(Vec::new()) };
    let text = read_list(path)?;
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let keys =
        lines.map(|line| Verifier::decode(line).ok_or_else(|| argument_failure(format!("{line:?} is not a key"))));
    keys.collect()
}

fn read_checkpoints(path: Option<&Path>) -> Result<Vec<SignedNote>, CommandFailure> {
    let Some(path) = path else { return Ok(Vec::new()) };
    let invalid = || argument_failure(format!("{} does not hold checkpoints", path.display()));
    parse_checkpoints(&read_list(path)?).ok_or_else(invalid)
}

/// An empty line ends both the text of a note and its signatures. Editors add and remove white space at the ends.
fn parse_checkpoints(text: &str) -> Option<Vec<SignedNote>> {
    let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
    let parts: Vec<String> = lines
        .split(|line| line.is_empty())
        .filter(|part| !part.is_empty())
        .map(|part| part.join("\n") + "\n")
        .collect();
    parts.chunks(2).map(|note| SignedNote::parse(note.join("\n").as_bytes()).ok()).collect()
}

fn verify_logs(args: &AuditVerifyArgs) -> Result<(), CommandFailure> {
    let is_export = args.dir.join(MANIFEST).exists();
    let log_keys = read_verifiers(args.log_key.as_deref())?;
    let mut witnesses = read_verifiers(args.witness.as_deref())?;
    let seen = read_checkpoints(args.seen.as_deref())?;
    if let Some(file) = &args.witness
        && !witnesses.is_empty()
        && !witnesses.iter().any(Verifier::is_witness)
    {
        eprint(format_args!("warning: {} has no witness key, so no cosignature is checked", file.display()));
    }
    witnesses.retain(Verifier::is_witness);
    let mut reports: BTreeMap<&str, AuditReport> = BTreeMap::new();
    let mut problems = Vec::new();
    let mut absent = Vec::new();
    for log in LogName::ALL {
        let Some(directory) = open_log(&args.dir, log)? else {
            absent.push(log);
            continue;
        };
        let key = log_keys.iter().find(|key| !key.is_witness() && key.name.ends_with(&format!("/{}", log.as_str())));
        if key.is_none() && !log_keys.is_empty() {
            problems.push(format!("{}: no key was given for this log", log.as_str()));
            continue;
        }
        let trust = AuditTrust {
            first_key: key.map(|key| key.public),
            witnesses: witnesses.clone(),
            seen: seen.clone(),
            complete: is_export,
            is_copy: args.copy,
        };
        match verify(&directory, key.map(|key| key.name.as_str()), &trust) {
            Ok(report) => drop(reports.insert(log.as_str(), report)),
            Err(finding) => problems.push(format!("{}/{finding}", log.as_str())),
        }
    }
    if absent.len() == LogName::ALL.len() {
        return Err(audit_failure(format!("{} holds no audit logs", args.dir.display())));
    }
    // A node has all four logs. An export may have fewer, and its manifest says which.
    let is_node = args.dir.join("journal").exists();
    absent.retain(|log| !is_export && (is_node || is_named(*log, &reports, &log_keys, &seen)));
    problems.extend(absent.iter().map(|log| format!("{}: the whole log is missing", log.as_str())));
    if is_export && problems.is_empty() {
        match audit::check_manifest(&args.dir) {
            Ok(log) if reports.contains_key(log.as_str()) => {}
            Ok(_) => problems.push(ManifestError::NoLog.to_string()),
            Err(error) => problems.push(error.to_string()),
        }
    }
    if args.json {
        print_json(&json!({ "holds": problems.is_empty(), "logs": reports, "found": problems }));
    } else {
        reports.iter().for_each(|(log, report)| print(line(log, report)));
    }
    let failure = audit_failure("the audit logs were changed, or cannot be verified");
    if problems.is_empty() { Ok(()) } else { Err(problems.into_iter().fold(failure, CommandFailure::detail)) }
}

/// True if a key or a checkpoint shows that the node of the verified logs had this log, too.
fn is_named(log: LogName, verified: &BTreeMap<&str, AuditReport>, keys: &[Verifier], seen: &[SignedNote]) -> bool {
    let nodes = verified.values().filter_map(|report| report.origin.rsplit_once('/'));
    nodes.map(|(node, _)| format!("{node}/{}", log.as_str())).any(|origin| {
        let mut checkpoints = seen.iter().filter_map(|note| LogCheckpoint::decode(&note.text));
        keys.iter().any(|key| key.name == origin) || checkpoints.any(|checkpoint| checkpoint.origin == origin)
    })
}

fn line(log: &str, report: &AuditReport) -> String {
    let AuditReport { records, checkpoints, keys, expired, unsigned, gaps, missed, crashes, .. } = report;
    let mut line = format!("{log}: {records} records verified, {checkpoints} checkpoints, {keys} keys");
    for (count, what) in [
        (*expired, "no longer kept"),
        (*unsigned, "not signed yet"),
        (*missed, "missing, according to signed gap records"),
        (*crashes, "unclean shutdowns"),
        (report.cosigned, "checkpoints cosigned"),
        (report.clock_set_back, "times the clock was set back"),
        (report.longest_silence_ms, "ms between two checkpoints at most"),
    ] {
        if count > 0 {
            line.push_str(&format!(", {count} {what}"));
        }
    }
    if *gaps > 0 {
        line.push_str(&format!(" ({gaps} gaps)"));
    }
    if !report.anchored {
        line.push_str("; give the log's first key with --log-key to detect a rewritten log");
    }
    line
}

fn print_keys(args: &KeysArgs) -> Result<(), CommandFailure> {
    let mut found_any = false;
    let io = |error: std::io::Error| audit_failure(format!("cannot read {}", args.dir.display())).because(&error);
    if args.checkpoints {
        // This includes checkpoints of other nodes that this node has cosigned.
        for note in audit::witnessed(&args.dir).map_err(io)?.checkpoints() {
            print_raw(&format!("{note}\n"));
        }
    } else if args.dir.join(audit::WITNESS_KEY).exists() {
        print_raw(&fs::read_to_string(args.dir.join(audit::WITNESS_KEY)).map_err(io)?);
    }
    for log in LogName::ALL {
        let Some(directory) = open_log(&args.dir, log)? else { continue };
        let unreadable = |error: audit::ArchiveError| audit_failure("the log cannot be read").because(&error);
        if args.checkpoints {
            if let Some(note) = audit::newest_checkpoint(&directory).map_err(unreadable)? {
                print_raw(&format!("{}\n", note.encode()));
                found_any = true;
            }
        } else if let Some((first, _)) = audit::keys_of(&directory).map_err(unreadable)? {
            print(first.encode());
            found_any = true;
        }
    }
    if found_any { Ok(()) } else { Err(audit_failure(format!("{} holds no audit logs", args.dir.display()))) }
}

async fn checkpoints(node: NodesArgs, json: bool) -> Result<(), CommandFailure> {
    let (admin, _) = reachable_node(&node).await?;
    let checkpoints = admin.checkpoints().await?;
    if json {
        print_json(&checkpoints);
    } else {
        checkpoints.iter().for_each(|checkpoint| print_raw(&format!("{}\n", checkpoint.note)));
    }
    if checkpoints.is_empty() {
        return Err(audit_failure("the cluster has no checkpoint yet")
            .next("in a cluster of one node, no other node can cosign checkpoints"));
    }
    Ok(())
}

/// Selects records.
struct RecordFilter {
    indexes: Vec<Index>,
    event: Option<String>,
    since_ms: u64,
    until_ms: u64,
}

impl RecordFilter {
    fn new(args: &SearchArgs, index: &BlindIndex) -> Result<Self, CommandFailure> {
        let of = |of: Indexed, tenant: &str, value: &str| Index { of, value: index.of(tenant, of.as_str(), value) };
        let mut indexes = Vec::new();
        indexes.extend(args.user.as_deref().map(|user| of(Indexed::User, &args.app, user)));
        indexes.extend(args.ip.map(|ip| of(Indexed::Ip, "", &ip.to_string())));
        indexes.extend(args.staff.as_ref().map(|name| of(Indexed::By, "", &format!("staff {name}"))));
        indexes.extend(
            args.api_key
                .as_ref()
                .map(|key| of(Indexed::By, "", &security::backend_reads::api_key_name(key, &args.app))),
        );
        indexes.extend(args.net.map(|ip| of(Indexed::Net, "", &net_of(ip))));
        indexes.extend(args.session.as_deref().map(|session| {
            let name = index.name_of(&args.app, "session", session);
            of(Indexed::Session, &args.app, &name)
        }));
        let (since_ms, until_ms) = parse_period(args.since.as_deref(), args.until.as_deref())?;
        let until_ms = until_ms.unwrap_or(u64::MAX);
        Ok(Self { indexes, event: args.event.as_deref().map(str::to_ascii_lowercase), since_ms, until_ms })
    }

    fn matches(&self, record: &AuditRecord) -> bool {
        if record.time_ms < self.since_ms || record.time_ms >= self.until_ms {
            return false;
        }
        if self.indexes.is_empty() && self.event.is_none() {
            return true;
        }
        let Some(skeleton) = skeleton(record) else {
            return self.indexes.is_empty() && self.event.as_deref() == Some(ocsf::log_record_code(&record.entry));
        };
        self.indexes.iter().all(|index| skeleton.indexes.contains(index))
            && self.event.as_deref().is_none_or(|event| event == ocsf::code(&skeleton.what))
    }
}

fn skeleton(record: &AuditRecord) -> Option<RecordSkeleton> {
    let RecordEntry::Event(bytes) = &record.entry else { return None };
    RecordSkeleton::decode(bytes).ok()
}

fn is_search(record: &AuditRecord) -> bool {
    let what = skeleton(record).map(|skeleton| skeleton.what);
    matches!(what, Some(RecordedEvent::Administration { verb, .. }) if verb.starts_with("log."))
}

/// Calls `on_record` for each matching record of a log, oldest first, until it returns false.
fn for_each_record(
    directory: &LogDirectory,
    filter: &RecordFilter,
    damage: &mut LogDamage,
    mut on_record: impl FnMut(&AuditRecord) -> std::io::Result<bool>,
) -> Result<(), audit::ArchiveError> {
    for (day, _) in audit::segments(directory)? {
        if day.start_ms() >= filter.until_ms || Day(day.0 + 1).start_ms() <= filter.since_ms {
            continue;
        }
        for record in IntactRecords::of_day(directory, day, damage) {
            if filter.matches(&record) && !on_record(&record)? {
                return Ok(());
            }
        }
    }
    Ok(())
}

fn search(args: &SearchArgs) -> Result<(), CommandFailure> {
    if args.staff.as_ref().is_some_and(|name| name.as_str() == chat::staff::ROOT_NAME) {
        return Err(argument_failure("--staff root needs --decrypt: only the node knows the root account's tokens"));
    }
    unmatched::warnings(args).iter().for_each(|warning| eprint(format_args!("warning: {warning}")));
    let Printed { all: mut found, searches } = print_records(args)?;
    // The node records each look at an account, so it is asked only if the name may be no id.
    let unsure = args.user.as_deref().filter(|name| found < args.limit && (found == searches || name.contains('@')));
    if let Some(name) = unsure
        && let Some(user) = block_on(async { Ok(reads::other_id(args, name).await) })?
    {
        eprint(format_args!("{name} is the user {user}"));
        found += print_records(&SearchArgs { user: Some(user), limit: args.limit - found, ..args.clone() })?.all;
    }
    if found == args.limit {
        eprint(format_args!("these are the oldest {found} records. For more, use --since or raise --limit"));
    }
    Ok(())
}

struct Printed {
    all: u64,
    /// Each search leaves a record under the name that it was given, also if no user has that name.
    searches: u64,
}

fn print_records(args: &SearchArgs) -> Result<Printed, CommandFailure> {
    let config = load_config(&args.config)?;
    let filter = RecordFilter::new(args, &BlindIndex::new(&load_keys(&config)?.cluster))?;
    block_on(reads::record_search(args))?;
    let mut remaining = args.limit;
    let mut searches = 0;
    let logs = selected_logs(args.log.as_deref())?;
    let mut gaps = Vec::new();
    let mut search_node = |source: &LogSource, dir: &Path| {
        for log in logs.iter().copied() {
            let Some(directory) = open_log(dir, log)? else { continue };
            let origin = audit::origin(&source.cluster, source.node, log);
            let mut damage = LogDamage::default();
            let searched = for_each_record(&directory, &filter, &mut damage, |record| {
                if remaining == 0 {
                    return Ok(false);
                }
                remaining -= 1;
                searches += u64::from(is_search(record));
                print_json_line(&ocsf::event(log, &origin, record));
                Ok(true)
            });
            let unreadable = audit_failure(format!("the {} log cannot be read", log.as_str()));
            searched.map_err(|error| unreadable.because(&error))?;
            gaps.extend(source.damaged(&config.cluster.id, &damage).iter().map(|gap| format!("may be missing: {gap}")));
        }
        Ok(remaining > 0)
    };
    let own = LogSource { cluster: config.cluster.id.clone(), node: config.node.id };
    let has_room = search_node(&own, &config.audit_dir())?;
    if !args.all_nodes {
        mention_others(&config)?;
    } else if has_room {
        read_others(&args.config, &config, filter.since_ms, search_node)?;
    }
    let failure = audit_failure("some records are damaged");
    if gaps.is_empty() {
        Ok(Printed { all: args.limit - remaining, searches })
    } else {
        Err(gaps.into_iter().fold(failure, CommandFailure::detail))
    }
}

/// Writes the records of a log with their proof. Returns `None` if `dir` has no such log.
fn export_log(
    dir: &Path,
    log: LogName,
    to: &Path,
    damage: &mut LogDamage,
) -> Result<Option<audit::Exported>, CommandFailure> {
    let unwritable = |error: std::io::Error| audit_failure(format!("cannot write {}", to.display())).because(&error);
    let Some(directory) = open_log(dir, log)? else { return Ok(None) };
    let proof = to.join("proof").join(log.as_str());
    let unreadable =
        |error: audit::ArchiveError| audit_failure(format!("the {} log cannot be read", log.as_str())).because(&error);
    let exported = audit::export(&directory, &proof).map_err(unreadable)?;
    let lines = fs::File::create_new(to.join(format!("{}.jsonl", log.as_str()))).map_err(unwritable)?;
    let mut lines = BufWriter::new(lines);
    let all = RecordFilter { indexes: Vec::new(), event: None, since_ms: 0, until_ms: u64::MAX };
    // Reads the copy, so that every exported record can be verified.
    let written = for_each_record(&LogDirectory::new(&proof), &all, damage, |record| {
        writeln!(lines, "{}", ocsf::event(log, &exported.origin, record)).map(|()| true)
    });
    written.map_err(unreadable)?;
    lines.into_inner().map_err(|error| unwritable(error.into_error()))?.sync_all().map_err(unwritable)?;
    Ok(Some(exported))
}

fn export(args: &ExportArgs) -> Result<(), CommandFailure> {
    let config = load_config(&args.config)?;
    let keys = load_keys(&config)?;
    let unwritable =
        |error: std::io::Error| audit_failure(format!("cannot write {}", args.to.display())).because(&error);
    fs::create_dir(&args.to).map_err(unwritable)?;
    let logs = selected_logs(args.log.as_deref())?;
    let mut gaps = Vec::new();
    let own = LogSource { cluster: config.cluster.id.clone(), node: config.node.id };
    let mut export_from = |source: &LogSource, dir: &Path, log: LogName, to: &Path| {
        let mut damage = LogDamage::default();
        let exported = export_log(dir, log, to, &mut damage);
        for gap in source.damaged(&own.cluster, &damage) {
            eprint(format!("may be missing: {gap}"));
            gaps.push(gap);
        }
        exported
    };
    let mut lacking = Vec::new();
    if args.all_nodes {
        lacking = read_others(&args.config, &config, 0, |source, dir| {
            let to = args.to.join("copies").join(source.path());
            logs.iter().try_for_each(|log| export_from(source, dir, *log, &to).map(drop)).map(|()| true)
        })?;
    } else {
        mention_others(&config)?;
    }
    let mut last = None;
    let mut counts = BTreeMap::new();
    for log in logs {
        let Some(exported) = export_from(&own, &config.audit_dir(), log, &args.to)? else { continue };
        counts.insert(log.as_str(), exported.size);
        last = Some(exported);
    }
    let Some(exported) = last else { return Err(audit_failure("there are no audit logs yet")) };
    let gaps = [lacking, gaps].concat();
    if args.all_nodes || !gaps.is_empty() {
        fs::write(args.to.join("gaps.json"), json!(gaps).to_string()).map_err(unwritable)?;
    }
    audit::seal_export(&args.to, &exported, &config.audit_dir(), &keys.node, unix_ms()).map_err(unwritable)?;
    print_result(args.json, &json!({ "to": args.to, "records": counts }), || {
        let logs: String = counts.iter().map(|(log, records)| format!("{log}: {records} records\n")).collect();
        format!("{logs}next: campanile audit verify {} --log-key FILE", shell_quoted(args.to.display()))
    })
}
