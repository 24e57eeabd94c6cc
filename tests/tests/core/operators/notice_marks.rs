//! An incident notice is marked in the cluster between DATA and its text. A notice whose text was never sent arrives later,
//! whatever happens to its mark.

use std::fmt::Debug;

use anyhow::{Context, Result, bail, ensure};
use tests::cli::done;
use tests::slow_mail::{SmtpFault, SmtpStep};
use tests::{DEADLINE, until};

use super::mail_faults::{PostOffice, address, arrived, notices_in, warn_by_mail, warning};
use crate::accounts::invitations::staff;

/// Starts a step, and does not wait for its answer.
pub(super) async fn run_until(
    step: impl Future<Output: Debug>,
    what: &str,
    holds: impl AsyncFnMut() -> Result<bool>,
) -> Result<()> {
    tokio::select! {
        ended = Box::pin(step) => bail!("the step did not wait: {ended:?}"),
        held = until(what, holds) => held,
    }
}

/// Asks node 1 to warn Ann.
async fn warn_until(office: &PostOffice, what: &str, holds: impl AsyncFnMut() -> Result<bool>) -> Result<()> {
    run_until(Box::pin(warn_by_mail(&office.stage, vec!["ann".to_owned()])), what, holds).await
}

async fn expect_one_notice(office: &PostOffice, nodes: &[u64]) -> Result<()> {
    let has_ended = async || {
        // A notice moves from the first directory to the second.
        let places =
            nodes.iter().flat_map(|node| ["notice-copies", "notices", "notice-attempts"].map(|dir| (*node, dir)));
        let left: Result<Vec<_>> = places.map(|(node, dir)| notices_in(&office.stage, node, dir)).collect();
        Ok(left?.iter().all(|files| files.is_empty()))
    };
    until("no notice waits", has_ended).await?;
    ensure!(arrived(&office.mail) == [address("ann")], "{:?}", arrived(&office.mail));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notice_is_sent_after_a_kill_before_its_text() -> Result<()> {
    let mut office = PostOffice::slow(1, &["ann"]).await?;
    office.mail.plan(&[(SmtpStep::Data, SmtpFault::Silence)]);
    warn_until(&office, "the server is silent", async || Ok(!office.mail.faults().is_empty())).await?;
    office.stage.cluster.kill(1)?;
    office.stage.cluster.start(1)?;
    expect_one_notice(&office, &[1]).await
}

/// Node 1 has proposed the mark while its peers are frozen, and has given up waiting. The server refuses further attempts.
async fn time_out_mark() -> Result<PostOffice> {
    let office = PostOffice::slow(3, &["ann"]).await?;
    let held = office.mail.hold(SmtpStep::Data).await;
    let is_copied = async || Ok(office.mail.holds() == 1 && !notices_in(&office.stage, 2, "notice-copies")?.is_empty());
    warn_until(&office, "the notice waits at DATA", is_copied).await?;
    office.mail.plan(&[(SmtpStep::Recipient, SmtpFault::Temporary); 1_000]);
    [2, 3].into_iter().try_for_each(|node| office.stage.cluster.freeze(node))?;
    drop(held);
    until("the node hangs up", async || Ok(office.mail.cut_short() == 1)).await?;
    Ok(office)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notice_with_a_timed_out_mark_is_sent_after_a_kill_without_quorum() -> Result<()> {
    let mut office = time_out_mark().await?;
    office.stage.cluster.kill(1)?;
    [2, 3].into_iter().try_for_each(|node| office.stage.cluster.resume(node))?;
    office.mail.plan(&[]);
    office.stage.cluster.start(1)?;
    office.stage.cluster.wait_ready(1, DEADLINE).await?;
    expect_one_notice(&office, &[1, 2, 3]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timed_out_mark_is_withdrawn_for_the_next_node() -> Result<()> {
    let mut office = time_out_mark().await?;
    [2, 3].into_iter().try_for_each(|node| office.stage.cluster.resume(node))?;
    until("the node retries", async || Ok(!office.mail.faults().is_empty())).await?;
    office.stage.settled().await?;
    office.stage.cluster.kill(1)?;
    office.mail.plan(&[]);
    done(&["node", "remove", "1", "--config", &office.stage.config_file(2), "--yes", "--accept-loss"]).await?;
    expect_one_notice(&office, &[2, 3]).await
}

/// A new coordinator repeats a playbook's step in the same way.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_notice_is_sent_after_another_node_reported_it_as_unknown() -> Result<()> {
    let mut office = PostOffice::slow(3, &["ann"]).await?;
    let mut refusals = vec![(SmtpStep::Recipient, SmtpFault::Temporary); 1_000];
    refusals[0].0 = SmtpStep::EndOfData;
    office.mail.plan(&refusals);
    let held = office.mail.hold(SmtpStep::EndOfData).await;
    let (incident, step) = warning(&office.stage, vec!["ann".to_owned()]).await?;
    let first = office.stage.cluster.admin(1)?;
    run_until(first.notify(incident, &step), "the server has the text", async || Ok(office.mail.holds() == 1)).await?;
    let note = office.stage.cluster.admin(2)?.notify(incident, &step).await?.note;
    ensure!(note.contains("1 may have been sent"), "{note}");
    ensure!(std::fs::read_to_string(office.stage.cluster.log(2))?.contains("notice_unconfirmed"));

    drop(held);
    until("the server has refused the text", async || Ok(office.mail.faults().len() > 1)).await?;
    ensure!(office.stage.cluster.stop(1, DEADLINE).await?);
    office.mail.plan(&[]);
    office.stage.cluster.start(1)?;
    expect_one_notice(&office, &[1, 2, 3]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_refusal_after_data_abandons_the_connection() -> Result<()> {
    let office = PostOffice::slow(1, &["ann"]).await?;
    for (lines, abandoned) in [("\r\n", 0), ("ready\r\n354 go on\r\n", 0), ("421 4.4.2 timeout\r\n", 1)] {
        let before = arrived(&office.mail).len();
        office.mail.say_after_data(lines);
        Box::pin(warn_by_mail(&office.stage, vec!["ann".to_owned()])).await.with_context(|| format!("{lines:?}"))?;
        assert_eq!((arrived(&office.mail).len() - before, office.mail.cut_short()), (1, abandoned), "{lines:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_notice_survives_a_restart_after_a_final_refusal() -> Result<()> {
    let mut office = PostOffice::slow(3, &["ann"]).await?;
    let mut refusals = vec![(SmtpStep::Recipient, SmtpFault::Temporary); 1_000];
    refusals[0].1 = SmtpFault::NoMailbox;
    office.mail.plan(&refusals);
    let (incident, step) = warning(&office.stage, vec!["ann".to_owned()]).await?;
    let admin = office.stage.cluster.admin(1)?;
    admin.notify(incident, &step).await?;
    until("its end is recorded", async || Ok(notices_in(&office.stage, 1, "notices")?.is_empty())).await?;
    run_until(admin.notify(incident, &step), "the notice waits", async || Ok(office.mail.faults().len() > 1)).await?;
    office.stage.cluster.kill(1)?;
    office.mail.plan(&[]);
    office.stage.cluster.start(1)?;
    expect_one_notice(&office, &[1, 2, 3]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erasure_before_the_text_ends_the_notice() -> Result<()> {
    let office = PostOffice::slow(1, &["ann"]).await?;
    staff(&office.stage, "app set main --cooling-off 0").await?;
    let held = office.mail.hold(SmtpStep::Data).await;
    warn_until(&office, "the notice waits at DATA", async || Ok(office.mail.holds() == 1)).await?;
    staff(&office.stage, "user erase ann --yes").await?;
    let is_erased = async || Ok(std::fs::read_to_string(office.stage.cluster.log(1))?.contains("keys_destroyed"));
    until("the node has destroyed Ann's key", is_erased).await?;
    drop(held);
    until("no notice waits", async || Ok(notices_in(&office.stage, 1, "notices")?.is_empty())).await?;
    assert_eq!(arrived(&office.mail), [""; 0]);
    Ok(())
}
