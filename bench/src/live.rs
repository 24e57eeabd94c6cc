//! Plays a sale in a live room: guests arrive, users write, an insult is recalled, and a node is killed. Every delivery
//! is checked. NATS can then deliver the same messages to the same crowd.

mod audience;
mod chats;
mod figures;
mod frames;
mod generator;
mod nats;
mod options;
mod sale;
mod screen;
mod tally;

pub use audience::VIEWERS_PER_PROCESS;
pub use figures::LiveFigures;
pub use generator::serve as serve_viewers;
pub use options::SaleOptions;

use crate::progress::Progress;
use crate::spawn::{SpawnOptions, Spawned};

/// Adds figures as they become known, so that a run that fails still has the earlier ones.
pub async fn run(options: SaleOptions, figures: &mut LiveFigures, progress: Progress) -> anyhow::Result<()> {
    let shards = chat::limits::SHARDS_DEFAULT;
    let mut cluster = Spawned::start(SpawnOptions { nodes: options.nodes, shards, tls: true }).await?;
    let played = Box::pin(sale::play(&mut cluster, options, figures, progress)).await;
    if let Some(dir) = cluster.stop(played.is_err()).await? {
        progress.print_line(&format!("the nodes' data and output are kept in {}", dir.display()));
    }
    let recording = played?;
    if options.beside_nats {
        nats::replay(&recording, options, figures, progress).await?;
    }
    Ok(())
}
