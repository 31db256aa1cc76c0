//! Runs a program under test in its own folder, with its output in files, and kills it on drop.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{panicking, sleep};
use std::time::{Duration, Instant};

/// Generous deadline for conditions that must become true.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Number of output lines shown when a test fails.
const SHOWN: usize = 60;

/// A running program.
#[derive(Debug)]
pub struct Program {
    child: Child,
    home: PathBuf,
}

/// A new folder below `folder`.
pub fn home(folder: &str, name: &str) -> PathBuf {
    static NUMBER: AtomicUsize = AtomicUsize::new(0);
    let number = NUMBER.fetch_add(1, Ordering::Relaxed);
    let home = Path::new(folder).join(format!("{name}-{}-{number}", std::process::id()));
    fs::create_dir_all(&home).unwrap();
    home
}

/// An address that no other test uses.
pub fn new_ip() -> String {
    static NUMBER: AtomicUsize = AtomicUsize::new(0);
    let number = NUMBER.fetch_add(1, Ordering::Relaxed) + 1;
    let [.., high, low] = std::process::id().to_be_bytes();
    format!("127.{}.{low}.{number}", 100 + high % 100)
}

/// Starts a command and takes ownership of the folder `home`. The environment contains only the
/// given variables and those set on the command.
pub fn start<'a>(
    command: &mut Command,
    home: PathBuf,
    variables: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Program {
    let output = |name: &str| File::create(home.join(name)).unwrap();
    let child = command
        .current_dir(&home)
        .env_clear()
        .envs(variables)
        .stdout(output("stdout"))
        .stderr(output("stderr"))
        .spawn()
        .unwrap();
    Program { child, home }
}

impl Program {
    /// Returns the standard output so far.
    pub fn log(&self) -> String {
        self.output("stdout")
    }

    /// Reads a file in the program's folder.
    pub fn output(&self, name: &str) -> String {
        let bytes = fs::read(self.home.join(name)).unwrap();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Waits until a file in the program's folder has a text, and returns that.
    #[track_caller]
    pub fn wait_for_file(&self, name: &str) -> String {
        let start = Instant::now();
        while !fs::metadata(self.home.join(name)).is_ok_and(|file| file.len() > 0) {
            assert!(start.elapsed() < WAIT_TIMEOUT, "{name} is never written");
            sleep(POLL_INTERVAL);
        }
        self.output(name)
    }

    #[track_caller]
    pub fn wait_for_log(&mut self, text: &str) {
        let start = Instant::now();
        while !self.log().contains(text) {
            assert!(self.is_running(), "it has ended, and never said `{text}`");
            assert!(start.elapsed() < WAIT_TIMEOUT, "the log never says `{text}`");
            sleep(POLL_INTERVAL);
        }
    }

    /// Waits until the program serves, and returns the address and port from its log.
    #[track_caller]
    pub fn wait_for_address(&mut self) -> String {
        self.wait_for_log(" started in ");
        let log = self.log();
        let (_, rest) = log.split_once("listening on http://").expect("it says where it listens");
        let (host, rest) = rest.split_once(':').expect("it says at which port it listens");
        let port = rest.find(|c: char| !c.is_ascii_digit()).map_or(rest, |end| &rest[..end]);
        format!("{host}:{port}")
    }

    /// Writes a line to its standard input, which must be piped.
    pub fn tell(&self, line: &str) {
        writeln!(self.child.stdin.as_ref().unwrap(), "{line}").unwrap();
    }

    /// Returns the process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    pub fn is_running(&mut self) -> bool {
        self.child.try_wait().unwrap().is_none()
    }

    pub fn signal(&self, name: &str) {
        let kill = Command::new("kill").args(["-s", name, &self.id().to_string()]).status();
        assert!(kill.unwrap().success());
    }

    /// Waits for the program to exit.
    #[track_caller]
    pub fn wait(&mut self) -> ExitStatus {
        let start = Instant::now();
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status;
            }
            assert!(start.elapsed() < WAIT_TIMEOUT, "it doesn't end");
            sleep(POLL_INTERVAL);
        }
    }

    /// Waits for the program to exit and returns its exit code.
    #[track_caller]
    pub fn exit_code(&mut self) -> Option<i32> {
        self.wait().code()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
        if panicking() {
            let end = |text: String| {
                let skipped = text.lines().count().saturating_sub(SHOWN);
                text.lines().skip(skipped).collect::<Vec<_>>().join("\n")
            };
            let out = end(self.output("stdout"));
            let err = end(self.output("stderr"));
            say(&format!("--- standard output of the program\n{out}\n--- its errors\n{err}\n---"));
        }
        let _ = fs::remove_dir_all(&self.home);
    }
}

/// Repeats a read that a signal has interrupted. Linux does not restart a read with a timeout, and
/// even an ignored `SIGCHLD` interrupts it if another thread is just starting a program.
pub fn uninterrupted(mut read: impl FnMut() -> io::Result<usize>) -> io::Result<usize> {
    loop {
        match read() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

/// Prints a line that bypasses output capture, so that passing tests can show measurements.
pub fn say(line: &str) {
    let _ = writeln!(io::stderr(), "{line}");
}

/// Whether `text` matches `shown`, in which `…` is a wildcard.
pub fn is_as_shown(text: &str, shown: &str) -> bool {
    let Some((start, shown)) = shown.split_once('…') else { return text == shown };
    let Some(mut rest) = text.strip_prefix(start) else { return false };
    let mut parts: Vec<&str> = shown.split('…').collect();
    let end = parts.pop().unwrap_or_default();
    for part in parts {
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
    }
    rest.ends_with(end)
}
