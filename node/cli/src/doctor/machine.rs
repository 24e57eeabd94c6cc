//! Facts about the machine and its processes from `/proc` and `/sys`. No other program is asked.

use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use node_base::memory_limit::MemoryLimit;

/// `CAP_NET_BIND_SERVICE`: the right to listen on low ports.
const BIND_LOW_PORTS: u32 = 10;

/// Returns the id of the process that locks the data directory. Fails without permission to see locks.
pub(super) fn node_pid(data_dir: &Path) -> io::Result<Option<u32>> {
    match fs::metadata(data_dir.join("lock")) {
        Ok(lock) => Ok(lock_holder(&fs::read_to_string("/proc/locks")?, lock.ino())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Parses lines such as `1: FLOCK  ADVISORY  WRITE 4242 fd:01:1234 0 EOF`.
fn lock_holder(locks: &str, inode: u64) -> Option<u32> {
    let held = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let file = words.get(5)?.rsplit(':').next()?.parse::<u64>().ok()?;
        (file == inode).then(|| words[4].parse().ok()).flatten()
    };
    locks.lines().find_map(held)
}

/// Maximum number of open files of the running node, or of a node that this shell would start. `None` if there is no
/// limit.
pub(super) fn open_files(pid: Option<u32>) -> Option<u64> {
    let process = pid.map_or_else(|| "self".to_owned(), |pid| pid.to_string());
    let limits = fs::read_to_string(format!("/proc/{process}/limits")).unwrap_or_default();
    // A node raises the soft limit to the hard limit when it starts.
    parse_open_files(&limits, if pid.is_some() { 0 } else { 1 })
}

/// Parses a line such as `Max open files   1024   524288   files`.
fn parse_open_files(limits: &str, column: usize) -> Option<u64> {
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files"))?;
    line.split_whitespace().nth(column)?.parse().ok()
}

/// Memory that a node can use, and swap space.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MemoryFacts {
    /// Memory of the machine, or the limit of the process's control group.
    pub(super) bytes: u64,
    pub(super) limited: bool,
    /// Swap space on disks.
    pub(super) swap_bytes: u64,
}

pub(super) fn memory(pid: Option<u32>) -> Option<MemoryFacts> {
    let limit = MemoryLimit::of_process(pid)?;
    let swap_bytes = swap_on_disks(&fs::read_to_string("/proc/swaps").unwrap_or_default());
    Some(MemoryFacts { bytes: limit.bytes, limited: limit.is_of_control_group, swap_bytes })
}

/// Compressed memory (zram) is not a disk.
fn swap_on_disks(swaps: &str) -> u64 {
    let size = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        words.get(2)?.parse::<u64>().ok().filter(|_| !words[0].starts_with("/dev/zram"))
    };
    swaps.lines().skip(1).filter_map(size).sum::<u64>() * 1_024
}

/// Returns true if this process runs as the owner of the node's data.
pub(super) fn is_node_user(data_dir: &Path) -> bool {
    fs::metadata(data_dir).is_ok_and(|data| data.uid() == rustix::process::geteuid().as_raw())
}

/// Addresses on which any program of this machine or container listens.
pub(super) fn listening_addresses() -> Vec<SocketAddr> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|table| fs::read_to_string(table).unwrap_or_default());
    tables.iter().flat_map(|table| table.lines()).filter_map(parse_listener).collect()
}

/// Parses a line such as `0: 0100007F:1CF3 00000000:0000 0A …`. Address words have the machine's byte order. State 0A
/// is listening.
fn parse_listener(line: &str) -> Option<SocketAddr> {
    let words: Vec<&str> = line.split_whitespace().take(4).collect();
    let (address, port) = words.get(1)?.split_once(':')?;
    let part = |at: usize| Some(u32::from_str_radix(address.get(at * 8..at * 8 + 8)?, 16).ok()?.to_ne_bytes());
    let ip: IpAddr = match address.len() {
        8 => Ipv4Addr::from(part(0)?).into(),
        _ => {
            let bytes = [part(0)?, part(1)?, part(2)?, part(3)?].concat();
            Ipv6Addr::from(<[u8; 16]>::try_from(bytes).ok()?).to_canonical()
        }
    };
    (words.get(3) == Some(&"0A")).then_some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

/// Returns true if the address belongs to this machine. A socket is bound to it, but nothing is sent.
pub(super) fn is_local_address(ip: IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).is_ok()
}

/// The first port that needs no special right. `None` if this process may listen on all ports.
pub(super) fn low_ports_end() -> Option<u16> {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let first = fs::read_to_string("/proc/sys/net/ipv4/ip_unprivileged_port_start").ok();
    let first = first.and_then(|first| first.trim().parse().ok()).unwrap_or(1_024);
    (!has_capability(&status, BIND_LOW_PORTS)).then_some(first)
}

fn has_capability(status: &str, bit: u32) -> bool {
    let rights = status.lines().find_map(|line| line.strip_prefix("CapEff:"));
    rights.and_then(|rights| u64::from_str_radix(rights.trim(), 16).ok()).is_some_and(|rights| rights >> bit & 1 == 1)
}

/// Returns the first of these names that belongs to a running process.
pub(super) fn running_process<'a>(names: &[&'a str]) -> Option<&'a str> {
    let processes = fs::read_dir("/proc").ok()?.flatten();
    let names_of = processes.filter_map(|process| fs::read_to_string(process.path().join("comm")).ok());
    names_of.filter_map(|name| names.iter().find(|known| **known == name.trim()).copied()).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_holder_of_a_lock_is_found_by_its_file() {
        let locks = "1: POSIX  ADVISORY  WRITE 7 fd:01:99 0 EOF\n2: FLOCK  ADVISORY  WRITE 4242 fd:01:1234 0 EOF\n2: -> FLOCK ADVISORY WRITE 8 fd:01:5 0 EOF\n";
        assert_eq!((lock_holder(locks, 1_234), lock_holder(locks, 1)), (Some(4_242), None));
    }

    #[test]
    fn limits_are_read_as_the_kernel_writes_them() {
        let limits = "Limit                     Soft Limit           Hard Limit           Units\nMax open files            1024                 524288               files\n";
        assert_eq!((parse_open_files(limits, 0), parse_open_files(limits, 1)), (Some(1_024), Some(524_288)));
        assert_eq!(
            parse_open_files("Max open files            unlimited            unlimited            files", 0),
            None
        );
        let swaps =
            "Filename  Type  Size  Used  Priority\n/dev/sda2 partition 1024 0 -2\n/dev/zram0 partition 4096 0 100\n";
        assert_eq!(swap_on_disks(swaps), 1 << 20);
        assert!(has_capability("CapEff:\t0000000000000400\n", BIND_LOW_PORTS) && !has_capability("CapEff:\t0\n", 10));
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn listeners_are_read_of_both_families() {
        let read = |line: &str| parse_listener(line).map(|address| address.to_string());
        assert_eq!(read("0: 0100007F:1CF3 00000000:0000 0A 0:0"), Some("127.0.0.1:7411".into()));
        assert_eq!(read("0: 0100007F:1CF3 0100007F:8888 01 0:0"), None, "a connection");
        assert_eq!(read("0: 00000000000000000000000001000000:0050 0:0 0A"), Some("[::1]:80".into()));
        assert_eq!(read("  sl  local_address rem_address   st"), None);
    }

    #[test]
    fn a_mangled_line_of_the_kernel_gives_only_numbers_that_it_has() {
        let examples =
            ["0: 0100007F:1CF3 0:0 0A", "1: 00000000000000000000000001000000:1CF3 0:0 0A", "Max open files 1024 4096"];
        crate::mangled::each_text(&examples, |line| {
            if let Some(address) = parse_listener(line) {
                assert!(line.contains("0A") && line.to_ascii_uppercase().contains(&format!("{:X}", address.port())));
            }
            assert!(parse_open_files(line, 1).is_none_or(|limit| line.contains(&limit.to_string())));
            parse_listener(line).is_some() || parse_open_files(line, 1).is_some()
        });
    }
}
