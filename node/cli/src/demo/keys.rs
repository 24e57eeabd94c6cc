//! Reads single keys from a terminal.

use std::io::{self, IsTerminal};

use crossterm::event::{Event, KeyCode, KeyEventKind, KeyModifiers};
use crossterm::terminal::{disable_raw_mode, enable_raw_mode};
use tokio::sync::mpsc;

use crate::shared::keyboard;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DemoKey {
    Attack,
    Kill,
    Revive,
    Quit,
    /// Any other key. The help is shown again.
    Other,
}

/// Reads keys until it is dropped, which restores the terminal.
pub(super) struct TerminalKeys {
    receiver: mpsc::Receiver<DemoKey>,
}

impl TerminalKeys {
    /// Returns `None` without a terminal.
    pub(super) fn open() -> io::Result<Option<Self>> {
        if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
            return Ok(None);
        }
        let receiver = keyboard::watch(key)?;
        enable_raw_mode()?;
        Ok(Some(Self { receiver }))
    }

    /// Returns the next key, or `Quit` if there will be none.
    pub(super) async fn next(&mut self) -> DemoKey {
        self.receiver.recv().await.unwrap_or(DemoKey::Quit)
    }
}

impl Drop for TerminalKeys {
    fn drop(&mut self) {
        if let Err(error) = disable_raw_mode() {
            crate::shared::output::eprint(format_args!("the terminal is not as before ({error}); run: reset"));
        }
    }
}

fn key(event: &Event) -> Option<DemoKey> {
    let Event::Key(key) = event else { return None };
    if key.kind == KeyEventKind::Release {
        return None;
    }
    let control = key.modifiers.contains(KeyModifiers::CONTROL);
    Some(match key.code {
        KeyCode::Char('c' | 'd') if control => DemoKey::Quit,
        KeyCode::Char('q') | KeyCode::Esc => DemoKey::Quit,
        KeyCode::Char('a') => DemoKey::Attack,
        KeyCode::Char('k') => DemoKey::Kill,
        KeyCode::Char('r') => DemoKey::Revive,
        _ => DemoKey::Other,
    })
}

#[cfg(test)]
mod tests {
    use crossterm::event::KeyEvent;

    use super::*;

    #[test]
    fn keys_are_understood() {
        let press = |code, modifiers| key(&Event::Key(KeyEvent::new(code, modifiers)));
        assert_eq!(press(KeyCode::Char('k'), KeyModifiers::NONE), Some(DemoKey::Kill));
        assert_eq!(press(KeyCode::Char('r'), KeyModifiers::NONE), Some(DemoKey::Revive));
        assert_eq!(press(KeyCode::Char('c'), KeyModifiers::CONTROL), Some(DemoKey::Quit));
        assert_eq!(press(KeyCode::Char('c'), KeyModifiers::NONE), Some(DemoKey::Other));
        assert_eq!(key(&Event::FocusGained), None);
    }
}
