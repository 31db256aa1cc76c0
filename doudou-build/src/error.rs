//! The error type of the generator.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use crate::compat::CompatError;
use crate::diagnostics::Diagnostics;

/// An error that prevents all or part of the generation.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// An environment variable that cargo sets for build scripts is missing.
    Variable {
        /// The name of the variable.
        name: &'static str,
    },
    /// The source file doesn't exist.
    NotFound {
        /// The path as given.
        path: PathBuf,
        /// The locations that were tried.
        candidates: Box<[PathBuf; 2]>,
    },
    /// The path matches both a file in the package and a file in its `src`.
    Ambiguous {
        /// The two files.
        candidates: Box<[PathBuf; 2]>,
    },
    /// A file can't be read.
    Read {
        /// The path of the file that can't be read.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A file can't be written.
    Write {
        /// The path of the file that can't be written.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// `type_attribute` names a type that isn't generated.
    NoSuchType {
        /// The name of the type.
        name: String,
        /// The types that are generated.
        generated: Vec<String>,
        /// The most similar generated type.
        meant: Option<String>,
    },
    /// `yaml(true)` is combined with `openapi(false)`.
    YamlWithoutDocument,
    /// The baseline of `compatible_with` doesn't exist.
    NothingToCompareWith {
        /// The path of the baseline.
        path: PathBuf,
        /// The generated document, which can be copied to create the baseline.
        generated: Option<PathBuf>,
    },
    /// The document can't be compared with the baseline.
    Compare {
        /// The path of the baseline.
        path: PathBuf,
        /// The reason why the comparison failed.
        source: CompatError,
    },
    /// The service definition has errors.
    Service(Box<Diagnostics>),
    /// The source file doesn't exist, but a file with a similar path does.
    Misnamed {
        /// The path as given.
        path: PathBuf,
        /// The path of the existing file.
        meant: PathBuf,
    },
    /// An option of the builder has an invalid value.
    InvalidOption {
        /// The problem and its fix.
        message: String,
    },
}

impl Error {
    pub(crate) fn option(message: String) -> Self {
        Self::InvalidOption { message }
    }
}

/// Returns a shell command that copies a file, creating the target's directory if it is missing.
pub(crate) fn copy_command(from: &Path, to: &Path) -> String {
    // PowerShell understands this `cp` and `mkdir` too.
    let quote = |path: &Path| doudou_text::shell::quote(&path.to_string_lossy());
    let copy = format!("cp {} {}", quote(from), quote(to));
    match to.parent() {
        Some(dir) if !dir.exists() => format!("mkdir -p {}; {copy}", quote(dir)),
        _ => copy,
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variable { name } => {
                write!(
                    f,
                    "the variable `{name}` isn't set: call this from build.rs, or set `.root(…)` and `.out_dir(…)`"
                )
            }
            Self::NotFound { path, candidates } => {
                let path = path.display();
                let [a, b] = candidates.each_ref().map(|candidate| candidate.display());
                write!(f, "`{path}` doesn't exist: create {a} or {b}")
            }
            Self::Ambiguous { candidates } => {
                let [a, b] = candidates.each_ref().map(|path| path.display());
                write!(f, "both {a} and {b} exist: remove one of them")
            }
            Self::Read { path, source } => write!(f, "{} can't be read: {source}", path.display()),
            Self::Write { path, source } => {
                write!(f, "{} can't be written: {source}", path.display())
            }
            Self::NoSuchType { name, generated, meant } => {
                let generated = generated.join(", ");
                write!(f, "no type `{name}` is generated; the generated types are: {generated}")?;
                if let Some(meant) = meant {
                    write!(f, "; did you mean `{meant}`?")?;
                }
                Ok(())
            }
            Self::YamlWithoutDocument => f.write_str(
                "YAML output needs the OpenAPI document: in build.rs, remove `.openapi(false)` or `.yaml(true)`",
            ),
            Self::NothingToCompareWith { path, generated } => {
                write!(f, "the baseline {} doesn't exist", path.display())?;
                if let Some(generated) = generated {
                    write!(f, ": create it with `{}`", copy_command(generated, path))?;
                }
                Ok(())
            }
            Self::Compare { path, source } => {
                write!(f, "can't compare with {}: {source}", path.display())
            }
            Self::Service(diagnostics) => diagnostics.fmt(f),
            Self::Misnamed { path, meant } => {
                let path = path.display();
                write!(f, "there is no file `{path}`: did you mean `{}`?", meant.display())
            }
            Self::InvalidOption { message } => write!(f, "build.rs: {message}"),
        }
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Read { source, .. } | Self::Write { source, .. } => Some(source),
            Self::Compare { source, .. } => Some(source),
            _ => None,
        }
    }
}
