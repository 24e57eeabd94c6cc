//! The error of a command: what failed, where, what to do next, and the exit code.

use std::fmt;
use std::path::Path;

use node_control::exit::Exit;

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $number:literal;)*) => {
        /// Numbers of the CLI's own errors, `2001` in `C2001`. Stable, never reused; 1xxx are the service's (docs/reference/errors.md).
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum Code { $($(#[$doc])* $name,)* }

        impl Code {
            #[cfg(test)]
            pub(crate) const ALL: &'static [Self] = &[$(Self::$name,)*];

            pub(crate) fn number(self) -> u16 {
                match self { $(Self::$name => $number,)* }
            }
        }
    };
}

codes! {
    /// A file cannot be read.
    File = 2001;
    /// The configuration has problems.
    Configuration = 2002;
    /// A file that the configuration names is missing or unusable.
    ConfiguredFiles = 2003;
    /// An argument has an impossible value, or conflicts with another one.
    Argument = 2004;
    /// A list of users cannot be read, or some of its rows cannot be imported.
    UserList = 2005;
    /// A folder with history cannot be read, or some of its lines cannot be imported.
    Import = 2006;
    /// The result cannot be written to standard output.
    Output = 2007;
    /// The target directory is not empty.
    DirectoryExists = 2101;
    /// A cluster directory could not be made.
    Init = 2102;
    /// The admin listener does not answer.
    AdminUnreachable = 2201;
    /// The admin token is wrong.
    AdminToken = 2202;
    /// The admin listener's answer has a form that this version does not know.
    AdminForm = 2203;
    /// Replicas of a shard differ.
    Divergent = 2211;
    /// Some replicas were not compared.
    NotCompared = 2212;
    /// Stored records are damaged and not repaired.
    Damaged = 2213;
    /// The node is not ready for clients.
    NotReady = 2214;
    /// No node accepts the client's connection.
    Connect = 2301;
    /// The message was not sent.
    NotSent = 2302;
    /// The outcome of a send is unknown.
    SendUnknown = 2303;
    /// A webhook rejected a call, or events cannot be received.
    Webhook = 2304;
    /// An LDAP directory does not work, or a person cannot log in by it.
    Ldap = 2305;
    /// The node did not start, or ended with an error.
    Node = 2401;
    /// The disk of the node is full, read-only or broken.
    Disk = 2402;
    /// A backup was not made or not restored.
    Backup = 2601;
    /// A backup was changed since it was written.
    BackupDamaged = 2602;
    /// The key is not that of the backup.
    BackupKey = 2603;
    /// The backup lacks messages, files or audit logs, or the cluster has lost files.
    BackupLacks = 2604;
    /// A restored backup differs from the original.
    BackupDrill = 2605;
    /// Audit logs cannot be read, or were changed.
    Audit = 2701;
    /// A step of an incident drill was too slow, or did not happen.
    Drill = 2801;
    /// The demo cluster did not start, or failed.
    Demo = 2501;
    /// The development node did not start.
    Dev = 2502;
    /// The doctor found a problem.
    Doctor = 2901;
    /// The support bundle was not written.
    Support = 2902;
}

/// The reason why a command fails.
#[derive(Debug)]
pub(crate) struct CommandFailure {
    pub(crate) number: u16,
    pub(crate) exit: Exit,
    pub(crate) message: String,
    /// The location and the causes. Printed below the message, indented.
    pub(crate) details: Vec<String>,
    /// The suggested next step.
    pub(crate) next: Option<String>,
}

impl CommandFailure {
    pub(crate) fn new(code: Code, exit: Exit, message: impl Into<String>) -> Self {
        Self { number: code.number(), exit, message: message.into(), details: Vec::new(), next: None }
    }

    /// The command needs a file that is missing or unusable. The error names the file.
    pub(crate) fn of_file(error: &dyn std::error::Error) -> Self {
        Self::new(Code::File, Exit::Configuration, error.to_string()).because(error)
    }

    pub(crate) fn unreadable(file: &Path, error: &dyn std::error::Error) -> Self {
        Self::new(Code::File, Exit::Configuration, format!("cannot read {}", file.display())).because(error)
    }

    pub(crate) fn unwritable(file: &Path, error: &dyn std::error::Error) -> Self {
        Self::new(Code::File, Exit::Configuration, format!("cannot write {}", file.display())).because(error)
    }

    /// Adds an error and its causes as details.
    pub(crate) fn because(mut self, error: &dyn std::error::Error) -> Self {
        let mut cause = Some(error);
        while let Some(error) = cause {
            let text = error.to_string();
            if self.details.last().is_none_or(|last| !last.contains(&text)) && !self.message.contains(&text) {
                self.details.push(text);
            }
            cause = error.source();
        }
        self
    }

    pub(crate) fn detail(mut self, detail: impl fmt::Display) -> Self {
        self.details.push(detail.to_string());
        self
    }

    pub(crate) fn next(mut self, next: impl Into<String>) -> Self {
        self.next = Some(next.into());
        self
    }
}

impl fmt::Display for CommandFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error[C{}]: {}", self.number, self.message)?;
        for detail in &self.details {
            write!(f, "\n  {}", detail.replace('\n', "\n  "))?;
        }
        match &self.next {
            Some(next) => write!(f, "\nnext: {next}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn numbers_are_unique_and_apart_from_the_services() {
        let numbers: BTreeSet<u16> = Code::ALL.iter().map(|code| code.number()).collect();
        assert_eq!(numbers.len(), Code::ALL.len());
        assert!(numbers.iter().all(|number| (2_000..3_000).contains(number)));
    }

    #[test]
    fn a_failure_says_what_why_and_what_next() {
        let source = std::io::Error::other("disk on fire");
        let failure = CommandFailure::new(Code::File, Exit::Configuration, "cannot read a.toml")
            .because(&source)
            .next("look at it");
        assert_eq!(failure.to_string(), "error[C2001]: cannot read a.toml\n  disk on fire\nnext: look at it");
    }
}
