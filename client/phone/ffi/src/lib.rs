//! The library that phones load: the engine and its store behind the functions of `include/campanile.h`.

#[cfg(panic = "abort")]
compile_error!("with `panic = \"abort\"`, a bug in this library would end the app");

mod beside;
mod calls;
mod client;
mod disk;
mod errors;
mod exports;
mod handles;
#[cfg(test)]
#[path = "../../../../chat/src/mangled.rs"]
mod mangled;
mod push;
mod surrogates;
#[cfg(test)]
mod tests;
