//! `campanile`: see `campanile --help`.

use std::process::ExitCode;

use campanile_cli::Server;

/// Messages are many small allocations that one thread makes and another frees.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // First thing: every TLS connection of this process uses this one provider.
    if rustls::crypto::aws_lc_rs::default_provider().install_default().is_err() {
        return ExitCode::FAILURE;
    }
    let server =
        Server { run: node::start::run, try_settings: |config| Box::pin(node::outbound::try_settings(config)) };
    campanile_cli::run(std::env::args_os(), server)
}
