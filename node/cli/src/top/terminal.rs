//! Uses the whole terminal while `top` runs, and restores it afterwards.

use std::io::{self, IsTerminal, Write};

use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::event::{Event, KeyCode, KeyEventKind, KeyModifiers};
use crossterm::style::{Attribute, Color, Print, SetAttribute, SetForegroundColor};
use crossterm::terminal::{
    Clear, ClearType, DisableLineWrap, EnableLineWrap, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode,
    enable_raw_mode, size,
};
use crossterm::{execute, queue};
use tokio::sync::mpsc;

use super::view::{ScreenLine, Tone};
use crate::shared::keyboard;
use crate::shared::output::{eprint, is_terminal_control};

/// Used if the size of the terminal is unknown.
const SIZE: (u16, u16) = (80, 24);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TopKey {
    Quit,
    /// The size of the window has changed.
    Redraw,
}

pub(super) struct LiveTerminal {
    keys: mpsc::Receiver<TopKey>,
    colours: bool,
}

impl LiveTerminal {
    /// Returns `None` without a terminal.
    pub(super) fn open() -> io::Result<Option<Self>> {
        if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
            return Ok(None);
        }
        let keys = keyboard::watch(key)?;
        let colours = std::env::var_os("NO_COLOR").is_none_or(|set| set.is_empty());
        enable_raw_mode()?;
        // From here on, dropping the value restores the terminal after any error.
        let terminal = Self { keys, colours };
        execute!(io::stdout(), EnterAlternateScreen, Hide, DisableLineWrap)?;
        Ok(Some(terminal))
    }

    /// Returns the next relevant key, or `Quit` if there will be none.
    pub(super) async fn next(&mut self) -> TopKey {
        self.keys.recv().await.unwrap_or(TopKey::Quit)
    }

    pub(super) fn width(&self) -> usize {
        usize::from(size().unwrap_or(SIZE).0)
    }

    pub(super) fn draw(&self, lines: &[ScreenLine]) -> io::Result<()> {
        let (width, height) = size().unwrap_or(SIZE);
        let width = usize::from(width);
        let height = usize::from(height);
        let mut frame = Vec::new();
        for (row, line) in (0_u16..).zip(fit_lines(lines, height.saturating_sub(1))) {
            queue!(frame, MoveTo(0, row))?;
            self.set(&mut frame, line.tone)?;
            let text: String = line.text.chars().map(replace_control).take(width).collect();
            let text = if line.tone == Tone::Heading { format!("{text:<width$}") } else { text };
            queue!(frame, Print(text), SetAttribute(Attribute::Reset), Clear(ClearType::UntilNewLine))?;
        }
        queue!(frame, MoveTo(0, (height.min(lines.len() + 1).max(1) - 1) as u16), Clear(ClearType::FromCursorDown))?;
        queue!(frame, MoveTo(0, height.saturating_sub(1) as u16), Print("q quits"))?;
        let mut out = io::stdout().lock();
        out.write_all(&frame)?;
        out.flush()
    }

    fn set(&self, frame: &mut Vec<u8>, tone: Tone) -> io::Result<()> {
        let colour = match tone {
            Tone::Plain => return Ok(()),
            Tone::Heading => return queue!(frame, SetAttribute(Attribute::Reverse)),
            Tone::Warning => Color::Yellow,
            Tone::Alarm => Color::Red,
        };
        if self.colours {
            queue!(frame, SetForegroundColor(colour))
        } else {
            queue!(frame, SetAttribute(Attribute::Bold))
        }
    }
}

impl Drop for LiveTerminal {
    fn drop(&mut self) {
        let restored =
            execute!(io::stdout(), EnableLineWrap, Show, LeaveAlternateScreen).and_then(|()| disable_raw_mode());
        if let Err(error) = restored {
            eprint(format_args!("cannot restore the terminal settings ({error}); run: reset"));
        }
    }
}

/// Returns the lines that fit. The last one says how many are missing.
fn fit_lines(lines: &[ScreenLine], height: usize) -> Vec<ScreenLine> {
    if lines.len() <= height {
        return lines.to_vec();
    }
    let shown = height.saturating_sub(1);
    let more =
        ScreenLine { tone: Tone::Warning, text: format!("{} more lines: make the window taller", lines.len() - shown) };
    lines.iter().take(shown).cloned().chain([more]).take(height).collect()
}

/// Shows control characters, and those that change the order of text, as question marks.
fn replace_control(c: char) -> char {
    if is_terminal_control(c) { '?' } else { c }
}

fn key(event: &Event) -> Option<TopKey> {
    let key = match event {
        Event::Key(key) if key.kind != KeyEventKind::Release => key,
        Event::Resize(..) => return Some(TopKey::Redraw),
        _ => return None,
    };
    let control = key.modifiers.contains(KeyModifiers::CONTROL);
    match key.code {
        KeyCode::Char('c' | 'd') if control => Some(TopKey::Quit),
        KeyCode::Char('q' | 'Q') | KeyCode::Esc => Some(TopKey::Quit),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crossterm::event::KeyEvent;

    use super::*;

    #[test]
    fn q_and_control_c_quit() {
        let press = |code, modifiers| key(&Event::Key(KeyEvent::new(code, modifiers)));
        assert_eq!(press(KeyCode::Char('q'), KeyModifiers::NONE), Some(TopKey::Quit));
        assert_eq!(press(KeyCode::Char('c'), KeyModifiers::CONTROL), Some(TopKey::Quit));
        assert_eq!(press(KeyCode::Char('c'), KeyModifiers::NONE), None);
        assert_eq!(key(&Event::Resize(1, 1)), Some(TopKey::Redraw));
    }

    #[test]
    fn what_does_not_fit_is_counted() {
        let lines: Vec<ScreenLine> =
            (0..9).map(|number| ScreenLine { tone: Tone::Plain, text: number.to_string() }).collect();
        let shown = fit_lines(&lines, 4);
        assert_eq!((shown.len(), shown[3].text.as_str()), (4, "6 more lines: make the window taller"));
        assert_eq!((fit_lines(&lines, 9).len(), fit_lines(&lines, 0).len()), (9, 0));
        assert_eq!("a\u{1b}[2J\u{202e}é".chars().map(replace_control).collect::<String>(), "a?[2J?é");
    }
}
