//! OpenSSL as a client that has no TLS 1.3.

use std::process::Stdio;

use anyhow::Result;
use tests::TestStage;
use tokio::process::Command;

async fn connects(address: std::net::SocketAddr, ciphers: &str) -> Result<bool> {
    let arguments = ["s_client", "-tls1_2", "-cipher", ciphers, "-connect", &address.to_string()];
    Ok(Command::new("openssl").args(arguments).stdin(Stdio::null()).output().await?.status.success())
}

#[tokio::test]
async fn only_clients_get_tls_12_only_when_it_is_chosen_and_never_with_cbc() -> Result<()> {
    for is_chosen in [false, true] {
        let dir = tempfile::tempdir()?;
        let mut cluster = node_control::local::LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
        if is_chosen {
            cluster.use_setting("CAMPANILE_CLIENT__TLS12", "true");
        }
        let stage = TestStage::of(cluster, dir).await?;
        let config = stage.cluster.config(1)?;
        assert_eq!(connects(config.client.listen, "ECDHE+AESGCM").await?, is_chosen);
        assert!(!connects(config.client.listen, "ECDHE+AES:!AESGCM").await?);
        assert!(!connects(config.peer.listen, "ALL").await? && !connects(config.admin.listen, "ALL").await?);
    }
    Ok(())
}
