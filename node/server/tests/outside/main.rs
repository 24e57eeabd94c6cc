//! Parts of a node against the real programs that they must agree with: `tests/run services`.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

// It is private to the server, and uses nothing else of it. Its unit tests come along.
#[path = "../../src/messaging/files/bucket.rs"]
#[expect(dead_code, reason = "only the server names the bucket in its errors")]
mod bucket;
mod services {
    mod age;
    mod s3;
}
