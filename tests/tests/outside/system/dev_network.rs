//! `campanile dev --host` in a network namespace of its own.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use node_control::local::find_binary;
use tests::dev_node::{Dev, text};

/// A network with one machine, whose address is 192.0.2.5.
const NETWORK: &str = "ip link set lo up && ip link add lan0 type veth peer name lan1 && \
                       ip addr add 192.0.2.5/24 dev lan0 && ip link set lan0 up && ip link set lan1 up && exec \"$@\"";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_phone_on_the_same_network_connects_to_the_address_that_is_printed() -> Result<()> {
    let network = || {
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", NETWORK, "sh"]);
        command
    };
    let binary = find_binary().context("cargo build -p campanile")?;
    let temporary = tempfile::tempdir()?;
    let dir = temporary.path().join("dev").display().to_string();
    for (host, more) in [("0.0.0.0", &[][..]), ("192.0.2.5", &["--tls"])] {
        let arguments = [&["--json", "--port", "7400", "--host", host], more].concat();
        let mut dev = Dev::run(network().arg(&binary), &dir, &arguments)?;
        let card = dev.card()?;
        // Others reach a container by the port that its machine publishes.
        let is_in_container = ["/.dockerenv", "/run/.containerenv"].iter().any(|file| Path::new(file).exists());
        let shown = if is_in_container && host == "0.0.0.0" { "127.0.0.1" } else { "192.0.2.5" };
        let url = text(&card, "/client")?;
        assert_eq!(url.split_once("://").context("a url")?.1, format!("{shown}:7400/v1/connect"));
        let process = dev.process.id().to_string();
        let inside = |program: &Path, arguments: &[&str]| {
            let mut command = Command::new("nsenter");
            command.args(["--net", "--target", &process, "--"]).arg(program).args(arguments);
            command.output().context("in the network")
        };
        let page = text(&card, "/page")?.replace(shown, "192.0.2.5");
        let trust = card["ca"].as_str().map_or_else(Vec::new, |ca| vec!["--cacert", ca]);
        let opened = inside(Path::new("curl"), &[&["--silent", "--show-error", &page][..], &trust].concat())?;
        ensure!(String::from_utf8_lossy(&opened.stdout).contains("<!doctype html>"), "{page}: {opened:?}");
        // Commands on the machine itself find the node as well.
        let config = text(&card, "/config")?;
        let status = inside(&binary, &["cluster", "status", "--config", config])?;
        ensure!(status.status.success(), "{host}: {status:?}");
        ensure!(dev.end()?.success());
    }
    Ok(())
}
