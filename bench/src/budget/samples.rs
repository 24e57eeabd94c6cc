//! Parses the output of `perf script --fields comm,ip,sym`: for each sample its thread, its frames, and an empty line.

/// One function of a call stack.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct StackFrame<'a> {
    pub(super) symbol: &'a str,
    pub(super) is_kernel: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StackSample<'a> {
    pub(super) thread: &'a str,
    /// The innermost first.
    pub(super) frames: Vec<StackFrame<'a>>,
}

pub(super) fn parse(script: &str) -> impl Iterator<Item = StackSample<'_>> {
    script.split("\n\n").filter_map(|sample| {
        let mut lines = sample.lines().map(str::trim).filter(|line| !line.is_empty());
        Some(StackSample { thread: lines.next()?, frames: lines.filter_map(parse_frame).collect() })
    })
}

fn parse_frame(line: &str) -> Option<StackFrame<'_>> {
    let (address, symbol) = line.split_once(' ')?;
    // Linux has the upper half of all addresses.
    Some(StackFrame { symbol, is_kernel: u64::from_str_radix(address, 16).ok()? >> 63 == 1 })
}
