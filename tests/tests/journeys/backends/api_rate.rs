//! The rate limit of the server API, which only a quiet machine asks fast enough to reach.

use anyhow::{Context, Result, ensure};
use futures_util::future::select_all;
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backend_that_asks_too_often_is_told_when_to_come_again() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let often = select_all((0..16).map(|_| Box::pin(backend.until_refused("/v1/app"))));
    let (limited, ..) = tokio::time::timeout(DEADLINE, often).await.context("the rate limit is never reached")?;
    let limited = limited?;
    assert_eq!((limited.status, limited.name()), (429, "rate_limited"));
    ensure!(limited.retry_after.is_some() && limited.body["retry_after_ms"].is_u64(), "{limited:?}");
    Ok(())
}
