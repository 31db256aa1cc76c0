//! Results of a command and their exit codes.

use std::{fmt, io};

use doudou_schema::plan::Error;

use super::output::{RED, tell};

/// The result of a command that has already printed its messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The command succeeded or had nothing to do.
    Done,
    /// The database differs from the structs.
    Drift,
    /// The plan was refused or declined; nothing was changed.
    Refused,
    /// A statement failed.
    Failed,
    /// The user pressed Ctrl-C.
    Interrupted,
    /// The process got the signal SIGTERM.
    Terminated,
}

/// Prints the reasons for a refusal.
pub(crate) fn refused(refusals: &[String]) -> Outcome {
    tell(&format!("{RED}refused{RED:#}: nothing was changed\n  {}", refusals.join("\n  ")));
    Outcome::Refused
}

impl Outcome {
    pub(crate) fn code(self) -> u8 {
        match self {
            Self::Done => 0,
            Self::Drift | Self::Refused => 1,
            Self::Failed => 2,
            Self::Interrupted => 130,
            Self::Terminated => 143,
        }
    }
}

/// An error that ends the program with exit code 2.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The cause and a suggested fix.
    Message(String),
    /// Writing the output failed.
    Output(io::Error),
}

impl Failure {
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self::Message(message.into())
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Output(error)
    }
}

impl From<doudou_connect::Error> for Failure {
    fn from(error: doudou_connect::Error) -> Self {
        Error::from(error).into()
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Message(error.to_string())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Message(message) => f.write_str(message),
            Self::Output(error) => write!(f, "can't print: {error}"),
        }
    }
}
