//! Replicas of several nodes in one process, with real TLS on loopback and real storage.

mod bad_blocks;
mod clocks;
mod damage;
mod places;
mod refill;
mod support;
mod three_nodes;
