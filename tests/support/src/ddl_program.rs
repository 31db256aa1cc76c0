//! Runs `doudou-ddl` in temporary directories.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{env, fs};

/// Returns the path of the program, and builds it if necessary.
pub fn executable() -> &'static Path {
    static PATH: OnceLock<PathBuf> = OnceLock::new();
    PATH.get_or_init(|| crate::cargo::program("doudou-ddl", "doudou-ddl"))
}

/// A temporary directory that is deleted on drop.
pub struct Folder(pub PathBuf);

impl Folder {
    #[allow(clippy::new_without_default, reason = "it creates a directory")]
    pub fn new() -> Self {
        static NUMBER: AtomicUsize = AtomicUsize::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let path = env::temp_dir().join(format!("doudou-ddl-{}-{number}", std::process::id()));
        fs::create_dir(&path).unwrap();
        Self(path)
    }

    pub fn with(self, name: &str, text: &str) -> Self {
        self.write(name, text);
        self
    }

    pub fn write(&self, name: &str, text: &str) {
        let path = self.0.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Runs the program, which must succeed, and returns all its output.
    pub fn succeed(&self, arguments: &str) -> String {
        let run = self.run(arguments, &[]);
        assert_eq!(run.code, Some(0), "{arguments}: {}{}", run.out, run.err);
        run.out + &run.err
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap()
    }

    /// Starts the program here, in an environment of these variables alone.
    pub fn start(&self, arguments: &str, variables: &[(&str, &str)]) -> Child {
        Command::new(executable())
            .args(arguments.split_whitespace())
            .current_dir(&self.0)
            .env_clear()
            // Windows needs it for sockets.
            .envs(env::var_os("SystemRoot").map(|root| ("SystemRoot", root)))
            .envs(variables.iter().copied())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap()
    }

    /// Runs the program to its end.
    pub fn run(&self, arguments: &str, variables: &[(&str, &str)]) -> Run {
        self.start(arguments, variables).wait_with_output().unwrap().into()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// The exit code and output of a run.
#[derive(Debug)]
pub struct Run {
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

impl Run {
    /// Asserts that stdout or stderr contains `text`.
    #[track_caller]
    pub fn prints(self, text: &str) -> Self {
        assert!(self.out.contains(text) || self.err.contains(text), "no {text:?} in {self:?}");
        self
    }

    /// Asserts the exit code.
    #[track_caller]
    pub fn ended(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "{}{}", self.out, self.err);
        self
    }

    /// Asserts that the run failed without other output, and returns the message.
    #[track_caller]
    pub fn error(&self) -> &str {
        assert_eq!((self.code, &*self.out), (Some(2), ""), "{self:?}");
        self.err.strip_prefix("error: ").unwrap_or(&self.err).trim_end()
    }
}

impl From<Output> for Run {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code(),
            out: String::from_utf8(output.stdout).unwrap(),
            err: String::from_utf8(output.stderr).unwrap(),
        }
    }
}
