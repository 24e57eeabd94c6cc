//! Reads a password from a private file, from a terminal without showing it, or from a pipe.

use std::io::{self, BufRead, IsTerminal, Write};
use std::path::Path;

use chat::limits;
use crossterm::event::{Event, KeyCode, KeyEventKind, KeyModifiers, read};
use crossterm::terminal::{disable_raw_mode, enable_raw_mode};
use zeroize::Zeroizing;

use super::files::read_secret;
use crate::{Code, CommandFailure, Exit};

/// Reads a password of any length, for a directory that has its own rules.
pub(crate) fn read_any_password(file: Option<&Path>) -> Result<Zeroizing<String>, CommandFailure> {
    match file {
        Some(file) => read_secret(file),
        None => prompt().map_err(|error| {
            CommandFailure::new(Code::File, Exit::Failed, "no password was read")
                .because(&error)
                .next("name a file that holds it: --password-file FILE")
        }),
    }
}

pub(crate) fn read_password(file: Option<&Path>) -> Result<Zeroizing<String>, CommandFailure> {
    let password = read_any_password(file)?;
    let allowed = limits::PASSWORD_BYTES_MIN..=limits::PASSWORD_BYTES_MAX;
    if !allowed.contains(&password.len()) {
        let message = format!("a password must have {} to {} bytes", allowed.start(), allowed.end());
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, message));
    }
    Ok(password)
}

fn prompt() -> io::Result<Zeroizing<String>> {
    if !io::stdin().is_terminal() {
        let mut line = Zeroizing::new(String::new());
        io::stdin().lock().read_line(&mut line)?;
        return Ok(Zeroizing::new(line.trim_end_matches(['\r', '\n']).to_owned()));
    }
    let mut screen = io::stderr();
    write!(screen, "password: ")?;
    screen.flush()?;
    enable_raw_mode()?;
    let typed = read_hidden();
    disable_raw_mode()?;
    writeln!(screen)?;
    typed
}

fn read_hidden() -> io::Result<Zeroizing<String>> {
    let mut password = Zeroizing::new(String::with_capacity(limits::PASSWORD_BYTES_MAX));
    loop {
        let Event::Key(key) = read()? else { continue };
        if key.kind == KeyEventKind::Release {
            continue;
        }
        match key.code {
            KeyCode::Enter => return Ok(password),
            KeyCode::Backspace => drop(password.pop()),
            KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => {
                return Err(io::Error::new(io::ErrorKind::Interrupted, "interrupted"));
            }
            KeyCode::Char(c) if password.len() < limits::PASSWORD_BYTES_MAX => password.push(c),
            _ => {}
        }
    }
}
