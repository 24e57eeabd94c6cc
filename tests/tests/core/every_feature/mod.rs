//! One fixture with every feature goes through every operation. A stored type that the fixture lacks fails the test.
//!
//! `talk`, `calls`, `accounts` and `office` make the fixture. `operations` must change nothing of what `shown` reads, and
//! `promises` follows the marked `words`. Each failure names its step, and the story goes on after a failed operation, so
//! that one run reports all. It is one test, because each further one would have to make the fixture again.

pub(crate) mod accounts;
mod calls;
mod census;
mod copies;
pub(crate) mod ldap;
mod office;
mod operations;
mod promises;
pub(crate) mod provider;
mod scene;
mod shown;
mod talk;
mod undone;
mod words;

use anyhow::{Context, Result, ensure};

use self::scene::Scene;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_fixture_goes_through_every_operation() -> Result<()> {
    let mut scene = Box::pin(Scene::found()).await?;
    let ended = Box::pin(story(&mut scene)).await;
    scene.note(ended.context("the story ends early"));
    let failures = scene.failures.take();
    ensure!(failures.is_empty(), "{} expectations have failed:\n{}", failures.len(), failures.join("\n"));
    Ok(())
}

async fn story(scene: &mut Scene) -> Result<()> {
    macro_rules! steps {
        ($($step:path),* $(,)?) => {$(
            scene.step = stringify!($step);
            Box::pin($step(scene)).await?;
        )*};
    }
    macro_rules! operations {
        ($($operation:path),* $(,)?) => {$(
            scene.step = stringify!($operation);
            if let Err(error) = Box::pin($operation(scene)).await {
                scene.note::<()>(Err(error));
                Box::pin(operations::recover(scene)).await?;
            }
        )*};
    }
    steps![
        office::set_up_app,
        accounts::local,
        accounts::of_directories,
        office::staff,
        office::incident,
        office::import_history,
        talk::groups,
        talk::parties,
        talk::crowd,
        census::take,
        accounts::forgotten_password,
        talk::pictures,
        talk::live_room,
        talk::reports,
        talk::restricted_messages,
        calls::make,
        office::replace_credentials,
        office::team,
        office::app_rules,
        shown::remember,
    ];
    operations![
        operations::kill_leader,
        operations::replace_node,
        operations::back_up_drill_and_restore,
        operations::rescue_and_restore,
        operations::compact,
        operations::retention,
        promises::copy,
        promises::export_and_import,
        promises::hold,
        promises::erase_each_party,
        census::keeps_only_what_is_declared,
        census::lacks_nothing,
        operations::verify_policy,
        undone::restore_names_every_act,
    ];
    Ok(())
}
