//! The source of the doudou crates. New projects use the source of this command, so that both
//! have the same version.
//!
//! Only an installed command turns its checkout into a git dependency. One that runs from `target/`
//! is being developed, so its projects must use the checkout itself.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fmt, fs};

use doudou_text::windows::portable_path;
use serde_json::Value;
use url::Url;

use crate::outcome::{Result, failure};
use crate::template::quoted;
use crate::{files, tools};

/// The folder of each crate that a project may depend on, in a checkout.
pub(crate) const CRATES: &[(&str, &str)] = &[
    ("doudou-rt", "doudou-rt"),
    ("doudou-build", "doudou-build"),
    ("doudou-ddl", "doudou-ddl"),
    ("doudou-ddl-codegen", "doudou-ddl/codegen"),
    ("doudou-link", "doudou-build/link"),
    ("doudou-cluster", "doudou-rt/cluster"),
    ("doudou-db", "doudou-rt/db"),
    ("doudou-registries", "doudou-rt/registries"),
];

/// The keys of a git dependency that select a commit.
pub(crate) const GIT_REFERENCES: [&str; 3] = ["rev", "branch", "tag"];

#[derive(Clone, PartialEq)]
pub(crate) enum Origin {
    /// The root of a checkout.
    Path(PathBuf),
    Git {
        url: String,
        /// One of [`GIT_REFERENCES`] and its value. `None` means the default branch.
        reference: Option<(String, String)>,
    },
    Registry,
}

impl Origin {
    /// Finds the source of this program in cargo's installation record. Without a record, it is
    /// the checkout in which the program was built.
    pub(crate) fn of_command() -> Result<Self> {
        // A downloaded program has neither, so the release workflow names its `URL#COMMIT`.
        if let Some(source) = option_env!("DOUDOU_RELEASE_SOURCE") {
            return Self::parse(source);
        }
        let origin = Self::installed().or_else(|| Self::above(env!("CARGO_MANIFEST_DIR").as_ref()));
        origin.ok_or_else(|| {
            failure!("the source from which this command was built no longer exists")
                .help("name a checkout or a git repository of doudou: --doudou PATH|URL")
        })
    }

    /// Returns the source for a new project. If this command was installed from a checkout of a
    /// published commit, that is the commit, which other machines can fetch too.
    pub(crate) fn for_projects() -> Result<Self> {
        match Self::installed().and_then(|origin| origin.published()) {
            Some(published) => Ok(published),
            None => Self::of_command(),
        }
    }

    /// Returns the remote and the commit of a checkout, if a remote branch has exactly its files.
    pub(crate) fn published(&self) -> Option<Self> {
        let Self::Path(root) = self else { return None };
        let changes = git(root, &["status", "--porcelain", "--untracked-files=no"])?;
        let is_repository_root = git(root, &["rev-parse", "--show-prefix"])?.is_empty();
        if !is_repository_root || !changes.is_empty() {
            return None;
        }

        let remotes = git(root, &["remote"])?;
        let mut remotes: Vec<_> = remotes.lines().collect();
        // Try `origin` first.
        remotes.sort_by_key(|name| *name != "origin");
        let url = remotes.into_iter().find_map(|remote| url_if_pushed(root, remote))?;
        let commit = git(root, &["rev-parse", "HEAD"])?;
        Some(Self::Git { url, reference: Some(("rev".into(), commit)) })
    }

    /// Whether two sources have the same code. One commit may have several URLs and checkouts.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        if self == other {
            return true;
        }
        let (Some(one), Some(other)) = (self.commit(), other.commit()) else { return false };
        // Either hash may be abbreviated.
        one.starts_with(&other) || other.starts_with(&one)
    }

    /// Returns the commit of a git dependency with a `rev`, or of a published checkout.
    fn commit(&self) -> Option<String> {
        let published = self.published();
        match published.as_ref().unwrap_or(self) {
            Self::Git { reference: Some((key, commit)), .. } if key == "rev" => {
                Some(commit.clone())
            }
            _ => None,
        }
    }

    /// Reads the source of this program from cargo's installation record.
    fn installed() -> Option<Self> {
        let record = env::current_exe().ok()?.parent()?.parent()?.join(".crates2.json");
        let record: Value = serde_json::from_slice(&fs::read(record).ok()?).ok()?;
        // A key has the form `NAME VERSION (SOURCE_ID)`.
        let key = record["installs"].as_object()?.keys().find(|key| key.starts_with("doudou "))?;
        let (_, source_id) = key.split_once('(')?;
        Self::of_source_id(source_id.strip_suffix(')')?)
    }

    /// Parses a source id of cargo, such as `git+URL?rev=abc#abcdef`.
    pub(crate) fn of_source_id(id: &str) -> Option<Self> {
        let (kind, url) = id.split_once('+')?;
        let mut url = Url::parse(url).ok()?;
        match kind {
            "path" => Self::above(&url.to_file_path().ok()?),
            "git" => {
                let reference = match url.fragment() {
                    Some(commit) => Some(("rev".to_owned(), commit.to_owned())),
                    None => url
                        .query_pairs()
                        .into_owned()
                        .find(|(key, _)| GIT_REFERENCES.contains(&key.as_str())),
                };
                url.set_query(None);
                url.set_fragment(None);
                Some(Self::Git { url: url.into(), reference })
            }
            _ => Some(Self::Registry),
        }
    }

    /// Finds the checkout that contains a folder.
    pub(crate) fn above(folder: &Path) -> Option<Self> {
        let root = folder.ancestors().find(|root| root.join("doudou-rt/Cargo.toml").is_file())?;
        Some(Self::Path(root.to_owned()))
    }

    /// Parses the value of `--doudou`: a path, `URL` or `URL#COMMIT`.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let url = if text.contains("://") { Some(text.to_owned()) } else { ssh_url(text) };
        let origin = match url {
            Some(url) => Self::of_source_id(&format!("git+{url}")),
            None => Self::above(&files::absolute(text.as_ref())?),
        };
        origin.ok_or_else(|| {
            failure!("`{text}` is neither a checkout of doudou nor a URL")
                .help("name the folder that contains doudou-rt, or an https:// or ssh:// URL")
        })
    }

    /// Returns the keys that locate one of the crates in a Cargo.toml, each as `key = "value"`.
    /// `project` is a path in the project.
    pub(crate) fn keys(&self, name: &str, project: &Path) -> Vec<String> {
        let pair = |key: &str, value: &str| format!("{key} = {}", quoted(value));
        match self {
            Self::Path(root) => {
                let folder = match CRATES.iter().find(|(known, _)| *known == name) {
                    Some((_, folder)) => *folder,
                    None => name,
                };
                // The build of an image reads the same manifest on Linux.
                let path =
                    portable_path(&root.join(folder).to_string_lossy(), &project.to_string_lossy());
                vec![pair("path", &path)]
            }
            Self::Git { url, reference } => {
                let mut keys = vec![pair("git", url)];
                if let Some((key, value)) = reference {
                    keys.push(pair(key, value));
                }
                keys
            }
            Self::Registry => vec![pair("version", env!("CARGO_PKG_VERSION"))],
        }
    }

    /// Returns the command line that installs this command from the source.
    pub(crate) fn install_command(&self) -> String {
        let source = match self {
            Self::Path(root) => {
                let folder = root.join("doudou-build/cli");
                format!("--path {} --profile tool", tools::shell_word(&folder.to_string_lossy()))
            }
            Self::Git { url, reference } => {
                let reference = match reference {
                    Some((key, value)) => format!(" --{key} {}", tools::shell_word(value)),
                    None => String::new(),
                };
                format!("--git {}{reference} doudou --profile tool", tools::shell_word(url))
            }
            // A packed crate has none of the workspace's profiles.
            Self::Registry => "doudou --debug".to_owned(),
        };
        format!("cargo install --locked {source}")
    }
}

/// Formats a checkout or a repository as [`Origin::parse`] reads it.
impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Path(root) => root.display().fmt(f),
            Self::Git { url, reference: None } => f.write_str(url),
            Self::Git { url, reference: Some((key, commit)) } if key == "rev" => {
                write!(f, "{url}#{commit}")
            }
            Self::Git { url, reference: Some((key, value)) } => write!(f, "{url}?{key}={value}"),
            Self::Registry => f.write_str("crates.io"),
        }
    }
}

/// Returns the output of git in the folder `root`, or `None` if it fails.
fn git(root: &Path, arguments: &[&str]) -> Option<String> {
    tools::capture(Command::new("git").args(arguments).current_dir(root)).ok()
}

/// Returns the [`shared_url`] of a remote, if one of its branches contains the checkout's `HEAD`.
fn url_if_pushed(root: &Path, remote: &str) -> Option<String> {
    let branches =
        git(root, &["for-each-ref", "--contains=HEAD", &format!("refs/remotes/{remote}")])?;
    let url = git(root, &["config", &format!("remote.{remote}.url")])?;
    if branches.is_empty() { None } else { shared_url(&url) }
}

/// Converts git's `user@host:path` to a URL, which is the only form that cargo accepts.
fn ssh_url(text: &str) -> Option<String> {
    let (host, path) = text.split_once(':')?;
    if !host.contains('@') || host.contains('/') {
        return None;
    }
    Some(format!("ssh://{host}/{}", path.trim_start_matches('/')))
}

/// Returns the URL of a git remote without its credentials, or `None` for a folder of this machine.
fn shared_url(remote: &str) -> Option<String> {
    let mut url = Url::parse(&ssh_url(remote).unwrap_or_else(|| remote.to_owned())).ok()?;
    url.set_password(None).ok()?;
    // Over HTTP, the user name may be a token.
    if url.scheme() != "ssh" {
        url.set_username("").ok()?;
    }
    Some(url.into())
}
