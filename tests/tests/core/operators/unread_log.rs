//! A node depends on no reader of its output.

use std::fs::File;
use std::io::{self, PipeReader, Write};
use std::os::fd::OwnedFd;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use node_control::local::{LocalCluster, find_binary};
use rustix::fs::{OFlags, fcntl_setfl};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use tests::attachments::ask;
use tests::{DEADLINE, TestStage, until};

/// A pipe that takes no further byte.
fn blocked_pipe() -> Result<(OwnedFd, Option<PipeReader>)> {
    let (reader, mut writer) = io::pipe()?;
    fcntl_setfl(&writer, OFlags::NONBLOCK)?;
    while writer.write(&[b'\n'; 4_096]).is_ok() {}
    fcntl_setfl(&writer, OFlags::empty())?;
    Ok((writer.into(), Some(reader)))
}

fn start(cluster: &LocalCluster, output: &OwnedFd) -> Result<std::process::Child> {
    let mut node = Command::new(find_binary().context("cargo build -p campanile")?);
    node.args(["node", "start", "--exit-with-stdin", "--config"]).arg(cluster.dir().join("node-1/campanile.toml"));
    node.env("CAMPANILE_LOG__LEVEL", "debug").stdin(Stdio::piped());
    Ok(node.stdout(output.try_clone()?).stderr(output.try_clone()?).spawn()?)
}

async fn exit_code(node: &mut std::process::Child) -> Result<Option<i32>> {
    until("the node has ended", async || Ok(node.try_wait()?.is_some())).await?;
    Ok(node.wait()?.code())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_log_is_blocked_closed_or_full_chats_and_stops_in_order() -> Result<()> {
    let mut stage = TestStage::start(1, 1).await?;
    ensure!(stage.cluster.stop(1, DEADLINE).await?);
    let outputs = [
        ("blocked", blocked_pipe()?),
        ("closed", (io::pipe()?.1.into(), None)),
        ("full", (File::options().write(true).open("/dev/full")?.into(), None)),
    ];
    for (name, (output, reader)) in outputs {
        let mut node = start(&stage.cluster, &output)?;
        let admin = stage.cluster.admin(1)?;
        until("the node is ready", async || {
            ensure!(node.try_wait()?.is_none(), "{name}: the node has ended");
            Ok(admin.ready().await.is_ok_and(|readiness| readiness.ready))
        })
        .await?;
        let mut alice = stage.logged_in("alice", "phone", 1).await?;
        ask(&mut alice, 3, json!({"type": "resume"})).await?;
        drop(stage.logged_in("bob", "phone", 1).await?);
        let body = json!({"kind": "text", "text": name});
        let send = json!({"type": "send", "to": {"user": "bob"}, "client_msg_id": uuid::Uuid::now_v7(), "body": body});
        let acked = ask(&mut alice, 2, send).await?;
        ensure!(acked["type"] == "ack", "{name}: {acked}");
        if reader.is_none() {
            until("the dropped lines are counted", async || {
                let metrics = admin.metrics().await?;
                let dropped = metrics.lines().find_map(|line| line.strip_prefix("campanile_log_lines_dropped_total "));
                Ok(dropped.context("its metric")? != "0")
            })
            .await?;
        }

        let second = exit_code(&mut start(&stage.cluster, &output)?).await?;
        ensure!(second == Some(1), "{name}: a start that fails ends with {second:?}");

        kill_process(Pid::from_child(&node), Signal::TERM)?;
        while alice.frame().await.context(name)?["type"] != "goaway" {}
        drop(alice);
        let code = exit_code(&mut node).await?;
        ensure!(code == Some(0), "{name}: {code:?}");
    }
    Ok(())
}
