//! The runtime of asynchronous commands.

use std::future::Future;

use node_control::exit::Exit;

use crate::{Code, CommandFailure};

/// Runs an asynchronous command to its end.
pub(crate) fn block_on<T>(command: impl Future<Output = Result<T, CommandFailure>>) -> Result<T, CommandFailure> {
    match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime.block_on(command),
        Err(error) => {
            Err(CommandFailure::new(Code::Node, Exit::Failed, "cannot start the async runtime").because(&error))
        }
    }
}
