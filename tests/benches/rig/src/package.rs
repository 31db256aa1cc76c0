//! Creates packages outside this workspace and times their compilation.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use crate::{Error, cpu};

/// The folder of the workspace.
fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

/// Returns the manifest line for a dependency on a workspace package.
#[must_use]
pub fn ours(name: &str, folder: &str) -> String {
    format!("{name}.path = {:?}\n", workspace().join(folder))
}

/// A generated cargo package.
#[derive(Debug)]
pub struct Package {
    /// The package's root folder.
    pub folder: PathBuf,
    target: PathBuf,
}

impl Package {
    /// Creates a package and appends `sections` to its manifest. Build output goes to `target`,
    /// which packages with the same dependencies can share.
    ///
    /// # Errors
    /// The files can't be written.
    pub fn new(name: &str, folder: &Path, target: &Path, sections: &str) -> Result<Self, Error> {
        let package = Self { folder: folder.to_owned(), target: target.to_owned() };
        fs::create_dir_all(folder.join("src"))?;
        let head = format!("[workspace]\n[package]\nname = {name:?}\nedition = \"2024\"\n");
        package.write("Cargo.toml", &(head + sections))?;
        // Use the workspace's locked versions. Other dependencies resolve to their newest version.
        fs::copy(workspace().join("Cargo.lock"), folder.join("Cargo.lock"))?;
        Ok(package)
    }

    /// Writes a file only if its content changed, to avoid a needless rebuild.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, path: &str, text: &str) -> Result<(), Error> {
        let path = self.folder.join(path);
        if fs::read(&path).is_ok_and(|found| found == text.as_bytes()) {
            return Ok(());
        }
        Ok(fs::write(path, text)?)
    }

    /// Makes cargo compile this file again.
    ///
    /// # Errors
    /// Fails if the file does not exist.
    pub fn touch(&self, path: &str) -> Result<(), Error> {
        let path = self.folder.join(path);
        Ok(fs::write(&path, fs::read(&path)?)?)
    }

    /// Runs cargo with these arguments and returns the time taken.
    ///
    /// # Errors
    /// The package doesn't compile.
    pub fn cargo(&self, arguments: &[&str]) -> Result<Cost, Error> {
        let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.arg("--quiet").args(arguments).current_dir(&self.folder);
        cargo.env("CARGO_INCREMENTAL", "0").env("CARGO_TARGET_DIR", &self.target);
        let clock = Instant::now();
        let start = cpu::of_children();
        if !cargo.status()?.success() {
            return Err(format!("{} doesn't compile", self.folder.display()).into());
        }
        let cpu = start.zip(cpu::of_children()).map(|(start, end)| end.saturating_sub(start));
        Ok(Cost { clock: clock.elapsed(), cpu })
    }
}

/// The time taken by a cargo run.
#[derive(Debug, Clone, Copy)]
pub struct Cost {
    /// Wall-clock time.
    pub clock: Duration,
    /// CPU time of cargo, the compiler and the linker, if the OS reports it.
    pub cpu: Option<Duration>,
}

impl Cost {
    /// An upper bound, used as the initial value of a minimum.
    pub const MOST: Self = Self { clock: Duration::MAX, cpu: None };

    /// Returns the CPU time if available, otherwise the wall-clock time.
    #[must_use]
    pub fn time(&self) -> Duration {
        self.cpu.unwrap_or(self.clock)
    }

    /// Returns the smaller of two costs.
    #[must_use]
    pub fn least(self, other: Self) -> Self {
        if other.time() < self.time() { other } else { self }
    }
}
