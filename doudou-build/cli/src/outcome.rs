//! The results of a command and their exit codes.

use std::fmt::Display;
use std::process::ExitCode;

pub(crate) type Result<T, E = Failure> = std::result::Result<T, E>;

/// The result of a command that ran to its end.
pub(crate) enum Outcome {
    /// The command succeeded: exit code 0.
    Done,
    /// A check found a problem: exit code 1.
    Found,
    /// `doudou ddl` has printed its result, and has its own exit codes.
    Exit(ExitCode),
}

impl Outcome {
    pub(crate) fn found_if(found: bool) -> Self {
        if found { Self::Found } else { Self::Done }
    }
}

impl From<Outcome> for ExitCode {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Done => Self::SUCCESS,
            Outcome::Found => Self::from(1),
            Outcome::Exit(code) => code,
        }
    }
}

/// An error for the user: exit code 2.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) message: String,
    pub(crate) help: Option<String>,
}

impl Failure {
    /// Sets the advice that is printed below the message.
    pub(crate) fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }
}

/// Creates a [`Failure`] from a format string.
macro_rules! failure {
    ($($format:tt)*) => {
        $crate::outcome::Failure { message: format!($($format)*), help: None }
    };
}
pub(crate) use failure;

/// Converts a library's error to a `Failure` that names the failed action.
pub(crate) trait Context<T> {
    /// Puts a description of the failed action before the error.
    fn context(self, action: impl Display) -> Result<T>;
}

impl<T, E: Display> Context<T> for Result<T, E> {
    fn context(self, action: impl Display) -> Result<T> {
        self.map_err(|error| failure!("{action}: {error}"))
    }
}
