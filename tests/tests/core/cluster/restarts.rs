//! An operator stops all nodes and starts them again, as after a change of the configuration.

use anyhow::{Result, ensure};
use chat::wire::Target;
use tests::{DEADLINE, TestStage, user};

async fn send(stage: &TestStage) -> Result<u64> {
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    Ok(alice.send_text(Target::User(user("bob")), "hello").await?.seq)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_chat_goes_on_and_the_logs_have_no_error_about_stopped_replicas() -> Result<()> {
    for nodes in [1, 3] {
        let mut stage = TestStage::start(nodes, 16).await?;
        stage.connect("bob", &[1]).await?;
        let before = send(&stage).await?;
        ensure!(stage.cluster.stop_all(DEADLINE).await, "a node did not stop by itself");
        stage.cluster.start_all()?;
        stage.cluster.wait_all_ready(DEADLINE).await?;
        assert_eq!(send(&stage).await?, before + 1);
        for node in stage.cluster.nodes() {
            let log = std::fs::read_to_string(stage.cluster.log(node))?;
            assert!(log.contains("node_stopped"), "{log}");
            assert_eq!(log.lines().find(|line| line.contains("ERROR") && line.contains("RaftCore")), None);
        }
    }
    Ok(())
}

#[test]
#[should_panic(expected = "a broken invariant")]
fn a_panic_of_an_earlier_run_fails_the_test() {
    let dir = tempfile::tempdir().unwrap();
    let node = dir.path().join("cluster/node-2");
    std::fs::create_dir_all(&node).unwrap();
    let log = "thread 'x' panicked at loop.rs:1:1:\na broken invariant\nready node=2\n";
    std::fs::write(node.join("node.log"), log).unwrap();
    drop(tests::logs::NodeLogs::below(dir.path()));
}
