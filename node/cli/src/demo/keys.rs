//! Reads single keys from a terminal while the demo is its foreground job. The system stops a background job that reads
//! the terminal or changes its modes, and the demo's links would hang.

use std::io::{self, IsTerminal};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::getpgrp;
use rustix::termios::{LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetpgrp, tcsetattr};

use crate::shared::output::{eprint, print};

/// No signal says that a running job has come to the foreground, so the demo looks at this interval.
const POLL: Duration = Duration::from_millis(50);
const CONTROL_D: u8 = 0x04;
const ESCAPE: u8 = 0x1b;
pub(super) const KEYS: &str = "keys: k kills a node (kill -9) · r restarts it · a guesses passwords · q quits";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DemoKey {
    Attack,
    Kill,
    Revive,
    Quit,
    /// Any other key. The help is shown again.
    Other,
}

impl DemoKey {
    /// The first key of what was typed.
    pub(super) fn of(typed: &[u8]) -> Self {
        match typed {
            // More bytes after an escape are a key such as an arrow.
            [b'q' | CONTROL_D, ..] | [ESCAPE] => Self::Quit,
            [b'a', ..] => Self::Attack,
            [b'k', ..] => Self::Kill,
            [b'r', ..] => Self::Revive,
            _ => Self::Other,
        }
    }
}

/// Reads keys until it is dropped, which restores the terminal. Ctrl-C and Ctrl-Z stay signals.
pub(super) struct TerminalKeys {
    /// False for a terminal that is not this session's, which has no foreground for the demo.
    has_job_control: bool,
    /// The terminal's earlier modes, while the demo has the keyboard.
    earlier: Option<Termios>,
    /// Keys that were read together with an earlier one.
    typed: Vec<u8>,
}

impl TerminalKeys {
    /// Returns `None` without a terminal.
    pub(super) fn open() -> Option<Self> {
        if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
            return None;
        }
        let keys = Self { has_job_control: tcgetpgrp(io::stdin()).is_ok(), earlier: None, typed: Vec::new() };
        if !keys.is_in_foreground() {
            print("running in the background; keys work again after fg");
        }
        Some(keys)
    }

    /// Returns the next key, or `Quit` if there will be none.
    pub(super) async fn next(&mut self) -> DemoKey {
        while self.typed.is_empty() {
            tokio::time::sleep(POLL).await;
            if !self.is_in_foreground() {
                // The shell has taken the terminal back, and set its own modes.
                self.earlier = None;
            } else if self.take_keyboard().and_then(|()| self.read()).is_err() {
                return DemoKey::Quit;
            }
        }
        let key = DemoKey::of(&self.typed);
        self.typed.drain(..if key == DemoKey::Other { self.typed.len() } else { 1 });
        key
    }

    fn is_in_foreground(&self) -> bool {
        !self.has_job_control || tcgetpgrp(io::stdin()).is_ok_and(|group| group == getpgrp())
    }

    /// Looks at the modes each time, because a shell resets them between Ctrl-Z and `fg`.
    fn take_keyboard(&mut self) -> io::Result<()> {
        let found = tcgetattr(io::stdin())?;
        if self.earlier.is_some() && !found.local_modes.contains(LocalModes::ICANON) {
            return Ok(());
        }
        let mut single_keys = found.clone();
        single_keys.local_modes.remove(LocalModes::ICANON | LocalModes::ECHO);
        single_keys.special_codes[SpecialCodeIndex::VMIN] = 1;
        tcsetattr(io::stdin(), OptionalActions::Now, &single_keys)?;
        self.earlier = Some(found);
        print(KEYS);
        Ok(())
    }

    /// Does not wait, because a read that waits would go on in the background.
    fn read(&mut self) -> io::Result<()> {
        let input = io::stdin();
        let now = Timespec { tv_sec: 0, tv_nsec: 0 };
        if !poll(&mut [PollFd::new(&input, PollFlags::IN)], Some(&now)).is_ok_and(|ready| ready > 0) {
            return Ok(());
        }
        let mut buffer = [0_u8; 64];
        match rustix::io::read(&input, &mut buffer)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            bytes => self.typed.extend(&buffer[..bytes]),
        }
        Ok(())
    }
}

impl Drop for TerminalKeys {
    fn drop(&mut self) {
        if let Some(earlier) = self.earlier.as_ref().filter(|_| self.is_in_foreground())
            && let Err(error) = tcsetattr(io::stdin(), OptionalActions::Now, earlier)
        {
            eprint(format_args!("cannot restore the terminal settings ({error}); run: reset"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_understood() {
        assert_eq!(DemoKey::of(b"k"), DemoKey::Kill);
        assert_eq!(DemoKey::of(b"rk"), DemoKey::Revive);
        assert_eq!(DemoKey::of(b"c"), DemoKey::Other);
        assert_eq!(DemoKey::of(b"\x1b"), DemoKey::Quit);
        assert_eq!(DemoKey::of(b"\x1b[A"), DemoKey::Other, "an arrow");
    }
}
