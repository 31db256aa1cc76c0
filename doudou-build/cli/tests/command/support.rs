//! A temporary folder in which the command runs.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use doudou_test_support::cargo::with_shared_features;
pub(crate) use doudou_test_support::repository;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

/// Long enough for a cold build on an overloaded machine.
const BUILD_TIMEOUT: Duration = Duration::from_secs(1800);
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

/// A user's folder. docker and kubectl are always recorders there.
pub(crate) struct Folder {
    pub(crate) home: TempDir,
    pub(crate) current: PathBuf,
}

impl Folder {
    pub(crate) fn empty() -> Self {
        // Not in the target folder: a new package would join this workspace.
        let home = tempfile::tempdir().unwrap();
        let bin = home.path().join("bin");
        let current = home.path().join("my work");
        fs::create_dir(&bin).unwrap();
        fs::create_dir(&current).unwrap();
        let recorder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/recorder");
        // The shell would skip a file that isn't executable, and find the real tool.
        assert!(Command::new("test").args(["-x", recorder]).status().unwrap().success());
        for tool in ["docker", "kubectl"] {
            symlink(recorder, bin.join(tool)).unwrap();
        }
        symlink(env!("CARGO_BIN_EXE_doudou"), bin.join("doudou")).unwrap();
        // Only the projects are compiled incrementally, because only they are edited.
        fs::create_dir(home.path().join(".cargo")).unwrap();
        let profile = "profile.dev.package.'*'.incremental = false";
        fs::write(home.path().join(".cargo/config.toml"), profile).unwrap();
        Self { home, current }
    }

    /// Creates a project and enters it. Projects that are built need distinct names.
    pub(crate) fn project(name: &str) -> Self {
        let mut folder = Self::empty();
        folder.run(0, &format!("doudou new {name}"));
        folder.enter(name);
        folder
    }

    pub(crate) fn workspace(members: &[&str]) -> Self {
        let mut folder = Self::empty();
        folder.write("Cargo.toml", "[workspace]\nresolver = \"3\"\n");
        members.iter().for_each(|name| _ = folder.run(0, &format!("doudou new {name}")));
        folder.enter("");
        folder
    }

    /// Enters a project, and locks it to the versions that are already downloaded.
    pub(crate) fn enter(&mut self, name: &str) {
        self.current.push(name);
        fs::copy(repository().join("Cargo.lock"), self.current.join("Cargo.lock")).unwrap();
    }

    /// Lets the package in this subfolder share its build with the other projects that need more
    /// features than a new one has.
    pub(crate) fn share_build(&self, package: &str) {
        let manifest = format!("{package}/Cargo.toml");
        self.write(&manifest, &with_shared_features(&self.read(&manifest)));
    }

    pub(crate) fn has(&self, file: &str) -> bool {
        self.current.join(file).exists()
    }

    #[track_caller]
    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.current.join(file)).unwrap()
    }

    /// Saves by renaming, as many editors do.
    pub(crate) fn write(&self, file: &str, text: &str) {
        let path = self.current.join(file);
        let temporary = self.home.path().join("saved");
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&temporary, text).unwrap();
        fs::rename(temporary, path).unwrap();
    }

    #[track_caller]
    pub(crate) fn replace(&self, file: &str, old: &str, new: &str) {
        let text = self.read(file);
        assert_has(&text, &[old]);
        self.write(file, &text.replacen(old, new, 1));
    }

    fn shell(&self, line: &str) -> Command {
        let home = self.home.path();
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &format!("exec 2>&1; {line}")]).current_dir(&self.current);
        command.env("PATH", format!("{}/bin:{}", home.display(), env::var("PATH").unwrap()));
        command.env("BIN", home.join("bin")).env("CALLS", home.join("calls"));
        // A user's shell lacks these. Build scripts such as ring's watch them, and would run again.
        for (name, _) in env::vars_os() {
            let own = ["CARGO_MANIFEST_", "CARGO_PKG_", "OUT_DIR"];
            if own.iter().any(|start| name.to_string_lossy().starts_with(start)) {
                command.env_remove(name);
            }
        }
        // Most dependencies are compiled already in the workspace's target folder.
        command.env("CARGO_TARGET_DIR", Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap());
        command.env_remove("CARGO_INCREMENTAL");
        command.env_remove("DATABASE_URL").stdin(Stdio::null()).envs([
            ("CARGO_PROFILE_DEV_DEBUG", "0"),
            ("CARGO_NET_OFFLINE", "true"),
            ("CARGO_TERM_COLOR", "never"),
            ("no_proxy", "*"),
        ]);
        command
    }

    /// Runs a shell command, checks its exit code, and returns both output streams.
    #[track_caller]
    pub(crate) fn run(&self, code: i32, line: &str) -> String {
        let output = self.shell(line).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert_eq!(output.status.code(), Some(code), "{line}\n{text}");
        text
    }

    /// Like `run`, and checks that the output contains some texts.
    #[track_caller]
    pub(crate) fn expect(&self, code: i32, line: &str, parts: &[&str]) {
        assert_has(&self.run(code, line), parts);
    }

    /// Returns the recorded command lines since the last call.
    pub(crate) fn calls(&self) -> Vec<String> {
        let calls = self.run(0, r#"touch "$CALLS"; cat "$CALLS"; rm "$CALLS""#);
        calls.lines().map(str::to_owned).collect()
    }

    pub(crate) fn start(&self, line: &str) -> Running {
        let mut child =
            self.shell(&format!("exec env {line}")).stdout(Stdio::piped()).spawn().unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = channel();
        thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Running { child, lines, log: String::new() }
    }
}

/// A command in the background.
pub(crate) struct Running {
    child: Child,
    lines: Receiver<String>,
    /// The output that has been read.
    pub(crate) log: String,
}

impl Running {
    /// Reads up to a line that contains `part`, and returns the rest of that line.
    #[track_caller]
    pub(crate) fn wait_for(&mut self, part: &str) -> String {
        while let Ok(line) = self.lines.recv_timeout(BUILD_TIMEOUT) {
            self.log += &format!("{line}\n");
            if let Some((_, rest)) = line.split_once(part) {
                return rest.to_owned();
            }
            if ["not started;", "not reloaded;"].iter().any(|failure| line.contains(failure)) {
                break;
            }
        }
        panic!("no `{part}` in:\n{}", self.log);
    }

    #[track_caller]
    pub(crate) fn port_of(&mut self, service: &str) -> u16 {
        self.wait_for(&format!("{service} answers at http://localhost:")).parse().unwrap()
    }

    pub(crate) fn signal(&mut self, signal: Signal) {
        if self.child.try_wait().unwrap().is_none() {
            kill_process(Pid::from_child(&self.child), signal).unwrap();
        }
    }

    pub(crate) fn stop(&mut self, signal: Signal) -> Option<i32> {
        self.signal(signal);
        self.child.wait().unwrap().code()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop(Signal::TERM);
    }
}

/// Sends a request on a new connection, and returns the whole response.
pub(crate) fn get(port: u16, path: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(WAIT_TIMEOUT))?;
    let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes())?;
    let mut response = String::new();
    stream.read_to_string(&mut response).map(|_| response)
}

pub(crate) fn is_free(port: u16) -> bool {
    TcpListener::bind(("0.0.0.0", port)).is_ok()
}

/// Returns the first of two free ports, below the range of outgoing connections.
pub(crate) fn free_ports(from: u16) -> u16 {
    let from = from + u16::try_from(std::process::id() % 400).unwrap() * 2;
    (from..20_000).find(|port| (0..3).all(|next| is_free(port + next))).unwrap()
}

#[track_caller]
pub(crate) fn wait_until(mut condition: impl FnMut() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < WAIT_TIMEOUT, "the condition never held");
        thread::sleep(Duration::from_millis(100));
    }
}

#[track_caller]
pub(crate) fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

/// Returns a text in the forms that editors save: plain, and with a BOM, CRLF and tabs.
pub(crate) fn styles(text: &str) -> [String; 2] {
    [text.to_owned(), format!("\u{feff}{}", text.replace('\n', "\r\n").replace("    ", "\t"))]
}

/// Splits a text in which `«…»` marks insertions into the texts before and after an edit.
pub(crate) fn before_and_after(marked: &str) -> (String, String) {
    (marked.split(['«', '»']).step_by(2).collect(), marked.replace(['«', '»'], ""))
}
